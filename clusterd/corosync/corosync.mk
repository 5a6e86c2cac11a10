# clusterd-corosync serves corosync's clients.  It is built only if libqb is installed.
GATEWAY_SRCS := $(filter-out $(RINGS_SRCS),$(call sources,clusterd/corosync,main.c)) \
	clusterd/config/conf_pipe.c clusterd/libclusterd/cl_row.c clusterd/process/closer.c \
	$(filter-out %/log.c,$(PROC_SRCS))
HAVE_QB := $(shell $(CC) $(CPPFLAGS) $(CFLAGS) -include qb/qbrb.h -E - </dev/null \
	>/dev/null 2>&1 && echo yes)

ifneq ($(HAVE_QB),)
$(call archive,clusterd/corosync/libgateway.a,$(GATEWAY_SRCS))
GATEWAY_LIBS := $(O)/clusterd/corosync/libgateway.a $(RINGS_LIB) -lqb
$(call prog,sbin/clusterd-corosync,clusterd/corosync/main.c clusterd/base/log.c,\
	$(GATEWAY_LIBS) $(O)/clusterd/libcore.a $(LOOP_LIBS) -lseccomp -lsodium)
INSTALL_SBIN += $(O)/sbin/clusterd-corosync
endif
