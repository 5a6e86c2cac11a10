#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that no shell test has a check that cannot fail, of the kinds that
# unchecked.py describes; and that it finds each kind.

SRC=@SRC@
UNCHECKED=$SRC/regress/lint/unchecked.py

atf_test_case tests
tests_head() { atf_set require.progs python3; }
tests_body() {
	cd "$SRC" || exit
	# Benchmarks check nothing.
	set -- $({
		find regress -name '*.sh'
		grep -rlE '^#! ?/bin/sh' regress --exclude-dir=corpus
	} | grep -vE '^regress/(bench/|lint/unchecked_test)' | sort -u)
	[ $# -gt 100 ] || atf_fail "only $# scripts are found"
	atf_check python3 -B "$UNCHECKED" "$@"
}

atf_test_case kinds
kinds_head() { atf_set require.progs python3; }
kinds_body() {
	cat >helpers.sh <<-'END'
	asks() { [ -e "$1" ]; }
	on() { :; }
	insists() { asks "$1" || atf_fail no; }
	END
	# Each wrong line names its kind.
	cat >sample_test.sh <<-'END'
	. ./helpers.sh
	on() { echo; } # redefined
	atf_test_case added
	atf_test_case forgotten # unused
	added_body() {
		[ -e a ] # dropped
		asks a # dropped
		cat a | grep -q b # dropped
		lab sh alpha -- test -e a # dropped
		[ -e a ] && [ -e b ] # dropped
		for f in a b; do
			cmp $f c # dropped
		done
		sh -e <<-EOF
		[ -e a ]
		! grep a b # dropped
		true
		EOF
		sh -ec '! grep a b; true' # dropped
		cat a | atf_check cmp b - # subshell
		cat a | while read -r f; do insists $f; done # subshell
		echo "$(insists a)" # subshell
		(cd a && insists b) # subshell
		cat a | jq -e .b || atf_fail no # empty
		insists a &
		wait $! # dropped
		insists b & # subshell
		wait

		asks a || atf_fail no
		asks a || :
		if asks a; then b=$(insists a) || exit; fi
		cat a | jq -en 'inputs | .b'
		[ $? = 1 ] || atf_fail no
		case $b in a | b) [ -e a ] ;; esac
	}
	atf_init_test_cases() { atf_add_test_case added; }
	END
	grep -n '# [a-z]*$' sample_test.sh | sed 's/:.*# /: /' >wrong
	atf_check -o save:said python3 -B "$UNCHECKED" sample_test.sh
	atf_check -o file:wrong cut -d : -f 2,3 said
}

atf_init_test_cases() {
	atf_add_test_case tests
	atf_add_test_case kinds
}
