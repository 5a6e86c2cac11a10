#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `cluster facts` and `gfs info --facts` print what clusterd-setup
# needs and no secret, and that `cluster edit` changes only what it should, in
# any layout, or refuses with a remedy.

SRC=@SRC@
O=@O@
CS=$O/bin/clustershell

# write_conf NODES LINE...: c.yaml with that many of alpha, beta and gamma.
write_conf() {
	printf 'cluster: demo\nnodes:\n' >c.yaml
	printf '  %s: {id: %s, links: [203.0.113.%s]}\n' alpha 1 1 beta 2 2 gamma 3 3 |
	    sed "$1q" >>c.yaml
	shift
	printf '%s\n' "$@" >>c.yaml
}

# has_facts FILE LINE...
has_facts() {
	file=$1
	shift
	for line; do
		grep -qxF -- "$line" "$file" || atf_fail "no \"$line\" in: $(cat "$file")"
	done
}

# refuses PATTERN EDIT...
refuses() {
	pattern=$1
	shift
	atf_check -s exit:65 -e match:"$pattern" "$CS" cluster edit c.yaml "$@"
}

atf_test_case facts
facts_body() {
	write_conf 3 'x-uuid: "a\nsurvives=9"' 'x-password: open-sesame' 'fencing:' '  devices:' \
	    '    dog: {driver: watchdog, timeout: 60s, targets: {alpha: {}}}' \
	    '    disk: {driver: reservation, targets: {alpha: {}, beta: {}, gamma: {}}}' \
	    '    pdu: {agent: fence_apc, targets: {alpha: {port: "a \"b\""}}, options:' \
	    '      {password: open-sesame, a: {file: /s}, b: {file: /s}}}' \
	    '  levels: {alpha: [[pdu, disk], [dog]], beta: [[disk]], gamma: [[disk]]}'
	atf_check -o save:facts "$CS" cluster facts c.yaml
	has_facts facts nodes.beta= nodes.beta.links=203.0.113.2 transport.key=file:/etc/cluster/key \
	    'fencing.devices.pdu.targets.alpha.port=a "b"' fencing.devices.pdu.options.password=hidden: \
	    'fencing.levels.alpha=pdu,disk dog' 'x-uuid=a?survives=9' x-password=hidden: \
	    survives=1 frees.alpha=all frees.beta=volumes secret=/etc/cluster/key
	atf_check -o inline:'1\n' grep -cx secret=/s facts
	atf_check -o not-match:sesame -o match:'^warning=W084 fencing.devices.pdu.options.password: .*; fix: ' cat facts
	"$O/sbin/clusterd" -n -f c.yaml >said 2>&1 || :
	has_facts facts "watchdog.wait=$(sed -n 's/.*the others go on after //p' said)"

	# The parser accepts the least timeout, and refuses a shorter one.
	echo 'membership: {failure_timeout: 30s}' >>c.yaml
	sed '/  dog:/d; s/, \[dog\]//' c.yaml >plain.yaml
	least=$("$CS" cluster facts plain.yaml | sed -n 's/^watchdog.least=\(.*\)s$/\1/p')
	sed "s/timeout: 60s/timeout: ${least}s/" c.yaml >least.yaml
	atf_check -o ignore "$CS" cluster facts least.yaml
	sed "s/timeout: 60s/timeout: $((least - 1))s/" c.yaml >short.yaml
	atf_check -s exit:65 -e match:E089 -o not-match:'^nodes' \
	    -o match:'^error=E089 fencing.devices.dog.timeout: ' "$CS" cluster facts short.yaml
	atf_check -s exit:66 -e ignore -o match:'^error=E080' "$CS" cluster facts missing
	sed 's/open-sesame,/other,/; s/203.0.113.3/203.0.113.4/' least.yaml >other.yaml
	atf_check -o not-match:'sesame|other,' -o match:'password: a secret -> another one' \
	    -o match:'^change=nodes.gamma.links: .203.0.113.3. -> .203.0.113.4.$' \
	    "$CS" cluster facts --changes least.yaml other.yaml
	atf_check -s exit:69 -e match:'cannot reach' "$CS" -s none cluster facts --running
}

