#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A guest migrates in each direction between this version and 0.5.0, which runs on
# beta, whichever has booted it.  RELEASE and NUMBER name another release.
# shellcheck disable=SC2016 # scripts for the nodes

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"
# shellcheck source=/dev/null
. "${0%/*}/guest_cases.sh"
# shellcheck source=/dev/null
. "${0%/*}/tpm_counter.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/old.sh"

FORMAT=qcow2
: "${RELEASE:=seventh}" "${NUMBER:=0.5.0}"

atf_skip() { skip "$1"; }
atf_fail() { fail "$1"; }

try_both_directions() {
	for first in beta alpha; do
		must gamma "clustershell service web move $first --cold"
		booted=$((booted + 1))
		[ $first = alpha ] || move_to alpha
		move_to beta
	done
	move_to alpha
	is_healthy
}

try_old_spare() {
	take_snapshot
	reports 'SERVICE_UNPROVEN.*beta runs 0.5.0'
	commit_snapshot
	is_healthy
}

try_tpm() {
	make_tpm_guest www
	must alpha 'touch /srv/data/www/xml.new-tpm'
	must gamma "echo '  www: {guest: /srv/data/www/xml, volumes: [data]}' >>/etc/cluster/cluster.yaml"
	refused gamma 'clustershell reload' 'beta.*TPM'
	edit_config '/www:/s/}/, nodes: [alpha, gamma]}/'
	is_writing gamma www 1
	has_tpm www
	must alpha "cp $XML $D/good && sed -i \"s,</devices>,<tpm><backend type='emulator' version='2.0'/></tpm>&,\" $XML &&
	    touch $XML.new-tpm"
	reports 'SERVICE_UNREADY.*TPM cannot run on beta'
	refused gamma 'clustershell service web move beta' TPM
	must alpha "cp $D/good $XML && rm $XML.new-tpm"
	must gamma 'clustershell service www stop'
	edit_config '/www:/d'
}

# install_on_beta old|new: its daemon stays stopped.
install_on_beta() {
	must beta "systemctl stop clusterd && cp -r --remove-destination $D/$1/usr / &&
	    systemctl daemon-reload"
}

# beta misses the new key, and returns with the entry that locks in the old lockspace.
try_new_key() {
	must gamma 'clustershell service web stop &&
	    sed -i "/web:/s/}/, failover: reservation}/" /etc/cluster/cluster.yaml'
	refused gamma 'clustershell reload' 'failover needs clusterd 0.6.0'
	must gamma 'clustershell -c "service web start; service web move beta"'
	must beta 'systemctl stop clusterd'
	must gamma 'clustershell -c "service web stop; reload; service web start"'
	on beta 'systemctl start clusterd'
	refused beta 'clustershell wait quorum 20' .
	must beta '! pgrep qemu-system && journalctl -n 10 -u clusterd | grep failover'
	install_on_beta new
	must beta 'systemctl start clusterd'
	has_spares web
	read_disk gamma web
	booted=$boots
	move_to beta
}

up_hypervisors
(cd "$D" && old "$RELEASE") || exit
env -u MAKEFLAGS make -s -C "$(of "$RELEASE")/.." -o product O=build install \
    DESTDIR="$D/old" prefix=/usr || fail "$NUMBER cannot be installed"
start_cluster
install_on_beta old
must beta 'systemctl start clusterd && clustershell wait fs data 120'
must alpha "clustershell nodes | grep beta | grep -F $NUMBER"
add_guests web
run_cases
