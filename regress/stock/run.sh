#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# make check-stock: README's path on booted Debian 13 machines, with the package of
# the last commit.  See BOOTED MACHINES in clusterd-testing(7).
#
#   run.sh [STEP...]           runs these steps, or all that have not passed
#   run.sh on MACHINE COMMAND  runs a command on a machine that KEEP=1 has left on
#   run.sh down                switches those machines off

# shellcheck source=regress/recipes/common.sh
. "${0%/*}/../recipes/common.sh"
# shellcheck source=regress/stock/image.sh
. "$SRC/regress/stock/image.sh"
# shellcheck source=regress/stock/machines.sh
. "$SRC/regress/stock/machines.sh"
# shellcheck source=regress/stock/steps.sh
. "$SRC/regress/stock/steps.sh"

OLD=84c62230
PATIENCE=900 POLL=10

# Columns: the step, the step whose machines it continues with, and its command.
STEPS='boot - boot_machines
array boot log_in_to_array
install array install_package new
create install create_cluster
database create add_database
guest database add_guest
backup guest restore_guest
reboot backup reboot_node
power-cut reboot fail_guest_over 2
array-reboot power-cut reboot_array
cold-boot guest boot_cold
tpm-adopt create adopt_tpm_guest
tpm tpm-adopt move_tpm_guest
old-install array install_package old
old-create old-install create_cluster
old-database old-create add_database
old-guest old-database add_guest
upgrade old-guest upgrade_cluster
new-key upgrade add_failover_key
watchdog-create install create_cluster --watchdog
watchdog-database watchdog-create add_database
watchdog-reset watchdog-database reset_by_watchdog'

# run_logged NAME COMMAND...: sets status, because a condition would turn "set -e" off.
run_logged() {
	log=$DIR/logs/$1
	shift
	(set -e; "$@") >"$log" 2>&1 </dev/null
	status=$?
	[ $status = 0 ] || tail -n 20 "$log" | sed 's/^/    /'
}

# build_once NAME VERSION COMMAND...: a new version also ends the results of the steps.
# The first boot depends only on the disk.
build_once() {
	name=$1 version=$2
	shift 2
	[ "$(cat "$DIR/built/$name" 2>/dev/null)" != "$version" ] || return 0
	echo "building: $name"
	for result in "$DIR/built/$name" passed/*; do
		[ "$result ${name#*-}" = 'passed/boot package' ] || rm -rf "$result"
	done
	run_logged "$name" "$@"
	if [ $status != 0 ]; then
		echo "failed  stock: $name; see $log"
		echo "0 passed, 1 failed, 0 skipped"
		exit 1
	fi
	echo "$version" >"$DIR/built/$name"
}

# build_all [STEP...]
build_all() {
	commit=$(git -C "$SRC" rev-parse HEAD) || exit 1
	recipe=$(cd "$SRC/regress/stock" && cat image.sh first_boot array_init | cksum)
	build_once roots 2 build_roots
	build_once debian "$recipe" install_debian
	case " ${*:-old-install} " in
	*' old-install '*) build_once old-package $OLD build_package old $OLD ;;
	esac
	build_once new-package "$commit" build_package new "$commit"
	recipe="$recipe $(print_libraries)"
	build_once libraries "$recipe" install_libraries
	build_once disk "$recipe" write_disk
}

# run_step NAME EARLIER COMMAND...: "state" has the client's records.
run_step() {
	rm -rf state "passed/$1"
	if [ "$2" = - ]; then
		remove_machines
		rm -rf passed
		mkdir state passed
	else
		[ "$2" = "$current" ] || restore_machines "$2"
		cp -r "passed/$2" state
	fi
	(shift 2 && "$@")
	save_machines "$1"
	mv state "passed/$1"
}

save_journals() {
	for machine in $NODES witness; do
		on "$machine" 'journalctl --no-pager; clustershell health' >"$log.$machine" 2>&1
	done
}

mkdir -p "$O/stock/run" "$O/stock/logs" "$O/stock/built" && DIR=$(cd "$O/stock" && pwd -P) || exit 1
D=$DIR/run
cd "$D" || exit 1
unset MAKEFLAGS MFLAGS MAKELEVEL
case ${1:-} in
on) on "$2" "$3"; exit ;;
down) remove_machines; exit ;;
esac
for name; do
	echo "$STEPS" | grep -q "^$name " || fail "check-stock: $name is no step; see $0"
done
if [ "$(id -u) $(uname -m)" != "0 x86_64" ]; then
	echo "skipped stock: the machines need root on x86-64"
	echo "0 passed, 0 failed, 1 skipped"
	exit 0
fi

trap '[ -n "${KEEP:-}" ] || remove_machines' EXIT
trap 'exit 1' INT TERM
build_all "$@"
passed=0 failed=0 skipped=0 current=''
while read -r name earlier command; do
	case " ${*:-$name} " in *" $name "*) ;; *) continue ;; esac
	if [ $# = 0 ] && [ -e "passed/$name" ]; then
		echo "passed  stock: $name (earlier)"
		passed=$((passed + 1))
	elif [ "$earlier" != - ] && [ ! -e "passed/$earlier" ]; then
		echo "skipped stock: $name: $earlier has not passed"
		skipped=$((skipped + 1))
	else
		began=$(date +%s)
		# shellcheck disable=SC2086 # a function and its arguments
		run_logged "$name" run_step "$name" "$earlier" $command
		if [ $status = 0 ]; then
			echo "passed  stock: $name ($(($(date +%s) - began)) s)"
			passed=$((passed + 1)) current=$name
		else
			save_journals
			echo "failed  stock: $name; see $log"
			failed=$((failed + 1)) current=''
			[ -z "${KEEP:-}" ] || break
		fi
	fi
done <<END
$STEPS
END
echo "$passed passed, $failed failed, $skipped skipped"
[ $((failed + skipped)) = 0 ]
