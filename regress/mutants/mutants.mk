# Planted bugs.  An object with a bug is linked before the archives of its catcher.
CATCHERS := $(sort $(shell sed -n 's/^[0-9][0-9]* \([a-z_]*\)[@ ].*/\1/p' \
    regress/mutants/MUTANTS))
# $(call catcher,NAME) is the test NAME_test; a unit test wins over one of libgfs.
catcher = $(basename $(firstword $(wildcard \
    $(addsuffix /$(1)_test.c,regress/unit/* regress/conf regress/gfs))))

# One command for each catcher: together, the lists exceed the size of an argument.
define write_link_list
@mkdir -p $(O)/regress/mutants && \
    echo '$(strip $(LINK_$(call catcher,$(1))))' >$(O)/regress/mutants/$(1).link

endef

# All bugs of MUTANTS that need no real mount, or those named in ONLY.
# Planted copies have no comments, so FALLTHROUGH is missing from them, and a bug may
# remove the last use of a name.
mutants: $(O)/regress/sim $(O)/regress/gfs/mount.a $(O)/build_version.o \
    $(foreach c,$(CATCHERS),$(O)/$(call catcher,$(c)))
	$(foreach c,$(CATCHERS),$(call write_link_list,$(c)))
	@JOBS='$(JOBS)' CC_CORE='$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) $(FUSE_CFLAGS) -Wno-implicit-fallthrough -Wno-unused' \
	    MOUNT_OBJS='$(O)/regress/gfs/mount.a $(O)/build_version.o $(MOUNT_GFS_LIBS) -lbsd' \
	    LD_SIM='$(CC) $(ALL_CFLAGS) -pie $(ALL_LDFLAGS)' \
	    SIM_OBJS='$(strip $(LINK_regress/sim))' \
	    sh regress/mutants/mutants.sh $(O) $(ONLY)

# For choose.sh: a line for each catcher, with its objects from regress/.
rig_objects = $(patsubst $(O)/%.o,%,$(filter $(O)/regress/%.o,$(1))) \
    $(if $(filter %/rig/gfs.a,$(1)),$(basename $(GFS_RIG_SRCS)))
.PHONY: $(O)/regress/mutants/objects
$(O)/regress/mutants/objects:
	@mkdir -p $(@D)
	$(Q)printf '%s\n' 'sim $(call rig_objects,$(LINK_regress/sim))' \
	    $(foreach c,$(CATCHERS),'$(c) $(call rig_objects,$(LINK_$(call catcher,$(c))))') >$@

mutants-mounted: all
	@+MOUNTED=1 $(MAKE) --no-print-directory mutants
