#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a few hundred random runs of the simulator break no invariant,
# that runs which failed once do not fail again, that a seed replays bit for
# bit, and that the oracles can tell: a run under faults is not an empty one.

SRC=@SRC@
O=@O@
SIM=$O/regress/sim
remaining=

# seeds FIRST COUNT OPTION...: these runs pass.  A case runs the first fifth of
# them, and the cases remaining_seeds_N run as many as the rest, from TEST_SEED on.
seeds() {
	first=$1 count=$((($2 + 4) / 5))
	[ -z "$remaining" ] || first=$((${TEST_SEED:-0} + $1 + count)) count=$(($2 - count))
	shift 2
	atf_check -o match:"^$count seeds passed, 0 failed" \
	    $SIM "$@" -s $first -c $count -j 2
}

# The seeds of this suite stay the same, so that it fails or passes for what
# was changed and not by chance; sim-soak looks further.
atf_test_case random_seeds
random_seeds_body() {
	seeds 1 60
}

atf_test_case each_profile
each_profile_body() {
	for p in quiet crash pause split links disk hostile; do
		seeds 4000 8 -p $p
	done
}

# 2 to 16 nodes, configurations drawn from all there is, and two versions of the
# wire in one cluster.
atf_test_case any_configuration
any_configuration_body() {
	seeds 1 40 -g -w
}

# The same in worlds with habits, such as clocks, disks and sockets have.
atf_test_case worlds
worlds_body() {
	seeds 1 40 -g -w -W any
}

# Two nodes and a quorum disk, for longer: here a single vote, disk or lease that
# goes wrong decides, so this is where most of what is rare shows.
atf_test_case pairs
pairs_body() {
	for p in swarm disk pause; do
		seeds 3000 40 -n 2 -T 20 -p $p
	done
}

# With two_node each side goes on, and only fences keep their locks apart.
atf_test_case race
race_body() {
	seeds 3000 80 -r
}

# The same with fences that leave a machine on, and its programs: each side may cut off
# the other one.
atf_test_case ports
ports_body() {
	seeds 130 40 -W fabric -r -T 20
}

# Who is cut off is told on the quorum disk to end, and says there that it has.
atf_test_case disk_fence
disk_fence_body() {
	seeds 1 40 -W diskfence -p split -n 3 -T 20
	seeds 1 40 -W diskfence -r -T 20
	[ -z "$remaining" ] || return 0
	# Some are proved to be quiet, or all of that was for nothing.
	atf_check -o save:out $SIM -W diskfence -p split -n 3 -T 20 -s 1 -c 8 -v
	atf_check -o ignore grep 'is fenced by a request on the quorum disk: quiet' out
}

# Who is cut off loses its key on the shared disks, which now and then lose all keys.
atf_test_case disk_keys
disk_keys_body() {
	seeds 1 20 -W reserve -p split -n 3 -T 20
	seeds 1 10 -g -w -W reserve
}

# A node without its key runs on, while the others restart again and again.
atf_test_case storage
storage_body() {
	seeds 1 40 -W storage -n 3 -T 10
	seeds 1 40 -W storage -n 2 -T 10
	seeds 1 20 -W storage -r -T 10
	seeds 1 10 -W storage -w -n 3 -T 10
}

# The same with driver: reservation.  Then the next level is a watchdog, and
# programs hold persistent locks, as those of services do.
atf_test_case reservation
reservation_body() {
	seeds 1 10 -W driver,storage -n 3 -T 10
	seeds 1 20 -W driver,storage -r -T 10
	seeds 1 20 -W driver,storage,register -r -T 20
	seeds 1 5 -W driver,storage,register -n 3 -T 20
	seeds 1 10 -W driver,storage,reserve -n 3 -T 20
	seeds 1 5 -W driver,storage,forget -r -T 20
	seeds 1 10 -W driver,reserve -p split -n 3 -T 20
	seeds 1 10 -W driver,storage,watchdog,orphans -n 3 -T 30
	atf_check -o ignore $SIM -W driver,storage,watchdog,orphans -n 3 -T 20 -s 148
	[ -z "$remaining" ] || return 0
	atf_check -o match:'is cut off from the disks' -o match:'is fenced after.*watchdog' \
	    $SIM -W driver,storage,watchdog,orphans -n 3 -T 30 -s 49 -c 13 -v
}

# Machines have a DLM of their own, which goes on when processes end.
atf_test_case kernels
kernels_body() {
	seeds 1 10 -W kernel
	seeds 1 10 -g -w -W kernel,hot
}

# Programs leave persistent locks, and their successors adopt or purge them.
atf_test_case orphans
orphans_body() {
	seeds 1 20 -W orphans -n 3 -T 3
	seeds 1 10 -w -W any,orphans -n 3 -T 3
}

# Nodes are paused and cut off just as a fence, join or leave completes.
atf_test_case interrupted
interrupted_body() {
	seeds 1 50 -W interrupt -n 3
	seeds 1 10 -w -W any,interrupt -n 4
}

