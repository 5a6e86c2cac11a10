#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the rules of guest_tpm.sh and guest_adopt.sh with mocks of virsh, swtpm and /proc.
# regress/recipes/guest_tpm.sh runs the real programs.

SRC=@SRC@ O=@O@
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"
# shellcheck source=regress/rig/net/guest_mocks.sh
. "$SRC/regress/rig/net/guest_mocks.sh"
require_host
isolate_case "$@"

TPM="<tpm><backend type='emulator' version='2.0'/></tpm>"
TPMS=/var/lib/libvirt/swtpm
LOCAL=$TPMS/$UUID/tpm2/tpm2-00.permall
LOCK=/run/clusterd/guests/$UUID.lock

# Like libvirt, the mock makes new keys if the folder is missing.  It records the
# volume's files at each resume.
prepare_tpm() {
	prepare
	atf_check mount -t tmpfs -o mode=755 mock /var/lib
	ln -s /bin/true bin/swtpm_setup
	write_xml "$TPM"
	sed -i "s|^create)|& [ -e ${LOCAL%/*} ] \\|\\| { mkdir -p ${LOCAL%/*}; echo new >$LOCAL; }|" bin/virsh
	echo "ls '$VOLUME' >resumed; echo running >state" >on.resume
}

set_local() {
	mkdir -p "${LOCAL%/*}" && echo "$1" >"$LOCAL.new" && mv "$LOCAL.new" "$LOCAL"
}

# print_slot NUMBER: decodes it as the manual says.
print_slot() {
	dd if="$XML.tpm" bs=512K skip="$1" count=1 status=none | sed -n '/^sum=/q; 2,$p' | base64 -d
}

await() {
	deadline=$(($(date +%s) + 120))
	until "$@"; do
		[ "$(date +%s)" -lt $deadline ] || atf_fail "never succeeded: $*"
		sleep 0.1
	done
}

is_copied() {
	[ ! -e $STATE/uncopied ] && [ "$(print_slot 0) $(print_slot 1)" = "$1 $1" ]
} 2>/dev/null

# Ends qemu, and waits for the end of the unit.
end_guest() {
	: >/proc/$MAINPID/cmdline
	atf_check flock -w 120 "$LOCK" true
}

boot_first() {
	touch "$XML.new-tpm"
	atf_check -o ignore "$GUEST" start web-1
}

refuses_boot() {
	: >calls
	atf_check -s exit:1 -e match:"$1" "$GUEST" start web-1
	has_called 0 resume
}

damage_slot() {
	atf_check sh -c 'printf "!" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none' sh \
	    "$XML.tpm" $(($1 * 524288 + 10))
}

atf_test_case boot
boot_body() {
	prepare_tpm
	refuses_boot 'web.xml.tpm is missing'
	tests stopped 14 'is missing'
	tests spare 0 ^32
	atf_check test ! -e $TPMS

	# The guest does not run with keys that the volume lacks.
	touch "$XML.new-tpm"
	atf_check mount -o remount,size=512k "$VOLUME"
	refuses_boot 'cannot be written'
	end_guest
	atf_check mount -o remount,size=9M "$VOLUME"
	atf_check -o match:"is now in $TPMS/$UUID" "$GUEST" start web-1
	atf_check -o match:'^web.xml.tpm$' -o not-match:new-tpm cat resumed
	atf_check -o match:"version='2.0' persistent_state='yes'/>" cat booted
	atf_check -o inline:'600 0 1048576\n' stat -c '%a %u %s' "$XML.tpm"
	set_local keys
	end_guest
	atf_check_equal keys "$(print_slot 0)"

	# The volume's state wins over a mark, and over a local state, which is kept.
	set_local other
	chmod 644 "$XML.tpm"
	boot_first
	atf_check -o inline:'keys\n' cat "$LOCAL"
	atf_check -o not-match:new-tpm cat resumed
	atf_check -o inline:'600\n' stat -c %a "$XML.tpm"
	end_guest
	atf_check "$GUEST" start web-1
	end_guest
	atf_check -o inline:'new\nother\n' sh -c "cat $TPMS/$UUID.*/tpm2/* | sort"

	for slot in 0 1; do
		damage_slot $slot
		rm -r "${TPMS:?}"
		atf_check "$GUEST" start web-1
		atf_check -o inline:'keys\n' cat "$LOCAL"
		await is_copied keys
		end_guest
	done
	damage_slot 0
	damage_slot 1
	touch "$XML.new-tpm"
	refuses_boot 'is damaged'
	rm "$XML.tpm"
	mkdir "$XML.tpm"
	refuses_boot 'cannot be read'
}

