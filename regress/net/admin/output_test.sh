#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the output of clustershell in README and the manuals is real.  The
# README's cluster goes through the scenes that rig/net/examples.py selects by
# name.  With UPDATE_EXAMPLES=1, the test rewrites the examples that differ.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

# run_examples ARGUMENT...
run_examples() {
	python3 "$SRC/regress/rig/net/examples.py" "$@" "$SRC/README.md" "$SRC"/man/*
}

# check_scene SCENE
check_scene() {
	echo "$1" >>played
	run_examples "$1" "$L" || atf_fail "an example of the scene $1 differs"
}

prints() {
	cs "$1" "$2" >printed 2>&1
	grep -qE -- "$3" printed
}

# await NODE COMMAND PATTERN
await() {
	eventually 90 prints "$@" || atf_fail "$2 on $1 lacks \"$3\": $(cat printed)"
}

# await_verdict NODE COMMAND PATTERN: the first line must match.
await_verdict() {
	await "$@"
	atf_check -o match:"$3" head -n 1 printed
}

start_cluster() {
	named output
	cat >cluster.yaml <<-EOF
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [10.99.0.1]}
	  beta: {id: 2, links: [10.99.0.2]}
	  gamma: {id: 3, links: [10.99.0.3]}
	membership: {detect: wan}
	fencing: manual
	filesystems:
	  data: {device: $D/volume, mount: /srv/data, auto: true}
	EOF
	up output -n 3 --links 1 -f cluster.yaml --size "${EXAMPLE_MB:-512}"
	for node in alpha beta gamma; do
		await $node status 'fs +data on /srv/data: [0-9.]+[MG] of [0-9.]+[MG] free$'
	done
}

play_standby() {
	atf_check -o ignore "$L" sh alpha -- "$CS" node beta standby
	await alpha status '^  standby +beta$'
	await beta status '^  fs +data is not mounted here$'
	check_scene standby
	atf_check -o ignore "$L" sh alpha -- "$CS" node beta resume
	await beta status 'data on /srv/data: .* free$'
}

play_locked() {
	on beta "cd /srv/data && touch report && exec flock -F /srv/data/report \
	    sh -c 'touch $PWD/held; exec sleep 600'" &
	eventually 60 test -e held || atf_fail "beta gets no lock"
	on alpha exec flock /srv/data/report true &
	await alpha 'why lock' 'flock.*alpha'
	check_scene locked
	await_verdict alpha 'why fs' '^fs: nothing blocks or slows .* see: why lock$'
	atf_check -o match:FENCE_NONE -o match:'^Earlier events:$' cat printed
	on beta pkill -xf "'sleep 600'"
	wait
}

play_busy() {
	for node in alpha beta; do
		on $node "until [ -e $PWD/enough ]; do
		    echo line >>/srv/data/log; sleep 0.02; done" &
	done
	await alpha top /srv/data/log
	check_scene busy
	touch enough
	wait
}

play_lost() {
	lab kill gamma
	await alpha status 'gamma waits for an operator: it has no fence device$'
	await alpha health "data keeps gamma's locks until the fence"
	atf_check -o not-match:'start clusterd' -o match:QUORUM_FRAGILE cat printed
	await_verdict alpha 'why fs' '^error +NODE_LOST .* next: why fence$'
	await alpha 'why lock' '^lock: no program waits for flock, .* see: why fs'
	atf_check -s exit:107 -e match:'needs --yes.*would corrupt the data' \
	    "$L" sh alpha -- "$CS" fence confirm gamma
	check_scene lost
	check_scene confirm
	prints alpha nodes 'gamma.* fenced ' ||
	    atf_check -o ignore "$L" sh alpha -- "$CS" --yes fence confirm gamma
	await alpha log ' fence: gamma is fenced'
	atf_check -o not-match:' ([a-z]+): \1[ :]' cat printed
	check_scene fenced
}

atf_test_case examples cleanup
examples_head() { needs 900 python3 script flock pkill; }
examples_body() {
	start_cluster
	check_scene healthy
	play_standby
	play_locked
	play_busy
	play_lost
	run_examples scenes >scenes || atf_fail "the documents cannot be read"
	[ "$(wc -l <scenes)" -ge 5 ] || atf_fail "hardly any example was found"
	atf_check -s exit:1 grep -vxFf played -e none scenes
}
examples_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case examples
}
