# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: the actions "plant", "plant_silence" and "plant_advice", which no random
# step takes.  They plant one defect after another, and fail unless a check reports each.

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
	note "  found: $(tail -n 1 "$work/message")"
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

# The client loses its network, which no node can see.  Then the mailers lose all mails.
do_plant_silence() {
	begin_incident
	ip -n "cl-$LAB-switch" route add blackhole "$ADDRESS"
	within "$patience" has_waited || fail "the client is served without a route"
	error_seconds=0
	expect "no service for .* is healthy" check_told
	must alpha clustershell service clock hold
	for m in $members; do within "$patience" has_condition "$m" SERVICE_HELD; done
	expect "no service for .* no node has an error" check_told
	must alpha clustershell service clock resume
	error_seconds=30

	together "$members" mount --bind /bin/cat /usr/sbin/sendmail
	: >"$work/incident"
	expect "no service for .* no error was mailed" check_error_mailed
	ip -n "cl-$LAB-switch" route del blackhole "$ADDRESS"
	must "$(list_copies db)" systemctl restart db
	within "$patience" has_restarted
	mail_seconds=0
	expect "db has started unasked" check_starts_mailed
	mail_seconds=30
	together "$members" umount -l /usr/sbin/sendmail
	must alpha clustershell service db start
	rm "$work/incident"
}

has_waited() {
	check_told
	[ "$unserved" -ge 2 ]
}

# obey_mail TEXT: the parties have three seconds to get their service back.
obey_mail() {
	served_seconds=60 patience=3
	echo "  next: $1" >"$work/mail.alpha"
	: >"$work/offers"
	read_mail "$work/mail.alpha"
	choose_offers all
	obey_chosen
}

# The server may overwrite the planted number before it has read that.
reset_number() {
	[ -s "$dir/records/older" ] || ! on alpha truncate -s 0 /srv/data/number
}

do_plant_advice() {
	expect "lacks this advice of mail .*: wipe the disk" obey_mail "wipe the disk"

	within "$patience" reset_number
	must alpha clustershell service db stop
	expect "client has read [0-9]* after" check_numbers
	must alpha sh -c 'printf %20d 1000000 >/srv/data/number && clustershell service db start'
	within "$patience" grep -q 1000... "$dir/records/client.served"
	rm "$dir/records/older"

	touched=beta displaced=$SERVICES
	expect "has cost:.* beta.guest" obey_mail "on beta: systemctl restart clusterd"
}
