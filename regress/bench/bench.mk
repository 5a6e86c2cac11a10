# The benchmarks: clusterbench(8), and the scripts that compare with other
# stacks.  With ESTIMATE=only, a target prints its duration and measures nothing.
$(call prog,bin/clusterbench,regress/bench/clusterbench.c clusterd/base/log.c,$(O)/clusterd/libclusterd.a)
INSTALL_BIN += $(O)/bin/clusterbench

# For bench-stops: programs that load an engine.
$(call prog,regress/bench/stops,regress/bench/stops.c clusterd/base/log.c,$(O)/clusterd/libclusterd.a)
$(call prog,regress/bench/stalls,regress/bench/stalls.c,)
# For bench-locks, bench-kernel and bench-fs.
$(call prog,regress/bench/pingpong,regress/bench/pingpong.c,)
$(call prog,regress/bench/creates,regress/bench/creates.c,)
$(call prog,regress/bench/files,regress/bench/files.c,)
# For bench-dlm, which also runs it with the library of an earlier release.
$(call prog,regress/bench/lockload,regress/bench/lockload.c,$(O)/lib/libclusterd.so.0)
# For bench-san.
$(call prog,regress/bench/sanload,regress/bench/sanload.c,$(GFS_TOOL_LIBS))
# Only bench-vm builds this program, because it needs liburing.
$(call prog,regress/bench/thinfuse,regress/bench/thinfuse.c,-luring)
SKIPPED += $(O)/regress/bench/thinfuse

.PHONY: bench-cluster bench-stops bench-fence bench-locks bench-capture bench-reload bench-kernel bench-fs bench-vm
# REPS=3, ROWS="cpg job failover service move"; PEERS: the folder with cpgbench.c.
.PHONY: bench-pacemaker
bench-pacemaker: product
	@sh regress/bench/bench-pacemaker.sh $(O)
# ROWS="read1 dsync", SECONDS_EACH=1, REPS=9, BASE=second.
bench-vm: product $(O)/regress/bench/thinfuse
	@sh regress/bench/bench-vm.sh $(O)
# ROWS="du fill", SYSTEMS=ours, DELAY=5000.
.PHONY: bench-san
bench-san: product $(O)/regress/bench/sanload $(O)/regress/rig/net/array
	@sh regress/bench/bench-san.sh $(O)
# ROWS="disk_tail net", SYSTEMS="ours gfs2", PROGRAMS=DIRECTORY, REPS=3.
.PHONY: bench-two
bench-two: product $(O)/regress/rig/net/array
	@sh regress/bench/bench-two.sh $(O)
# FILES=10000, REPS=1, MEMFS=PROGRAM.
.PHONY: bench-programs
bench-programs: product $(O)/regress/rig/net/count_requests.so
	@sh regress/bench/bench-programs.sh $(O)

bench-fs: all
	@sh regress/bench/bench-fs.sh $(O)
# PARTS="lab recovery guests", REPS=3; PEERS: the folder with dlmbench.c.
.PHONY: bench-dlm
bench-dlm: product $(O)/regress/bench/lockload
	@sh regress/bench/bench-dlm.sh $(O)
# GB=4096, FILES=200000, REPS=3, ROWS="mkfs empty files scrub".
.PHONY: bench-volume
bench-volume: product $(O)/regress/rig/net/fsload
	@sh regress/bench/bench-volume.sh $(O)
# RATE=50000, SECONDS_EACH=10.
bench-capture: all
	@sh regress/bench/bench-capture.sh $(O)
# REPS=3.
bench-locks: all
	@sh regress/bench/bench-locks.sh $(O)
# REPS=3, SECONDS_EACH=3.
bench-kernel: all
	@sh regress/bench/bench-kernel.sh $(O)
# REPS=5, NODES=16.
bench-reload: all
	@sh regress/bench/bench-reload.sh $(O)
# REPS=3, ROWS="agent disk eight".
bench-fence: all
	@sh regress/bench/bench-fence.sh $(O)
bench-stops: all
	@sh regress/bench/bench-stops.sh $(O)
# NODES="2 3 5 8" for all cluster sizes; PEERS: the recipes of the other stacks.
bench-cluster: all
	@bash regress/bench/bench-cluster.sh $(O)
