#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the examples of clusterd-admin(7) work as described, on full
# machines with systemd.  Every literal block is extracted from the page; an
# unused block fails the test.
#
# alpha reaches the machines with ssh.  The test copies files in place of scp, and
# Ansible connects through a script.  A daemon restart replaces a reboot.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/machines.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/sshd.sh"
NODES="alpha beta gamma"
CONF=/etc/cluster/cluster.yaml
ON_SECONDS=150

# blocks PAGE: writes each block to todo/HEADING.NUMBER.  The services and
# jobs have service_guide_test, job_units_test and recipes/servers.sh.  readme_test
# has the set-up, and make check-scsi the commands that need an array.
# mail_test has the alerts, and keep_test the restore, reinstallation and new array.
# recipes/guest_guide.sh has the tasks for guests, and address_test the new address.
blocks() {
	mkdir todo
	awk '
	/^\.S[hs] / { skip = / a service$|HAProxy$|by (hand|mail)$| Restore$|Keep a (service|job) running/ }
	/^\.Ss (Reinstall a node|Change a node.s address|Move a volume to|.* guests?$)/ { skip = 1 }
	/^\.Sh (REQUIREMENTS|WHEN PATHS)/ { skip = 1 }
	skip { next }
	/^\.S[hs] / { heading = substr($0, 5); sub(/^\\&/, "", heading); n = 0 }
	/^\.(Dl|D1) / { print >("todo/" heading ".one-line") }
	/^\.Ed/ || /^alpha# clusterd-reserve / { file = "" }
	file != "" && sub(/\\e$/, "") { printf "%s", $0 >file; next }
	file != "" { print >file }
	/^\.Bd/ { file = "todo/" heading "." (++n) }' "$1"
}

fail() {
	for _n in $(lab nodes); do
		on "$_n" 'journalctl -n 25 --no-pager; timeout 10 clustershell health'
	done
	atf_fail "$section: $1"
}

# must_each NODES COMMAND: runs on all NODES in parallel, and must succeed.  The
# node "admin" is the machine that runs the test.
must_each() {
	_pids=
	for _n in $1; do
		case $_n in
		admin) sh -c "$2" ;;
		*) on "$_n" "$2" ;;
		esac &
		_pids="$_pids $!"
	done
	for _p in $_pids; do
		wait "$_p" || fail "failed on $1: $2"
	done
}

soon_each() {
	for _n in $1; do
		eventually 60 on "$_n" "$2" || fail "never true on $_n: $2"
	done
}

# await_rows NODE COMMAND FILTER: waits until the answer's rows satisfy FILTER.
await_rows() {
	soon_each "$1" "clustershell --json -c '$2' | jq -en 'inputs | .data | $3'"
}

# The README's cluster has no fence device, and a busy machine may be late.
healthy() {
	await_rows "$NODES" health 'map(.code) - ["FENCE_NONE", "ENGINE_LATE"] == []'
}

# take: moves the section's next block to the file "block".
take() {
	set -- "todo/$section".*
	mv "$1" block || atf_fail "$section: the page has no further example"
}

# example [STATUS]: runs the next block.  Its first command must exit with
# STATUS.  A question gets $ANSWER, and the editor is sed with the script $EDIT.
example() {
	take
	: >said
	while read -r prompt line <&3; do
		case $prompt in
		each\#) who=$NODES ;;
		*[#$]) who=${prompt%?} ;;
		*) atf_fail "$section: no prompt before $prompt $line" ;;
		esac
		echo "$prompt $line"
		case $line in
		scp\ -rp\ *)
			to=${line##* } line=${line% *}
			must_each "$who" "mkdir $D/sent && cp ${line#scp } $D/sent"
			must_each "${to%:*}" "cp -rp $D/sent/. ${to#*:} && rm -r $D/sent"
			;;
		*config\ edit)
			printf '%s\n' 'see [a]pply' 'enter a' | python3 "$SRC/regress/rig/net/terminal.py" 100 \
			    "$L" sh "$who" -- sh -c "VISUAL='sed -i $EDIT' $line" >"$D/out.$who" ||
			    fail "$(cat "$D/out.$who")"
			;;
		*) must_each "$who" "echo ${ANSWER:-} | { $line; } >$D/out.\$(hostname) 2>&1; [ \$? = ${1:-0} ] ||
		    ! cat $D/out.\$(hostname)" ;;
		esac
		cat "$D"/out.* 2>/dev/null | tee -a said
		rm -f "$D"/out.*
		set --
	done 3<block
}

