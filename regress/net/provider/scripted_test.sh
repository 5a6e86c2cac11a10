#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves in a lab, with a provider that prints what the test dictates, that a
# provider can delay a loss, veto a side and break a tie, and that no report
# loses a node or lets two sides write.

SRC=@SRC@
O=@O@
# shellcheck disable=SC1091 # as installed
. "$SRC/regress/rig/net/labs.sh"
# shellcheck disable=SC1091
. "$SRC/regress/rig/net/provider.sh"
# shellcheck disable=SC1091
. "$SRC/regress/rig/net/old.sh"

# Both halves get quorum, and the power switch fails at first.  Each half writes
# to a file whose lock the other half holds.
atf_test_case liar cleanup
liar_head() { needs 240 nft mkfs.gfs2; }
liar_body() {
	provided provliar 2 'detect: normal, provider: @' --size 100
	reports 'alpha beta' 'yes alpha beta'
	sed -i 's/^  timeout: 10s/  timeout: 1s/' "$D/cluster.yaml"
	boot_all
	mount_all
	atf_check "$L" sh beta -- sh -c 'echo synced >/srv/data/alpha'
	atf_check "$L" sh alpha -- sh -c 'echo synced >/srv/data/beta'
	atf_check "$L" sh beta -- sync /srv/data/alpha
	: >"$D/power.broken"
	split alpha beta
	reports alpha 'yes alpha'
	reports beta 'yes beta'
	for n in alpha beta; do
		is $n '.quorate and .votes == 1'
		lab sh $n -- sh -c "echo $n >>/srv/data/$n &&
		    echo $n >>$PWD/wrote" 2>/dev/null &
	done
	unwell alpha FENCE_FAILED
	unwell beta FENCE_FAILED
	[ ! -e wrote ] || atf_fail "$(cat wrote) wrote before a fence"
	lab kill beta
	eventually 60 test -s wrote || atf_fail "alpha does not write"
	atf_check -o inline:'synced\nalpha\n' "$L" sh alpha -- cat /srv/data/alpha
}
liar_cleanup() { cleanup; }

# The cluster keeps a peer that it hears, and waits for one that is listed.
atf_test_case waits cleanup
waits_head() { needs 240; }
waits_body() {
	on_request
	provided provwait 3 'detect: normal, provider: @' --size 100
	reports 'alpha beta' 'yes alpha beta'
	reports gamma 'no gamma'
	boot_all
	has 'alpha beta' 'yes alpha beta'
	has gamma 'no gamma'
	mount_all
	reports 'alpha beta gamma' 'yes alpha beta gamma'
	has 'alpha beta gamma' 'yes alpha beta gamma'
	lab cut gamma
	unwell alpha PROVIDER_WAIT gamma
	is gamma '.quorate | not'
	lab heal gamma
	appends gamma
	no_loss

	lab cut gamma
	unwell alpha PROVIDER_WAIT gamma
	reports 'alpha beta' 'yes alpha beta'
	powered 'on on off'
	appends alpha
}
waits_cleanup() { cleanup; }

# A provider that hangs, or lists a dead node forever, delays only for a time.
atf_test_case stale cleanup
stale_head() { needs 240; }
stale_body() {
	on_request
	provided provstale 3 'detect: normal, provider: @, provider_timeout: 4m' \
	    --size 100
	reports 'alpha beta gamma' 'yes alpha beta gamma'
	boot_all
	mount_all
	lab cut gamma
	unwell alpha PROVIDER_WAIT gamma
	reports 'alpha beta' 'yes alpha beta gamma; sleep 1000'
	powered 'on on off'
	appends alpha

	lab heal gamma
	reports 'alpha beta' 'yes alpha beta gamma'
	membership 'detect: normal, provider: @, provider_timeout: 5s'
	atf_check -o match:'in force' "$L" sh alpha -- "$CS" -c reload
	atf_check "$L" start gamma
	quorate gamma
	atf_check "$L" mount gamma
	has 'alpha beta' 'yes alpha beta gamma'
	lab cut gamma
	unwell alpha PROVIDER_WAIT gamma
	powered 'on on off'
	unwell alpha PROVIDER_DIFFERS gamma
}
stale_cleanup() { cleanup; }

# The provider chooses one node against two, so the two must not fence it.
atf_test_case veto cleanup
veto_head() { needs 240 nft; }
veto_body() {
	on_request
	provided provveto 3 'detect: normal, provider: @' --size 100
	reports 'alpha beta gamma' 'yes alpha beta gamma'
	boot_all
	mount_all
	split 'alpha beta' gamma
	reports 'alpha beta' 'no alpha beta'
	reports gamma 'yes gamma'
	for n in alpha beta; do
		is $n '(.quorate | not) and .missing == "gamma"'
	done
	unwell alpha QUORUM_LOST provider
	is gamma '(.quorate | not) and .missing == "alpha beta"'
	atf_check -o inline:'on on on\n' echo "$(powers)"
	reports 'alpha beta' 'yes alpha beta'
	powered 'on on off'
	appends beta
}
veto_cleanup() { cleanup; }

atf_test_case under_load cleanup
under_load_head() { needs 300; }
under_load_body() {
	on_request
	provided provload 4 'detect: wan' --size 200
	reports "$(lab nodes)" 'yes alpha beta gamma delta'
	boot_all
	mount_all
	worker alpha
	worker delta
	for _ in 1 2 3; do
		membership 'detect: wan, provider: @'
		atf_check -o match:'in force on all' "$L" sh beta -- "$CS" -c reload
		has "$(lab nodes)" 'yes alpha beta gamma delta'
		more alpha 20
		membership 'detect: wan'
		atf_check -o match:'in force on all' "$L" sh gamma -- "$CS" -c reload
		more delta 20
	done
	for n in $(lab nodes); do
		atf_check -s exit:1 "$L" sh "$n" -- pgrep -x provider
	done
	idle alpha delta
	kept beta
	no_loss
}
under_load_cleanup() { cleanup; }

# A member that does not know the key refuses it, and nothing changes.
atf_test_case old_member cleanup
old_member_head() { needs 600; }
old_member_body() {
	on_request
	old second
	provided provold 3 'detect: wan' --no-fs
	version gamma second
	boot_all
	is alpha '.votes == 3'
	membership 'detect: wan, provider: @'
	atf_check -s exit:1 -e match:'gamma: .*membership.provider' \
	    "$L" sh alpha -- "$CS" -c reload
	atf_check -s exit:1 "$L" sh alpha -- pgrep -x provider
	is gamma '.quorate and .votes == 3'
}
old_member_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case liar
	atf_add_test_case waits
	atf_add_test_case stale
	atf_add_test_case veto
	atf_add_test_case under_load
	atf_add_test_case old_member
}
