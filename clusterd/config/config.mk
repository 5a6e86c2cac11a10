# cluster.yaml: parsing, validation, printing, and transfer to other processes.
CORE_SRCS += $(addprefix clusterd/config/,conf.c conf_field.c conf_check.c \
	     conf_check_fence.c conf_valid.c conf_print.c conf_msg.c conf_same.c \
	     conf_key.c conf_confirm.c conf_links.c conf_listen.c conf_provider.c \
	     conf_alerts.c conf_reservation.c conf_serve.c conf_service.c provider_report.c service_keys.c)
# The daemon uses these, which look at this machine.
HOST_SRCS := $(addprefix clusterd/config/,conf_diff.c conf_trust.c conf_host.c \
	     conf_corosync.c foreign.c conf_options.c conf_pipe.c conf_program.c conf_volume.c)
# The parser; it needs -lyaml and libcore.a.
CONF_SRCS := $(filter-out $(CORE_SRCS) $(HOST_SRCS),$(call sources,clusterd/config)) \
	     clusterd/base/spelling.c
