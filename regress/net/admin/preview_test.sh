#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the costs of reload --check are true.  Each key of cluster.yaml
# changes under a mounted volume and a running service, and the printed cost is
# compared with the result.  A key without a row fails the test.  For the keys
# of a service, unit/services/cost_test does the same in virtual time.
# shellcheck disable=SC2016 # scripts for the nodes, and filters of jq

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"

# Prints the mounts, the processes that serve them, and the starts and the
# address of db.
observe() {
	for node in alpha beta gamma; do
		on $node 'grep " /srv/data .* fuse" /proc/self/mountinfo | cut -d " " -f 1,3
		    pgrep -l gfs; pgrep -af "^clusterd: engine"
		    ip -br address | grep -o " 10.99.1.5[0-9]/"'
	done
	cat "$D/starts.db"
	flock -n -s "$D/alive.db" echo "db is stopped"
}

# edit KEY VALUE...: writes the file in force with these values to alpha.  A
# value is JSON, and null removes its key.
edit() {
	jq 'reduce ($ARGS.positional | range(0; length; 2) as $i | .[$i:$i + 2]) as [$key, $value] (.;
	    ($key | split(".") | map(tonumber? // .)) as $path |
	    if $value == "null" then delpaths([$path]) else setpath($path; $value | fromjson) end)' \
	    now.json --args "$@" >"$D/next.json" || atf_fail "cannot set $*"
}

# Prints the refusal that the costs predict, as a pattern; or nothing.
predict() {
	case $1 in
	*"a stop of clusterd"*) echo "this needs a stop of clusterd" ;;
	*"--confirm of its own"*) echo "this needs a reload --confirm 60s without" ;;
	*"with reload --confirm"*) echo "this needs reload --confirm" ;;
	*"node must leave"*) echo "first type  node [a-z]* leave" ;;
	*"unmount the volume"*) echo "is mounted: first type  umount" ;;
	*"stop the service first"*) echo "first type  service db stop" ;;
	*"while serve is set"*) echo "write (position|serve_name):" ;;
	esac
}

# The view that follows a change of quorum may end the next request.
ask_cluster() {
	: >reloaded
	on alpha "cp $D/next.json $FILE && $D/preview check >$D/checked" &&
	    ! grep -q 'try again$' "$D/checked" || return
	on alpha 'clustershell reload' >reloaded 2>&1
	echo $? >status
	! grep -q 'try again$' reloaded
}

# try KEY VALUE...: previews and reloads the edit.  The costs must predict the
# answers of both.  Sets refusal.
try() {
	edit "$@"
	eventually 60 ask_cluster || atf_fail "$1: $(cat reloaded)"
	echo "== $*" | cat - "$D/checked" reloaded
	grep -v '^summary\|^refusal' "$D/checked" >rows || atf_fail "$1: no rows"
	echo "$1" >>tried
	refusal=$(predict "$(cat rows)")
	if [ -z "$refusal" ]; then
		[ "$(cat status)" -eq 0 ] || atf_fail "$1: $(tail -n 1 rows), but: $(cat reloaded)"
		grep -q '^summary all [23] nodes' "$D/checked" || atf_fail "$1: $(tail -n 1 "$D/checked")"
		cp "$D/next.json" now.json
		revision=$((revision + 1))
		# After a change of the view, the answer can precede the writes.
		! grep -q 'still be saving' reloaded || for node in alpha beta gamma; do
			soon $node "clustershell --json config history | grep -q '\"revision\":$revision,'"
		done
		return
	fi
	grep -qE "$refusal" reloaded || atf_fail "$1: $(tail -n 1 rows), but: $(cat reloaded)"
	# A summary has the costs too.
	grep -qE "^refusal .*$refusal" "$D/checked" ||
	    [ "$(predict "$(grep ^summary "$D/checked")")" = "$refusal" ] ||
	    atf_fail "$1: $(tail -n 1 "$D/checked")"
}

# keeps KEY VALUE...: whether the reload is refused or not, all goes on.
keeps() {
	try "$@"
	! grep -q 'service stops' rows || atf_fail "$1: $(cat rows), but it goes on"
	observe | diff before - || atf_fail "$1: $(tail -n 1 rows), but something has stopped"
}

# stops KEY VALUE...: the reload stops db, as the cost says.
stops() {
	cp "$D/starts.db" starts
	try "$@"
	grep -q 'service stops' rows || atf_fail "$1: $(tail -n 1 rows), but db stops"
	eventually 60 sh -c "! cmp starts $D/starts.db || flock -n -s $D/alive.db true" ||
	    atf_fail "$1: db goes on"
}

