#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons that each incarnation of a node is unfenced before
# its programs or mounts may start, that a failure is reported, that a fenced
# node returns by itself, and that lost keys are restored without cutting off
# any node.  One agent is a stub, the other the real fence_scsi; for both, the
# disk is a directory of keys.

SRC=@SRC@
O=@O@
PORT=5795
. $SRC/regress/rig/net/daemons.sh

# A node whose key is on the disk may write, and remove other keys.  The keys of
# n1 and n2 are their ports; the key of n3 is generated.
agent() {
	mkdir -p disk
	cat >fence_scsi <<-EOF
	#!/bin/sh
	while IFS='=' read -r k v; do
		case \$k in action) action=\$v ;; key) key=\$v ;; esac
	done
	cd $PWD/disk || exit 1
	case \$action in
	metadata)
		echo '<resource-agent name="fence_scsi"><parameters><parameter name="key"/>'
		echo '<parameter name="plug"/></parameters><actions>'
		echo '<action name="on" automatic="1" on_target="1"/><action name="off"/>'
		echo '<action name="status"/></actions></resource-agent>' ;;
	on)
		[ ! -e ../broken ] || { echo "Failed: the disk does not answer\$(cat ../broken)"; exit 1; }
		echo \$key >>../asked; touch \$key ;;
	off) rm -f \$key ;;
	status) [ -e \$key ] || exit 2 ;;
	esac
	EOF
	chmod 755 fence_scsi
}

config() {
	agent
	conf 3 | sed '/^fencing/d' >c.yaml
	cat >>c.yaml <<-EOF
	fencing:
	  test_interval: 0s
	  devices:
	    disk:
	      agent: $PWD/fence_scsi
	      options: {devices: /dev/null}
	      targets: {n1: {port: a1}, n2: {port: a2}, n3: {}}
	  levels: {n1: [[disk]], n2: [[disk]], n3: [[disk]]}
	EOF
	(umask 077; command head -c 32 /dev/urandom >key)
}

# in_space NODE: a program on NODE has joined a lockspace.
in_space() {
	[ "$(ask $1 status '.data[0].lockspaces')" = 1 ]
}

# says_next TEXT: the advice of `status' on node 2 matches TEXT.
says_next() {
	next=$(ask 2 status '.data[0].next')
	echo "$next" | grep -q -- "$1" || atf_fail "not '$1', but '$next'"
}

# Starts all three nodes, and waits until each is unfenced.
start_all() {
	for i in 1 2 3; do
		start_isolated $i
	done
	for i in 1 2 3; do
		members $i 3
		seen $i "this node may write to the shared disks, because device disk"
	done
}

atf_test_case comes_back cleanup
comes_back_head() {
	atf_set descr "the new incarnation of a fenced node is unfenced"
	head
}
comes_back_body() {
	config
	start_all
	atf_check -o match:'^a1$' -o match:'^a2$' -o match:'^[89a-f].......$' ls disk
	atf_check_equal 3 "$(sort -u asked | wc -l)"

	# The engine of n2 dies, and its key has been removed meanwhile.
	touch broken
	rm disk/a2
	line=$(($(wc -l <log2) + 1))
	kill -9 $(engine 2)
	seen 2 "device disk failed to unfence it: Failed: the disk does not answer" $line
	members 2 3
	says_next 'n2 cannot mount volumes: device disk .* does not answer'
	$O/regress/rig/net/works r2/control.sock work looks >works 2>&1 &
	echo $! >pidworks
	# After one more failed attempt the program still waits.
	line=$(($(wc -l <log2) + 1))
	echo ' again' >broken
	seen 2 "device disk failed to unfence it: .* answer again" $line
	! in_space 2 || atf_fail "a lockspace began without the right to write"
	[ ! -e disk/a2 ] || atf_fail "it was let in although that failed"

	rm broken
	eventually 60 in_space 2 || atf_fail "the program never got its lockspace: $(cat log2 works)"
	[ -e disk/a2 ] || atf_fail "a lockspace began without the key"
	says_next '^$'
}
comes_back_cleanup() { stop_all; }

