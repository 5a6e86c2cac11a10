#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The kernel's NFS server is a service of alpha and beta, which are guests with
# systemd.  A client on gamma writes to a file that it has locked, through a
# move and a power loss.  It gets no error, keeps its lock, and loses no byte.
# A failed start leaves no thread, and a server without threads fails over.
# Server and client have their stock timeouts.

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
PYTHON='/usr/bin/python3 -S'
UNITS=/etc/systemd/system

write_programs() {
	# Most lines are still in the client's cache, or uncommitted, at a fault.
	cat >"$D/writer.py" <<-'EOF'
	import fcntl, os, time
	fd = os.open("/mnt/share/file", os.O_RDWR | os.O_CREAT | os.O_TRUNC)
	fcntl.lockf(fd, fcntl.LOCK_EX)
	lines = 0
	while lines % 10 or not os.path.exists("/run/enough"):
	    lines += 1
	    os.write(fd, b"%01000d\n" % lines)
	    time.sleep(0.05)
	    if lines % 10 == 5:
	        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
	    if lines % 10 == 0:
	        os.fsync(fd)
	        print(lines, flush=True)
	os.close(fd)
	print("closed", flush=True)
	EOF
	cat >"$D/lock.py" <<-'EOF'
	import fcntl
	fcntl.lockf(open("/srv/data/share/file", "r+"), fcntl.LOCK_EX | fcntl.LOCK_NB)
	EOF
	cat >"$D/delay.py" <<-'EOF'
	import fcntl, os, time
	records = open("/srv/data/.nfsdcld/main.sqlite", "r+")
	fcntl.lockf(records, fcntl.LOCK_EX)
	open("/run/delaying", "w").close()
	while os.system("pgrep -x nfsdcld"):
	    time.sleep(0.2)
	time.sleep(5)
	EOF
}

# install_block PATH: the next block becomes that file of both servers.
install_block() {
	take "${1##*/}"
	must "$NODES" "install -D -m 644 $D/${1##*/} $1"
}

follow_recipe() {
	blocks "Fail over an NFS server"
	share_secret
	must "$NODES" 'touch /etc/fstab && systemctl --no-reload enable --now nfs-server'
	example
	install_block /etc/exports
	install_block /etc/nfs.conf.d/cluster.conf
	install_block $UNITS/nfsdcld.service.d/wait.conf
	install_block $UNITS/nfs-server.service.d/scope.conf
	take entry
	must alpha "install -d -m 777 /srv/data/share &&
	    cat $D/entry >>/etc/cluster/cluster.yaml"
	example
	example
}

start_writer() {
	must gamma "rm -f /run/enough &&
	    setsid -f $PYTHON $D/writer.py >/run/written 2>/run/errors"
}

# serves NODE: the client syncs twice more, and has its lock on that node.
serves() {
	soon "$1" 'systemctl is-active nfs-server'
	syncs=$(on gamma 'wc -l </run/written')
	soon gamma "[ -s /run/errors ] || [ \$(wc -l </run/written) -gt $((syncs + 1)) ]"
	must gamma '! grep . /run/errors'
	refused "$1" "$PYTHON $D/lock.py" BlockingIOError
}

has_no_threads() {
	must "$1" 'grep -x 0 /proc/fs/nfsd/threads && ! pgrep -x nfsd'
}

move() {
	step "a move, after which nfsdcld needs 5 seconds to open its records"
	must beta "setsid -f $PYTHON $D/delay.py >/dev/null 2>&1"
	soon beta 'test -e /run/delaying'
	must alpha 'clustershell service nfs move beta'
	has_no_threads alpha
	serves beta

	step "the spare starts no server, and its volume is not busy"
	must alpha 'systemctl restart nfs-server'
	has_no_threads alpha
	must alpha 'clustershell -c "node alpha standby; node alpha resume; wait fs data 120"'
}

failed_start() {
	step "a start fails after it has made the threads"
	printf '%s\n' '[Service]' \
	    'ExecStartPost=sh -c "cat /proc/fs/nfsd/threads >/run/threads; false"' >"$D/fail.conf"
	must beta "cp $D/fail.conf $UNITS/nfs-server.service.d && systemctl daemon-reload"
	soon alpha 'clustershell --json service nfs | grep "\"spares\": *\"beta"'
	refused alpha 'clustershell service nfs move beta' .
	must beta 'grep "^[1-9]" /run/threads'
	soon alpha 'systemctl is-active nfs-server'
	has_no_threads beta
	must beta "rm $UNITS/nfs-server.service.d/fail.conf && systemctl daemon-reload &&
	    clustershell service nfs move alpha"
}

lose_threads() {
	step "the threads end, although the unit stays active"
	soon alpha 'clustershell --json service nfs | grep "spares.: *.beta"'
	must alpha 'rpc.nfsd 0 && systemctl is-active nfs-server'
	soon beta 'grep "^[1-9]" /proc/fs/nfsd/threads'
	soon beta 'clustershell health | grep SERVICE_FAILED_OVER'
	must beta 'clustershell -c "service nfs start; service nfs move alpha"'
}

power_loss() {
	step "the server loses its power"
	"$L" kill beta
	NODES=alpha
	soon alpha 'clustershell --yes fence confirm beta'
	serves alpha
}

compare_file() {
	step "the volume has every line"
	must gamma 'touch /run/enough'
	soon gamma 'grep -x closed /run/written || grep . /run/errors'
	must gamma '! grep . /run/errors && ! dmesg | grep "lost .* locks"'
	lines=$(on gamma 'tail -n 2 /run/written | head -n 1')
	must alpha "seq -f %01000.0f $lines | cmp - /srv/data/share/file && $PYTHON $D/lock.py"
}

control() {
	step "control: a server with another scope"
	start_writer
	serves alpha
	must alpha "rm $UNITS/nfs-server.service.d/scope.conf && systemctl daemon-reload &&
	    systemctl restart nfs-server"
	soon gamma 'grep "Input/output error" /run/errors'
}

needs linux.uml mkfs.ext4 rpc.nfsd nfsdcld mount.nfs4 socat /usr/bin/python3
machines link --guests
write_programs
step "the recipe"
follow_recipe
lose_threads
failed_start
start_writer
serves alpha
move
power_loss
compare_file
control
finish "nfsd of Linux $(on alpha 'uname -r'), $lines lines"
