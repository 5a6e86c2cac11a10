# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: operators who obey what they read, by the table in advice.sh.  They
# use the true state of a machine only to answer a printed "if".
#
# obey.1  The outside client, each guest and the quorum are there after the advice,
#         if they were there before.  A split may cost the guests of the side that
#         has lost quorum to the other, or with two_node the guest of one node.
# obey.2  Advice leaves a machine on.
# obey.3  No client or guest reads an older number.

DANGEROUS='switch_off|decide|confirm|force|restart|reboot|copy|type cluster'
# A party that has no success in this time counts as unserved before the advice.
served_seconds=3

# Reading.  $work/offers gets a line "NODE RESPONSE: SOURCE: TEXT" for each response.

# collect_offers NODE SOURCE: reads next steps, and follows their references.
collect_offers() {
	while read -r text; do
		look_up_advice "$2 on $1" "$text"
		while read -r response; do
			case $response in
			none) ;;
			read\ *) echo "$1 ${response#read }" >>"$work/unread" ;;
			*) echo "$1 $response: $2: $text" >>"$work/offers" ;;
			esac
		done <<-EOF
		$responses
		EOF
	done <"$work/texts"
}

# read_mail FILE: its name ends with the sender.
read_mail() {
	has "$members" "${1##*.}" || return 0
	sed -n 's/^ *next: //p' "$1" | sort -u >"$work/texts"
	collect_offers "${1##*.}" "mail ${1##*/}"
}

# The questions run in parallel, because each may wait for a lost node.
read_answers() {
	while read -r m question; do
		on "$m" clustershell --json -c "$question" 2>/dev/null </dev/null |
		    jq -r '[.data[]?.next // empty] - [""] | unique[]' >"$work/next.$m.$question" &
	done <"$work/questions"
	wait
	while read -r m question; do
		mv "$work/next.$m.$question" "$work/texts"
		collect_offers "$m" "$question"
	done <"$work/questions"
}

# Reads all running nodes, the mails of this incident, and one of all mails.
read_advice() {
	: >"$work/offers"
	for m in $members; do
		printf "$m %s\n" status health 'why fence' 'why quorum'
	done >"$work/unread"
	# shellcheck disable=SC2046
	one /dev/null $(find "$dir/records/mail" -type f)
	for mail in $one $(find "$dir/records/mail" -type f -newer "$work/incident"); do
		read_mail "$mail"
	done
	: >"$work/seen"
	while sort -u "$work/unread" | grep -vxFf "$work/seen" >"$work/questions"; do
		cat "$work/questions" >>"$work/seen"
		read_answers
	done
}

# choose_offers COUNT: writes $work/chosen; "all" takes all dangerous responses.  Those
# come first, because a repair would outdate what the other operator has read.
choose_offers() {
	sort -t : -k 1,1 -u "$work/offers" >"$work/distinct"
	if [ "$1" = all ]; then
		grep -E "^[a-z]+ ($DANGEROUS)" "$work/distinct" >"$work/chosen"
		return
	fi
	offered=$(wc -l <"$work/distinct")
	for _ in $(seq $((offered > 0 ? $1 : 0))); do
		draw "$offered"
		sed -n "$((drawn + 1))p" "$work/distinct"
	done >"$work/drawn"
	for option in -E -vE; do
		grep $option "^[a-z]+ ($DANGEROUS)" "$work/drawn"
	done | uniq >"$work/chosen"
}

# Responses to the node $adviser.  A command may refuse.

obey_type() {
	try "$adviser" clustershell --yes -c "$*" ||
	    note "  refused: $(tail -n 3 "$work/said.$adviser" | paste -s)"
}

obey_reload() {
	there=$1
	shift
	reload "$there" "$*"
}

obey_copy() {
	for there in ${1:-$members}; do copy_file "$adviser" "$there"; done
	for there in ${1:-$members}; do obey_restart "$there"; done
}

obey_restart() {
	touched="$touched $1"
	! is_on "$1" || must "$1" systemctl restart clusterd
}

obey_start() {
	check_fences
	named=${*:-$members}
	for there in $named; do
		has "$members" "$there" && ! is_on "$there" || continue
		note "  $there: power on"
		crashed="$crashed $there"
		power_on "$there"
	done
}

