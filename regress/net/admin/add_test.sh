#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `cluster add` refuses an unfit host before any reload, that no
# interruption lowers the cluster's tolerance for failures, and that a second run
# finishes.  guide_test has real ssh and systemd.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/common.sh"
require_host /dev/fuse /dev/loop-control
isolate_case "$@"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/hosts.sh"
CONF=/etc/cluster/cluster.yaml
DD=$(command -v gnudd || echo dd) # that of uutils cannot read with iflag=direct
SWITCH='quorum: {two_node: true}
fencing:
  devices:
    power:
      agent: /bin/true
      targets: {alpha: {}, beta: {}}
  levels: {alpha: [[power]], beta: [[power]]}'

# cluster HOSTS LINE...: starts these nodes, with the lines after the volume's.
# With SECOND, they have a second link with that prefix.
cluster() {
	members=$1 id=0
	shift
	mkdir conf
	(umask 077 && head -c 32 /dev/urandom >conf/key && head -c 32 /dev/urandom >conf/reload.secret)
	{
		printf 'cluster: demo\nnodes:\n  # A comment stays.\n'
		for host in $members; do
			echo "  $host: {id: $((id += 1)), links: [10.0.0.$id${SECOND:+, \"$SECOND$id\"}]}"
		done
		printf '%s\n' 'membership: {failure_timeout: 10s}' filesystems: \
		    '  data: {device: /run/disk, mount: /srv/data, auto: true}' "$@"
	} >conf/cluster.yaml
	for host in $members ${ARBITER:-}; do
		must "$host" "cp -a $W/conf /etc/cluster"
	done
	must alpha "mkfs.gfs -q data && { ! grep -q 'device: {path' $CONF || clusterd -q init; }"
	[ -z "${ARBITER:-}" ] || must "$ARBITER" 'clusterd -w'
	for host in $members; do
		must "$host" clusterd
	done
	for host in $members; do
		must "$host" 'clustershell wait fs data 120'
	done
	must alpha 'echo kept >/srv/data/file && sync /srv/data/file'
}

# has_rows COMMAND FILTER: alpha's answer passes that test of jq.
has_rows() { inside alpha "clustershell --json $1" | jq -en "input | .data | $2"; }
reaches() { eventually 120 has_rows "$@" || atf_fail "$1 never has $2: $(inside alpha "clustershell $1")"; }
lacks() { has_rows nodes "all(.name != \"$1\" and .node != \"$1\")" || atf_fail "$1 is a node"; }

# has_joined HOST [VOTES]
has_joined() {
	reaches "node $1" ".[0] | .state == \"up\" and .votes == ${2:-1}"
	must "$1" "grep kept /srv/data/file && ! ls -A /srv/data /etc/cluster | grep -E 'clusterd-add|before' &&
	    grep 'A comment stays' $CONF && ! grep x-pending $CONF"
}

# The cluster has quorum without any one of its votes.
has_spare_vote() { reaches quorum '.[0] | .quorate and .votes > .needed and (.device_why // "") == ""'; }

stop() {
	inside "$1" 'pid=$(cat /run/clusterd/clusterd.pid) && kill $pid &&
	    timeout 120 tail --pid=$pid -s 0.1 -f /dev/null' || atf_fail "$1 does not stop"
}

