# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For recipes whose functions try_* each begin with the guest "web" on alpha.  CASES
# selects among those.  Source it after hypervisors.sh.

G=/srv/data/web XML=/srv/data/web/xml

begin_case() {
	step "$1"
	must "$NODES" 'clustershell wait fs data 120'
	must gamma 'clustershell service web start'
	has_spares web
	must gamma 'clustershell service web move alpha'
	has_spares web
	read_disk gamma web
	booted=$boots holder=alpha
	qemu=$(on alpha 'pgrep qemu-system')
}

# has_booted TIMES: since the case began.  One qemu remains, besides a pair's www.
has_booted() {
	is_writing gamma web $((booted + $1))
	find_holder web
	for node in $NODES; do
		[ "$node" = "$holder" ] || grep -q off "$D/power/$node" ||
		    soon "$node" '! pgrep -a qemu-system | grep -v guest=www,'
	done
}

# The permit shows that the lock is exclusive again.
has_stayed() {
	soon alpha 'test -e /run/clusterd/services/web.permit'
	has_booted 0
	must alpha "kill -0 $qemu && virsh migrate-setspeed web 10000"
	must alpha '! clustershell nodes | grep standby'
}

move_to() {
	has_spares web
	must gamma "clustershell service web move $1"
	has_booted 0
	[ "$holder" = "$1" ] || fail "the guest runs on $holder"
}

begin_copy() {
	must alpha 'virsh migrate-setspeed web 1'
	on gamma 'clustershell service web move beta' >"$D/moved" &
	mover=$!
	soon alpha 'virsh domjobinfo web | grep "^Memory processed.*MiB"'
}

hasten_copy() {
	must alpha 'virsh migrate-setspeed web 10000'
}

# move_ends STATUS [PATTERN]
move_ends() {
	wait "$mover"
	status=$?
	cat "$D/moved"
	[ $status = "$1" ] && grep -q "${2:-.}" "$D/moved" ||
	    fail "the move has ended with $status: $(tail -n 1 "$D/moved")"
}

signal_libvirt() {
	must "$1" "systemctl reset-failed libvirtd && systemctl kill --kill-who=main -s $2 libvirtd"
}

# reports PATTERN: health has such a line.
reports() {
	soon gamma "clustershell health | grep -E '$1'"
	cat "$D/said"
}

# has_record IMAGE: the volume has the record of that disk.
has_record() {
	soon "$holder" "grep -x live=$G/$1 $XML.disks && test ! -e /run/clusterd/guests/web/changed"
	IMAGE=$1
}

take_snapshot() {
	must "$holder" "rm -f $G/top &&
	    virsh snapshot-create-as web --disk-only --no-metadata --diskspec vda,file=$G/top"
	has_record top
}

commit_snapshot() {
	must "$holder" 'virsh blockcommit web vda --active --shallow --pivot'
	has_record disk
}

# name_image IMAGE: in the XML.
name_image() {
	must gamma "sed -i \"s,file='$G/[a-z]*',file='$G/$1',\" $XML && sync $XML"
}

# back_up FILE: on the holder.
back_up() {
	must "$holder" "rm -f $1 && echo \"<domainbackup><disks><disk name='vda' type='file'>
	    <target file='$1'/></disk></disks></domainbackup>\" | virsh backup-begin web /dev/stdin"
	soon "$holder" 'virsh domjobinfo web | grep None'
	must "$holder" "virsh domjobinfo web --completed | grep Completed && qemu-img check -q $1"
}

is_healthy() {
	soon gamma '! clustershell health | grep SERVICE_'
}

run_cases() {
	: "${CASES:=$(sed -n 's/^try_\(.*\)() {$/\1/p' "$0")}"
	for name in $CASES; do
		begin_case "$name"
		"try_$name"
	done
	echo "$(echo "$CASES" | wc -w) cases with libvirt $(virsh --version)"
}