# Nodes lose their state, and return with an incarnation from a wrong clock.
atf_test_case reinstalled
reinstalled_body() {
	seeds 1 40 -p reinstall -n 3 -T 20
	seeds 1 20 -p reinstall -w -W any -n 3 -T 20
	[ -z "$remaining" ] || return 0
	atf_check -o match:'is reinstalled' -o match:'its clock is .* ahead' \
	    -o match:'its clock is .* behind' $SIM -n 3 -T 1 -s 1 -c 12 -v
}

# Mixed runs meet every earlier release.
atf_test_case releases
releases_body() {
	for world in programs storage; do
		atf_check -o save:out $SIM -w -W $world -n 3 -T 1 -s 6 -c 11 -v
		for build in first second third fourth fifth sixth seventh eighth next; do
			atf_check grep -q "runs the $build build" out
		done
	done
}

# Each world that "any" never draws is named by a command of a sim-soak target.
atf_test_case soaks_cover_worlds
soaks_cover_worlds_body() {
	atf_check -s exit:2 -e save:usage $SIM usage
	worlds=$(sed -n 's/^and those that are never drawn://p' usage)
	[ -n "$worlds" ] || atf_fail "the usage lists no worlds"
	awk '/^[a-z]/ { soak = /^sim-soak/ } soak && /^\t/' "$SRC/regress/simulator/sim.mk" |
	    grep -o -e '-W [a-z,]*' | cut -c 4- | tr , '\n' >named
	for world in any $worlds; do
		grep -qx "$world" named || atf_fail "no sim-soak target runs $world"
	done
}

atf_test_case sick_node
sick_node_body() {
	seeds 1 100 -W sick
	seeds 1 5 -W sick,watchdog
	# One healthy node finds the leader sick a second before the other.
	atf_check -o ignore $SIM -W sick -s 913380414
}

# Each machine runs the rings of clusterd-corosync.
atf_test_case rings
rings_body() {
	seeds 1 20 -G -n 3
	seeds 1 10 -G -g -w -W any
	[ -z "$remaining" ] || return 0
	atf_check -o match:'gateway: alone, because the engine has had no' \
	    -o match:'gateway: ring [0-9]*: nodes 1 2 3, quorate' "$SIM" -G -n 3 -p split -v
}

# Fences take seconds, and lockspaces grant locks meanwhile.
atf_test_case slow_fences
slow_fences_body() {
	seeds 1 20 -W early
	seeds 1 10 -w -W any,early
	seeds 1 15 -W early,jobs -n 3
	seeds 2 15 -W files,early -n 3 -T 1
	[ -z "$remaining" ] || return 0
	atf_check -o match:'locks that do not depend on it are granted' \
	    $SIM -W early -n 3 -T 1 -v
}

# Owners deadlock, and the search ends their cycles.
atf_test_case deadlocks
deadlocks_body() {
	seeds 1 100 -W owners -n 3 -T 2
	seeds 1 30 -W owners,early -n 3 -T 2
	seeds 1 30 -w -W any,owners -n 3 -T 2
	[ -z "$remaining" ] || return 0
	atf_check -o match:' [1-9][0-9]* victims$' \
	    $SIM -W owners,twospaces -n 4 -T 2 -c 3
}

# All members change over to another cluster.yaml, together or not at all.
atf_test_case change_over
change_over_body() {
	seeds 1 40 -W revise
	seeds 1 20 -g -W revise
}

# A membership provider lies, lags and dies; with -r it also breaks ties.
atf_test_case provider
provider_body() {
	seeds 1 20 -W provider -r
	seeds 1 10 -W provider -n 3 -T 4
	seeds 100 10 -W provider,revise -r
	seeds 1 10 -W any,provider -g -w -n 4
	[ -z "$remaining" ] || return 0
	atf_check -o save:out $SIM -W provider -r -s 1 -c 3 -v
	atf_check -o ignore grep 'not lost, because the provider lists it' out
	atf_check -o ignore grep 'must be fenced, because .* may continue alone' out
}

# The operator stops all nodes, whatever else goes wrong meanwhile.
atf_test_case stops
stops_body() {
	seeds 1 10 -p stop -g -w -W any
	seeds 1 25 -W shutdown
	[ -z "$remaining" ] || return 0
	atf_check -o save:out $SIM -p stop -W programs -n 3 -s 1 -c 6 -v
	atf_check -o ignore grep 'leaves, because the cluster has stopped' out
}

# Outages, after which ports, hosts and the array return one by one.
atf_test_case late_ports
late_ports_body() {
	seeds 1 140 -W stagger
	seeds 1 35 -W stagger,watchdog
}

