# shellcheck shell=sh disable=SC2016 # scripts for the machines
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The steps of make check-stock.  They type the commands of README and the manuals,
# with the changes of adapt(), and the client judges the result.

DISK=/dev/disk/by-id/wwn-0x60014050123456789abcdef012345678

# adapt: a filter, from the manuals' three hosts to this pair on Debian 13.
adapt() {
	sed -e 's/ beta gamma/ beta/; s/gamma/beta/g; s/ 10\.2\.0\.4;/;/' \
	    -e "s|/dev/disk/by-id/wwn-[0-9a-fx]*|$DISK|" \
	    -e 's/apt install/& -y/; /postgresql\|pg_conftool/s/15/17/' \
	    -e 's/--memory 2048/--memory 32/' \
	    -e 's/volumes: \[data\]/&, start_timeout: 10m/; s/wait \(service\|fs\) [a-z]*/& 900/'
}

# read_blocks HEADING [PAGE]: from the manual of the installed package.
read_blocks() {
	rm -rf todo
	adapt <"$DIR/builder/$(cat state/package)/man/${2:-clusterd-admin.7}" >page
	PAGE=page blocks "$1"
}

# print_readme PATTERN: the first such line.
print_readme() {
	grep -m 1 -- "$1" "$DIR/builder/$(cat state/package)/README.md" | adapt | grep . ||
	    echo "false README has no $1"
}

# The client.

# ask_database SQL
ask_database() {
	on_client env PGPASSWORD=example PGCONNECT_TIMEOUT=60 timeout "$PATIENCE" \
	    psql -X -qAt -h 10.0.0.50 -U postgres -c "$1"
}

await_database() {
	_deadline=$(($(date +%s) + PATIENCE))
	until ask_database 'select 1' >said 2>&1; do
		[ "$(date +%s)" -le "$_deadline" ] || fail "the database does not answer: $(cat said)"
		sleep "$POLL"
	done
}

commit_row() {
	ask_database 'insert into commits default values returning id' >>state/rows
}

# The database has each row that it has acknowledged, and accepts another.
judge_database() {
	await_database
	ask_database 'select id from commits order by id' >rows
	diff state/rows rows || fail "the database has other rows than it has acknowledged"
	commit_row
}

# read_guest NODE: sets the counters of counter.s and tpm_counter.s.
read_guest() {
	soon "$1" 'qemu-img dd -U bs=512 count=2 if=/srv/data/web/disk of=/run/sectors &&
	    od -An -tu4 -w32 -j512 -N32 /run/sectors'
	read -r ticks boots _ stale stored keys lost errors <said
	[ "$stale" = 0 ] || fail "the guest has found $stale stale sectors"
}

# await_write NODE: the guest has lost no write, and makes another.
await_write() {
	read_guest "$1"
	[ "$ticks" -ge "$(cat state/ticks)" ] || fail "the guest has lost writes"
	_first=$ticks _end=$(($(date +%s) + PATIENCE))
	until [ "$ticks" -gt "$_first" ]; do
		[ "$(date +%s)" -le "$_end" ] || fail "the guest does not write"
		sleep "$POLL"
		read_guest "$1"
	done
	echo "$ticks" >state/ticks
}

# judge_guest NODE BOOTS: the guest writes there, under AppArmor, and has lost no write.
judge_guest() {
	soon "$1" "clustershell service web | grep -E 'running +$1'"
	must "$1" 'grep "^libvirt-.*(enforce)" /proc/$(pgrep qemu-system)/attr/current'
	await_write "$1"
	[ "$boots" = "$2" ] || fail "the guest has booted $boots times, and not $2"
}

# judge_tpm NODE BOOTS: the guest has its first TPM with all writes, and swtpm is confined.
judge_tpm() {
	judge_guest "$1" "$2"
	step "$1: $boots boots, $stored writes to the TPM"
	# A power cut may fall between a write to the TPM and its record on the disk.
	[ "$keys $lost $errors" = '1 0 0' ] && [ "$stored" -ge "$ticks" ] ||
	    fail "the guest has seen $keys TPMs, $lost lost writes, $errors errors, and $stored of $ticks writes"
	must "$1" 'grep "^libvirt-.*(enforce)" /proc/$(pgrep -x swtpm)/attr/current'
}

# judge_apparmor NODES
judge_apparmor() {
	must "$1" 'journalctl -b >/run/journal && grep -q "apparmor=.STATUS.*libvirt-" /run/journal &&
	    ! grep "apparmor=.DENIED" /run/journal'
}

