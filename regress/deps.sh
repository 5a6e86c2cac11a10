#!/bin/sh
# deps.sh [check | scsi | kernels]: installs the Debian packages that building and testing need,
# and makes the system users of the engine and of mounts.  Does nothing, quietly, when all
# is there.
set -eu

packages="build-essential pkg-config clang clang-format libclang-rt-14-dev
libyaml-dev libexpat1-dev libreadline-dev libblkid-dev libmount-dev libfuse3-dev fuse3
libevent-dev libsodium-dev libseccomp-dev libbsd-dev libpcap-dev zlib1g-dev kyua libatf-dev
atf-sh gfs2-utils user-mode-linux nftables mandoc iproute2 kmod util-linux
e2fsprogs procps jq socat spin git clang-tidy shellcheck"

# The suite also has fence agents, what is simulated for them, the cluster that we
# run beside, programs whose locks are tried, Ansible, and what makes packages.  Our nodes
# need none of these: 37 MB are fetched, 200 MB installed.
beside=
if [ "${1:-}" = check ]; then
	beside="fence-agents fence-virt ipmitool openipmi snmp snmpsim sbd corosync pacemaker
	pacemaker-cli-utils resource-agents psmisc corosync-qdevice corosync-qnetd sqlite3
	tdb-tools logrotate dlm-controld lvm2-lockd dmsetup ctdb tcpdump acl attr rsync
	libcap2-bin debhelper strace rrdtool gdbmtool liblmdb0 checkpolicy ansible-core"
fi
# Only for who asks: these bring udev and the tools that make an initramfs along.
if [ "${1:-}" = scsi ]; then
	beside="fence-agents sg3-utils open-iscsi multipath-tools dmsetup"
fi
if [ "${1:-}" = kernels ]; then
	packages="$packages xz-utils"
	[ "$(uname -m)" != x86_64 ] || packages="$packages qemu-system-x86"
fi
packages="$packages $beside"

if [ "$(id -u)" -ne 0 ]; then
	echo "deps: not root: nothing is installed, assuming all is there" >&2
	exit 0
fi

missing=
for p in $packages; do
	dpkg-query -W -f '${Status}' "$p" 2>/dev/null |
	    grep -q '^install ok installed$' || missing="$missing $p"
done
if [ -n "$missing" ]; then
	echo "deps: installing$missing"
	export DEBIAN_FRONTEND=noninteractive
	# A stale package list is refreshed once, then the install is tried again.
	# shellcheck disable=SC2086
	apt-get install -y -q --no-install-recommends $missing >/dev/null 2>&1 || {
		apt-get update -q >/dev/null
		apt-get install -y -q --no-install-recommends $missing >/dev/null
	}
fi

# Tests start them in namespaces; this machine itself gets no such services.
for p in $beside; do
	case "$missing " in
	*" $p "*) ;;
	*) continue ;;
	esac
	case $p in
	dlm-controld) p=dlm ;;
	lvm2-lockd) p="lvmlockd lvmlocks" ;;
	open-iscsi) p="iscsid.socket iscsid open-iscsi" ;;
	multipath-tools) p="multipathd.socket multipathd" ;;
	esac
	# shellcheck disable=SC2086 # they may be several
	systemctl disable --now $p >/dev/null 2>&1 || :
done

for user in _clusterd _gfs; do
	getent passwd "$user" >/dev/null ||
		useradd --system --user-group --no-create-home \
		    --home-dir /nonexistent --shell /usr/sbin/nologin "$user"
done
