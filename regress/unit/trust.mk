# What a node takes from other nodes' texts, and with which rights it reads them.
$(call test,regress/unit/refusal_test,regress/unit/refusal_test.c clusterd/base/log.c,$(CORE_A) -lsodium)
$(call test,regress/unit/conf_parser_test,regress/unit/conf_parser_test.c clusterd/conf_parser.c clusterd/base/proc.c clusterd/base/sandbox.c clusterd/base/log.c,$(CORE_A) -lsodium -lseccomp)
$(call test,regress/unit/signature_test,regress/unit/signature_test.c $(addprefix clusterd/,conf_agree.c conf_start.c base/keyfile.c signature.c conf_words.c words.c revisions.c reload.c sockets.c watchdog.c) $(addprefix clusterd/base/,address.c file.c helper.c machine.c proc.c) $(HERE_SRCS) $(CONF_SRCS) $(RUN_SRCS) $(METADATA_SRCS) $(LOOP_SRCS) clusterd/base/log.c,$(CORE_A) $(LOOP_LIBS) -lyaml -lexpat -lsodium)
