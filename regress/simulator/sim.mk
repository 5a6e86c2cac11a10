# The simulator and its soaks.
SIM_SRCS := $(call sources,regress/simulator) regress/rig/core/absent_oracle.c

# The simulator is no library, so the compiler may inline its global functions.
$(O)/regress/simulator/%.o: ALL_CFLAGS += -fPIE

# The core of the next version, linked into the same program with renamed
# symbols.
NEXT_SRCS := $(sort $(CORE_SRCS) $(DAEMON_SRCS) $(CONF_SRCS))
NEXT_OBJS := $(patsubst %.c,$(O)/regress/next/%.o,$(CORE_SRCS))
NEXT_LIB := $(O)/regress/next/libnext.a

$(NEXT_LIB): $(NEXT_OBJS)
	$(call say,AR,$@)
	$(Q)nm --defined-only -g $^ | awk 'NF == 3 { print $$3, "next_" $$3 }' | \
	    sort -u >$(O)/regress/next/names
	$(Q)rm -f $@.plain && $(AR) rcD $@.plain $^
	$(Q)objcopy -D --redefine-syms=$(O)/regress/next/names $@.plain $@ && rm $@.plain

# The daemon of the next version, with which the current one must interoperate.
NEXT_DAEMON := $(O)/regress/next/sbin/clusterd
PROGS += $(NEXT_DAEMON)
$(NEXT_DAEMON): $(call version_object,regress/next) $(NEXT_OBJS) $(patsubst %.c,$(O)/regress/next/%.o,\
	    $(DAEMON_SRCS) $(CONF_SRCS)) $(patsubst %.c,$(O)/%.o,$(FENCE_SRCS) $(filter clusterd/libclusterd/%,$(CL_SRCS)))
	$(call say,LD,$@)
	@mkdir -p $(@D)
	$(Q)$(CC) $(ALL_CFLAGS) -pie $(ALL_LDFLAGS) -o $@ $(sort $^) \
	    $(DAEMON_LIBS) -lbsd

$(call prog,regress/sim,$(SIM_SRCS),$(NEXT_LIB) $(O)/clusterd/kdlm/libspace.a $(RINGS_LIB) $(O)/clusterd/libcore.a -lsodium)

# sim-soak: SEEDS seeds from FIRST on, JOBS at a time, each with random worlds.
SEEDS	?= 10000
FIRST	?= 1
JOBS	?= $(shell nproc)

sim-soak: $(O)/regress/sim
	$(O)/regress/sim -W any -s $(FIRST) -c $(SEEDS) -j $(JOBS) -k

# sim-soak-any: random configurations with 2 to 16 nodes of two versions.
# Prints a line for each failure, then the totals; FIRST=N continues from seed
# N.
sim-soak-any: $(O)/regress/sim
	$(O)/regress/sim -g -w -W any -s $(FIRST) -j $(JOBS) -k -c $(SEEDS)