said() {
	tr -s ' \n' ' ' <said | grep -qE -- "$1" || fail "the example does not print: $1"
}

# equip NODES: gives new machines the software and the disk.
equip() {
	soon_each "$1" 'systemctl is-system-running | grep -E "running|degraded"'
	must_each "$1" "cp -r $D/new/usr / && rm -rf /etc/cluster /etc/iscsi /etc/nvme &&
	    mkdir /etc/cluster &&
	    mknod /dev/sdb b $(stat -c '0x%t 0x%T' "$disk") &&
	    mkdir -p /dev/disk/by-id && ln -s ../../sdb /dev/disk/by-id/wwn-0x5000c500a1b2c3d4 &&
	    cp $D/app.service /etc/systemd/system &&
	    systemd-sysusers && systemctl daemon-reload"
}

# machines: starts four machines with the software, the README's disk and
# addresses, and a firewall that is closed for UDP.
machines() {
	grep -q ' cgroup2 ' /proc/mounts || atf_skip "systemd needs control groups, version 2"
	up guide -n 4 --root / --no-fs
	truncate -s 256M "$D/disk.img"
	atf_check -o ignore mkfs.gfs2 -O -p lock_dlm -t demo:data -j 3 -J 8 -r 32 "$D/disk.img"
	disk=$(losetup --find --show "$D/disk.img") || atf_skip "no free loop device"
	atf_check -o ignore make -s -C "$SRC" O="$O" install DESTDIR="$D/new" prefix=/usr
	rm "$D/new/usr/sbin/fsck.gfs2" # the nodes have gfs2-utils
	add_sshd "$D/new"
	awk '/^```/ { on = /yaml/; next } on' "$SRC/README.md" >cluster.yaml
	# A shorter timeout saves time, but booting nodes pause the others.
	sed -i "s/failure_timeout: 5s/failure_timeout: 2s/" cluster.yaml
	(umask 077; head -c 32 /dev/urandom >key; head -c 32 /dev/urandom >reload.secret)
	cat >"$D/app.service" <<-EOF
	[Service]
	ExecStartPre=sh -c 'echo start >>/srv/data/app.%H'
	ExecStart=sh -c 'exec sleep 1000 >>/srv/data/app.%H'
	ExecStop=sh -c 'echo stop >>/srv/data/app.%H'
	[Install]
	WantedBy=multi-user.target
	EOF
	i=0
	for n in $NODES delta; do
		i=$((i + 1))
		ip -n "cl-$LAB-$n" addr add "10.0.0.$i/24" dev eth0
	done
	equip "$NODES delta"
	# shellcheck disable=SC2086 # a list
	start_sshd $NODES delta
	must_each "$NODES" "nft 'add table inet filter; add chain inet filter input {
	    type filter hook input priority 0; policy drop; meta l4proto tcp accept; }'"
	cp cluster.yaml "$D/cluster.yaml.first"
	tar -cf "$D/conf.tar" cluster.yaml key reload.secret
	must_each "$NODES" "tar -xf $D/conf.tar -C /etc/cluster && systemctl daemon-reload &&
	    systemctl enable --now clusterd"
}

mounted() {
	must_each "$1" 'clustershell wait fs data && touch /srv/data/here'
}

# app NODES WORDS: the service's file on the volume must end with WORDS.
app() {
	for n in $1; do
		soon alpha "paste -sd' ' /srv/data/app.$n | grep '$2\$'"
	done
}

firewall() {
	section="A node does not join"
	example
	said "beta .* down"
	must gamma 'head -c 32 /dev/urandom >/etc/cluster/key && systemctl restart clusterd'
	section="Open the firewall"
	example
	soon alpha 'clustershell links --wide | grep "gamma.* key [0-9]" &&
	    clustershell status | grep "gamma has sent with another key"'
	must gamma "tar -xf $D/conf.tar -C /etc/cluster key && systemctl restart clusterd"
	mounted "$NODES"
	healthy
}

