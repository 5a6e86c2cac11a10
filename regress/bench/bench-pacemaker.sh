#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-pacemaker.sh BUILD: the same pacemaker and the same client of libcpg on
# clusterd's gateway, on corosync with its defaults, and on corosync with a token
# of 1 s.  Each stack has three nodes and one link.  clusterd always encrypts;
# corosync by default does not.  Prints medians, also to BUILD/bench/pacemaker.txt.
# In the rows "service" and "move", clusterd runs a service without pacemaker.
#
#   REPS          how often each row is measured (3)
#   ROWS          of "cpg job failover service move"
#   SECONDS_EACH  the length of a measurement of throughput (2)
#   STACKS        of "clusterd corosync token"
#   PEERS         the folder with cpgbench.c (regress/bench/peers)

set -u

O=$(cd "$1" && pwd) || exit 1
top=$(cd "$(dirname "$0")/../.." && pwd)
REPS=${REPS:-3} ROWS=${ROWS:-cpg job failover service move}
PEERS=${PEERS:-$top/regress/bench/peers}
STACKS=${STACKS:-clusterd corosync token}
stacks=$(echo "$STACKS" | wc -w)
LAB=${LAB:-benchpcmk}
export O LAB
L=$top/regress/lab/lab
D=${LABROOT:-/tmp/clusterd-lab}/$LAB
NODES="alpha beta gamma"
client=$O/bench/cpgbench
values=$O/bench/pacemaker.values
# shellcheck source=/dev/null
. "$top/regress/lab/on.sh"
# shellcheck source=/dev/null
. "$top/regress/lab/services.sh"
# shellcheck source=regress/bench/common.sh
. "$top/regress/bench/common.sh"
# shellcheck source=regress/bench/service-rows.sh
. "$top/regress/bench/service-rows.sh"
takes "8 * $stacks" "$ROWS" "cpg=2 * $REPS * (10 + 4 * ${SECONDS_EACH:-2})" \
    "job=5 * $REPS" "failover=$stacks * (10 + 40 * $REPS)" \
    "service=($stacks + 2) * (10 + 12 * $REPS)" "move=$REPS"

die() {
	tail -n 15 "$D"/*/log 2>/dev/null
	echo "bench-pacemaker: ${stack:+$stack: }$*" >&2
	exit 1
}

# wants ROW...: is one of these rows to be measured?
wants() {
	for _row; do
		case " $ROWS " in *" $_row "*) return 0 ;; esac
	done
	return 1
}

# note ROW VALUE
note() {
	[ -n "$2" ] || die "no value for $1"
	echo "$stack $1 $2" | measured "$values"
}

start_stack() {
	case $stack in
	clusterd) start_clusterd "$1" ;;
	*) start_corosync "$1" ;;
	esac || die "$1 does not start"
}

# all_quorate NODE
all_quorate() {
	on "$1" corosync-quorumtool -s | grep -q '^Nodes: *3' && on "$1" corosync-quorumtool -s |
	    grep -q '^Quorate: *Yes'
}

# latency SIZE: from a send to its delivery, on each node in turn.
latency() {
	for n in $NODES; do
		note "latency$1" "$(on "$n" "nice -n -20 $client rtt -s $1 -n 1000" |
		    sed -n 's/.* p50=\([0-9.]*\).*/\1/p')"
	done
}

# flood SIZE SENDER|all: the slowest receiver counts, and all must see one order.
flood() {
	start=$(($(date +%s%6N) + 1000000)) pids=''
	for n in $NODES; do
		case $2 in "$n" | all) send=-x ;; *) send= ;; esac
		on "$n" "nice -n -20 $client flood -s $1 -t $start -d ${SECONDS_EACH:-2} -N 3 $send" >"$D/flood.$n" &
		pids="$pids $!"
	done
	for pid in $pids; do
		wait "$pid" || die "the client fails: $(cat "$D"/flood.*)"
	done
	[ "$(grep -ho ' hash=[0-9a-f]*' "$D"/flood.* | sort -u | wc -l)" = 1 ] ||
	    die "the nodes have different orders: $(cat "$D"/flood.*)"
	note "rate$1.$2" "$(sed -n 's/.* msgs_s=\([0-9]*\).*/\1/p' "$D"/flood.* | sort -n | head -n 1)"
}

cpg() {
	latency 64
	latency 16384
	flood 64 beta
	flood 64 all
	flood 1024 beta
	flood 16384 beta
}

settle() {
	for n in $NODES; do
		within 120 online "$n" 3 || die "pacemaker on $n has not all nodes"
	done
}

runs_elsewhere() {
	runs_on | grep -vx "$victim"
}

# failover dc|other: the victim is pacemaker's designated controller, or is not.
failover() {
	if [ -n "$victim" ]; then
		"$L" on "$victim"
		start_stack "$victim"
		start_pacemaker "$victim"
	fi
	settle
	victim=$(on alpha crmadmin -qD)
	[ "$1" = dc ] || victim=$(other_than "$victim")
	[ "$(runs_on)" = "$victim" ] || on alpha "crm_resource --move -r service -N $victim &&
	    crm_resource --wait && crm_resource --clear -r service" >/dev/null
	within 60 test -e "$D/$victim/run/service" || die "the service is not on $victim"
	settle
	t0=$(date +%s%3N)
	"$L" kill "$victim"
	within 90 runs_elsewhere || die "the service does not move"
	note "failover.$1" $(($(date -r "$D/$(runs_elsewhere)/run/service" +%s%3N) - t0))
}

has_two_waiting() {
	on alpha "$O/bin/clustershell --json jobs" |
	    jq -en 'inputs.data[0].waiting | test(" ")' && runs_on
}

