#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the fence process works with the real fence-agents: they switch
# off lab nodes through simulated devices (devices.sh).  A failure is reported,
# and does not count as a fence.
#
# No case depends on how soon a device answers: the timeouts are long, and
# hold_device sets the order.  Device tests are off where their failures would
# be logged like those of a fence.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh
. $SRC/regress/rig/net/devices.sh

# works NODE: starts a program that takes the test lock, or waits for it.
works() {
	lab sh $1 -- $O/regress/rig/net/works /run/clusterd/control.sock $PWD/work deaf >works.$1 2>&1 &
}

# lost NODE: starts three nodes, and cuts the links of NODE while it holds the
# lock that alpha waits for.
lost() {
	for n in alpha beta gamma; do
		lab boot $n
	done
	quorate
	works $1
	eventually $DEVICE_WAIT grep -qx works works.$1 || atf_fail "no lock: $(cat works.$1)"
	works alpha
	lab cut $1
}

# heard TEXT: waits for TEXT in the log of alpha or beta; either may fence.
heard() {
	end=$(($(date +%s) + DEVICE_WAIT))
	until grep -qhE -- "$1" $D/alpha/log $D/beta/log; do
		if [ $(date +%s) -gt $end ]; then
			tail -n 30 $D/alpha/log $D/beta/log
			atf_fail "not logged: $1"
		fi
		sleep 0.05
	done
}

# not_fenced NODE: no node has reported a fence, and the machine is on.
not_fenced() {
	[ ! -s works.alpha ] || atf_fail "alpha has the lock: $(cat works.alpha)"
	! grep -h "$1 is fenced" $D/alpha/log $D/beta/log || atf_fail "$1 was not off"
	! off $1 || atf_fail "$1 is off"
}

# fenced NODE DEVICE: DEVICE has fenced NODE, and the machine is off.
fenced() {
	heard "fence: $1 is fenced.*$2"
	off $1 || atf_fail "$1 is still on"
	eventually $DEVICE_WAIT grep -qx works works.alpha || atf_fail "alpha: $(cat works.alpha)"
}

atf_test_case ipmi cleanup
ipmi_head() {
	atf_set descr "fence_ipmilan and a BMC: wrong password, no answer, then off"
	needs 600 ipmi_sim ipmitool fence_ipmilan
}
ipmi_body() {
	up agents-ipmi -n 3 --no-fs --no-start
	echo wrong >$D/wrong
	chmod 600 $D/wrong
	fencing <<-EOF
	fencing:
	  timeout: ${DEVICE_WAIT}s
	  test_interval: 0s
	  devices:
	    power: {agent: $D/fence_lab, options: {labdir: $D}, targets: {alpha: {}, beta: {}}}
	    stranger:
	      agent: fence_ipmilan
	      options: {ip: 10.99.0.201, username: fence, $(bmc_options stranger), password: {file: $D/wrong}}
	      targets: {gamma: {}}
	    away:
	      agent: fence_ipmilan
	      timeout: 2s
	      options: {ip: 10.99.0.202, username: fence, $(bmc_options away), password: {file: $D/secret}}
	      targets: {gamma: {}}
	    bmc:
	      agent: fence_ipmilan
	      options: {ip: 10.99.0.201, username: fence, $(bmc_options bmc), password: {file: $D/secret}}
	      targets: {gamma: {}}
	  levels:
	    alpha: [[power]]
	    beta: [[power]]
	    gamma: [[stranger], [away], [bmc]]
	EOF
	bmc gamma 10.99.0.201
	hold_device bmc
	lost gamma
	heard "node gamma: device stranger: failed"
	heard "node gamma: device away: failed: no answer in time from 10.99.0.202: check its power"
	not_fenced gamma
	release_device bmc
	fenced gamma bmc
	atf_check -s exit:1 grep -h s3cret $D/alpha/log $D/beta/log
}
ipmi_cleanup() { devices_cleanup; }

# tells DEVICE TEXT: "fence test DEVICE" on alpha fails with TEXT.
tells() {
	atf_check -s exit:1 -o match:"$2" $L sh alpha -- $CS -c "fence test $1"
}

