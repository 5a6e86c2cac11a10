# What a process does with its log, whoever reads it.
$(call test,regress/unit/log_test,regress/unit/log_test.c clusterd/base/log_later.c clusterd/base/loop.c clusterd/scribe.c clusterd/base/proc.c clusterd/base/sandbox.c clusterd/base/log.c,$(LOOP_LIBS) -lseccomp)
$(call test,regress/unit/closer_test,regress/unit/closer_test.c clusterd/closer.c clusterd/base/helper.c clusterd/base/proc.c $(LOOP_SRCS) clusterd/base/log.c,$(CORE_A) $(LOOP_LIBS) -lsodium)
$(call test,regress/unit/keeper_test,regress/unit/keeper_test.c clusterd/keeper.c clusterd/archive.c clusterd/base/file.c clusterd/words.c clusterd/base/proc.c clusterd/base/sandbox.c $(LOOP_SRCS) clusterd/base/log.c,$(CORE_A) $(LOOP_LIBS) -lsodium -lseccomp)
$(call test,regress/unit/fence_link_test,regress/unit/fence_link_test.c clusterd/fence_link.c clusterd/words.c clusterd/base/log.c,$(CORE_A) -lsodium)
$(call test,regress/unit/fence_child_test,regress/unit/fence_child_test.c clusterd/fence_child.c clusterd/base/log.c,$(CORE_A) -lsodium)
# It has the whole of engine.c in it.
$(O)/regress/unit/engine_test: $(O)/clusterd/closer.o $(O)/clusterd/base/helper.o
$(call test,regress/unit/links_test,regress/unit/links_test.c clusterd/links.c clusterd/base/log.c,$(CORE_A) -lsodium)
$(call test,regress/unit/conf_trial_test,regress/unit/conf_trial_test.c clusterd/base/log.c,$(CORE_A) -lsodium)
