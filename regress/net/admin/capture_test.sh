#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real nodes that clustershell's capture decodes heartbeats and
# messages, filters them, and writes files that tcpdump reads; that it drops its
# privileges before it reads; that it reports wrong files, keys and clusters;
# and that the examples in its manual work.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

# capture NODE OPTION...: captures on NODE, with the lab's configuration and
# key.
capture() {
	n=$1
	shift
	timeout 90 $L sh $n -- $CS capture -f $D/cluster.yaml -k $D/$n/key "$@"
}

# busy NODE: a program on NODE floods a group until the lab is taken down.
busy() {
	lab sh $1 -- $O/bin/clusterbench -s /run/clusterd/control.sock -l 100 -d 300 \
	    -m 1 -x flood >/dev/null 2>&1 &
}

# shown PATTERN...: each pattern matches a line of the file "shown".
shown() {
	for want; do
		grep -qE -- "$want" shown ||
		    { head -n 50 shown; atf_fail "not shown: $want"; }
	done
}

atf_test_case live cleanup
live_head() { needs 240; }
live_body() {
	up c-live -n 3 --no-fs
	quorate
	# Before the load starts: it sends hundreds of packets between two
	# heartbeats.
	capture alpha -c 200 >shown 2>end || { cat end; atf_fail "it ended badly"; }
	atf_check -o inline:'200 packets shown\n' head -n 1 end
	shown ' 0 beta > alpha heartbeat: number [0-9]+, hears_links 0 1, epoch' \
	    ' 1 alpha > gamma heartbeat: '
	busy beta
	capture alpha -c 200 --kind order >shown 2>end || { cat end; atf_fail "it ended badly"; }
	# A member delays its ACK, so any number of packets may pass without one.
	for want in ' order SEND: service groups, ' ' order ACK: epoch'; do
		capture alpha --kind order 2>end | grep -m 1 -e "$want" ||
		    { cat end; atf_fail "not shown: $want"; }
	done
	capture alpha -c 500 >shown 2>end || { cat end; atf_fail "it ended badly"; }
	! grep -E 'unreadable|unknown|late' shown || atf_fail "not all of it is read"

	# Filters, with JSON output.
	capture alpha -c 20 --node gamma --kind heartbeat --json 1 >json 2>end ||
	    { cat end; atf_fail "it ended badly"; }
	atf_check -o inline:'true\n' jq -s '.[:-1] | length >= 20 and all(.[];
	    .kind == "heartbeat" and .link == "1" and (.from == "gamma" or .to == "gamma"))' json
	atf_check -o inline:'20\n' jq -s '.[-1].packets' json
}
live_cleanup() { cleanup; }

# A running capture is unprivileged and sandboxed; ^C stops it with a summary.
atf_test_case rights cleanup
rights_head() { needs 240; }
rights_body() {
	up c-rights -n 2 --no-fs
	quorate
	capture alpha >shown 2>end &
	eventually 30 test -s shown || { cat end; atf_fail "nothing is shown"; }
	p=$(pgrep -x clusterd-captur --ns $(cat $D/alpha/pid) --nslist pid)
	atf_check_equal "$(id -u _clusterd)" "$(status_of $p Uid)"
	atf_check_equal 2 "$(status_of $p Seccomp)"
	atf_check_equal 0000000000000000 "$(status_of $p CapEff)"
	kill -INT $p
	eventually 30 grep -q 'packets shown' end || atf_fail "it does not end"
	wait

	# The shell forwards a signal.
	rm shown end
	capture alpha >shown 2>end &
	eventually 30 test -s shown || { cat end; atf_fail "nothing is shown"; }
	atf_check pkill -TERM -x clustershell --ns "$(cat "$D/alpha/pid")" --nslist pid
	eventually 30 grep -q 'packets shown' end || atf_fail "SIGTERM is not forwarded"
	wait

	# Only root can start a capture.
	atf_check -s exit:77 -e match:'only root can capture packets' \
	    $L sh alpha -- setpriv --reuid _gfs --clear-groups $O/sbin/clusterd-capture \
	    -f $D/cluster.yaml
}
rights_cleanup() { cleanup; }

# flip FILE OFFSET: inverts one bit of that byte.
flip() {
	b=$(od -An -tu1 -j $2 -N1 $1)
	printf "\\$(printf %o $((b ^ 1)))" | dd of=$1 bs=1 seek=$2 conv=notrunc 2>/dev/null
}

