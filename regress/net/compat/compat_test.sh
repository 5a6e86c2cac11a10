#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that nodes of the earlier releases and of this version form one
# cluster with one volume, whichever node leads or dies.  A node is upgraded
# with its existing state and files while the others work.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh
. $SRC/regress/rig/net/old.sh
. $SRC/regress/rig/net/paths.sh

head() { needs 480 mkfs.gfs2 fsck.gfs2; }

# mixed LAB ALPHA BETA GAMMA: starts three nodes with these versions.
mixed() {
	case $* in *first* | *old*) old first ;; esac
	case $* in *second*) old second ;; esac
	case $* in *third*) old third ;; esac
	case $* in *fourth*) old fourth ;; esac
	case $* in *fifth*) old fifth ;; esac
	case $* in *sixth*) old sixth ;; esac
	case $* in *seventh*) old seventh ;; esac
	case $* in *eighth*) old eighth ;; esac
	up $1 -n 3 --no-start
	version alpha $2
	version beta $3
	version gamma $4
	for n in alpha beta gamma; do
		lab boot $n
	done
	quorate
}

of_status() {
	cs $1 status --json | jq -r ".data[0].$2"
}

all_in() {
	[ $(of_status $1 nodes_up) = 3 ]
}

# begin NODE...: mounts the volume and starts a load on each.
begin() {
	for n in "$@"; do
		lab mount $n || atf_fail "$n cannot mount"
		worker $n
	done
}

