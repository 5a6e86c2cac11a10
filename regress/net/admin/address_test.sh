#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that "Change a node's address" in clusterd-admin(7) works as printed: the
# nodes stay members, an open file stays usable, and the old address is no longer needed.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

ON_SECONDS=60

# follow NUMBER: runs the commands of that block, each on the node of its prompt.
follow() {
	awk -v wanted="$1" '/^\.S[hs] / { inside = /Change a node.s address/ }
	    /^\.Ed/ { on = 0 }
	    on { gsub(/\\e/, "\\"); print }
	    inside && /^\.Bd/ { on = ++n == wanted }' "$SRC/man/clusterd-admin.7" >block
	[ -s block ] || atf_fail "the task has no block $1"
	while read -r prompt line <&3; do
		on "${prompt%#}" "$line" || atf_fail "failed: $prompt $line"
	done 3<block
}

mounted() {
	for n; do
		on "$n" 'clustershell -c "wait quorum 30; wait fs data 30"' || atf_fail "$n has no volume"
	done
}

atf_test_case change cleanup
change_head() { needs 300; }
change_body() {
	awk '/^```/ { on = /yaml/; next } on' "$SRC/README.md" >cluster.yaml
	sed -i "s|/dev/disk/by-id/[^,]*|${LABROOT:-/tmp/clusterd-lab}/address/volume|" cluster.yaml
	up address -n 3 --links 1 -f cluster.yaml --installed --no-start
	i=0
	for n in alpha beta gamma; do
		on $n "ip address flush dev eth0 && ip address add 10.0.0.$((i += 1))/24 dev eth0 &&
		    sysctl -qw net.ipv4.conf.all.promote_secondaries=0 net.ipv4.conf.eth0.promote_secondaries=0" &&
		    lab boot $n || atf_fail "$n does not start"
	done
	mounted alpha beta gamma
	mkfifo "$D/go" || atf_fail "no fifo"
	at beta "exec >open && echo before && read -r _ <$D/go && echo after" &
	writer=$!
	eventually 30 at alpha 'grep before open' || atf_fail "beta has not written"

	follow 1
	follow 2
	for n in alpha beta gamma; do
		await_json $n links 'map(select(.link != null) | .state) == ["up", "up", "up", "up"]'
	done
	follow 3
	follow 4
	atf_check -o match:' 10\.0\.0\.12/24 ' -o not-match:' 10\.0\.0\.2/' \
	    "$L" sh beta -- ip -o address show dev eth0
	echo >"$D/go"
	wait $writer || atf_fail "beta has lost its open file"
	for n in alpha beta gamma; do
		atf_check -o inline:'before\nafter\n' "$L" sh $n -- cat /srv/data/open
		atf_check -o match:'beta: .*\[10\.0\.0\.12\]' "$L" sh $n -- cat /etc/cluster/cluster.yaml
		await_json $n links 'map(select(.link != null) | .state) == ["up", "up"]'
	done
	none_says ': lost'

	# The node finds itself at its next start.
	on beta 'clustershell --yes node beta leave' || atf_fail "beta does not leave"
	lab kill beta && lab start beta || atf_fail "beta does not start"
	mounted beta
}
change_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case change
}
