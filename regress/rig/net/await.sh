# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Examines the answers of clustershell on a node of a lab; labs.sh reads this file.
# A function has_* asks once, and returns a status.  A function await_* polls, and
# fails the test after a minute.  The last answer stays in the file "answer".

# has_text NODE COMMAND PATTERN: a line of the output or of an error matches the
# extended regular expression.
has_text() {
	"$L" sh "$1" -- "$CS" -c "$2" >answer 2>&1
	grep -qE -- "$3" answer
}

# has_phrase NODE COMMAND PATTERN: the same for a text that is broken into lines.
has_phrase() {
	has_text "$1" "$2" . && tr -s ' \n' ' ' <answer | grep -qE -- "$3"
}

# has_json NODE COMMAND FILTER: the filter of jq is true of the array of rows.  The
# whole answer is $answer.  An answer without that array satisfies no filter.
has_json() {
	"$L" sh "$1" -- "$CS" --json -c "$2" >answer
	jq -en "inputs as \$answer | \$answer.data | arrays | $3" answer >/dev/null
}

await_answer() {
	eventually 60 "$@" || "$@" || {
		tail -n 25 "$D"/*/log
		cat answer
		atf_fail "$(printf '%s' "$3 on $2 never has: $4" | tr -s '\n\t' '  ')"
	}
}

await_text() { await_answer has_text "$@"; }
await_phrase() { await_answer has_phrase "$@"; }
await_json() { await_answer has_json "$@"; }
