# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# `cluster add`, on a member.  The new host has the number 1.  No step writes to
# a raw disk.  main.sh has the invariants.

# read_conf FILE: stores its normal form as lines "SECTION.NAME.KEY=VALUE".
read_conf() {
	clusterd -nv -f "$1" 2>"$tmp/said" >"$tmp/normal" || return
	awk '{
		depth = (match($0, /[^ ]/) - 1) / 2
		key = $1; gsub(/[":]/, "", key)
		path[depth] = (depth > 0 ? path[depth - 1] "." : "") key
		sub(/^[^:]*: */, "")
		sub(/^\{file: /, "file:") && sub(/\}$/, "")
		if (sub(/^\[/, "")) gsub(/[]" ]/, "")
		print path[depth] "=" $0
	}' "$tmp/normal" | sed -E '/=(file:)?"/{s/"//; s/"$//; s/\\(.)/\1/g;}' >"$tmp/conf"
}

setting() { awk -v key="$1=" 'index($0, key) == 1 { print substr($0, length(key) + 1) }' "$tmp/conf"; }
is_set() { grep -q "^$1=" "$tmp/conf"; }

# list_names SECTION
list_names() { sed -n "s/^$1\\.\\([^.=]*\\)=.*/\\1/p" "$tmp/conf"; }

# Reaches a member by its name, or else by its first address.
list_members() {
	own=$(clustershell --json status | grep -o '"node": *"[^"]*"' | head -n 1 | cut -d '"' -f 4)
	for member in $(without "$new" "$(list_names nodes)"); do
		list_host "$member=$(setting "nodes.$member.links")"
		nodes="$nodes $count"
		[ "$member" != "$own" ] || { note $count local yes && me=$count; }
		ask $count facts 2>/dev/null && continue
		note $count ssh "$(address $count 1)"
		on $count facts
	done
	[ -n "${me:-}" ] || die "$new is the name of this node: run the command on another member"
	is_set quorum.device.witness || return 0
	list_host "$(setting quorum.device.witness)"
	witness=$count
	on $witness facts
	[ "$(fact $witness key)" = "$(fact "$me" key)" ] ||
	    die "the witness lacks this cluster's key in $ETC/key: add the node by hand, as clusterd-admin(7) says"
}

# Adds the node to the nodes, to the devices that list all nodes without a port,
# and to the levels.  A third node ends two_node.
extend_conf() {
	id=$(($(sed -n 's/^nodes\.[^.]*\.id=//p' "$tmp/conf" | sort -n | tail -n 1) + 1))
	awk -v line="$(print_node 1 $id)" -v name="$(quote "$new")" -v n="$(list_names nodes | wc -l)" '
	FNR == NR { if (/^  [^ #]+: +\{id: .*\}/) node = FNR
		if (/^    [^ #]+: +\[\[/) level = FNR
		next }
	$0 == "quorum: {two_node: true}" { next }
	/^ +targets: \{.*\}$/ && n > 1 && gsub(/\{\}/, "{}") == n { sub(/\}$/, ", " name ": {}}") }
	{ print }
	FNR == node { print line }
	FNR == level { sub(/[^ ]+:/, name ":"); print }' "$tmp/old" "$tmp/old" >"$tmp/new"
	read_conf "$tmp/new" && is_set "nodes.$new.id" && return
	grep -A 3 ': error ' "$tmp/said" >&2
	die "$new cannot be added to this $CONF automatically: write the node and its fence devices there, and run the command again"
}

check_new_host() {
	! has 1 unfit || die "$new: $(fact 1 unfit)"
	if has 1 key || has 1 file || has 1 state || has 1 running; then
		# A clone of a member has the key too, and that member's state.
		[ "$(fact 1 key)" = "$(checksum "$keyfile")" ] &&
		    { ! has 1 state || decode "$(fact 1 text)" | grep -qE "^ +\"?$new\"?:"; } ||
		    die "$new belongs to a cluster, or is a clone of a node: empty $ETC and /var/lib/clusterd there, if no cluster needs them"
	fi
	state=$(clustershell --json node "$new" 2>/dev/null | sed -n 's/.*"state": *"\([^"]*\)".*/\1/p')
	case $state in
	'' | absent | fenced) ;;
	*) has 1 finished || die "the cluster has a node $new, which is $state: give the new host another name, or see \"Replace a dead node\" in clusterd-admin(7)" ;;
	esac
}

check_shared_disk() {
	each "$me 1" disk added "$1" none
	check_same_disk "$me 1" added "$1"
	has 1 running || check_unused 1 added "$1"
}

check_new_disks() {
	volumes=''
	for fs in $(list_names filesystems); do
		case ,$(setting "filesystems.$fs.nodes"), in ,, | *,"$new",*) ;; *) continue ;; esac
		path=$(setting "filesystems.$fs.device")
		check_shared_disk "$path"
		[ "$(setting "filesystems.$fs.auto")" != true ] || volumes="$volumes $fs"
		! has 1 hidden || [ "$(setting "filesystems.$fs.mount")" != /srv/data ] ||
		    die "$new: the volume would hide the files in /srv/data: move them away"
		grep -q '\.driver=reservation$' "$tmp/conf" || continue
		on 1 probe "$(setting cluster)" "$(setting "nodes.$new.id")" "$(fact 1 added.device)"
		! has 1 unreserved || die "$new cannot be fenced: $(fact 1 unreserved)"
	done
	! is_set quorum.device.path || check_shared_disk "$(setting quorum.device.path)"
}

# The members' daemons have the port, so only the new host can listen.
check_new_links() {
	port=$(setting transport.port)
	for link in $(seq "$(count_links 1)"); do
		own=$(address 1 "$link")
		case $own in tipc:*) continue ;; esac
		rm -f "$tmp/heard"
		{
			try 1 links listen "$port" "$own" $(addresses "$nodes" "$link")
			say $? >"$tmp/heard"
		} &
		until [ -s "$tmp/heard" ]; do
			for h in $nodes; do
				on "$h" links send "$port" "$(address "$h" "$link")" "$own"
			done
		done
		[ "$(cat "$tmp/heard")" = 0 ] ||
		    die "Open UDP port $port between the hosts, or choose the address with HOST=ADDRESS."
	done
}

copy_secrets() {
	{
		say "$keyfile"
		[ ! -e "${keyfile%/*}/reload.secret" ] || say "${keyfile%/*}/reload.secret"
		sed -n 's/^fencing\.[^=]*=file://p' "$tmp/conf" | sort -u
	} >"$tmp/secrets"
	while IFS= read -r file; do
		secret=$(encode "$file") || exit 1
		on 1 put "$file" 600 "$secret"
	done <"$tmp/secrets"
}

add_main() {
	for word; do
		case $word in --yes) yes=yes ;; *) list_host "$word" ;; esac
	done
	[ $count = 1 ] || misuse "name one host"
	clustershell wait quorum 5 >/dev/null || die "run this command on a node that has quorum"
	cp $CONF "$tmp/old" && cp $CONF "$tmp/new" && read_conf "$tmp/old" ||
	    die "$CONF cannot be used: see clusterd -n"
	keyfile=$(setting transport.key | sed 's/^file://')
	on 1 facts
	new=$(name_of 1)
	list_members
	check_machines "1 $nodes $witness"
	check_new_host
	has 1 links || note 1 links "$(fact 1 connection | cut -d ' ' -f 3)"
	if is_set "nodes.$new.id"; then
		note 1 links "$(setting "nodes.$new.links")"
	elif [ "$(count_links 1)" = "$(count_links "$me")" ]; then
		extend_conf
	else
		die "$new needs one address on each of the cluster's networks: write HOST=ADDRESS,..."
	fi
	check_new_disks
	has 1 running || check_new_links
	[ -z "$witness" ] || ! has "$witness" running ||
	    on 1 links connect "$(setting quorum.device.port)" "$(setting quorum.device.witness)" "$new"
	reset=''
	for device in $(sed -n 's/^fencing\.devices\.\(.*\)\.driver=watchdog$/\1/p' "$tmp/conf"); do
		has 1 running || ! is_set "fencing.devices.$device.targets.$new" || reset=yes
	done
	[ -z "$reset" ] || on 1 watchdog "$(encode "$tmp/new")"
	! has 1 unwatched || die "$new cannot use the cluster's watchdog: $(fact 1 unwatched)"

	say "The plan, for the cluster $(setting cluster):"
	item "Copy the configuration and the secrets to $new."
	[ -z "$reset" ] || plan_watchdog
	item "Reload $CONF on all nodes, with these changes:"
	{
		edits=$(clustershell config diff 2>&1) || say "$edits"
		grep -vxFf "$tmp/old" "$tmp/new" || say "(no new lines)"
	} | sed 's/^/      /'
	! grep -qx 'quorum: {two_node: true}' "$tmp/old" || item "End two_node: two of three nodes have quorum."
	[ -z "$witness" ] || item "Copy that file to the witness, and restart the witness."
	plan_start 1
	consent "$new" "1 $me $witness"
	copy_secrets
	[ -z "$reset" ] || on 1 systemd
	on 1 check "$(encode "$tmp/new")"
	[ "$(checksum $CONF)" = "$(checksum "$tmp/old")" ] || die "$CONF has changed meanwhile"
	on "$me" put "$(readlink -f $CONF)" "$(stat -L -c %a $CONF)" "$(encode "$tmp/new")" replace
	clustershell reload >/dev/null || exit 1
	each "$witness" put $CONF "$(stat -L -c %a $CONF)" "$(encode $CONF)" replace
	each "$witness" start -w
	has 1 running || on 1 put $CONF "$(stat -L -c %a $CONF)" "$(encode $CONF)" replace
	on 1 start
	on 1 wait quorum
	for fs in $volumes; do
		on 1 wait fs "$fs"
	done
	clustershell status
}
