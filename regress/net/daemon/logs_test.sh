#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the logs of a case with real daemons outlive the case, also after
# a timeout, and that no key or password is copied with them.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
KEPT=kept/net/inner_test/one

# run_inner RIG RESULT CLEANUP: kyua runs a case whose body is the standard input.
run_inner() {
	mkdir -p regress/net
	cat >regress/net/inner_test <<-EOF
	#! /usr/bin/env atf-sh
	SRC=$SRC O=$O
	. $SRC/regress/rig/net/$1
	atf_test_case one cleanup
	one_body() {
	$(cat)
	}
	one_cleanup() { $3; }
	atf_init_test_cases() { atf_add_test_case one; }
	EOF
	chmod +x regress/net/inner_test
	echo "syntax(2) test_suite('inner') atf_test_program{name='inner_test'}" >regress/net/Kyuafile
	# The daemons' own user must reach the inner work directory.
	atf_check -s exit:1 -o match:"one  ->  $2" env -u TMPDIR TEST_LOGS="$PWD/kept" \
	    kyua test -r results.db -k regress/net/Kyuafile
}

# has FILE PATTERN
has() {
	atf_check -o match:"$2" cat "$KEPT/$1"
}

has_no_secret() {
	atf_check -s exit:1 grep -r -e Geheim -e private kept
	atf_check find kept -name '*key*' -o -name '*secret*'
}

atf_test_case labs cleanup
labs_head() { needs 300 kyua; }
labs_body() {
	named logs-labs
	lab down
	mkdir -p $KEPT/earlier
	cat >secrets <<-'EOF'
	membership: {provider: {run: [/bin/true, Geheim]}}
	fencing:
	  devices:
	    one: {agent: fence_one, options: {pin: Geheim}}
	    two:
	      options:
	        pin: Geheim

	        "pass\x77ord": >-
	          Geheim
	      agent: fence_two
	      targets:
	        alpha:
	          Password:
	            Geheim
	      # community: Geheim
	quorum:
	  device:
	    heuristics:
	      - run:
	        - /bin/true
	        - Geheim
	filesystems:
	  data: {device: /dev/null, options: nopoll}
	EOF
	run_inner labs.sh 'failed: on purpose' cleanup <<-EOF
	up logs-labs -n 1 --no-fs --detect wan --fencing manual
	says alpha 'engine: in service'
	up logs-labs -n 2 --no-fs --no-start
	echo off beta >\$D/power.fifo
	eventually 30 grep -q 'beta: off' \$D/power.log
	mkdir \$D/devices
	echo 'a device, community private' >\$D/devices/strip.log
	echo 'a job' >job.log
	cp $PWD/secrets \$D/beta/cluster.yaml
	echo Geheim | tee \$D/key \$D/alpha/key \$D/reload.secret \$D/wrong password
	atf_fail 'on purpose'
	EOF
	has logs-labs/alpha/log 'engine: in service'
	has logs-labs/cluster.yaml '^fencing: manual'
	has logs-labs.2/power.log 'beta: off'
	has logs-labs.2/devices/strip.log 'a device'
	has logs-labs.2/beta/cluster.yaml 'agent: fence_two'
	has logs-labs.2/beta/cluster.yaml 'options: nopoll'
	has job.log 'a job'
	has_no_secret
	atf_check test ! -e $KEPT/earlier -a ! -e "$D"
}
labs_cleanup() { cleanup; }

# The body is killed as at a timeout, but only once its daemon has logged.
atf_test_case killed
killed_head() { needs 300 kyua pgrep ss; }
killed_body() {
	run_inner daemons.sh broken stop_all <<-'EOF'
	setup 1
	kill -KILL 0
	EOF
	has log1 'engine: in service'
	has c.yaml '^cluster: daemontest'
	has_no_secret
}

atf_init_test_cases() {
	atf_add_test_case labs
	atf_add_test_case killed
}
