# clusterd-capture decodes cluster traffic.  Nothing else needs libpcap.
CAPTURE_SRCS := $(addprefix clusterd/capture/,decode.c flow.c messages.c packet.c row.c unseal.c)
$(call prog,sbin/clusterd-capture,$(addprefix clusterd/capture/,capture.c source.c) $(CAPTURE_SRCS) $(CONF_SRCS) $(addprefix clusterd/,ipc/keyfile.c base/file.c process/proc.c process/sandbox.c base/log.c),$(O)/clusterd/libcore.a -lpcap -lseccomp -lsodium -lyaml)
INSTALL_SBIN += $(O)/sbin/clusterd-capture
