# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Three whole machines with libvirt, sshd and the lab's power switch.  Their
# settings survive a power loss.  Source it after platform.sh or common.sh.

NODES="alpha beta gamma"

await_boot() {
	soon "$1" 'systemctl is-system-running | grep -E "running|degraded"'
}

# up_hypervisors [OPTION...]: the options are those of "lab up".
up_hypervisors() {
	needs libvirtd virsh qemu-img qemu-system-x86_64 sshd /lib/systemd/systemd
	lab_up --root / --size 512 "$@"
	ssh-keygen -q -t ed25519 -N '' -f "$D/login" || fail "ssh-keygen failed"
	ssh-keygen -q -t ed25519 -N '' -f "$D/host" || fail "ssh-keygen failed"
	# libvirt makes a scope only if the kernel lists a controller.
	cat >"$D/mock-controllers" <<-EOF
	echo 'cgroup_controllers = []' >>/etc/libvirt/qemu.conf
	echo misc >/etc/controllers
	printf '%s\n' '[Unit]' 'Before=libvirtd.service clusterd.service' \
	    '[Install]' WantedBy=multi-user.target '[Service]' Type=oneshot \
	    'ExecStart=mount --bind /etc/controllers /sys/fs/cgroup/cgroup.controllers' \
	    >/etc/systemd/system/controllers.service
	systemctl -q enable --now controllers
	EOF
	cat >"$D/prepare" <<-EOF
	printf '%s\n' '127.0.0.1 localhost' '10.99.0.1 alpha' '10.99.0.2 beta' \
	    '10.99.0.3 gamma' >/etc/hosts
	rm -rf /root/.ssh /root/.bashrc /etc/ssh/ssh_host_*
	install -D -m 600 $D/login /root/.ssh/id_ed25519
	cp $D/login.pub /root/.ssh/authorized_keys
	cp -p $D/host /etc/ssh/ssh_host_ed25519_key
	echo "alpha,beta,gamma $(cat "$D/host.pub")" >/root/.ssh/known_hosts
	echo 'UsePAM no' >/etc/ssh/sshd_config.d/lab.conf
	# The nodes share the host's SMBIOS UUID.
	echo 'host_uuid_source = "machine-id"' >>/etc/libvirt/libvirtd.conf
	# libvirt would examine each emulator.
	find /usr/bin -name 'qemu-system-*' ! -name '*x86_64' -delete
	[ -e $D/guests ] || sh -e $D/mock-controllers
	systemctl -q enable --now ssh libvirtd libvirt-guests
	EOF
	await_boot "$NODES"
	must "$NODES" "sh -e $D/prepare"
}

# start_cluster [FAILURE-TIMEOUT]: its mails go to $D/mail.  The files of $D/patch
# replace those of the product.
start_cluster() {
	cp -r "$O/recipes/product" "$D/new" || fail "run make check-recipes"
	[ ! -d "$D/patch" ] || cp -r "$D/patch/usr" "$D/new"
	sed -i -e 's|mount: /srv/data|&, auto: true|' \
	    -e "s/detect: wan/failure_timeout: ${1:-5s}/" "$D/cluster.yaml"
	echo 'alerts: {mail: ops@example.org}' >>"$D/cluster.yaml"
	printf '#!/bin/sh\ncat >>%s\n' "$D/mail" >"$D/sendmail"
	install -m 666 /dev/null "$D/mail"
	[ ! -e "$D/guests" ] || sed -i "s|$D/volume|/dev/ubdb|" "$D/cluster.yaml"
	must "$NODES" "{ [ ! -d /srv/data ] || rmdir /srv/data; } && cp -r $D/new/usr / &&
	    mkdir -p /etc/cluster && cp -p $D/cluster.yaml $D/key /etc/cluster &&
	    systemd-sysusers && systemctl daemon-reload"
	must "$NODES" "install $D/sendmail /usr/sbin"
	share_secret "$NODES"
	! grep -q witness "$D/cluster.yaml" || "$L" witness start
	must "$NODES" 'systemctl -q enable --now clusterd'
	must "$NODES" 'clustershell wait fs data 120'
}

make_sector() {
	as --32 -o "$D/sector.o" "$SRC/regress/recipes/counter.s" &&
	    objcopy -O binary -j .text "$D/sector.o" "$D/sector" ||
	    skip "the guest needs an assembler for x86"
	truncate -s 1M "$D/sector"
}

