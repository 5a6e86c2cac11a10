# What every process is built on: bytes, files, the loop, channels, children.
BASE_SRCS := clusterd/base/buf.c clusterd/base/log.c
CORE_SRCS += clusterd/base/feed.c clusterd/base/lend.c clusterd/base/buf.c clusterd/base/hello.c clusterd/base/keyring.c \
	     clusterd/base/standby.c
LOOP_SRCS := $(addprefix clusterd/base/,loop.c log_later.c ipc.c msg.c \
	     pidwatch.c writes.c stay.c holder.c bound.c)
LOOP_LIBS := -levent_core
# Programs that are run; METADATA_SRCS need -lexpat.
RUN_SRCS := $(addprefix clusterd/base/,run.c run_keeper.c group.c tail.c)
METADATA_SRCS := clusterd/base/metadata.c clusterd/base/metadata_ask.c
PROC_SRCS := $(addprefix clusterd/base/,address.c child.c file.c frames.c \
	     helper.c keyfile.c log.c machine.c proc.c sandbox.c) $(RUN_SRCS) \
	     $(METADATA_SRCS) $(LOOP_SRCS)
