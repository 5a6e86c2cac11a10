# clustershell.  The only program that links readline.
SHELL_SRCS := shell/clustershell.c shell/grammar.c shell/complete.c \
	shell/cmd_show.c shell/cmd_act.c shell/cmd_config.c shell/cmd_fence.c shell/cmd_fs.c shell/out_text.c shell/out_json.c \
	shell/cmd_health.c shell/cmd_upkeep.c shell/cmd_why.c shell/health.c shell/health_table.c \
	shell/pager.c shell/interact.c shell/tint.c shell/watch.c shell/cmd_capture.c \
	shell/offer.c shell/elsewhere.c shell/help.c shell/lock_waits.c shell/short.c \
	clusterd/base/log.c clusterd/base/proc.c
# Another cluster's configuration, and a new one.
SHELL_SRCS += $(addprefix shell/,import.c import_xml.c import_nodes.c import_fence.c \
	import_corosync.c import_cman.c conf_write.c cmd_new.c) \
	clusterd/config/foreign.c $(CONF_SRCS) clusterd/base/metadata.c
SHELL_SRCS += shell/cmd_report.c shell/report_conf.c shell/report_file.c $(CONF_SRCS)
$(call prog,bin/clustershell,$(sort $(SHELL_SRCS)),$(O)/clusterd/libclusterd.a $(O)/clusterd/libcore.a -lreadline -lexpat -lyaml -lyaml -lsodium)
INSTALL_BIN += $(O)/bin/clustershell
