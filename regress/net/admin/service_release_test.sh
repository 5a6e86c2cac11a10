#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the lock of a service passes only when its processes and addresses
# are gone, whichever of our processes is killed, and whatever its units leave.
# shellcheck disable=SC2016,SC2154 # scripts for the nodes

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"

# The stop of "gate" lasts until the file D/open exists; it fails with D/broken.
add_gate() {
	add_unit gate.service '[Service]' Type=oneshot RemainAfterExit=yes ExecStart=true \
	    "ExecStop=sh -c ': >$D/stopping; until [ -e $D/open ]; do sleep 0.1; done; [ ! -e $D/broken ]'"
	: >"$D/open"
}

close_gate() {
	rm -f "$D/open" "$D/stopping"
}

await_gate() {
	eventually 120 test -e "$D/stopping" || give_up alpha gate "no stop"
}

# The gate still holds the service on alpha, after a full turn of the other runners.
is_kept() {
	await_gate
	must beta 'clustershell service other stop && clustershell service other start'
	atf_check_equal "$starts" "$(cat "$D/starts.db")"
}

return_to_alpha() {
	soon beta 'clustershell service db move alpha'
	runs_on alpha db
	has_address alpha $V4
	has_spares alpha db 'beta, gamma'
	starts=$(cat "$D/starts.db")
}

