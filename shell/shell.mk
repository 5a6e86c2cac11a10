# clustershell.  The only program that links readline.
SHELL_SRCS := $(call sources,shell shell/*) clusterd/config/foreign.c $(CONF_SRCS) \
	$(addprefix clusterd/,ipc/down_note.c base/log.c process/command.c process/metadata.c process/proc.c host/procfs.c process/run_reaper.c \
	host/all_mounts.c host/disk_queue.c host/disk_stack.c base/file.c volumes/cover.c \
	volumes/volume_loops.c volumes/volume_users.c \
	config/conf_diff.c reload/reload.c host/machine.c host/sockets.c host/tipc_bearers.c reload/link_host.c selffence/watchdog.c)
$(call prog,bin/clustershell,$(SHELL_SRCS),$(O)/clusterd/libclusterd.a $(O)/clusterd/libcore.a -lreadline -lexpat -lyaml -lsodium)
INSTALL_BIN += $(O)/bin/clustershell

# The script of the commands that use ssh.
PROGS += $(O)/sbin/clusterd-setup
$(O)/sbin/clusterd-setup: shell/setup/main.sh \
    $(filter-out %/main.sh,$(sort $(wildcard shell/setup/*.sh))) GNUmakefile
	@mkdir -p $(@D)
	$(Q){ sed 's|@VERSION@|$(VERSION)|g' $(filter %.sh,$^) && echo 'main "$$@"'; } >$@ && chmod 755 $@
INSTALL_SBIN += $(O)/sbin/clusterd-setup

# The script that runs guests of libvirt as services.
PROGS += $(O)/sbin/clusterd-guest
$(O)/sbin/clusterd-guest: clusterd/services/guest.sh $(sort $(wildcard clusterd/services/guest_*.sh))
	@mkdir -p $(@D)
	$(Q){ sed 's|@VERSION@|$(VERSION)|g' $(filter %.sh,$^) && echo 'main "$$@"'; } >$@ && chmod 755 $@
INSTALL_SBIN += $(O)/sbin/clusterd-guest