# Simulates sg_persist for fence_scsi.  Each node has its own /run, where the
# agent keeps the node's key.
sg_persist() {
	mkdir disk
	cat >sg_persist <<-EOF
	#!/bin/sh
	cd $PWD/disk || exit 1
	for arg; do
		case \$last in -K) mine=\$arg ;; -S) key=\$arg ;; esac
		case \$arg in -[kIRAr]) what=\$arg ;; esac
		last=\$arg
	done
	case \$what in
	-k) for k in *; do echo "    0x\$k"; done ;;
	-r) [ ! -e ../holder ] || echo "    Key=0x\$(cat ../holder) " ;;
	-I) touch \$key ;;
	-R) [ -e \$mine ] && [ ! -e ../holder ] && echo \$mine >../holder ;;
	-A) [ -e \$mine ] && rm \$key || exit 1
	    # The reservation goes over to who takes its key away.
	    [ "\$(cat ../holder)" != \$key ] || echo \$mine >../holder ;;
	esac
	EOF
	chmod 755 sg_persist
	mknod lun b 7 250
}

start_isolated() {
	mkdir -p s$1 r$1
	unshare -m --propagation private sh -c 'umount -i -l -a -t fuse.gfs;
	    mount -t tmpfs none /run && exec "$@"' sh \
	    $C -d -f $PWD/c.yaml -k $PWD/key -N n$1 -S $PWD/s$1 -R $PWD/r$1 >>log$1 2>&1 &
	echo $! >pid$1
	seen $1 "engine: in service"
}

keys() {
	ls disk | wc -l
}

# The real agent on that disk.
real() {
	command -v fence_scsi >/dev/null || atf_skip "fence_scsi is not installed"
	sg_persist
	config
	sed -i -e "s|agent: $PWD/fence_scsi|agent: fence_scsi|" -e 's/{port: a[12]}/{}/g' \
	    -e "s|{devices: .*|{devices: $PWD/lun, sg_persist_path: $PWD/sg_persist, sg_turs_path: /bin/true}|" \
	    c.yaml
	start_all
	atf_check_equal 3 "$(keys)"
}

atf_test_case real_agent cleanup
real_agent_head() {
	atf_set descr "fence_scsi needs no options but the disks"
	head
}
real_agent_body() {
	real
	kill -9 $(engine 2) $(fence 2) $(beat 2) $(cat pid2)
	members 1 2
	atf_check -o match:'n2 is fenced \(fabric\)' \
	    timeout 60 $O/bin/clustershell -s r1/control.sock --yes -c "fence n2"
	atf_check_equal 2 "$(keys)"
	line=$(($(wc -l <log2) + 1))
	start_isolated 2
	seen 2 "this node may write to the shared disks, because device disk" $line
	atf_check_equal 3 "$(keys)"
}
real_agent_cleanup() { stop_all; }

atf_test_case no_reservation cleanup
no_reservation_head() {
	atf_set descr "a node without a key is not cut off from an unreserved disk"
	head
}
no_reservation_body() {
	real
	atf_check -o ignore $O/bin/clustershell -s r1/control.sock -c "fence test n2"
	rm holder
	kill -9 $(engine 2) $(fence 2) $(beat 2) $(cat pid2)
	members 1 2
	# The first attempt removes the key and fails; the next finds it gone.
	atf_check -s exit:1 -o ignore -e ignore \
	    timeout 60 $O/bin/clustershell -s r1/control.sock --yes -c "fence n2"
	seen 1 "no reservation on"
	ls disk | sed 1q >holder
	seen 1 "n2 is fenced after"
}
no_reservation_cleanup() { stop_all; }

# types NUMBER: runs the command that this node's health has for its lost key.
types() {
	eventually 30 sh -c "$O/bin/clustershell -s r$1/control.sock -c health |
	    grep 'on n$1, while it is up: .*the same with -R -T 5 -K in place of -I -S' >advice" ||
	    atf_fail "n$1 names no command"
	sed "s/.*while it is up: \([^;]*\).*/\1/; q" advice >typed
	grep -q "^sg_persist.* -d $PWD/lun$" typed || atf_fail "nothing to type for $1: $(cat typed log1)"
	(PATH=$PWD:$PATH; sh ./typed) || atf_fail "failed: $(cat typed)"
}

