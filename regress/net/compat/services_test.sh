#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves on whole machines that this version takes over the services of the fifth
# to eighth release.  It reads the keys clusterd.service/, the held files, the record
# .services and the wishes service.NAME.  Each step leaves it only one source.
# Also proves a failover in both directions between the two versions, and that a guest
# of the seventh or eighth release survives the upgrade.  A paused guest prevents the
# next upgrade.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/sshd.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"

WEB=10.99.1.51

# up_release RELEASE LAB OPTION...: start_cluster will install that release.
up_release() {
	old "$1"
	shift
	up_service_lab "$@" -n 2
	mv "$D/root.d" "$D/new.d"
	atf_check -o ignore env -u MAKEFLAGS make -s -C "$OLDSRC" -o product O=build install \
	    DESTDIR="$D/root.d" prefix=/usr
}

# start_release RELEASE [ENTRY...]: db is moved to beta, web runs there, idle is
# stopped, and broken has failed there.
start_release() {
	up_release "$1" "$1" --fencing manual
	shift
	for name in db db-helper web idle kept; do
		add_server $name 'exec sleep 999'
	done
	add_server extra true
	add_server slow 'trap "" TERM; exec sleep 999'
	add_server broken 'exit 1'
	start_cluster "db: {unit: [db, db-helper], volumes: [data], address: $V4/24}" \
	    "web: {unit: web, address: $WEB/24, nodes: [beta]}" \
	    'idle: {unit: idle}' 'broken: {unit: broken, nodes: [beta]}' "$@"
	# A release may give a new service to the node that has loaded its guard last.
	runs_once db
	has_spares alpha db "$([ "$holder" = alpha ] && echo beta || echo alpha)"
	must alpha 'clustershell service db move beta && clustershell service idle stop'
	runs_on beta db
	echo beta >"$D/starts.db"
	runs_on beta web
	has_spares alpha db alpha
	shows alpha broken '.state == "failed"'
}

