#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the rules of clusterd-guest(8) with mocks of virsh, systemd and /proc.
# regress/recipes/guests.sh runs the real programs.

SRC=@SRC@ O=@O@
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"
# shellcheck source=regress/rig/net/guest_mocks.sh
. "$SRC/regress/rig/net/guest_mocks.sh"
require_host
isolate_case "$@"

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
	needs version='2.0'|<tpm><backend type='emulator'/></tpm>
	needs version='2.0'|<tpm><backend type='emulator' version='1.2'/></tpm>
	persistent_state|<tpm><backend type='emulator' version='2.0' persistent_state='no'/></tpm>
	remove the <source>|<tpm><backend type='emulator' version='2.0'><source path='/a'/></backend></tpm>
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
		is_refused 'virsh undefine --keep-nvram --keep-tpm '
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
	    -o match:"relabel='yes'><label>.77:.78<" \
	    -o match:"a&amp;b'><seclabel model='dac' relabel='no'/></source></disk>" cat booted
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
	echo 'echo error: Host key; false' >on.hostname
	sends 1 1 'beta by ssh.*Host key'
	rm on.hostname
	set_phase sending 3
	echo 'sed "s|/a&amp;b|-2|" booted' >on.dumpxml
	sends 3 1 'outside the service'
	rm on.dumpxml
	set_phase sending 8
	echo 'rm on.domjobinfo; echo Job type: Unbounded' >on.domjobinfo
	sends 8 1 'a backup.*virsh domjobabort web-1'
	atf_check -s exit:10 "$GUEST" abort web-1 8
	has_called 0 domjobabort
	set_phase sending 9
	echo 'echo error: No route to host; false' >on.migrate
	sends 9 1 'first link.*fd00::2.*bond'
	set_phase sending 4
	echo 'paused (user)' >state
	sends 4 1 'is paused.*service web-1 move beta --cold'
	atf_check -s exit:10 "$GUEST" abort web-1 4
	has_called 0 resume
	echo running >state
	set_phase sending 5
	echo : >on.migrate
	sends 5 1 'may have run'
	atf_check -s exit:10 "$GUEST" abort web-1 5
	set_phase sending 7
	echo 'echo error: End of file while reading data; false' >on.migrate
	echo 'Connection refused' >journal
	sends 7 19 'libvirt: .*Connection refused'
	atf_check -s exit:10 "$GUEST" abort web-1 7
	set_phase sending 10
	echo 'migration successfully aborted' >journal
	sends 10 19 'see its log on both nodes'
	atf_check -s exit:10 "$GUEST" abort web-1 10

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
	# The abort has met the switch.
	until grep -q 'migrate-continue.*cancelling' calls; do sleep 0.05; done
	echo 'paused (migrating)' >state
	false
	EOF
	until [ "$("$GUEST" send web-1 2 beta beta)" = 42 ]; do
		atf_check test ! -s /run/clusterd/guests/web-1/2/log
	done
	echo 'rm on.domjobinfo; echo Job type: Unbounded' >on.domjobinfo
	# The runner repeats a call that has used up its time.
	while "$GUEST" abort web-1 2 2>&1 | grep 'has not ended'; do :; done
	atf_check -s exit:10 "$GUEST" abort web-1 2
	has_called 3 domjobinfo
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

# point FILE IMAGE: replaces the first disk in that XML.
point() {
	touch "$VOLUME/$2"
	sed -i "/<devices>/s|file='[^']*'|file='$VOLUME/$2'|" "$1"
}

switch_disk() {
	point booted "$1"
	atf_check "$GUEST" watch web-1 free
}

