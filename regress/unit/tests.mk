$(call test,regress/unit/devices_test,regress/unit/devices_test.c $(FIXTURE) clusterd/base/log.c,$(O)/clusterd/libcore.a -lsodium)
$(call test,regress/unit/show_fence_test,regress/unit/show_fence_test.c clusterd/base/log.c,$(O)/clusterd/libcore.a -lsodium)
$(call test,regress/unit/past_test,regress/unit/past_test.c $(FIXTURE) clusterd/base/log.c,$(O)/clusterd/libcore.a -lsodium)
$(call test,regress/unit/archive_test,regress/unit/archive_test.c clusterd/archive.c clusterd/base/file.c clusterd/base/proc.c clusterd/base/sandbox.c $(LOOP_SRCS) clusterd/base/log.c,$(O)/clusterd/libcore.a $(LOOP_LIBS) -lsodium -lseccomp)
