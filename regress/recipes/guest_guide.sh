#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The guide leads from virt-install to a guest that migrates and fails over, and
# through its backups, its restore and its snapshots.  A second guest takes the same
# steps with two disks, UEFI variables and a TPM.

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"

G=/srv/data/web XML=/srv/data/web.xml BACKUP=/var/backups/web TPMS=/var/lib/libvirt/swtpm

read_guide() {
	blocks "Run a virtual machine as a service" clusterd-admin.7
	for name in install logins import adopt entry reload; do
		take $name
	done
	grep -vxFf "$SRC/README.md" "$D/entry" && fail "README has another entry"
	blocks "Back up and restore a guest" clusterd-admin.7
	for name in guest-backup backup guest-restore restore; do
		take $name
	done
	blocks "Other work with guests" clusterd-admin.7
	take snapshot
	must "$NODES" "install $D/guest-backup $D/guest-restore /usr/local/sbin"
}

# print_command BLOCK NUMBER: with the folder of that number.
print_command() {
	sed "s/^gamma# //; s,web\\.1,web.$2," "$D/$1"
}

adopt_guest() {
	type_in adopt | tee "$D/adopted"
	grep -q "guest: $XML" "$D/adopted" || fail "adopt has printed no entry"
	must alpha "cat $D/entry >>/etc/cluster/cluster.yaml"
}

delete_guest() {
	must gamma 'clustershell service web stop'
	edit_config '/^services:/,$d'
	must gamma "rm -r $G $XML $XML.* $BACKUP.*"
}

move_to() {
	has_spares web
	must gamma "clustershell service web move $1"
}

run_plain_guest() {
	make_sector
	must alpha "cp $D/sector web.img"
	type_in import
	adopt_guest
	type_in reload
	soon gamma '! clustershell health | grep SERVICE_'
	is_writing gamma web 1
	type_in backup
	must gamma 'clustershell -c "service web stop; service web start"'
	move_to gamma
	is_writing gamma web 2
	# The backup has only the first boot.
	type_in restore
	move_to gamma
	is_writing gamma web 2
	type_in snapshot
	is_writing gamma web 3
	sed 's/snapshot -c/snapshot -a/' "$D/snapshot" >"$D/revert"
	type_in revert
	is_writing gamma web 3
	delete_guest
}

# The flash has SeaBIOS, which boots the counter.  Only this test writes the variables.
# The first disk has a base, which the XML names.
install_full_guest() {
	as --32 -o "$D/tpm.o" "$SRC/regress/recipes/tpm_counter.s" &&
	    objcopy -O binary -j .text "$D/tpm.o" "$D/tpm" || fail "tpm_counter.s does not assemble"
	truncate -s 1M "$D/tpm"
	head -c 4M /dev/urandom >"$D/data"
	head -c 128K /dev/urandom >"$D/vars"
	must alpha "mkdir $G && qemu-img convert -O qcow2 $D/tpm $G/base && cp $D/data $G/data &&
	    qemu-img create -f qcow2 -F qcow2 -b $G/base $G/disk &&
	    virt-install --name web --memory 64 --osinfo linux2020 --virt-type qemu --machine pc \
	    --import --disk $G/disk,format=qcow2,cache=none --disk $G/data,format=raw,cache=none \
	    --boot loader=/usr/share/seabios/bios-256k.bin,loader.readonly=yes,loader.type=pflash,nvram.template=$D/vars \
	    --tpm emulator,model=tpm-tis,version=2.0 --network none --graphics none --noautoconsole"
	is_writing alpha web 1
	must alpha 'virsh shutdown web'
	soon alpha 'virsh domstate web | grep "shut off"'
	adopt_guest
	# The stop of the first guest still applies to this name.
	must alpha 'clustershell -c "reload; service web start"'
	move_to gamma
	is_writing gamma web 2
	must gamma "sed -i \"s,<target dev='vda',<backingStore type='file'><format type='qcow2'/>\\n\
	    <source file='$G/base'/><backingStore/></backingStore>&,\" $XML && grep base $XML"
}

# write_disk NUMBER BYTE OFFSET LENGTH: through the guest's qemu.
write_disk() {
	must gamma "virsh -q qemu-monitor-command web --hmp \
	    'qemu-io -d /machine/peripheral/virtio-disk$1/virtio-backend \"write -q -P $2 $3 $4\"'"
}

