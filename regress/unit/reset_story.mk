# Watchdogs, with whole nodes.
$(call test,regress/unit/reset_story_test,regress/unit/reset_story_test.c $(addprefix regress/unit/fixture,.c _chaos.c _fakes.c _get.c) clusterd/base/log.c,$(O)/clusterd/libcore.a -lsodium)
