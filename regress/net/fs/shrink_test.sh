#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the kernel's decisions from a cached size are right after another
# node has changed that size, and that gfs-prober is confined, restarted,
# independent of the root's lock, and reported by health if it cannot work.
#   SHRINK_CHANGES  rewrites of each file in the race

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

two() {
	up "shrink-$1" -n 2 --detect wan --size 128
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
}

# shrink COMMAND [NUMBER]: runs shrink.py on alpha; beta is the other node.
shrink() {
	nsenter -t "$(cat "$D/alpha/pid")" -m -p -- python3 "$SRC/regress/rig/net/shrink.py" \
	    "$1" /srv/data /proc/self/fd/7 ${2:+"$2"} 7<"/proc/$(cat "$D/beta/pid")/root/srv/data"
}

# beta's server is stopped while it has the root's lock.
pass_locked_root() {
	mkfifo go
	shrink locked_root <go >said &
	exec 9>go
	eventually 60 grep -q open said || atf_fail "the program does not start"
	on beta 'pkill -STOP -nx mount.gfs' || atf_fail "beta has no server"
	echo >&9
	wait $! || atf_fail "the prober waits for the root's lock"
	on beta 'pkill -CONT -nx mount.gfs' || atf_fail "beta has no server"
}

atf_test_case decisions cleanup
decisions_head() { needs 300 python3 pgrep; }
decisions_body() {
	two decisions
	# The prober needs no permission.
	must_at alpha 'chown 1:1 . && chmod 750 .'
	for check in decisions crossed_fault crossed_send; do
		shrink $check "$(on alpha pgrep -nx mount.gfs)" || atf_fail "$check"
	done
	pass_locked_root
	none_says gfs-prober
	atf_check "$L" sh alpha -- umount /srv/data
	eventually 30 on alpha '! pgrep -x gfs-prober' || atf_fail "gfs-prober stays"
}
decisions_cleanup() { cleanup; }

atf_test_case race cleanup
race_head() { needs 300 python3; }
race_body() {
	two race
	shrink race "${SHRINK_CHANGES:-100}" 2>said ||
	    { cat said; atf_fail "shrink.py: $(grep -m 1 '^[A-Za-z]*Error' said)"; }
	none_says gfs-prober
}
race_cleanup() { cleanup; }

# once_after LINE RESULT: runs the line on alpha while the file is open.
once_after() {
	rm -f go said
	mkfifo go
	shrink once <go >said &
	exec 9>go
	eventually 60 grep -q open said || atf_fail "the program does not start"
	on alpha "$1" || atf_fail "$1"
	echo >&9
	wait $! || atf_fail "the program has failed after $1"
	atf_check -o inline:"open\n$2\n" cat said
}

# The present prober, $prober, has only its socket and its capability.
check_confined() {
	prober=$(on alpha pgrep -x gfs-prober)
	on alpha "cat /proc/$prober/status" >status
	atf_check -o match:'^CapPrm:.0*4$' -o match:'^NoNewPrivs:.1' -o match:'^Seccomp:.2' \
	    -o not-match:'^Uid:.0' cat status
	eventually 30 on alpha "test \$(ls /proc/$prober/fd | wc -l) = 4" ||
		atf_fail "descriptors: $(on alpha ls -l "/proc/$prober/fd")"
	atf_check -o inline:'/\n' "$L" sh alpha -- sh -c "readlink /proc/$prober/task/*/cwd | uniq"
}

atf_test_case process cleanup
process_head() { needs 300 python3 pgrep setpriv jq; }
process_body() {
	two process
	once_after true lowered
	check_confined
	once_after "kill -KILL $prober" lowered
	says alpha 'gfs-prober has ended, and is restarted'
	check_confined

	once_after 'mount -t tmpfs cover /srv/data' kept
	says alpha 'gfs-prober cannot open files \(the mount has moved, or is covered\)'
	await_text alpha health 'uncover the mount'
	eventually 30 on alpha 'umount -i /srv/data' || atf_fail "the cover stays"
	await_json alpha health 'all(.code != "FS_INEXACT")'
	once_after true lowered

	once_after "kill -STOP $prober" kept
	await_text alpha health 'continue or kill that gfs-prober'
	atf_check "$L" sh alpha -- umount /srv/data
	atf_check "$L" sh alpha -- kill -CONT "$prober"
	eventually 30 on alpha '! pgrep -x gfs-prober' || atf_fail "gfs-prober stays"

	atf_check -e ignore "$L" sh alpha -- setpriv --bounding-set -dac_read_search \
	    "$O/sbin/mount.gfs" "$(cat "$D/loop")" /srv/data -o nopoll
	await_text alpha health 'allow CAP_DAC_READ_SEARCH'
	once_after true kept

	on beta 'pkill -KILL -nx mount.gfs' || atf_fail "beta has no server"
	eventually 30 on beta '! pgrep -x gfs-prober' || atf_fail "gfs-prober outlives its server"
}
process_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case decisions
	atf_add_test_case race
	atf_add_test_case process
}