# make_guest NAME: writes its image and XML to /srv/data/NAME.  Its memory has
# 48 MiB of random data, so a copy at 1 MiB/s leaves time for a fault.  FORMAT and
# DEVICES change the guest.
make_guest() {
	[ -e "$D/sector" ] || make_sector
	[ -e "$D/random" ] || head -c 48M /dev/urandom >"$D/random"
	cat >"$D/xml" <<-EOF
	<domain type='qemu' xmlns:q='http://libvirt.org/schemas/domain/qemu/1.0'>
	<name>$1</name><uuid>$(cat /proc/sys/kernel/random/uuid)</uuid>
	<memory unit='MiB'>64</memory><features><acpi/></features>
	<os><type arch='x86_64' machine='pc'>hvm</type></os>
	<devices><controller type='usb' model='none'/><memballoon model='none'/>
	<disk type='file'><driver type='${FORMAT:-raw}' cache='none'/>
	<source file='/srv/data/$1/disk'/><target dev='vda'/></disk>${DEVICES:-}</devices>
	<q:commandline><q:arg value='-device'/>
	<q:arg value='loader,file=$D/random,addr=0x200000,force-raw=on'/></q:commandline>
	</domain>
	EOF
	must alpha "mkdir -p /srv/data/$1 && umask 077 &&
	    qemu-img convert -S 0 -O ${FORMAT:-raw} $D/sector /srv/data/$1/disk &&
	    cp $D/xml /srv/data/$1 && sync /srv/data/$1/*"
}

# make_initrd LINUX MODULE... <INIT: writes $D/vmlinuz and $D/initrd, from a folder of
# on-kernel and the files in $D/rd.  The names in /modules sort in the order of loading.
make_initrd() {
	_linux=$1
	shift
	mkdir -p "$D/rd/modules" "$D/rd/dev"
	cat >"$D/rd/init" && chmod 755 "$D/rd/init" && cp "$(command -v busybox)" "$D/rd"
	modprobe -d "$_linux" -S "$(ls "$_linux/lib/modules")" -a --show-depends "$@" >"$D/modules" ||
	    fail "$_linux lacks a module: remove that folder"
	awk '$1 == "insmod" && !seen[$2]++ { print 100 + NR, $2 }' "$D/modules" |
	    while read -r _number _file; do
		cp "$_file" "$D/rd/modules/$_number-${_file##*/}"
	done
	(cd "$D/rd" && find . | busybox cpio -o -H newc) >"$D/initrd"
	cp "$_linux/vmlinuz" "$D"
}

# print_reader GUEST BYTES: a command that prints its counters, from IMAGE.
print_reader() {
	echo "qemu-img dd -U if=/srv/data/$1/${IMAGE:-disk} of=/run/sectors count=2 &&
	    od -An -tu4 -j512 -N$2 /run/sectors"
}

# read_disk NODE GUEST: sets the counters of counter.s, and applies its oracle.
read_disk() {
	on "$1" "$(print_reader "$2" 16)" >"$D/counters" ||
	    fail "$1 cannot read the disk of $2"
	read -r ticks boots shutdowns stale <"$D/counters"
	[ "$stale" = 0 ] || fail "$2 has run twice, or with memory older than its disk"
}

# is_writing NODE GUEST BOOTS: the guest writes, and has booted that often.
is_writing() {
	read_disk "$1" "$2"
	soon "$1" "[ \$($(print_reader "$2" 4)) -gt $((ticks + 1)) ]"
	read_disk "$1" "$2"
	[ "$boots" = "$3" ] || fail "$2 has booted $boots times, and not $3"
}

# edit_config SCRIPT: of sed.
edit_config() {
	must gamma "sed -i '$1' /etc/cluster/cluster.yaml && clustershell reload"
}

add_guests() {
	echo services: >"$D/entries"
	for _guest; do
		make_guest "$_guest"
		echo "  $_guest: {guest: /srv/data/$_guest/xml, volumes: [data]}" >>"$D/entries"
	done
	edit_config "\$r $D/entries"
	for _guest; do
		is_writing gamma "$_guest" 1
	done
}

# find_holder GUEST: waits until it runs, and sets holder.
find_holder() {
	soon gamma "clustershell --json service $1 |
	    jq -enr 'inputs.data[0] | select(.state == \"running\") | .node'"
	holder=$(cat "$D/said")
}

# Just after a reload, a node is silent, and its old report still names it a spare.
has_spares() {
	soon gamma "clustershell --json service $1 |
	    jq -en 'inputs.data[0] | .state == \"running\" and .silent == \"\" and
	    (.spares / \" \" | length) == $(echo "$NODES" | wc -w) - 1'"
}

# Without the cut, the host's kernel would close the node's connections.
cut_power() {
	"$L" cut "$1" && "$L" kill "$1" || fail "cannot switch off $1"
}

power_on() {
	ip netns exec "cl-$LAB-$1" nft flush ruleset
	"$L" heal "$1"
	"$L" on "$1" || fail "$1 does not boot"
	await_boot "$1"
}

# The mail about the end of an earlier condition may take a minute.
await_last_mail() {
	touch "$D/mail"
	PATIENCE=300 POLL=5 soon gamma "find $D/mail ! -newermt '-70 seconds' | grep ."
	: >"$D/mail"
}
