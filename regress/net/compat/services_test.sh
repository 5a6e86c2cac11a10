#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves on whole machines that this version takes over the services of the fifth
# to seventh release.  It reads the keys clusterd.service/, the held files, the record
# .services and the wishes service.NAME.  Each step leaves it only one source.
# Also proves a failover in both directions between the two versions.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"

WEB=10.99.1.51

# start_release RELEASE [ENTRY...]: db is moved to beta, web runs there, idle is
# stopped, and broken has failed there.
start_release() {
	old "$1"
	up_service_lab "$1" -n 2 --fencing manual
	shift
	mv "$D/root.d" "$D/new.d"
	atf_check -o ignore env -u MAKEFLAGS make -s -C "$OLDSRC" -o product O=build install \
	    DESTDIR="$D/root.d" prefix=/usr
	for name in db db-helper web idle kept; do
		add_server $name 'exec sleep 999'
	done
	add_server extra true
	add_server slow 'trap "" TERM; exec sleep 999'
	add_server broken 'exit 1'
	start_cluster "db: {unit: [db, db-helper], volumes: [data], address: $V4/24}" \
	    "web: {unit: web, address: $WEB/24, nodes: [beta]}" \
	    'idle: {unit: idle}' 'broken: {unit: broken, nodes: [beta]}' "$@"
	runs_on alpha db
	has_spares alpha db beta
	must alpha 'clustershell service db move beta && clustershell service idle stop'
	runs_on beta db
	runs_on beta web
	has_spares alpha db alpha
	shows alpha broken '.state == "failed"'
}

# Like a package, it restarts nothing.
install_new() {
	must "$1" "cp -r --remove-destination $D/new.d/usr / && systemctl daemon-reload"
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
	has_started db 'alpha beta alpha alpha beta beta'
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

atf_init_test_cases() {
	atf_add_test_case fifth
	atf_add_test_case sixth
	atf_add_test_case seventh
}
