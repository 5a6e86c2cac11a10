# Fuzz targets, one per decoder: NAME_fuzz.c with its corpus in corpus/NAME.
#   make fuzz                    every target, FUZZ_SECONDS each, with clang
#   make fuzz TARGETS="conf msg" MERGE=1
#                                only these; new inputs are kept in corpus/
# For the suite the targets are also built with the usual compiler and replay.c,
# and fuzz_test.sh replays their corpus.

FUZZ_SECONDS	?= 60
FUZZ_TARGETS	:= datagram peer ordered client msg conf confmsg store ondisk corosync \
		   clmsg fence journal qdevice qdisk witness words metadata capture provider rings
FUZZ_TARGETS	+= volume tipc service scan reserve
FUZZ_TARGETS	+= deadlock $(if $(HAVE_QB),channel)
TARGETS		?= $(FUZZ_TARGETS)

# The additional sources and libraries of each target.
FUZZ_RIG	:= regress/rig/core/rig.c $(RIG_rig) clusterd/base/log.c
FUZZ_CONF	:= $(filter clusterd/config/conf% $(addprefix clusterd/,base/address.c base/buf.c \
		   base/transport.c ipc/watchdog_rules.c),$(CORE_SRCS))
FUZZ_CORE	:= datagram peer ordered client qdevice deadlock
$(foreach t,$(FUZZ_CORE),$(eval FUZZ_SRCS_$(t) := $(FUZZ_RIG) $(CORE_SRCS)))
FUZZ_SRCS_msg	:= $(FUZZ_RIG) $(CORE_SRCS) clusterd/ipc/msg.c clusterd/ipc/lock_batch.c
FUZZ_SRCS_conf	:= $(CONF_SRCS) $(FUZZ_CONF) clusterd/base/log.c
FUZZ_SRCS_confmsg := $(FUZZ_CONF) clusterd/base/log.c
FUZZ_SRCS_store	:= $(FUZZ_RIG) $(CORE_SRCS) clusterd/state/store.c clusterd/base/file.c clusterd/ipc/keyfile.c
FUZZ_SRCS_ondisk := libgfs/format/ondisk.c libgfs/format/dirent.c libgfs/format/crc.c \
		   clusterd/base/buf.c clusterd/base/log.c
FUZZ_SRCS_journal := $(FUZZ_RIG) $(CORE_SRCS) libgfs/format/ondisk.c libgfs/format/crc.c \
		   libgfs/journal/replay.c
FUZZ_SRCS_volume := $(GFS_SRCS) $(wildcard libgfs/check/check*.c libgfs/check/walk*.c) \
		   libgfs/check/map.c libgfs/tools/build.c libgfs/tools/mkfs.c libgfs/tools/sb_text.c \
		   regress/rig/gfs/env_sim.c regress/rig/gfs/sample.c $(CL_SRCS) \
		   clusterd/base/log.c
FUZZ_LIBS_volume := -levent_core -lpthread
FUZZ_SRCS_clmsg	:= $(FUZZ_RIG) $(sort $(CL_SRCS) $(CORE_SRCS))
FUZZ_SRCS_words	:= clusterd/privsep/words.c clusterd/ipc/keyring.c clusterd/base/buf.c clusterd/base/log.c
FUZZ_SRCS_witness := $(FUZZ_RIG) $(CORE_SRCS) $(WITNESS_SRCS) clusterd/base/frames.c
FUZZ_SRCS_qdisk	:= clusterd/qdevice/qdisk_format.c clusterd/qdevice/qdisk_place.c clusterd/base/log.c \
		   $(FUZZ_CONF) \
		   clusterd/ipc/replies.c \
		   clusterd/core/view/qdevice.c clusterd/core/common/bus.c clusterd/core/common/fanout.c clusterd/core/common/names.c
FUZZ_SRCS_fence	:= fence/agent_output.c clusterd/process/tail.c clusterd/base/log.c \
		   $(FUZZ_CONF)
FUZZ_SRCS_capture := $(FUZZ_RIG) $(CORE_SRCS) $(CAPTURE_SRCS)
FUZZ_SRCS_metadata := clusterd/process/metadata.c clusterd/base/log.c
FUZZ_SRCS_provider := $(FUZZ_SRCS_confmsg) clusterd/config/provider_report.c \
		   clusterd/ipc/gateway_status.c
