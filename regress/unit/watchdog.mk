# Machines that are reset by their own watchdog.
$(call test,regress/unit/feed_test,regress/unit/feed_test.c clusterd/base/log.c,$(O)/clusterd/libcore.a -lsodium)
$(call test,regress/unit/reset_test,regress/unit/reset_test.c regress/unit/evidence_rig.c clusterd/base/log.c,$(O)/clusterd/libcore.a -lsodium)
$(call test,regress/unit/watchdog_test,regress/unit/watchdog_test.c clusterd/watchdog.c clusterd/base/machine.c clusterd/feeder.c $(LOOP_SRCS) clusterd/base/log.c,$(O)/clusterd/libcore.a $(LOOP_LIBS) -lsodium)
