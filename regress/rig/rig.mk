# Code that tests share: an archive for those of libgfs, and programs for the scripts.
GFS_RIG_SRCS := $(call sources,regress/rig regress/rig/gfs,disk_stub.c coh_model.c)
$(call archive,regress/rig/gfs.a,$(GFS_RIG_SRCS))

$(foreach p,aio_write counter diskload fsload noise ranges replay,\
    $(call prog,regress/rig/net/$(p),regress/rig/net/$(p).c,))
$(foreach p,as_kdlm as_kernel as_mount hoard locker owns preview setlife witness_peer works,\
    $(call prog,regress/rig/net/$(p),regress/rig/net/$(p).c clusterd/base/log.c,\
    $(O)/clusterd/kdlm/libplock.a $(TEST_LIBS)))
$(call prog,regress/rig/net/stale,$(sort $(wildcard regress/rig/net/stale*.c)),)
$(call prog,regress/rig/net/array,$(sort $(wildcard regress/rig/net/array*.c)),)
$(call prog,regress/rig/net/linear,$(sort $(wildcard regress/rig/net/linear*.c)),-pthread)
WAYS_SRCS := $(sort $(wildcard regress/rig/net/ways*.c))
$(call prog,regress/rig/net/matrix,$(sort $(wildcard regress/rig/net/matrix*.c)) $(WAYS_SRCS),-pthread)
$(call prog,regress/rig/net/hop,regress/rig/net/hop.c $(WAYS_SRCS),-pthread)

# suite.sh preloads the first library into jq, and tests the others into the product.
PRELOADS := $(addprefix regress/rig/net/,jq_start stall count_requests reservations)
LIBS += $(PRELOADS:%=$(O)/%.so)
SRCS += $(PRELOADS:%=%.c)
$(PRELOADS:%=$(O)/%.so): %.so: %.o
	$(call say,LD,$@)
	$(Q)$(CC) $(ALL_CFLAGS) $(ALL_LDFLAGS) -shared -o $@ $< -ldl

# A clusterd that can neither restart this machine nor arm its watchdog.
$(call prog,regress/rig/net/clusterd_mock,regress/rig/net/as_machine.c $(DAEMON_SRCS),\
    $(TEST_LIBS) -Xlinker --wrap=reboot -Xlinker --wrap=watchdog_system \
    -Xlinker --wrap=engine_main)

# Clients of corosync's own libraries, if their headers are installed.
ifneq ($(shell $(CC) $(CPPFLAGS) $(CFLAGS) $(patsubst %,-include corosync/%.h,cpg cfg cmap \
    quorum votequorum) -E - </dev/null >/dev/null 2>&1 && echo yes),)
$(call prog,regress/rig/net/corosync_client,regress/rig/net/corosync_client.c,\
    -lcpg -lcfg -lcmap -lquorum -lvotequorum)
$(call prog,regress/rig/net/cpg_talk,regress/rig/net/cpg_talk.c,-lcpg -lquorum)
endif
