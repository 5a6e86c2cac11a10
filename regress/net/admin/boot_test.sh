#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that no program can write below the mount point of an unmounted volume,
# that services start after the volume and stop before it, and that a volume is
# not remounted under a program that has lost its lock, whichever processes were
# killed.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

ON_SECONDS=90

must() {
	on "$@" || atf_fail "failed on $*"
}

must_not() {
	! on "$@" || atf_fail "succeeded on $*"
}

soon() {
	eventually 60 on "$@" || atf_fail "never succeeded on $*"
}

# says_of NODE COMMAND TEXT
says_of() {
	soon "$1" "$CS -c '$2' 2>&1 | tr -s ' \n' ' ' | grep -q '$3'"
}

# conf VOLUME: prints a two-node configuration with these volume settings.
conf() {
	cat <<-EOF
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [10.99.0.1, 10.99.1.1]}
	  beta: {id: 2, links: [10.99.0.2, 10.99.1.2]}
	membership: {detect: wan}
	fencing: manual
	filesystems:
	  data: {$1}
	EOF
}

# reloaded VOLUME: reloads both nodes with these volume settings.
reloaded() {
	for n in alpha beta; do
		conf "$1" >"$D/$n/cluster.yaml"
	done
	must alpha "$CS -c reload"
}

atf_test_case configured cleanup
configured_head() { needs 300 mkfs.gfs2 findmnt; }
configured_body() {
	named boot-conf
	conf "device: $D/volmue, mount: /srv/data, auto: true" >first
	up boot-conf -n 2 -f first --no-start
	for n in alpha beta; do
		cp first "$D/$n/cluster.yaml"
	done
	must alpha 'mkdir /srv/data/old'
	lab boot alpha
	says alpha "engine: in service"
	must_not alpha 'echo lost >/srv/data/file'
	must_not alpha 'echo lost >/srv/data/old/file'
	says_of alpha "wait fs data 1" "data is still not mounted: .*no quorum"
	lab boot beta
	says_of alpha "wait fs data 1" "volmue: No such file"

	reloaded "device: $D/volume, mount: /srv/data, auto: true"
	for n in alpha beta; do
		must $n "$CS -c 'wait fs data' && echo $n >>/srv/data/file"
	done
	says_of alpha health "FS_HIDDEN.*/srv/data hides files"
	must_not beta "$CS -c health | grep FS_HIDDEN"
	must alpha 'mount --bind /srv /mnt && rmdir /mnt/data/old && umount /mnt'
	soon alpha "! $CS -c health | grep FS_HIDDEN"

	for n in alpha beta; do
		must $n umount /srv/data
	done
	reloaded "device: $D/volume, mount: /srv/a/new/, auto: true, options: 'noexec,nodev'"
	must beta "$CS -c 'wait fs data' && grep alpha /srv/a/new/file"
	must beta 'findmnt -no OPTIONS /srv/a/new | grep nodev,noexec'

	# Changed options apply at the next mount, here after a restart.
	reloaded "device: $D/volume, mount: /srv/a/new/, auto: true, options: nosuid"
	must beta 'pkill -F /run/clusterd/clusterd.pid'
	soon beta '! pgrep -x clusterd'
	lab boot beta
	must beta "$CS -c 'wait fs data' && findmnt -no OPTIONS /srv/a/new | grep nosuid,relatime"

	# A symbolic link is followed only if root owns it.
	for n in alpha beta; do
		must $n 'umount /srv/a/new && mkdir /srv/real && ln -s /srv/real /srv/users &&
		    chown -h 1000 /srv/users && ln -s users /srv/roots && ln -s ../srv/real /srv/good'
	done
	reloaded "device: $D/volume, mount: /srv/roots/in, auto: true"
	says_of beta "wait fs data 1" "symbolic link that root does not own"
	must beta 'test ! -e /srv/real/in'
	reloaded "device: $D/volume, mount: /srv/good/in, auto: true"
	must beta "$CS -c 'wait fs data' && grep alpha /srv/real/in/file"
}
configured_cleanup() { cleanup; }

