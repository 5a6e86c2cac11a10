#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `cluster create` refuses unfit hosts and disks without a change,
# continues after a failure, and formats a disk only once.
# readme_test has real ssh and systemd.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/common.sh"
require_host /dev/fuse /dev/loop-control
isolate_case "$@"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/hosts.sh"

atf_test_case refusals cleanup
refusals_head() { needs mkfs.ext2; }
refusals_body() {
	hosts alpha beta
	for host in -oProxyCommand=x 'a;b' '$(id)' 'beta=1 2' "$(printf 'a\nb')"; do
		ends 64 usage create alpha "$host"
	done
	ends 64 "cluster's name" "$CS" cluster create 'a: b' /run/disk alpha beta
	ends 64 '2 to 64 hosts' create alpha
	# shellcheck disable=SC2046 # more words than other commands may have
	refused 'host1: ssh has failed' create $(seq -f host%g 20)
	refused 'same /etc/machine-id' create alpha 10.0.0.1
	for file in iscsi/initiatorname.iscsi nvme/hostid; do
		for host in alpha beta; do
			must $host "mkdir /etc/${file%/*} && echo InitiatorName=a >/etc/$file"
		done
		refused "same .*/etc/$file" create alpha beta
		must beta "rm /etc/$file"
	done
	must beta 'mkdir /etc/cluster && echo other >/etc/cluster/key'
	refused 'beta belongs to a cluster' create alpha beta
	must beta 'rm /etc/cluster/key'
	must beta 'mkdir /var/lib/clusterd && : >/var/lib/clusterd/witness'
	refused 'beta is the witness of another cluster.*THE WITNESS in clusterd.8' create alpha beta
	must beta 'rm -r /var/lib/clusterd'
	sed -i '/"version=/s/"$/0"/' bin/clusterd-setup
	refused 'install the same version' create alpha beta
	# From here on, the hosts' build of the same sources has another number of commits.
	sed '/"version=/s/+[0-9]*/+9/' "$O/sbin/clusterd-setup" >bin/clusterd-setup
	mkdir tools && find /usr/bin/ -maxdepth 1 ! -name ssh ! -type d -exec ln -st tools {} +
	refused 'no ssh to reach alpha: install the OpenSSH client' \
	    env PATH="$W/tools" "$CS" cluster create demo /run/disk alpha beta

	atf_check -o ignore -e ignore mkswap "$(cat data.loop)"
	refused 'holds a signature .swap' create alpha beta
	erase
	scribble 8
	refused 'holds data of an unknown kind' create alpha beta
	erase
	inside beta 'exec 3</run/disk; echo $$ >/run/user; exec sleep 600' &
	eventually 60 inside beta 'grep -x sleep /proc/$(cat /run/user)/comm' || atf_fail "no user"
	refused 'beta: /run/disk is in use by sleep' create alpha beta
	must beta 'kill $(cat /run/user)'
	wait $! || :
	# The advice to erase the disk must not appear for a mounted one.
	atf_check -o ignore -e ignore mkfs.ext2 -q "$(cat data.loop)"
	must beta 'mkdir /run/old && mount -o ro /run/disk /run/old'
	refused 'beta: /run/disk is in use by /run/old' create alpha beta
	must beta 'umount /run/old'
	erase
	for host in alpha beta; do
		must $host "mount -t tmpfs none /sys/dev/block && cd /sys/dev/block &&
		    number=\$(cat /sys/block/$(basename "$(cat data.loop)")/dev) && mkdir -p \$number/holders &&
		    cd \$number && echo 0 >ro && echo 262144 >size && echo naa.$host >wwid"
	done
	refused 'different disks under the name /run/disk .the wwid' create alpha beta
	must beta 'cd /sys/dev/block/* && echo naa.alpha >wwid && : >holders/dm-1'
	refused 'beta: /run/disk is in use by dm-1' create alpha beta
	must beta 'rm /sys/dev/block/*/holders/dm-1 && mkdir /sys/dev/block/$(ls /sys/dev/block)/part1 &&
	    : >/sys/dev/block/$(ls /sys/dev/block)/part1/partition'
	refused 'beta: /run/disk is in use by the partition part1' create alpha beta
	must alpha 'umount /sys/dev/block'
	must beta 'umount /sys/dev/block'
	refused 'are on one disk' create alpha beta --quorum-disk "$(cat data.loop)"
	refused '10.0.0.9, UDP port 5600, cannot be used' create alpha=10.0.0.8 beta=10.0.0.9
	must beta 'ip route add blackhole 10.0.0.1'
	refused 'no datagram from 10.0.0.2 reaches 10.0.0.1' create alpha beta
	must beta 'ip route del blackhole 10.0.0.1'

	snapshot >before
	echo yes >answer
	ends 107 'ERASE /run/disk .128 MiB.*Whenever one host is down' \
	    "$CS" cluster create demo /run/disk alpha beta <answer
	said 'Checking the hosts and the disk.*failure_timeout: 5s fencing: manual.*Warning W052'
	snapshot | diff before - || atf_fail "something was changed without consent"

	# Only the random block tells these disks apart.
	new_disk other 128M
	must beta "ln -sf $(cat other.loop) /run/disk"
	ends 1 'beta: /run/disk lacks the block' create alpha beta
	atf_check cmp -n 1048576 data.img /dev/zero
	must beta "ln -sf $(cat data.loop) /run/disk"
	ends 1 'began with another disk' "$CS" --yes cluster create demo "$(cat other.loop)" alpha beta

	# The name leads to another disk after the checks.
	new_disk larger 129M
	echo "[ \$2 != format ] || nsenter -t $(cat alpha.pid) -m ln -sf $(cat larger.loop) /run/disk" >hook
	ends 1 'is not the disk of the plan' create alpha beta
	must alpha "ln -sf $(cat data.loop) /run/disk"
	# Data arrives after the checks.
	echo "[ \$2 != format ] || echo data | dd of=$(cat data.loop) conv=fsync" >hook
	ends 1 'now holds data of an unknown kind' create alpha beta
	erase
	# A second run begins while the first is about to format.
	echo "[ \$2 != format ] || { rm hook; echo 'beta draft' >breaks
	    $CS --yes cluster create demo /run/disk beta alpha; }" >hook
	ends 1 'another run has taken over' create alpha beta
	atf_check -s exit:1 test -s formats
}
refusals_cleanup() { clear_away; }