atf_test_case here
here_body() {
	printf 'cluster: demo\nfencing: manual\nnodes: {one: {id: 1, links: [127.0.0.1]}}\n' >c.yaml
	atf_check -o match:'^self=one$' "$CS" cluster facts c.yaml --here
	write_conf 3 'fencing:' '  levels: {alpha: [[dog]], beta: [[dog]], gamma: [[dog]]}' \
	    "  devices: {dog: {driver: watchdog, path: $PWD/none, targets: {alpha: {}, beta: {}, gamma: {}}}}"
	atf_check -o match:'^watchdog.unfit=.*; fix: ' -o not-match:^self= "$CS" cluster facts c.yaml --here
	write_conf 2 'fencing: manual' 'filesystems: {data: {device: /dev/sdb, mount: /srv/data}}' \
	    "transport: {key: {file: $PWD/key}}"
	atf_check -o match:'^finding=W107 filesystems.data.device: .*; fix: ' -o not-match:W052 -e ignore \
	    "$O/sbin/clusterd" -M -f c.yaml
}

atf_test_case refusals
refusals_body() {
	write_conf 2 'fencing:' '  levels: {alpha: [[pdu]], beta: [[pdu]]}' \
	    '  devices: {pdu: {agent: fence_apc, targets: {alpha: {port: 1}, beta: {port: 2}}}}' \
	    'services: {db: {unit: db, nodes: [beta]}}'
	refuses 'pdu needs a port for each node: write gamma into' add gamma 3 203.0.113.3
	refuses 'services.db.nodes would become empty' remove beta
	refuses 'has a node beta already' add beta 3 203.0.113.3
	refuses 'has no node "alpha.id"' remove alpha.id
	refuses E057 votes alpha 0 votes beta 0
	atf_check -s exit:64 -e match:numeric "$CS" cluster edit c.yaml add gamma 3 '203.0.113.3], votes: [9'
	atf_check -s exit:64 -e match:'an edit is' "$CS" cluster edit c.yaml votes alpha
	atf_check -s exit:1 -e match:'cannot be written' sh -c "$CS cluster edit c.yaml votes alpha 2 >/dev/full"

	# The controller of a single node cannot switch off another.
	write_conf 1 'fencing: {levels: {alpha: [[bmc]]}, devices: {bmc: {agent: fence_ipmilan, targets: {alpha: {}}}}}'
	refuses 'bmc serves only certain nodes' add beta 2 203.0.113.2
	refuses 'the only node' remove alpha

	# A line behind a text without a line end would become a part of that text.
	printf 'cluster: demo\nfencing: manual\nnodes:\n  a:\n    id: 1\n    links: [203.0.113.1]\n' >c.yaml
	printf 'filesystems:\n  data:\n    device: /dev/x\n    mount: |\n      /srv' >>c.yaml
	refuses 'another value would change' auto data true

	write_conf 3 'fencing: manual' 'lockspaces: kernel'
	atf_check -o save:new "$CS" cluster edit c.yaml remove gamma
	atf_check -o match:"^refused=.*gamma, because the kernel's" "$CS" cluster facts --changes c.yaml new
}

atf_test_case device
device_body() {
	write_conf 3 'fencing: manual' 'quorum: {device: {witness: 203.0.113.9, votes: 2}} # far away' \
	    'filesystems: {data: {device: /dev/x, mount: /srv/data}}'
	atf_check -o save:pair "$CS" cluster edit c.yaml votes gamma 0 auto data true
	has_facts pair 'quorum: {device: {witness: 203.0.113.9, votes: 1}} # far away' \
	    'filesystems: {data: {device: /dev/x, mount: /srv/data, auto: true}}'
	atf_check -o not-match:quorum "$CS" cluster edit pair remove beta

	atf_check -o save:later "$CS" cluster edit pair pending gamma 2
	atf_check -o match:'^x-pending-votes-of-id-3=2$' "$CS" cluster facts later
	atf_check -o file:pair "$CS" cluster edit later pending gamma 0
}