begin() {
	up_service_lab "$1" -n 3 --serve
	add_server db 'exec >>/srv/data/db; exec sleep 999'
	cp "$O/regress/rig/net/preview" "$D"
	cat >now.json <<-EOF
	{"cluster": "demo",
	 "nodes": {"alpha": {"id": 1, "links": ["10.99.0.1", "10.99.1.1"]},
	  "beta": {"id": 2, "links": ["10.99.0.2", "10.99.1.2"]},
	  "gamma": {"id": 3, "links": ["10.99.0.3", "10.99.1.3"]}},
	 "membership": {"detect": "wan", "failure_timeout": "20s"},
	 "fencing": {"on_join_delay": "1h", "test_interval": "0s",
	  "devices": {"power": {"agent": "$D/fence_lab", "options": {"labdir": "$D"},
	   "targets": {"alpha": {}, "beta": {}, "gamma": {}}}},
	  "levels": {"alpha": [["power"]], "beta": [["power"]], "gamma": [["power"]]}},
	 "filesystems": {"data": {"device": "$D/volume", "mount": "/srv/data", "auto": true}},
	 "services": {"db": {"unit": "db", "volumes": ["data"], "address": "$V4/24",
	  "nodes": ["alpha", "beta"]}}}
	EOF
	cp now.json "$D/cluster.yaml"
	start_cluster
	must_all 'clustershell wait fs data && systemctl -q enable db'
	runs_on alpha db
	revision=1
	observe >before
	cat before
	atf_check_equal 3 "$(grep -c '^[0-9]* 0:' before)"
}

change_nodes() {
	keeps cluster '"other"'
	keeps nodes.gamma.id 9 fencing.tries 3
	keeps nodes.gamma.links.0 '"10.99.0.33"' nodes.gamma.links.1 '"10.99.1.33"'
	keeps nodes.gamma.links '["10.99.0.33", "10.99.1.33"]' services.db.check_interval '"9s"'
	must gamma 'ip address add 10.99.0.33/24 dev eth0'
	keeps nodes.gamma.links '["10.99.0.33", "10.99.1.3"]'
	keeps nodes.gamma.votes 2
	keeps nodes.gamma.full_name '"gamma.example.org"'
	keeps nodes.gamma.position 7
	keeps nodes.gamma null fencing.levels.gamma null fencing.devices.power.targets.gamma null
	keeps nodes.delta '{"id": 4, "links": ["10.99.0.4", "10.99.1.4"], "votes": 0}' \
	    fencing.levels.delta '[["power"]]' fencing.devices.power.targets.delta '{}'
	keeps transport.port 5700
	keeps transport.key.file '"/etc/cluster/other"'
	keeps transport.mode '"active"'
	keeps transport.links.0.name '"one"' transport.links.1.name '"two"'
	keeps transport.links.1.priority 5
	keeps transport.dscp 46
	keeps transport.mtu 1300
	keeps transport.relay false
}

change_quorum() {
	keeps membership.detect '"normal"' membership.heartbeat '"1s"'
	keeps membership.heartbeat '"500ms"'
	keeps membership.failure_timeout '"25s"'
	keeps membership.stall_timeout '"30s"'
	printf '#!/bin/sh\nexec sleep 999\n' >"$D/provider"
	must_all "install -m 755 $D/provider /usr/bin/provider"
	keeps membership.provider.run '["/usr/bin/provider"]'
	keeps membership.provider_timeout '"50s"'
	keeps membership.provider null membership.provider_timeout null
	keeps quorum.wait_for_all false
	keeps quorum.downscale true
	keeps quorum.last_man_standing true quorum.downscale null
	keeps quorum.tie_breaker '"lowest"' quorum.last_man_standing null
	keeps quorum.device.witness '"10.99.1.200"' quorum.tie_breaker null quorum.device.timeout '"200ms"'
	keeps quorum.device.port 5602
	truncate -s 4M "$D/disk"
	edit quorum.device "{\"path\": \"$D/disk\"}"
	must alpha "clusterd -q init -f $D/next.json"
	keeps quorum.device.path "\"$D/disk\"" quorum.device.witness null quorum.device.port null
	keeps quorum.device.votes 2
	keeps quorum.device.timeout '"3s"'
	keeps quorum.device.heuristics.0.run '["/bin/true"]'
	keeps quorum.device.heuristics.0.score 2
	keeps quorum.device.heuristics.0.interval '"3s"'
	keeps quorum.device.minimum 1
}

