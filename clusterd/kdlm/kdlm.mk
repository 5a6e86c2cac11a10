# clusterd-kdlm controls the kernel's DLM, in place of dlm_controld.
$(call archive,clusterd/kdlm/libspace.a,clusterd/kdlm/space.c)
$(call archive,clusterd/kdlm/libplock.a,clusterd/kdlm/plock.c clusterd/ipc/deleg.c)
KDLM_SRCS := $(addprefix clusterd/kdlm/,kdlm.c kernel.c main.c tool.c) $(CONF_SRCS) $(addprefix clusterd/,ipc/kernel_spaces.c ipc/writes.c base/log.c host/reboot.c process/proc.c process/sandbox.c)
$(call prog,sbin/clusterd-kdlm,$(KDLM_SRCS),$(O)/clusterd/kdlm/libspace.a $(O)/clusterd/kdlm/libplock.a $(O)/clusterd/libclusterd.a $(O)/clusterd/libcore.a -lyaml -lseccomp -lsodium)
INSTALL_SBIN += $(O)/sbin/clusterd-kdlm
