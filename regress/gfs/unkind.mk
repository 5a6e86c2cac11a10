# The bad habits of its world.
COHERENCE_MORE := regress/gfs/coh_ends.c regress/gfs/coh_room.c regress/gfs/habits.c
SRCS += $(COHERENCE_MORE)
$(O)/regress/gfs/coherence_test: $(COHERENCE_MORE:%.c=$(O)/%.o)

# With their helpers in a library, so that one with a planted bug goes first.
$(call archive,regress/gfs/coherence.a,regress/gfs/coh_model.c regress/gfs/lock_sim.c regress/gfs/sh.c $(COHERENCE_MORE))
COHERENCE_OBJS := $(addprefix $(O)/regress/gfs/,coherence_test.o coherence.a)
JOURNALS_OBJS := $(addprefix $(O)/regress/gfs/,journals_test.o lock_sim.o volume.o model.o model_xattr.o model_space.o sh.o)
PAGES_OBJS := $(addprefix $(O)/regress/gfs/,pages_test.o kernel.o lock_sim.o volume.o model.o model_xattr.o model_space.o sh.o)
AHEAD_OBJS := $(addprefix $(O)/regress/gfs/,ahead_test.o lock_sim.o volume.o model.o model_xattr.o model_space.o sh.o)
INORDER_OBJS := $(addprefix $(O)/regress/gfs/,inorder_test.o volume.o model.o model_xattr.o model_space.o sh.o)
IOPEN_OBJS := $(addprefix $(O)/regress/gfs/,iopen_test.o pair.o lock_sim.o volume.o model.o model_xattr.o model_space.o sh.o)
UNLOGGED_OBJS := $(addprefix $(O)/regress/gfs/,unlogged_test.o powercut.o pair.o lock_sim.o volume.o model.o model_xattr.o model_space.o sh.o)
FAULT_OBJS := $(addprefix $(O)/regress/gfs/,fault_test.o lock_sim.o volume.o model.o model_xattr.o model_space.o sh.o)
FAULT_LD := -Xlinker --wrap=malloc -Xlinker --wrap=calloc -Xlinker --wrap=aligned_alloc

# What fails in the middle of an operation, allocations among it.
$(call test,regress/gfs/fault_test,regress/gfs/fault_test.c regress/gfs/lock_sim.c $(GFSB_VOL) clusterd/base/buf.c clusterd/base/log.c,$(O)/libgfs/libgfs.a -levent_core -lpthread $(FAULT_LD))

# Many seeds of the one, all steps of the other.
.PHONY: gfs-soak
gfs-soak: $(O)/regress/gfs/coherence_test $(O)/regress/gfs/fault_test
	@mkdir -p $(O)/regress/gfs/soak
	@cd $(O)/regress/gfs/soak && \
	    COH_SEEDS=$(FIRST)-$$(($(FIRST) + $(SEEDS) - 1)) ../coherence_test soak
	@cd $(O)/regress/gfs/soak && for tc in reads writes flushes allocations; do \
		FAULT_ALL=1 ../fault_test $$tc || exit 1; done
