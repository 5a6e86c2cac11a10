#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that conf/cluster.schema.json is current, that it marks an unknown key in
# every map, and that it marks nothing that clusterd accepts.

SRC=@SRC@
O=@O@
SCHEMA=$SRC/conf/cluster.schema.json

# compare CHECK LEAST: schema.py finds no disagreement in at least so many trials.
# The system's modules belong to /usr/bin/python3, which need not be first in PATH.
compare() {
	/usr/bin/python3 -c 'import jsonschema, yaml' || {
		[ "${CI:-}" != true ] || atf_fail "regress/deps.sh has not installed the modules"
		atf_skip "needs python3-jsonschema and python3-yaml"
	}
	atf_check -e save:count /usr/bin/python3 "$SRC/regress/lint/schema.py" "$1" "$SCHEMA" \
	    "$O/regress/conf/confcheck" "$SRC"/README.md "$SRC"/man/*.[578] "$SRC"/conf/*.yaml* \
	    "$SRC"/regress/conf/*/*.yaml* "$SRC"/regress/fuzz/corpus/conf/*
	cat count
	atf_check test "$(cat count)" -ge "$2"
}

atf_test_case current
current_body() {
	atf_check -o save:schema "$O/regress/lint/conf_schema"
	diff -u "$SCHEMA" schema || atf_fail "the schema is stale: run make conf-schema"
}

atf_test_case samples
samples_body() { compare samples 90; }

atf_test_case unknown
unknown_body() { compare unknown 20; }

atf_test_case spellings
spellings_body() { compare spellings 3000; }

# An editor completes the values of "enum", so they must be clusterd's own words.
atf_test_case words
words_head() { atf_set require.progs jq; }
words_body() {
	atf_check -o inline:'["fast","normal","wan"]\n' \
	    jq -c '.properties.membership.properties.detect | .. | .enum? // empty' "$SCHEMA"
	atf_check -o inline:'["manual"]\n' jq -c '.properties.fencing.anyOf[].enum // empty' "$SCHEMA"
}

atf_init_test_cases() {
	atf_add_test_case current
	atf_add_test_case samples
	atf_add_test_case unknown
	atf_add_test_case spellings
	atf_add_test_case words
}