atf_test_case resumed cleanup
resumed_head() { needs; }
resumed_body() {
	hosts alpha beta
	new_disk quorum 2M
	# shellcheck disable=SC2016 # these characters must stay text
	odd='/run/a b;$(touch x)`*'\''"#,:\n'
	for host in alpha beta; do
		must $host "ln -s $(cat quorum.loop) /run/quorum"
		atf_check nsenter -t "$(cat $host.pid)" -m ln -s /run/disk "$odd"
	done
	set -- "$CS" --yes cluster create demo "$odd" --quorum-disk /run/quorum
	for point in 'beta draft' 'beta put' 'beta find' 'alpha format' 'alpha format after'; do
		echo "$point" >breaks
		ends 1 'run the same command again' "$@" alpha beta
		[ "$point" != 'beta put' ] || cp alpha/etc/cluster/key first.key
	done
	formats 1
	: >steps.log
	echo 'beta commit' >breaks
	ends 1 'holds the volume of the cluster demo already' "$@" beta alpha
	echo 'alpha start' >breaks
	ends 1 'run the same command again' "$@" beta alpha
	rm breaks
	ends 0 'quorum yes' "$@" beta alpha
	must alpha 'echo kept >/srv/data/file'
	ends 0 'quorum yes' "$@" alpha beta
	must beta 'grep kept /srv/data/file'
	atf_check -s exit:1 grep -E 'mark|clear|reserve|quorum|format|put' steps.log
	atf_check cmp first.key beta/etc/cluster/key
	atf_check -o inline:'644\n600\n600\n' stat -c %a beta/etc/cluster/cluster.yaml \
	    beta/etc/cluster/key beta/etc/cluster/reload.secret
	atf_check -s exit:1 grep -v -e ' -- [a-z]* clusterd-setup --host$' -e '^-O exit' ssh.log
	atf_check -s exit:1 grep -iE 'HostKey|KnownHosts' ssh.log

	# A cluster whose disk looks blank gets no new volume.
	new_disk other 128M
	for host in alpha beta; do
		must $host "ln -s $(cat other.loop) /run/other"
	done
	ends 1 'never formats a second time' "$CS" --yes cluster create demo /run/other alpha beta
	ends 1 'alpha belongs to a cluster' "$CS" --yes cluster create new /run/other alpha beta
	formats 1
}
resumed_cleanup() { clear_away; }