# becomes NODE VERSION OTHER OTHER: NODE leaves cleanly and returns with
# VERSION, while the two others keep working.
becomes() {
	idle $1
	lab umount $1 || atf_fail "$1 cannot unmount"
	atf_check -o ignore $L sh $1 -- $CS --yes -c "node $1 leave"
	eventually 20 sh -c "! $L sh $1 -- pgrep -x clusterd" ||
	    atf_fail "$1 does not end"
	more $3 5
	version $1 $2
	lab boot $1
	eventually 30 all_in $1 || {
		tail -n 30 $D/*/log
		atf_fail "$1 does not come back as the $2 version"
	}
	begin $1
	for n in $1 $3 $4; do
		more $n 5
	done
	[ "$(cat $D/power/$1)" = on ] || atf_fail "$1 was fenced"
}

# sound: every node sees every file, and fsck.gfs2 finds no error.
sound() {
	idle
	wait
	for n in alpha beta gamma; do
		kept $n
	done
	for n in alpha beta gamma; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}

# Gamma's mount is killed, and delta starts to mount before alpha, of the first
# release, has noticed.  Alpha must see the slot empty, or it replays no
# journal.
atf_test_case slot cleanup
slot_head() { head; }
slot_body() {
	old
	# With this timeout beta is not lost while it is stopped.
	up compat-slot -n 4 --no-start --detect wan
	version alpha old
	for n in $(lab nodes); do
		lab boot $n
	done
	quorate
	for n in alpha beta gamma; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	lab sh gamma -- sh -c 'echo old >/srv/data/log; sync /srv/data/log'
	atf_check -o inline:'old\n' $L sh alpha -- cat /srv/data/log
	lab sh gamma -- sh -c 'seq 20000 >>/srv/data/log; sync /srv/data/log'
	e=$(lab sh beta -- pgrep -f '^clusterd: engine')
	lab sh beta -- kill -STOP $e
	lab sh gamma -- pkill -KILL -x mount.gfs
	eventually 20 lab sh gamma -- sh -c '! pgrep -x mount.gfs' ||
	    atf_fail "the mount does not end"
	lab mount delta &
	m=$!
	lab sh alpha -- timeout 40 sh -c 'echo alpha >>/srv/data/log; sync /srv/data/log' &
	a=$!
	eventually 20 sh -c "$L sh alpha -- $CS --json -c 'locks data' |
	    jq -en 'inputs | any(.data[]; .requested != null)'" ||
	    atf_fail "alpha does not wait"
	lab sh beta -- kill -CONT $e
	wait $a || atf_fail "alpha cannot write"
	wait $m || atf_fail "delta cannot mount"
	for n in alpha beta delta; do
		atf_check -o match:'^20002 ' $L sh $n -- wc -l /srv/data/log
		lab umount $n || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}
slot_cleanup() { cleanup; }

atf_test_case upgrade cleanup
upgrade_head() { head; }
upgrade_body() {
	mixed c-upgrade old old old
	begin alpha beta gamma
	# The leader is upgraded last, after it has once rejoined the upgraded
	# nodes with its old version.
	leader=$(of_status alpha leader)
	set -- $(lab nodes | grep -vx $leader)
	becomes $1 new $2 $leader
	atf_check_equal $leader "$(of_status $1 leader)"
	becomes $2 new $1 $leader
	atf_check_equal $leader "$(of_status $1 leader)"
	becomes $leader old $1 $2
	atf_check_equal $1 "$(of_status $leader leader)"
	becomes $leader new $1 $2
	sound
	atf_check -s exit:1 grep -hE 'malformed|reset|refused|assert' $D/*/log
}
upgrade_cleanup() { cleanup; }

# A node of the first release cannot answer remote commands.  It gets no
# request, and the error gives the reason.
atf_test_case asked cleanup
asked_head() { head; }
asked_body() {
	mixed c-asked old new new
	atf_check -s exit:1 -e match:'alpha runs an earlier clusterd, which cannot answer' \
	    $L sh beta -- $CS -c '@alpha status'
	atf_check -s exit:1 -o match:'^alpha:$' -o match:'alpha runs an earlier clusterd' \
	    -o match:' on beta$' -o match:' on gamma$' \
	    $L sh beta -- $CS -c '@all status'
	atf_check -s exit:1 grep -hE 'malformed|reset|refused|assert' $D/*/log
}
asked_cleanup() { cleanup; }

# No device can switch gamma off, and gamma has rejoined.  The first release
# would retry for ever.
atf_test_case spared cleanup
spared_head() { head; }
spared_body() {
	old
	up c-spared -n 3 --no-fs --no-start
	printf '#!/bin/sh\nexit 1\n' >$D/fence_lab
	version alpha old
	for n in alpha beta gamma; do
		lab boot $n
	done
	quorate
	eventually 30 all_in beta || atf_fail "not all are there"
	atf_check -s not-exit:0 -o ignore -e ignore $L sh beta -- $CS --yes -c 'fence gamma'
	for n in alpha beta gamma; do
		says $n 'could switch it off, and a newer incarnation is back'
		cs $n fence --json >table
		atf_check -o ignore jq -en 'inputs | [.. | .state? // empty] |
		    any(. == "done") and all(. != "pending")' table
	done
}
spared_cleanup() { cleanup; }

# replayed_by LAB DEAD SURVIVOR: a node of version DEAD dies.  The only other
# node with a mount, of version SURVIVOR, replays its journal.
replayed_by() {
	mixed $1 $2 $3 $2
	begin alpha beta
	more alpha 40
	more beta 5
	lab kill alpha
	more beta 20
	idle beta
	wait
	kept beta
	lab start alpha
	quorate
	for n in alpha gamma; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	sound
	atf_check -s exit:1 grep -h checksum $D/*/log
}

atf_test_case old_dies cleanup
old_dies_head() { head; }
old_dies_body() { replayed_by c-old first new; }
old_dies_cleanup() { cleanup; }

atf_test_case new_dies cleanup
new_dies_head() { head; }
new_dies_body() { replayed_by c-new new first; }
new_dies_cleanup() { cleanup; }

atf_test_case second_dies cleanup
second_dies_head() { head; }
second_dies_body() { replayed_by c-second second new; }
second_dies_cleanup() { cleanup; }

atf_test_case second_replays cleanup
second_replays_head() { head; }
second_replays_body() { replayed_by c-replays new second; }
second_replays_cleanup() { cleanup; }

atf_test_case third_dies cleanup
third_dies_head() { head; }
third_dies_body() { replayed_by c-third third new; }
third_dies_cleanup() { cleanup; }

atf_test_case third_replays cleanup
third_replays_head() { head; }
third_replays_body() { replayed_by c-replays3 new third; }
third_replays_cleanup() { cleanup; }

atf_test_case fourth_dies cleanup
fourth_dies_head() { head; }
fourth_dies_body() { replayed_by c-fourth fourth new; }
fourth_dies_cleanup() { cleanup; }

atf_test_case fourth_replays cleanup
fourth_replays_head() { head; }
fourth_replays_body() { replayed_by c-replays4 new fourth; }
fourth_replays_cleanup() { cleanup; }

atf_test_case fifth_dies cleanup
fifth_dies_head() { head; }
fifth_dies_body() { replayed_by c-fifth fifth new; }
fifth_dies_cleanup() { cleanup; }

atf_test_case fifth_replays cleanup
fifth_replays_head() { head; }
fifth_replays_body() { replayed_by c-replays5 new fifth; }
fifth_replays_cleanup() { cleanup; }

atf_test_case sixth_dies cleanup
sixth_dies_head() { head; }
sixth_dies_body() { replayed_by c-sixth sixth new; }
sixth_dies_cleanup() { cleanup; }

atf_test_case sixth_replays cleanup
sixth_replays_head() { head; }
sixth_replays_body() { replayed_by c-replays6 new sixth; }
sixth_replays_cleanup() { cleanup; }

atf_test_case seventh_dies cleanup
seventh_dies_head() { head; }
seventh_dies_body() { replayed_by c-seventh seventh new; }
seventh_dies_cleanup() { cleanup; }

atf_test_case seventh_replays cleanup
seventh_replays_head() { head; }
seventh_replays_body() { replayed_by c-replays7 new seventh; }
seventh_replays_cleanup() { cleanup; }

atf_test_case eighth_dies cleanup
eighth_dies_head() { head; }
eighth_dies_body() { replayed_by c-eighth eighth new; }
eighth_dies_cleanup() { cleanup; }

atf_test_case eighth_replays cleanup
eighth_replays_head() { head; }
eighth_replays_body() { replayed_by c-replays8 new eighth; }
eighth_replays_cleanup() { cleanup; }

# shares_view VERSION: alpha starts with VERSION, and joins beta and gamma.  Sets
# features to those of the view, and writes beta's health to the file "health".
shares_view() {
	version alpha $1
	lab boot alpha
	for n in alpha beta gamma; do
		is $n '.quorate and .votes == 3'
	done
	features=$(of_status beta features)
	cs beta health >health || :
	atf_check -o ignore $L sh alpha -- $CS --yes -c "node alpha leave"
	eventually 20 sh -c "! $L sh alpha -- pgrep -x clusterd" ||
	    atf_fail "alpha does not end"
	is beta '.votes == 2'
}

# compare_features LAB RELEASE...: from the fifth release on, each version adds exactly
# one bit.  Without its predecessor, the eighth must only have its own.
compare_features() {
	name=$1
	shift
	for release; do
		old $release
	done
	up $name -n 3 --no-fs --no-start --detect wan --fencing manual
	lab boot beta
	lab boot gamma
	before=
	for release; do
		shares_view $release
		case $release in
		fifth) atf_check_equal $((before | 1 << 35)) $features ;;
		sixth) atf_check_equal $((before | 1 << 36)) $features ;;
		seventh) atf_check_equal $((before | 1 << 37)) $features ;;
		eighth) atf_check_equal $((${before:-$features} | 1 << 38)) $features ;;
		*) atf_check_equal "$release 0" "$release $((features >> 32))" ;;
		esac
		before=$features
		atf_check -o match:'PEER_VERSION.*an older version runs on alpha' cat health
	done
	shares_view new
	atf_check_equal $((before | 1 << 39)) $features
	atf_check -o not-match:PEER_VERSION cat health
	atf_check -s exit:1 grep -hE 'malformed|assert' $D/*/log
}

atf_test_case features cleanup
features_head() { head; }
features_body() { compare_features c-features $(releases); }
features_cleanup() { cleanup; }

atf_test_case features_eighth cleanup
features_eighth_head() { head; }
features_eighth_body() { compare_features c-features8 eighth; }
features_eighth_cleanup() { cleanup; }

# Our daemon hides the paths that an earlier mount, or an earlier node, reports.
hide_paths() {
	old $1
	up c-observers-$1 -n 2 --detect wan --array --size 64 --own-mkfs --no-start
	version alpha $1
	lab boot alpha
	lab boot beta
	quorate
	version beta $1
	for node in alpha beta; do
		lab mount $node || atf_fail "$node cannot mount"
		fail_read $node
		hides beta "@$node health"
		hides beta "@$node events"
	done
	hides alpha "@beta events"
	atf_check -o match:smith-alpha $L sh beta -- $CS -c '@alpha events'
	atf_check -o match:"inode $inode" $L sh alpha -- $OLD/bin/clustershell -c '@beta events'
}

atf_test_case observers cleanup
observers_head() { needs 480 losetup setpriv; }
observers_body() { hide_paths fourth; }
observers_cleanup() { cleanup; }

atf_test_case observers_eighth cleanup
observers_eighth_head() { needs 480 losetup setpriv; }
observers_eighth_body() { hide_paths eighth; }
observers_eighth_cleanup() { cleanup; }

# Three versions at once; then nodes are upgraded by one release at a time,
# and one is downgraded.
atf_test_case three cleanup
three_head() { head; }
three_body() {
	mixed c-three first second new
	begin alpha beta gamma
	for n in alpha beta gamma; do
		more $n 20
	done
	becomes gamma second alpha beta
	old third
	becomes beta third alpha gamma
	becomes alpha second beta gamma
	becomes alpha third beta gamma
	old fourth
	becomes beta fourth alpha gamma
	old fifth
	becomes alpha fifth beta gamma
	old sixth
	becomes beta sixth alpha gamma
	old seventh
	becomes alpha seventh beta gamma
	old eighth
	becomes beta eighth alpha gamma
	becomes gamma new alpha beta
	sound
	atf_check -s exit:1 grep -hE 'malformed|reset|refused|assert' $D/*/log
}
three_cleanup() { cleanup; }

