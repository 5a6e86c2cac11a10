# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The guest "web" of tpm_counter.s, and its oracle.  Source it after guest_cases.sh.

TPMS=/var/lib/libvirt/swtpm
known_keys=1 known_lost=0 copied=0

# make_tpm_guest NAME: as make_guest.
make_tpm_guest() {
	needs swtpm swtpm_setup
	DEVICES="<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>"
	make_guest "$1"
	DEVICES=''
	as --32 -o "$D/tpm.o" "$SRC/regress/recipes/tpm_counter.s" &&
	    objcopy -O binary -j .text "$D/tpm.o" "$D/tpm" && truncate -s 1M "$D/tpm" ||
	    fail "tpm_counter.s cannot be assembled"
	must alpha "qemu-img convert -S 0 -O ${FORMAT:-raw} $D/tpm /srv/data/$1/disk && sync /srv/data/$1/disk"
}

# add_tpm_guest: with new keys, after add_guests.
add_tpm_guest() {
	make_tpm_guest web
	must alpha "touch $XML.new-tpm"
	edit_config "\$a \\  web: {guest: $XML, volumes: [data]}"
	is_writing gamma web 1
}

# read_tpm [GUEST]: sets the counters of tpm_counter.s.
read_tpm() {
	on gamma "$(print_reader "${1:-web}" 40) -v -w40" >"$D/counters" || fail "gamma cannot read the guest's disk"
	read -r _ _ _ _ stored keys lost errors found code <"$D/counters"
}

# has_tpm [GUEST]: the TPM works, and has the known keys and all writes.
has_tpm() {
	read_tpm "$@"
	[ "$errors" = 0 ] ||
	    fail "the TPM has given $errors wrong answers; its last error is $(printf %#x $((code >> 24 | code >> 8 & 0xff00)))"
	[ "$keys" = "$known_keys" ] || fail "the guest has had $keys TPMs, and not $known_keys"
	[ "$lost" = "$known_lost" ] || fail "the TPM has lost $((lost - known_lost)) writes"
}

# await_copy: sets copied to a value that the volume has.  The first change of the copy
# may come from an earlier read of the local state.
await_copy() {
	read_tpm
	copied=$stored
	for _ in 1 2; do
		_sum=$(on "$holder" "grep -m 1 ^sum= $XML.tpm") || fail "$XML.tpm has no slot"
		soon "$holder" "grep -m 1 ^sum= $XML.tpm | grep -vx '$_sum'"
	done
}

# After a power loss, the TPM may lack only the writes since await_copy.
accept_loss() {
	read_tpm
	[ "$found" -ge "$copied" ] || fail "the TPM has gone back to $found, though the volume had $copied"
	echo "the power loss has cost the TPM $((lost - known_lost)) writes"
	known_lost=$lost
}