# holder CODE: a program on alpha holds a lock until released() kills it.
holder() {
	rm -f has
	on alpha "exec python3 -c '
import ctypes, fcntl, os, sys, time
fd = os.open(\"/srv/data/lock\", os.O_RDWR | os.O_CREAT)
$1
open(\"$PWD/has\", \"w\").write(str(os.getpid()))
time.sleep(300)'" &
	eventually 60 test -s has || atf_fail "no lock by $1"
}

# refused [DEVICE]: alpha cannot mount, and the error names the holder.
refused() {
	atf_check -s exit:32 -e match:"process $(cat has) still has a file open that was locked" \
	    "$L" sh alpha -- "$O/sbin/mount.gfs" -o comment=cluster.yaml \
	    "${1:-$D/volume}" /srv/data
}

released() {
	must alpha "kill $(cat has)"
	wait
	lab mount alpha || atf_fail "not mounted after the holder has ended"
}

# ended SIGNAL: sends the signal to all processes of the mount.
ended() {
	must alpha "pkill -$1 -x 'mount.gfs|gfs-teller|gfs-prober'"
	soon alpha '! pgrep -x mount.gfs'
}

atf_test_case locks cleanup
locks_head() { needs 300 mkfs.gfs2 python3; }
locks_body() {
	up boot-locks -n 2 --detect wan
	quorate
	# The mount fails if /run has no space for the list of locked files.
	must alpha 'mkdir -p /run/mount.gfs && mount -t tmpfs -o size=4k full /run/mount.gfs &&
	    echo >/run/mount.gfs/filler'
	atf_check -s exit:32 -e match:"free space in /run" \
	    "$L" sh alpha -- "$O/sbin/mount.gfs" "$D/volume" /srv/data
	must alpha 'umount /run/mount.gfs'
	lab mount alpha || atf_fail "not mounted"
	# An open file without a lock does not prevent the mount.
	on alpha 'exec 9>/srv/data/plain; exec sleep 300' >/dev/null 2>&1 &
	soon alpha 'test -e /srv/data/plain'
	ended KILL
	lab mount alpha || atf_fail "an open file without a lock keeps the volume away"
	must alpha 'pkill -f "^sleep 300"'

	holder 'fcntl.lockf(fd, fcntl.LOCK_EX)'
	ended KILL
	refused
	# The same disk under another device number.
	refused "$D/volume.img"
	must alpha 'umount -l /srv/data'
	refused
	released

	holder 'fcntl.flock(os.open("/srv/data", os.O_RDONLY), fcntl.LOCK_EX)'
	ended TERM
	refused
	released

	# The main thread has exited; a second thread remains.
	holder 'fcntl.flock(fd, fcntl.LOCK_EX)
import threading
threading.Thread(target=time.sleep, args=(300,)).start()
open("'"$PWD"'/has", "w").write(str(os.getpid()))
ctypes.CDLL(None).pthread_exit(None)'
	must alpha 'pkill -KILL -o -x mount.gfs'
	ended TERM
	refused
	released
}
locks_cleanup() { cleanup; }

# app NAME LINE: prints a service.  Its log is outside the volume, so that it
# also records failed writes.
app() {
	cat <<-EOF
	[Unit]
	$2
	[Service]
	Type=oneshot
	RemainAfterExit=yes
	ExecStart=sh -c 'echo start >>/srv/data/$1; echo $1 start \$\$? >>$D/diary'
	ExecStop=sh -c 'sleep 0.3; echo stop >>/srv/data/$1; echo $1 stop \$\$? >>$D/diary'
	EOF
}

diary() {
	atf_check -o inline:"$1\n" paste -sd, "$D/diary"
	: >"$D/diary"
}

atf_test_case units cleanup
units_head() { needs 600 mkfs.gfs2 flock make /lib/systemd/systemd; }
units_body() {
	grep -q ' cgroup2 ' /proc/mounts || atf_skip "systemd needs control groups, version 2"
	named boot-units
	conf "device: $D/volume, mount: /srv/data, auto: true" >first
	up boot-units -n 2 -f first --root /
	atf_check -o ignore make -s -C "$SRC" O="$O" install DESTDIR="$D/root.d" prefix=/usr
	app app RequiresMountsFor=/srv/data/deep >"$D/app.service"
	app late After=remote-fs.target | sed 's/sleep 0.3/sleep 1/' >"$D/late.service"
	printf '[Unit]\nDefaultDependencies=no\nRequires=shutdown.target\n' >"$D/end.target"
	for n in alpha beta; do
		soon $n 'systemctl is-system-running | grep -E "running|degraded"'
		# A directory of the overlay's lower layer may not accept the
		# immutable flag.
		must $n '[ ! -d /srv/data ] || rmdir /srv/data'
		must $n "cp -r $D/root.d/usr / && mkdir -p /etc/cluster &&
		    cp -p $D/cluster.yaml $D/key /etc/cluster &&
		    cp $D/*.service $D/end.target /etc/systemd/system && systemctl daemon-reload"
	done
	# As during a boot, before the daemon starts.
	must alpha 'systemctl start sysinit.target && test -d /srv/data'
	must_not alpha 'echo lost >/srv/data/file'

	must alpha 'systemctl start --no-block app && systemctl start clusterd remote-fs.target'
	says_of alpha status "data is not mounted on /srv/data yet"
	must_not alpha 'echo lost >/srv/data/file'
	must beta 'systemctl start clusterd'
	soon alpha 'systemctl is-active app'
	diary "app start 0"

	# A script holds a lock during a restart.
	on alpha "flock /srv/data/lock sh -c ': >$D/has
	    until [ -e $D/go ]; do sleep 0.1; done; echo late >>/srv/data/locked'" &
	eventually 60 test -e "$D/has" || atf_fail "no lock"
	must alpha 'systemctl restart clusterd'
	diary "app stop 0"
	must beta "$CS -c 'wait fs data' && flock /srv/data/lock true"
	says_of alpha status "was locked there"
	: >"$D/go"
	! wait $! || atf_fail "the script has written without its lock"
	soon alpha 'systemctl is-active app'
	diary "app start 0"

	must alpha 'systemctl stop srv-data.mount'
	must_not alpha 'echo lost >/srv/data/file'
	must alpha 'systemctl start app'
	diary "app stop 0,app start 0"

	# During a shutdown both services can still write.
	soon alpha 'systemctl is-active clusterd-volume-data.target'
	must alpha 'systemctl show -p After clusterd | grep multipathd | grep iscsid'
	must alpha 'systemctl start late && systemctl start end.target'
	soon alpha '! pgrep -x clusterd'
	atf_check -o inline:'app stop 0\nlate start 0\nlate stop 0\n' sort "$D/diary"
	must alpha 'mount.clusterd -u && rmdir /srv/data'

	# Another file system on the mount point is covered, but not made
	# immutable.
	must alpha 'mkdir /srv/data && mount -t tmpfs other /srv/data'
	on alpha 'mount.clusterd -c; mount.clusterd -c'
	must_not alpha 'echo lost >/srv/data/file'
	must alpha 'umount /srv/data && echo kept >/srv/data/file'
}
units_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case configured
	atf_add_test_case locks
	atf_add_test_case units
}