atf_test_case record
record_body() {
	prepare
	point "$XML" base
	atf_check "$GUEST" start web-1
	atf_check "$GUEST" watch web-1 blocked
	atf_check test ! -e "$XML.disks"
	switch_disk base
	point "$XML" restored
	tests spare 0 '^32 $'
	point "$XML" base

	# A snapshot, its name in the XML, a migration, and a commit.
	switch_disk top
	tests spare 15 'written to .*/top: name that.*; to give it up[^/]*$'
	tests holder 15 'written to .*/top'
	point "$XML" top
	tests spare 0 .
	set_phase arrived 1
	chown 0 "$VOLUME/top"
	atf_check "$GUEST" start web-1
	atf_check -o inline:'77\n' stat -c %u "$VOLUME/top"
	: >$FILES.held
	switch_disk base
	tests spare 15 'has left .*/top.*; to return[^/]*$' # a cut path could name another file
	point "$XML" restored
	tests spare 0 .
	point "$XML" base

	# No error clears the record, and the holder repairs it.
	switch_disk top
	for answer in false : 'echo "<domain>"'; do
		echo "$answer" >on.dumpxml
		atf_check -s exit:1 -e ignore "$GUEST" watch web-1 free
		tests spare 15 'written to'
	done
	rm on.dumpxml
	for edit in d /live=/d s/format=1/format=2/; do
		sed -i $edit "$XML.disks"
		tests spare 1 'it is damaged'
		switch_disk top
	done

	# The volume refuses the next change, until after the stop.
	switch_disk base
	atf_check mount -o remount,ro "$VOLUME"
	sed -i "s|type='file'><source file='[^']*'|type='block'><source dev='/dev/b'|" booted
	set_phase sending 2
	sends 2 1 'cannot be written: Read-only'
	atf_check "$GUEST" stop web-1
	atf_check -o match:Read-only cat $STATE/unwritten
	atf_check mount -o remount,rw "$VOLUME"
	atf_check -o match:/dev/b "$GUEST" flush web-1
	atf_check test ! -e $STATE/unwritten
	atf_check -s exit:1 -e match:'written to /dev/b' "$GUEST" start web-1
	atf_check -o match:'written to /dev/b' cat $STATE/error
	rm "$XML.disks"
	atf_check "$GUEST" start web-1

	# A stop records a change itself, and a boot starts a new record.
	point booted top
	atf_check "$GUEST" stop web-1
	tests stopped 15 'written to'
	point "$XML" top
	atf_check "$GUEST" start web-1
	switch_disk top
	point "$XML" base
	tests spare 0 .
}

# This version obeys and continues the release's record, and the release obeys ours.
atf_test_case record_eighth
record_eighth_body() {
	old eighth
	prepare
	point "$XML" base
	atf_check env PATH="$PWD/bin:$OLD/bin:$PATH" "$OLD/sbin/clusterd-guest" start web-1
	for image in gone top; do
		point booted $image
		atf_check env PATH="$PWD/bin:$OLD/bin:$PATH" "$OLD/sbin/clusterd-guest" watch web-1 free
	done
	cp "$XML.disks" written
	tests holder 15 'written to .*/top'
	tests spare 15 'written to .*/top'
	write_xml "<disk><source file='$VOLUME/gone'/></disk>"
	point "$XML" top
	tests spare 15 'has left .*/gone'
	write_xml
	point "$XML" top
	tests spare 0 .

	# Like the target of a migration, the holder has only the volume's record.
	rm $STATE/disks
	switch_disk top
	atf_check cmp written "$XML.disks"
	switch_disk base
	atf_check -s exit:15 -o match:'has left .*/top' sh -c '"$@" 2>&1' sh \
	    env PATH="$PWD/bin:$OLD/bin:$PATH" "$OLD/sbin/clusterd-guest" test web-1 spare "$XML" "$VOLUME"
}

