$(call test,regress/gfs/trouble_test,regress/gfs/trouble_test.c clusterd/base/buf.c clusterd/base/log.c,$(O)/libgfs/libgfs.a -levent_core -lpthread)
