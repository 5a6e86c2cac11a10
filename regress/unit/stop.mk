$(call test,regress/unit/stop_test,regress/unit/stop_test.c $(FIXTURE) clusterd/base/log.c,$(O)/clusterd/libcore.a -lsodium)