atf_test_case file cleanup
file_head() { needs 300; }
file_body() {
	up c-file -n 2 --no-fs
	quorate
	capture alpha -c 40 -w $PWD/packets 2>end || { cat end; atf_fail "it ended badly"; }
	atf_check -o inline:'40 packets written\n' cat end
	cp $D/cluster.yaml $D/key .
	if command -v tcpdump >/dev/null; then
		tcpdump -n -r packets >theirs 2>/dev/null
		atf_check_equal 40 $(grep -c '5600 > .*5600: UDP, length' theirs)
	fi
	lab down

	# Reading the file needs the key, but no daemon.
	read="$CS capture -f cluster.yaml"
	atf_check -o save:shown -e inline:'40 packets shown\n' $read -k key -r packets
	shown 'beta > alpha heartbeat: '
	! grep unreadable shown || atf_fail "not all of it is read"
	# A packet with a heartbeat may carry other messages, too.
	beats=$(grep -c ' heartbeat: ' shown)
	atf_check -o ignore -e match:"^$beats packets written" \
	    $read -k key -r packets --kind heartbeat -w beats
	atf_check -o save:selected -e inline:"$beats packets shown\n" $read -k key -r beats
	atf_check_equal $beats $(grep -c ' heartbeat: ' selected)

	# The last byte of the file is part of an authentication tag.
	cp packets bent
	flip bent $(($(stat -c %s bent) - 1))
	atf_check -o match:'unreadable: reason damaged' \
	    -e match:'^1 datagrams could not be read: 1 damaged$' $read -k key -r bent
	(umask 077; head -c 32 /dev/urandom >other)
	# With segmentation offload, a packet can hold several datagrams.
	atf_check -o save:shown -e save:end $read -k other -r packets
	datagrams=$(grep -c 'unreadable: reason other key, generation 0' shown)
	[ "$datagrams" -ge 40 ] || atf_fail "only $datagrams datagrams"
	atf_check grep -q ": $datagrams other key$" end
	sed 's/^cluster: .*/cluster: elsewhere/' cluster.yaml >elsewhere.yaml
	atf_check -o match:'\? 10.99.0.2 > 10.99.0.1 unreadable: reason other cluster' \
	    -e match:": $datagrams other cluster$" $CS capture -f elsewhere.yaml -k key -r packets

	# Truncated and invalid files.
	head -c $(($(stat -c %s packets) - 20)) packets >short
	atf_check -s exit:65 -o ignore -e match:'short: .*ends too early' $read -k key -r short
	atf_check -s exit:65 -e match:'key: not a packet capture file' $read -k key -r key
	atf_check -s exit:66 -e match:'none: No such file' $read -k key -r none
	# The status is kept even if the caller ignores SIGCHLD.
	atf_check -s exit:66 -e ignore env --ignore-signal=CHLD $read -k key -r none
	atf_check -s exit:64 -e match:'would overwrite' $read -k key -r packets -w packets
	atf_check -s exit:64 -e match:'there is no kind "beat"; the kinds are: hello,' \
	    $read --kind beat
	atf_check -s exit:64 -e match:'there is no link "7"' $read -k key -r packets 7
	# A machine that is not a node.
	atf_check -s exit:69 -e match:'no address of any link' unshare -n $read -k key
}
file_cleanup() { cleanup; }

# The manual's examples, on a node with its files at the default paths.
atf_test_case examples cleanup
examples_head() { needs 300 tcpdump; }
examples_body() {
	up c-examples -n 3 --no-fs
	quorate
	busy beta
	cat >node <<-EOF
	set -e
	cp -a /etc /run/etc
	mount --bind /run/etc /etc
	install -d /etc/cluster
	install -m 600 $D/cluster.yaml $D/alpha/key /etc/cluster
	export PATH=$O/bin:$O/sbin:\$PATH
	EOF
	for i in 1 2; do
		sh $SRC/regress/lint/example.sh $SRC/man/clusterd-capture.8 $i |
		    sed 's/^# //'
	done >>node
	timeout 200 $L sh alpha -- sh -c "cd $PWD && sh ./node" >shown 2>end ||
	    { cat end; atf_fail "an example fails"; }
	shown ' beta > alpha heartbeat: ' 'IP 10.99.0.2.5600 > 10.99.0.1.5600: UDP, length' \
	    '^ +[0-9]+ alpha$' '^ +[0-9]+ beta$'
	atf_check -o match:'^1000 packets written$' cat end
}
examples_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case live
	atf_add_test_case rights
	atf_add_test_case file
	atf_add_test_case examples
}
