#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a silent disk and a freeze cost no service, on whole machines with
# a path to the array each.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"
ON_SECONDS=300

atf_test_case silent cleanup
silent_head() { needs 900 /lib/systemd/systemd; }
silent_body() {
	up_service_lab silent -n 3 --array
	add_server db 'touch /srv/data/state; exec sleep infinity' 'ExecStop=touch /srv/data/saved'
	add_server web 'exec sleep infinity'
	start_cluster 'web: {unit: web}' \
	    'db: {unit: db, volumes: [data], check: [/usr/bin/cat, /srv/data/state], check_interval: 2s}'
	runs_on alpha db
	has_spares alpha db 'beta, gamma'

	# No program uses the mount of beta.
	atf_check "$L" array beta stall any
	has_spares alpha db gamma
	has_spares alpha web 'beta, gamma'
	must alpha 'clustershell service db move beta 2>&1 | grep "disk of a volume does not answer"'
	atf_check "$L" array all heal
	has_spares alpha db 'beta, gamma'

	# gamma keeps the lock of the file that the check reads.
	must gamma "systemd-run -u writer sh -c 'while echo >>/srv/data/state; do sleep 0.5; done'"
	soon alpha 'test -s /srv/data/state'
	atf_check "$L" array gamma stall write,flush
	soon alpha "clustershell --json health | jq -en 'inputs | tostring | test(\"does not release\")'"
	soon gamma "clustershell --json fs | jq -en 'inputs.data[0].disk_silent_us > 30e6'"
	has_spares alpha db beta
	atf_check "$L" array all stall any
	has_spares alpha db ''
	atf_check "$L" array all heal
	has_spares alpha db 'beta, gamma'
	has_started db alpha

	# The command comes in the first moment of the freeze.
	must beta "gfs freeze -t 5m /srv/data -- sh -c 'clustershell service db stop; [ \$? = 75 ]'"
	runs_on alpha db
	must beta 'clustershell service db move beta'
	has_started db 'alpha beta'
}
silent_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case silent
}
