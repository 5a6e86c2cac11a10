# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A cluster whose only fence is clusterd-reserve, on the mock array with
# reservations.c.  Source it after labs.sh.

# The number of the node's path, as reservations.c has it.
path_of() { readlink "$D/array/$1" | sed 's/.*loop//'; }

# install_build NODE BUILD [DRIVER'S BUILD]: the daemon runs the clusterd-reserve beside itself.
install_build() {
	rm -rf "$D/$1/mock"
	mkdir -p "$D/$1/mock/sbin"
	ln -s "$2/bin" "$2/lib" "$D/$1/mock"
	ln -s "$2"/sbin/* "$D/$1/mock/sbin"
	rm "$D/$1/mock/sbin/clusterd" "$D/$1/mock/sbin/clusterd-reserve"
	cp "$2/sbin/clusterd" "$D/$1/mock/sbin"
	printf '#!/bin/sh\nKEYS=%s LD_PRELOAD=%s exec %s "$@"\n' "$K" "$O/regress/rig/net/reservations.so" \
	    "${3:-$2}/sbin/clusterd-reserve" >"$D/$1/mock/sbin/clusterd-reserve"
	chmod 755 "$D/$1/mock/sbin/clusterd-reserve"
	echo "$D/$1/mock" >"$D/$1/build"
}

# start_cluster LAB COUNT [QUORUM [BUILD]]: FAILURE is the failure timeout, and DEVICE
# has more keys of the fence device.
start_cluster() {
	up "$1" -n "$2" --detect wan --links 1 --array --size 64 --no-start --own-mkfs --fencing manual
	K=$D/keys targets='' levels=''
	mkdir "$K"
	echo '#!/bin/sh' >"$K/enforce"
	chmod 755 "$K/enforce"
	for name in $(lab nodes); do
		targets="$targets$name: {}, " levels="$levels$name: [[disk]], "
		echo "[ -e $K/type ] && [ ! -e $K/key.$(path_of "$name") ] && heal= || heal=heal
		    $O/regress/rig/net/array $D/array $name \$heal refuse >/dev/null 2>&1" >>"$K/enforce"
		install_build "$name" "${4:-$O}"
		lab harmless "$name" || atf_fail "$name could reboot this machine"
	done
	cat >"$D/cluster.yaml" <<-END
	cluster: demo
	nodes:
	$(awk '{ print "  " $1 ": {id: " NR ", links: [10.99.0." NR "]}" }' "$D/nodes")
	membership: {failure_timeout: ${FAILURE:-5s}}
	quorum: {${3:-}}
	fencing:
	  devices: {disk: {driver: reservation, ${DEVICE:+$DEVICE, }targets: {${targets%, }}}}
	  levels: {${levels%, }}
	filesystems: {data: {device: $(cat "$D/loop"), mount: /srv/data, auto: true}}
	END
	case ${3:-} in *witness*) lab witness start || atf_fail "no witness" ;; esac
	for name in $(lab nodes); do
		lab boot "$name" || atf_fail "$name does not start"
	done
	for name in $(lab nodes); do
		await_mount "$name"
	done
	worker alpha
}

await_mount() { eventually 120 cs "$1" 'wait fs data 10' || atf_fail "$1 does not mount"; }
