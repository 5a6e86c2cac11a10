#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `cluster upgrade` restarts the nodes and the witness of the fifth to
# eighth release one at a time, that it stops for an edit, a program or a new error,
# and that a second run finishes after any interruption.  package_test has systemd.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/common.sh"
require_host /dev/fuse /dev/loop-control
isolate_case "$@"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/hosts.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"
CONF=/etc/cluster/cluster.yaml

# install_version VERSION: on all hosts.  Each daemon is another file than the last.
install_version() {
	ln -sf "$(of "$1")/sbin/mount.gfs" bin
	{ cat "$(of "$1")/sbin/clusterd" && date +%N; } >bin/new && chmod +x bin/new &&
	    mv bin/new bin/clusterd || atf_fail "$1 cannot be installed"
}

# start_cluster VERSION: a pair and a witness.  beta mounts a second volume by hand.
start_cluster() {
	hosts alpha beta arbiter
	new_disk extra 128M
	install_version "$1"
	mkdir conf
	(umask 077 && head -c 32 /dev/urandom >conf/key)
	cat >conf/cluster.yaml <<-EOF
	cluster: demo
	nodes: {alpha: {id: 1, links: [10.0.0.1]}, beta: {id: 2, links: [10.0.0.2]}}
	membership: {failure_timeout: 10s}
	quorum: {device: {witness: 10.0.0.3}}
	fencing: manual
	filesystems:
	  data: {device: /run/disk, mount: /srv/data, auto: true}
	  extra: {device: $(cat extra.loop), mount: /srv/extra}
	EOF
	for host in alpha beta arbiter; do
		must $host "cp -a $W/conf /etc/cluster"
	done
	must alpha 'mkfs.gfs -q data && mkfs.gfs -q extra'
	must arbiter 'clusterd -w'
	must alpha clusterd
	must beta clusterd
	must alpha 'clustershell wait fs data 120 && echo kept >/srv/data/file && sync /srv/data/file'
	must beta 'clustershell -c "wait fs data 120; mount extra"'
	for host in alpha beta; do
		eventually 120 has_rows $host quorum '.[0] | .device_voting and (.device_why // "") == ""' ||
		    atf_fail "the witness does not vote for $host"
	done
	# A restarted daemon must be among its host's processes.
	: >remote
}

# has_rows HOST COMMAND FILTER
has_rows() { inside "$1" clustershell --json "$2" | jq -en "inputs.data | $3" >/dev/null; }

upgrade_on() { cluster_on "$1" upgrade --yes; }
upgrade() { upgrade_on alpha; }
list_daemons() { for host in "$@"; do inside "$host" 'cat /run/clusterd/*.pid'; done | xargs; }

is_upgraded() {
	for host in alpha beta; do
		has_rows $host nodes 'all(.state == "up" and .restart == null and .standby == null)' ||
		    atf_fail "$host: $(inside $host clustershell --wide nodes)"
		must $host 'grep -q kept /srv/data/file && test ! -e /etc/cluster/upgrading'
	done
	must beta 'mountpoint -q /srv/extra'
	must arbiter "cmp /proc/\$(cat /run/clusterd/witness.pid)/exe $W/bin/clusterd"
	has_rows alpha 'fence history' 'length == 0' || atf_fail "a node was fenced"
}

# check_refusals NUMBER: the version that the daemons run.
check_refusals() {
	daemons=$(list_daemons alpha beta arbiter)
	echo alpha | tee beta.name >10.0.0.2.name
	ends 1 '10.0.0.2 is not the machine that runs beta' upgrade
	echo beta >10.0.0.2.name
	must beta "sed -i s/10s/20s/ $CONF"
	ends 1 'beta: CONFIG_DRIFT.*Nothing was changed' upgrade
	must beta "sed -i s/20s/10s/ $CONF"
	ends 107 "Put beta in standby.*It runs $1.*Put alpha in standby.*Restart the witness" \
	    cluster_on alpha upgrade </dev/null
	rm beta.name
	must beta 'setsid -f sleep 1000 </srv/data/file >/dev/null 2>&1'
	ends 1 'refused: .*sleep.*run the command again.*Nothing was changed' upgrade
	must beta "pkill -f '^sleep 1000' && ! grep -s ^begun= /etc/cluster/upgrading | grep -vF =$1"
	atf_check_equal "$daemons" "$(list_daemons alpha beta arbiter)"
}

