#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The kernel's NFS server on alpha and beta exports the volume to gamma.  Each
# node is a user-mode-linux guest with its own kernel, and without systemd.
# OPTIONS are the servers' mount options, such as pagecache=all.

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
SERVICE=10.0.0.100

guests() {
	lab_up --guests
	"$L" wait quorate 200 || fail "the guests have no quorum"
	id=0
	for node in $NODES gamma; do
		id=$((id + 1))
		must "$node" "set -e
		hostname $node
		ip address add 10.0.0.$id/24 dev vec0
		for dir in etc var; do
			mkdir /run/\$dir.upper /run/\$dir.work
			mount -t overlay none /\$dir -o lowerdir=/\$dir \
			    -o upperdir=/run/\$dir.upper,workdir=/run/\$dir.work
		done
		mkdir -p /run/lib
		ln -s /usr/lib/uml/modules /run/lib
		modprobe -d /run -a nfsd nfsv4 veth"
	done
	# handles() mounts it by its path.
	must alpha "$O/sbin/mount.gfs -o ${OPTIONS:-defaults} $(name_disk uuid) /srv/data"
	must beta "$O/sbin/mount.gfs -o ${OPTIONS:-defaults} $(name_disk label) /srv/data"
}

# In place of systemd, a script runs the commands of nfs-server.service, and
# this function starts the services that it requires.
prepare_servers() {
	cat >"$D/systemctl" <<-'EOF'
	#!/bin/sh
	case $1 in
	start) key=ExecStart ;;
	stop) key=ExecStop ;;
	*) exit 64 ;;
	esac
	sed -n "s/^$key[A-Za-z]*=-*//p" "/lib/systemd/system/$2.service" | sh -e
	EOF
	# The guests have no rpcbind for version 3, and each start would wait 90 s.
	printf '[nfsd]\nvers3=n\ngrace-time=10\nlease-time=10\n' \
	    >"$D/nfs.conf"
	must "$NODES" "install $D/systemctl /run && cp $D/nfs.conf /etc &&
	    mount --bind /run/systemctl /bin/systemctl &&
	    mount -t nfsd none /proc/fs/nfsd &&
	    mount -t rpc_pipefs none /var/lib/nfs/rpc_pipefs --mkdir &&
	    nfsdcld && rpc.mountd"
}

# hold NODE FILE NAME: a process locks FILE until /run/NAME is removed.
hold() {
	must "$1" "setsid -f $LOCK $2 /run/$3 >/dev/null 2>&1"
	soon "$1" "test -e /run/$3"
}

# delegation FILE: the client holds a file open, and beta rewrites the file.
delegation() {
	must beta "echo old >/srv/data/$1"
	on gamma "cat /run/alpha/$1 >/dev/null && exec 3</run/alpha/$1 &&
	    cat <&3 && setsid -f sleep 1000 >/dev/null 2>&1" ||
	    fail "the client cannot read $1"
	must beta "echo newer >/srv/data/$1"
}

locks() {
	step "locks hold between the servers, and against programs of a node"
	must beta 'install -m 666 /dev/null /srv/data/locked'
	hold gamma /run/alpha/locked first
	refused gamma "$LOCK /run/beta/locked" BlockingIOError
	refused beta "$LOCK /srv/data/locked" BlockingIOError
	must gamma 'rm /run/first'
	soon gamma "$LOCK /run/beta/locked"
	hold beta /srv/data/locked second
	refused gamma "$LOCK /run/alpha/locked" BlockingIOError
	must beta 'rm /run/second'
	soon gamma "$LOCK /run/alpha/locked"
}

# as USER SERVER COMMAND: on the client, with the supplementary group 2000.
as() {
	must gamma "cd /run/$2 && umask 022 &&
	    setpriv --reuid $1 --regid $1 --groups 2000 sh -ec '$3'"
}

group() {
	step "members of a group share its directory, through both servers"
	must alpha 'cd /srv/data && mkdir team && chgrp 2000 team && chmod 2770 team &&
	    install -d -o 1000 -g 1000 own'
	as 1000 alpha 'echo one >team/doc; chmod 660 team/doc; ls team'
	as 1001 beta 'echo two >>team/doc; mkdir team/sub; ls team'
	as 1001 alpha 'echo three >>team/doc'
	as 1000 alpha 'mkdir own/dir; chgrp 2000 own/dir; chmod 2770 own/dir'
	as 1001 beta 'touch own/dir/file'
	must beta 'stat -c %a:%g /srv/data/own/dir | grep -x 2770:2000'
	# Another node has changed the directory.
	must beta 'chmod 2750 /srv/data/team && chmod 2770 /srv/data/team'
	as 1001 alpha 'touch team/later'
	must beta 'chmod 2750 /srv/data/team'
	as 1001 alpha '! touch team/refused'
}