atf_test_case same_uuid
same_uuid_body() {
	prepare_tpm
	touch "$XML.new-tpm"
	set_local clone
	echo "[ \$2 = --all ] || echo '$UUID clone'" >on.list
	refuses_boot 'clone has the same UUID'
	rm on.list
	atf_check -s exit:1 -e match:'same UUID' flock "$LOCK" "$GUEST" start web-1
	atf_check -o inline:'clone\n' cat "$LOCAL"
}

atf_test_case copies
copies_body() {
	prepare_tpm
	boot_first
	cp "$XML.tpm" first

	# A copy needs neither libvirt nor free space.
	mv bin/virsh virsh
	atf_check mount -o remount,size=2M "$VOLUME"
	atf_check -s not-exit:0 -e ignore cp /dev/zero "$VOLUME/filler"
	large=$(head -c 90000 /dev/urandom | od -An -v -tx1 | tr -d ' \n')
	for value in "$large" small; do
		set_local "$value"
		await is_copied "$value"
	done
	rm "$VOLUME/filler"
	mv virsh bin

	for fault in 'cp first "$1"' 'rm "$1"' 'truncate -s 20 "$1"'; do
		sh -c "$fault" sh "$XML.tpm"
		atf_check "$GUEST" watch web-1 free
		await is_copied small
	done

	# Root follows no link of swtpm's user, and waits for no pipe.
	echo secret >/run/secret
	for fault in 'ln -s /run/secret' mkfifo; do
		$fault "$LOCAL.new" && mv "$LOCAL.new" "$LOCAL"
		await grep -qs 'has not written' $STATE/uncopied
		atf_check_equal small "$(print_slot 0)"
		set_local small
		await is_copied small
	done

	# The unit outlasts qemu and systemd's signal, until the volume takes the last state.
	atf_check mount -o remount,ro "$VOLUME"
	set_local last
	await grep -qs 'not yet in .*Read-only' $STATE/uncopied
	: >/proc/$MAINPID/cmdline
	find /run/proc/[0-9]*/fd/6 -lname "$LOCK" 2>/dev/null | while read -r path; do
		[ "$(stat -L -c %d:%i "$path")" != "$(stat -c %d:%i "$LOCK")" ] ||
		    kill "$(echo "$path" | cut -d / -f 4)" || :
	done
	atf_check -s exit:1 flock -n "$LOCK" true
	atf_check mount -o remount,rw "$VOLUME"
	end_guest
	atf_check_equal last "$(print_slot 0)"
}

# The file becomes unreadable after the last periodic copy, which the mock of sleep awaits.
atf_test_case last_read
last_read_body() {
	prepare_tpm
	mkfifo wakes
	printf '#!/bin/sh\ntouch %s/sleeps; cat %s/wakes\n' "$PWD" "$PWD" >bin/sleep
	chmod 755 bin/sleep
	boot_first
	atf_check timeout 120 sh -c 'until [ -e sleeps ]; do command -p sleep 0.1; done'
	rm "$LOCAL"
	: >/proc/$MAINPID/cmdline
	: >wakes
	end_guest
	atf_check -o match:"may lack the TPM's last changes, because swtpm" "$GUEST" flush web-1
}

# A write ends in the middle of a slot, as in a power loss.  The other slot may be torn too.
atf_test_case torn_writes
torn_writes_body() {
	prepare_tpm
	cat >bin/dd <<-EOF
	#!/bin/sh
	case \$* in *seek=*fsync*) ;; *) exec $(command -v dd) "\$@" ;; esac
	[ ! -e $PWD/passes ] || { rm $PWD/passes; exec $(command -v dd) "\$@"; }
	head -c 12 | $(command -v dd) "\$@"
	echo >$PWD/torn
	exit 1
	EOF
	boot_first
	end_guest
	cp "$XML.tpm" first
	for damaged in 0 1; do
		for writes in 0 1; do
			cp first "$XML.tpm"
			atf_check -o ignore "$GUEST" start web-1
			await is_copied new
			atf_check -o ignore "$GUEST" watch web-1 free
			chmod 755 bin/dd
			[ $writes = 0 ] || touch passes
			damage_slot $damaged
			set_local "$writes-changed"
			await test -e torn
			set_phase copied 1
			end_guest
			chmod 644 bin/dd
			rm torn
			: >$FILES.held
			atf_check -o ignore "$GUEST" start web-1
			atf_check -o match:'^(new|1-changed)$' cat "$LOCAL"
			end_guest
		done
	done
}

