$(call test,regress/unit/short_test,regress/unit/short_test.c shell/out_text.c shell/tint.c clusterd/base/log.c,$(O)/clusterd/libcore.a -lsodium)