configuration() {
	section="Change the configuration"
	EDIT=/failure_timeout/s/2s/3s/ example
	said "membership.failure_timeout.* failure_timeout: 3"
	soon_each "$NODES" "grep 'failure_timeout: 3s' $CONF"
	must alpha "echo 'log: {level: debug}' >>$CONF"
	must beta "echo 'transport: {dscp: 7}' >>$CONF"
	example
	said "log.level"
	soon_each "$NODES" "grep debug $CONF"
	section="An edit has no effect, or is gone"
	example 1
	said "dscp: 7"
	section="Change the configuration"
	example
	soon_each "$NODES" "! grep debug $CONF"

	# A byte order mark, CRLF and a missing last newline are no edit.
	must beta "cp $CONF /root/plain && sed -i '1s/^/\xef\xbb\xbf/; s/\$/\r/' $CONF &&
	    truncate -s -2 $CONF && clustershell reload --check | grep 'nothing in it has changed'"
	healthy
	must beta "cp /root/plain $CONF"
}

erased() {
	must_each "$1" '! pgrep -x clusterd && ! pgrep -x mount.gfs && ! systemctl is-enabled clusterd &&
	    ! find /etc/cluster /var/lib/clusterd -type f | grep . && ! systemctl cat srv-data.mount &&
	    mkdir -p /srv/data && touch /srv/data/local && rm /srv/data/local'
}

nodes() {
	section="Add a node"
	mv "todo/$section.2" "$D/line" || atf_fail "$section: the page has no entry for the node"
	must alpha "sed -i '/^  gamma:/r $D/line' $CONF"
	ANSWER="delta" example
	must delta 'test -e /srv/data/here && systemctl cat srv-data.mount'
	await_rows gamma nodes 'map(.state) == ["up", "up", "up", "up"]'

	section="Remove a node"
	ANSWER="delta" example
	await_rows gamma nodes 'length == 3'
	erased delta
	healthy
}

services() {
	section="Start units after the volume"
	take
	cp block "$D/volume.conf"
	must_each "$NODES" "install -D -m 644 -t /etc/systemd/system/app.service.d $D/volume.conf"
	example
	app "$NODES" start
	section="A unit waits for the volume"
	must beta 'systemctl stop clusterd && systemctl start --no-block app'
	example 69
	said "cannot reach clusterd.*app.service start waiting"
	must beta 'systemctl start clusterd'
	app beta "start stop start"
	section="Start units after the volume"
	example
	must gamma 'test -s /srv/data/log'
}

maintenance() {
	section="Take a node out for maintenance"
	must beta 'clustershell node beta standby 2>&1 | grep sleep && touch /srv/data/here'
	example
	must beta 'systemctl stop clusterd'
	NODES=alpha healthy
	must beta 'systemctl start clusterd && clustershell wait quorum'
	section="The mount point gives errors"
	must beta 'touch /srv/data/lost 2>&1 | grep -E "not permitted|is not connected"'
	example 124
	said "in standby; type: node beta resume"
	must beta 'clustershell wait fs /srv/data 2>&1 | grep "name of a volume"'
	section="Take a node out for maintenance"
	example
	app beta "start stop start stop start"
	healthy
}

upgrade() {
	section="Upgrade node by node"
	must beta 'cd /usr/sbin && cp clusterd new && echo >>new && mv new clusterd'
	await_rows alpha health 'any(.code == "RESTART_PENDING" and .subject == "beta")'
	example
	said "These units on beta stop and return: app.service"
	app beta "start stop start stop start stop start"
	example
	said "$("$O/sbin/clusterd" --version | sed 's/.*+//')"
	must alpha 'clustershell cluster upgrade | grep "All members run"'
	app beta "start stop start stop start stop start stop start"
	healthy
}

full_stop() {
	section="Stop and start the whole cluster"
	must gamma 'echo unsynced >/srv/data/last'
	example
	soon_each "$NODES" '! pgrep -x clusterd && ! pgrep -x mount.gfs'
	example
	must alpha 'grep unsynced /srv/data/last'
	app "$NODES" "stop start"
	await_rows alpha "fence history" 'length == 0'
}