# The command of clusterd-job@.service, with the file of pacemaker's resource.
move_job() {
	for n in $NODES; do
		on "$n" "setsid -f $O/bin/clustershell lock --movable service -- \
		    sh -c ': >/run/clusterd/service; exec sleep 600' >/dev/null 2>&1 </dev/null"
	done
	within 60 has_two_waiting || die "the job does not start"
	victim=$(runs_on) t0=$(date +%s%3N)
	"$L" kill "$victim"
	within 90 runs_elsewhere || die "the job does not move"
	note job $(($(date -r "$D/$(runs_elsewhere)/run/service" +%s%3N) - t0))
	"$L" on "$victim"
	start_stack "$victim"
	for n in $NODES; do
		within 60 on "$n" "! pkill -x clustershell && rm -f /run/clusterd/service"
		within 60 all_quorate "$n" || die "$n has no quorum"
	done
}

write_corosync_conf() {
	case $stack in
	token) corosync_conf "token: 1000" "token_coefficient: 0" ;;
	*) corosync_conf ;;
	esac >"$D/pcmk/corosync.conf"
}

measure() {
	"$L" up -n 3 --links 1 --no-fs --no-start --serve || exit 1
	pacemaker_files "$(dummy)"
	write_corosync_conf
	for n in $NODES; do
		start_stack "$n"
	done
	for n in $NODES; do
		within 60 all_quorate "$n" || die "$n has no quorum"
	done
	case $ROWS:$stack in
	*:token) ;;
	*cpg*) [ ! -x "$client" ] || for _ in $(seq "$REPS"); do cpg; done ;;
	esac
	case $ROWS:$stack in
	*job*:clusterd) for _ in $(seq "$REPS"); do move_job; done ;;
	esac
	case $ROWS in
	*failover*)
		victim=
		for n in $NODES; do
			start_pacemaker "$n"
		done
		for _ in $(seq "$REPS"); do
			failover other
			failover dc
		done
		;;
	esac
	"$L" down
}

# A row has its key, its text, and the limit of clusterd's ratio to corosync's defaults.
report() {
	sort -k 3,3n "$values" | awk '
	function median(stack, key,   k, n) {
		n = count[k = stack " " key]
		return n ? (v[k, int((n + 1) / 2)] + v[k, int(n / 2) + 1]) / 2 : "-"
	}
	function row(key, text, how, limit,   a, b, met) {
		a = median("clusterd", key)
		if (key == "job")
			key = "failover.other"
		b = median("corosync", key)
		if (a == "-" || b == "-" || b == 0)
			return
		met = how == "<=" ? a / b <= limit : a / b >= limit
		printf format, text, a, b, median("token", key), sprintf("%.2f", a / b),
		    how " " limit (met ? " met" : " MISSED")
	}
	function created(text,   a, b) {
		a = median("clusterd", "service.created")
		b = median("corosync", "service")
		if (a != "-" && b != "-")
			printf format, text, a, b, "-", sprintf("%.2f", a / b), "-"
	}
	function same_timeout(text,   a, b) {
		a = median("clusterd", "service.1s")
		b = median("token", "service")
		if (a != "-" && b != "-")
			printf format, text, a, "-", b, sprintf("%.2f", a / b), "-"
	}
	function move(key, text,   a, b) {
		a = median("clusterd", "move." key)
		b = median("clusterd", "restart." key)
		printf format, text, a, b, "", a - b, "<= 500" (a - b <= 500 ? " met" : " MISSED")
	}
	{ v[$1 " " $2, ++count[$1 " " $2]] = $3 }
	END {
		format = "%-48s %9s %9s %9s %6s  %s\n"
		printf format, "", "clusterd", "corosync", "token 1s", "ratio", "target"
		row("failover.other", "power lost -> resource runs elsewhere, ms", "<=", 0.25)
		row("failover.dc", "the same, if the node was the controller, ms", "<=", 0.25)
		row("job", "power lost -> job without pacemaker runs, ms", "<=", 0.166)
		row("service", "power lost -> service address answers, ms", "<=", 0.2)
		same_timeout("the same, both with a timeout of 1 s, ms")
		created("the same, with the file of cluster create, ms")
		row("latency64", "libcpg, own delivery of 64 B, p50, us", "<=", 1)
		row("latency16384", "libcpg, own delivery of 16 KiB, p50, us", "<=", 1)
		row("rate64.beta", "libcpg, 64 B, one sender, messages/s", ">=", 1)
		row("rate64.all", "libcpg, 64 B, all send, messages/s", ">=", 1)
		row("rate1024.beta", "libcpg, 1 KiB, one sender, messages/s", ">=", 1)
		row("rate16384.beta", "libcpg, 16 KiB, one sender, messages/s", ">=", 1)
		if (!count["clusterd move.ended"])
			exit
		printf "\n" format, "", "move", "restart", "", "more", "target"
		move("answered", "command typed -> new server answers, ms")
		move("ended", "command typed -> command returns, ms")
	}'
}

! wants cpg job failover || [ -x "$O/sbin/clusterd-corosync" ] || die "clusterd was built without libqb"
[ "$ROWS" = move ] || command -v pacemakerd >/dev/null || die "pacemaker is not installed"
mkdir -p "$O/bench"
: >"$values"
rm -f "$client"
! wants cpg || ${CC:-cc} -O2 -o "$client" "$PEERS/cpgbench.c" -lcpg -lquorum 2>/dev/null ||
    echo "bench-pacemaker: libcpg is skipped: it needs $PEERS/cpgbench.c, libcpg-dev and libquorum-dev" >&2
trap '"$L" down' EXIT
trap 'exit 130' INT TERM
for stack in $STACKS; do
	! wants cpg job failover || measure
	! wants service move || measure_service
done
report | tee "$O/bench/pacemaker.txt"