# Like a package, it restarts nothing, and renames each program into place.
install_new() {
	must "$1" "cd $D/new.d && for f in usr/bin/* usr/sbin/*; do
	    cp -P \$f /\$f.new && mv -f /\$f.new /\$f || exit; done &&
	    cp -r --remove-destination \$(ls -d usr/* | grep -Evx 'usr/s?bin') /usr &&
	    systemctl daemon-reload"
}

stop_and_forget() {
	must "$1" 'systemctl stop clusterd && rm /var/lib/clusterd/service.*'
}

# list_services NODE: prints the fields that are the same on all nodes.
list_services() {
	on "$1" 'clustershell --json service' |
	    jq -ec '.data[] | {service, state, node, wish, serial, spares, failed_on, error, silent}'
}

nodes_agree() {
	list_services alpha >on_alpha && list_services beta >on_beta && cmp on_alpha on_beta
}

# Alpha learns the wishes and beta's reports from the keys, and beta obeys alpha.
check_keys() {
	stop_and_forget alpha
	install_new alpha
	must alpha 'systemctl start clusterd'
	has_spares alpha db alpha
	shows alpha db '.state == "running" and .node == "beta" and .wish == "beta"'
	shows alpha idle '.wish == "stopped"'
	shows alpha broken '.failed_on == "beta" and .error != ""'
	eventually 120 nodes_agree || atf_fail "the versions differ: $(diff on_alpha on_beta | tr '\n' ' ')"
	must alpha 'clustershell service web stop && clustershell service web start'
	runs_on beta web
	has_started web 'beta beta'
}

check_new_keys() {
	must alpha 'clustershell service db hold 2>&1 | grep "a member runs version 0.3.0"'
	for entry in 'address: 10.99.1.52/24' 'unit: extra, ready: [/bin/true]'; do
		must alpha "cp $FILE /run/good && echo '  new: {$entry}' >>$FILE &&
		    ! clustershell reload >/run/said 2>&1 && cp /run/good $FILE &&
		    grep -E 'services.new: (ready|address without unit) needs .* upgrade all nodes' /run/said"
	done
}

# Each version takes over from the other, and alpha stores nothing that beta lacks.
check_failover() {
	must beta 'systemctl kill -s KILL db'
	runs_on alpha db
	has_address alpha $V4
	must alpha 'systemctl stop db'
	shows beta db '.state == "halted" and .wanted'
	must beta 'clustershell service db start'
	runs_on alpha db
	has_spares alpha db beta
	must alpha 'systemctl kill -s KILL db'
	runs_on beta db
	has_address beta $V4
}

# The release's daemon dies after the installation.  Its unit ends web by the held
# file.  The next daemon ends db by the record, and has no quorum to start it.
check_release() {
	stop_and_forget alpha
	install_new beta
	must beta 'systemctl cat db | grep zz-clusterd && systemctl cat db-helper | grep zz-clusterd &&
	    systemctl show -p Requires clusterd-service-db.target | grep srv-data.mount'
	must beta 'pkill -STOP -f "^clusterd: services" && rm /run/clusterd/services/db.held'
	must beta 'pkill -KILL -F /run/clusterd/clusterd.pid'
	soon beta 'systemctl is-failed clusterd && ! systemctl is-active web'
	has_address '' $WEB
	has_address beta $V4
	must beta 'systemctl start clusterd'
	soon beta '! ls /run/clusterd/services/*.held && ! systemctl is-active db db-helper'
	soon beta "! ip address | grep -F ' $V4/'"
}

# After the full stop, only beta's files have the wishes.
check_wishes() {
	idle_starts=$(xargs <"$D/starts.idle")
	must alpha 'systemctl start clusterd'
	runs_on beta db
	shows alpha db '.wish == "beta"'
	shows alpha idle '.wish == "stopped"'
	has_started db 'beta alpha alpha beta beta'
	has_started idle "$idle_starts"
}

atf_test_case fifth cleanup
fifth_head() { needs 900 make systemctl; }
fifth_body() {
	start_release fifth
	check_keys
	check_new_keys
	check_failover
	check_release
	check_wishes
}
fifth_cleanup() { cleanup; }

# The hold is in the tail of a wish, and in the second line of its file.  The kill
# is in the tail of a report.
take_over() {
	start_release "$1" 'kept: {unit: kept, nodes: [beta]}' \
	    'slow: {unit: slow, nodes: [beta], stop_timeout: 1s}'
	runs_on beta kept
	runs_on beta slow
	must beta 'clustershell service kept hold && { clustershell service slow stop || :; }'
	shows beta slow '.killed_on == "beta"'
	check_keys
	shows alpha kept '.wish == "held" and .node == "beta"'
	shows alpha slow '.killed_on == "beta"'
	# Alpha ends a hold on a node of each version.
	must alpha 'clustershell service kept resume && clustershell service kept hold &&
	    clustershell -c "service idle move alpha; service idle hold; service idle resume"'
	shows beta idle '.state == "running" and .wish == "alpha"'
	must alpha 'clustershell service idle stop'
	check_failover
	check_release
	check_wishes
	shows alpha kept '.wish == "held"'
}

atf_test_case sixth cleanup
sixth_head() { needs 900 make systemctl; }
sixth_body() { take_over sixth; }
sixth_cleanup() { cleanup; }

atf_test_case seventh cleanup
seventh_head() { needs 900 make systemctl; }
seventh_body() { take_over seventh; }
seventh_cleanup() { cleanup; }

atf_test_case eighth cleanup
eighth_head() { needs 900 make systemctl; }
eighth_body() { take_over eighth; }
eighth_cleanup() { cleanup; }

# A script stands in for libvirt.  Its migration waits while D/slow exists.
add_libvirt() {
	sed "s|@RECORDS@|$D|" "$SRC/regress/lab/admin_virsh" >"$D/virsh"
	cat >"$D/root.d/usr/bin/virsh" <<-EOF
	#!/bin/sh
	while [ "\$4" = migrate ] && [ -e $D/slow ]; do sleep 0.2; done
	exec $D/virsh "\$@"
	EOF
	chmod 755 "$D/virsh" "$D/root.d/usr/bin/virsh"
	add_unit systemd-machined.service '[Service]' ExecStart=true
	add_sshd "$D/root.d"
	echo cpu >"$D/controllers"
	echo '<domain><name>vm</name><uuid>00000000-0000-4000-8000-000000000001</uuid></domain>' \
	    >"$D/vm.xml"
}

# start_guest RELEASE: vm and the unit app run on beta.
start_guest() {
	up_release "$1" "guest-$1"
	grep -q two_node "$D/cluster.yaml" || echo 'quorum: {two_node: true}' >>"$D/cluster.yaml"
	add_libvirt
	add_unit app.service '[Unit]' RequiresMountsFor=/srv/data '[Service]' 'ExecStart=sleep 9999'
	start_cluster
	start_sshd alpha beta
	must alpha 'sed -i s/^10.0.0/10.99.0/ /etc/hosts'
	must beta "echo 10.99.0.1 alpha >>/etc/hosts && cp $D/known_hosts /root/.ssh &&
	    cp -p $D/login /root/.ssh/id_ed25519"
	must_all "cd /sys/fs/cgroup && clustershell wait fs data 120 &&
	    { grep -q . cgroup.controllers || mount --bind $D/controllers cgroup.controllers; }"
	must beta "install -m 644 $D/vm.xml /srv/data && echo 0 >/srv/data/vm.disk && systemctl start app"
	set_services beta 'vm: {guest: /srv/data/vm.xml, volumes: [data], nodes: [beta, alpha]}'
	must beta 'clustershell -c "reload; service vm start; service vm move beta"'
	has_guest beta alpha
}

# has_guest NODE SPARE: vm writes there, and has booted only once.
has_guest() {
	shows "$1" vm ".state == \"running\" and .node == \"$1\" and .spares == \"$2\""
	soon "$2" '! systemctl is-active qemu'
	: >"$D/vm.served"
	soon "$1" "test -s $D/vm.served"
	atf_check cat "$D/twice"
	atf_check_equal 1 "$(wc -l <"$D/vm.boots")"
}

outdate_daemons() {
	must_all 'cd /usr/sbin && cp clusterd new && echo >>new && mv new clusterd'
}

# A failed migration ends the release's own upgrade, which leaves its record.
leave_record() {
	outdate_daemons
	must beta ': >/run/lose-answer'
	must alpha '! clustershell --yes cluster upgrade'
	must beta 'cd /etc/cluster && grep -x unit=app.service upgrading && grep -x guest=vm upgrading'
	has_guest beta alpha
}

# Our clusterd-guest ends the release's migration by guests/NAME/ and by move=.
install_during_migration() {
	: >"$D/slow"
	on beta 'clustershell service vm move alpha' &
	mover=$!
	soon beta 'pgrep -f "[v]irsh .* migrate"'
	install_new alpha
	install_new beta
	rm "$D/slow"
	wait $mover || give_up beta 'service vm move alpha' failed
	has_guest alpha beta
}

# libvirt rewrites vm.xml at each change of state, and the runner then looks at once.
refuse_paused_guest() {
	outdate_daemons
	must beta 'virsh -q -c - suspend && echo >>/run/libvirt/qemu/vm.xml'
	soon alpha 'clustershell health | grep "the guest is paused"'
	must alpha '! clustershell --yes cluster upgrade >/run/said 2>&1 && cat /run/said'
	must alpha 'grep -q "refused: the guest vm may not migrate: .*is paused.*service vm stop" /run/said'
	must alpha '! grep "The plan" /run/said'
	must_all 'test ! -e /etc/cluster/upgrading'
	must beta 'virsh -q -c - resume && echo >>/run/libvirt/qemu/vm.xml'
	has_guest beta alpha
}

# take_over_guest NUMBER: the version that the daemons run.
take_over_guest() {
	install_during_migration
	# Our script reads the release's NAME.guest.
	must alpha 'clustershell service vm move beta'
	has_guest beta alpha
	# beta goes first, so the guest returns from an old runner to a new one.
	must alpha 'clustershell --yes cluster upgrade'
	has_guest beta alpha
	# The release's shell writes .vacate/ID and the tail of the wish.
	cp "$OLD/bin/clustershell" "$D"
	must beta "systemctl is-active app && systemctl stop app &&
	    $D/clustershell node beta standby && ! systemctl is-active qemu &&
	    clustershell node beta resume --return"
	has_guest beta alpha
	must beta 'test ! -e /etc/cluster/upgrading'
	must alpha "! clustershell nodes | grep -F $1"
}

atf_test_case guest_seventh cleanup
guest_seventh_head() { needs 900 make systemctl; }
guest_seventh_body() {
	ON_SECONDS=600
	start_guest seventh
	leave_record
	take_over_guest 0.5.0
	refuse_paused_guest
}
guest_seventh_cleanup() { cleanup; }

# Only the version that has begun a run continues it (upgrade.2), so the release's
# record gets our number.  By its line rests=, the unit lazy need not run.
continue_record() {
	number=$("$O/sbin/clusterd" --version | cut -d ' ' -f 2)
	must beta "systemctl stop lazy.service && systemctl start app lazy.socket &&
	    sed s/^begun=.*/begun=$number/ /run/record >/etc/cluster/upgrading"
	must alpha 'clustershell --yes cluster upgrade >/run/said 2>&1; cat /run/said &&
	    grep -q "An earlier run" /run/said && grep -q "All members run" /run/said'
	must beta 'test ! -e /etc/cluster/upgrading && ! systemctl is-active lazy.service'
}

atf_test_case guest_eighth cleanup
guest_eighth_head() { needs 900 make systemctl; }
guest_eighth_body() {
	ON_SECONDS=600
	start_guest eighth
	add_unit lazy.socket '[Socket]' ListenStream=/run/lazy
	cp "$D/units/app.service" "$D/units/lazy.service"
	install_units
	must beta 'systemctl start lazy.socket lazy.service'
	leave_record
	must beta 'cp /etc/cluster/upgrading /run/record && grep -x rests=lazy.service /run/record &&
	    systemctl stop lazy.socket lazy.service'
	take_over_guest 0.6.0
	continue_record
	refuse_paused_guest
}
guest_eighth_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case guest_seventh
	atf_add_test_case guest_eighth
	atf_add_test_case fifth
	atf_add_test_case sixth
	atf_add_test_case seventh
	atf_add_test_case eighth
}
