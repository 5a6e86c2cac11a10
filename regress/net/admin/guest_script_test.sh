#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the rules of clusterd-guest(8) with mocks of virsh, systemd and /proc.
# regress/recipes/guests.sh runs the real programs.

SRC=@SRC@ O=@O@
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"
require_host
isolate_case "$@"

GUEST=$O/sbin/clusterd-guest
VOLUME='/run/a $(volume)'
XML=$VOLUME/web.xml
FILES=/run/clusterd/services/web-1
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
	nodememstats) printf '%s\n' 'total  : 999999 KiB' 'free   : 40960 KiB' ;;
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
	printf '#!/bin/sh\necho Connection refused\n' >bin/journalctl
	chmod 755 bin/*
	PATH=$PWD/bin:$O/bin:$PATH
}

# write_xml [DEVICES [ELEMENTS]]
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
	for folder in "$VOLUME" /sys/fs/cgroup /proc; do
		atf_check mount -t tmpfs -o mode=755 mock "$folder"
	done
	ln -s /run/proc/self /proc
	mkdir /proc/$MAINPID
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

atf_test_case bad_input
bad_input_body() {
	prepare
	write_xml "<disk device='cdrom'><source file='/a'/></disk>
	    <disk type='block'><source dev='/b'/><readonly/></disk>" \
	    "<os firmware='efi'><nvram>$VOLUME/a&amp;b</nvram></os>"
	atf_check "$GUEST" ready web-1 "$XML" "$VOLUME"
	atf_check -s exit:12 -e match:'not mounted' "$GUEST" ready web-1 "$XML" /run/libvirt
	atf_check -s exit:64 -e ignore "$GUEST" start ../services
	atf_check -s exit:1 -e match:'not installed' env PATH=/none "$GUEST" ready web-1 "$XML"
	ln -s "$VOLUME-2" "$VOLUME/link"
	install -d -o 77 "$VOLUME/own"
	install -d -m 1777 "$VOLUME/tmp"
	touch "$VOLUME/own/disk" "$VOLUME/tmp/disk"
	ln -s ../web.xml "$VOLUME/own/link"
	while IFS='|' read -r message devices elements; do
		write_xml "$devices" "$elements"
		is_refused "$message"
	done <<-EOF
	outside the service|<disk><source file='$VOLUME-2'/></disk>
	outside the service|<disk><source file='$VOLUME/link'/></disk>
	outside the service|<disk><source file='$VOLUME/../../etc/passwd'/></disk>
	outside the service|<disk><source file='calls'/></disk>
	outside the service|<filesystem><source dir='/etc'/></filesystem>
	outside the service||<os><nvram>$VOLUME-2</nvram></os>
	own belongs to user 77|<disk><source file='$VOLUME/own/disk'/></disk>
	own belongs to user 77|<disk><source file='$VOLUME/own/link'/></disk>
	all users can write|<disk><source file='$VOLUME/tmp/disk'/></disk>
	type block|<disk type='block'><source dev='/b'/></disk>
	No such file|<disk><source file='$VOLUME/none'/></disk>
	UEFI||<os firmware='efi'/>
	UEFI||<os><loader type='pflash'/><nvram template='/a'/></os>
	TPM|<tpm><backend type='emulator'/></tpm>
	damaged in line 4|<disk>
	too deeply|$(seq -f '<a%g>' 400 | xargs)
	EOF
	while IFS='|' read -r message edit; do
		write_xml
		sed -i "$edit" "$XML"
		is_refused "$message"
	done <<-EOF
	one name|s/web-1/web/
	valid <uuid>|s/$UUID/1/
	no <domain>|s/domain>/network>/
	DOCTYPE|1a<!DOCTYPE domain>
	damaged|d
	EOF
	rm "$XML"
	is_refused 'cannot be read: No such file'
	write_xml
	for defined in "$UUID old" "1 web-1  "; do
		echo "echo '$defined'" >on.list
		is_refused 'virsh undefine'
	done
	echo 'echo error: no socket; false' >on.list
	is_refused 'does not answer.*no socket'
	rm on.list
	chmod g+w "$VOLUME"
	is_refused 'writable by others'
	chmod g-w "$VOLUME"
	chown 77 "$XML"
	is_refused 'belongs to user 77'
	atf_check -s exit:1 -e match:'belongs to user 77' "$GUEST" start web-1
	has_called 0 create
}

atf_test_case start
start_body() {
	prepare
	write_xml '' "<resource><partition>/machine</partition></resource><seclabel model='dac'/>"
	atf_check "$GUEST" start web-1
	has_called 1 'create --paused'
	atf_check -o match:'>/clusterd/web-1<' -o not-match:"/machine|'dac'/" \
	    -o match:"relabel='no'><label>.77:.78<" -o match:"a&amp;b'/></disk>" cat booted
	atf_check -o inline:'77:78\n' stat -c %u:%g "$VOLUME/a&b"

	echo 'paused (migrating)' >state
	set_phase receiving 1
	atf_check -s exit:1 -e match:'exists already' "$GUEST" start web-1
	set_phase arrived 1
	mv $FILES.permit permit
	atf_check -s exit:1 -e match:'no longer' "$GUEST" start web-1
	has_called 0 resume
	mv permit $FILES.permit
	echo 'rm on.resume; echo error: locked; false' >on.resume
	atf_check -s exit:1 -e match:locked "$GUEST" start web-1
	echo 'rm on.domstate; false' >on.domstate
	atf_check "$GUEST" start web-1
	has_called 1 '.*announce_self'

	echo 0::/machine.slice/q.scope >/proc/$MAINPID/cgroup
	is_refused 'outside its service'
	atf_check -s exit:1 -e match:'outside its slice' "$GUEST" start web-1
	atf_check -s exit:1 -e match:'has exited' "$GUEST" start web-1
	has_called 0 create
}

atf_test_case send
send_body() {
	prepare
	atf_check "$GUEST" start web-1
	set_phase sending 1
	echo 'echo error: Host key; false' >on.nodememstats
	sends 1 1 'beta by ssh.*Host key'
	set_phase sending 2
	echo 'echo free : 1024 KiB' >on.nodememstats
	sends 2 1 '1 MiB of memory left, and the guest needs 32'
	rm on.nodememstats
	set_phase sending 3
	echo 'sed "s|/a&amp;b|-2|" booted' >on.dumpxml
	sends 3 1 'outside the service'
	rm on.dumpxml
	set_phase sending 4
	echo 'paused (user)' >state
	sends 4 1 'is paused'
	atf_check -s exit:10 "$GUEST" abort web-1 4
	has_called 0 resume
	echo running >state
	set_phase sending 5
	echo : >on.migrate
	sends 5 1 'may have run'
	atf_check -s exit:10 "$GUEST" abort web-1 5
	set_phase sending 7
	echo 'echo error: End of file while reading data; false' >on.migrate
	sends 7 1 'libvirt: Connection refused'

	# The source's qemu outlives this success.
	set_phase sending 6
	echo 'echo "paused (migrating)" >state' >on.migrate
	sends 6 0
	sends 6 0
	atf_check "$GUEST" copy web-1 6 beta beta
	atf_check "$GUEST" abort web-1 6
	atf_check "$GUEST" stop web-1
	has_called 1 'migrate .*--suspend .*tcp://\[fd00::2\]'
	has_called 0 resume
}

atf_test_case abort
abort_body() {
	prepare
	atf_check "$GUEST" start web-1
	set_phase sending 1
	atf_check -s exit:10 "$GUEST" abort web-1 1
	sends 1 1 aborted
	atf_check "$GUEST" copy web-1 1 beta beta
	atf_check "$GUEST" copy web-1 9 beta beta
	has_called 0 migrate

	set_phase sending 2
	cat >on.migrate <<-'EOF'
	printf '\rMigration: [  7 %%]\rMigration: [42.50 %%]'
	until grep -q domjobabort calls; do sleep 0.05; done
	echo 'paused (migrating)' >state
	false
	EOF
	until [ "$("$GUEST" send web-1 2 beta beta)" = 42 ]; do
		atf_check test ! -s /run/clusterd/guests/web-1/2/log
	done
	echo 'rm on.domjobinfo; echo Job type: Unbounded' >on.domjobinfo
	atf_check -s exit:10 "$GUEST" abort web-1 2
	has_called 2 domjobinfo
	has_called 1 resume

	# A late call must not touch the next migration.
	set_phase sending 3
	atf_check -s exit:10 "$GUEST" abort web-1 2
	has_called 0 .
	atf_check umount "$VOLUME"
	atf_check "$GUEST" stop web-1
	has_called 0 .
	atf_check mount -t tmpfs mock "$VOLUME"
	echo 'rm on.shutdown' >on.shutdown
	atf_check "$GUEST" stop web-1
	has_called 2 shutdown
	sends 3 1 aborted
}

atf_init_test_cases() {
	atf_add_test_case bad_input
	atf_add_test_case start
	atf_add_test_case send
	atf_add_test_case abort
}