atf_test_case lost_keys cleanup
lost_keys_head() {
	atf_set descr "lost keys are reported with the remedy, and no node is cut off"
	head 400 # the agent, in Python, starts dozens of times
}
lost_keys_body() {
	real
	$O/regress/rig/net/works r1/control.sock work looks >works 2>&1 &
	echo $! >pidworks
	eventually 60 in_space 1 || atf_fail "no lockspace: $(cat log1 works)"

	# The storage was restarted.
	rm disk/* holder
	atf_check -s exit:1 -o match:'n2 .*disk .*n2 .*no .*its key is lost' \
	    $O/bin/clustershell -s r1/control.sock -c "fence test disk"
	for i in 1 2 3; do
		for n in 1 2 3; do
			seen $i "n$n has lost its key on the disks of device disk"
		done
	done
	says_next 'n1 has lost its key .* device disk; see: health'
	# unfence.5
	atf_check_equal 0 "$(keys)"

	# unfence.4: its key and the reservation would cut off the others.
	line=$(($(wc -l <log3) + 1))
	kill -9 $(engine 3)
	seen 3 "it would cut off n1, whose key the disks have lost" $line
	atf_check_equal 0 "$(keys)"
	[ ! -e holder ] || atf_fail "$(cat holder) has reserved the disk"

	types 1
	types 2
	(PATH=$PWD:$PATH; sed 's/-I -S/-R -T 5 -K/' typed | sh) || atf_fail "no reservation"
	seen 3 "this node may write to the shared disks, because device disk" $line
	atf_check_equal 3 "$(keys)"
	atf_check -o match:'9 tests, 0 failed' \
	    $O/bin/clustershell -s r1/control.sock -c "fence test disk"
}
lost_keys_cleanup() { stop_all; }

# A copy of clusterd finds this clusterd-reserve beside itself.  The disk refuses
# the key of node N while the file login.N exists.  A fence misses its own key.
driver() {
	mkdir sbin && cp "$C" sbin && C=$PWD/sbin/clusterd || atf_fail "no copy"
	cat >sbin/clusterd-reserve <<-EOF
	#!/bin/sh
	while IFS='=' read -r k v; do
		case \$k in action) action=\$v ;; self) self=\$v ;; esac
	done
	[ \$action != off ] || exit 2
	[ \$action != settle ] || exit 0 # it opens no disk
	[ \$action != on ] || rm -f $PWD/login.\$self
	[ -e $PWD/login.\$self ] || exec echo "on LIO, it waits"
	echo "volume data: path sdx refuses this node's key" >&2
	exit 4
	EOF
	chmod 755 sbin/clusterd-reserve
	conf 3 | sed '/^fencing/d' >c.yaml
	cat >>c.yaml <<-EOF
	fencing:
	  devices: {keys: {driver: reservation, targets: {n1: {}, n2: {}, n3: {}}}}
	  levels: {n1: [[keys]], n2: [[keys]], n3: [[keys]]}
	filesystems: {data: {device: /dev/disk/by-id/data, mount: $PWD/data}}
	EOF
	(umask 077; command head -c 32 /dev/urandom >key)
}

atf_test_case starts_over cleanup
starts_over_head() {
	atf_set descr "an idle node whose key is refused leaves cleanly, and registers again"
	head 600
}
starts_over_body() {
	MEMBERSHIP='failure_timeout: 10s, stall_timeout: 30s' PATIENCE=120
	driver
	for i in 1 2 3; do
		start_isolated $i
	done
	line=1
	for attempt in 1 2; do
		seen 2 "device keys has unfenced it" $line
		line=$(($(wc -l <log2) + 1))
		touch login.2
		$O/bin/clustershell -s r1/control.sock -c 'fence test' >/dev/null 2>&1 || :
		seen 2 "n2: leaves, because it starts over .*attempt $attempt of 3.*path sdx" $line
	done
	seen 2 "device keys has unfenced it" $line
	members 1 3
	atf_check_equal '' "$(lost 1 n2)"
	for command in 'fence test' 'fence plan n1'; do
		atf_check -o match:'on LIO, it waits' $O/bin/clustershell -s r1/control.sock -c "$command"
	done
}
starts_over_cleanup() { stop_all; }

atf_test_case loser cleanup
loser_head() {
	atf_set descr "a node whose fence has missed its own key ends, although later tests find the key"
	head 300
}
loser_body() {
	driver
	sed -i 's/, n3: [^ ]*\(}}}\)$/\1/; s/, n3: ..keys..//; /^  n3:/d; /^quorum/d' c.yaml
	echo 'quorum: {two_node: true}' >>c.yaml
	start_isolated 1
	start_isolated 2
	seen 1 "device keys has unfenced it"
	shell="$O/bin/clustershell -s r1/control.sock --yes"
	atf_check -o ignore $shell fence test
	kill -9 $(cat pid2) $(engine 2) $(fence 2) $(beat 2) || :
	seen 1 "this node fences no other"
	atf_check -s ignore -o match:'n2 has probably fenced this node.*why quorum' $shell status
	atf_check -o match:'verified that n2 is off, type: fence confirm n2' $shell why quorum
	eventually 30 $shell fence confirm n2 || atf_fail "no confirmation"
	seen 1 "goes out of service, because its key is gone"
}
loser_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case loser
	atf_add_test_case starts_over
	atf_add_test_case comes_back
	atf_add_test_case real_agent
	atf_add_test_case no_reservation
	atf_add_test_case lost_keys
}
