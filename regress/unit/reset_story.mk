# Watchdogs, with whole nodes.
RESET_STORY := regress/unit/reset_story_test.c clusterd/base/log.c \
	$(addprefix regress/unit/fixture,.c _chaos.c _fakes.c _get.c)
$(call test,regress/unit/reset_story_test,$(RESET_STORY),$(O)/clusterd/libcore.a -lsodium)

mutants: $(O)/regress/unit/reset_story_test
mutants: export reset_story_OBJS = $(addprefix $(O)/,$(RESET_STORY:.c=.o)) $(MUTANT_LIBS) -latf-c
