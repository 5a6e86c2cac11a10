# Free space: what is behind the end of a file, removed files, the counters; long work.
$(call test,regress/gfs/space_test,regress/gfs/space_test.c regress/gfs/pair.c regress/gfs/lock_sim.c $(GFSB_VOL) clusterd/base/buf.c clusterd/base/log.c,$(O)/libgfs/libgfs.a -levent_core -lpthread)
$(call test,regress/gfs/pace_test,regress/gfs/pace_test.c $(GFSB_VOL) clusterd/base/buf.c clusterd/base/log.c,$(O)/libgfs/libgfs.a -levent_core -lpthread)