atf_test_case grown cleanup
grown_head() { needs; }
grown_body() {
	hosts alpha beta arbiter
	must beta 'ip route add prohibit 10.0.0.3'
	refused 'beta does not reach the witness at 10.0.0.3, TCP port 5601.*Open TCP port' \
	    create alpha beta --witness 10.0.0.3
	must beta 'ip route del prohibit 10.0.0.3'
	ends 0 'Start the witness on arbiter.*quorum yes' create alpha beta --witness 10.0.0.3
	atf_check test ! -e arbiter/etc/cluster/reload.secret
	must alpha 'echo kept >/srv/data/file && sync /srv/data/file'

	power_off alpha beta arbiter || atf_fail "a host stays on"
	WITNESS=-w boot arbiter
	boot alpha beta
	for host in alpha beta; do
		must $host 'clustershell wait fs data && grep kept /srv/data/file'
	done
}
grown_cleanup() { clear_away; }

# disk_queue_test proves the facts that the wrapper gives here.
atf_test_case impatient_disk cleanup
impatient_disk_head() { needs; }
impatient_disk_body() {
	hosts alpha beta gamma
	cat >bin/clustershell <<-EOF
	#!/bin/sh
	[ "\$3" = --queue ] && [ "\$(hostname -s)" != alpha ] || exec $CS "\$@"
	printf 'limit=it gives up\\nremedy=run: first; second\\n'
	EOF
	chmod +x bin/clustershell
	ends 0 'FS_NO_QUEUE: /run/disk on beta: it gives up.*host: first second' create alpha beta
	ends 0 'FS_NO_QUEUE: /run/disk on gamma: it gives up' add_on alpha --yes gamma
}
impatient_disk_cleanup() { clear_away; }

# planned STATUS TEXT WORD...: on alpha, without consent.
planned() {
	status=$1 text=$2
	shift 2
	ends "$status" "$text" cluster_on alpha create demo /run/disk "$@" </dev/null
}

atf_test_case addresses cleanup
addresses_head() { needs getent; }
addresses_body() {
	hosts alpha beta gamma
	# Debian's installer writes this line.
	must alpha 'echo 127.0.1.1 alpha.example.com alpha other-name >/etc/hosts'
	echo beta >beta.example.com.name
	echo gamma >gamma.example.com.name
	planned 107 'alpha: .id: 1, links: .10.0.0.1.*witness: "10.0.0.3"' \
	    alpha.example.com beta.example.com --witness gamma.example.com
	# ssh leads back to this machine.
	echo alpha >other-name.name
	echo 127.0.1.1 >alpha.address
	echo 10.0.0.1 >beta.source
	planned 107 'alpha: .id: 1, links: .10.0.0.1' other-name beta
	ends 1 'alpha: the ssh connection shows no address .* write other-name=ADDRESS' create other-name beta
	planned 1 'beta: gamma is no numeric address .* write beta=ADDRESS' alpha beta=gamma
	planned 1 'alpha and beta have an IPv4 and an IPv6 address' alpha beta=fd00::2

	must beta 'ip address add fd00::2/64 dev eth0 nodad'
	must alpha 'cd /proc/sys/net/ipv6/conf/eth0 && echo 0 >accept_dad && echo 2 >use_tempaddr &&
	    ip address add fd00::1/64 dev eth0 nodad &&
	    ip address add fd00::5/64 dev eth0 nodad mngtmpaddr valid_lft 3000 preferred_lft 3000'
	eventually 60 inside alpha 'ip -6 address show temporary | grep inet6' || atf_fail "no temporary address"
	inside alpha 'ip -6 -o address show temporary' | awk '{ sub("/.*", "", $4); print $4 }' >beta.source
	echo fd00::2 >beta.address
	planned 1 'alpha: fd00:.* is a temporary address.*write alpha=ADDRESS' alpha beta
	must alpha 'echo fd00::1 alpha >/etc/hosts'
	planned 107 'alpha: .id: 1, links: ."fd00::1"' alpha beta
	planned 107 'the address fd00::5 of alpha is leased' alpha=fd00::5 beta
}
addresses_cleanup() { clear_away; }

