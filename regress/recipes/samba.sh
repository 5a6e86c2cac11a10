#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Clients of two Samba servers with CTDB exclude each other, by share modes and
# by byte-range locks.

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
PYTHON=/usr/bin/python3

# clients EXPECTED: a client of alpha holds a file, and one of beta tries it.
clients() {
	on beta "$PYTHON $D/smb_clients.py alpha beta /srv/data/share" \
	    >"$D/result" || fail "the clients have failed"
	cat "$D/result"
	grep -qE "$1" "$D/result" || fail "the clients do not report: $1"
}

serving() {
	soon "$NODES" "ctdb nodestatus all && ss -Hltn sport 445 | grep ."
}

needs smbd ctdbd inotifywait $PYTHON
$PYTHON -c 'import impacket' || skip "python3-impacket is not installed"
machines
cp "$SRC/regress/recipes/smb_clients.py" "$D"
blocks "Start services after the volume" clusterd-admin.7
take volume.conf
rm -r "$D/todo"
blocks "Share files with Samba and CTDB"
take nodes-file
take ctdb.conf
take smb.conf
# A real-time ctdbd could starve the host, whose processors the nodes share.
must "$NODES" "cp $D/nodes-file /etc/ctdb/nodes && cp $D/ctdb.conf /etc/ctdb &&
    printf '[legacy]\nrealtime scheduling = false\n' >>/etc/ctdb/ctdb.conf &&
    cp $D/smb.conf /etc/samba && useradd -u 4000 client &&
    install -D -m 644 -t /etc/systemd/system/ctdb.service.d $D/volume.conf &&
    systemctl daemon-reload"
must alpha 'install -d -o client /srv/data/share'
example
serving
must alpha "printf 'secret\nsecret\n' | smbpasswd -s -a client"
# The nodes of a lab share a kernel, so their device numbers always differ.
EXCLUDED='^open=refused overlap=refused beside=granted fcntl=refused'
EXCLUDED="$EXCLUDED read=refused released=granted\$"

step "the recipe"
clients "$EXCLUDED"

step "CTDB's lock holds between the nodes"
for node in $NODES; do
	refused "$node" "$PYTHON -c 'from fcntl import *
lockf(open(\"/srv/data/ctdb.lock\", \"a\"), LOCK_EX | LOCK_NB)'" BlockingIOError
done

step "beta restarts clusterd, and with it CTDB"
must beta 'systemctl restart clusterd && clustershell wait fs data 120'
serving
clients "$EXCLUDED"

step "control: without fileid"
must "$NODES" "sed -i /fileid/d /etc/samba/smb.conf && systemctl restart smbd"
serving
clients '^open=granted'
must "$NODES" 'stat -f -c %i /srv/data | grep -x 0'

step "inotify reports the changes of its own node only"
on alpha "exec inotifywait -e create --format %f /srv/data/share" \
    >"$D/events" 2>&1 &
soon alpha "grep established $D/events"
must beta 'touch /srv/data/share/remote'
must alpha 'ls /srv/data/share/remote && touch /srv/data/share/local'
wait $! || fail "inotifywait has reported no event"
[ "$(tail -n 1 "$D/events")" = local ] || fail "inotify: $(cat "$D/events")"
finish "Samba $(smbd --version | cut -d' ' -f2)"
