#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# packages.sh deb|rpm: proves that the packages in build/ behave alike on lab
# machines with systemd and firewalld.  The installation starts nothing; the
# firewalld services open the ports; an upgrade leaves the daemon and the
# mounts running; the removal stops both, and keeps configuration and state.
# gfs2-utils can come and go beside them.  needrestart spares the daemon, updatedb
# skips the volume, and no fence agent is installed unasked.

set -u

top=$(cd "$(dirname "$0")/../.." && pwd)
lab=$top/regress/lab/lab
export LAB="${LAB:-packages}"
dir=${LABROOT:-/tmp/clusterd-lab}/$LAB
nodes="alpha beta gamma"

kind=${1:-}
case $kind in
deb)
	install="dpkg -i $top/build/deb/*.deb"
	upgrade=$install
	remove="dpkg -r clusterd clusterd-libdlm libclusterd0 libclusterd-dev"
	list="dpkg -L clusterd"
	recommends="dpkg-query -W -f \\\${Recommends} clusterd"
	add_utils="dpkg -i /tmp/utils.deb"
	drop_utils="dpkg -P --force-depends gfs2-utils"
	;;
rpm)
	install="rpm -i --nodeps $top/build/rpm/*.rpm"
	upgrade="rpm --reinstall --nodeps $top/build/rpm/*.rpm"
	# Some versions of rpmbuild add packages of debug symbols.
	remove="rpm -e $(rpm -qp --qf '%{name} ' "$top"/build/rpm/*.rpm)"
	list="rpm -ql clusterd"
	recommends="rpm -q --recommends clusterd"
	add_utils="rpm -i /tmp/noarch/gfs2-utils-*.rpm"
	drop_utils="rpm -e gfs2-utils"
	;;
*)
	echo "usage: packages.sh deb|rpm" >&2
	exit 64
	;;
esac

fail() {
	echo "$*"
	exit 1
}

# on NODES COMMANDS: the commands must succeed on each of the nodes.
on() {
	pids=
	for n in $1; do
		"$lab" sh "$n" -- sh -ec "$2" &
		pids="$pids $!"
	done
	for pid in $pids; do
		wait "$pid" || fail "$1: $2"
	done
}

# soon NODES COMMAND: the command must succeed within a minute.
soon() {
	on "$1" "timeout 60 sh -c 'until $2; do sleep 0.2; done' >/dev/null"
}

machines() {
	"$lab" up -n 3 --root / --no-fs --detect wan --fencing manual ||
	    fail "the lab did not come up"
	image=$dir/disk.img
	truncate -s 256M "$image"
	"$top/build/sbin/mkfs.gfs" -Oq -p lock_dlm -t demo:data -j 3 -J 8 -r 32 \
	    "$image" || fail "mkfs.gfs has failed"
	disk=$(losetup --find --show "$image") || fail "no free loop device"
	awk '/^```/ { on = /yaml/; next } on' "$top/README.md" |
	    sed 's/10\.0\.0\./10.99.0./' >"$dir/cluster.yaml"
	(umask 077; head -c 32 /dev/urandom >"$dir/key")
	on "$nodes" "mknod /dev/sdb b $(stat -c '0x%t 0x%T' "$disk")
	    mkdir -p /dev/disk/by-id; ln -sf ../../sdb /dev/disk/by-id/wwn-0x5000c500a1b2c3d4
	    userdel _clusterd; userdel _gfs; rm -f /usr/sbin/policy-rc.d"
	soon "$nodes" 'systemctl is-system-running | grep -E "running|degraded"'
}

# Makes a package with the name and the checker's path of gfs2-utils.
make_utils() {
	cat >"$dir/control" <<-EOF
	Package: gfs2-utils
	Version: 99
	Architecture: all
	Maintainer: none
	Description: only fsck.gfs2
	EOF
	cat >"$dir/utils.spec" <<-EOF
	Name: gfs2-utils
	Version: 99
	Release: 1
	Summary: only fsck.gfs2
	License: ISC
	BuildArch: noarch
	%description
	%install
	cp -r /tmp/utils/usr %{buildroot}
	%files
	/usr/sbin/fsck.gfs2
	EOF
	on beta "mkdir -p /tmp/utils/usr/sbin /tmp/utils/DEBIAN
	    echo theirs >/tmp/utils/usr/sbin/fsck.gfs2
	    cp $dir/control /tmp/utils/DEBIAN
	    dpkg -P --force-depends gfs2-utils
	    if [ $kind = deb ]; then dpkg-deb -b /tmp/utils /tmp/utils.deb
	    else rpmbuild -bb --quiet --define '_rpmdir /tmp' $dir/utils.spec; fi"
}

# fsck.gfs2 is ours exactly while gfs2-utils is absent, in any order of steps.
checker() {
	ours="test /usr/sbin/fsck.gfs2 -ef /usr/sbin/fsck.gfs"
	theirs="grep -qx theirs /usr/sbin/fsck.gfs2"
	make_utils
	on beta "$install; $ours; $upgrade; $ours
	    $add_utils; $theirs; fsck.gfs --version; $upgrade; $theirs
	    $drop_utils; $ours
	    $remove; test ! -h /usr/sbin/fsck.gfs2
	    $add_utils; $install; $theirs; $remove; $theirs
	    $drop_utils; test ! -h /usr/sbin/fsck.gfs2"
}

