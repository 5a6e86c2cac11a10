# The daemon.  A folder uses only those before it; regress/lint/floors.awk has the order.
CORE_SRCS := $(call sources,clusterd/core/*)
include clusterd/base/base.mk clusterd/config/config.mk clusterd/qdevice/qdevice.mk

DAEMON_SRCS := $(call sources,clusterd $(addprefix clusterd/,privsep state engine \
	       selffence services reload volumes parent),mount_clusterd.c service_guard.c) \
	       $(PROC_SRCS) $(SOCKET_SRCS) $(HOST_SRCS) $(QDEVICE_SRCS)
# mount.clusterd also guards and releases services.
GUARD_SRCS := $(addprefix clusterd/,parent/service_guard.c base/loop.c host/carrier.c host/cgroup.c \
	      $(addprefix services/service_,files.c freeze.c net.c nfsd.c release.c unit.c) \
	      $(addprefix process/,run.c run_reaper.c run_wait.c tail.c))

$(call archive,clusterd/libcore.a,$(CORE_SRCS))
$(call prog,sbin/mount.clusterd,clusterd/parent/mount_clusterd.c clusterd/volumes/cover.c clusterd/volumes/mount_points.c clusterd/volumes/volume_unit.c clusterd/base/file.c clusterd/base/log.c clusterd/host/fuse_abort.c clusterd/host/procfs.c $(GUARD_SRCS) $(CONF_SRCS),$(O)/clusterd/libcore.a $(LOOP_LIBS) -lsodium -lyaml)
INSTALL_SBIN += $(O)/sbin/mount.clusterd
include clusterd/libclusterd/libclusterd.mk
include clusterd/libdlm/libdlm.mk
include clusterd/kdlm/kdlm.mk
include clusterd/corosync/rings.mk clusterd/corosync/corosync.mk
include clusterd/capture/capture.mk
include clusterd/metrics/metrics.mk
include clusterd/alerts/alerts.mk
include clusterd/provider/provider.mk
