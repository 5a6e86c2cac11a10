# libdlm on clusterd.  The program that selects the libraries is built beside them.
LIBDLM_SRCS := $(addprefix clusterd/libdlm/,handle.c lock.c lockspace.c configfs.c) \
	clusterd/core/lock/dlm_mode.c
LIBDLM_BASE := $(LIBDLM_SRCS) clusterd/libclusterd/cl_assert.c
LIBDLM_LIBS := $(O)/clusterd/libclusterd.a -pthread
$(call shlib,lib/libdlm.so.3,$(LIBDLM_BASE) clusterd/libdlm/threads.c,$(LIBDLM_LIBS),clusterd/libdlm/libdlm.map)
$(call shlib,lib/libdlm_lt.so.3,$(LIBDLM_BASE) clusterd/libdlm/light.c,$(LIBDLM_LIBS),clusterd/libdlm/libdlm.map)
$(call prog,lib/clusterd-libdlm,$(addprefix clusterd/libdlm/,run.c configfs.c) clusterd/libclusterd/cl_assert.c,$(O)/clusterd/libclusterd.a)
INSTALL_LIB += $(addprefix $(O)/lib/,libdlm.so.3 libdlm_lt.so.3 clusterd-libdlm)
