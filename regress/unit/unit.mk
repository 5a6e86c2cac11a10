# Unit tests, in a folder for each part of the product.
$(call archive,regress/unit/shell.a,$(call sources,shell/*) \
    $(addprefix clusterd/alerts/,format.c queue.c rules.c wording.c))
$(call archive,regress/unit/kdlm.a,$(call sources,clusterd/kdlm,kdlm.c main.c))
$(call archive,regress/unit/libdlm.a,$(LIBDLM_SRCS) clusterd/libdlm/threads.c)
$(call archive,regress/unit/reserve.a,$(call sources,fence/reserve,main.c))

SRCS_engine_test := clusterd/engine/heap.c
SRCS_memory_test := clusterd/engine/heap.c
SRCS_engine_link_test := clusterd/corosync/engine_link.c
LDFLAGS_conf_prepare_test := -Xlinker --wrap=procfs_find_volume
LDFLAGS_gateway_child_test := -Xlinker --wrap=proc_beside -Xlinker --wrap=proc_spawn_program
LDFLAGS_transport_test := $(if $(findstring WITHOUT_TIPC,$(CPPFLAGS)),,\
    $(foreach f,bind gethostname sendmmsg sendto setsockopt socket,-Xlinker --wrap=$(f)))
LDFLAGS_diskfence_ack_test := -Xlinker --wrap=machine_identity
LDFLAGS_fence_job_test := -Xlinker --wrap=clock_boot_us
LDFLAGS_fence_judge_test := -Xlinker --wrap=log_info
LDFLAGS_reserve_test := $(O)/regress/unit/reserve.a $(TEST_LIBS) \
    -Xlinker --wrap=ioctl -Xlinker --wrap=clock_nanosleep
LDFLAGS_reserve_job_test := -Xlinker --wrap=job_fail -Xlinker --wrap=job_finish_test
LDFLAGS_reserve_model_test := $(LDFLAGS_reserve_test)
LDFLAGS_reserve_paths_test := $(O)/regress/unit/reserve.a \
    -Xlinker --wrap=poll -Xlinker --wrap=fork
LDFLAGS_provider_tie_test := -Xlinker --wrap=conf_commit_picked
LDFLAGS_gateway_test := $(GATEWAY_LIBS) $(TEST_LIBS)

SHELL_TEST_LIBS := $(O)/regress/unit/shell.a $(TEST_LIBS) -lreadline -lexpat
$(call prog,regress/rig/net/parse_command,regress/rig/net/parse_command.c clusterd/base/log.c,$(SHELL_TEST_LIBS))
$(O)/regress/lint/commands_test $(O)/regress/net/compat/oldtools_test: \
    | $(O)/regress/rig/net/parse_command
$(O)/regress/net/kernel/carrier_kernel_test: \
    | $(if $(MISSING),,$(O)/regress/unit/daemon/carrier_test)
$(call tests,regress/unit/shell,$(SHELL_TEST_LIBS))
$(call tests,regress/unit/kdlm,$(O)/regress/unit/kdlm.a $(TEST_LIBS))
$(call tests,regress/unit/libdlm,$(O)/regress/unit/libdlm.a $(TEST_LIBS))
$(call tests,$(filter-out %/shell %/kdlm %/libdlm,$(wildcard regress/unit/*)),\
    $(TEST_LIBS))