# guest_tpm.2
atf_test_case holds
holds_body() {
	prepare_tpm
	boot_first
	end_guest

	# The unit of a start that has failed ends, although its qemu lives.
	mv $FILES.permit permit
	atf_check -s exit:1 -e match:'no longer' "$GUEST" start web-1
	atf_check flock -w 120 "$LOCK" true
	mv permit $FILES.permit

	# The target of a migration copies only the state that has arrived.
	set_local earlier
	touch -d yesterday "$LOCAL"
	set_phase arrived 1
	atf_check "$GUEST" start web-1
	await grep -qs 'has not written' $STATE/uncopied
	atf_check_equal new "$(print_slot 0)"
	set_local arrived
	await is_copied arrived

	# Another guest with that UUID has replaced the local state.
	echo "<uuid>$UUID</uuid>" >/run/libvirt/qemu/clone.xml
	set_local clone
	await grep -qs 'has not written' $STATE/uncopied
	set_local arrived
	rm /run/libvirt/qemu/clone.xml
	await is_copied arrived

	# After a fence the volume is mounted again, and has a newer state.
	cp "$XML.tpm" newer
	atf_check umount -l "$VOLUME"
	atf_check mount -t tmpfs -o mode=755 mock "$VOLUME"
	cp newer "$XML.tpm"
	set_local stale
	end_guest
	atf_check cmp newer "$XML.tpm"
}

# The running guest has no TPM, but its next boot needs one.
atf_test_case added
added_body() {
	prepare_tpm
	write_xml
	atf_check "$GUEST" start web-1
	write_xml "$TPM"
	tests holder 14 'is missing'
	sed -i "s/$UUID/$(echo $UUID | tr -d -)----/" "$XML"
	tests spare 14 'usual form'
}

# --- adopt -------------------------------------------------------------------

NVRAM=/var/lib/libvirt/qemu/nvram/web-1_VARS.fd

# define_guest [NVRAM-ELEMENT]
define_guest() {
	mkdir -p "${NVRAM%/*}"
	echo variables >$NVRAM
	set_local keys
	cat >defined <<-EOF
	<domain>
	  <name>web-1</name><uuid>$UUID</uuid>
	  <os firmware='efi'>
	    ${1:-}
	  </os>
	  <devices><disk type='file'><source file='$VOLUME/a&amp;b'/></disk>$TPM</devices>
	</domain>
	EOF
	echo 'shut off (shutdown)' >state
}

prepare_adopt() {
	prepare_tpm
	FOLDER="$VOLUME/it's <a&b>"
	XML=$FOLDER/web-1.xml
	mkdir "$FOLDER"
	setfacl -d -m o::r "$FOLDER" 2>/dev/null || :
	cat >bin/clustershell <<-EOF
	#!/bin/sh
	[ "\$3" = --work ] || exec $O/bin/clustershell "\$@"
	printf '%s\\n' other=/run/other 'images=$VOLUME'
	EOF
	printf '#!/bin/sh\necho '\''%s'\''\n' "$VOLUME" >bin/findmnt
	chmod 755 bin/clustershell bin/findmnt
	echo "if [ \$2 = --all ]; then [ -e defined ]; else grep -q running state; fi && echo '$UUID web-1'; :" >on.list
	echo 'cat defined' >on.dumpxml
	echo 'rm defined' >on.undefine
	echo 'cp "$2" defined' >on.define
	define_guest
}

adopts() {
	atf_check -o save:entry -e match:'is adopted' "$GUEST" adopt web-1 "$FOLDER"
	atf_check test ! -e defined
	atf_check -o inline:'web-1.xml\nweb-1.xml.nvram\nweb-1.xml.tpm\n' ls "$FOLDER"
	atf_check cmp $NVRAM "$XML.nvram"
	atf_check_equal "$(cat "$LOCAL")" "$(print_slot 0)"
}

refuses_adoption() {
	atf_check -s exit:1 -e match:"$1" "$GUEST" adopt web-1 "${2:-$FOLDER}"
	atf_check test -e defined
}

