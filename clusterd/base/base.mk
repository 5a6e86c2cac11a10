# Buffers, files, the event loop, channels and child processes.
# These files are pure, and are part of libcore.a.
CORE_SRCS += $(addprefix clusterd/base/,buf.c deleg.c gateway_status.c hello.c \
	     keyring.c standby.c watchdog_rules.c)
CORE_SRCS += clusterd/base/address.c clusterd/base/fs_load.c clusterd/base/transport.c
PROC_SRCS := $(filter-out $(CORE_SRCS),$(call sources,clusterd/base,spelling.c))
LOOP_LIBS := -levent_core
