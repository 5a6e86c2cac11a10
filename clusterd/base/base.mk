# The directories base, host, ipc and process.
# These files are pure, and are part of libcore.a.
CORE_SRCS += $(addprefix clusterd/,base/buf.c ipc/deleg.c ipc/gateway_status.c ipc/hello.c \
	     ipc/keyring.c ipc/reason.c ipc/replies.c ipc/standby.c ipc/watchdog_rules.c)
CORE_SRCS += clusterd/base/address.c clusterd/ipc/fs_load.c clusterd/base/transport.c
SOCKET_SRCS := $(addprefix clusterd/,host/sockets.c host/tipc_bearers.c process/closer.c)
PROC_SRCS := $(filter-out $(CORE_SRCS) $(SOCKET_SRCS), \
	     $(call sources,$(addprefix clusterd/,base host ipc process),build_version.c spelling.c))
LOOP_LIBS := -levent_core
