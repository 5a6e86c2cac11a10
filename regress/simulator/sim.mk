# The simulator, its soak and the planted bugs.
SIM_SRCS := $(addprefix regress/simulator/,chk_group.c chk_keys.c chk_life.c chk_live.c chk_lock.c chk_options.c \
	    chk_quorum.c chk_view.c client.c disk.c dog.c fault.c fence.c files.c heap.c kdlm.c kernel.c locks.c mount.c net.c node.c operator.c pill.c reserve.c build.c edit.c voice.c generate.c \
	    service.c service_dgram.c service_look.c service_event.c service_kv.c service_own.c service_level.c \
	    service_state.c service_view.c chk_log.c main.c reload.c revise.c shrink.c sim.c stop.c stranger.c world.c)
SIM_OBJS := $(patsubst %.c,$(O)/%.o,$(SIM_SRCS))

# The core of the version after this one, in the same program: what it defines
# has another name there.
NEXT_SRCS := $(sort $(CORE_SRCS) $(DAEMON_SRCS) $(CONF_SRCS))
NEXT_OBJS := $(patsubst %.c,$(O)/regress/next/%.o,$(CORE_SRCS))
NEXT_LIB := $(O)/regress/next/libnext.a

$(NEXT_LIB): $(NEXT_OBJS)
	$(call say,AR,$@)
	$(Q)nm --defined-only -g $^ | awk 'NF == 3 { print $$3, "next_" $$3 }' | \
	    sort -u >$(O)/regress/next/names
	$(Q)rm -rf $@ $(O)/regress/next/renamed && mkdir -p $(O)/regress/next/renamed
	$(Q)for o in $^; do objcopy --redefine-syms=$(O)/regress/next/names $$o \
	    $(O)/regress/next/renamed/$$(basename $$o) || exit 1; done
	$(Q)$(AR) rcsD $@ $(O)/regress/next/renamed/*.o

# Its daemon, beside which the shipping one must be able to run.
NEXT_DAEMON := $(O)/regress/next/sbin/clusterd
PROGS += $(NEXT_DAEMON)
$(NEXT_DAEMON): $(NEXT_OBJS) $(patsubst %.c,$(O)/regress/next/%.o,\
	    $(DAEMON_SRCS) $(CONF_SRCS)) $(patsubst %.c,$(O)/%.o,$(FENCE_SRCS))
	$(call say,LD,$@)
	@mkdir -p $(@D)
	$(Q)$(CC) $(ALL_CFLAGS) -pie $(ALL_LDFLAGS) -o $@ $(sort $^) \
	    $(LOOP_LIBS) -lseccomp -lsodium -lyaml -lblkid -lexpat -lbsd

$(call prog,regress/sim,$(SIM_SRCS),$(NEXT_LIB) $(O)/clusterd/kdlm/libspace.a $(O)/clusterd/libcore.a -lsodium)
$(call shtest,regress/simulator/sim_test)

# sim-soak: SEEDS of them, from FIRST on; JOBS at a time.  Each draws its worlds.
SEEDS	?= 10000
FIRST	?= 1
JOBS	?= $(shell nproc)

sim-soak: $(O)/regress/sim
	$(O)/regress/sim -W any -s $(FIRST) -c $(SEEDS) -j $(JOBS) -k

# sim-soak-any: configurations drawn from all there is, 2 to 16 nodes, of two
# versions.  A line for each failure, then the sums; FIRST=N goes on from N.
sim-soak-any: $(O)/regress/sim
	$(O)/regress/sim -g -w -W any -s $(FIRST) -j $(JOBS) -k -c $(SEEDS)

# sim-soak-admin: three nodes and a random administrator.
sim-soak-admin: $(O)/regress/sim
	$(O)/regress/sim -W revise -n 3 -s $(FIRST) -j $(JOBS) -k -c $(SEEDS)

# sim-soak-small: a core with tiny limits, of which each run meets some.
SMALL	:= $(O)/regress/small

sim-soak-small:
	$(Q)sh regress/simulator/small.sh $(SMALL)
	@+$(MAKE) --no-print-directory -C $(SMALL) O=build build/regress/sim
	$(SMALL)/build/regress/sim -W any -s $(FIRST) -j $(JOBS) -k -c $(SEEDS)

# sim-soak-pairs: two nodes and a quorum disk, which may become another one, or
# two_node, for longer than others.
sim-soak-pairs: $(O)/regress/sim
	@status=0; for p in swarm disk pause; do \
		$(O)/regress/sim -n 2 -T 20 -p $$p -s $(FIRST) -j $(JOBS) -k \
		    -c $(SEEDS) || status=1; \
	done; \
	for p in '-R -n 2' -r; do \
		$(O)/regress/sim $$p -T 20 -s $(FIRST) -j $(JOBS) -k \
		    -c $(SEEDS) || status=1; \
	done; exit $$status

# sim-soak-64: large clusters, 17 to 64 nodes, from seed FIRST on: NODES:SEEDS.
LARGE	?= 17:16 24:12 32:8 40:6 48:4 64:4

sim-soak-64: $(O)/regress/sim
	@status=0; for l in $(LARGE); do \
		echo "$${l%:*} nodes:"; \
		$(O)/regress/sim -n $${l%:*} -c $${l#*:} -s $(FIRST) -T 2 \
		    -j $(JOBS) -k || status=1; \
	done; exit $$status

# sim-detect: a table of how soon the loss of a node is noticed; fails when
# one takes more than 0.8 s of virtual time.
sim-detect: $(O)/regress/sim
	sh regress/simulator/detect.sh $(O)/regress/sim

VOTE_MODEL_OBJS := $(addprefix $(O)/,regress/unit/vote_model_test.o clusterd/base/log.o)
QDEVICE_MODEL_OBJS := $(addprefix $(O)/,regress/unit/qdevice_test.o clusterd/base/log.o)
FIXTURE_OBJS := $(addprefix $(O)/,$(addprefix regress/unit/,fixture.o fixture_chaos.o \
		fixture_fakes.o fixture_get.o) clusterd/base/log.o)
LINK_OBJS := $(addprefix $(O)/,regress/unit/link_world.o clusterd/base/log.o)
MUTANT_LIBS := $(O)/clusterd/libcore.a -lsodium -lbsd
# unkind.mk has the objects of the file system's.
GFS_MUTANT_LIBS = $(addprefix $(O)/,libgfs/libgfs.a clusterd/base/buf.o clusterd/base/log.o) \
		-levent_core -lpthread -latf-c -lbsd

mutants: $(O)/regress/unit/heirs_test $(O)/regress/unit/node_conf_test \
	    $(O)/regress/unit/link_nodes_test $(O)/regress/unit/revise_test \
	    $(O)/regress/unit/conf_trial_test \
	    $(O)/regress/unit/ask_test $(O)/regress/unit/lent_test

# mutants-mounted: those that real mounts catch.  An object with a bug goes before the archive.
$(call archive,regress/mutants/mount.a,$(MOUNT_GFS_SRCS))
mutants: $(O)/regress/mutants/mount.a
mutants-mounted: all
	@+MOUNTED=1 $(MAKE) --no-print-directory mutants

# mutants: all others of MUTANTS, or those named in ONLY.
mutants: $(O)/regress/sim $(addprefix $(O)/regress/unit/,vote_model_test qdevice_test member_test order_test \
	    levels_test libclusterd_state_test \
	    lease_test link_mtu_test link_policy_test link_relay_test ballot_test \
	    evidence_test spare_test reset_test feed_test unfence_test pill_test past_test keys_test mail_test link_keys_test link_clock_test link_due_test link_test beat_test dlm_recover_test dlm_join_test dlm_grant_test link_burst_test pace_test install_test kdlm_walk_test kdlm_plock_test plock_walk_test bound_test lend_test) \
	    $(COHERENCE_OBJS) $(FAULT_OBJS) $(JOURNALS_OBJS) $(PAGES_OBJS) $(AHEAD_OBJS) \
	    $(IOPEN_OBJS) $(UNLOGGED_OBJS)
	@JOBS='$(JOBS)' CC_CORE='$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) $(FUSE_CFLAGS)' \
	    MOUNT_OBJS='$(O)/regress/mutants/mount.a $(MOUNT_GFS_LIBS) -lbsd' \
	    LD_SIM='$(CC) $(ALL_CFLAGS) -pie $(ALL_LDFLAGS)' \
	    SIM_OBJS='$(SIM_OBJS) $(NEXT_LIB) $(O)/clusterd/kdlm/libspace.a $(MUTANT_LIBS)' \
	    lent_OBJS='$(O)/regress/unit/lent_test.o -latf-c' \
	    ask_OBJS='$(addprefix $(O)/,regress/unit/ask_test.o regress/fuzz/rig.o clusterd/base/log.o) $(MUTANT_LIBS) -latf-c' \
	    revise_OBJS='$(O)/regress/unit/revise_test.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    conf_trial_OBJS='$(O)/regress/unit/conf_trial_test.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    beat_OBJS='$(O)/regress/unit/beat_test.o $(LINK_OBJS) $(MUTANT_LIBS) -latf-c' \
	    link_OBJS='$(O)/regress/unit/link_test.o $(LINK_OBJS) $(MUTANT_LIBS) -latf-c' \
	    link_clock_OBJS='$(O)/regress/unit/link_clock_test.o $(LINK_OBJS) $(MUTANT_LIBS) -latf-c' \
	    link_due_OBJS='$(O)/regress/unit/link_due_test.o $(LINK_OBJS) $(MUTANT_LIBS) -latf-c' \
	    link_mtu_OBJS='$(O)/regress/unit/link_mtu_test.o $(LINK_OBJS) $(MUTANT_LIBS) -latf-c' \
	    link_policy_OBJS='$(O)/regress/unit/link_policy_test.o $(LINK_OBJS) $(MUTANT_LIBS) -latf-c' \
	    link_relay_OBJS='$(O)/regress/unit/link_relay_test.o $(LINK_OBJS) $(MUTANT_LIBS) -latf-c' \
	    levels_OBJS='$(O)/regress/unit/levels_test.o $(O)/regress/unit/story.o $(FIXTURE_OBJS) $(MUTANT_LIBS) -latf-c' \
	    libclusterd_state_OBJS='$(O)/regress/unit/libclusterd_state_test.o $(O)/regress/unit/fake_daemon.o $(O)/clusterd/base/log.o $(O)/clusterd/libclusterd.a -lpthread -latf-c -lbsd' \
	    member_OBJS='$(O)/regress/unit/member_test.o $(FIXTURE_OBJS) $(MUTANT_LIBS) -latf-c' \
	    unfence_OBJS='$(O)/regress/unit/unfence_test.o $(O)/regress/unit/lspace_world.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    evidence_OBJS='$(O)/regress/unit/evidence_test.o $(O)/regress/unit/evidence_rig.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    pill_OBJS='$(O)/regress/unit/pill_test.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    past_OBJS='$(O)/regress/unit/past_test.o $(FIXTURE_OBJS) $(MUTANT_LIBS) -latf-c' \
	    spare_OBJS='$(O)/regress/unit/spare_test.o $(O)/regress/unit/evidence_rig.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    reset_OBJS='$(O)/regress/unit/reset_test.o $(O)/regress/unit/evidence_rig.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    feed_OBJS='$(O)/regress/unit/feed_test.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    keys_OBJS='$(O)/regress/unit/keys_test.o $(FIXTURE_OBJS) $(MUTANT_LIBS) -latf-c' \
	    link_keys_OBJS='$(O)/regress/unit/link_keys_test.o $(LINK_OBJS) $(MUTANT_LIBS) -latf-c' \
	    ballot_OBJS='$(O)/regress/unit/ballot_test.o $(FIXTURE_OBJS) $(MUTANT_LIBS) -latf-c' \
	    mail_OBJS='$(O)/regress/unit/mail_test.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    order_OBJS='$(O)/regress/unit/order_test.o $(FIXTURE_OBJS) $(MUTANT_LIBS) -latf-c' \
	    heirs_OBJS='$(O)/regress/unit/heirs_test.o $(O)/regress/unit/story.o $(FIXTURE_OBJS) $(MUTANT_LIBS) -latf-c' \
	    lease_OBJS='$(O)/regress/unit/lease_test.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    link_nodes_OBJS='$(O)/regress/unit/link_nodes_test.o $(LINK_OBJS) $(MUTANT_LIBS) -latf-c' \
	    node_conf_OBJS='$(O)/regress/unit/node_conf_test.o $(FIXTURE_OBJS) $(MUTANT_LIBS) -latf-c' \
	    install_OBJS='$(O)/regress/unit/install_test.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    dlm_OBJS='$(O)/regress/unit/dlm_recover_test.o $(O)/regress/unit/dlm_fixture.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    dlm_join_OBJS='$(O)/regress/unit/dlm_join_test.o $(O)/regress/unit/dlm_fixture.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    bound_OBJS='$(addprefix $(O)/,regress/unit/bound_test.o clusterd/base/writes.o clusterd/base/log.o) -latf-c -lbsd' \
	    lend_OBJS='$(addprefix $(O)/,regress/unit/lend_test.o clusterd/base/log.o) $(MUTANT_LIBS) -latf-c' \
	    kdlm_plock_OBJS='$(O)/regress/unit/kdlm_plock_test.o $(O)/clusterd/base/log.o $(O)/clusterd/kdlm/libplock.a -latf-c -lbsd' \
	    kdlm_walk_OBJS='$(O)/regress/unit/kdlm_walk_test.o $(O)/clusterd/base/log.o $(O)/clusterd/kdlm/libspace.a -latf-c -lbsd' \
	    plock_walk_OBJS='$(O)/regress/unit/plock_walk_test.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    dlm_grant_OBJS='$(O)/regress/unit/dlm_grant_test.o $(O)/regress/unit/dlm_fixture.o $(O)/clusterd/base/log.o $(MUTANT_LIBS) -latf-c' \
	    link_burst_OBJS='$(O)/regress/unit/link_burst_test.o $(LINK_OBJS) $(MUTANT_LIBS) -latf-c' \
	    pace_OBJS='$(O)/regress/unit/pace_test.o $(FIXTURE_OBJS) $(MUTANT_LIBS) -latf-c' \
	    coherence_OBJS='$(COHERENCE_OBJS) $(GFS_MUTANT_LIBS)' \
	    fault_OBJS='$(FAULT_OBJS) $(GFS_MUTANT_LIBS) $(FAULT_LD)' \
	    journals_OBJS='$(JOURNALS_OBJS) $(GFS_MUTANT_LIBS)' \
	    ahead_OBJS='$(AHEAD_OBJS) $(GFS_MUTANT_LIBS)' \
	    inorder_OBJS='$(INORDER_OBJS) $(GFS_MUTANT_LIBS)' \
	    iopen_OBJS='$(IOPEN_OBJS) $(GFS_MUTANT_LIBS)' \
	    unlogged_OBJS='$(UNLOGGED_OBJS) $(GFS_MUTANT_LIBS)' \
	    pages_OBJS='$(PAGES_OBJS) $(GFS_MUTANT_LIBS)' \
	    qdevice_OBJS='$(QDEVICE_MODEL_OBJS) $(MUTANT_LIBS) -latf-c' \
	    vote_OBJS='$(VOTE_MODEL_OBJS) $(MUTANT_LIBS) -latf-c' \
	    sh regress/simulator/mutants.sh $(O) $(ONLY)