# read_tpm BOOTS: sets stored, the number in the TPM.
read_tpm() {
	is_writing gamma web "$1"
	on gamma "$(print_reader web 32)" | tail -n 1 >"$D/counters"
	read -r stored keys lost errors <"$D/counters"
	[ "$keys $lost $errors" = "1 0 0" ] ||
	    fail "the TPM has had $keys keys, $lost lost writes and $errors errors"
}

print_sums() {
	on gamma "cksum $G/data $XML.nvram && tail -n 1 $XML"
}

# change_guest NUMBER: gives each part of the guest new contents, and leaves its TPM idle.
change_guest() {
	before=$(print_sums)
	write_disk 0 0 1026 1
	write_disk 1 "$1" "${1}k" 64k
	must gamma "echo $1 | dd of=$XML.nvram conv=notrunc status=none && echo '<!-- $1 -->' >>$XML"
	! print_sums | grep -xF "$before" || fail "a file is unchanged"
	is_writing gamma web "$2"
	write_disk 0 1 1026 1
	read_tpm "$2"
	soon gamma "[ \"\$(sed '1d; /^sum=/Q' $XML.tpm)\" = \
	    \"\$(base64 $TPMS/\$(virsh -q domuuid web)/tpm2/tpm2-00.permall)\" ]"
}

back_up() {
	step "backup $1"
	change_guest "$1" 2
	{ print_sums && echo "$stored"; } >"$D/expected.$1"
	must gamma "$(print_command backup "$1")"
	must gamma "! find $BACKUP.$1 -type f -perm /077 | grep ."
}

# Each backup has two boots.
restore() {
	step "restore $1"
	must gamma "$(print_command restore "$1")"
	read_tpm 3
	{ print_sums && echo "$stored"; } | diff "$D/expected.$1" - || fail "the restored guest differs"
	must gamma "! grep base $XML"
	must gamma "qemu-img info -U $G/disk | grep 'format: qcow2' && stat -c %a $XML.tpm | grep -x 600"
	move_to gamma
}

# The last job is a completed migration, whose result must not count.
fail_backups() {
	step "backups that fail"
	refused gamma "$(print_command backup 1)" 'File exists'
	must gamma "mkdir $BACKUP.full && mount -t tmpfs -o size=3M full $BACKUP.full"
	# This tar gets space after libvirt has failed, so only the job's result can stop the script.
	printf '%s\n' '#!/bin/sh' 'while virsh domjobinfo web | grep Backup; do sleep 1; done' \
	    'rm -f vdb; exec /usr/bin/tar "$@"' >"$D/tar"
	must gamma "install -D $D/tar /root/mock/tar"
	refused gamma "PATH=/root/mock:\$PATH $(print_command backup full/new)" 'failed: .*Completed'
	refused gamma "$(print_command restore full/new)" 'failed: test -s disks'
	must gamma "umount $BACKUP.full && cp -p $XML /root/xml && sed -i 's,$G/data,$G/disk,' $XML"
	refused gamma "$(print_command backup other)" 'failed: grep'
	must gamma "cp /root/xml $XML"
	is_writing gamma web 2
}

run_full_guest() {
	back_up 1
	back_up 2
	move_to alpha
	move_to gamma
	fail_backups
	back_up 3
	change_guest 4 2
	restore 1
	restore 2
	must gamma "clustershell service web stop && rm $G/* $XML $XML.*"
	must "$NODES" "rm -rf $TPMS/*"
	restore 3
}

lose_node() {
	step "alpha takes the guest, and loses power"
	move_to alpha
	is_writing gamma web 3
	cut_power alpha
	soon gamma 'clustershell service web | grep -E "running +(beta|gamma)"'
	read_tpm 4
}

needs virt-install qemu-img swtpm_setup
up_hypervisors
start_cluster
must "$NODES" 'ip link add br0 up type bridge'
# In the lab only root can open a terminal, and the guest has a serial console.
must "$NODES" 'rm /dev/ptmx && mknod -m 666 /dev/ptmx c 5 2'
read_guide
# The nodes have no network, and already have the packages.
sed -i 's/apt install/dpkg-query -W/' "$D/install"
type_in install
type_in logins
run_plain_guest
install_full_guest
run_full_guest
lose_node
finish "guests of virt-install are adopted, migrate, are restored, and fail over"
