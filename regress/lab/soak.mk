# Three nodes under load, and faults that overlap; MINUTES=10 ROUNDS=n SEED=n FAULTS=disk
# PAGECACHE=read.
# Here and in soak-fence, FENCE_SECONDS=20 delays each fence.
.PHONY: soak
soak: all
	@sh regress/lab/soak.sh $(O) "$(MINUTES)" "$(SEED)"

# The same with link cuts; DRIVER=disk, agent, scsi, reservation or watchdog, CUTS=50
# SEED=n; with reservation also NODES=2.
.PHONY: soak-fence
soak-fence: all
	@for d in $(or $(DRIVER),agent disk); do \
		sh regress/lab/cuts.sh $(O) $$d $(or $(CUTS),50) $(SEED) || exit 1; \
	done

# Whole machines and a random administrator; MINUTES=10 SEED=n SHAPE=three, manual,
# two_node or witness.
.PHONY: soak-admin
soak-admin: all
	@sh regress/lab/admin.sh $(O) "$(MINUTES)" "$(SEED)"

# qemu guests on three nodes, and a fence that is held back; FENCE_SECONDS=60.
.PHONY: transcript-vm
transcript-vm: product
	@sh regress/lab/transcript-vm.sh $(O)

# pacemaker on clusterd: a service moves with its volume.
.PHONY: transcript-pacemaker
transcript-pacemaker: product
	@sh regress/lab/transcript-pacemaker.sh $(O)
