# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Simulated fence devices for a lab, which the real agents can drive.  Source it
# after labs.sh.  The devices run in the namespace of the lab's switch, isolated
# from the outside.
#
# On a busy machine a simulator answers late.  Net-SNMP's tools give up after 6
# seconds, and the SNMP agents after 8; ipmitool waits 2 seconds for a packet.
# So the options below raise every limit to DEVICE_WAIT seconds.

DEVICE_WAIT=120

# device NAME PROGRAM ARGUMENT...: runs a device until unplug.
device() {
	mkdir -p $D/devices
	log=$D/devices/$1.log
	(
		echo $(exec sh -c 'echo $PPID') >$D/devices/$1
		shift
		exec ip netns exec cl-$LAB-switch "$@" >$log 2>&1 </dev/null
	) &
}

listens() {
	ip netns exec cl-$LAB-switch ss -Hlnu "src $1" | grep -q .
}

# address IP: adds an address for a device, on the network of the first link.
address() {
	ip -n cl-$LAB-switch addr add $1/24 dev br0
}

# bmc NODE IP: the management controller of that node.  User fence, password s3cret.
bmc() {
	b=$D/bmc-$1
	mkdir -p $b/state
	address $2
	{
		echo "name \"$1\""
		echo "set_working_mc 0x20"
		echo "startlan 1"
		echo "addr $2 623"
		echo "priv_limit admin"
		for who in callback user operator admin; do
			echo "allowed_auths_$who none md2 md5 straight"
		done
		echo "guid a123456789abcdefa123456789abcdef"
		echo "endlan"
		echo "chassis_control \"$SRC/regress/rig/net/chassis $D $1\""
		echo "user 1 true \"\" \"test\" user 10 none md2 md5 straight"
		echo "user 2 true \"fence\" \"s3cret\" admin 10 none md2 md5 straight"
	} >$b/lan.conf
	{
		echo "mc_setbmc 0x20"
		echo "mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02"
		echo "sel_enable 0x20 1000 0x0a"
		echo "mc_enable 0x20"
	} >$b/sim.emu
	device bmc-$1 ipmi_sim -n -c $b/lan.conf -f $b/sim.emu -s $b/state
	eventually $DEVICE_WAIT listens $2:623 || atf_fail "no BMC: $(cat $log)"
}

# strip IP OUTLET...: a switched power strip with all outlets on, and the
# community "private".  $D/wires maps outlets to nodes.
strip() {
	# Debian 13's snmpsimd imports a module that its pyasn1 lacks.
	! broken=$(snmpsimd --version 2>&1 | grep ModuleNotFoundError) ||
	    atf_skip "snmpsimd does not start: $broken"
	s=$D/strip
	mkdir -p $s/data $s/cache $D/outlets
	address $1
	ip=$1
	shift
	{
		echo "1.3.6.1.2.1.1.2.0|6|1.3.6.1.4.1.318.1.3.4.9"
		for o; do
			echo 1 >$D/outlets/$o
			echo "1.3.6.1.4.1.318.1.1.4.4.2.1.3.$o|2:subprocess|$SRC/regress/rig/net/outlet $D $o @SETFLAG@ @ORIGVALUE@"
		done
		for o; do
			echo "1.3.6.1.4.1.318.1.1.4.4.2.1.4.$o|4|outlet $o"
		done
	} >$s/data/private.snmprec
	device strip snmpsimd --data-dir=$s/data --cache-dir=$s/cache \
	    --agent-udpv4-endpoint=$ip:161 --process-user=root --process-group=root
	eventually $DEVICE_WAIT listens $ip:161 || atf_fail "no power strip: $(cat $log)"
}

# wrap_tool DEVICE PROGRAM [ARGUMENT...]: prints the path of a script that runs
# PROGRAM for the agent of DEVICE.  The script waits while DEVICE is held.
wrap_tool() {
	mkdir -p $D/tools
	wrapper=$D/tools/$1.$2 held=$D/tools/$1.held
	shift
	cat >$wrapper <<-EOF
	#!/bin/sh
	while [ -e $held ]; do sleep 0.1; done
	exec $* "\$@"
	EOF
	chmod 755 $wrapper
	echo $wrapper
}

hold_device() {
	touch $D/tools/$1.held
}

release_device() {
	rm $D/tools/$1.held
}

# bmc_options DEVICE: prints options of fence_ipmilan, except address and login.
bmc_options() {
	echo "lanplus: 1, cipher: 3, power_wait: 0, power_timeout: $DEVICE_WAIT," \
	    "ipmitool_timeout: $DEVICE_WAIT, ipmitool_path: $(wrap_tool $1 ipmitool)"
}

# strip_options DEVICE: prints options of fence_apc_snmp, except the address.
strip_options() {
	for tool in snmpget snmpset snmpwalk; do
		printf '%s_path: %s, ' $tool "$(wrap_tool $1 $tool -t $DEVICE_WAIT)"
	done
	echo "snmp_version: 2c, community: private, shell_timeout: $DEVICE_WAIT"
}

# unplug DEVICE: kills it.
unplug() {
	p=$(cat $D/devices/$1)
	rm $D/devices/$1
	kill -9 $p
	# Suppress the shell's message about the killed child.
	wait $p 2>/dev/null || :
	eventually 10 sh -c "! kill -0 $p" || atf_fail "$1 does not end"
}

unplug_all() {
	for f in $D/devices/*; do
		case $f in
		*.log | *'*') ;;
		*) unplug ${f##*/} ;;
		esac
	done
}

# fencing: replaces the lab's fencing section with the standard input.
fencing() {
	sed -n '/^fencing:/q;p' $D/cluster.yaml >fencing.yaml
	cat >>fencing.yaml
	cp fencing.yaml $D/cluster.yaml
	(umask 077; echo s3cret >$D/secret)
	$O/sbin/clusterd -n -f $D/cluster.yaml >said 2>&1 || atf_fail "$(cat said)"
}

# off NODE: true if its machine is off.
off() {
	p=$(cat $D/$1/pid 2>/dev/null) || return 0
	! lives $p
}

# sbd_disk NODE...: creates an sbd disk with a slot for each, and sets
# $sbd_device.
sbd_disk() {
	truncate -s 4M $D/sbd.img
	sbd_device=$(losetup --find --show $D/sbd.img) || atf_fail "no loop device"
	# sbd stops its machine if it has not run for the first timeout.
	atf_check -o ignore -e ignore sbd -d $sbd_device -1 $DEVICE_WAIT -2 0 -3 1 -4 2 create
	for n; do
		atf_check -o ignore -e ignore sbd -d $sbd_device allocate $n
	done
}

# watcher NODE: starts sbd on NODE, without a watchdog.  Its sync(2) before the
# power-off is skipped: that would wait for the blocked volumes of other tests.
watcher() {
	lab sh $1 -- sh -c '
		export SBD_SYNC_RESOURCE_STARTUP=no SBD_PACEMAKER=no
		exec setsid -f strace -f --seccomp-bpf -o /dev/null -e trace=sync -e inject=sync:retval=0 \
		    sbd -d '$sbd_device' -n '$1' -PP -R -I '$DEVICE_WAIT' -w /dev/null -r noflush,off \
		    -p /run/sbd.pid watch' >$D/sbd.log 2>&1 ||
		atf_fail "no sbd: $(cat $D/sbd.log)"
	eventually $DEVICE_WAIT lab sh $1 -- test -s /run/sbd.pid || atf_fail "no sbd: $(cat $D/sbd.log)"
}

devices_cleanup() {
	[ -f lab ] || return 0
	unplug_all
	cleanup
}
