# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# `cluster create`.  The number of a host is its node id.  main.sh has the
# invariants.

UNCLEAN='dirty|frozen|damaged'
WAIVED='you gave --no-reservations'
ARRAY_WAIT=5 # seconds of a fence on LIO, or on a map of SCSI paths

parse_create() {
	cluster='' disk='' quorum='' arbiter='' timeout='' watchdog='' unreserved=''
	keep='' alone='' volume=data
	while [ $# -gt 0 ]; do
		case $1 in
		--witness | --quorum-disk | --failure-timeout)
			[ -n "${2:-}" ] || misuse "$1 needs a value"
			case $1 in
			--witness) arbiter=$2 ;;
			--quorum-disk) quorum=$2 ;;
			*) timeout=$2 ;;
			esac
			shift
			;;
		--watchdog) watchdog=wanted ;;
		--keep-volume) keep=yes ;;
		--others-off) alone=yes ;;
		--no-reservations) unreserved=$WAIVED ;;
		'' | -*) misuse "unknown word \"$1\"" ;;
		*)
			if [ -z "$cluster" ]; then
				cluster=$1
			elif [ -z "$disk" ]; then
				disk=$1
			else
				list_host "$1"
			fi
			;;
		esac
		shift
	done
	[ $count -ge 2 ] && [ $count -le 64 ] || misuse "a cluster needs a name, a disk, and 2 to 64 hosts"
	say "$cluster" | grep -qxE '[a-z][a-z0-9_-]{0,31}' ||
	    misuse "a cluster's name has 1 to 32 of a-z, 0-9, _ and -, and begins with a letter"
	say "${timeout:-5s}" | grep -qxE '[0-9]+(ms|s|m)' || misuse "write a timeout such as 30s"
	for path in "$disk" "${quorum:-/}"; do
		case $path in /*) ;; *) misuse "name a disk by its path, such as /dev/disk/by-id/DISK" ;; esac
	done
	[ -z "$arbiter" ] || [ -z "$quorum" ] || misuse "give either --witness or --quorum-disk"
	[ -z "$alone" ] || [ -n "$keep" ] || misuse "--others-off belongs to --keep-volume"
	nodes=$(seq $count) size=$count
	if [ -n "$arbiter" ]; then
		list_host "$arbiter"
		has $count links || ! is_numeric "$bare" || note $count links "$bare"
		witness=$count
	fi
	hosts="$nodes $witness"
}

# read_text HOST: reads its configuration, or else its draft.
read_text() {
	decode "$(fact "$1" text)" >"$tmp/text" && read_conf "$tmp/text" || exit 1
}

# Sets uuid, and accepts only new hosts and those of an earlier run.
check_records() {
	for h in $hosts; do
		if has "$h" file; then
			has "$h" uuid && [ "$(fact "$h" cluster)" = "$cluster" ] && continue
			found=$(fact "$h" file)
		elif has "$h" key; then
			found=$ETC/key
		elif has "$h" state || has "$h" running; then
			found="a daemon, or its state in /var/lib/clusterd"
		else
			continue
		fi
		! has "$h" witness ||
		    die "$(name_of "$h") is the witness of another cluster: name another machine, or give it a second witness by hand, as THE WITNESS in clusterd(8) says"
		die "$(name_of "$h") belongs to a cluster, since it has $found: remove it from that cluster as clusterd-admin(7) says, and empty $ETC and /var/lib/clusterd"
	done
	compare same "$hosts" uuid "belong to different clusters named $cluster: empty $ETC on the hosts whose cluster is not needed"
	# shellcheck disable=SC2086 # a list
	recorded=$(first_with uuid $hosts) finished=$(first_with finished $hosts)
	uuid=$(cat /proc/sys/kernel/random/uuid)
	[ -z "$recorded" ] || uuid=$(fact "$recorded" uuid)
	[ -n "$finished" ] || compare same "$hosts" key "have different keys: empty $ETC on all hosts"
}

# list_writers HOST ROLE STATES: the last writers of the journals in those states.
list_writers() {
	for journal in $(seq 0 $(($(fact "$1" "$2.journals") - 1))); do
		! fact "$1" "$2.journal.$journal.state" | grep -qxE "$3" ||
		    say "journal $journal by $(fact "$1" "$2.journal.$journal.writer" | grep . || say "an unknown machine")"
	done | paste -sd ';' | sed 's/;/; /g'
}

# check_blank ROLE PATH
check_blank() {
	erase="if nobody needs that data, erase it with wipefs -a, and zero its first MiB with dd"
	for h in $nodes; do
		[ "$(fact "$h" "$1.content")" != blank ] || continue
		found="$(name_of "$h"): $2 holds $(fact "$h" "$1.content")"
		has "$h" "$1.uuid" || die "$found: name another disk; or, $erase"
		found="$found with the lock table \"$(fact "$h" "$1.locktable")\""
		ways='Name another disk.  To join the cluster of that volume, type "cluster add" on one of its nodes.  To make a new cluster for the volume, add --keep-volume.'
		[ "$(fact "$h" "$1.unclean")" = 0 ] || die "$found, which is in use, or needs a replay or a repair ($(list_writers "$h" "$1" "$UNCLEAN")).
$ways"
		die "$found ($(list_writers "$h" "$1" 'clean|replayed' | grep . || say "never mounted")).
$ways  Or, $erase."
	done
}

check_disk() {
	check_unused "$nodes" "$@"
	check_same_disk "$nodes" "$@"
	! has 1 "$1.stable" || die "$2 may be another disk after a boot: name it $(fact 1 "$1.stable")"
}

check_disks() {
	[ -z "$finished" ] ||
	    die "$(name_of "$finished") belongs to the cluster $cluster, whose volume $uuid is not on $disk: name that volume's disk; this command never formats a second time"
	[ -z "$recorded" ] || check_drafted_disk
	check_disk data "$disk"
	check_blank data "$disk"
}

check_drafted_disk() {
	read_text "$recorded"
	case $(setting filesystems.data.device) in
	"$disk") return ;;
	UUID=*)
		each "$nodes" locate "UUID=$uuid"
		# shellcheck disable=SC2086 # a list
		first_with located $nodes >/dev/null || return 0
		;;
	esac
	die "an earlier run began with another disk, and may have formatted it: name that disk, or empty $ETC on all hosts"
}

check_quorum_disk() {
	initialized=''
	[ -n "$quorum" ] || return 0
	each "$nodes" disk quorum "$quorum" "$uuid"
	for h in $nodes; do
		for key in whole wwid; do
			! has "$h" data.$key || [ "$(fact "$h" data.$key)" != "$(fact "$h" quorum.$key)" ] ||
			    die "$quorum and $disk are on one disk, where a fenced node could not vote: name another quorum disk, or use --witness"
		done
		! has "$h" quorum.initialized || initialized=yes
	done
	check_disk quorum "$quorum"
	[ -n "$initialized" ] || check_blank quorum "$quorum"
}

# await_steps REMEDY: exits if one of the steps in pids fails.
await_steps() {
	failed=''
	for pid in $pids; do
		wait "$pid" || failed=yes
	done
	[ -z "$failed" ] || die "$1"
}

check_links() {
	find_addresses "$nodes"
	[ -z "$witness" ] || has "$witness" links || find_address "$witness" "$hosts"
	[ -z "$witness" ] || is_numeric "$(fact "$witness" links)" ||
	    die "the witness needs one numeric address: write --witness $(fact "$witness" ssh)=ADDRESS"
	on 1 check "$(print_conf | encode)"
	for link in $(seq "$(count_links 1)"); do
		pids=''
		for h in $nodes; do
			on "$h" links both $PORT "$(address "$h" "$link")" \
			    $(addresses "$(without "$h" "$nodes")" "$link") &
			pids="$pids $!"
		done
		await_steps "Open UDP port $PORT between the hosts, or choose their addresses with HOST=ADDRESS."
	done
}

# The witness does not run yet, so its host accepts one connection per node.
check_witness() {
	set -- "$WITNESS_PORT" "$(fact "$witness" links)"
	on "$witness" links accept "$@" "$size" &
	pids=$!
	for h in $nodes; do
		on "$h" links connect "$@" "$(name_of "$h")" &
		pids="$pids $!"
	done
	await_steps "Open TCP port $1 from all nodes to the witness, or correct its address with --witness HOST=ADDRESS."
}

# print_device NAME DRIVER [TIMEOUT]
print_device() {
	printf '    %s:\n      driver: %s\n' "$1" "$2"
	[ -z "${3:-}" ] || say "      timeout: $3"
	say "      targets: {$(for h in $nodes; do
		say "$(quote "$(name_of "$h")"): {}"
	done | paste -sd , | sed 's/,/, /g')}"
}

print_conf() (
	say "cluster: $(quote "$cluster")"
	say "nodes:"
	for h in $nodes; do
		print_node "$h" "$h"
	done
	say "membership:"
	say "  # A node that is silent for this long is fenced, and loses its open files."
	say "  failure_timeout: $timeout"
	[ -z "$quorum" ] || say "quorum: {device: {path: $(quote "$quorum")}}"
	[ -z "$witness" ] || say "quorum: {device: {witness: $(quote "$(fact "$witness" links)")}}"
	[ -z "$pair" ] || [ -n "$unreserved" ] || say "quorum: {two_node: true}"
	levels=''
	[ -n "$unreserved" ] || levels='[reservation]'
	[ -z "$reset" ] || levels="${levels:+$levels, }[watchdog]"
	if [ -z "$levels" ]; then
		say "fencing: manual"
	else
		printf 'fencing:\n  devices:\n'
		[ -n "$unreserved" ] || print_device reservation reservation
		[ -z "$reset" ] || print_device watchdog watchdog "$reset"
		say "  levels:"
		for h in $nodes; do
			say "    $(quote "$(name_of "$h")"): [$levels]"
		done
	fi
	say "filesystems:"
	# A name such as /dev/sdb may change.  Reservations need the disk before it has a volume.
	! has 1 data.unstable || [ -z "$unreserved" ] || disk=UUID=$uuid
	say "  $(quote "$volume"): {device: $(quote "$disk"), mount: /srv/$volume, auto: $([ -z "$keep" ] && say true || say false)}"
	say "x-volume-uuid: $uuid"
	[ -z "$keep" ] || say "x-keep-volume: true"
)

read_plan() { print_conf >"$tmp/text" && read_conf "$tmp/text" || exit 1; }

choose_settings() {
	# shellcheck disable=SC2086 # a list
	[ -n "$timeout" ] || { first_with hypervisor $nodes >/dev/null && timeout=30s || timeout=5s; }
	pair='' reset=''
	[ "$size" -gt 2 ] || [ -n "$quorum$witness" ] || pair=yes
	for h in $nodes; do
		! has "$h" unfit || die "$(name_of "$h"): $(fact "$h" unfit)"
		! has "$h" hidden || die "$(name_of "$h"): the volume would hide the files in /srv/$volume: move them away"
		on "$h" probe "$cluster" "$h" "$disk"
		! has "$h" unreserved || unreserved=${unreserved:-"$(name_of "$h"): $(fact "$h" unreserved)"}
	done
	for h in $nodes; do
		[ -n "$unreserved" ] || check_one_path "$h" data "$disk"
	done
}

# describe_wait SECONDS: from a failure to the end of a fence that takes so long.
describe_wait() {
	set -- $(($(setting seconds.silence) + $1)) $(($(setting seconds.loss) + $1))
	[ "$1" = "$2" ] && say "about $1 s" || say "$1 to $2 s"
}

plan_watchdog_cost() {
	item "After $((${reset%s} / 2)) s without quorum, as in the reboot of a switch, every node ends its mounts, services and guests, and is reset if that fails."
	[ "$(count_links 1)" -gt 1 ] ||
	    item "To avoid that, give each host a second link, on another switch: HOST=ADDRESS,ADDRESS."
}

# Sets reset to the watchdog's timeout, or unwatched to the reason for none.
offer_watchdog() {
	unwatched=${pair:+"two hosts need --witness or --quorum-disk for a watchdog"}
	if [ -z "$unwatched" ]; then
		read_plan
		reset=$(setting watchdog.least) delay=$(setting watchdog.wait)
		[ -n "$reset" ] || unwatched="the failure timeout is too long for a watchdog"
	fi
	text=$(print_conf | encode)
	for h in $nodes; do
		[ -z "$unwatched" ] || break
		on "$h" watchdog "$text"
		! has "$h" unwatched || unwatched="$(name_of "$h"): $(fact "$h" unwatched)"
	done
	if [ -n "$unwatched" ]; then
		[ -z "$watchdog" ] || die "--watchdog is refused: $unwatched"
	elif [ -z "$watchdog" ]; then
		answer=''
		if [ -z "$yes" ] && [ -t 0 ]; then
			say "A watchdog resets a host that hangs or is isolated, so that its services"
			say "fail over, after $(describe_wait "${delay% s}").  That has a cost:"
			plan_watchdog_cost
			printf 'Use the watchdogs? [y/n] '
			read -r answer
		fi
		case $answer in [Yy] | [Yy]es) ;; *) unwatched="all hosts have one, and --watchdog would use it" ;; esac
	fi
	[ -z "$unwatched" ] || reset=''
}

plan_start() {
	item "Start clusterd, and enable it at boot.  The volume is mounted on /srv/$volume."
	for h in $1; do
		! has "$h" direct || item "$(name_of "$h") has no systemd: make it run clusterd at boot yourself."
	done
}

describe_disk() { say "$disk ($(($(fact 1 data.size) / 2048)) MiB, $(fact 1 data.wwid | grep . || say no WWID))"; }

plan_format() {
	has 1 unreserved || item "Clear this cluster's old keys from the disk."
	item "Write a random block to the disk, and read it on every node."
	[ -n "$unreserved" ] ||
	    item "Reserve the disk, and prove that it refuses each node's writes without its key."
	item "ERASE $(describe_disk), and make the volume \"data\"."
}

plan_failover() {
	off='wait for an operator'
	[ -z "$reset" ] || off="fail over after $(describe_wait "${delay% s}"), by the watchdog"
	say "When a node fails:"
	item "The others notice that after $timeout, which the following times include.  --failure-timeout changes it${reset:+, and the timeout of the watchdog, $reset; no reload can change it later}."
	if [ -n "$unreserved" ]; then
		item "Its files, guests and other services $off."
		return
	fi
	settle=0
	# shellcheck disable=SC2086 # lists
	! { first_with assumption $nodes || first_with data.scsi_map $nodes; } >/dev/null || settle=$ARRAY_WAIT
	item "Its files are free after $(describe_wait $settle), by the reservation."
	item "Guests whose entry has \"failover: reservation\" then boot on another node."
	item "Other guests and services $off."
}

plan_outage() {
	say "When all links fail for longer than $timeout, as in the reboot of a switch:"
	if [ -n "$pair" ] && [ -z "$unreserved" ]; then
		item "One node fences the other, whose programs lose their open files, and whose guests end.  Use --witness or --quorum-disk to avoid that, or a second link on another switch: HOST=ADDRESS,ADDRESS."
		return
	fi
	if [ -n "$reset" ]; then
		plan_watchdog_cost
		item "The watchdogs leave no time to wait for a late port: the others treat its node as failed."
	else
		item "The volume blocks until the links return.  No mount, service or guest ends."
		item "The ports may return in any order, less than $timeout apart.  A later port costs its node: the others treat that node as failed."
		item "So does a port that is only a little late, if the outage was so short that another node has kept its quorum."
	fi
	[ -n "$unreserved" ] ||
	    item "Guests with \"failover: reservation\" are paused while their node has no quorum and cannot read its key on the disk."
	[ -z "$quorum$witness" ] ||
	    item "A node that keeps quorum through the ${witness:+witness}${quorum:+quorum disk} treats the others as failed."
}

print_plan() {
	read_plan
	frees=$(setting "frees.$(name_of 1)")
	say "The configuration of the cluster $cluster:"
	print_conf | sed 's/^/    /'
	say "The plan, for $(for h in $hosts; do name_of "$h"; done | xargs):"
	item "Write that file and new secrets to $ETC, unless an earlier run made the secrets."
	[ -z "$reset" ] || plan_watchdog
	[ -z "$quorum" ] || [ -n "$initialized" ] || item "ERASE $quorum, and make it the quorum disk."
	if [ -n "$keep" ]; then plan_keeping; else plan_format; fi
	[ -z "$witness" ] || item "Start the witness on $(name_of "$witness")."
	plan_start "$hosts"
	[ -z "$unreserved" ] || item "Use no reservations: $unreserved"
	# shellcheck disable=SC2086 # a list
	[ -n "$unreserved" ] || ! h=$(first_with warning $nodes) || item "Warning: $(fact "$h" warning)"
	# shellcheck disable=SC2086 # a list
	[ -n "$unreserved" ] || ! h=$(first_with assumption $nodes) ||
	    item "$(fact "$h" assumption); see \"Arrays\" in clusterd-fencing(7)."
	[ -n "$reset" ] || item "Use no watchdog: $unwatched"
	for h in $nodes; do
		plan_queue "$h" data "$disk"
	done
	plan_addresses "$nodes"
	plan_warnings
	! has 1 data.unstable || [ -n "$unreserved" ] ||
	    item "Warning W107: $disk can be another disk after a boot, and that node then mounts nothing.  Give the disk a lasting link with a rule of udev, and name that link."
	plan_failover
	plan_outage
	say "When only the array fails:"
	item "Guests and services wait, and go on when it returns, if the disk queues their requests."
	say "After a power failure of all hosts:"
	item "The cluster waits for all hosts.  Each service then starts on the first host of its \"nodes\", if the hosts' disks return within 15 s of each other."
	item "Otherwise one host can get all guests, and they do not move back.  Type \"service NAME move NODE\"."
	say "An operator is needed:"
	if [ "$frees" = nothing ]; then
		item "After each failure of a node, because nothing fences it.  Its files stay blocked until you switch it off and type \"fence confirm NODE\"."
	elif [ "$frees" != all ]; then
		item "For those other guests and services, and the programs' locks of a failed node, because a reservation stops only its writes.  They wait until it returns, or you switch it off and type \"fence confirm NODE\".  The volume recovers by itself."
	fi
	[ -n "$unreserved" ] ||
	    item "If a host is fenced while its writes wait, as when its only cable is pulled.  clusterd can then stop there, and that host needs a reboot."
	item "If one host loses all paths to the disk, and keeps its links.  Its guests and services hang, and do not fail over until you type \"fence NODE\" on another node.  That counts as a failure of the node.  The mount option disk_timeout limits that wait."
	[ -z "$pair" ] || [ -z "$unreserved" ] ||
	    item "Whenever one host is down, because the other has no quorum.  Use --witness or --quorum-disk to avoid that."
	item "If a host stays off after all were off, because the others cannot know whether it runs alone (wait_for_all).  Type \"quorum unblock\"."
}

share_secrets() {
	for file in key reload.secret; do
		# shellcheck disable=SC2086 # a list
		from=$(first_with "${file#reload.}" $nodes)
		# ask would store the secret in a file.
		secret=$(try "${from:-1}" share $file) || die "$(explain "${from:-1}" share $?)"
		secret=${secret#secret=}
		[ -n "$secret" ] || die "$(name_of "${from:-1}"): $ETC/$file cannot be read"
		each "$nodes" put $ETC/$file 600 "$secret"
		[ $file != key ] || each "$witness" put $ETC/key 600 "$secret"
	done
}

# prove_disks [DISK]: all blocks are written before one is read, since DISK and the
# quorum disk may be one disk.
prove_disks() {
	[ -z "$quorum" ] || [ -n "$initialized" ] || set -- "$@" "$quorum"
	for path; do
		on 1 mark "$path" "$run$path"
	done
	failed=''
	for path; do
		(each "$nodes" find "$path" "$run$path") || failed=yes
	done
	for path; do
		on 1 mark "$path"
	done
	[ -z "$failed" ] || exit 1
}

# reserve HOST STATUS VERB [VICTIM]
reserve() { on "$1" reserve "$2" "$3" "$cluster" "$1" "$disk" ${4:+"$4"}; }

try_fence() {
	for h in $nodes; do
		reserve "$h" 0 register
	done
	reserve 1 0 reserve
	for h in $nodes; do
		other=$((h % size + 1))
		reserve "$h" 0 write
		reserve $other 0 remove "$h"
		reserve "$h" 2 write
		reserve $other 0 write
		reserve "$h" 0 register
		reserve "$h" 0 write
		say "The disk refuses the writes of $(name_of "$h") without its key."
	done
}

write_drafts() {
	progress "Writing the configuration and the secrets to $(names "$hosts")"
	each "$hosts" draft "$(print_conf | encode)"
	share_secrets
	[ -z "$reset" ] || each "$nodes" systemd
	each "$nodes" check
}

make_quorum_disk() { [ -z "$quorum" ] || [ -n "$initialized" ] || on 1 quorum "$quorum"; }

make_volume() {
	progress "Testing that all nodes share the disk"
	# A reservation that stays would make the random block fail.
	has 1 unreserved || on 1 clear "$cluster" "$disk" "$unreserved"
	prove_disks "$disk"
	[ -n "$unreserved" ] || { progress "Trying the fence" && try_fence; }
	make_quorum_disk
	progress "Making the volume"
	on 1 format "$disk" "$cluster" "$size"
	each "$nodes" disk data "$disk" "$uuid"
	check_volume
}

check_volume() {
	for h in $nodes; do
		[ "$(fact "$h" data.content)" = "the GFS2 volume $uuid" ] ||
		    die "$(name_of "$h"): $disk does not hold the volume $uuid: check that all hosts have the same disk"
	done
}

# Accepts only the hosts of the run that has made or kept the volume.
check_recorded_hosts() {
	for h in $hosts; do
		has "$h" uuid && has "$h" key ||
		    die "$(name_of "$h") is not a host of the cluster $cluster: leave it out, and use \"cluster add\" afterwards"
		has "$h" finished || compare same "$hosts" text "have different configurations: name the hosts of the run that made the volume"
		read_text "$h"
		[ "$h" = "$witness" ] || is_set "nodes.$(name_of "$h").id" ||
		    die "$(name_of "$h") is not a node in its $(fact "$h" file): name the hosts of the run that made the volume"
	done
	check_volume
	! is_set x-keep-volume || name_volume
}

plan_rest() {
	say "$disk holds the volume of the cluster $cluster already.  The plan:"
	item "Keep the volume, the secrets and the configuration."
	plan_start "$hosts"
}

# Makes the checks that follow those of the volume's disk, and prints the plan.
plan_cluster() {
	check_quorum_disk
	choose_settings
	[ -z "$keep" ] || check_old_keys
	progress "Testing the network"
	check_links
	[ -z "$witness" ] || check_witness
	offer_watchdog
	print_plan
}

# start_hosts start|launch
start_hosts() {
	progress "Starting clusterd on $(names "$hosts")"
	each "$witness" "$1" -w
	each "$nodes" "$1"
}

create_main() {
	parse_create "$@"
	progress "Checking the hosts and the disk"
	each "$hosts" facts
	check_machines "$hosts"
	check_records
	each "$nodes" disk data "$disk" "$uuid"
	# shellcheck disable=SC2086 # a list
	if h=$(first_with keeping $hosts) || { [ -n "$keep" ] && [ -z "$recorded" ]; }; then
		[ -n "$keep" ] || die "$(name_of "$h") has the draft of a run with --keep-volume: add that option, or empty $ETC on all hosts"
		keep_volume
		return
	fi
	if [ -n "$keep" ] || [ "$(fact 1 data.uuid)" = "$uuid" ]; then
		check_recorded_hosts
		plan_rest
		consent "$cluster" "$hosts"
	else
		check_disks
		plan_cluster
		consent "$cluster" "$hosts"
		write_drafts
		make_volume
	fi
	each "$hosts" commit
	start_hosts start
	progress "Waiting for the volume"
	each "$nodes" wait fs "$volume"
	try 1 status
}
