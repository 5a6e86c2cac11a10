SITE := regress/unit/site.c clusterd/base/log.c
$(call test,regress/unit/comeback_test,regress/unit/comeback_test.c $(SITE),$(O)/clusterd/libcore.a -lsodium)
$(call test,regress/unit/removal_test,regress/unit/removal_test.c $(SITE),$(O)/clusterd/libcore.a -lsodium)

SITE_OBJS = $(addprefix $(O)/,$(SITE:.c=.o)) $(MUTANT_LIBS) -latf-c
mutants: $(O)/regress/unit/comeback_test $(O)/regress/unit/removal_test
mutants: export comeback_OBJS = $(O)/regress/unit/comeback_test.o $(SITE_OBJS)
mutants: export removal_OBJS = $(O)/regress/unit/removal_test.o $(SITE_OBJS)