atf_test_case ipmi_causes cleanup
ipmi_causes_head() {
	atf_set descr "fence test reports a BMC's fault, without the password"
	needs 600 ipmi_sim ipmitool fence_ipmilan
}
ipmi_causes_body() {
	up agents-causes -n 2 --no-fs --no-start
	echo wr0ng >$D/wrong
	chmod 600 $D/wrong
	o=$(bmc_options bmc)
	fencing <<-EOF
	fencing:
	  timeout: ${DEVICE_WAIT}s
	  test_interval: 0s
	  devices:
	    power: {agent: $D/fence_lab, options: {labdir: $D}, targets: {alpha: {}, beta: {}}}
	    password:
	      agent: fence_ipmilan
	      options: {ip: 10.99.0.201, username: fence, $o, password: {file: $D/wrong}}
	      targets: {beta: {}}
	    user:
	      agent: fence_ipmilan
	      options: {ip: 10.99.0.201, username: fance, $o, password: {file: $D/secret}}
	      targets: {beta: {}}
	    away:
	      agent: fence_ipmilan
	      options: {ip: 10.99.0.202, username: fence, lanplus: 1, cipher: 3, power_timeout: 1, password: {file: $D/secret}}
	      targets: {beta: {}}
	  levels: {alpha: [[power]], beta: [[power]]}
	EOF
	bmc beta 10.99.0.201
	for n in alpha beta; do
		lab boot $n
	done
	quorate
	tells password "10.99.0.201: the password is wrong"
	tells user "10.99.0.201: it does not know this user"
	tells away "no answer from 10.99.0.202: check address and network"
	says alpha "device password: monitor: .*RAKP 2 HMAC is invalid"
	atf_check -s exit:1 grep -hE "s3cret|wr0ng" $D/alpha/log $D/beta/log
}
ipmi_causes_cleanup() { devices_cleanup; }

atf_test_case strip cleanup
strip_head() {
	atf_set descr "fence_apc_snmp: a node with two outlets is fenced when both are off"
	needs 600 snmpsimd snmpget fence_apc_snmp
}
strip_body() {
	up agents-strip -n 3 --no-fs --no-start
	echo "gamma 1 2" >$D/wires
	strip 10.99.0.203 1 2 3
	touch $D/outlets/2.stuck
	# The agent asks power_timeout times whether the outlet is off.
	o="ip: 10.99.0.203, power_timeout: 1"
	fencing <<-EOF
	fencing:
	  timeout: ${DEVICE_WAIT}s
	  test_interval: 0s
	  devices:
	    power: {agent: $D/fence_lab, options: {labdir: $D}, targets: {alpha: {}, beta: {}}}
	    left: {agent: fence_apc_snmp, options: {$o, $(strip_options left)}, targets: {gamma: {port: "1"}}}
	    right: {agent: fence_apc_snmp, options: {$o, $(strip_options right)}, targets: {gamma: {port: "2"}}}
	  levels:
	    alpha: [[power]]
	    beta: [[power]]
	    gamma: [[left, right]]
	EOF
	# A failure of the right outlet would cancel the agent of the left one.
	hold_device right
	lost gamma
	heard "node gamma: device left: off, as its status says"
	release_device right
	heard "node gamma: device right: failed: .*Timed out waiting to power OFF"
	not_fenced gamma
	atf_check_equal 2 "$(cat $D/outlets/1)"
	rm $D/outlets/2.stuck
	fenced gamma "device (left|right)"
	atf_check_equal 2 "$(cat $D/outlets/2)"
	atf_check_equal 1 "$(cat $D/outlets/3)"
}
strip_cleanup() { devices_cleanup; }

atf_test_case foreign_plug cleanup
foreign_plug_head() {
	atf_set descr "an outlet that the power strip lacks is not a fence"
	needs 600 snmpsimd snmpget fence_apc_snmp
}
foreign_plug_body() {
	up agents-plug -n 3 --no-fs --no-start
	echo "gamma 1" >$D/wires
	strip 10.99.0.203 1 2
	fencing <<-EOF
	fencing:
	  timeout: ${DEVICE_WAIT}s
	  test_interval: 0s
	  tries: 1
	  devices:
	    power: {agent: $D/fence_lab, options: {labdir: $D}, targets: {alpha: {}, beta: {}}}
	    strip:
	      agent: fence_apc_snmp
	      options: {ip: 10.99.0.203, $(strip_options strip)}
	      targets: {gamma: {port: "7"}}
	  levels:
	    alpha: [[power]]
	    beta: [[power]]
	    gamma: [[strip]]
	EOF
	lost gamma
	heard "node gamma: device strip: failed: the device has no plug .7."
	heard "gamma waits for the operator|fence: gamma is fenced"
	not_fenced gamma
}
foreign_plug_cleanup() { devices_cleanup; }

# names_plugs: alpha's health names the two plugs that the strip lacks.
names_plugs() {
	cs alpha health --json >said
	grep -q 'ghost cannot be used by [a-z]* for the plugs 8, 9: .*never seen on or listed' said
}

# has_stored NODE: its file has six plugs, and two facts about each agent and
# each key.
has_stored() {
	[ "$(wc -c <$D/$1/state/plugs)" = 256 ]
}

