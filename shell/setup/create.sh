# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# `cluster create`.  The number of a host is its node id.  main.sh has the
# invariants.

parse_create() {
	cluster='' disk='' quorum='' arbiter='' timeout='' watchdog='' unreserved=''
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
		--no-reservations) unreserved="you gave --no-reservations" ;;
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
	nodes=$(seq $count) size=$count
	if [ -n "$arbiter" ]; then
		list_host "$arbiter"
		has $count links || ! is_numeric "$bare" || note $count links "$bare"
		witness=$count
	fi
	hosts="$nodes $witness"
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
		die "$(name_of "$h") belongs to a cluster, since it has $found: remove it from that cluster as clusterd-admin(7) says, and empty $ETC and /var/lib/clusterd"
	done
	compare same "$hosts" uuid "belong to different clusters named $cluster: empty $ETC on the hosts whose cluster is not needed"
	# shellcheck disable=SC2086 # a list
	recorded=$(first_with uuid $hosts) finished=$(first_with finished $hosts)
	uuid=$(cat /proc/sys/kernel/random/uuid)
	[ -z "$recorded" ] || uuid=$(fact "$recorded" uuid)
	[ -n "$finished" ] || compare same "$hosts" key "have different keys: empty $ETC on all hosts"
}

# check_blank ROLE PATH
check_blank() {
	for h in $nodes; do
		[ "$(fact "$h" "$1.content")" = blank ] ||
		    die "$(name_of "$h"): $2 holds $(fact "$h" "$1.content"): name another disk; or, if nobody needs that data, erase it with wipefs -a, and zero its first MiB with dd"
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
	[ -z "$recorded" ] || decode "$(fact "$recorded" text)" | grep -qF "{device: $(quote "$disk"), " ||
	    die "an earlier run began with another disk, and may have formatted it: name that disk, or empty $ETC on all hosts"
	check_disk data "$disk"
	check_blank data "$disk"
	initialized=''
	[ -n "$quorum" ] || return 0
	each "$nodes" disk quorum "$quorum" "$uuid"
	for h in $nodes; do
		for key in whole wwid; do
			! has "$h" data.$key || [ "$(fact "$h" data.$key)" != "$(fact "$h" quorum.$key)" ] ||
			    die "$quorum and $disk are on one disk, where a fenced node could not vote: name another quorum disk, or use --witness"
		done
		# A draft names a quorum disk only if that disk was blank.
		[ "$(fact "$h" quorum.drafted)" != "$cluster" ] ||
		    ! decode "$(fact "$h" text)" | grep -qF "{path: $(quote "$quorum")}" || initialized=yes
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
	say "  data: {device: $(quote "$disk"), mount: /srv/data, auto: true}"
	say "x-volume-uuid: $uuid"
)

choose_settings() {
	# shellcheck disable=SC2086 # a list
	[ -n "$timeout" ] || { first_with hypervisor $nodes >/dev/null && timeout=30s || timeout=5s; }
	pair='' reset=''
	[ "$size" -gt 2 ] || [ -n "$quorum$witness" ] || pair=yes
	for h in $nodes; do
		! has "$h" unfit || die "$(name_of "$h"): $(fact "$h" unfit)"
		! has "$h" hidden || die "$(name_of "$h"): the volume would hide the files in /srv/data: move them away"
		on "$h" probe "$cluster" "$h" "$disk"
		! has "$h" unreserved || unreserved=${unreserved:-"$(name_of "$h"): $(fact "$h" unreserved)"}
	done
}

# Sets reset to the watchdog's timeout, or unwatched to the reason for none.
offer_watchdog() {
	unwatched=${pair:+"two hosts need --witness or --quorum-disk for a watchdog"}
	if [ -z "$unwatched" ]; then
		# clusterd -n answers a timeout that is too short with the least.
		on 1 watchdog "$(reset=1s print_conf | encode)"
		reset=$(fact 1 least)
		[ -n "$reset" ] || unwatched="clusterd -n accepts no timeout: $(fact 1 unwatched)"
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
			printf 'fail over, after %s.  Use the watchdogs? [y/n] ' "$(fact 1 wait)"
			read -r answer
		fi
		case $answer in [Yy] | [Yy]es) ;; *) unwatched="all hosts have one, and --watchdog would use it" ;; esac
	fi
	[ -z "$unwatched" ] || reset=''
}

plan_start() {
	item "Start clusterd, and enable it at boot.  The volume is mounted on /srv/data."
	for h in $1; do
		! has "$h" direct || item "$(name_of "$h") has no systemd: make it run clusterd at boot yourself."
	done
}

