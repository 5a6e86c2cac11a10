SITE := regress/unit/site.c clusterd/base/log.c
$(call test,regress/unit/comeback_test,regress/unit/comeback_test.c $(SITE),$(O)/clusterd/libcore.a -lsodium)

mutants: $(O)/regress/unit/comeback_test
mutants: export comeback_OBJS = $(addprefix $(O)/,regress/unit/comeback_test.o $(SITE:.c=.o)) $(MUTANT_LIBS) -latf-c