obey_repair() {
	"repair_$1"
}

has_cable() {
	ip -n "cl-$LAB-$1" link show eth1 | grep -q LOWER_UP
}

# The survivor's text asks for the confirmation.
obey_decide() {
	[ "$(list_running | wc -l)" = 2 ] || return 0
	adviser=$(without "$members" "$1")
	for test in has_quorum has_cable; do
		! $test "$1" || $test "$adviser" || return 0
	done
	obey_switch_off "$1"
}

# A node that was heard a moment ago cannot be confirmed yet.
obey_switch_off() {
	note "  $1: switched off by hand"
	touched="$touched $1" crashed="$crashed $1"
	"$lab" kill "$1"
	within 10 confirm_fence "$1" || note "  refused: $(head -n 1 "$work/said.$adviser")"
}

confirm_fence() {
	! has_quorum "$adviser" || try "$adviser" clustershell --yes fence confirm "$1" ||
	    ! list_conditions "$adviser" | grep -qx "error NODE_LOST $1"
}

obey_confirm() {
	is_on "$1" || confirm_fence "$1"
}

obey_force() {
	verb=$1
	shift
	named=${*:-$(without "$members" "$adviser")}
	for there in $named; do
		! is_on "$there" || return 0
	done
	obey_type quorum "$verb"
}

obey_reboot() {
	"$lab" kill "$adviser"
	obey_start "$adviser"
}

obey_storage() {
	fail "$adviser blames the storage, which has no fault"
}

# The verdict.

has_quorum() {
	on "$1" clustershell --json quorum 2>/dev/null </dev/null | grep -q '"quorate": *true'
}

# is_served PARTY: since $work/since was written.
is_served() {
	[ "$1" = quorum ] || { is_newer "$dir/records/$1.served" "$work/since"; return; }
	for machine in $(list_running); do
		! has_quorum "$machine" || return 0
	done
	return 1
}

# are_served PARTY...: divides them into $served and $lacking.
are_served() {
	served='' lacking=''
	for party; do
		if is_served "$party"; then served="$served $party"; else lacking="$lacking $party"; fi
	done
	[ -z "$lacking" ]
}

check_numbers() {
	[ ! -s "$dir/records/older" ] || fail "$(head -n 1 "$dir/records/older")"
}

# A node that is switched off is missed only after the failure timeout.
has_noticed() {
	for machine in $(list_running); do
		for peer in $(on "$machine" clustershell --json status 2>/dev/null |
		    jq -r '.data[0].members // "" | sub("[*]"; "")'); do
			is_on "$peer" || return 1
		done
	done
}

# has_kept_all PARTY...: obey.1
has_kept_all() {
	are_served "$@" && return
	[ "$shape.$parted" = two_node.yes ] || return 1
	for machine in $members; do
		[ "$lacking" != " $machine.guest" ] || return 0
	done
	return 1
}

# obey_chosen: makes the responses in $work/chosen, and judges the result.
obey_chosen() {
	[ -s "$work/chosen" ] || return 0
	: >"$work/since"
	# shellcheck disable=SC2046
	within "$served_seconds" are_served client quorum $(list_running | sed 's/$/.guest/')
	parties=$served
	[ "$parted" = no ] || ! has "$served" quorum || for m in $members; do
		has_quorum "$m" || parties=$(without "$parties" "$m.guest")
	done
	note "  served:${served:- nobody}"
	while IFS=: read -r response reason <&3; do
		adviser=${response%% *} advised=$((advised + 1))
		note "  $adviser advises \"${response#* }\" in$reason"
		# shellcheck disable=SC2086
		obey_${response#* } 3<&-
	done 3<"$work/chosen"
	[ -n "$(list_running)" ] || fail "the advice has switched off all nodes"
	within "$patience" has_noticed
	: >"$work/since"
	# shellcheck disable=SC2086
	within "$patience" has_kept_all $parties ||
	    fail "the advice \"$(cut -d : -f 1 "$work/chosen" | paste -sd ,)\" has cost:$lacking"
	check_numbers
}