print_plan() {
	say "The configuration of the cluster $cluster:"
	print_conf | sed 's/^/    /'
	say "The plan, for $(for h in $hosts; do name_of "$h"; done | xargs):"
	item "Write that file and new secrets to $ETC, unless an earlier run made the secrets."
	[ -z "$reset" ] || plan_watchdog
	has 1 unreserved || item "Clear this cluster's old keys from the disk."
	item "Write a random block to the disk, and read it on every node."
	[ -n "$unreserved" ] ||
	    item "Reserve the disk, and prove that it refuses each node's writes without its key."
	[ -z "$quorum" ] || [ -n "$initialized" ] || item "ERASE $quorum, and make it the quorum disk."
	item "ERASE $disk ($(($(fact 1 data.size) / 2048)) MiB, $(fact 1 data.wwid | grep . || say no WWID)), and make the volume \"data\"."
	[ -z "$witness" ] || item "Start the witness on $(name_of "$witness")."
	plan_start "$hosts"
	[ -z "$unreserved" ] || item "Use no reservations: $unreserved"
	# shellcheck disable=SC2086 # a list
	[ -n "$unreserved" ] || ! h=$(first_with warning $nodes) || item "Warning: $(fact "$h" warning)"
	[ -n "$reset" ] || item "Use no watchdog: $unwatched"
	[ -z "$reset" ] ||
	    item "With the watchdog's timeout of $reset, a lost node's services fail over after $(fact 1 wait)."
	plan_addresses "$nodes"
	say "An operator is needed:"
	if [ "$(fact 1 frees)" = nothing ]; then
		item "After each failure of a node, because nothing fences it.  Its files stay blocked until you switch it off and type \"fence confirm NODE\"."
	elif [ "$(fact 1 frees)" != all ]; then
		item "For the services and the programs' locks of a failed node, because a reservation stops only its writes.  They wait until it returns, or you switch it off and type \"fence confirm NODE\".  The volume recovers by itself."
	fi
	[ -z "$pair" ] || [ -z "$unreserved" ] ||
	    item "Whenever one host is down, because the other has no quorum.  Use --witness or --quorum-disk to avoid that."
	item "If a host stays off after all were off, because the others cannot know whether it runs alone (wait_for_all).  Type \"quorum unblock\"."
}

share_secrets() {
	for file in key reload.secret; do
		# shellcheck disable=SC2086 # a list
		from=$(first_with "${file#reload.}" $nodes)
		secret=$(try "${from:-1}" share $file | sed -n 's/^secret=//p')
		[ -n "$secret" ] || die "$(name_of "${from:-1}"): $ETC/$file cannot be made"
		each "$nodes" put $ETC/$file 600 "$secret"
		[ $file != key ] || each "$witness" put $ETC/key 600 "$secret"
	done
}

# Both blocks are written before one is read: the disks may be one disk.
prove_disks() {
	set -- "$disk"
	[ -z "$quorum" ] || [ -n "$initialized" ] || set -- "$disk" "$quorum"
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

make_volume() {
	each "$hosts" draft "$(print_conf | encode)"
	share_secrets
	[ -z "$reset" ] || each "$nodes" systemd
	each "$nodes" check
	# A reservation that stays would make the random block fail.
	has 1 unreserved || on 1 clear "$cluster" "$disk" "$unreserved"
	prove_disks
	say "All nodes share the disk."
	[ -n "$unreserved" ] || try_fence
	[ -z "$quorum" ] || [ -n "$initialized" ] || on 1 quorum "$quorum"
	on 1 format "$disk" "$cluster" "$size"
	say "The volume is made."
	each "$nodes" disk data "$disk" "$uuid"
}

check_volume() {
	for h in $nodes; do
		[ "$(fact "$h" data.content)" = "the GFS2 volume $uuid" ] ||
		    die "$(name_of "$h"): $disk does not hold the volume $uuid: check that all hosts have the same disk"
	done
}

plan_rest() {
	for h in $hosts; do
		has "$h" uuid && has "$h" key ||
		    die "$(name_of "$h") is not a host of the cluster $cluster: leave it out, and use \"cluster add\" afterwards"
		has "$h" finished || compare same "$hosts" text "have different configurations: name the hosts of the run that made the volume"
		[ "$h" = "$witness" ] || decode "$(fact "$h" text)" | grep -qE "^ +\"?$(name_of "$h")\"?:" ||
		    die "$(name_of "$h") is not a node in its $(fact "$h" file): name the hosts of the run that made the volume"
	done
	check_volume
	say "$disk holds the volume of the cluster $cluster already.  The plan:"
	item "Keep the volume, the secrets and the configuration."
	plan_start "$hosts"
}

create_main() {
	parse_create "$@"
	each "$hosts" facts
	check_machines "$hosts"
	check_records
	each "$nodes" disk data "$disk" "$uuid"
	if [ "$(fact 1 data.content)" = "the GFS2 volume $uuid" ]; then
		plan_rest
		consent "$cluster" "$hosts"
	else
		check_disks
		choose_settings
		check_links
		[ -z "$witness" ] || check_witness
		offer_watchdog
		on 1 frees "$(print_conf | encode)"
		print_plan
		consent "$cluster" "$hosts"
		make_volume
		check_volume
	fi
	each "$hosts" commit
	each "$witness" start -w
	each "$nodes" start
	each "$nodes" wait fs data
	try 1 status
}