# sim-soak-early: slow fences, beside random worlds and versions, or with jobs.
# Each set of options begins with its tenths of SEEDS.
sim-soak-early: $(O)/regress/sim
	@status=0; for p in '8 -w -W any,early' '2 -n 3 -W early,jobs'; do \
		$(O)/regress/sim $${p#* } -s $(FIRST) -j $(JOBS) -k \
		    -c $$((($(SEEDS) * $${p%% *} + 9) / 10)) || status=1; \
	done; exit $$status

# sim-soak-joins: nodes that are interrupted as they join or leave, reinstalled,
# or misled by the quorum disk.  Each set of options begins with its tenths of
# SEEDS.  Stale reads can split a partitioned cluster, so they meet only crashes.
.PHONY: sim-soak-joins
sim-soak-joins: $(O)/regress/sim
	@status=0; for p in '3 -n 3 -W interrupt' '1 -n 4 -w -W any,interrupt' \
	    '2 -n 3 -T 20 -p reinstall' '2 -n 3 -T 20 -p reinstall -w -W any' \
	    '1 -r -T 20 -p reinstall' '1 -n 3 -p crash -W staleread'; do \
		$(O)/regress/sim $${p#* } -s $(FIRST) -j $(JOBS) -k \
		    -c $$((($(SEEDS) * $${p%% *} + 9) / 10)) || status=1; \
	done; exit $$status

# sim-soak-locks: short runs in which owners deadlock, and programs leave orphans.
# Each set of options begins with its twentieths of SEEDS.
.PHONY: sim-soak-locks
sim-soak-locks: $(O)/regress/sim
	@status=0; for p in '13 -n 3 -W owners,orphans' '3 -n 3 -W owners,orphans,early' \
	    '3 -n 3 -w -W any,owners,orphans' '1 -n 4 -W owners,orphans,twospaces,hot'; do \
		$(O)/regress/sim $${p#* } -T 2 -s $(FIRST) -j $(JOBS) -k \
		    -c $$((($(SEEDS) * $${p%% *} + 19) / 20)) || status=1; \
	done; exit $$status

# sim-soak-storage: storage fences whose victim runs on, and restarts of the others.
# Each set of options begins with its twentieths of SEEDS.
.PHONY: sim-soak-storage
sim-soak-storage: $(O)/regress/sim
	@status=0; for p in '6 -n 3' '5 -n 2' '3 -r' '3 -n 3 -w' '2 -n 2 -w' \
	    '1 -n 4'; do \
		$(O)/regress/sim -W storage $${p#* } -T 10 -s $(FIRST) -j $(JOBS) -k \
		    -c $$((($(SEEDS) * $${p%% *} + 19) / 20)) || status=1; \
	done; \
	for p in '-W driver,storage -r' '-W driver,storage,watchdog,orphans -n 3' \
	    '-W driver,storage,reserve -n 3' '-W driver,storage,reserve -n 4' \
	    '-W driver,storage,forget -n 3' '-W driver,storage,forget -r' \
	    '-W driver,storage,guests -n 3' '-W driver,storage,guests -r' \
	    '-W driver,storage,reserve -r' '-W driver,storage,register -r' \
	    '-W driver,storage,register -n 3' '-W storage,register -r'; do \
		$(O)/regress/sim $$p -T 20 -s $(FIRST) -j $(JOBS) -k \
		    -c $$((($(SEEDS) + 9) / 10)) || status=1; \
	done; exit $$status

# sim-soak-sick: one node with a bad network.  Each set of options begins with
# its tenths of SEEDS.
.PHONY: sim-soak-sick
sim-soak-sick: $(O)/regress/sim
	@status=0; for p in '8 -W sick' '2 -W sick,watchdog'; do \
		$(O)/regress/sim $${p#* } -s $(FIRST) -j $(JOBS) -k \
		    -c $$((($(SEEDS) * $${p%% *} + 9) / 10)) || status=1; \
	done; exit $$status

# sim-soak-stagger: outages with returns in any order; also with watchdogs,
# other versions and five nodes.  Each set of options begins with its tenths of SEEDS.
.PHONY: sim-soak-stagger
sim-soak-stagger: $(O)/regress/sim
	@status=0; for p in '6 -W stagger' '2 -W stagger,watchdog' '1 -w -W stagger' \
	    '1 -n 5 -W stagger'; do \
		$(O)/regress/sim $${p#* } -s $(FIRST) -j $(JOBS) -k \
		    -c $$((($(SEEDS) * $${p%% *} + 9) / 10)) || status=1; \
	done; exit $$status

# sim-soak-shutdown: all nodes stop at once; also beside other worlds and versions,
# and where halves race.  Each set of options begins with its twentieths of SEEDS.
.PHONY: sim-soak-shutdown
sim-soak-shutdown: $(O)/regress/sim
	@status=0; for p in '14 -W shutdown' '3 -w -W any,shutdown' \
	    '2 -r -W shutdown,provider' '1 -r -W shutdown'; do \
		$(O)/regress/sim $${p#* } -s $(FIRST) -j $(JOBS) -k \
		    -c $$((($(SEEDS) * $${p%% *} + 19) / 20)) || status=1; \
	done; exit $$status

# sim-soak-admin: three nodes and a random administrator.
sim-soak-admin: $(O)/regress/sim
	$(O)/regress/sim -W revise -n 3 -s $(FIRST) -j $(JOBS) -k -c $(SEEDS)

# sim-soak-rings: the rings of clusterd-corosync, over random configurations,
# worlds and versions.
.PHONY: sim-soak-rings
sim-soak-rings: $(O)/regress/sim
	$(O)/regress/sim -G -g -w -W any -s $(FIRST) -j $(JOBS) -k -c $(SEEDS)

# sim-soak-small: a core with tiny limits, so that each run reaches some.
SMALL	:= $(O)/regress/small

sim-soak-small:
	$(Q)sh regress/simulator/small.sh $(SMALL)
	@+$(MAKE) --no-print-directory -C $(SMALL) O=build build/regress/sim
	$(SMALL)/build/regress/sim -W any -s $(FIRST) -j $(JOBS) -k -c $(SEEDS)

# sim-soak-pairs: longer runs of two nodes with a quorum disk, which may be
# replaced by another disk or by two_node; also beside earlier releases.
sim-soak-pairs: $(O)/regress/sim
	@status=0; for p in swarm disk pause; do \
		$(O)/regress/sim -n 2 -T 20 -p $$p -s $(FIRST) -j $(JOBS) -k \
		    -c $(SEEDS) || status=1; \
	done; \
	for p in '-R -n 2' -r '-w -n 2' '-w -r' '-W fabric -r'; do \
		$(O)/regress/sim $$p -T 20 -s $(FIRST) -j $(JOBS) -k \
		    -c $(SEEDS) || status=1; \
	done; exit $$status

# sim-soak-provider: a membership provider that lies, lags and dies.  Each set of
# options begins with its tenths of SEEDS; with -r the provider breaks ties.
sim-soak-provider: $(O)/regress/sim
	@status=0; for p in '5 -r -T 12 -W provider' '1 -r -W provider,revise' \
	    '2 -n 3 -T 4 -W provider' '2 -g -w -n 4 -W any,provider'; do \
		$(O)/regress/sim $${p#* } -s $(FIRST) -j $(JOBS) -k \
		    -c $$((($(SEEDS) * $${p%% *} + 9) / 10)) || status=1; \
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
