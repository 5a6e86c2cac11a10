#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-kernel.sh BUILD: measures the kernel's gfs2 and DLM, alternately on the
# clusterd-kdlm of BUILD and on corosync with dlm_controld.  Two guests share a
# volume and measure each row several times; then one is killed.  clock.c gives
# them a clock without system calls, as real machines have.  The last row is
# mount.gfs on the host.  Each figure is a median.
#   REPS          rounds per stack (3)
#   SAMPLES       samples per row and round (5); one node is killed per round
#   SECONDS_EACH  duration of a sample (1)
#   DETECT        clusterd's membership.detect (normal); a busy host needs
#                 wan, which makes the first row meaningless

set -eu
bench=$(cd "$(dirname "$0")" && pwd)
here=$bench/../interop
# shellcheck source=regress/interop/guests
. "$here/guests"
build=$(readlink -f "$1")
REPS=${REPS:-3}
SAMPLES=${SAMPLES:-5}
SECONDS_EACH=${SECONDS_EACH:-1}
DETECT=${DETECT:-normal}
UML_MEM=${UML_MEM:-512M} # corosync locks 160 MB of it
# shellcheck source=regress/bench/common.sh
. "$bench/common.sh"
takes "$REPS * (70 + $SAMPLES * (20 + 8 * $SECONDS_EACH))"
guests_need mkfs.gfs2 -- fs/dlm/dlm fs/gfs2/gfs2
if [ -z "${GUESTS_INSIDE:-}" ]; then
	# bench-locks.sh needs no guests, and creates its own networks.
	PINGPONG=$(REPS=$REPS sh "$bench/bench-locks.sh" "$build" | sed -n 's/^ping-pong.* //p')
	export PINGPONG
	echo "mount.gfs contended $PINGPONG" | measured
fi
guests_begin sh "$0" "$@"
cp "$build/regress/bench/creates" "$build/regress/bench/pingpong" "$dir"
"${CC:-cc}" -O2 -fPIC -shared -o "$dir/clock.so" "$bench/clock.c"

sides=clusterd
if command -v corosync >/dev/null && command -v dlm_controld >/dev/null; then
	sides="clusterd corosync"
else
	echo "skipped: corosync and dlm_controld are not installed" >&2
fi

start_clusterd() {
	clusterd_conf 2 "lockspaces: kernel"
	sed -i 's/10.78.0.1]/&, votes: 2/' "$dir/cluster.yaml" # it goes on alone
	clusterd_start 1 2
}

# Debian's defaults, except for the name, the nodes and the fence.
start_corosync() {
	cat >"$dir/corosync.conf" <<-END
		totem {
			version: 2
			cluster_name: demo
			transport: knet
		}
		quorum {
			provider: corosync_votequorum
			two_node: 1
		}
		logging {
			to_stderr: yes
			to_syslog: no
		}
		nodelist {
			node {
				name: n1
				nodeid: 1
				ring0_addr: 10.78.0.1
			}
			node {
				name: n2
				nodeid: 2
				ring0_addr: 10.78.0.2
			}
		}
	END
	printf 'enable_startup_fencing=0\nfence_all /share/fence_host\n' >"$dir/dlm.conf"
	# The node's own address is the last thing that dlm_controld writes before mounts work.
	# shellcheck disable=SC2016 # the guest knows its $node
	on_each "1 2" 'modprobe dlm && modprobe gfs2 && mount -t configfs none /sys/kernel/config
		ln -sfn . /dev/misc
		mkdir -p /etc/corosync /etc/dlm /var/log/dlm_controld /run/dlm_controld /var/lib/corosync
		mount -t tmpfs none /var/lib/corosync
		cp /share/corosync.conf /etc/corosync
		cp /share/dlm.conf /etc/dlm
		corosync -f >"/share/corosync$node" 2>&1 &
		until corosync-quorumtool -s 2>/dev/null | grep -q "^Quorate: *Yes"; do sleep 0.2; done
		dlm_controld -D >"/share/dlm$node" 2>&1 &
		until grep -qs 1 /sys/kernel/config/dlm/cluster/comms/*/local; do sleep 0.2; done'
}

# counted ROW COMMAND...: runs one command per guest, and adds up the results.
counted() {
	name=$1
	node=0
	at=$(($(date +%s) + 2 * ($# - 1))) # two have to wait for each other before they count
	each=
	shift
	rm -f "$dir"/counted*
	for command; do
		node=$((node + 1))
		on $node "/share/$command $at $SECONDS_EACH" >"$dir/counted$node" &
		each="$each $!"
	done
	for pid in $each; do
		wait "$pid"
	done
	cat "$dir"/counted* | awk -v row="$side $name" '{ n += $1 } END { print row, n }' |
	    measured "$dir/samples"
}

# turn SIDE
turn() {
	side=$1
	echo "turn of $side" >&2
	rm -f "$dir/disk"
	truncate -s 1G "$dir/disk"
	mkfs.gfs2 -q -O -p lock_dlm -t demo:data -j 2 -J 32 "$dir/disk" >/dev/null
	boot 1 2
	on_each "1 2" "cp /share/clock.so /run && echo /run/clock.so >/etc/ld.so.preload"
	"start_$side"
	on_each "1 2" "mount -t gfs2 -o noatime /dev/ubdb /run/gfs"
	sample=0
	while [ $sample -lt "$SAMPLES" ]; do
		sample=$((sample + 1))
		counted creates "creates /run/gfs/alone$sample"
		counted both "creates /run/gfs/one$sample" "creates /run/gfs/two$sample"
		counted fcntl "pingpong /run/gfs/own 2"
		counted contended "pingpong /run/gfs/pp 3" "pingpong /run/gfs/pp 3"
	done
	on 2 "while :; do echo 2; done >>/run/gfs/file &
		until [ -s /run/gfs/file ]; do :; done"
	began=$(now)
	off 2
	on 1 "echo 1 >>/run/gfs/file"
	echo "$side killed $(($(now) - began))" | measured "$dir/samples"
	off 1
}

i=0
while [ $i -lt "$REPS" ]; do
	for side in $sides; do
		turn "$side"
	done
	i=$((i + 1))
done

# row NAME TARGET TEXT: a target with an x is a speed ratio, others are maxima.
row() {
	printf '%s\t%s\t%s\t%s\n' "$3" "$2" "$(median_in "$dir/samples" "clusterd $1")" \
	    "$(median_in "$dir/samples" "corosync $1")"
}

{
	row killed 1200 "a node is killed: another one writes its file, ms"
	row creates 1x "files made a second by one node"
	row both 1x "files made a second by two, in folders of their own"
	row contended 3x "fcntl calls a second of two that wait for each other"
	row fcntl 20x "fcntl calls a second in a file that one node uses"
	printf '%s\t%s\t%s\t\n' "the same on mount.gfs, calls a second of one of them" 3000+ "${PINGPONG:-}"
} | awk -F '\t' '
	BEGIN { printf "%-56s %9s %9s %7s %7s\n", "", "clusterd", "corosync", "ratio", "target" }
	{
		ratio = $3 && $4 ? $3 / $4 : 0
		met = $2 ~ /x/ ? ratio >= $2 + 0 : $2 ~ /\+/ ? $3 >= $2 + 0 : $3 && $3 <= $2
		printf "%-56s %9s %9s %7s %7s %s\n", $1, $3, $4, ratio ? sprintf("%.2f", ratio) : "-", \
			$2, $2 ~ /x/ && !ratio ? "" : met ? "met" : "missed"
	}'
