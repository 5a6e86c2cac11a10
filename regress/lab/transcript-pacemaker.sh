#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# transcript-pacemaker.sh BUILD: pacemaker runs on clusterd, without corosync.  A
# service writes to a volume, and its node loses power.  pacemaker fences the node
# for both, and starts the service with its volume elsewhere.  Prints the commands
# and their output.  Exits with 1 unless there was one fence, and no line is lost.

set -u

O=$(cd "$1" && pwd) || exit 1
here=$(cd "$(dirname "$0")" && pwd)
LAB=${LAB:-services}
export O LAB
L=$here/lab
D=${LABROOT:-/tmp/clusterd-lab}/$LAB
# shellcheck source=/dev/null
. "$here/on.sh"
# shellcheck source=/dev/null
. "$here/services.sh"

fail() {
	echo "FAILED: $*"
	tail -n 15 "$D"/*/log
	grep -hiE "error|warning" "$D"/pcmk/*/log/pacemaker/pacemaker.log | tail -n 40
	exit 1
}

# types NODE COMMAND
types() {
	printf '%s:~# %s\n' "$1" "$2"
	on "$1" "PATH=$O/bin:\$PATH; $2" 2>&1
}

say() {
	printf '\n# %s\n' "$*"
}

# The service appends a numbered line to the volume, and syncs it, twice a second.
# It then notes the line outside of the node.
write_service() {
	cat >"$D/counter" <<-EOF
	#!/bin/sh
	node=\$(crm_node --name) i=\$(cat /srv/data/count 2>/dev/null | wc -l)
	: >/run/clusterd/service
	while i=\$((i + 1)); echo "\$i \$node" >>/srv/data/count && sync /srv/data/count; do
		echo "\$i \$node" >>$D/synced
		sleep 0.5
	done
	EOF
	chmod 755 "$D/counter"
	cat <<-EOF
	<group id="service">
	$(volume_resource)
	<primitive id="counter" class="ocf" provider="heartbeat" type="anything">
	<instance_attributes id="c">$(pairs c binfile="$D/counter")</instance_attributes>
	</primitive></group>
	EOF
}

# wrote NODE
wrote() {
	[ "$(grep -c " $1\$" "$D/synced")" -ge 3 ]
}

moved() {
	successor=$(runs_on) && wrote "$successor"
}

[ -x "$O/sbin/clusterd-corosync" ] || { echo "clusterd was built without libqb"; exit 1; }
"$L" up -n 3 --size 100 --serve --no-start --detect "${DETECT:-normal}" || exit 1
trap '"$L" down' EXIT
trap 'exit 130' INT TERM
use_fence_pacemaker
pacemaker_files "$(write_service)"

say "Three nodes run clusterd and pacemaker."
sed "s|$O/sbin/||; s|$D/volume|/dev/sdb|" "$D/cluster.yaml"
for n in alpha beta gamma; do
	start_clusterd $n || fail "$n does not start"
done
for n in alpha beta gamma; do
	start_pacemaker $n || fail "pacemaker does not start on $n"
done
within 120 online alpha 3 && within 60 moved || fail "the service does not start"
host=$(runs_on)
other=$(other_than "$host")
! types "$other" "pgrep -cx corosync" || fail "corosync runs"
types "$other" "clustershell -c status"
types "$other" "corosync-quorumtool -s"
types "$other" "crm_mon -1"

say "$host loses its power."
"$L" kill "$host"
within 90 moved || fail "the service does not move"
within 60 online "$successor" 2 || fail "pacemaker does not settle"
types "$successor" "crm_mon -1"
types "$successor" "stonith_admin --history=$host"
types "$successor" "clustershell -c 'fence history'"
types "$successor" "grep -m 1 -B 2 -A 2 $successor /srv/data/count"

cp "$D/synced" "$D/expected"
on "$successor" "! grep -vxFf /srv/data/count $D/expected" || fail "a synced line is lost"
[ "$(cat "$D/fenced")" = "$host" ] || fail "fenced: $(paste -sd' ' "$D/fenced")"
say "One fence; the service runs on $successor, and has all $(wc -l <"$D/expected") synced lines."