atf_test_case known_plug cleanup
known_plug_head() {
	atf_set descr "without a list, a plug that was seen on counts after a cold start; health names others"
	needs 600
}
known_plug_body() {
	up agents-known -n 3 --no-fs --no-start
	cat >$D/fence_mute <<-EOF
	#!/bin/sh
	while IFS='=' read -r k v; do
		case \$k in action) action=\$v ;; plug) plug=\$v ;; esac
	done
	case \$action in
	metadata) echo '<actions><action name="off"/><action name="status"/><action name="list"/></actions>' ;;
	off) ! grep -qsx on $D/power/\$plug && echo 'Success: Already OFF' ;;
	status) grep -qsx on $D/power/\$plug || exit 2 ;;
	list) echo 'Timeout: No Response' >&2; exit 1 ;;
	esac
	EOF
	cat >$D/fence_keys <<-EOF
	#!/bin/sh
	while IFS='=' read -r k v; do
		case \$k in action) action=\$v ;; plug) plug=\$v ;; esac
	done
	case \$action in
	metadata) echo '<actions><action name="off"/><action name="status"/><action name="on" automatic="1"/></actions>' ;;
	on) touch $D/key.\$plug ;;
	off) rm $D/key.\$plug || echo 'Success: Already OFF' ;;
	status) [ -e $D/key.\$plug ] || exit 2 ;;
	esac
	EOF
	chmod 755 $D/fence_mute $D/fence_keys
	fencing <<-EOF
	fencing:
	  tries: 1
	  devices:
	    ghost: {agent: $D/fence_mute, targets: {beta: {port: "8"}, gamma: {port: "9"}}}
	    keys: {agent: $D/fence_keys, targets: {alpha: {}, beta: {}, gamma: {}}}
	    strip: {agent: $D/fence_mute, targets: {alpha: {}, beta: {}, gamma: {}}}
	  levels: {alpha: [[strip]], beta: [[strip]], gamma: [[ghost], [keys, strip]]}
	EOF
	for n in alpha beta gamma; do
		lab boot $n
	done
	quorate
	atf_check -o match:'9 tests, 0 failed' $L sh alpha -- $CS -c "fence test strip"
	for n in alpha beta gamma; do
		says $n "device keys has unfenced it"
	done
	atf_check -o match:'9 tests, 0 failed' $L sh alpha -- $CS -c "fence test keys"
	for n in alpha beta; do
		eventually $DEVICE_WAIT has_stored $n ||
		    atf_fail "$n has not stored the plugs"
	done
	for n in alpha beta gamma; do
		lab kill $n
	done
	rm $D/key.*
	lab start alpha
	lab start beta
	eventually $DEVICE_WAIT cs alpha "quorum unblock" --yes || atf_fail "$(cs alpha quorum)"
	quorate alpha beta
	heard "node gamma: device ghost: reported off, but not proven: plug .9. of gamma"
	heard "fence: gamma is fenced"
	eventually $DEVICE_WAIT names_plugs || atf_fail "$(cat said)"
	# Only a member's plug is reported as wrong.
	cs alpha "fence test ghost" --json >said || :
	atf_check -o ignore jq -en 'inputs | [.data[] | select(.target == "gamma") | .plug] | unique == ["unknown"]' said
}
known_plug_cleanup() { devices_cleanup; }

# sbd_lab LAB: gamma's only fence device is an sbd disk.
sbd_lab() {
	up $1 -n 3 --no-fs --no-start
	sbd_disk alpha beta gamma
	fencing <<-EOF
	fencing:
	  timeout: ${DEVICE_WAIT}s
	  test_interval: 0s
	  tries: 1
	  devices:
	    power: {agent: $D/fence_lab, options: {labdir: $D}, targets: {alpha: {}, beta: {}}}
	    pill: {agent: fence_sbd, options: {devices: $sbd_device}, targets: {gamma: {}}}
	  levels:
	    alpha: [[power]]
	    beta: [[power]]
	    gamma: [[pill]]
	EOF
}

atf_test_case sbd cleanup
sbd_head() {
	atf_set descr "fence_sbd with a running sbd stops the machine"
	needs 600 sbd fence_sbd strace
}
sbd_body() {
	sbd_lab agents-sbd
	watcher gamma
	lost gamma
	eventually $DEVICE_WAIT off gamma || atf_fail "gamma is still on: $(cat $D/sbd.log)"
	heard "node gamma: device pill: "
}
sbd_cleanup() { devices_cleanup; }

atf_test_case sbd_unread cleanup
sbd_unread_head() {
	atf_set descr "an sbd message that is never read is not a fence"
	needs 600 sbd fence_sbd
}
sbd_unread_body() {
	sbd_lab agents-unread
	lost gamma
	heard "node gamma: device pill: "
	heard "gamma waits for the operator|fence: gamma is fenced"
	not_fenced gamma
}
sbd_unread_cleanup() { devices_cleanup; }

atf_init_test_cases() {
	atf_add_test_case ipmi
	atf_add_test_case ipmi_causes
	atf_add_test_case strip
	atf_add_test_case foreign_plug
	atf_add_test_case known_plug
	atf_add_test_case sbd
	atf_add_test_case sbd_unread
}