atf_test_case unstable_name cleanup
unstable_name_head() { needs; }
unstable_name_body() {
	hosts alpha beta
	own_devices alpha /dev/sdb && own_devices beta /dev/sdb || atf_fail "no devices"
	set -- cluster create demo /dev/sdb alpha beta
	printf '#!/bin/sh\n' >bin/clusterd-reserve && chmod +x bin/clusterd-reserve
	ends 107 'device: /dev/sdb.*Warning W107' "$CS" "$@" </dev/null
	rm bin/clusterd-reserve
	echo 'alpha format' >breaks
	ends 1 'device: "UUID=.*run the same command again' "$CS" --yes "$@"
	rm breaks
	ends 0 'quorum yes' "$CS" --yes "$@"
	must beta 'clustershell umount data && mv /dev/sdb /dev/sdc && clustershell mount data'
}
unstable_name_cleanup() { clear_away; }

atf_test_case users cleanup
users_head() { needs sudo setpriv; }
users_body() {
	hosts alpha beta gamma
	new_user alpha beta gamma || atf_fail "no user"
	chmod go+x . && touch no-root remote
	refused 'beta: ssh has failed: check "ssh root@beta"' cluster_on alpha create demo /run/disk alpha beta
	ends 64 "not a user's name" create -oProxyCommand=x@alpha beta --user -x
	ends 64 "not a user's name" create 'a b@alpha' beta
	must beta 'sed -i s/NOPASSWD:// /etc/sudoers'
	refused 'beta: sudo does not run clusterd-setup' create admin@alpha beta
	must beta 'sed -i "s/) /) NOPASSWD:/" /etc/sudoers'
	# The login shell sets the terminal's title.
	printf '\033]0;beta\007' >beta.noise
	: >callers.log
	AS='admin' ends 0 'alpha: .id: 1, links: .10.0.0.1.*beta: .id: 2, links: .10.0.0.2.*witness: "10.0.0.3".*quorum yes' \
	    cluster_on alpha create --yes demo /run/disk alpha admin@beta --witness gamma
	atf_check -o inline:'admin\n' sort -u callers.log
	# A step of an earlier run still holds beta.
	inside beta "flock /run/clusterd-setup.lock sh -c ': >/run/held
	    until grep -q \"waiting for a step\" $W/said; do sleep 0.1; done'" &
	eventually 60 inside beta test -e /run/held || atf_fail "no earlier step"
	ends 0 'beta: waiting for a step of an earlier run.*quorum yes' create --user admin alpha beta
}
users_cleanup() { clear_away; }