atf_test_case needs
needs_body() {
	prepare
	install -m 600 /dev/null /run/private
	ln -s "$VOLUME/none" /run/link
	ln -s "$VOLUME" /run/folder
	mkdir /sys/class/net/br0
	echo 'echo "Active: $3"; echo Bridge: br9' >on.net-info
	while IFS='|' read -r role status message devices elements; do
		write_xml "$devices" "$elements"
		tests "$role" "$status" "$message"
	done <<-EOF
	spare|0|^32 $|<interface><source bridge='br0'/></interface>
	spare|0|^0 $||<memoryBacking><hugepages/></memoryBacking>
	spare|1|br9 is missing|<interface><source bridge='br9'/></interface>
	spare|1|eth9 is missing|<interface type='direct'><source dev='eth9'/></interface>
	spare|1|inactive|<interface><source network='no'/></interface>
	spare|1|br9 is missing|<interface><source network='yes'/></interface>
	spare|13|^32 .*CD-ROM /a|<disk device='cdrom'><source file='/a'/></disk>
	spare|0|^32 $|<disk device='cdrom'><source file='/a' startupPolicy='optional'/></disk>
	spare|0|^32 $|<disk type='network' device='cdrom'><source protocol='https' name='/a'/></disk>
	spare|1|/a is missing|<disk><source file='/a'/><readonly/></disk>
	spare|1|cannot read|<disk device='cdrom'><source file='/run/private'/></disk>
	spare|1|/k is missing||<os><kernel>/k</kernel></os>
	spare|14|outside|<disk><source file='$VOLUME-2'/></disk>
	spare|0|^32 $|<disk><source file='$VOLUME/none'/></disk>
	spare|0|^32 $|<disk><source file='/run/link'/></disk>
	spare|0|^32 $|<disk><source file='/run/folder/none'/></disk>
	holder|14|No such file|<disk><source file='$VOLUME/none'/></disk>
	stopped|14|No such file|<disk><source file='$VOLUME/none'/></disk>
	EOF
	write_xml
	sed -i "s/'KiB'>32768/'G'>2/" "$XML"
	echo 'echo error: invalid argument: unknown suffix; false' >on.domxml-to-native
	tests spare 1 'libvirt refuses.*unknown suffix'
	echo 'echo error: internal error: a device; false' >on.domxml-to-native
	tests spare 0 '^2048 libvirt may refuse'
	rm on.domxml-to-native
	echo "[ \$2 = --all ] || echo '$UUID clone '" >on.list
	tests spare 1 'clone has the same UUID'
	echo "echo '$UUID web-1'" >on.list
	tests spare 1 'edits do not apply.*web.xml'
	echo 'exit 137' >on.list
	tests spare 1 '^libvirt has not answered in 10 seconds$'
	rm on.list

	write_xml "<disk device='cdrom'><source file='/a'/></disk>"
	atf_check "$GUEST" start web-1
	atf_check -o match:"'cdrom'></disk>" cat booted
	write_xml
	sed -i "s|</disk>|<backingStore><source file='/base'/></backingStore>&|" booted
	atf_check "$GUEST" watch web-1 free
	tests spare 18 '/base is missing'
	tests stopped 0 .
}

# libvirt may give qemu's user no file that another user can replace.
atf_test_case labels
labels_body() {
	prepare
	install -d -o 99 "$VOLUME/own"
	touch "$VOLUME/own/file"
	write_xml '' "<os><kernel>$VOLUME/own/file</kernel></os>"
	atf_check "$GUEST" start web-1
	atf_check -o match:"relabel='no'><label>" -o not-match:"relabel='no'/>" cat booted
	atf_check "$GUEST" stop web-1
	medium="<disk device='cdrom'><source file='$VOLUME/own/file'/></disk>"
	write_xml "$medium<serial><source path='/log'/></serial>" \
	    "<os><nvram>$VOLUME/a&amp;b</nvram></os>"
	atf_check "$GUEST" start web-1
	atf_check_equal 4 "$(grep -o "relabel='no'/></source>" booted | wc -l)"
	set_phase sending 1
	echo 'echo error: far; false' >on.migrate
	sends 1 1 'libvirt: far'
	sed -i "s|</devices>|$medium&|" booted
	set_phase sending 2
	sends 2 1 'another user can replace'
	cp $STATE/xml booted
	sed -i "s|</disk>|<backingStore><source file='$VOLUME/own/file'/></backingStore>&|" booted
	set_phase sending 4
	sends 4 1 'another user can replace'
	point booted own/file
	echo 'rm on.dumpxml; false' >on.dumpxml
	set_phase arrived 3
	atf_check -e match:'another user' "$GUEST" start web-1
	atf_check -o inline:'0\n' stat -c %u "$VOLUME/own/file"
}

atf_test_case watch
watch_body() {
	prepare
	write_xml "<interface><source bridge='br0'/><target dev='vnet0'/></interface>"
	atf_check "$GUEST" start web-1
	mkdir /sys/class/net/vnet0
	atf_check -s exit:16 -e match:'ip link set vnet0 master br0' "$GUEST" watch web-1 free
	mkdir /sys/class/net/vnet0/master
	atf_check "$GUEST" watch web-1 free
	echo 'echo error: internal error' >on.domcontrol
	atf_check "$GUEST" watch web-1 free
	: >calls
	echo 'echo "occupied (12.345s)"' >on.domcontrol
	atf_check -s exit:16 -e match:'does not answer' "$GUEST" watch web-1 free
	has_called 0 domblkerror
	echo 'paused (user)' >state
	atf_check -s exit:16 -e match:'virsh resume' "$GUEST" watch web-1 free
	atf_check "$GUEST" watch web-1 shared
	atf_check -s exit:1 "$GUEST" resume web-1
	echo 'paused (I/O error)' >state
	atf_check -s exit:17 -e match:'I/O error.*scratch file.*domjobabort' "$GUEST" watch web-1 free

	atf_check mount -o remount,size=1M "$VOLUME"
	atf_check -s exit:1 "$GUEST" resume web-1
	atf_check mount -o remount,size=9M "$VOLUME"
	ln -s /dead /proc/$MAINPID/fd/4
	atf_check -s exit:1 -e ignore "$GUEST" resume web-1
	rm /proc/$MAINPID/fd/4
	mv $FILES.permit permit
	atf_check -s exit:1 "$GUEST" resume web-1
	has_called 0 resume
	mv permit $FILES.permit
	atf_check "$GUEST" resume web-1
	has_called 1 resume
}