# move_service NAME NODE
move_service() {
	soon "$2" "clustershell wait service $1 900 &&
	    clustershell --json service $1 | grep -E '\"(node|spares)\": ?\"$2\"'"
	must "$2" "clustershell service $1 | grep -E 'running +$2' || clustershell service $1 move $2"
}

# Both nodes have the volume, the witness votes, and health has no error.
judge_cluster() {
	soon "$NODES" 'grep -x hello /srv/data/file && clustershell status | grep "votes 3 of 3"'
	soon alpha 'clustershell health; [ $? -le 1 ]'
	cat said
}

print_boot() {
	on "$1" 'cat /proc/sys/kernel/random/boot_id'
}

# The set-up.

boot_machines() {
	create_disks
	create_network
	for machine in $MACHINES; do
		power_on "$machine"
	done
	soon "$NODES witness" 'systemctl is-system-running --wait'
	# The witness needs neither server.
	must witness 'systemctl mask --now postgresql@17-main libvirtd libvirt-guests'
	must "$NODES" 'virsh capabilities >/dev/null'
}

log_in_to_array() {
	echo new >state/package
	read_blocks 'From a LUN to a running guest' clusterd-recipes.7
	sed -n '/^ACTION=="add"/,/^\.Ed/{/^\.Ed/!p}' "$DIR/builder/new/man/clusterd-admin.7" |
	    sed 's/\\e/\\/' >rule
	for node in $NODES; do
		run_ssh "$node" 'cat >/etc/udev/rules.d/99-iscsi-queue.rules' <rule
	done
	example
	take array
	take array
	example
	soon "$NODES" "test -b $DISK"
}

# install_package old|new
install_package() {
	echo "$1" >state/package
	for machine in $NODES witness; do
		(cd "$DIR/builder/$1" && tar -c build/deb/clusterd_*.deb) |
		    run_ssh "$machine" 'rm -rf build && tar -xm'
	done
	must "$NODES witness" "$(print_readme '^apt install')"
}

# create_cluster [OPTION]
create_cluster() {
	must alpha "$(print_readme '^clustershell cluster create' |
	    sed "s/ create/& --yes --witness witness=10.0.0.3 ${1:-}/")"
	must alpha "$(print_readme '^echo hello')"
	must alpha 'grep "driver: reservation" /etc/cluster/cluster.yaml &&
	    echo services: >>/etc/cluster/cluster.yaml'
}

add_entry() {
	take entry
	grep -vx services: entry | run_ssh alpha 'cat >>/etc/cluster/cluster.yaml'
}

add_database() {
	must alpha "runuser -u postgres -- psql -c \"alter role postgres password 'example';
	    create table commits (id serial)\""
	read_blocks 'Run PostgreSQL as a service'
	example
	add_entry
	example
	: >state/rows
	judge_database
}

add_guest() {
	read_blocks 'Run a virtual machine as a service'
	for _ in packages logins installation definition; do
		example
	done
	add_entry
	example
	echo 0 >state/ticks
	judge_guest beta 1
	judge_cluster
}

# The guest makes its keys before the adoption.  tpm_counter.s cannot run under KVM.
adopt_tpm_guest() {
	assemble_guest tpm_counter.s tpm.img
	run_ssh alpha 'cat >web.img' <tpm.img
	read_blocks 'Run a virtual machine as a service'
	# With the usual firmware each TPM command fails here, probably after a slow self-test.
	must alpha 'cp /usr/share/seabios/bios.bin /srv/data'
	options='--boot loader=/srv/data/bios.bin --tpm emulator,model=tpm-tis,version=2.0'
	sed -i "s|--import|& --virt-type qemu $options|" todo/*
	for _ in packages logins installation; do
		example
	done
	must alpha 'virsh start web'
	echo 0 >state/ticks
	await_write alpha
	must alpha 'virsh shutdown web'
	soon alpha 'virsh domstate web | grep "shut off"'
	example
	add_entry
	example
	judge_tpm beta 2
}

# The cluster's life.

# alpha keeps an older state of the TPM, which its boot must not take.  The guest stands
# still until the volume has its last write, since a power cut may lose a later one.
move_tpm_guest() {
	for node in alpha beta; do
		move_service web $node
		judge_tpm $node 2
	done
	judge_apparmor "$NODES"
	signal_guests STOP
	soon beta 'sed "1d; /^sum=/,\$d" /srv/data/web.xml.tpm | base64 -d |
	    cmp - /var/lib/libvirt/swtpm/*/tpm2/tpm2-00.permall && sync /srv/data/web.xml.tpm'
	step "beta loses its power"
	cut_power beta
	judge_tpm alpha 3
	judge_apparmor alpha
	power_on beta
	judge_cluster
}