atf_test_case three_eighth cleanup
three_eighth_head() { head; }
three_eighth_body() {
	mixed c-three8 first eighth new
	begin alpha beta gamma
	for n in alpha beta gamma; do
		more $n 20
	done
	becomes gamma eighth alpha beta
	becomes beta new alpha gamma
	sound
	atf_check -s exit:1 grep -hE 'malformed|reset|refused|assert' $D/*/log
}
three_eighth_cleanup() { cleanup; }

# tries NODE STATUS: a non-blocking flock(1) on NODE exits with STATUS.
tries() {
	atf_check -s exit:$2 $L sh $1 -- flock -n /srv/data/lock true
}

# serves ONE OTHER TIMEOUT: features that the first release lacks work between
# the two nodes: remote commands, a reload, and file locks.
serves() {
	atf_check -o match:" on $2\$" $L sh $1 -- $CS -c "@$2 status"
	sed -i "s/timeout: .*/timeout: $3/" $D/$1/cluster.yaml
	atf_check -o match:"on all 3 nodes" $L sh $1 -- $CS -c reload
	atf_check cmp $D/$1/cluster.yaml $D/$2/cluster.yaml

	lab sh $1 -- flock /srv/data/lock sh -c \
	    "touch $PWD/held.$1; until [ -e $PWD/go.$1 ]; do sleep 0.02; done" &
	holder=$!
	eventually 30 test -e held.$1 || atf_fail "$1 gets no lock"
	tries $2 1
	touch go.$1
	wait $holder || atf_fail "flock fails on $1"
	atf_check $L sh $2 -- flock -w 30 /srv/data/lock true
}

