#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves clusterd-job@.service with the examples of clusterd-admin(7), and the units
# of lvmlockd.  FAILOVERS is the number of power losses and standbys.
# shellcheck disable=SC2016 # scripts for the nodes

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/machines.sh"

begin() {
	up_machines "units-$1" -n 3 --size 1024 --detect wan
	sed -i 's|mount: /srv/data|&, auto: true|' "$D/cluster.yaml"
	install_product
	must_all 'systemctl enable --now clusterd'
	must_all 'clustershell wait fs data'
}

# install_job NAME TEXT-OF-SCRIPT TEXT-OF-DROP-IN
install_job() {
	quote_manual clusterd-admin.7 "$2" >"$D/script"
	quote_manual clusterd-admin.7 "$3" >"$D/drop-in"
	must_all "install -D $D/script /etc/cluster/jobs/$1 &&
	    install -Dm 644 $D/drop-in /etc/systemd/system/clusterd-job@$1.service.d/job.conf"
}

# find_holder NODE COUNT: waits until one node runs the job, and that many wait.
find_holder() {
	soon "$1" "clustershell --json jobs | jq -enr 'inputs.data[] | select(.node and
	    (.waiting | split(\" \") | length) == $2) | .node' >$D/holder"
	holder=$(cat "$D/holder")
}

# Each server's processes have a lock on a file of the host, so a second one shows.
watch_servers() {
	install -m 666 /dev/null "$D/alive"
	install -m 666 /dev/null "$D/twice"
	must_all "sed -i '1a exec 8<$D/alive; flock -n 8 || hostname >>$D/twice' /etc/cluster/jobs/$1"
}

# Inserts rows until the server ends, and records those that were committed.
insert_rows() {
	rows=$(wc -l <"$D/rows")
	soon "$holder" "$SQL -c 'create table if not exists t(id uuid default gen_random_uuid())'"
	must "$holder" "{ yes 'insert into t default values returning id; \\! sleep 0.02' |
	    $SQL >>$D/rows; } >/dev/null 2>&1 </dev/null &"
	soon "$holder" "[ \$(wc -l <$D/rows) -gt $((rows + 10)) ]"
}

atf_test_case postgres cleanup
postgres_head() { needs 3000 make systemctl; }
postgres_body() {
	begin postgres
	add_package postgresql
	bin=$(on alpha 'ls -d /usr/lib/postgresql/*/bin | tail -n 1')
	SQL="runuser -u postgres -- env -C / $bin/psql -qAt -v ON_ERROR_STOP=1"
	must_all 'id postgres || useradd --system --user-group postgres
	    echo d /run/postgresql 2775 postgres postgres >/etc/tmpfiles.d/socket.conf &&
	    systemd-tmpfiles --create socket.conf'
	follow_manual alpha clusterd-admin.7 initdb
	install_job db 'bin/postgres -D' User=postgres
	watch_servers db
	for node in alpha beta gamma; do
		follow_manual $node clusterd-admin.7 'enable --now clusterd-job@db'
	done
	: >"$D/rows"
	for round in $(seq "${FAILOVERS:-2}"); do
		find_holder alpha 2
		victim=$holder other=$(other_than "$holder")
		insert_rows
		must "$victim" 'systemctl status clusterd-job@db | grep "Status: .running on this node"'
		must "$other" 'systemctl status clusterd-job@db | grep "Status: .waiting"'
		if [ $((round % 2)) = 0 ]; then
			lab kill "$victim"
			soon "$other" "clustershell nodes | grep '$victim .*fenced'"
			find_holder "$other" 1
			lab on "$victim"
		else
			must "$other" "clustershell node $victim standby"
			soon "$victim" 'journalctl -n 30 -u clusterd-job@db | grep "system is shut down"'
			find_holder "$other" 1
			must "$other" "clustershell node $victim resume"
		fi
	done
	find_holder alpha 2
	soon "$holder" "$SQL -c 'select id from t' >$D/found"
	atf_check -s exit:1 grep -vxFf "$D/found" "$D/rows"
	must "$holder" 'systemctl stop clusterd-job@db && ! pgrep -x postgres &&
	    ! systemctl is-failed clusterd-job@db'
	find_holder alpha 1
	atf_check -o empty cat "$D/twice"
	echo "$round failovers, $(wc -l <"$D/rows") committed rows"
}
postgres_cleanup() { cleanup; }

atf_test_case guest cleanup
guest_head() { needs 3000 make systemctl; }
guest_body() {
	command -v qemu-system-x86_64 || atf_skip "needs qemu"
	begin guest
	must alpha 'truncate -s 8M /srv/data/web.img'
	install_job web system_powerdown signal-main
	watch_servers web
	# The empty disk has no system that would obey the power button.
	must_all 'sed -i s/5m/2s/ /etc/systemd/system/clusterd-job@web.service.d/job.conf &&
	    systemctl start clusterd-job@web'
	find_holder alpha 2
	soon "$holder" 'echo info status | socat - /run/web.monitor | grep running'
	must alpha "clustershell node $holder standby"
	soon "$holder" 'journalctl -u clusterd-job@web | grep "the job was killed"'
	find_holder alpha 1
	soon "$holder" 'echo info status | socat - /run/web.monitor | grep running'
	atf_check -o empty cat "$D/twice"

	# A program that cannot start leaves no lock, and its unit pauses.
	must alpha 'clustershell -c "node alpha resume"; systemctl start clusterd-job@none'
	soon alpha 'journalctl -u clusterd-job@none | grep "jobs/none cannot be started" &&
	    systemctl status clusterd-job@none | grep auto-restart &&
	    clustershell lock --try none -- true'
}
guest_cleanup() { cleanup; }

atf_test_case lvm cleanup
lvm_head() { needs 3000 make systemctl; }
lvm_body() {
	command -v lvmlockd || atf_skip "needs lvmlockd"
	up_machines units-lvm -n 3 --detect wan --fencing manual
	sed -i '/^filesystems:/,$d' "$D/cluster.yaml"
	install_product
	disk=$(cat "$D/loop")
	# The nodes share the host's kernel, so LVM takes its locks but maps no device.
	cat >"$D/lvm.conf" <<-EOF
	global { use_lvmlockd = 1 activation = 0 }
	devices { global_filter = [ "a|^$disk\$|", "r|.*|" ] use_devicesfile = 0 obtain_device_list_from_udev = 0 }
	EOF
	must_all "cp $D/lvm.conf /etc/lvm"
	must beta 'systemctl start clusterd'
	must gamma 'systemctl start clusterd'
	follow_manual alpha clusterd-libdlm.8 'enable --now clusterd-lvmlockd'
	must alpha "clustershell wait quorum && systemctl start lvmlocks && wipefs -aq $disk &&
	    vgcreate -y --shared vg0 $disk && lvcreate -an -Zn -l 1 -n lv vg0"
	on alpha 'lvchange -aey vg0/lv' || :
	must alpha 'clustershell locks lvm_vg0 | grep " EX .* yes"'
	# A job ends while its volume group is still started.
	cat >"$D/job" <<-EOF
	trap 'lvmlockctl -i >$D/at-term; exit' TERM
	touch $D/runs
	while sleep 0.1; do :; done
	EOF
	must alpha "systemd-run clustershell lock job -- sh $D/job"
	soon alpha "test -e $D/runs"
	must alpha 'systemctl stop clusterd && ! systemctl is-active clusterd clusterd-lvmlockd &&
	    ! journalctl | grep "killing process"'
	atf_check -o ignore grep '^LS dlm lvm_vg0' "$D/at-term"
	must alpha 'systemctl start clusterd'
	soon alpha 'lvmlockctl -i | grep "^LS dlm lvm_vg0" && vgs vg0'

	# These stops bypass systemd.  No restart of lvmlockd may bring the daemon back.
	for stop in 'clustershell --yes node alpha leave' 'pkill -o -x clusterd'; do
		must alpha "$stop"
		soon alpha '! pgrep -x "clusterd|lvmlockd" && systemctl list-jobs | grep "No jobs" &&
		    ! systemctl is-active clusterd clusterd-lvmlockd | grep activating'
		must alpha 'systemctl start clusterd'
		soon alpha 'lvmlockctl -i | grep "^LS dlm lvm_vg0" && vgs vg0'
		on alpha 'lvchange -aey vg0/lv' || :
	done
	must alpha 'systemctl stop clusterd'
	follow_manual alpha clusterd-migration.7 'locktype none'
	must alpha 'vgs --noheadings -o vg_attr vg0 | grep "wz--n-"'
}
lvm_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case postgres
	atf_add_test_case guest
	atf_add_test_case lvm
}
