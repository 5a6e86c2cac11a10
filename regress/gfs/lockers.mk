# Lock requests, and other requests that wait, in orders that a kernel seldom shows.
CFLAGS_regress_gfs_lockers_test = $(FUSE_CFLAGS)
$(call test,regress/gfs/lockers_test,regress/gfs/lockers_test.c libgfs/fuse_locks.c libgfs/fuse_wait.c libgfs/env.c libgfs/env_sim.c clusterd/base/log.c)