FUZZ_SRCS_tipc	:= clusterd/host/tipc_bearers.c clusterd/base/log.c
FUZZ_SRCS_service := $(FUZZ_SRCS_confmsg) clusterd/config/service_keys.c clusterd/ipc/reason.c
FUZZ_SRCS_scan	:= fence/agent_scan.c clusterd/base/buf.c clusterd/base/log.c
FUZZ_SRCS_reserve := $(addprefix fence/reserve/,lio.c pr.c sense.c) clusterd/base/buf.c clusterd/base/log.c
FUZZ_SRCS_rings	:= $(RINGS_SRCS) $(addprefix clusterd/,base/buf.c ipc/hello.c ipc/replies.c base/log.c)
FUZZ_LIBS	:= -lsodium
FUZZ_SRCS_corosync := $(RINGS_SRCS) \
		   $(patsubst %,clusterd/corosync/%.c,service cpg quorum votequorum cfg cmap query) \
		   $(patsubst %,clusterd/%.c,base/address ipc/hello ipc/ipc base/log base/loop ipc/msg \
		   ipc/replies libclusterd/cl_row) \
		   $(FUZZ_CONF)
FUZZ_LIBS_corosync := $(LOOP_LIBS)
FUZZ_SRCS_channel := clusterd/corosync/channel.c $(patsubst %,clusterd/base/%.c,buf log loop)
FUZZ_LIBS_channel := $(LOOP_LIBS) -lqb
FUZZ_LIBS_conf	:= -lyaml
FUZZ_LIBS_metadata := -lexpat

# The replay programs of the suite.
$(foreach t,$(FUZZ_TARGETS),$(call prog,regress/fuzz/$(t)_replay,regress/fuzz/$(t)_fuzz.c regress/fuzz/replay.c $(FUZZ_SRCS_$(t)),$(FUZZ_LIBS_$(t)) $(FUZZ_LIBS)))
# A target with a planted crash, which must fail.
$(O)/regress/fuzz/planted.o: regress/fuzz/msg_fuzz.c GNUmakefile
	$(call say,CC,$@)
	@mkdir -p $(@D)
	$(Q)$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) -DPLANTED -c -o $@ $<
$(O)/regress/fuzz/planted_replay: $(O)/regress/fuzz/planted.o \
    $(patsubst %.c,$(O)/%.o,regress/fuzz/replay.c $(FUZZ_SRCS_msg))
	$(call say,LD,$@)
	$(Q)$(CC) $(ALL_CFLAGS) -pie $(ALL_LDFLAGS) -o $@ $^ $(FUZZ_LIBS) -lbsd
PROGS += $(O)/regress/fuzz/planted_replay
$(O)/regress/fuzz/fuzz_test: | $(patsubst %,$(O)/regress/fuzz/%_replay,$(FUZZ_TARGETS) planted)

# The seeds of the core's targets come from a real cluster.
$(call prog,regress/fuzz/seeds,regress/fuzz/seeds.c regress/rig/core/rig.c $(RIG_rig),$(TEST_LIBS))

# The libFuzzer builds have their own objects, shared by all targets.
FUZZ_O	 := build-fuzz
FUZZ_CC	 ?= $(if $(shell command -v clang-22),clang-22,clang)
FUZZ_CFLAGS := -std=c23 -O1 -g -fno-omit-frame-pointer -fno-strict-aliasing \
	      -fsanitize=fuzzer-no-link,address,undefined \
	      -fno-sanitize-recover=all

$(FUZZ_O)/%.o: %.c GNUmakefile regress/fuzz/fuzz.mk
	$(call say,CC,$@)
	@mkdir -p $(@D)
	$(Q)$(FUZZ_CC) $(ALL_CPPFLAGS) $(FUZZ_CFLAGS) -MMD -MP -c -o $@ $<

define fuzz_
$(FUZZ_O)/$(1)_fuzz: $(patsubst %.c,$(FUZZ_O)/%.o,regress/fuzz/$(1)_fuzz.c $(FUZZ_SRCS_$(1)))
	$$(call say,LD,$$@)
	$$(Q)$(FUZZ_CC) -fsanitize=fuzzer,address,undefined -o $$@ $$^ $(FUZZ_LIBS_$(1)) $(FUZZ_LIBS) -lbsd
-include $(patsubst %.c,$(FUZZ_O)/%.d,regress/fuzz/$(1)_fuzz.c $(FUZZ_SRCS_$(1)))
endef
$(foreach t,$(FUZZ_TARGETS),$(eval $(call fuzz_,$(t))))

.PHONY: fuzz fuzz-seeds
fuzz: $(patsubst %,$(FUZZ_O)/%_fuzz,$(TARGETS))
	@MERGE='$(MERGE)' sh regress/fuzz/run.sh $(FUZZ_O) $(FUZZ_SECONDS) $(TARGETS)

# Regenerates the seeds; review the diff.
fuzz-seeds: $(O)/regress/fuzz/seeds
	rm -f regress/fuzz/corpus/*/seed-*
	$(O)/regress/fuzz/seeds regress/fuzz/corpus $(wildcard regress/conf/golden/ok-*.yaml)