# install_script NAME: from the next block.
install_script() {
	take script
	run_ssh beta "install /dev/stdin /usr/local/sbin/$1" <script
}

restore_guest() {
	read_blocks 'Back up and restore a guest'
	install_script guest-backup
	cp state/ticks saved
	example
	judge_guest beta 1
	must beta 'clustershell -c "service web stop; service web start"'
	move_service web beta
	judge_guest beta 2
	# The backup has only the first boot.
	install_script guest-restore
	example
	cp saved state/ticks
	move_service web beta
	judge_guest beta 2
}

reboot_node() {
	move_service db beta
	judge_database
	read_blocks 'Take a node out for maintenance'
	sed -i '/ app$/d' todo/*
	example
	before=$(print_boot beta)
	on beta 'systemctl reboot' || : # the connection may end first
	judge_database
	soon beta "! grep $before /proc/sys/kernel/random/boot_id && systemctl is-system-running --wait"
	example
	judge_guest alpha 2
	judge_cluster
	must alpha '! journalctl -u clusterd | grep "beta is \(fenced\|cut off\)"'
}

# fail_guest_over BOOTS: before the power cut.  The database would wait for an operator.
fail_guest_over() {
	move_service db alpha
	move_service web beta
	judge_guest beta "$1"
	step "beta loses its power"
	cut_power beta
	judge_guest alpha $(($1 + 1))
	step "the guest writes on alpha"
	judge_database
	power_on beta
	judge_cluster
}

# No mount ends, a waiting commit succeeds, and the keys return.
reboot_array() {
	must "$NODES" 'pgrep -o -x mount.gfs >/run/mount.pid'
	cut_power array
	commit_row &
	soon "$NODES" 'iscsiadm -m session -P 1 | grep "Session State: FAILED"'
	power_on array
	wait $! || fail "a commit has failed while the array rebooted"
	soon alpha 'clustershell events | grep "all nodes have restored their keys"'
	judge_database
	judge_guest alpha 3
	judge_cluster
	must "$NODES" 'pgrep -x -F /run/mount.pid mount.gfs'
}

# The array boots 300 seconds after the nodes' first login.  By default, open-iscsi
# gives up after 120.  Root's ssh alone proves too little, since it ignores /run/nologin.
boot_cold() {
	judge_guest beta 1
	commit_row
	# shellcheck disable=SC2086 # several names
	cut_power $MACHINES
	step "the nodes boot"
	for machine in $NODES witness; do
		power_on "$machine"
	done
	for unit in systemd-user-sessions clusterd; do
		soon "$NODES" "systemctl is-active $unit"
	done
	step "users can log in, and clusterd runs"
	soon "$NODES" 'began=$(systemctl show -P ExecMainStartTimestampMonotonic open-iscsi) &&
	    [ "$began" -gt 0 ] && [ "$(cut -d . -f 1 /proc/uptime)" -gt $((began / 1000000 + 300)) ]'
	must "$NODES" "! test -e /run/nologin && ! test -e $DISK && clustershell status"
	step "the array boots"
	power_on array
	soon "$NODES" 'grep -x hello /srv/data/file'
	step "the volume is mounted"
	judge_database
	step "the database answers"
	move_service web alpha
	judge_guest alpha 2
	judge_cluster
}

upgrade_cluster() {
	install_package new
	must alpha 'clustershell health | grep RESTART_PENDING'
	read_blocks 'Upgrade node by node'
	example
	judge_database
	judge_guest beta 1
	judge_cluster
	! grep RESTART_PENDING said || fail "a node still runs the old programs"
}

add_failover_key() {
	must alpha "clustershell service web stop &&
	    sed -i '/^  web:/c\\$(print_readme '^  web:')' /etc/cluster/cluster.yaml &&
	    clustershell -c 'reload; service web start'"
	fail_guest_over 2
}

# beta's daemon hangs beside its database.  beta gets no link, since its return
# would end the fence too, and its console shows that the reset came first.
reset_by_watchdog() {
	move_service db beta
	judge_cluster
	judge_database
	before=$(print_boot beta)
	: >beta.console
	must beta 'pkill -STOP -x clusterd'
	on_client ip link set beta0 down
	step "beta hangs"
	judge_database
	step "the database answers on alpha"
	grep -a 'Loading, please wait' beta.console || fail "beta was not reset before the failover"
	must alpha 'clustershell events | grep "beta is fenced.*watchdog"'
	on_client ip link set beta0 up
	soon beta "! grep $before /proc/sys/kernel/random/boot_id"
	judge_cluster
}