# add_client NAME NUMBER: a client of alpha in its own network, which locks the
# file NAME.  Its link on alpha has that name, too.
add_client() {
	must alpha "set -e
	install -m 666 /dev/null /srv/data/$1
	ip netns add $1
	ip link add $1 type veth peer name eth0 netns $1
	ip link set $1 up
	ip route add 10.0.0.$2 dev $1
	ip -n $1 address add 10.0.0.$2/24 dev eth0
	ip -n $1 link set eth0 up
	mkdir /run/$1
	nsenter --net=/run/netns/$1 unshare -u sh -c \
	    'hostname $1 && mount -t nfs4 10.0.0.1:/data /run/$1'"
	hold alpha "/run/$1/$1" "$1.held"
}

# courtesy COUNT: alpha has so many clients whose lease has run out.
courtesy() {
	soon alpha "[ \$(cat /proc/fs/nfsd/clients/*/info | grep -c 'status: courtesy') = $1 ]"
}

dead_clients() {
	step "a conflict frees the lock of a dead client, and no other lock"
	add_client tried 101
	add_client waited 102
	add_client spared 103
	hold gamma /run/alpha/locked live
	must beta "setsid -f /usr/bin/python3 -S -c 'import fcntl
fcntl.lockf(open(\"/srv/data/waited\", \"r+\"), fcntl.LOCK_EX)
open(\"/run/granted\", \"w\")' >/dev/null 2>&1"
	soon beta "$O/bin/clustershell why lock | grep 'NFS client.* on alpha holds'"
	must alpha 'for name in tried waited spared; do ip link set $name down; done'
	soon beta 'test -e /run/granted'
	courtesy 2
	refused beta "$LOCK /srv/data/locked" BlockingIOError
	must gamma "$LOCK /run/beta/tried"
	courtesy 1
	must alpha 'ip link set spared up && ip route add 10.0.0.103 dev spared'
	courtesy 0
	refused beta "$LOCK /srv/data/spared" BlockingIOError
	refused beta "$LOCK /srv/data/locked" BlockingIOError
	must gamma 'rm /run/live'
	soon beta "$LOCK /srv/data/locked"
}

# A client's working directory and open file are handles; no path leads to them
# after the rename.
handles() {
	step "handles survive a remount, and a move of the address to beta"
	must alpha "ip address add $SERVICE/24 dev vec0 && cd /srv/data &&
	    umask 0 && mkdir -p deep/down && : >deep/down/log"
	# timeo: the client would need 60 s to notice that the address has moved.
	must gamma "mkdir /run/service &&
	    mount -t nfs4 -o timeo=50 $SERVICE:/data /run/service &&
	    mkfifo /run/lines && cd /run/service/deep/down &&
	    setsid -f sh -c 'exec 3>>log 4<>/run/lines
	    while read -r line <&4; do
		echo \$line >&3 && sync log && touch \$line
	    done' >/run/writer 2>&1"
	writes before deep
	must beta 'mv /srv/data/deep /srv/data/moved'
	hold gamma /run/alpha/locked third
	refused alpha 'umount /srv/data' busy
	example
	# The documented limit: the client has lost its lock.
	must beta "$LOCK /srv/data/locked"
	"$L" umount alpha || fail "the volume is busy without the server"
	"$L" mount alpha || fail "alpha does not mount the volume again"
	must alpha 'systemctl start nfs-server'
	writes remounted moved
	must alpha "ip address del $SERVICE/24 dev vec0"
	must beta "ip address add $SERVICE/24 dev vec0"
	must gamma "ip neighbour flush to $SERVICE"
	writes taken-over moved
}

# writes LINE FOLDER: the client writes through its old handles.
writes() {
	must gamma "echo $1 >/run/lines"
	soon beta "cd /srv/data/$2/down && grep -x $1 log && test -e $1"
}

needs linux.uml exportfs rpc.nfsd nfsdcld mount.nfs4 socat /usr/bin/python3
guests
blocks "Export the volume by NFS"
cat >"$D/lock.py" <<'EOF'
import fcntl, os, sys, time
file = open(sys.argv[1], "r+")
fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB, 10)
for flag in sys.argv[2:]:
    open(flag, "w").close()
    while os.path.exists(flag):
        time.sleep(0.5)
EOF
LOCK="/usr/bin/python3 -S $D/lock.py"
take exports

step "control: without fsid"
must alpha "sed 's/fsid=1,//' $D/exports >/etc/exports &&
    exportfs -ra 2>&1 | grep 'requires fsid'"

step "the recipe"
# A guest's / cannot be exported, so /srv is the root of the clients' paths.
must "$NODES" "cp $D/exports /etc &&
    echo '/srv 10.0.0.0/24(ro,fsid=0,no_subtree_check)' >>/etc/exports"
prepare_servers
example
must gamma 'mkdir /run/alpha /run/beta &&
    mount -t nfs4 10.0.0.1:/data /run/alpha &&
    mount -t nfs4 10.0.0.2:/data /run/beta'
delegation fresh
must gamma 'grep -x newer /run/alpha/fresh'
locks
dead_clients
group

step "control: with leases"
must alpha 'sysctl fs.leases-enable=1'
delegation stale
must alpha 'grep DELEG /proc/locks && sysctl fs.leases-enable=0'
must gamma 'grep -x old /run/alpha/stale'

handles
finish "nfsd of Linux $(on alpha 'uname -r')"
