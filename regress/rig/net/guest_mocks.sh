# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For tests of clusterd-guest(8) with mocks of virsh, systemd and /proc.  Each case needs
# mount and process namespaces of its own.

GUEST=$O/sbin/clusterd-guest
VOLUME='/run/a $(volume)'
XML=$VOLUME/web.xml
FILES=/run/clusterd/services/web-1 STATE=/run/clusterd/guests/web-1
# No process has this number.
export UUID=0a1b2c3d-0000-4000-8000-00000000000f MAINPID=99999999

# The file on.COMMAND replaces that command of virsh.
write_mocks() {
	cat >bin/virsh <<-'EOF'
	#!/bin/sh
	uri=$3
	shift 3
	echo "$*" >>calls
	[ ! -e "on.$1" ] || { . "./on.$1"; exit; }
	case $1 in
	capabilities) echo "  <baselabel type='kvm'>+77:+78</baselabel>" ;;
	create)
		cp "$3" booted
		echo paused >state
		echo $MAINPID >/run/libvirt/qemu/web-1.pid
		printf '%s\0' qemu -name guest=web-1,x -uuid $UUID >/proc/$MAINPID/cmdline ;;
	domstate) if [ "$2" = --reason ]; then cat state; else cut -d ' ' -f 1 state; fi ;;
	domjobinfo) echo 'Job type:   None' ;;
	dumpxml) cat booted ;;
	resume) echo running >state ;;
	destroy | shutdown | migrate) : >/proc/$MAINPID/cmdline ;;
	esac
	EOF
	cat >bin/systemd-run <<-'EOF'
	#!/bin/sh
	while [ "$1" != -- ]; do shift; done
	shift
	"$@" >/dev/null 2>&1 &
	EOF
	printf '#!/bin/sh\necho loaded\n' >bin/systemctl
	# libvirt's entries have no identifier, so -t finds none.
	printf '#!/bin/sh\ncase $* in *_COMM=libvirtd*) cat %s/journal ;; esac\n' "$PWD" >bin/journalctl
	chmod 755 bin/*
	PATH=$PWD/bin:$O/bin:$PATH
}

# write_xml [DEVICES [ELEMENTS]]
# shellcheck disable=SC2120 # the tests pass them
write_xml() {
	cat >"$XML" <<-EOF
	<?xml version='1.0'?>
	<domain><name>web-1</name><uuid>$UUID</uuid>${2:-}
	<currentMemory unit='KiB'>32768</currentMemory>
	<devices><disk type='file'><source file='$VOLUME/a&amp;b'/></disk>${1:-}</devices>
	</domain>
	EOF
}

prepare() {
	umask 022
	atf_check mount -t tmpfs -o mode=755 run /run
	mkdir -p bin "$VOLUME" /run/proc /run/libvirt/qemu "${FILES%/*}"
	atf_check mount --rbind /proc /run/proc
	for folder in "$VOLUME" /sys/fs/cgroup /sys/class/net /var/log /proc; do
		atf_check mount -t tmpfs -o mode=755 mock "$folder"
	done
	ln -s /run/proc/self /proc
	mkdir -p /proc/$MAINPID/fd /var/log/libvirt/qemu
	ln -s "$VOLUME/a&b" /proc/$MAINPID/fd/3
	echo 100.00 0 >/proc/uptime
	printf '%s\n' '0::/clusterd.slice/clusterd-web\x2d1.slice/q.scope' >/proc/$MAINPID/cgroup
	echo cpu >/sys/fs/cgroup/cgroup.controllers
	touch "$VOLUME/a&b" "$VOLUME-2" $FILES.permit $FILES.held calls
	printf '%s\n' "$XML" "$VOLUME" >$FILES.guest
	write_mocks
	write_xml
}

# set_phase PHASE SERIAL
set_phase() {
	echo "1 web-1 90 move=$1,2,$2,0" >$FILES.held
	: >calls
}

is_refused() {
	atf_check -s exit:1 -e match:"$1" "$GUEST" ready web-1 "$XML" "$VOLUME"
}

has_called() {
	atf_check_equal "$1" "$(grep -c "^$2" calls)"
}

# sends SERIAL STATUS [PATTERN]: repeats the call as the runner does.
sends() {
	status=11
	while [ $status = 11 ]; do
		status=0
		"$GUEST" send web-1 "$1" beta fd00::2 >said 2>&1 || status=$?
	done
	cat said
	atf_check_equal "$2" $status
	[ $# -eq 2 ] || atf_check -o match:"$3" cat said
}

# tests ROLE STATUS PATTERN
tests() {
	atf_check -s exit:"$2" -o match:"$3" sh -c '"$@" 2>&1' sh \
	    "$GUEST" test web-1 "$1" "$XML" "$VOLUME"
}
