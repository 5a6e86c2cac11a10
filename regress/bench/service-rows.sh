# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The rows "service" and "move" of bench-pacemaker.sh, on whole machines.  The
# unit web.service and its address are a service of clusterd, or a group of
# pacemaker on corosync.  A client beside the switch measures each sample.

ADDRESS=10.99.0.50

# must NODES SCRIPT
must() {
	for _each in $1; do
		within 60 on "$_each" systemctl is-active basic.target
		on "$_each" "$2" >"$D/said" 2>&1 || die "$_each: $2: $(cat "$D/said")"
	done
}

# time_command ADDRESS COMMAND...: sets $answered and $ended, in ms, and $holder.
time_command() {
	nsenter --net="/run/netns/cl-$LAB-switch" python3 "$D/answers.py" "$@" \
	    >"$D/times" 2>"$D/said" || die "$(cat "$D/said")"
	read -r answered ended holder <"$D/times"
}

# up_machines [OPTION]: of the lab, for a disk.
up_machines() {
	"$L" up -n 3 --links 1 "${1:---no-fs}" --root / || exit 1
	ip -n "cl-$LAB-switch" address add 10.99.0.200/24 dev br0
	cp "$top/regress/bench/answers.py" "$D"
	printf '%s\n' '[Service]' "ExecStart=/usr/bin/python3 -IS $D/answers.py" >"$D/web.service"
	must "$NODES" "cp $D/web.service /etc/systemd/system"
}

# lose_holder ROW: cuts the power of $holder, which becomes $victim.
lose_holder() {
	victim=$holder
	time_command $ADDRESS "$L" kill "$victim"
	note "$1" "$answered"
}

# Before clusterd is installed, the unit has no guard.
time_restarts() {
	must alpha "systemctl start web"
	for _ in $(seq "$REPS"); do
		# systemd limits the number of starts.
		must alpha "systemctl reset-failed web"
		time_command 10.99.0.1 "$L" sh alpha -- systemctl restart web
		note restart.answered "$answered"
		note restart.ended "$ended"
	done
	must alpha "systemctl stop web"
}

# Prints the node of the service, if both other nodes can take it over.
find_holder() {
	on alpha clustershell --json service web |
	    jq -ern 'inputs.data[0] | select(.state == "running" and (.spares | test(" "))) | .node'
}

await_holder() {
	within 60 find_holder && holder=$(find_holder) ||
	    die "the service is not ready: $(on alpha clustershell why service web 2>&1)"
}

install_product() {
	make -s -C "$top" -o product O="$O" install DESTDIR="$D/root.d" prefix=/usr >"$D/said" 2>&1 ||
	    die "make install: $(cat "$D/said")"
	must "$NODES" "cp -r $D/root.d/usr / && rm -rf /etc/cluster /etc/iscsi /etc/nvme && systemd-sysusers"
}

# Adds the power switch and a service on the volume to the file of `cluster create`.
create_service() {
	install_product
	dd if=/dev/zero of="$D/volume" bs=1M count=1 conv=fsync status=none && mkdir "$D/bin" || exit 1
	cat >"$D/bin/ssh" <<-EOF
	#!/bin/sh
	while [ "\$1" != -- ]; do shift; done
	[ \$# = 2 ] || exec "$L" sh "\$2" -- clusterd-setup --host
	EOF
	chmod +x "$D/bin/ssh"
	PATH=$D/bin:$PATH "$O/bin/clustershell" --yes cluster create demo "$D/volume" \
	    alpha=10.99.0.1 beta=10.99.0.2 gamma=10.99.0.3 >"$D/said" 2>&1 || die "$(cat "$D/said")"
	sed -n '/^filesystems:/q; /^fencing:/,$p' "$D/cluster.yaml" >"$D/added"
	echo "services: {web: {unit: web, volumes: [data], address: $ADDRESS/24}}" >>"$D/added"
	must alpha "sed -i '/^fencing: manual/d' /etc/cluster/cluster.yaml &&
	    cat $D/added >>/etc/cluster/cluster.yaml && clustershell reload"
}

# start_service MEMBERSHIP: with that section of cluster.yaml.
start_service() {
	sed -i "/^filesystems:/,\$d; s/^membership: .*/membership: $1/" "$D/cluster.yaml"
	echo "services: {web: {unit: web, address: $ADDRESS/24}}" >>"$D/cluster.yaml"
	install_product
	must "$NODES" "mkdir /etc/cluster && cp -p $D/cluster.yaml $D/key /etc/cluster && systemctl enable clusterd"
	must "$NODES" "systemctl start clusterd"
}

time_moves() {
	for _ in $(seq "$REPS"); do
		await_holder
		target=$(other_than "$holder")
		time_command $ADDRESS "$L" sh alpha -- clustershell service web move "$target"
		[ "$holder" = "$target" ] || die "$holder answers after a move to $target"
		note move.answered "$answered"
		note move.ended "$ended"
	done
}

# time_service ROW
time_service() {
	for _ in $(seq "$REPS"); do
		[ -z "$victim" ] || "$L" on "$victim"
		await_holder
		lose_holder "$1"
	done
}

print_group() {
	cat <<-EOF
	<group id="service">
	<primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2">
	<instance_attributes id="a">$(pairs a ip=$ADDRESS cidr_netmask=24)</instance_attributes>
	</primitive>
	<primitive id="web" class="systemd" type="web"/>
	</group>
	EOF
}

# The victim is not the designated controller, so pacemaker needs no election.
time_group() {
	pacemaker_files "$(print_group)"
	write_corosync_conf
	for n in $NODES; do
		"$L" harmless "$n" || exit 1
	done
	must "$NODES" "cp $D/pcmk/sbin/* /usr/sbin && cp $D/pcmk/corosync.conf /etc/corosync &&
	    rm -f /var/lib/pacemaker/cib/* &&
	    install -o hacluster -m 600 $D/pcmk/cib.xml /var/lib/pacemaker/cib &&
	    systemctl enable pacemaker && systemctl start --no-block pacemaker"
	for _ in $(seq "$REPS"); do
		[ -z "$victim" ] || "$L" on "$victim"
		settle
		controller=$(on alpha crmadmin -qD) holder=$(on alpha crm_resource -QW -r web)
		if [ "$holder" = "$controller" ]; then
			holder=$(other_than "$controller")
			must alpha "crm_resource --move -r service -N $holder && crm_resource --wait &&
			    crm_resource --clear -r service"
			settle
		fi
		: >"$D/fenced"
		lose_holder service
		grep -qx "$victim" "$D/fenced" || die "pacemaker has not fenced $victim"
	done
}

measure_service() {
	victim=''
	case $stack in
	clusterd)
		up_machines
		! wants move || time_restarts
		start_service "{detect: normal}"
		! wants move || time_moves
		! wants service || time_service service
		;;
	*)
		wants service || return 0
		up_machines
		time_group
		;;
	esac
	"$L" down
	# For the comparison with the stack "token", and with the timeout of a new cluster.
	if [ "$stack" = clusterd ] && wants service; then
		victim=''
		up_machines
		start_service "{failure_timeout: 1s}"
		time_service service.1s
		"$L" down
		victim=''
		up_machines --own-mkfs
		create_service
		time_service service.created
		"$L" down
	fi
}