change_fencing() {
	keeps fencing.timeout '"20s"'
	keeps fencing.tries 3
	keeps fencing.on_join_delay '"50m"'
	keeps fencing.test_interval '"100h"'
	keeps fencing.power_on true
	keeps fencing.devices.spare.agent '"/bin/false"' fencing.devices.spare.targets.gamma '{}'
	keeps fencing.devices.spare.user '"nobody"'
	keeps fencing.devices.spare.trusted true
	keeps fencing.devices.spare.at_once 2
	keeps fencing.devices.spare.timeout '"9s"'
	keeps fencing.devices.spare.options.ip '"10.99.0.9"'
	keeps fencing.devices.spare.targets.gamma.port '"7"'
	keeps fencing.levels.gamma '[["power"], ["spare"]]'
	keeps fencing.devices.disk.driver '"disk"' fencing.devices.disk.targets.gamma '{}'
	keeps fencing.devices.disk.paths "[\"$D/disk\"]"
	all='{"alpha": {}, "beta": {}, "gamma": {}, "delta": {}}'
	for key in 'wait "6s"' 'lio true'; do
		keeps "fencing.devices.array.${key% *}" "${key#* }" \
		    fencing.devices.array.driver '"reservation"' fencing.devices.array.targets "$all"
	done
	# No level names this watchdog, so no node opens it.
	keeps fencing.devices.dog.path '"/nonexistent"' fencing.devices.dog.driver '"watchdog"' \
	    fencing.devices.dog.timeout '"200s"' fencing.devices.dog.targets.gamma '{}'
	keeps membership.failure_timeout '"20s"'
	keeps fencing.devices.dog null fencing.devices.disk null
	keeps quorum.two_node true quorum.device null nodes.gamma.votes 0
	keeps quorum.two_node null nodes.gamma.votes 1
}

change_others() {
	keeps lockspaces '"kernel"'
	keeps serve '"corosync"'
	keeps serve_timeout '"40s"'
	keeps serve_name '"other"'
	keeps nodes.gamma.position 8
	keeps serve null serve_timeout null
	keeps log.level '"debug"'
	keeps log.level '"info"'
	keeps control.admin_group '"root"'
	keeps control.observer_group '"root"'
	keeps metrics.listen '"127.0.0.1:9664"'
	keeps metrics.allow_remote true
	keeps alerts.run '["/bin/true"]'
	keeps alerts.accept '["FENCE_NONE"]'
	must_all 'test -e /usr/sbin/sendmail || install /bin/true /usr/sbin/sendmail'
	keeps alerts.mail '"root"' alerts.run null
}

change_volumes() {
	keeps filesystems.data.device '"/dev/null"'
	keeps filesystems.data.mount '"/srv/other"'
	keeps filesystems.data.driver '"kernel"' services.db.volumes null
	keeps filesystems.data.options '"noatime"'
	keeps filesystems.data.kill_stale true
	keeps filesystems.data.nodes '["alpha", "beta"]'
	keeps filesystems.data.nodes '["alpha", "beta", "gamma", "delta"]'
	keeps filesystems.data null services.db.volumes null
	keeps filesystems.data.auto false services.db.volumes null
	keeps filesystems.data.auto true
	keeps filesystems.logs '{"device": "/dev/absent", "mount": "/srv/logs", "auto": true}'
	keeps services.db null
	keeps services.db.address '"10.99.1.51/24"'
	keeps services.db.nodes '["beta", "alpha"]'
	keeps services.ip '{"address": "10.99.1.60/24"}'
}

# A row may name a key below one of the table, such as an option of a device.
check_coverage() {
	"$D/preview" keys >keys || atf_fail "no keys"
	grep -vx 'schema\|services\..*' keys | while read -r key; do
		grep -qE "^$(echo "$key" | sed 's/\*/[^.]+/g')(\.|\$)" tried ||
		    # This key is a part of membership.provider.
		    [ "$key" = membership.run ] || echo "no row changes $key"
	done >missing
	atf_check -o empty cat missing
}

atf_test_case each_key cleanup
each_key_head() { needs 900 make systemctl; }
each_key_body() {
	begin preview
	change_nodes
	change_quorum
	change_fencing
	change_others
	change_volumes
	check_coverage
	# A stop that a row has caused would have shown by the end of this command.
	must alpha 'clustershell service db start'
	observe | diff before - || atf_fail "something has stopped late"

	stops services.db.nodes '["beta", "gamma"]'
	runs_on beta db
	stops services.db.volumes '["data", "logs"]'

	# The steps that the costs name are enough.
	must alpha 'clustershell service db stop'
	must_all 'systemctl -q disable db && clustershell umount data'
	must alpha 'clustershell --yes node gamma leave'
	edit services.db null filesystems null nodes.gamma null fencing.levels.gamma null \
	    fencing.devices.power.targets.gamma null fencing.devices.spare null
	must alpha "cp $D/next.json $FILE && clustershell reload"
}
each_key_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case each_key
}
