# Volumes that are damaged, and volumes that other tools have repaired or made.
DAMAGE_SRCS := regress/gfs/pair.c regress/gfs/lock_sim.c regress/gfs/volume.c regress/gfs/sh.c clusterd/base/buf.c clusterd/base/log.c
$(call test,regress/gfs/repaired_test,regress/gfs/repaired_test.c $(DAMAGE_SRCS),$(O)/libgfs/libgfs.a -levent_core -lpthread)
$(call test,regress/gfs/damage_test,regress/gfs/damage_test.c $(DAMAGE_SRCS),$(O)/libgfs/libgfs.a -levent_core -lpthread)