# refuse_fact EDIT TEXT: sed changes the parser's facts.
refuse_fact() {
	cat >bin/clustershell <<-EOF
	#!/bin/sh
	case \$2 in
	upgrade) exec $W/bin/clusterd-setup upgrade --yes ;;
	facts) $CS "\$@" | sed $1 ;;
	*) exec $CS "\$@" ;;
	esac
	EOF
	chmod +x bin/clustershell
	CS=$W/bin/clustershell ends 1 "$2.*Nothing was changed" upgrade
	rm bin/clustershell
}

# The volume becomes full during beta's turn.
check_new_error() {
	daemons=$(list_daemons alpha arbiter)
	cat >hook <<-EOF
	[ "\$1 \$2" = 'beta restart' ] || exit 0
	nsenter -t $(cat alpha.pid) -m -p sh -c 'cat /dev/zero >/srv/data/full; sync /srv/data/full' 2>/dev/null
	EOF
	ends 1 'beta: health has new errors: FS_FULL' upgrade
	rm hook
	# A second run does not take that error for an old one.
	ends 1 'An earlier run has begun.*new errors: FS_FULL' upgrade
	atf_check_equal "$daemons" "$(list_daemons alpha arbiter)"
	must alpha 'rm /srv/data/full'
	eventually 120 has_rows beta health 'all(.code != "FS_FULL")' || atf_fail "the volume stays full"
}

needs_long() {
	atf_set require.progs "ip nsenter unshare losetup wipefs jq"
	atf_set timeout 3600
}

# check_old_record NUMBER: the release's own run leaves beta in standby, with the file
# "upgrading".  That record may be old, so it does not end a standby (upgrade.2).
check_old_record() {
	install_version old
	cp "$OLD/sbin/clusterd-setup" bin
	echo 'beta restart' >breaks
	CS=$OLD/bin/clustershell ends 1 'beta may be in standby' upgrade
	rm breaks
	must beta "grep ^begun=$1 /etc/cluster/upgrading"
	cp "$O/sbin/clusterd-setup" bin
	install_version new
	ends 107 "beta, which stays in standby. It runs $1" cluster_on alpha upgrade </dev/null
	must beta 'clustershell -c "node beta resume; wait fs data 120; wait fs extra 120"'
}

check_upgrade() {
	echo 'beta restart after' >breaks
	ends 1 'beta may be in standby' upgrade
	rm breaks
	daemons=$(list_daemons beta)
	new_user beta arbiter || atf_fail "no user"
	: >no-root
	ends 0 'All members run clusterd' cluster_on alpha upgrade --yes --user admin
	rm no-root
	atf_check_equal "$daemons" "$(list_daemons beta)"
	is_upgraded
	daemons=$(list_daemons alpha beta arbiter)
	ends 0 'cluster lock\.* All members run clusterd' upgrade_on beta
	atf_check_equal "$daemons" "$(list_daemons alpha beta arbiter)"
}

atf_test_case fifth cleanup
fifth_head() { needs jq sudo; }
fifth_body() {
	old fifth
	start_cluster fifth
	install_version new
	check_refusals 0.3.0
	check_upgrade
}
fifth_cleanup() { clear_away; }

atf_test_case sixth cleanup
sixth_head() { needs jq sudo; }
sixth_body() {
	old sixth
	start_cluster sixth
	check_old_record 0.4.0
	check_refusals 0.4.0
	check_upgrade
}
sixth_cleanup() { clear_away; }

atf_test_case seventh cleanup
seventh_head() { needs jq sudo; }
seventh_body() {
	old seventh
	start_cluster seventh
	check_old_record 0.5.0
	check_refusals 0.5.0
	check_upgrade
}
seventh_cleanup() { clear_away; }

