# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: the action "plant", which no random step takes.  It plants one
# defect of a service after another, and fails unless the judge reports each.

# expect PATTERN CHECK...: the check fails at once, and its message matches.
expect() {
	pattern=$1
	shift
	! (
		fail() { echo "$*"; exit 1; }
		patience=0
		"$@"
	) >"$work/message" || fail "$1 has missed: $pattern"
	grep -q "$pattern" "$work/message" || fail "not \"$pattern\": $(cat "$work/message")"
	note "  found: $(cat "$work/message")"
}

# expect_overlap PATTERN
expect_overlap() {
	timeout 60 sh -c "until [ -s $dir/records/twice ]; do sleep 0.1; done"
	expect "$1" check_services
	: >"$dir/records/twice"
}

do_plant() {
	holder=$(list_copies db)
	other=$(without "$members" "$holder")
	other=${other%% *}

	must "$other" sh -c "ip address add $ADDRESS/24 dev eth1 && ip address del $ADDRESS/24 dev eth1"
	expect_overlap "$other has got $ADDRESS while $holder has it"

	must "$holder" systemctl restart db
	timeout 60 sh -c "while cmp -s $dir/records/db.starts $work/db.starts; do sleep 0.1; done"
	expect "db was left alone on $holder, and has started again" check_services

	# This name has no guard.
	must "$other" systemd-run -u copy sh /usr/local/bin/server "$other.db" "$dir/records"
	expect_overlap "a second copy of db has started on $other"
	must "$other" systemctl stop copy

	must "$holder" systemctl stop db
	expect "db must run on $holder, and runs on no node" check_services
	must "$other" clustershell -c "service db stop; service db start"
	displaced=db
}
