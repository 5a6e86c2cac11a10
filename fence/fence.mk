# The fence process, and the clusterd program that contains it.
FENCE_SRCS := $(call sources,fence)
DAEMON_LIBS := $(LOOP_LIBS) -lseccomp -lsodium -lyaml -lblkid -lexpat

$(call prog,sbin/clusterd,$(DAEMON_SRCS) $(FENCE_SRCS) $(CONF_SRCS),$(O)/clusterd/libclusterd.a $(O)/clusterd/libcore.a $(DAEMON_LIBS))
INSTALL_SBIN += $(O)/sbin/clusterd

# The program of driver: reservation.
RESERVE_SRCS := $(call sources,fence/reserve,main.c) $(addprefix clusterd/host/,disk_stack.c volume_id.c)
$(call prog,sbin/clusterd-reserve,fence/reserve/main.c $(RESERVE_SRCS) clusterd/base/log.c,$(O)/clusterd/libcore.a -lsodium)
INSTALL_SBIN += $(O)/sbin/clusterd-reserve

# The script reports the same version as the programs.
PROGS += $(O)/sbin/fence_pacemaker
$(O)/sbin/fence_pacemaker: fence/fence_pacemaker GNUmakefile
	@mkdir -p $(@D)
	$(Q)sed 's|@VERSION@|$(VERSION)|' $< >$@ && chmod 755 $@
INSTALL_SBIN += $(O)/sbin/fence_pacemaker
