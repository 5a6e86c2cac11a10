#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `health' reports a mount that is blocked, withdrawn or dead, with
# the file, the cause and the remedy, and clears the condition afterwards.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

has() {
	cs "$1" health --json | jq -en "inputs | [.data[] | select(.code | startswith(\"FS_\") and
	    (endswith(\"_FULL\") | not))] | $2"
}

# finds NODE FILTER: waits until NODE's FS_ conditions satisfy FILTER.
finds() {
	eventually 60 has "$@" && return
	echo "wanted: $2"
	cs "$1" health
	atf_fail "health on $1 says something else"
}

# start LAB NODES
start() {
	up "$1" -n "$2" --detect wan --size 64
	quorate
	for n in $(lab nodes); do
		lab mount "$n" || atf_fail "$n cannot mount"
	done
}

# beta's mount is stopped while it holds a glock that alpha needs.
atf_test_case blocked cleanup
blocked_head() { needs 300 mkfs.gfs2 losetup; }
blocked_body() {
	start troubles-stands 2
	on alpha 'echo one >/srv/data/file' || atf_fail "no file"
	on alpha "exec 3</srv/data/file; touch $PWD/open
	    until [ -e $PWD/go ]; do sleep 0.1; done; cat <&3 >$PWD/read" &
	eventually 30 test -e open || atf_fail "it is not opened"
	on beta 'echo two >>/srv/data/file' || atf_fail "no second line"
	eventually 30 sh -c "$L sh beta -- $CS --json -c fs | jq -en 'inputs | .data[0].journal != null'" ||
	    atf_fail "beta's mount does not report"
	worker=$(cs beta fs --json | jq '.data[0].pid')
	on beta "kill -STOP $worker"
	touch go
	finds alpha 'length == 1 and (.[0] | .code == "FS_STUCK" and .since_us >= 10000000 and
	    (.text | test("^/srv/data/file .*another node does not release.*process [0-9]+")))'
	finds beta 'length == 1 and (.[0] | .code == "FS_UNRESPONSIVE" and .subject == "data")'
	atf_check -o match:'has a fault; see: health' "$L" sh beta -- "$CS" -c status
	on beta "kill -CONT $worker"
	wait
	atf_check -o inline:'one\ntwo\n' cat read
	finds alpha '. == []'
	finds beta '. == []'
}
blocked_cleanup() { cleanup; }

atf_test_case dead cleanup
dead_head() { needs 300 mkfs.gfs2 losetup python3; }
dead_body() {
	start troubles-dead 1
	on alpha 'mkdir /srv/data/www "/srv/w w" /srv/box && echo page >/srv/data/www/index &&
	    sync /srv/data/www/index && mount --bind /srv/data/www "/srv/w w"' ||
	    atf_fail "no bind mount"
	on alpha "exec unshare -m sh -c 'mount --bind /srv/data/www /srv/box &&
	    umount -i /srv/data /srv/w?w && echo \$\$ >$PWD/box && exec sleep 300'" &
	eventually 30 test -s box || atf_fail "no container"
	finds alpha '. == []'

	# The volume comes back after a restart; its other mount points do not.
	on alpha 'kill "$(cat /run/clusterd/clusterd.pid)"'
	eventually 60 on alpha '! pgrep -x clusterd' || atf_fail "clusterd does not end"
	lab boot alpha
	eventually 60 on alpha 'cat /srv/data/www/index' || atf_fail "not mounted again"
	finds alpha 'length == 2 and all(.code == "FS_DEAD") and
	    (.[0].text | startswith("/srv/w w is a dead")) and
	    .[0].next == "umount -l '"'/srv/w w'; mount --bind /srv/data/www '/srv/w w'"'" and
	    (.[1].text | startswith("/srv/box ")) and (.[1].next | test("process '"$(cat box)"',"))'
	on alpha "$(cs alpha health --json | jq -r '.data[] | .next | select(test("--bind"))')"
	on alpha "kill $(cat box)"
	finds alpha '. == []'
	atf_check -o inline:'page\n' "$L" sh alpha -- cat '/srv/w w/index'
	on alpha 'umount "/srv/w w"'

	# Stores into a sparse mapping find the volume full.
	if printf '6.6\n%s\n' "$(uname -r)" | sort -C -V; then
		on alpha "setsid -f python3 $SRC/regress/rig/net/ending.py /srv/data/map 64 $PWD $PWD/stored"
		eventually 60 test -e stored || atf_fail "no stores"
		on alpha '! sync /srv/data/map' || atf_fail "the volume is not full"
		finds alpha 'length == 1 and (.[0] | .code == "FS_STORES_LOST" and
		    (.text | test("^/srv/data/map has lost .*No space")))'
		on alpha 'pkill -x python3'
	fi

	# The mount withdraws, and its process exits.
	on alpha 'pkill -KILL -x gfs-teller'
	eventually 30 on alpha '! pgrep -x mount.gfs' || atf_fail "the mount does not end"
	finds alpha 'length == 1 and (.[0] | .code == "FS_WITHDRAWN" and
	    .text == "/srv/data has withdrawn: its process gfs-teller has ended")'
	lab mount alpha || atf_fail "it cannot be mounted again"
	finds alpha '. == []'

	on alpha 'pkill -KILL -x mount.gfs'
	finds alpha 'length == 1 and (.[0] | .code == "FS_DEAD" and (.next | test("^mount.gfs /")))'
	on alpha 'umount /srv/data'
	finds alpha '. == []'
}
dead_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case blocked
	atf_add_test_case dead
}