# refuses TEXT ARGUMENT...: `cluster add` on alpha changes no file.
refuses() {
	text=$1
	shift
	cksum ./*/etc/cluster/* >before
	ends 1 "$text" add_on alpha --yes "$@"
	said 'Nothing was changed|The cluster is as it was'
	cksum ./*/etc/cluster/* | diff before - || atf_fail "a file was changed"
}

retry() { eventually 120 inside alpha "clustershell $1" || atf_fail "$1 fails"; }

atf_test_case proofs cleanup
proofs_head() { needs jq sudo; }
proofs_body() {
	hosts alpha beta gamma arbiter
	ARBITER=arbiter cluster 'alpha beta' 'fencing: manual' 'quorum: {device: {witness: 10.0.0.4}}'

	must alpha "sed -i s/10s/11s/ $CONF"
	# Only the new host lacks this program.
	for host in alpha beta; do
		must $host 'cp /bin/true /etc/cluster/notify'
	done
	must alpha "echo 'alerts: {run: [/etc/cluster/notify]}' >>$CONF"
	refuses 'edits that are not in force: .*membership.failure_timeout: 10s -> 11s' gamma
	ends 107 'failure_timeout: 10s -> 11s.*W052.*survives: 1 before, 1 after' add_on alpha gamma </dev/null
	said 'nodes.gamma.id: .none. -> 3.*Warning on gamma: W12'
	must alpha "sed -i 's/11s/10s/; /^alerts/d' $CONF"

	must alpha "gfs freeze /srv/data -- $DD if=/run/disk of=$W/copy.img bs=1M iflag=direct conv=sparse status=none"
	new_disk copy 128M
	must gamma "ln -sf $(cat copy.loop) /run/disk"
	eventually 60 inside alpha '! clustershell health | grep FS_FROZEN' || atf_fail "still frozen"
	refuses 'Proving that gamma has the disk.*it is a copy of the disk' gamma
	must alpha 'test ! -e /srv/data/.clusterd-add'
	must gamma "ln -sf $(cat data.loop) /run/disk"

	# The witness has another key file, as after a rotation, and root cannot log in.
	must arbiter 'head -c 32 /dev/urandom >/etc/cluster/key'
	new_user beta gamma arbiter
	: >no-root
	echo 'gamma launch' >breaks
	ends 1 'gamma is a node without a vote' add_on alpha --yes admin@gamma
	has_spare_vote
	rm breaks no-root
	ends 0 'Giving gamma its vote.*quorum yes' add_on beta --yes gamma
	has_joined gamma
	has_spare_vote
	must arbiter "grep gamma $CONF && cmp /etc/cluster/key $W/conf/key"
	atf_check -s exit:1 grep -E 'mark|clear|reserve|format' steps.log
}
proofs_cleanup() { clear_away; }

atf_test_case unfit cleanup
unfit_head() { needs jq; }
unfit_body() {
	hosts alpha beta gamma arbiter
	ARBITER=arbiter cluster 'alpha beta' 'fencing: manual' 'quorum: {device: {witness: 10.0.0.4}}'
	new_disk other 128M
	must gamma "ln -sf $(cat other.loop) /run/disk"
	refuses 'different disks' gamma
	must gamma "ln -sf $(cat data.loop) /run/disk && cp $W/beta/etc/machine-id /etc"
	refuses 'gamma and beta have the same /etc/machine-id' gamma
	must gamma 'echo 3 >/etc/machine-id && ip route add prohibit 10.0.0.4'
	refuses 'gamma does not reach the witness' gamma
	must gamma 'ip route del prohibit 10.0.0.4'
	refuses 'alpha is the name of this node' alpha
	must gamma 'echo /run/disk /srv/data gfs2 defaults >/etc/fstab'
	refuses '/etc/fstab mounts the volume' gamma
	for host in alpha beta; do
		must $host 'echo /run/disk /srv/data gfs2 noauto >/etc/fstab'
	done
	ends 107 'The plan' add_on alpha gamma </dev/null
	must alpha ': >/etc/fstab'
	must beta ': >/etc/fstab'
	must gamma ': >/etc/fstab && mkdir /srv/data && : >/srv/data/own'
	refuses 'would hide the files in /srv/data' gamma
	must gamma 'rm /srv/data/own && hostname beta'
	refuses 'has a member beta, which is another machine' gamma
	must gamma 'hostname gamma'
	must beta 'gfs freeze -t 10m /srv/data'
	eventually 60 inside alpha 'clustershell health | grep FS_FROZEN' || atf_fail "not frozen"
	refuses 'takes no writes now' gamma
	must beta 'gfs thaw /srv/data'
	eventually 60 inside alpha '! clustershell health | grep FS_FROZEN' || atf_fail "still frozen"
	must arbiter "sed -i s/demo/other/ $CONF"
	refuses "on the witness 10.0.0.4 is not this cluster's" gamma
	must arbiter "sed -i s/other/demo/ $CONF"
	must alpha "echo 'a: [' >>$CONF"
	refuses 'has errors' gamma
	must alpha "sed -i '\$d' $CONF"

	# Nothing could tell the disk from a copy.
	must alpha 'clustershell umount data'
	must beta 'clustershell umount data'
	refuses 'gamma may have a copy of /run/disk' gamma
	must beta 'clustershell mount data && clustershell wait fs data && chattr +j /srv/data'

	# This host's cache keeps the block that it has read first.
	echo "[ \$2 != peek ] || [ -e cached ] || { : >cached; exit; }
	    [ \$2 != scribble ] || [ ! -e cached ] || {
		$DD if=$(cat data.loop) of=other.img bs=1M iflag=direct conv=notrunc,fsync status=none
		nsenter -t $(cat gamma.pid) -m ln -sf $(cat other.loop) /run/disk; }" >hook
	refuses 'a cache hides writes' gamma
	atf_check -o inline:'2\n' grep -c 'gamma peek' steps.log
	rm hook
	must gamma "ln -sf $(cat data.loop) /run/disk"

	# The witness gets its old file back if it does not start with the new one.
	echo "[ \$2 != start ] || { rm hook; nsenter -t $(cat arbiter.pid) -m sh -c 'echo [ >>$CONF'; }" >hook
	ends 1 'witness has not started with the new file.*The cluster is as it was' add_on alpha --yes gamma
	must arbiter "cmp $CONF $W/conf/cluster.yaml"
	must arbiter 'kill -0 $(cat /run/clusterd/witness.pid)'
	has_spare_vote
	erase_node gamma

	for step in add use; do
		retry "key $step"
	done
	must arbiter "cp $W/beta/etc/cluster/key /etc/cluster && kill -HUP \$(cat /run/clusterd/witness.pid)"
	retry 'key drop'
	has_spare_vote
	# The restart of the witness does not end a quorum that depends on it.
	must alpha 'clustershell mount data && clustershell wait fs data'
	stop beta
	reaches 'node beta' '.[0].state == "absent"'
	inside alpha 'clustershell log 1000' | grep -c 'quorum: absent' >losses || :
	ends 0 'quorum yes' add_on alpha --yes gamma
	has_joined gamma
	inside alpha 'clustershell log 1000' | tee log | grep -c 'quorum: absent' | cmp - losses ||
	    atf_fail "alpha has lost quorum: $(cat log)"

	power_off alpha beta gamma arbiter || atf_fail "a host stays on"
	WITNESS=-w boot arbiter
	boot alpha beta gamma
	for host in alpha beta gamma; do
		must $host 'clustershell wait fs data 120 && grep kept /srv/data/file'
	done
}
unfit_cleanup() { clear_away; }

# filter HOST RULE: its firewall drops what matches the rule.
filter() {
	must "$1" "nft 'flush ruleset; table inet filter { chain input { type filter hook input priority 0; ${2:+$2 drop;} }; }'"
}

atf_test_case links cleanup
links_head() { needs jq nft; }
links_body() {
	hosts alpha beta gamma
	number=0
	for host in alpha beta gamma; do
		must $host "ip address add fd00::$((number += 1))/64 dev eth0 nodad"
	done
	SECOND=fd00:: cluster 'alpha beta' 'fencing: manual'
	refuses 'needs one address on each' gamma
	set -- gamma=10.0.0.3,fd00::3
	filter beta 'ip saddr 10.0.0.3 udp dport 5600'
	refuses 'no datagram from 10.0.0.3 reaches 10.0.0.2, UDP port 5600' "$@"
	filter beta 'ip6 saddr fd00::3 udp dport 5600'
	refuses 'no datagram from fd00::3 reaches fd00::2, UDP port 5600' "$@"
	filter beta ''
	filter gamma 'ip6 saddr fd00::1 udp sport 5600'
	refuses 'no datagram from fd00::1 reaches fd00::3' "$@"
	# Only the real ports pass.
	for host in alpha beta gamma; do
		filter $host 'udp sport != 5600'
	done
	ends 0 'survives: 0 before, 1 after.*quorum yes' add_on alpha --yes "$@"
	has_joined gamma
	must beta "! clustershell log 1000 | grep 'datagrams refused'"
}
links_cleanup() { clear_away; }

atf_test_case quorum_disk cleanup
quorum_disk_head() { needs jq; }
quorum_disk_body() {
	hosts alpha beta gamma
	new_disk quorum 2M
	new_disk spare 128M
	for host in alpha beta gamma; do
		must $host "ln -s $(cat quorum.loop) /run/quorum && ln -s $(cat spare.loop) /run/spare"
	done
	cluster 'alpha beta' '  spare: {device: /run/spare, mount: /srv/spare}' \
	    'fencing: manual' 'quorum: {device: {path: /run/quorum}}'
	must alpha 'mkfs.gfs -q spare'
	has_spare_vote
	# No change of the view has come after this copy.
	atf_check "$DD" if="$(cat quorum.loop)" of=copy.img bs=1M iflag=direct status=none
	new_disk copy 2M
	must gamma "ln -sf $(cat copy.loop) /run/quorum"
	ends 1 'were compared: spare.*copy of the quorum disk.*without a vote' add_on alpha --yes gamma
	must gamma '! clustershell status'
	has_spare_vote
	refuses 'copy of the quorum disk' gamma
	must gamma "ln -sf $(cat quorum.loop) /run/quorum"
	ends 0 'quorum yes' add_on alpha --yes gamma
	has_joined gamma
}
quorum_disk_cleanup() { clear_away; }

# erase_node HOST
erase_node() { must "$1" 'mount.clusterd -u && rm -rf /etc/cluster /var/lib/clusterd'; }

atf_test_case by_hand cleanup
by_hand_head() { needs jq; }
by_hand_body() {
	hosts alpha beta gamma delta
	cluster 'alpha beta' "$(echo "$SWITCH" | sed 's/alpha: {}, beta: {}/alpha: {port: 1}, beta: {port: 2}/')"
	refuses 'gamma cannot be added .* automatically' gamma
	must alpha "sed -i -e /two_node/d -e '/^  beta:/a\\  gamma: {id: 7, votes: 2, links: [10.0.0.3]}' \
	    -e 's/beta: {port: 2}/&, gamma: {port: 3}/; s/beta: ..power../&, gamma: [[power]]/' $CONF"
	echo 'gamma enable' >breaks
	ends 1 'gamma is a node without a vote' add_on alpha --yes gamma
	reaches quorum '.[0].two_node'
	rm breaks
	ends 0 'quorum yes' add_on beta --yes gamma
	said 'Testing the fence devices of gamma'
	atf_check -s exit:1 grep 'a fence test has failed' said
	has_joined gamma 2
	must gamma "grep 'port: 3' $CONF && ! grep two_node $CONF"

	# A node that is meant to have no vote gets none, and an absent member is skipped.
	stop beta
	power_off beta || atf_fail "beta stays on"
	must alpha "sed -i -e '/^  beta:/a\\  delta: {id: 8, votes: 0, links: [10.0.0.4]}' \
	    -e 's/beta: {port: 2}/&, delta: {port: 4}/; s/beta: ..power../&, delta: [[power]]/' $CONF"
	ends 0 'Skip the absent nodes.*: beta.*quorum yes' add_on alpha --yes delta
	# A failed fence test only causes a warning.
	must alpha 'mount --bind /bin/false /bin/true'
	ends 0 'stays without a vote.*a fence test has failed.*quorum yes' add_on alpha --yes delta
	must alpha 'umount -l /bin/true'
	has_joined delta 0

	# A new machine replaces a dead node.
	power_on beta || atf_fail "beta does not start"
	erase_node beta
	ends 0 'this host replaces the node beta.*quorum yes' add_on gamma --yes beta
	has_joined beta
}
by_hand_cleanup() { clear_away; }

atf_test_case returned cleanup
returned_head() { needs jq; }
returned_body() {
	hosts alpha beta gamma delta
	cluster 'alpha beta gamma' 'fencing: manual'
	stop gamma
	must alpha "sed -i /gamma/d $CONF"
	refuses 'not in force: nodes.gamma' delta
	echo delta >answer
	ends 0 'nodes.delta.id: .none. -> 4.*quorum yes' add_on alpha delta <answer
	lacks gamma
	must gamma clusterd
	ends 0 'Stop clusterd on gamma.*nodes.gamma.id: .none. -> 5.*quorum yes' add_on alpha --yes gamma
	has_joined gamma

	# A restored copy of a machine must not end the fence of a node that may still run.
	power_off delta && power_on delta || atf_fail "delta does not start"
	reaches 'node delta' '.[0].state == "lost"'
	refuses 'delta is lost' gamma
	refuses 'the fence of delta is not finished' delta
	must delta clusterd
	ends 0 'quorum yes' add_on alpha --yes delta
	has_joined delta
}
returned_cleanup() { clear_away; }

# One node of a pair without a third vote dies, and is replaced.
atf_test_case replaced cleanup
replaced_head() { needs jq; }
replaced_body() {
	hosts alpha beta
	cluster 'alpha beta' 'fencing: manual'
	reinstall beta || atf_fail "no new host"
	reaches quorum '.[0].quorate | not'
	retry '--yes quorum override'
	retry '--yes fence confirm beta'
	way='first type "clustershell cluster remove beta"'
	refuses "address 10.0.0.2, not 10.0.0.22.*$way" beta=10.0.0.22
	must alpha "sed -i s/10.0.0.2/10.0.0.22/ $CONF"
	refuses "undo that edit.*$way" beta
	must alpha "sed -i s/10.0.0.22/10.0.0.2/ $CONF"
	must beta 'ip address del 10.0.0.2/24 dev eth0'
	refuses "lacks the address 10.0.0.2.*$way" beta
	must beta 'ip address add 10.0.0.2/24 dev eth0 && hostname other'
	refuses "10.0.0.2 is the address of beta.*$way" beta
	must beta 'hostname beta'
	ends 0 'quorum yes' add_on alpha --yes beta
	has_joined beta

	# The way that the refusals name.
	echo 10.0.0.22 >beta.address
	reinstall beta || atf_fail "no new host"
	reaches quorum '.[0].quorate | not'
	retry '--yes quorum override'
	retry '--yes fence confirm beta'
	ends 0 'beta is removed' cluster_on alpha remove --yes beta
	ends 0 'quorum yes' add_on alpha --yes beta
	has_joined beta
}
replaced_cleanup() { clear_away; }

atf_test_case volumes cleanup
volumes_head() { needs jq; }
volumes_body() {
	hosts alpha beta
	new_disk spare 128M
	new_disk copy 128M
	must alpha "ln -s $(cat spare.loop) /run/spare"
	must beta "ln -s $(cat copy.loop) /run/spare"
	cluster alpha '  spare: {device: /run/spare, mount: /srv/spare}' 'fencing: manual'
	must alpha "mkfs.gfs -q spare && dd if=/run/spare of=$(cat copy.loop) bs=1M conv=fsync,sparse &&
	    clustershell mount spare && : >/srv/spare/new && clustershell umount spare"
	refuses 'different journals on /run/spare' beta
	must beta "ln -sf $(cat spare.loop) /run/spare"
	must alpha 'fallocate -l $(($(df -k --output=avail /srv/data | tail -n 1) - 4608))K /srv/data/big'
	# As in a systemd unit.  The script's pipelines need that signal.
	trap '' PIPE
	echo 'yes 2>>unsignalled | true' >hook
	refuses 'needs 9 MB for the journal of beta' beta
	atf_check cat unsignalled
}
volumes_cleanup() { clear_away; }

atf_test_case together cleanup
together_head() { needs jq; }
together_body() {
	hosts alpha beta gamma delta
	cluster 'alpha beta' 'fencing: manual'
	mkfifo answer
	add_on alpha gamma <>answer >first 2>&1 &
	first=$!
	eventually 120 grep 'to go on' first || atf_fail "no question: $(cat first)"
	ends 1 'another change of nodes runs.*Nothing was changed' add_on beta --yes delta
	echo gamma >answer
	wait $first || atf_fail "gamma is not added: $(cat first)"

	# A member would refuse this edit, since it lacks the secret for reloads.
	must beta 'mv /etc/cluster/reload.secret /etc/cluster/hidden'
	cp alpha$CONF before.yaml
	must alpha "sed -i '/^fencing/i\\  more: {device: /run/more, mount: /srv/more, nodes: [alpha]}' $CONF"
	cp alpha$CONF edited.yaml
	echo delta >consent
	ends 1 'would refuse the edits.*Nothing was changed' add_on alpha delta <consent
	# It loses that secret only after the plan.
	must beta 'mv /etc/cluster/hidden /etc/cluster/reload.secret'
	echo "[ \$2 != check ] || nsenter -t $(cat beta.pid) -m mv /etc/cluster/reload.secret /etc/cluster/hidden" >hook
	ends 1 'the reload has failed.*The cluster is as it was' add_on alpha delta <consent
	rm hook
	atf_check cmp edited.yaml alpha$CONF
	must alpha "cp $W/before.yaml $CONF"
	must beta 'mv /etc/cluster/hidden /etc/cluster/reload.secret'

	# The holder of the lock stops, so its command must not go on.
	add_on beta delta <>answer >second 2>&1 &
	second=$!
	eventually 120 grep 'to go on' second || atf_fail "no question: $(cat second)"
	stop beta
	must beta 'clusterd && clustershell wait fs data 120'
	echo delta >answer
	! wait $second || atf_fail "the command has gone on"
	atf_check -o match:'the cluster lock is lost' cat second
	ends 0 'quorum yes' add_on beta --yes delta
	has_joined gamma
	has_joined delta

	# A lost holder keeps the lock until its fence.
	add_on beta delta <>answer >third 2>&1 &
	third=$!
	eventually 120 grep 'to go on' third || atf_fail "no question: $(cat third)"
	power_off beta || atf_fail "beta stays on"
	echo no >answer
	wait $third || :
	reaches 'node beta' '.[0].state == "lost"'
	ends 1 'a lost node is not proven off' add_on alpha --yes delta
	retry '--yes fence confirm beta'
	ends 0 'absent nodes.*: beta.*quorum yes' add_on alpha --yes delta
}
together_cleanup() { clear_away; }

# survives: after the interruption in "breaks", the pair has a vote to spare, the
# last words are true, and a second run adds gamma.  Then gamma is removed again.
survives() {
	: >steps.log
	(CS=${FRONT:-$CS} && add_on alpha --yes gamma) >said 2>&1
	found=$?
	echo "== $(cat breaks): $(tail -n 1 steps.log): status $found: $(tail -n 2 said)"
	case $(cat breaks),$found in
	reload*,137) ;;
	*' links'*,1) grep -qx "$(cut -d ' ' -f 1,2 breaks)" steps.log || atf_fail "it has failed earlier: $(tail -n 4 said | paste -sd " ")" ;;
	[0-9]*,1) [ "$(wc -l <steps.log)" -ge "$(cut -d ' ' -f 1 breaks)" ] || atf_fail "it has failed earlier: $(tail -n 4 said | paste -sd " ")" ;;
	# A member that does not answer by its name is tried by its address.
	[0-9]*,0) sed -n "$(cut -d ' ' -f 1 breaks)p" steps.log | grep -qxE 'beta (facts|identify)' || atf_fail "no failure" ;;
	*) atf_fail "the command was not interrupted" ;;
	esac
	rm breaks
	has_spare_vote
	! grep -qE 'Nothing was changed|cluster is as it was' said || lacks gamma
	! grep -q 'without a vote' said || reaches 'node gamma' '.[0].votes == 0'
	# The next run repeats the steps that change nothing.
	grep -q claim steps.log || return 0
	ends 0 'quorum yes' add_on "$1" --yes gamma >/dev/null
	! grep -q 'edits of that file' said || atf_fail "the first run has left an edit"
	has_joined gamma
	reaches quorum '.[0] | (.two_node | not) and .votes == .expected'
	stop gamma
	erase_node gamma
	must alpha "cp $W/conf/cluster.yaml $CONF && rm -f $CONF.before-*"
	retry reload
	has_spare_vote
}

# kill_at_reload NUMBER before|after: the command and its steps die at that reload.
kill_at_reload() {
	cat >bin/clustershell <<-EOF
	#!/bin/sh
	if [ "\$1" != reload ]; then exec $CS "\$@"; fi
	echo >>$W/reloads
	if [ \$(wc -l <$W/reloads) != $1 ]; then exec $CS "\$@"; fi
	if [ $2 = after ]; then $CS reload; fi
	pid=\$PPID pids=
	while grep -q clusterd-setup /proc/\$pid/cmdline; do
		out=\$(readlink /proc/\$pid/fd/1 | grep '^/tmp/clusterd-setup\.') && folder=\${out%/*}
		pids="\$pid \$pids" pid=\$(sed -n 's/^PPid:\t//p' /proc/\$pid/status)
	done
	kill -KILL \$pids
	rm -rf "\${folder:?}"
	EOF
	chmod +x bin/clustershell
	: >reloads
	echo "reload $*" >breaks
}

atf_test_case killed cleanup
killed_head() { needs jq; }
killed_body() {
	hosts alpha beta gamma
	cluster 'alpha beta' "$SWITCH"
	# Only the copy of the script runs the programs beside it.  systemd, too, lets
	# its units ignore SIGPIPE.
	printf '#!/bin/sh\ntrap "" PIPE\nshift\nexec %s/bin/clusterd-setup "$@"\n' "$W" >bin/front
	chmod +x bin/front
	for point in ${POINTS:-2,before}; do
		kill_at_reload "${point%,*}" "${point#*,}"
		FRONT=$W/bin/front survives alpha
	done
}
killed_cleanup() { clear_away; }

atf_test_case killed_everywhere cleanup
killed_everywhere_head() { needs jq; }
killed_everywhere_body() { POINTS='1,before 1,after 2,before 2,after' killed_body; }
killed_everywhere_cleanup() { clear_away; }

sweep_head() {
	atf_set require.progs "ip nsenter unshare losetup wipefs jq"
	atf_set timeout 3600
}

# sweep: interrupts each step in three ways.
sweep() {
	: >remote
	echo 'gamma enable' >breaks
	add_on alpha --yes gamma >said 2>&1
	# Later runs find gamma's journal.  The second reload follows.
	atf_check -o ignore grep ' space$' steps.log
	grep -v ' space$' steps.log >all.log
	steps=$(($(wc -l <all.log) + 1))
	stop gamma
	erase_node gamma
	must alpha "cp $W/conf/cluster.yaml $CONF"
	retry reload
	# The first step holds the lock until the end.
	for step in $(seq $steps); do
		for way in '' ' after' ' kill'; do
			is_in_slice && [ "$step$way" != '1 after' ] || continue
			# The hosts run the step "links" at once, so its numbers vary.
			point=$(sed -n "${step}p" all.log | grep ' links$' || echo "$step")
			echo "$point$way" >breaks
			survives "$([ $((step % 2)) = 0 ] && echo alpha || echo beta)"
		done
	done
}

atf_test_case spelled cleanup
spelled_head() { needs jq; }
spelled_body() {
	hosts alpha beta gamma
	cluster 'alpha beta' 'quorum: {two_node: Yes}' 'x-all: &all {alpha: {}, beta: {}}' 'services:' 'fencing:' \
	    '  devices: {power: {<<: {agent: /bin/true}, targets: *all}}' '  levels: {alpha: &one power, beta: *one}'
	refuses 'write out what an alias or a merge key shares' gamma
	must alpha "sed -i 's/[*]all/{<<: *all}/' $CONF"
	ends 0 'nodes +3/3' add_on alpha --yes gamma
	has_joined gamma
	must gamma "grep -F 'targets: {<<: *all, gamma: {}}' $CONF"
	ends 0 'nodes +2/2' cluster_on alpha remove --yes gamma
	lacks gamma
	must beta "grep -F 'targets: {<<: *all}' $CONF"
}
spelled_cleanup() { clear_away; }

sweep_pair() {
	hosts alpha beta gamma
	cluster 'alpha beta' "$SWITCH"
	sweep
}

sweep_witness() {
	hosts alpha beta gamma arbiter
	ARBITER=arbiter cluster 'alpha beta' 'fencing: manual' 'quorum: {device: {witness: 10.0.0.4}}'
	sweep
}

atf_init_test_cases() {
	for case in proofs unfit links quorum_disk by_hand returned together killed \
	    replaced volumes killed_everywhere spelled; do
		atf_add_test_case $case
	done
	add_slices sweep_pair 7 sweep_head
	add_slices sweep_witness 7 sweep_head
}