atf_test_case watchdog cleanup
watchdog_head() { needs python3; }
watchdog_body() {
	hosts alpha beta gamma
	# No daemon starts, so nothing opens a watchdog.
	printf '#!/bin/sh\necho "$*" >>%s/systemctl.log\n[ $1 != start ]\n' "$W" >bin/systemctl
	printf '#!/bin/sh\n' | tee bin/journalctl >bin/libvirtd
	chmod +x bin/*
	board alpha 0
	board beta 0
	board gamma 1
	refused 'two hosts need --witness' create alpha beta --watchdog
	refused 'gamma: /dev/watchdog cannot be disarmed' create alpha beta gamma --watchdog
	must gamma "echo 0 >/sys/class/watchdog/watchdog0/nowayout &&
	    echo RebootWatchdogSec=10min >/etc/systemd/system.conf"
	refused 'gamma: systemd feeds the watchdog' create alpha beta gamma --watchdog
	must gamma 'rm /etc/systemd/system.conf'
	mkdir managed
	must beta "ln -s $W/managed /etc/systemd/system.conf.d"
	ends 107 'fencing: manual.*--watchdog would use it' \
	    "$CS" cluster create demo /run/disk alpha beta gamma </dev/null
	said 'files, guests and other services wait for an operator.*No mount, service or guest ends'
	ends 107 'fail over after 70 to 74 s.*After 9 s without quorum.*through the witness' \
	    "$CS" cluster create demo /run/disk alpha beta --watchdog --witness gamma \
	    --failure-timeout 5s </dev/null
	atf_check ls managed
	atf_check test ! -e alpha/etc/systemd/system.conf.d
	ends 1 'The set-up is unfinished' python3 "$SRC/regress/rig/net/terminal.py" 100 \
	    "$CS" cluster create demo /run/disk alpha beta gamma <<-EOF
	see fail over, after about 262 s
	see After 30 s without quorum
	see a second link
	see Use the watchdogs
	enter y
	see mask sleep.target
	see files, guests and other services fail over after about 262 s
	see Type demo
	enter demo
	EOF
	atf_check -o match:'failure_timeout: 30s' -o match:' timeout: 60s' \
	    -o match:'gamma: ..watchdog..$' cat gamma/etc/cluster/cluster.yaml
	atf_check -o inline:'3\n' grep -c daemon-reexec systemctl.log
	must gamma 'clusterd -n'
}
watchdog_cleanup() { clear_away; }

atf_test_case trial cleanup
trial_head() { needs; }
trial_body() {
	hosts alpha beta
	# Another cluster has registered, and has not written yet.
	printf '#!/bin/sh\necho "the disk has the key 0x1" >&2; exit 3\n' >bin/clusterd-reserve
	chmod +x bin/clusterd-reserve
	refused 'has the key 0x1' create alpha beta --no-reservations
	printf '#!/bin/sh\nexit 124\n' >bin/clusterd-reserve
	refused 'does not answer' create alpha beta
	# Only the exit status counts: the message has the disk's name.
	printf '#!/bin/sh\necho "/dev/foreign: no reservations" >&2; exit 1\n' >bin/clusterd-reserve
	ends 107 'Use no reservations: alpha: /dev/foreign' "$CS" cluster create demo /run/disk alpha beta </dev/null
	printf '#!/bin/sh\necho "it forgets its keys" >&2; echo "on LIO, it waits" >&2\n' >bin/clusterd-reserve
	ends 107 'driver: reservation.*Warning: it forgets its keys.*On LIO, it waits.*volume recovers by itself' \
	    "$CS" cluster create demo /run/disk alpha beta </dev/null
	said 'files are free after about 10 s.*failover: reservation.*services wait for an operator'
	said 'One node fences the other.*--quorum-disk to avoid that.*HOST=ADDRESS,ADDRESS'
	# That advice is accepted.
	new_disk quorum 2M
	must alpha 'ip address add 10.1.0.1/24 dev eth0'
	must beta 'ip address add 10.1.0.2/24 dev eth0'
	ends 107 'No mount, service or guest ends.*are paused.*through the quorum disk' \
	    "$CS" cluster create demo /run/disk alpha=10.0.0.1,10.1.0.1 beta=10.0.0.2,10.1.0.2 \
	    --quorum-disk "$(cat quorum.loop)" </dev/null
	# This disk claims to have reservations, but accepts every write.
	printf '#!/bin/sh\n' >bin/clusterd-reserve
	ends 1 'two_node: true.*accepts a write from this host without its key' create alpha beta
	atf_check -s exit:1 test -s formats
	ends 0 'fencing: manual.*Clear this cluster.s old keys.*quorum yes' create alpha beta --no-reservations
	atf_check -s exit:1 grep two_node beta/etc/cluster/cluster.yaml
}
trial_cleanup() { clear_away; }

# in_guest SCRIPT
in_guest() {
	[ -n "${SCSI:-}" ] || atf_skip "a slow guest: make check-scsi has it"
	UML_TIMEOUT=1450 UML_PATHS="a b c" UML_DISK=128 UML_MEM=1G "$SRC/regress/interop/scsi" \
	    "sh $SRC/regress/interop/$1 $SRC $O" >out 2>err
	status=$?
	[ $status != 77 ] || atf_skip "$(cat err)"
	cat out err
	[ $status = 0 ] && grep -q ' done$' out || atf_fail "exit status $status"
}

atf_test_case scsi
scsi_head() { atf_set timeout 1500; }
scsi_body() { in_guest create_hosts; }

atf_test_case scsi_kept
scsi_kept_head() { atf_set timeout 1500; }
scsi_kept_body() { in_guest create_kept; }

atf_test_case scsi_late
scsi_late_head() { atf_set timeout 1500; }
scsi_late_body() { in_guest late_login; }

atf_init_test_cases() {
	atf_add_test_case refusals
	atf_add_test_case resumed
	atf_add_test_case grown
	atf_add_test_case impatient_disk
	atf_add_test_case addresses
	atf_add_test_case unstable_name
	atf_add_test_case users
	atf_add_test_case watchdog
	atf_add_test_case trial
	atf_add_test_case scsi
	atf_add_test_case scsi_kept
	atf_add_test_case scsi_late
}
