# The rings of clusterd-corosync.  They are pure, and need no libqb.
RINGS_SRCS := $(sort $(wildcard clusterd/corosync/rings*.c))
RINGS_LIB := $(O)/clusterd/corosync/librings.a
$(call archive,clusterd/corosync/librings.a,$(RINGS_SRCS))
