# The processes of the daemon, on the floors below them; a floor uses only what
# is listed before it.
CORE_SRCS :=
include clusterd/base/base.mk clusterd/config/config.mk
include $(addprefix clusterd/core/,common/common.mk link/link.mk view/view.mk \
	order/order.mk fencing/fencing.mk service/service.mk lock/lock.mk core.mk)
include clusterd/qdevice/qdevice.mk

DAEMON_SRCS := $(addprefix clusterd/,archive.c beat.c beat_child.c closer.c clusterd.c \
	       engine_say.c parent_engine.c upkeep_parent.c volume_users.c \
	       conf_agree.c conf_file.c conf_link.c conf_start.c conf_parser.c conf_words.c conn_peer.c control.c doors.c engine.c fence_child.c \
	       fence_link.c feed_link.c feeder.c \
	       heap.c kdlm_child.c keeper.c links.c lock_program.c memory.c base/room.c metrics_child.c mounts.c net.c parent.c programs.c \
	       qdevice_child.c qdevice_link.c reload.c remount.c cover.c dead_mounts.c base/fuse_abort.c revisions.c rundir.c scribe.c signature.c \
	       sockets.c store.c trial.c watchdog.c witness.c words.c) \
	       $(PROC_SRCS) $(HERE_SRCS) $(QDEVICE_SRCS)

$(call archive,clusterd/libcore.a,$(CORE_SRCS))
$(call prog,sbin/mount.clusterd,clusterd/mount_clusterd.c clusterd/cover.c clusterd/base/log.c $(CONF_SRCS),$(O)/clusterd/libcore.a -lsodium -lyaml)
INSTALL_SBIN += $(O)/sbin/mount.clusterd
include clusterd/libclusterd/libclusterd.mk
include clusterd/kdlm/kdlm.mk
include clusterd/capture/capture.mk
include clusterd/metrics/metrics.mk
