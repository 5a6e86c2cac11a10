# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Keeps the logs of a test's daemons, so that a failure can be explained.

# Copies each YAML file to the same path below $to.  Any option of an agent and
# any argument of a program may be a password, so the copy omits their values,
# with the lines that continue them.  The words are those of conf_sounds_secret().
HIDE_SECRETS='
BEGIN {
	secret = "options[^a-z]*([{]|$|#)|run[\"\047 ]*:|passw|passphrase|secret|token|" \
	    "api[_-]?key|private_key|credential|community|session|hexadecimal_kg"
}
FNR == 1 { close(copy); copy = ENVIRON["to"] "/" FILENAME; hiding = 0 }
{ match($0, /^ */); indent = RLENGTH }
hiding && (indent > depth || /^ *(#|$)/ || (indent == depth && /^ *[-:] /)) { next }
{ depth = indent; hiding = match(tolower($0), secret) }
hiding { $0 = substr($0, 1, RSTART - 1) "(hidden)" }
{ print >copy }'

# copy_logs TO FOLDER...: copies the logs and configurations in these folders,
# whose paths are relative.  Files are chosen by name, so no key is among them.
# Subfolders are not searched, because a mount there may hang.
copy_logs() (
	export to="$1"
	shift
	folders=$*
	set --
	for folder in $folders; do
		for file in "$folder"/log "$folder"/log[0-9]* "$folder"/*.log "$folder"/*.out \
		    "$folder"/worker.*; do
			[ ! -f "$file" ] || set -- "$@" "$file"
		done
	done
	[ $# -eq 0 ] || { mkdir -p "$to" && cp --parents "$@" "$to"; }
	set --
	for folder in $folders; do
		for file in "$folder"/*.yaml; do
			[ -f "$file" ] || continue
			[ -d "$to/$folder" ] || mkdir -p "$to/$folder"
			set -- "$@" "$file"
		done
	done
	[ $# -eq 0 ] || awk "$HIDE_SECRETS" "$@"
)

# keep_case_logs "$@": takes the arguments of a test program, after rig/case.sh.
# The logs go to $TEST_LOGS/PROGRAM/CASE: those of a lab at "lab down", and those
# in the work directory before the cleanup, which also runs after a timeout.  A
# cleanup does not know the result, so check.sh removes the logs of passed cases.
keep_case_logs() {
	[ -n "$case_part" ] || return 0
	shift $(($# - 1))
	_program=$(readlink -f "$0")
	export LAB_LOGS="${TEST_LOGS:-$O/logs}/${_program##*/regress/}/${1%:*}"
	if [ "$case_part" = cleanup ]; then
		copy_logs "$LAB_LOGS" . 2>/dev/null
	elif [ -e "$LAB_LOGS" ]; then
		rm -rf "$LAB_LOGS"
	fi
}