# virsh fails, and qemu is gone.  The log also has the earlier migrations.
atf_test_case evidence
evidence_body() {
	prepare
	log=/var/log/libvirt/qemu/web-1.log
	begins='initiating migration' ends='shutting down, reason=migrated'
	: >$log
	echo "cat lines >>$log; : >/proc/$MAINPID/cmdline; false" >on.migrate
	while IFS='|' read -r result lines; do
		atf_check "$GUEST" start web-1
		echo "$lines" | tr '|' '\n' | sed 's/^/2027-01-01 10:00:00.000+0000: /' >lines
		set_phase sending 1
		sends 1 1
		atf_check -s exit:"$result" "$GUEST" abort web-1 1
	done <<-EOF
	0|$begins|$ends
	10|
	10|$begins|shutting down, reason=crashed
	10|$begins|$begins|$ends
	10|$begins|$ends|starting up libvirt
	EOF

	atf_check "$GUEST" start web-1
	set_phase sending 2
	echo 'until grep -q domjobabort calls; do sleep 0.05; done; false' >on.migrate
	echo "<domstatus state='paused' reason='migration'>" >/run/libvirt/qemu/web-1.xml
	atf_check -s exit:11 -o ignore "$GUEST" send web-1 2 beta beta
	atf_check timeout 60 sh -c 'until grep -q ^migrate calls; do sleep 0.1; done'
	echo 110.00 0 >/proc/uptime
	sends 2 1 'paused for 10 seconds'

	# The target's copy locks the image until the abort has ended.
	echo 'paused (migrating)' >state
	echo 'echo error: locked; false' >on.resume
	set_phase aborting 2
	atf_check -s exit:10 "$GUEST" abort web-1 2
	# The next attempt fails before it has begun a job.
	set_phase sending 3
	atf_check timeout 60 sh -c 'until grep -c domstate calls | grep -qvx "[012]"; do sleep 0.1; done'
	set_phase failed 3
	rm on.resume
	atf_check timeout 60 sh -c 'until grep -q running state; do sleep 0.1; done'
}

atf_test_case failover
failover_body() {
	prepare
	echo 'echo Active: yes' >on.net-info
	echo "[ \$3 != pool ] || echo \"<forward mode='hostdev'>\"" >on.net-dumpxml
	echo '1 web-1 90 failover=reservation' >$FILES.held
	while IFS='|' read -r devices elements; do
		write_xml "$devices" "$elements"
		atf_check "$GUEST" ready web-1 "$XML" "$VOLUME"
		atf_check -s exit:14 -e match:passed-through \
		    "$GUEST" test-failover web-1 spare "$XML" "$VOLUME"
	done <<-EOF
	<hostdev type='pci'/>
	<interface type='hostdev'/>
	<interface type='network'><source network='pool'/></interface>
	<disk type='block' device='lun'><readonly/></disk>
	|<q:commandline><q:arg value='vfio-pci,host=1:0.0'/></q:commandline>
	EOF
	atf_check -s exit:1 -e match:passed-through "$GUEST" start web-1
	write_xml "<interface type='network'><source network='default'/></interface>"
	scope=/sys/fs/cgroup$(cut -d : -f 3 /proc/$MAINPID/cgroup)
	mkdir -p "$scope"
	sleep 600 &
	printf %s $! >/run/clusterd/clusterd.pid
	atf_check "$GUEST" start web-1
	echo 1 >"$scope/cgroup.freeze"
	atf_check -s exit:16 -e match:'not to be fenced' "$GUEST" watch web-1 blocked
	atf_check test ! -e "$scope/cgroup.kill"
	kill $!
	wait
	atf_check timeout 60 sh -c "until test -s '$scope/cgroup.kill'; do sleep 0.1; done"
}