atf_test_case adopt
adopt_body() {
	prepare_adopt
	for element in '' "<nvram template='/t'/>" "<nvram template='/t'>$NVRAM</nvram>"; do
		rm -f "$FOLDER"/*
		define_guest "$element"
		adopts
		atf_check_equal 1 "$(grep -c "<nvram.*/it's &lt;a&amp;b&gt;/web-1.xml.nvram</nvram>" "$XML")"
	done
	has_called 3 'undefine --keep-nvram --keep-tpm'
	atf_check -o inline:"  web-1:\n    guest: '$VOLUME/it''s <a&b>/web-1.xml'\n    volumes: [images]\n" \
	    grep -v '^    # failover: reservation' entry
	atf_check -o inline:'600\n' sh -c 'stat -c %a "$1"/* | uniq' sh "$FOLDER"
	adopts

	# The files of an adopted guest are not ours to replace.
	define_guest
	refuses_adoption 'web-1.xml exists'
	rm "$FOLDER"/*
	refuses_adoption 'not on a mounted volume' /run
	echo 'running (booted)' >state
	refuses_adoption 'shut it down'
	for file in $NVRAM "$LOCAL"; do
		define_guest
		rm "$file"
		refuses_adoption 'missing: adopt the guest on the node where it last ran'
	done
	define_guest
	echo 'echo error: it has snapshots; false' >on.undefine
	refuses_adoption 'it has snapshots'
	sed -i 's|/a&amp;b|-2|' defined
	refuses_adoption 'outside the service'
	atf_check ls "$FOLDER"
	echo '<!-- elsewhere -->' >"$XML.adopt"
	refuses_adoption 'another node has begun'
}

# The guest starts just before libvirt loses its definition.
atf_test_case adopt_started
adopt_started_body() {
	prepare_adopt
	for run in 'echo running >state' "echo later >$LOCAL" "echo later >$NVRAM"; do
		echo "rm defined; $run" >on.undefine
		refuses_adoption 'has run meanwhile'
		atf_check -o not-match:'<nvram' cat defined
		echo 'shut off' >state
	done

	# A service has used the files since then.
	touch "$XML.disks"
	refuses_adoption 'a service may use it'
	rm "$XML.disks"
	echo 'rm defined' >on.undefine
	adopts
}

# After "undefine", a local state that cannot be read proves nothing.  If libvirt has
# deleted it, the guest has run and ended, and the node has its last UEFI variables.
atf_test_case adopt_ended
adopt_ended_body() {
	prepare_adopt
	echo "rm defined $LOCAL; mkdir $LOCAL" >on.undefine
	atf_check -s exit:1 -e match:'cannot be read.*repeat the command' "$GUEST" adopt web-1 "$FOLDER"
	rmdir "$LOCAL"
	set_local later
	refuses_adoption 'has run meanwhile'

	echo "rm -r defined $TPMS/$UUID; echo later >$NVRAM" >on.undefine
	atf_check -o ignore -e match:'from before that run' "$GUEST" adopt web-1 "$FOLDER"
	atf_check_equal 'later later' "$(cat "$XML.nvram") $(print_slot 0)"

	# The guest ends just before libvirt gets its definition back.
	rm "$FOLDER"/*
	define_guest
	echo 'rm defined; echo running >state' >on.undefine
	echo "cp \"\$2\" defined; rm -r $TPMS/$UUID; echo 'shut off' >state" >on.define
	refuses_adoption 'has run meanwhile'
	refuses_adoption 'has the only keys.*virsh undefine --keep-nvram --keep-tpm'
	rm defined
	atf_check -o ignore -e match:'is adopted' "$GUEST" adopt web-1 "$FOLDER"
	atf_check_equal keys "$(print_slot 0)"
}

# Each run is killed one call later, until a run completes.
atf_test_case adopt_killed
adopt_killed_body() {
	prepare_adopt
	mkdir killers
	for program in virsh sync ln mv rm; do
		cat >killers/$program <<-EOF
		#!/bin/sh
		PATH=\${PATH#*:}
		$program "\$@" || exit
		echo >>$PWD/steps
		[ \$(wc -l <$PWD/steps) != \$LAST ] || kill -KILL 0
		EOF
	done
	chmod 755 killers/*
	last=1
	until : >steps && LAST=$last PATH=$PWD/killers:$PATH setsid -w "$GUEST" adopt web-1 "$FOLDER"; do
		atf_check_equal $last "$(wc -l <steps)"
		[ -e defined ] || atf_check "$GUEST" ready web-1 "$XML" "$VOLUME"
		adopts
		rm "$FOLDER"/*
		define_guest
		last=$((last + 1))
	done
	atf_check test $last -gt 15
}

atf_init_test_cases() {
	atf_add_test_case boot
	atf_add_test_case same_uuid
	atf_add_test_case copies
	atf_add_test_case last_read
	atf_add_test_case torn_writes
	atf_add_test_case holds
	atf_add_test_case added
	atf_add_test_case adopt
	atf_add_test_case adopt_started
	atf_add_test_case adopt_ended
	atf_add_test_case adopt_killed
}