atf_test_case layouts
layouts_head() { atf_set require.progs python3; }
layouts_body() {
	atf_check python3 "$SRC/regress/conf/edits.py" "$CS" layouts "${LAYOUTS:-150}"
}

atf_test_case examples
examples_head() { atf_set require.progs python3; }
examples_body() {
	atf_check -o save:done python3 "$SRC/regress/conf/edits.py" "$CS" examples "$SRC"/README.md \
	    "$SRC"/man/*.[578] "$SRC"/conf/*.yaml* "$SRC"/regress/conf/import/*.yaml "$SRC"/regress/conf/golden/ok-*.yaml
	cat "done"
	atf_check -o inline:'3\n' awk '$2 >= 30 { n++ } END { print n }' "done"
}

# set_head FLAGS: rewrites the newest header of journal 1 with these flags and a
# time.  "lost" spoils all headers of that journal.
set_head() {
	atf_check python3 - "$1" <<-'EOF'
	import mmap, struct, sys, zlib
	file = open("disk", "r+b")
	disk = mmap.mmap(file.fileno(), 0)
	heads = [at for at in range(0, len(disk), 4096) if disk[at:at + 8] == b"\1\x16\x19\x70\0\0\0\x08"]
	heads = heads[len(heads) // 2:]
	if sys.argv[1] == "lost":
	    for at in heads:
	        disk[at + 44] ^= 1
	    sys.exit()
	at = max(heads, key=lambda at: disk[at + 24:at + 32])
	struct.pack_into(">I", disk, at + 32, int(sys.argv[1], 0))
	struct.pack_into(">IIIQ", disk, at + 44, 0, 0, 0, 1700000000)
	struct.pack_into(">I", disk, at + 44, zlib.crc32(disk[at:at + 48]))
	EOF
}

# has_state FLAGS STATE UNCLEAN
has_state() {
	set_head "$1"
	atf_check -o save:facts "$O/sbin/gfs" info --facts disk
	has_facts facts journal.0.state=unused "journal.1.state=$2" "unclean=$3"
}

atf_test_case volume
volume_head() { atf_set require.progs python3; }
volume_body() {
	truncate -s 64M disk
	atf_check -s exit:1 -e ignore "$O/sbin/gfs" info --facts disk
	uuid=01234567-89ab-cdef-0123-456789abcdef
	atf_check "$O/sbin/mkfs.gfs" -q -U $uuid -t demo:data -j 2 -J 8 disk
	atf_check -o save:facts "$O/sbin/gfs" info --facts disk
	has_facts facts uuid=$uuid locktable=demo:data lockproto=lock_dlm busy=false journals=2 \
	    journal.1.state=unused unclean=0
	has_state 0x1 clean 0
	has_state 0x21 replayed 0
	has_state 0x2 dirty 1
	# A freeze counts also if the header says that the journal is clean.
	has_state 0x11 frozen 1
	has_state lost damaged 1
	atf_check -o not-match:'^journal.1.(host|sequence)=' cat facts

	# Without its system files, the volume has no count of unclean journals.
	atf_check -o save:info "$O/sbin/gfs" tune -l disk
	atf_check dd if=/dev/zero of=disk bs=4096 count=1 conv=notrunc status=none \
	    seek="$(sed -n 's/^Master inode: //p' info)"
	atf_check -s exit:1 -e match:fsck.gfs -o match:"^uuid=$uuid" -o not-match:^unclean= \
	    "$O/sbin/gfs" info --facts disk
}

atf_init_test_cases() {
	for name in facts here refusals device layouts examples volume; do
		atf_add_test_case $name
	done
}
