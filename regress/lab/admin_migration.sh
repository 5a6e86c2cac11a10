# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: a task of admin_guide.sh with the guest vm, which must boot only
# once.  admin_virsh stands in for libvirt.

TASKS="$TASKS migration"

add_guest() {
	sed "s|@RECORDS@|$dir/records|" "$here/admin_virsh" >"$dir/virsh"
	: >"$dir/records/vm.boots"
	echo cpu >"$dir/controllers"
	printf '[Service]\nExecStart=true\n' >"$dir/systemd-machined.service"
	printf '<domain><name>vm</name><uuid>%s</uuid></domain>\n' \
	    "$(cat /proc/sys/kernel/random/uuid)" >"$dir/vm.xml"
	together "$members" sh -c "install $dir/virsh /usr/bin &&
	    cp $dir/systemd-machined.service /etc/systemd/system && systemctl daemon-reload &&
	    { grep -q . \$0 || mount --bind $dir/controllers \$0; }" \
	    /sys/fs/cgroup/cgroup.controllers
	must "$first" sh -c "install -m 644 $dir/vm.xml /srv/data && echo 0 >/srv/data/vm.disk"
	on "$first" sed -i '/^services:/a\  vm: {guest: /srv/data/vm.xml, volumes: [data]}' \
	    /etc/cluster/cluster.yaml
	must "$first" clustershell -c "reload; service vm start"
}

is_only_qemu() {
	[ "$(list_copies qemu)" = "$1" ]
}

# check_guest NODE
check_guest() {
	: >"$work/since"
	within "$patience" are_served vm || fail "vm does not write"
	within "$patience" is_only_qemu "$1" || fail "vm must run on $1, not: $(list_copies qemu)"
	check_overlaps
	[ "$(wc -l <"$dir/records/vm.boots")" = 1 ] ||
	    fail "vm has booted on $(xargs <"$dir/records/vm.boots")"
}

do_migration() {
	begin_task
	displaced=$SERVICES
	add_guest
	type_line "$first" "clustershell service vm move $second"
	check_guest "$second"

	must "$second" sh -c 'systemctl stop app && touch /run/lose-answer'
	! try "$first" clustershell node "$second" standby && grep -q 'no answer' "$work/said.$first" ||
	    fail "a failed migration must refuse the standby: $(cat "$work/said.$first")"
	check_guest "$second"
	type_line "$first" "clustershell -c 'node $second standby; node $second resume --return'"
	must "$second" systemctl start app
	check_guest "$second"

	one 0 0.1 0.5 1 1.3
	type_line "$first" "clustershell service vm move $first & sleep $one;
	    pkill -KILL -f '^clusterd: services'; wait \$!"
	check_guest "$first"

	must "$first" clustershell service vm stop
	on "$first" sed -i '/^  vm:/d' /etc/cluster/cluster.yaml
	end_task
}
