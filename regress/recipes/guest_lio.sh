#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Ten failovers of a writing guest by a reservation on a real LIO target.  The
# machines have their own kernels, and delta is the array, on link 1.  The holder loses
# its power, or only link 0, so that its guest writes until the array refuses that.
# shellcheck disable=SC2016 # scripts for the nodes

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_array.sh"

IQN=iqn.2026-01.com.example
PATIENCE=600 POLL=5 DISK=/dev/sda

log_in() {
	must "$1" "modprobe -a iscsi_tcp sd_mod &&
	    echo InitiatorName=$IQN:\$(hostname) >/etc/iscsi/initiatorname.iscsi &&
	    systemctl restart iscsid && set -- -m node -T $IQN:array -p 10.99.1.4,1 &&
	    iscsiadm \$* -o new && iscsiadm \$* -l"
	soon "$1" "test -b $DISK"
}

up_lio() {
	needs linux.uml targetcli iscsiadm
	export UML_MEM=1536M
	up_hypervisors --guests -n 4 --links 2
	await_boot delta
	cat >"$D/target" <<-EOF
	/backstores/block create data /dev/mapper/lun
	/iscsi create $IQN:array
	cd /iscsi/$IQN:array/tpg1
	luns/ create /backstores/block/data
	acls/ create $IQN:alpha
	acls/ create $IQN:beta
	acls/ create $IQN:gamma
	exit
	EOF
	must delta "modprobe -a dm-mod target_core_iblock iscsi_target_mod &&
	    mkdir -p /etc/rtslib-fb-target/pr && export DM_DISABLE_UDEV=1 HOME=/root &&
	    dmsetup create lun --table '0 $((512 * 2048)) linear /dev/ubdb 0' &&
	    targetcli <$D/target"
	log_in "$NODES"
}

# fail_over link|power
fail_over() {
	victim=$holder
	step "$victim loses its $1"
	soon gamma 'clustershell --json service web | jq -en "inputs.data[0].spares != \"\""'
	qemu=$(on "$victim" 'pgrep qemu-system')
	if [ "$1" = power ]; then cut_power "$victim"; else "$L" cut "$victim" 0; fi
	soon gamma "clustershell service web | grep running | grep -vE 'running +$victim'"
	is_writing gamma web $((boots + 1))
	find_holder web
	if [ "$1" = power ]; then
		power_on "$victim"
		log_in "$victim"
	else
		is_killed "$victim"
		"$L" heal "$victim" 0
	fi
}

up_lio
write_cluster
start_cluster 20s
add_guests web
must gamma 'clustershell service web stop'
edit_config '/web:/s/}/, failover: reservation, nodes: [alpha, beta]}/'
must gamma 'clustershell service web start'
is_writing gamma web 2
find_holder web
for loss in link link link link link link link link power power; do
	fail_over $loss
done
echo "10 failovers, $ticks writes, $stale stale"
