# Demotions that wait for other nodes.
$(call test,regress/gfs/demote_test,regress/gfs/demote_test.c regress/gfs/pair.c regress/gfs/lock_sim.c regress/gfs/volume.c regress/gfs/sh.c clusterd/base/buf.c clusterd/base/log.c,$(O)/libgfs/libgfs.a -levent_core -lpthread)
