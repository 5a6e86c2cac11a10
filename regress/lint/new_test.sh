#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that code newer than the first release passes the linters.
# regress/lint/old-files lists the older files.  When one of them moves, its
# line is renamed, so the list never grows.

SRC=@SRC@
O=@O@
CLEAN=$(grep '^[0-9a-f]' $SRC/regress/proven)
OLDEST=532

# newer PATTERN: the matching files that are not in the list.
newer() {
	(cd $SRC && find .ci clusterd libgfs fence shell conf regress -type f) |
	    grep -E "$1" | grep -vxFf $SRC/regress/lint/old-files | sort
}

# scripts INTERPRETER ENDING: newer files in that language.
scripts() {
	{
		newer "\.$2\$"
		newer '/[^.]*$' | grep -v /corpus/ | (cd $SRC && xargs -r awk -v l="$1" '
			FNR == 1 && /^#!/ && $0 ~ l { print FILENAME }')
	} | sort -u
}

# changed: those of the files on the standard input that differ from commit CLEAN, in
# which the others were clean.  All of them without its history, or with TIDY=all.
changed() {
	if [ "${TIDY:-}" != all ] && git -c safe.directory='*' -C $SRC \
	    ls-tree -r --format='%(objectname) %(path)' $CLEAN >clean 2>/dev/null; then
		tee names | (cd $SRC && xargs git hash-object) >sums
		paste -d ' ' sums names | grep -vxFf clean | cut -d ' ' -f 2
	else
		cat
	fi
}

atf_test_case list
list_head() { atf_set descr "the list of old files does not grow"; }
list_body() {
	[ $(wc -l <$SRC/regress/lint/old-files) -le $OLDEST ] ||
	    atf_fail "new files are not for regress/lint/old-files"
}

atf_test_case c
c_head() {
	atf_set descr "clang-tidy has no findings"
	atf_set require.progs "clang-22 clang-tidy-22 pkg-config" # other versions have other checks
	atf_set timeout 3600 # with TIDY=all and no cache
}
c_body() {
	mkdir -p $O/tidy
	newer '\.c$' | changed >files
	headers="/($(newer '\.h$' | tr '\n' '|')none)\$"
	(cd $SRC && xargs -r -P "$(nproc)" -n 4 sh regress/lint/tidy.sh $O/tidy \
	    "$headers") <files >found 2>&1
	atf_check -o empty cat found
}

atf_test_case shell
shell_head() {
	atf_set descr "shellcheck has no findings"
	atf_set require.progs shellcheck
}
# Variables are shared with sourced files (2034, 2154), and words are split on
# purpose (2046).
shell_body() {
	scripts 'sh( |$)' sh | changed >files
	(cd $SRC && xargs -r shellcheck -f gcc -s sh -S warning \
	    -e SC2034,SC2046,SC2154) <files >found 2>&1
	atf_check -o empty cat found
}

atf_test_case setup
setup_head() {
	atf_set descr "the joined set-up script has no unset or unused variable, and no function twice"
	atf_set require.progs shellcheck
}
setup_body() {
	atf_check shellcheck -f gcc -s sh -S warning -e SC2046 \
	    -o check-unassigned-uppercase $O/sbin/clusterd-setup
	sed -n 's/^\([a-z_]*\)() .*/\1/p' $O/sbin/clusterd-setup | sort >functions
	atf_check uniq -d functions
}

atf_test_case python
python_head() {
	atf_set descr "every function has type annotations"
	atf_set require.progs python3
}
python_body() {
	scripts python py >files
	(cd $SRC && xargs python3 regress/lint/annotated.py) <files >found 2>&1
	atf_check -o empty cat found
}

atf_init_test_cases() {
	atf_add_test_case list
	atf_add_test_case c
	atf_add_test_case shell
	atf_add_test_case setup
	atf_add_test_case python
}
