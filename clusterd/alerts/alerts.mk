# clusterd-alerts: mails the conditions of health, fences and failovers.
ALERTS_SRCS := $(call sources,clusterd/alerts) $(METRICS_TEXT) shell/ui/out_json.c \
	$(addprefix clusterd/,base/log.c base/log_retry.c base/loop.c config/conf_program.c \
	config/conf_path.c host/cgroup.c host/procfs.c ipc/ipc.c \
	$(addprefix process/,helper.c proc.c run.c run_reaper.c sandbox.c tail.c))
$(call prog,sbin/clusterd-alerts,$(ALERTS_SRCS),$(O)/clusterd/libclusterd.a $(O)/clusterd/libcore.a $(LOOP_LIBS) -lseccomp -lsodium)
INSTALL_SBIN += $(O)/sbin/clusterd-alerts