# Machines that hang, or have no quorum, are reset by their watchdogs.
atf_test_case watchdogs
watchdogs_body() {
	seeds 1 20 -W watchdog,long -p split -n 3 -T 40
	seeds 1 20 -g -w -W watchdog
	[ -z "$remaining" ] || return 0
	# Some count as reset, or all of that was for nothing.
	atf_check -o save:out $SIM -W watchdog,long -p split -n 3 -T 40 -s 1 -c 8 -v
	atf_check -o ignore grep 'is fenced after .*(watchdog)' out
}

# Nodes whose quorum disks are not one and the same.
atf_test_case two_disks
two_disks_body() {
	seeds 1 60 -d -n 2
	seeds 1 20 -d -g
}

# The quorum disk is another one, or none, while the nodes run.
atf_test_case reloads
reloads_body() {
	seeds 1 60 -R -n 2 -T 20
	seeds 1 40 -R
}

atf_test_case failed_once
failed_once_body() {
	while read -r seed nodes time profile options what; do
		case $seed in \#*|'') continue ;; esac
		set -- -s $seed -T $time
		[ $nodes = 0 ] || set -- "$@" -n $nodes
		[ $profile = - ] || set -- "$@" -p $profile
		[ $options = - ] || set -- "$@" $options
		atf_check -o match:': ok,' $SIM "$@"
	done <$SRC/regress/simulator/seeds.txt
}

atf_test_case replay
replay_body() {
	for seed in 11 12 13; do
		atf_check -o save:one $SIM -s $seed -v
		atf_check -o file:one $SIM -s $seed -v
		atf_check -o match:'hash [0-9a-f]{16}' tail -n 1 one
	done
	tail -n 1 one >hash13
	atf_check -o not-file:hash13 $SIM -s 14
}

# What is kept for speed matters where there are many; sim-soak-64 and
# sim-detect go up to 64 nodes.
# The lockspace of a file system, whose mounts come, die and are mounted again.
atf_test_case mounts
mounts_body() {
	seeds 1 40 -M
}

atf_test_case large_clusters
large_clusters_body() {
	atf_check -o save:out $SIM -s 1 -n 32 -T 1 -v
	atf_check -o match:': ok,' tail -n 1 out
	# A view of many does not lose its cause for the names of all.
	atf_check -o ignore grep 'view [0-9]*: .* n16 and 16 more, leader n1, primary, because' out
	for what in kill cut; do
		atf_check -o match:'2 seeds passed, 0 failed' \
		    $SIM -m $what -s 1 -n 24 -c 2
		atf_check -o match:'2 seeds passed, 0 failed' \
		    $SIM -m $what -s 1 -n 2 -c 2
	done
}

# field NAME: the number in front of a word of the last line.
field() {
	sed -n "\$s/.* \([0-9][0-9]*\) $1.*/\1/p" out
}

atf_test_case runs_are_full
runs_are_full_body() {
	atf_check -o save:out $SIM -s 900 -c 20 -j 2
	for f in datagrams views grants values messages fences owners; do
		[ "$(field $f)" -gt 10 ] || atf_fail "hardly any $f"
	done
}

# remaining_seeds SLICE: those of every fourth case.
remaining_seeds() {
	remaining=yes
	sweeps=$(awk -F '_body' '/^[a-z_]*_body/ { name = $1 }
	    /^\t*seeds [0-9]/ { print name }' "$SRC/regress/simulator/sim_test.sh" |
	    uniq | sed -n "$1~4p")
	[ -n "$sweeps" ] || atf_fail "no case calls seeds"
	for sweep in $sweeps; do
		"${sweep}_body"
	done
}

atf_init_test_cases() {
	for slice in 1 2 3 4; do
		atf_test_case remaining_seeds_$slice
		eval "remaining_seeds_${slice}_head() { atf_set timeout 1800; }
		    remaining_seeds_${slice}_body() { remaining_seeds $slice; }"
		atf_add_test_case remaining_seeds_$slice
	done
	atf_add_test_case random_seeds
	atf_add_test_case each_profile
	atf_add_test_case any_configuration
	atf_add_test_case worlds
	atf_add_test_case pairs
	atf_add_test_case race
	atf_add_test_case ports
	atf_add_test_case disk_fence
	atf_add_test_case disk_keys
	atf_add_test_case storage
	atf_add_test_case reservation
	atf_add_test_case kernels
	atf_add_test_case orphans
	atf_add_test_case interrupted
	atf_add_test_case reinstalled
	atf_add_test_case releases
	atf_add_test_case soaks_cover_worlds
	atf_add_test_case sick_node
	atf_add_test_case rings
	atf_add_test_case slow_fences
	atf_add_test_case deadlocks
	atf_add_test_case change_over
	atf_add_test_case provider
	atf_add_test_case stops
	atf_add_test_case late_ports
	atf_add_test_case watchdogs
	atf_add_test_case two_disks
	atf_add_test_case reloads
	atf_add_test_case failed_once
	atf_add_test_case replay
	atf_add_test_case mounts
	atf_add_test_case large_clusters
	atf_add_test_case runs_are_full
}
