#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# many-services.sh TREE...: the cost of 64 sleeping services on three machines,
# for each of these built source trees.  It prints the processor time of the
# whole idle holder, and the times of that node's standby.
#
#   IDLE  the seconds of the first measurement (30)
#   BUSY  the number of busy loops during the standby (0)

set -u

here=$(cd "$(dirname "$0")/../.." && pwd)
LAB=${LAB:-benchmany} IDLE=${IDLE:-30} NODES="alpha beta gamma" loops=''
L=$here/regress/lab/lab
D=${LABROOT:-/tmp/clusterd-lab}/$LAB
export O LAB
# shellcheck source=/dev/null
. "$here/regress/lab/on.sh"
# shellcheck source=/dev/null
. "$here/regress/lab/services.sh"
# shellcheck source=regress/bench/service-rows.sh
. "$here/regress/bench/service-rows.sh"

die() {
	echo "many-services: $*" >&2
	exit 1
}

end_lab() {
	for pid in $loops; do
		kill "$pid"
	done
	loops=''
	"$L" down
}

start_services() {
	sed -i '/^filesystems:/,$d; s/^membership: .*/membership: {detect: wan}/' \
	    "$D/cluster.yaml"
	{ echo services: && seq 64 | sed 's/.*/  s&: {unit: nap@&}/'; } \
	    >>"$D/cluster.yaml"
	printf '%s\n' '[Service]' 'ExecStart=sleep infinity' >"$D/nap@.service"
	install_product
	must "$NODES" "cp $D/nap@.service /etc/systemd/system &&
	    mkdir /etc/cluster && cp -p $D/cluster.yaml $D/key /etc/cluster &&
	    systemctl daemon-reload && systemctl start --no-block clusterd"
	within 300 on alpha 'sleep 2; clustershell status | grep 64/64' ||
	    die "the services do not start"
}

# read_cpu NODE: in microseconds.
read_cpu() {
	on "$1" "sed -n 's/^usage_usec //p' /sys/fs/cgroup/cpu.stat"
}

# Prints the longest time from "stopping" to "released" of one service.
find_longest_release() {
	on alpha journalctl -o short-unix -u clusterd | awk '
	    match($0, /service s[0-9]+: /) { s = substr($0, RSTART, RLENGTH) }
	    /: stopping, because/ { began[s] = $1 }
	    /: released$/ && $1 - began[s] > most { most = $1 - began[s] }
	    END { printf "%.1f", most }'
}

measure() {
	sleep 5 # the probes that follow a start
	cpu=$(read_cpu alpha)
	sleep "$IDLE"
	echo "$top: idle: $((($(read_cpu alpha) - cpu) / IDLE / 1000)) ms a second"
	for _ in $(seq "${BUSY:-0}"); do
		sh -c 'while :; do :; done' &
		loops="$loops $!"
	done
	began=$(date +%s%3N) cpu=$(($(read_cpu alpha) + $(read_cpu beta)))
	ON_SECONDS=600 on gamma clustershell node alpha standby >/dev/null ||
	    die "the standby has failed"
	echo "$top: standby: $(($(date +%s%3N) - began)) ms; processor time:" \
	    "$((($(read_cpu alpha) + $(read_cpu beta) - cpu) / 1000)) ms;" \
	    "longest release: $(find_longest_release) s"
}

trap end_lab EXIT
trap 'exit 1' INT TERM
for top; do
	top=$(cd "$top" && pwd) && O=$top/build || exit 1
	up_machines
	start_services
	measure
	end_lab
done