atf_test_case eighth cleanup
eighth_head() { needs jq sudo; }
eighth_body() {
	old eighth
	start_cluster eighth
	check_old_record 0.6.0
	check_refusals 0.6.0
	check_upgrade
}
eighth_cleanup() { clear_away; }

atf_test_case states cleanup
states_head() { needs_long; }
states_body() {
	start_cluster new
	install_version new
	refuse_fact s/^frees.alpha=nothing/serve=corosync/ "does not move pacemaker's resources"
	refuse_fact s/^survives=1/survives=0/ 'would lose quorum during a restart'
	check_new_error
	ends 0 'All members run clusterd' upgrade
	is_upgraded

	# alpha loses its volume in beta's turn.
	install_version new
	cat >hook <<-EOF
	[ "\$1 \$2" != 'beta restart' ] || nsenter -t $(cat alpha.pid) -m -p clustershell umount data
	EOF
	daemons=$(list_daemons alpha)
	ends 1 'Resuming beta.*alpha: this node no longer has.*the volume data' upgrade
	rm hook
	atf_check_equal "$daemons" "$(list_daemons alpha)"
	must alpha 'clustershell mount data'
	ends 0 'All members run clusterd' upgrade
	is_upgraded

	# An operator's standby stays, despite the record of another version.  So the
	# other node cannot follow.
	install_version new
	must beta 'echo begun=0.3.9 >/etc/cluster/upgrading'
	must alpha 'clustershell node beta standby'
	ends 1 'beta, which stays in standby.*Restarting clusterd on beta.*refused: .*quorum' upgrade
	has_rows alpha 'node beta' '.[0] | .state == "standby" and .restart == null' ||
	    atf_fail "beta is not restarted in standby"
	must beta 'clustershell -c "node beta resume; wait fs data; wait fs extra"'
	ends 0 'All members run clusterd' upgrade
	is_upgraded

	# The new daemon does not start, and the node is absent for the second run.
	install_version new
	printf '%s\n' "[ \"\$1 \$2\" != 'beta restart' ] || chmod 644 beta/etc/cluster/key" >hook
	ends 1 'beta: clusterd does not start' upgrade
	rm hook
	chmod 600 beta/etc/cluster/key
	ends 0 'An earlier run has begun.*All members run clusterd' upgrade
	is_upgraded

	# The witness must not restart while quorum depends on it.
	install_version new
	echo 'arbiter restart' >breaks
	ends 1 'Restarting the witness' upgrade
	rm breaks
	must beta 'clustershell --yes node beta leave'
	eventually 120 has_rows alpha 'node beta' '.[0].state == "absent"' || atf_fail "beta stays"
	ends 1 'quorum may depend on its vote: first start beta' upgrade
}
states_cleanup() { clear_away; }

# Interrupts each step in three ways, and finishes from either node.
sweep() {
	start_cluster new
	install_version new
	: >steps.log
	ends 0 'All members run clusterd' upgrade
	turn=0
	for step in $(seq "$(wc -l <steps.log)"); do
		for way in '' ' after' ' kill'; do
			is_in_slice || continue
			install_version new
			: >steps.log
			echo "$step$way" >breaks
			upgrade >said 2>&1
			echo "== $step$way: status $?: $(tail -n 1 steps.log): $(tail -n 2 said)"
			rm breaks
			has_rows alpha quorum '.[0].quorate' || atf_fail "alpha has no quorum"
			inside alpha 'grep -q kept /srv/data/file' 2>/dev/null ||
			    must beta 'grep -q kept /srv/data/file'
			# The next run repeats the steps that change nothing.
			grep -q claim steps.log || continue
			ends 0 'All members run clusterd' upgrade_on \
			    "$([ $(((turn += 1) % 2)) = 0 ] && echo alpha || echo beta)" >/dev/null
			is_upgraded
		done
	done
}

atf_init_test_cases() {
	atf_add_test_case fifth
	atf_add_test_case sixth
	atf_add_test_case seventh
	atf_add_test_case eighth
	atf_add_test_case states
	add_slices sweep 7 needs_long
}