atf_test_case kills cleanup
kills_head() { needs 900 make systemctl; }
kills_body() {
	# Without a fence device, only the node's own release can free the service.
	up_service_lab kills -n 3 --fencing manual
	add_gate
	add_server db 'exec >>/srv/data/db; exec sleep 999' Restart=always RestartSec=0
	add_server other 'exec sleep 999'
	start_cluster "db: {unit: [db, gate], volumes: [data], address: $V4/24, nodes: [alpha, beta, gamma]}"
	runs_on alpha db
	must alpha ': >/run/same-boot'

	# The next runner adopts the lock, also when a reload replaces the runner.
	signal alpha KILL services
	set_services alpha "db: {unit: [db, gate], volumes: [data], address: $V4/24}" \
	    'other: {unit: other, nodes: [beta]}'
	soon alpha 'clustershell reload'
	runs_on beta other
	soon alpha 'clustershell --json lockspaces | jq -en "inputs.data[] |
	    select(.lockspace == \"clusterd:services\") | .persistent == 1 and .orphans == 0"'
	has_started db alpha
	must alpha 'clustershell --yes purge clusterd:services 2>&1 | grep "is reserved"'
	return_to_alpha

	# A release goes on after the death of its task, and of its runner.
	close_gate
	must beta 'clustershell service db move beta >/dev/null 2>&1 &'
	await_gate
	signal alpha KILL 'service task'
	signal alpha KILL services
	is_kept
	has_address alpha $V4
	: >"$D/open"
	runs_on beta db
	has_address beta $V4
	return_to_alpha

	# Without an engine the address goes first, and no engine starts before the end.
	close_gate
	signal alpha KILL engine
	await_gate
	has_address '' $V4
	signal alpha KILL 'service release'
	reports alpha SERVICE_STUCK
	must alpha '! pgrep -f "^clusterd: engine"'
	atf_check_equal "$starts" "$(cat "$D/starts.db")"
	: >"$D/open"
	runs_once db beta
	return_to_alpha

	# The daemon's unit releases for a dead parent, and the next parent needs no held file.
	signal alpha KILL services
	must alpha 'pkill -KILL -F /run/clusterd/clusterd.pid'
	soon alpha 'systemctl is-failed clusterd && ! systemctl is-active db'
	has_address '' $V4
	must alpha 'systemctl start clusterd'
	# Until its failure timeout, beta shows the report of the dead daemon.
	soon beta "[ \"\$(cat $D/starts.db)\" != '$starts' ]"
	runs_once db beta
	return_to_alpha
	must alpha 'pkill -STOP -f "^clusterd: services" && rm /run/clusterd/services/db.held'
	signal alpha KILL engine
	soon beta "[ \"\$(cat $D/starts.db)\" != '$starts' ]"
	runs_once db beta
	return_to_alpha

	# The restart that systemd has queued with the volume does not follow the service.
	must alpha 'clustershell umount data --force'
	runs_on beta db
	must alpha 'clustershell mount data && test -e /run/same-boot'
	soon alpha '! systemctl list-jobs | grep -E "db|data"'
	has_address beta $V4
	atf_check -o empty cat "$D/twice"
}
kills_cleanup() { cleanup; }

atf_test_case remains cleanup
remains_head() { needs 900 make systemctl; }
remains_body() {
	up_service_lab remains -n 3 --no-fs --fencing manual
	add_gate
	# One child ignores SIGTERM, and another is forked after the main process has gone.
	add_server db '(trap "" TERM; exec sleep 999) & exec sleep 999' KillMode=process \
	    "ExecStopPost=setsid -f flock -s $D/late sleep 999"
	add_server db-2 'exec sleep 999' Restart=always RestartSec=0
	add_server other 'exec sleep 999'
	: >"$D/late"
	start_cluster "db: {unit: [db, gate], address: $V4/24, stop_timeout: 1s}" \
	    'db-2: {unit: db-2}' 'other: {unit: other, nodes: [beta]}'
	runs_on alpha db
	runs_on alpha db-2
	must gamma '! clustershell service db move beta >/run/said 2>&1 &&
	    grep "running on beta, but alpha has killed service db" /run/said'
	runs_on beta db
	reports gamma 'SERVICE_KILLED.*alpha'
	atf_check flock -n "$D/late" true
	has_started db-2 alpha
	runs_on alpha db-2
	return_to_alpha

	# Restart= starts nothing without the permit.
	must alpha 'pkill -STOP -f "^clusterd: services" &&
	    rm /run/clusterd/services/db-2.permit && systemctl kill -s KILL db-2'
	soon alpha 'journalctl -u db-2 | grep -i skipp'
	atf_check_equal 1 "$(grep -c alpha "$D/starts.db-2")"
	# The parent replaces the stopped runner.
	soon alpha 'journalctl -u clusterd | grep "the runner hangs"'
	soon alpha "[ \$(wc -l <$D/starts.db-2) -eq 2 ]"

	# The work of a oneshot unit may go on after a failed stop.
	: >"$D/broken"
	must gamma 'clustershell service db move beta 2>&1 | grep "remains on alpha"'
	reports beta 'SERVICE_STUCK.*alpha'
	shows beta db '.error | test("systemctl reset-failed gate")'
	is_kept
	has_address alpha $V4
	rm "$D/broken"
	must alpha 'systemctl reset-failed gate'
	runs_on beta db
	return_to_alpha

	# An isolated holder runs on, and nothing starts before its fence: not even
	# the same unit under another name, on a member of the lockspace.
	atf_check "$L" cut alpha
	shows beta db '.waits_for == "alpha"'
	reports beta 'SERVICE_DOWN'
	must beta 'timeout 2 clustershell service db stop; :'
	shows beta db '.wish == "stopped" and .silent == ""'
	set_services beta "pg: {unit: [db, gate], address: $V4/24, stop_timeout: 1s}" \
	    'db-2: {unit: db-2}' 'other: {unit: other, nodes: [beta]}'
	must beta 'clustershell reload'
	shows beta pg '.silent == "" and .spares == "beta, gamma"'
	must beta 'clustershell why service pg | grep "may still run on alpha"'
	has_address alpha $V4

	# A runner that cannot rejoin the lockspace still ends its services for a stop.
	signal beta KILL services
	soon beta 'pgrep -f "^clusterd: services"'
	must beta 'clustershell node beta standby --force >/dev/null 2>&1 &'
	soon beta '! systemctl is-active other && ! ls /run/clusterd/services/*.held'
	atf_check_equal "$starts" "$(cat "$D/starts.db")"
	atf_check "$L" kill alpha
	must gamma 'clustershell --yes fence confirm alpha'
	shows gamma pg '.state == "running" and .node == "gamma"'
	has_address gamma $V4
	atf_check -o empty cat "$D/twice"
}
remains_cleanup() { cleanup; }

atf_test_case disk_fence cleanup
disk_fence_head() { needs 900 make systemctl; }
disk_fence_body() {
	up_service_lab disk -n 3 --no-fs --fencing manual
	truncate -s 4M "$D/fence.img"
	sed -i '/^fencing/d' "$D/cluster.yaml"
	cat >>"$D/cluster.yaml" <<-EOF
	quorum: {device: {path: $D/fence.img, votes: 2}}
	fencing:
	  devices: {quiet: {driver: disk, targets: {alpha: {}, beta: {}, gamma: {}}}}
	  levels: {alpha: [[quiet]], beta: [[quiet]], gamma: [[quiet]]}
	EOF
	atf_check -o ignore -e ignore "$O/sbin/clusterd" -q init -f "$D/cluster.yaml"
	add_gate
	add_server db 'exec sleep 999'
	start_cluster "db: {unit: [db, gate], address: $V4/24}"
	runs_on alpha db
	has_spares alpha db 'beta, gamma'
	must alpha ': >/run/same-boot'

	# The isolated node acknowledges the fence only after its release.
	close_gate
	atf_check "$L" cut alpha
	await_gate
	reports alpha SERVICE_STUCK
	has_started db alpha
	: >"$D/open"
	runs_on beta db
	has_address beta $V4
	atf_check "$L" heal alpha
	has_spares beta db 'alpha, gamma'
	must alpha 'test -e /run/same-boot'
}
disk_fence_cleanup() { cleanup; }

atf_test_case on_stuck cleanup
on_stuck_head() { needs 900 make systemctl; }
on_stuck_body() {
	up_service_lab stuck -n 3 --no-fs
	# As with su, the server is outside the slice; its stop script fails.
	add_server db 'exec sleep 999'
	add_unit db.service '[Service]' Type=forking RemainAfterExit=yes GuessMainPID=no \
	    "ExecStart=systemd-run sh $D/run.db" ExecStop=false
	start_cluster 'db: {unit: db, stop_timeout: 1s, on_stuck: fence}'
	runs_on alpha db
	has_spares alpha db 'beta, gamma'
	# The command fails if it sees the service stuck.
	must gamma 'clustershell service db move beta || :'
	runs_on beta db
	soon gamma 'clustershell fence history | grep alpha'
	must gamma 'sed -n 2p /var/lib/clusterd/service.db | cut -d " " -f 4 | grep -x 1'
}
on_stuck_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case on_stuck
	atf_add_test_case kills
	atf_add_test_case remains
	atf_add_test_case disk_fence
}