# services RELEASE
services() {
	old $1
	up c-services-$1 -n 3 --no-start
	version alpha $1
	for n in alpha beta gamma; do
		cp $D/cluster.yaml $D/$n/cluster.yaml
		lab boot $n
	done
	for n in alpha beta gamma; do
		is $n '.votes == 3'
	done
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	serves alpha beta 20s
	serves beta alpha 30s
}

atf_test_case services cleanup
services_head() { needs 480 mkfs.gfs2 flock; }
services_body() { services second; }
services_cleanup() { cleanup; }

atf_test_case services_third cleanup
services_third_head() { needs 480 mkfs.gfs2 flock; }
services_third_body() { services third; }
services_third_cleanup() { cleanup; }

atf_test_case services_fourth cleanup
services_fourth_head() { needs 480 mkfs.gfs2 flock; }
services_fourth_body() { services fourth; }
services_fourth_cleanup() { cleanup; }

atf_test_case services_fifth cleanup
services_fifth_head() { needs 480 mkfs.gfs2 flock; }
services_fifth_body() { services fifth; }
services_fifth_cleanup() { cleanup; }

atf_test_case services_sixth cleanup
services_sixth_head() { needs 480 mkfs.gfs2 flock; }
services_sixth_body() { services sixth; }
services_sixth_cleanup() { cleanup; }

atf_test_case services_seventh cleanup
services_seventh_head() { needs 480 mkfs.gfs2 flock; }
services_seventh_body() { services seventh; }
services_seventh_cleanup() { cleanup; }

atf_test_case services_eighth cleanup
services_eighth_head() { needs 480 mkfs.gfs2 flock; }
services_eighth_body() { services eighth; }
services_eighth_cleanup() { cleanup; }

