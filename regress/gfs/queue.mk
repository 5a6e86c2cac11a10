# When requests of the kernel get a fiber.
$(call test,regress/gfs/queue_test,regress/gfs/queue_test.c libgfs/fuse_queue.c clusterd/base/log.c)
