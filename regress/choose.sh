#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# choose.sh BUILD mutants|models: prints a line for each planted bug or search of a
# model: its name, and one of these words.
#
#   changed   its entry, source, test or rig differs from the commit in regress/proven
#   share     it is unchanged, and among the tenth that TEST_SEED selects
#   omitted   it is unchanged, and need not run
#
# A file is unchanged only if git shows that, so after any error everything runs.
set -u

build=$(cd "$1" && pwd) && cd "$(dirname "$0")/.." || exit 1
commit=$(grep '^[0-9a-f]' regress/proven)
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT

run_git() {
	git -c safe.directory='*' "$@" 2>/dev/null
}

list_unchanged_files() {
	run_git diff --name-only --no-renames "$commit" -- >"$work/differ" || return 0
	run_git ls-tree -r --name-only "$commit" | grep -vxFf "$work/differ"
}

# list_rigs: prints "CATCHER FILE" for the files of regress/ that each catcher is built
# from.  The compiler has listed them beside each object.
list_rigs() {
	[ ! -e "$build/regress/mutants/objects" ] || awk -v build="$build" '{
		for (i = 2; i <= NF; i++) {
			print $1, $i ".c"
			list = build "/" $i ".d"
			while ((status = getline line <list) > 0)
				for (n = split(line, word, /[ :]+/); n > 0; n--)
					if (word[n] ~ /^regress\/.*\.[ch]$/)
						print $1, word[n]
			if (status < 0)
				print $1, "unknown"
			close(list)
		}
	}' "$build/regress/mutants/objects"
}

# describe_mutants <MUTANTS: prints "NUMBER FILE... = TEXT" for each bug that needs no
# real mount.
describe_mutants() {
	awk -v rigs="$work/rigs" '
	function flush() {
		if (number != "" && catcher !~ /:/)
			print number, (catcher in files ? files[catcher] : "unknown"), sources,
			    "regress/mutants/mutants.sh regress/mutants/plant.awk =", text
	}
	BEGIN {
		while ((getline <rigs) > 0)
			files[$1] = files[$1] " " $2
	}
	/^[0-9]/ {
		flush()
		number = $1
		catcher = $2 ~ /^([a-z]+\/)?[0-9]/ ? "sim" : $2
		sub(/@.*/, "", catcher)
		sources = text = ""
	}
	/^@@ / { sources = sources " " $2 }
	/^[^#]/ { text = text "|" $0 }
	END { flush() }'
}

# describe_models <runs: the same for each search.
describe_models() {
	awk '$1 == "good" || $1 == "bad" {
		print $2, "regress/model/" $3 ".pml regress/model/model.sh =", $0
	}'
}

case $2 in
mutants) list=regress/mutants/MUTANTS && list_rigs | sort -u >"$work/rigs" ;;
models) list=regress/model/runs ;;
*) echo "usage: choose.sh BUILD mutants|models" >&2; exit 64 ;;
esac
list_unchanged_files >"$work/same"
run_git show "$commit:$list" | "describe_$2" >>"$work/same"
# mutants.sh tests the shrinker with its first bug, so that bug is in every share.
"describe_$2" <"$list" | awk -v seed="${TEST_SEED:-0}" -v kind="$2" '
	FILENAME != "-" { same[$0]; next }
	{
		changed = !($0 in same)
		for (i = 2; $i != "="; i++)
			changed += !($i in same)
		share = (FNR + seed) % 10 == 0 || (FNR == 1 && kind == "mutants")
		print $1, changed ? "changed" : share ? "share" : "omitted"
	}' "$work/same" -
