# Tests of libgfs.  Those in mounted/ use real mounts.
$(call archive,regress/gfs/mount.a,$(MOUNT_GFS_SRCS))

LDFLAGS_fault_test := -Xlinker --wrap=malloc -Xlinker --wrap=calloc -Xlinker --wrap=aligned_alloc
LDFLAGS_repair_loss_test := -Xlinker --wrap=check_loops
LDFLAGS_coherence_test := -Xlinker --wrap=cache_patch -Xlinker --wrap=ail_sweep
LDFLAGS_handover_cut_test := -Xlinker --wrap=ail_sweep
LDFLAGS_journal_sector_test := -Xlinker --wrap=revokes_repeat
LDFLAGS_salvage_test := $(LDFLAGS_journal_sector_test)
LDFLAGS_large_test := -Xlinker --wrap=rgrp_free_blocks
LDFLAGS_writable_test := -lfuse3 -Xlinker --wrap=gfs_guard_mappings -Xlinker --wrap=mmap_lease_may_be_dirty
LDFLAGS_other_kernels_test := -lfuse3 $(foreach f,gfs_sync fuse_pages_save fnodes_start \
    fnode_requested fnode_pin,-Xlinker --wrap=$f)
LDFLAGS_fuse_names_test := -lfuse3 -Xlinker --wrap=syscall_creates_name
$(O)/regress/gfs/lockers_test.o $(O)/regress/gfs/fuse_names_test.o: \
    ALL_CPPFLAGS += $(FUSE_CFLAGS)

$(call tests,regress/gfs,$(O)/regress/rig/gfs.a $(O)/regress/gfs/mount.a \
    $(GFS_TOOL_LIBS) -utune_process -lseccomp)
$(foreach p,differ setidrace,\
    $(call prog,regress/gfs/mounted/$(p),regress/gfs/mounted/$(p).c,))
$(call prog,regress/gfs/mounted/guarded,regress/gfs/mounted/guarded.c,$(GFS_TOOL_LIBS))

# Tests find this script beside themselves, wherever the build is.
$(filter $(O)/regress/gfs/%,$(TESTS)): | $(O)/regress/interop/kernel-gfs2
$(O)/regress/interop/kernel-gfs2: regress/interop/kernel-gfs2
	@mkdir -p $(@D)
	$(Q)cp $< $@

# Many seeds of coherence_test, crash_test and cached_test, and all steps of fault_test.
.PHONY: gfs-soak
gfs-soak: $(addprefix $(O)/regress/gfs/,cached_test coherence_test crash_test fault_test)
	@mkdir -p $(O)/regress/gfs/soak
	@cd $(O)/regress/gfs/soak && \
	    COH_SEEDS=$(FIRST)-$$(($(FIRST) + $(SEEDS) - 1)) ../coherence_test soak
	@cd $(O)/regress/gfs/soak && \
	    CRASH_SEEDS=$(FIRST)-$$(($(FIRST) + $(SEEDS) - 1)) ../crash_test soak
	@cd $(O)/regress/gfs/soak && for tc in counts with_copies; do \
		SEED=$(FIRST) ROUNDS=$(SEEDS) ../cached_test $$tc || exit 1; done
	@cd $(O)/regress/gfs/soak && for tc in reads writes flushes allocations; do \
		FAULT_ALL=1 ../fault_test $$tc || exit 1; done