installation() {
	on "$nodes" "$install; id _clusterd; id _gfs; getent group cluster-ro
	    cp $dir/cluster.yaml $dir/key /etc/cluster"
	# shellcheck disable=SC2016 # the node expands it
	on alpha '[ "$(systemctl is-enabled clusterd)" = disabled ]
	    [ "$(systemctl is-active clusterd)" = inactive ]
	    [ "$(stat -c %a /var/lib/clusterd)" = 700 ]
	    ls /usr/share/doc/clusterd/README.md*
	    ls /usr/share/doc/clusterd/CHANGES.md*
	    test -s /usr/share/clusterd/cluster.schema.json
	    test -e /usr/share/man/man8/umount.gfs.8.gz
	    /usr/lib/ocf/resource.d/clusterd/Volume meta-data | grep name=.Volume
	    test -e /usr/lib/firewalld/services/clusterd-witness.xml'
	on alpha "if $list | grep -E '^/(lib|s?bin)/'; then exit 1; fi"
	on alpha "$recommends >/tmp/recommends; test ! -s /tmp/recommends"
	cat >"$dir/x.c" <<-EOF
	#include <clusterd.h>
	int main(void) { struct cl *c; return cl_open("none", &c) == 0; }
	EOF
	# Debian does not search the library folder of RPM packages.
	on alpha "export PKG_CONFIG_PATH=/usr/lib64/pkgconfig
	    cc -o /tmp/x $dir/x.c \$(pkg-config --cflags --libs clusterd)
	    LD_LIBRARY_PATH=/usr/lib64 /tmp/x"
}

# Connection tracking admits the peers to which a node sends, so a running
# cluster does not prove the service; the kernel's rules do.
firewall() {
	on gamma 'systemctl start dbus firewalld
	    if nft list ruleset | grep "dport 560[01]"; then exit 1; fi
	    firewall-cmd --permanent --add-service=clusterd
	    firewall-cmd --permanent --add-service=clusterd-witness
	    firewall-cmd --reload
	    nft list ruleset | grep "udp dport 5600 .*accept"
	    nft list ruleset | grep "tcp dport 5601 .*accept"'
}

start() {
	on "$nodes" 'systemctl enable --now clusterd'
	soon "$nodes" 'grep " /srv/data fuse" /proc/mounts'
	on alpha 'echo hello >/srv/data/file'
}

# No volume group is started, so no persistent lock binds the machine.
libdlm() {
	on alpha 'if ldconfig -p | grep clusterd/libdlm; then exit 1; fi'
	command -v lvmlockd >/dev/null || return 0
	# shellcheck disable=SC2016 # the node expands it
	on alpha 'systemctl enable --now clusterd-lvmlockd
	    pid=$(systemctl show -p MainPID --value clusterd-lvmlockd)
	    grep clusterd/libdlm_lt.so.3 /proc/$pid/maps
	    grep -x demo /proc/$pid/root/sys/kernel/config/dlm/cluster/cluster_name
	    lvmlockctl --info
	    systemctl disable --now clusterd-lvmlockd'
}

# The machines have Debian's plocate; an empty package tells rpm about it.
updatedb() {
	[ "$kind" = deb ] || on alpha "sed 's/gfs2-utils/plocate/; /usr/d' \
	    $dir/utils.spec >/tmp/plocate.spec
	    rpmbuild -bb --quiet --define '_rpmdir /tmp' /tmp/plocate.spec
	    rpm -i /tmp/noarch/plocate-*.rpm
	    cp /etc/updatedb.conf /tmp/once
	    rpm --reinstall /tmp/noarch/plocate-*.rpm
	    cmp /etc/updatedb.conf /tmp/once"
	# The other folders would only take time.
	# shellcheck disable=SC2016 # the node expands it
	on alpha 'others=$(ls -d /* | grep -vx /srv | xargs)
	    sed -i "s|^PRUNEPATHS=.|&$others |" /etc/updatedb.conf
	    touch /srv/beside
	    systemctl start plocate-updatedb
	    plocate /srv/beside
	    if plocate /srv/data/file; then exit 1; fi'
}

upgrade() {
	on gamma "exec 3</srv/data/file
	    before=\$(systemctl show -p MainPID clusterd)
	    $upgrade
	    needrestart -l -r a 2>&1 | grep 'systemctl restart.* clusterd.service'
	    [ \"\$(systemctl show -p MainPID clusterd)\" = \"\$before\" ]
	    systemctl is-enabled clusterd
	    grep hello <&3"
	on gamma 'systemctl restart clusterd; clustershell wait fs data
	    grep hello /srv/data/file'
}

removal() {
	# A lab machine has only the loop devices that existed at its boot.
	# shellcheck disable=SC2016 # the node expands it
	on gamma 'for n in $(seq 0 255); do [ -e /dev/loop$n ] || mknod /dev/loop$n b 7 $n; done'
	# The daemon does not know this mount.
	on gamma 'truncate -s 128M /tmp/alone; mkdir /srv/alone
	    mkfs.gfs -Oq -p lock_nolock -j 1 -J 8 -r 32 /tmp/alone
	    mount -t gfs /tmp/alone /srv/alone'
	on gamma "$remove"
	soon gamma '! grep -shE "clusterd|gfs" /proc/*/comm'
	on gamma 'if grep -E " /srv/(data|alone) " /proc/mounts; then exit 1; fi
	    test ! -e /usr/sbin/clusterd
	    test -s /etc/cluster/cluster.yaml
	    test -s /etc/cluster/key
	    ls /var/lib/clusterd/*'
	# gamma has left in order: with manual fencing, a loss would block this.
	on alpha 'timeout 30 sh -c "echo more >>/srv/data/file"'
}

trap '"$lab" down' EXIT
trap 'exit 130' INT TERM
for step in machines checker installation firewall start libdlm updatedb upgrade \
    removal; do
	echo "== $step"
	$step
done