manager() {
	section="Use Ansible or another configuration manager"
	cat >ssh <<-EOF
	#!/bin/sh
	shift \$((\$# - 2))
	exec $L sh "\$1" -- sh -c "\$2"
	EOF
	chmod +x ssh
	export ANSIBLE_SSH_EXECUTABLE="$PWD/ssh" ANSIBLE_SSH_TRANSFER_METHOD=piped \
	    ANSIBLE_PIPELINING=1 ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 LC_ALL=C.UTF-8
	take
	mv block site.yml
	sed -i "/^  gamma:/r $D/line" cluster.yaml
	example
	mounted delta
	await_rows gamma nodes 'map(.state) == ["up", "up", "up", "up"]'
	healthy

	section="Remove a dead node"
	must delta 'systemctl stop clusterd'
	ip -n "cl-$LAB-delta" addr del 10.0.0.4/24 dev eth0
	await_rows alpha 'node delta' '.[0].links_up == 0'
	ANSWER="delta" example
	said "keeps its secrets"
	healthy
	ip -n "cl-$LAB-delta" addr add 10.0.0.4/24 dev eth0
	must delta 'systemctl start clusterd'
	must alpha 'clustershell --yes cluster remove delta'
	erased delta
}

volume() {
	section="Grow a volume"
	truncate -s 384M "$D/disk.img"
	losetup -c "$disk"
	example
	soon gamma "[ \$(df -m --output=size /srv/data | tail -n 1) -gt 300 ]"

	section="Scrub a volume in use"
	example
	said "/srv/data: no damage"
	must alpha 'systemctl start gfs-scrub@srv-data.service'
	soon alpha 'journalctl -u gfs-scrub@srv-data | grep "/srv/data: no damage"'
	must alpha 'systemctl disable --now gfs-scrub@srv-data.timer'

	# The next section mounts the volume again, with this option.
	must alpha "sed -i 's/auto: true/&, options: quota=on/' $CONF && clustershell reload"

	section="Check a volume"
	example
	said "alpha: none beta: none gamma: none"
	must_each "$NODES" '! pgrep -x mount.gfs'
	example
	said "/dev/sdb: no damage"
	app "$NODES" "stop start"

	section="Limit the space of users"
	example
	said "user nobody 0 8192 10240 ok"
	must gamma "install -o nobody /dev/null /srv/data/big &&
	    setpriv --reuid=nobody fallocate -l 11M /srv/data/big 2>&1 | grep 'quota exceeded'"

	section="Back up a volume"
	example
	must alpha 'tar -xOf /var/backups/data.tar ./last | grep unsynced'
	example
	must alpha 'fsck.gfs2 -n /var/backups/data.img && rm /var/backups/data.img'
	must gamma 'echo synced >/srv/data/last && sync /srv/data/last'
	cp --sparse=always "$D/disk.img" "$D/snap.img"
	snap=$(losetup --find --show "$D/snap.img") || fail "no free loop device"
	must alpha "cp -a $snap /dev/sdc && echo later >/srv/data/last"
	example
	must alpha 'tar -xOf /var/backups/snap.tar ./last | grep -x synced'
}

troubles() {
	section="One program hangs"
	on gamma "exec flock /srv/data/db.lock sh -c ': >$D/has; exec sleep 1000'" &
	eventually 60 test -e "$D/has" || fail "gamma gets no lock"
	on beta "flock /srv/data/db.lock touch $D/got" &
	soon alpha 'clustershell why lock | grep "on gamma holds"'
	example
	said "on beta waits for /srv/data/db.lock.* on gamma holds"

	section="Programs hang after a node has failed"
	lab kill gamma
	NODES="alpha beta"
	await_rows alpha health 'any(.code == "FENCE_MANUAL")'
	[ ! -e "$D/got" ] || fail "beta has the lock before the fence"
	example
	said "fence confirm gamma"
	eventually 60 test -e "$D/got" || fail "beta still waits"

	section="Find the logs"
	example
	said "gamma.* clusterd\[[0-9]+\]: .*gamma: lost.* mount.gfs\[[0-9]+\]: "

	section="Ask for help"
	example
	must alpha 'tar -tf /var/tmp/clusterd-report-*.tar | grep beta'

	section="The daemon does not start"
	must_each "$NODES" 'systemctl stop app'
	must alpha 'clustershell --yes cluster stop'
	soon_each "$NODES" '! systemctl is-active clusterd'
	must beta "echo 'lgo: {}' >>$CONF && ! systemctl start clusterd"
	example 65
	said 'unknown key "lgo".*clusterd.service'
	must beta "sed -i /lgo/d $CONF"

	section="There is no quorum after a start"
	must_each "$NODES" 'systemctl start clusterd'
	await_rows alpha status '.[0] | .nodes_up == 2 and (.quorate | not)'
	example
	said gamma
	mounted "$NODES"
}

# gamma is off, and boots with an empty root disk and another machine id.
replacement() {
	section="Replace a dead node"
	example
	said gamma
	rm -r "$D/gamma/own/"* || fail "gamma's files stay"
	lab on gamma
	equip gamma
	serve_ssh gamma
	must alpha "tail -n 1 $D/known_hosts >>/root/.ssh/known_hosts"
	ANSWER="gamma" example
	NODES="alpha beta gamma"
	must gamma 'test -e /srv/data/db.lock'
	mounted "$NODES"
	healthy
}

removal() {
	# regress/systems/packages.sh runs the real updatedb.
	section="Keep updatedb off the volumes"
	must_each "$NODES" "echo 'PRUNEFS=\"nfs\"' >/etc/updatedb.conf"
	example
	must alpha ". /etc/updatedb.conf && findmnt -t \$(echo \$PRUNEFS | tr ' ' ,) /srv/data"

	section="Remove a volume"
	must alpha "sed -i '/^filesystems:/d; /^  data:/d' $CONF &&
	    clustershell reload 2>&1 | grep 'data is mounted'"
	example
	example
	for node in $NODES; do
		soon_each "$node" '! pgrep -x mount.gfs && ! systemctl cat srv-data.mount'
	done
	healthy
	must alpha 'fsck.gfs -n /dev/sdb'
}

# The volume returns, and the cluster shrinks to a pair with a witness.
end() {
	section="Give a pair a witness"
	must_each "$NODES" "printf '[Service]\nExecStart=sleep 1000\n' >/etc/systemd/system/idle.service &&
	    systemctl daemon-reload"
	must alpha "grep -A 1 ^filesystems: $D/cluster.yaml.first >>$CONF &&
	    echo 'services: {idle: {unit: idle, volumes: [data], nodes: [gamma, beta]}}' >>$CONF &&
	    clustershell reload"
	mounted "$NODES"
	must alpha 'clustershell wait service idle && clustershell service idle move gamma &&
	    clustershell service idle hold'
	must alpha 'clustershell --yes cluster remove gamma 2>&1 | grep "holds service idle"'
	must alpha 'clustershell service idle resume && clustershell --yes cluster remove gamma'
	soon beta 'systemctl is-active idle'
	erased gamma
	NODES="alpha beta"
	take
	cp block "$D/line"
	must alpha "cat $D/line >>$CONF"
	example
	await_rows "$NODES" quorum '.[0] | .votes == 3 and .device_voting'

	section="Take a cluster apart"
	must_each "$NODES" 'systemctl enable --now app'
	must beta 'echo unsynced >/srv/data/farewell'
	example
	example
	example
	erased "$NODES delta"
	example
	said farewell
	example
	must alpha 'clustershell --yes cluster create other /dev/disk/by-id/wwn-* alpha beta delta'
	mounted "$NODES delta"
}

atf_test_case examples cleanup
examples_head() { needs 900 mkfs.gfs2 /lib/systemd/systemd make nft ansible-playbook; }
examples_body() {
	section="Set-up"
	blocks "$SRC/man/clusterd-admin.7"
	machines
	for step in firewall configuration nodes services maintenance upgrade full_stop \
	    manager volume troubles replacement removal end; do
		echo "=== $(date +%T) $step"
		$step
	done
	[ -z "$(ls todo)" ] || atf_fail "examples that no step runs: $(ls -m -w 0 todo)"
}
examples_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case examples
}