# The release cannot read an alias, so a reload of one waits for its upgrade.
atf_test_case spelling_eighth cleanup
spelling_eighth_head() { head; }
spelling_eighth_body() {
	old eighth
	up c-spelling -n 3 --no-fs --no-start --detect wan --fencing manual
	version beta eighth
	for n in alpha beta gamma; do
		cp $D/cluster.yaml $D/$n/cluster.yaml
		lab boot $n
	done
	is alpha '.votes == 3'
	printf '%s\n' 'x-level: &level debug' 'log: {level: *level}' >>$D/alpha/cluster.yaml
	atf_check -s not-exit:0 -o ignore -e match:'alias|anchor' $OLD/sbin/clusterd -n -f $D/alpha/cluster.yaml
	atf_check -s exit:1 -o ignore -e match:'needs clusterd 0.7.0, and beta runs an older' \
	    $L sh alpha -- $CS -c reload
	for n in beta gamma; do
		atf_check cmp $D/cluster.yaml $D/$n/cluster.yaml
	done
	lab kill beta
	version beta new
	lab start beta
	eventually 60 cs alpha reload || atf_fail "$(cs alpha reload 2>&1)"
	eventually 60 cmp $D/alpha/cluster.yaml $D/beta/cluster.yaml || atf_fail "beta lacks the file"
}
spelling_eighth_cleanup() { cleanup; }

# A mount and its node's daemon are upgraded separately, in either order.
programs() {
	mixed c-programs-$1 $1 new new
	version alpha new
	version beta $1
	begin alpha beta gamma
	for n in alpha beta gamma; do
		more $n 20
		atf_check $L sh $n -- flock -w 30 /srv/data/lock true
	done
	sound
}

atf_test_case programs cleanup
programs_head() { head; }
programs_body() { programs second; }
programs_cleanup() { cleanup; }

atf_test_case programs_third cleanup
programs_third_head() { head; }
programs_third_body() { programs third; }
programs_third_cleanup() { cleanup; }

atf_test_case programs_fourth cleanup
programs_fourth_head() { head; }
programs_fourth_body() { programs fourth; }
programs_fourth_cleanup() { cleanup; }

atf_test_case programs_fifth cleanup
programs_fifth_head() { head; }
programs_fifth_body() { programs fifth; }
programs_fifth_cleanup() { cleanup; }

atf_test_case programs_sixth cleanup
programs_sixth_head() { head; }
programs_sixth_body() { programs sixth; }
programs_sixth_cleanup() { cleanup; }

atf_test_case programs_seventh cleanup
programs_seventh_head() { head; }
programs_seventh_body() { programs seventh; }
programs_seventh_cleanup() { cleanup; }

atf_test_case programs_eighth cleanup
programs_eighth_head() { head; }
programs_eighth_body() { programs eighth; }
programs_eighth_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case slot
	atf_add_test_case upgrade
	atf_add_test_case asked
	atf_add_test_case spared
	atf_add_test_case old_dies
	atf_add_test_case new_dies
	atf_add_test_case second_dies
	atf_add_test_case second_replays
	atf_add_test_case third_dies
	atf_add_test_case third_replays
	atf_add_test_case fourth_dies
	atf_add_test_case fourth_replays
	atf_add_test_case fifth_dies
	atf_add_test_case fifth_replays
	atf_add_test_case sixth_dies
	atf_add_test_case sixth_replays
	atf_add_test_case seventh_dies
	atf_add_test_case seventh_replays
	atf_add_test_case eighth_dies
	atf_add_test_case eighth_replays
	atf_add_test_case features
	atf_add_test_case features_eighth
	atf_add_test_case observers
	atf_add_test_case observers_eighth
	atf_add_test_case three
	atf_add_test_case three_eighth
	atf_add_test_case services
	atf_add_test_case services_third
	atf_add_test_case services_fourth
	atf_add_test_case services_fifth
	atf_add_test_case services_sixth
	atf_add_test_case services_seventh
	atf_add_test_case services_eighth
	atf_add_test_case spelling_eighth
	atf_add_test_case programs
	atf_add_test_case programs_third
	atf_add_test_case programs_fourth
	atf_add_test_case programs_fifth
	atf_add_test_case programs_sixth
	atf_add_test_case programs_seventh
	atf_add_test_case programs_eighth
}
