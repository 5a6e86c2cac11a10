# clusterd-metrics: the state of the cluster for Prometheus.
METRICS_SRCS := $(addprefix clusterd/metrics/,metrics.c http.c answers.c count.c expose.c families.c)
METRICS_TEXT := $(call sources,shell/health) shell/ui/out_text.c shell/ui/color.c \
	clusterd/host/disk_queue.c clusterd/host/disk_stack.c # the conditions are those of the shell
$(call prog,sbin/clusterd-metrics,$(METRICS_SRCS) $(METRICS_TEXT) $(addprefix clusterd/,base/log.c process/proc.c process/sandbox.c),$(O)/clusterd/libclusterd.a $(O)/clusterd/libcore.a -levent_core -levent_extra -lseccomp -lsodium)
INSTALL_SBIN += $(O)/sbin/clusterd-metrics
