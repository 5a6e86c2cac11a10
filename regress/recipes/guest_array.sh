# shellcheck shell=sh disable=SC2016 # scripts for the nodes
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Hypervisors whose only fence is a reservation, and the lab's mock array for them,
# with LIO's wait.  Source it after hypervisors.sh.

# write_cluster [QUORUM]: a cluster of $NODES, with that section.
write_cluster() {
	_targets='' _levels=''
	printf 'cluster: demo\nnodes:\n'
	for _name in $NODES; do
		_id=$(grep -nx "$_name" "$D/nodes" | cut -d : -f 1)
		echo "  $_name: {id: $_id, links: [10.99.0.$_id]}"
		_targets="$_targets$_name: {}, " _levels="$_levels$_name: [[disk]], "
	done
	cat <<-EOF
	membership: {detect: wan}
	quorum: {${1:-}}
	fencing:
	  devices: {disk: {driver: reservation, lio: true, targets: {${_targets%, }}}}
	  levels: {${_levels%, }}
	filesystems:
	  data: {device: $DISK, mount: /srv/data}
	EOF
} >"$D/cluster.yaml"

# Prints a command that succeeds if qemu's own scope has this state.
print_test() {
	printf %s "grep $1 /sys/fs/cgroup\$(grep -o '/clusterd.slice.*scope' /proc/$qemu/cgroup |
	    tail -n 1)/cgroup.freeze"
}

is_frozen() {
	soon alpha "$(print_test 1)"
}

# A killed qemu may still wait for its disk.
is_killed() {
	soon "${1:-alpha}" "! grep -s '^State:.[RS]' /proc/$qemu/status"
}

# print_path NODE: the number of its path to the mock.
print_path() {
	readlink "$D/array/$1" | tr -cd 0-9
}

up_mock() {
	up_hypervisors --array
	DISK=$(cat "$D/loop") TIMEOUT=${FAILURE_TIMEOUT:-5}
	mkdir "$D/keys"
	cp "$O/regress/rig/net/reservations.so" "$O/regress/rig/net/array" \
	    "$O/recipes/product/usr/sbin/clusterd-reserve" "$D/keys"
	echo '#!/bin/sh' >"$D/keys/enforce"
	# A loop device turns the conflict of a flush into EIO.  In a write with FUA, that
	# would look like a lost path, and demand a reboot.
	for _name in $NODES; do
		echo "[ -e type ] && [ ! -e key.$(print_path "$_name") ] &&
		    rule='fail write,zero,discard EBADE' || rule='heal fail'"
		echo "./array $D/array $_name \$rule >/dev/null 2>&1"
	done >>"$D/keys/enforce"
	mkdir -p "$D/patch/usr/sbin"
	cat >"$D/patch/usr/sbin/clusterd-reserve" <<-EOF
	#!/bin/sh
	KEYS=$D/keys LD_PRELOAD=$D/keys/reservations.so exec $D/keys/clusterd-reserve "\$@"
	EOF
	chmod 755 "$D/keys/enforce" "$D/patch/usr/sbin/clusterd-reserve"
}

# lose_array NODES [KINDS], regain_array NODES: their requests wait meanwhile.
lose_array() {
	for _name in $1; do
		: >"$D/keys/silent.$(print_path "$_name")"
		"$L" array "$_name" stall "${2:-any}"
	done
}

regain_array() {
	for _name in $1; do
		rm "$D/keys/silent.$(print_path "$_name")"
		"$L" array "$_name" heal stall
	done
}

forget_keys() {
	(cd "$D/keys" && flock . sh -c 'rm type key.* && ./enforce')
}