# The mocks record the calls that would block with uutils.  timeout passes a mock's
# status on, so "exit 124" is a timeout of uutils, and "exit 137" one of GNU's.
write_coreutils() {
	cat >bin/sync <<-EOF
	#!/bin/sh
	[ "\$1" = -d ] || echo "sync \$*" >>$PWD/blocking
	echo sync >>$PWD/calls
	. $PWD/on.sync
	EOF
	cat >bin/timeout <<-EOF
	#!/bin/sh
	[ "\$1 \$2" != '-s KILL' ] || echo "timeout \$1 \$2" >>$PWD/blocking
	exec $(command -v timeout) "\$@"
	EOF
	chmod 755 bin/sync bin/timeout
	touch on.sync blocking
}

atf_test_case record_calls
record_calls_body() {
	prepare
	write_coreutils
	atf_check "$GUEST" start web-1
	switch_disk top
	has_called 2 sync
	atf_check cat blocking
}

atf_test_case timeouts
timeouts_body() {
	prepare
	write_coreutils
	atf_check "$GUEST" start web-1
	for code in 137 124; do
		echo "exit $code" | tee on.list on.domblkerror >on.sync
		is_refused 'has not answered in [0-9]+ seconds'

		# qemu begins to hang between the two looks at its monitor.
		: >calls
		echo 'grep -q ^domblkerror calls && echo "occupied (10.1s)" || echo ok' >on.domcontrol
		atf_check -s exit:16 -e match:'does not answer' "$GUEST" watch web-1 free
		rm on.list on.domblkerror on.domcontrol

		point booted "top$code"
		"$GUEST" watch web-1 free || :
		atf_check -o match:'waits for the volume' cat $STATE/unwritten
	done
	echo 'echo "error: no socket"; exit 1' >on.list
	is_refused 'start its daemon \(no socket\)'
}

# make_image NAME [BASE]: the start of a qcow2 header, with the base's name at byte 32.
make_image() {
	if [ $# = 1 ]; then
		printf 'QFI\373\0\0\0\3' && head -c 24 /dev/zero
	else
		printf 'QFI\373\0\0\0\3\0\0\0\0\0\0\0\40\0\0\0%b%12s%s' "\\0$(printf %o ${#2})" '' "$2"
	fi >"$VOLUME/$1"
}

# write_chain TOP BASE...: the XML of that disk; "end" is an empty <backingStore/>.
write_chain() {
	text="<driver type='qcow2'/><source file='$VOLUME/$1'/>" ends=''
	shift
	for layer; do
		[ "$layer" = end ] && text="$text<backingStore/>" && break
		text="$text<backingStore type='file'><format type='qcow2'/><source file='$VOLUME/$layer'/>"
		ends="$ends</backingStore>"
	done
	write_xml "<disk type='file'>$text$ends</disk>"
}

atf_test_case chains
chains_body() {
	prepare
	make_image base
	make_image middle base
	make_image top "$VOLUME/middle"
	make_image committed base
	make_image pulled
	make_image moved /gone/base
	cp "$VOLUME/base" /run/base
	make_image copied /run/base
	ln -s loop /run/loop # an error other than ENOENT
	make_image looping /run/loop
	while read -r status layers; do
		# shellcheck disable=SC2086 # the layers
		write_chain $layers
		tests stopped "$status" "$([ "$status" = 0 ] && echo ^32 || echo '^remove each <backingStore>')"
		tests spare 0 ^32 # guest_ready.1
		[ "$status" = 0 ] || atf_check -s exit:1 -e match:backingStore "$GUEST" start web-1
	done <<-EOF
	0 top
	0 top middle
	0 top middle base end
	0 base end
	0 committed middle base end
	0 pulled middle base end
	0 moved base end
	0 copied base end
	15 copied pulled end
	15 middle end
	15 top base end
	15 top middle end
	15 moved end
	15 base base end
	15 looping base end
	EOF
	has_called 0 create

	# A header that cannot be read may name a base.
	mkdir /run/unread
	write_chain top ../unread end
	sed -i "s|$VOLUME/../unread|/run/unread|; s|/top'|/moved'|" "$XML"
	tests stopped 1 'header of an image of .*/moved cannot be read'

	# A raw disk has the guest's data at that place.
	write_chain middle end
	sed -i s/qcow2/raw/ "$XML"
	tests stopped 0 ^32

	# After a copy and its pivot, the old chain would show old data in the copy's holes.
	write_chain middle base end
	atf_check "$GUEST" start web-1
	sed -i "s|/middle'|/pulled'|; s|<backingStore type.*</backingStore>||" booted
	write_chain pulled end
	atf_check "$GUEST" watch web-1 free
	tests holder 0 ^32
	write_chain pulled base end
	tests holder 15 'base of .*/pulled'
	rm "$XML.disks"
	tests stopped 0 ^32
}

# The user daemon has the group 1, and qemu gets the group 78 from its label.
atf_test_case readers
readers_body() {
	prepare
	for owner in +1:+78 daemon:78 +77:+78; do
		[ $owner = +77:+78 ] && status=1 || status=0
		install -m 640 -g 1 /dev/null /run/iso
		write_xml "<disk device='cdrom'><source file='/run/iso'/></disk>" \
		    "<seclabel type='static' model='dac'><label>$owner</label></seclabel>"
		tests spare $status .
		chgrp 78 /run/iso
		tests spare 0 ^32
		chmod 600 /run/iso
		tests spare 1 'cannot read'
	done
}

# The mock of timeout records its seconds, and the command of virsh.
atf_test_case patience
patience_body() {
	prepare
	cat >bin/timeout <<-EOF
	#!/bin/sh
	[ "\$5" != virsh ] || [ "\$4" = 0 ] || echo "\$9" >>$PWD/limited
	exec $(command -v timeout) "\$@"
	EOF
	chmod 755 bin/timeout
	touch limited
	atf_check "$GUEST" start web-1
	atf_check cat limited
	echo paused >state
	set_phase arrived 1
	atf_check "$GUEST" start web-1
	atf_check -o inline:'qemu-monitor-command\n' cat limited
}

atf_test_case transient
transient_body() {
	prepare
	write_xml "<disk><source file='$VOLUME/a&amp;b'/><transient/></disk>"
	tests spare 0 '^32 the guest can neither fail over nor migrate'
	atf_check "$GUEST" start web-1
}

# libvirt's job ends only when qemu's connection is closed.
atf_test_case dead_stream
dead_stream_body() {
	prepare
	cat >bin/ss <<-EOF
	#!/bin/sh
	echo "ss \$*" >>calls
	[ "\$1" != -K ] || { [ -e unsupported ] || : >closed; exit; }
	echo 'ESTAB 0 9 [fd00::1]:4000 [fd00::2]:49152 users:(("qemu",pid=${MAINPID}0,fd=7))'
	[ -e closed ] ||
	    echo 'ESTAB 0 9 [fd00::1]:4001 [fd00::2]:49153 users:(("qemu",pid=$MAINPID,fd=7))'
	EOF
	chmod 755 bin/ss
	touch unsupported
	atf_check "$GUEST" start web-1
	set_phase sending 1
	echo 'until [ -e closed ]; do sleep 0.1; done; false' >on.migrate
	atf_check -s exit:11 -o ignore "$GUEST" send web-1 1 beta fd00::2
	atf_check timeout 60 sh -c 'until grep -q ^migrate calls; do sleep 0.1; done'
	atf_check -s exit:1 -e match:'cannot close.*repair the first link' "$GUEST" abort web-1 1
	rm unsupported
	"$GUEST" abort web-1 1 || :
	atf_check -s exit:10 "$GUEST" abort web-1 1
	atf_check -o inline:'ss -K src [fd00::1]:4001 and dst [fd00::2]:49153\n' sh -c 'grep -e -K calls | uniq'
	atf_check -o match:'dst \[fd00::2\] and dport >= :49152' cat calls
}

atf_init_test_cases() {
	atf_add_test_case chains
	atf_add_test_case readers
	atf_add_test_case patience
	atf_add_test_case transient
	atf_add_test_case dead_stream
	atf_add_test_case record_calls
	atf_add_test_case timeouts
	atf_add_test_case failover
	atf_add_test_case record
	atf_add_test_case record_eighth
	atf_add_test_case needs
	atf_add_test_case labels
	atf_add_test_case watch
	atf_add_test_case evidence
	atf_add_test_case bad_input
	atf_add_test_case start
	atf_add_test_case send
	atf_add_test_case abort
}
