#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that each spelling of a configuration gives the same result, that the
# limits hold after the expansion of aliases, that no alias reveals a secret, and
# that `cluster edit` edits such files correctly or not at all.

SRC=@SRC@
O=@O@
CS=$O/bin/clustershell
CHECK=$O/regress/conf/confcheck

write_plain() {
	cat >plain.yaml <<-'EOF'
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [203.0.113.1]}
	  "no": {id: 2, links: [203.0.113.2]}
	  "010": {id: 3, links: [203.0.113.3]}
	membership: {failure_timeout: 5s}
	quorum: {tie_breaker: ["no"]}
	fencing:
	  devices:
	    pdu:
	      agent: /bin/false
	      targets: {alpha: {}, "no": {}, "010": {}}
	      options: {lanplus: "True", password: Geheim}
	  levels: {alpha: [[pdu]], "no": [[pdu]], "010": [[pdu]]}
	filesystems:
	  data: {device: /dev/x, mount: /srv/data, auto: true, driver: user}
	services:
	  a: {unit: a, volumes: [data], nodes: ["010"]}
	  b: {unit: b, volumes: [data], check: [/bin/true]}
	EOF
}

# means LINE SED [PLAIN_SED]: the edited file has the meaning of the plain one, and
# 0.6.0 would stop at LINE.
means() {
	sed "$2" plain.yaml >c.yaml
	sed "${3:-}" plain.yaml >meant.yaml
	atf_check -s exit:1 cmp -s c.yaml meant.yaml
	atf_check -o save:meant -o match:' 0$' "$CHECK" -m meant.yaml
	atf_check -o inline:"$(cut -d ' ' -f 1,2 meant) $1\n" "$CHECK" -m c.yaml
}

# refuses PATTERN SED
refuses() {
	sed "$2" plain.yaml >c.yaml
	atf_check -o match:"^error $1" "$CHECK" -m c.yaml
}

atf_test_case forms
forms_body() {
	write_plain
	for word in True yes ON y '"true"'; do
		means 16 "s/auto: true/auto: $word/"
	done
	means 16 's/driver: user/kill_stale: No/' 's/driver: user/kill_stale: false/'
	means 3 's/id: 1/id: "1"/'
	means 16 's/user/USER/'
	means 6 's/5s/5 s/'
	means 3 's/\[203.0.113.1\]/203.0.113.1/'
	means 7 's/\["no"\]/no/'
	means 18 's/\["010"\]/010/'
	means 14 's/\[\[pdu\]\]/pdu/; s/\[\[pdu\]\]/[pdu]/'
	means 17 '/^  [ab]:/d' '/^services:/,$d'
	means 18 '/^  a:/s/\[data/\&v [data/; /^  b:/s/\[data\]/*v/'
	means 1 's/volumes: \[data\]/<<: *c/; 1ix-c: &c {volumes: [data], unit: lost}'
	means 1 's/^cluster: demo/<<: {cluster: demo}/'
	means 18 '/^  a:/s/volumes: \[data\]/<<: \&c {&}/; /^  b:/s/volumes: \[data\]/<<: *c/'
	means 13 's/Geheim/{hidden: True}/' 's/Geheim/{hidden: "true"}/'
	# Earlier releases read these.
	means 0 's/"\(no\|010\|True\)"/\1/g'
	means 0 '1ix-c: {<<: 1, a: {<<: {b: c}}}'
	means 0 's/alpha/lowest/g; s/\["no"\]/lowest/' 's/alpha/lowest/g; s/\["no"\]/"lowest"/'

	refuses 'E006 .*needs a unit' 's/5s/"5"/'
	refuses 'E005 .*leading zero' 's/id: 1/id: "01"/'
	refuses 'E005 .*check is a single value' 's|\[/bin/true\]|/bin/true|'
	refuses 'E005 .*quorum is empty' 's/^quorum:.*/quorum:/'
	refuses 'E005 .*nodes is empty' 's/\["010"\]//'
	refuses 'E005 .*nodes is empty' '3,5d'
	refuses 'E004 .*unknown key "log.<<"' '$alog: {"<<": {level: info}}'
	refuses 'E004 at line 1: .*written on line 1, used on line 19' 's/unit: a/<<: *c/; 1ix-c: &c {units: a}'
}

# write_list COUNT ITEM
write_list() { yes "$2" | head -n "$1" | paste -sd ,; }

# Without its lists, this file has 21 keys and values.
write_large() {
	printf '%s\n' 'cluster: demo' 'nodes: {a: {id: 1, links: 203.0.113.1}}' 'fencing: manual' "x-a: &a [$1]" \
	    "x-b: [$2]" "x-c: {<<: [$3]}" >c.yaml
}

atf_test_case limits
limits_body() {
	write_large "$(write_list 9987 a)" '*a, b, b, b, b' ''
	atf_check -o not-match:error "$CHECK" -m c.yaml
	write_large "$(write_list 9987 a)" '*a, b, b, b, b, b' ''
	atf_check -o match:'E010 .*more than 20000 keys' "$CHECK" -m c.yaml
	text=$(head -c 100000 /dev/zero | tr '\0' a)
	write_large "$text" "$(write_list 9 '*a')" ''
	atf_check -o not-match:error "$CHECK" -m c.yaml
	write_large "$text" "$(write_list 10 '*a')" ''
	atf_check -o match:'E010 .*larger than 1 MiB with its aliases' "$CHECK" -m c.yaml
	write_large "&m {$(seq -f 'k%g: 1' 3000 | paste -sd ,)}" '' "$(write_list 9000 '*m')"
	atf_check -o match:'E010 .*more than 20000 keys' "$CHECK" -m c.yaml
	write_large '' '' "$(write_list 9 '{a: 1}')"
	echo 'x-d: &d {a: {<<: *d}}' >>c.yaml
	atf_check -o match:'E003 at line 7: .*cycle' "$CHECK" -m c.yaml
	# A chain of merges is flat after its expansion.
	write_large '&m0 {a: 1}' '' ''
	seq 40 | awk '{ printf "x-%d: &m%d {<<: *m%d}\n", $1, $1, $1 - 1 }' >>c.yaml
	atf_check -o not-match:error "$CHECK" -m c.yaml
}

# hides STATUS HEAD SED: no command shows the secret of the edited file.  HEAD comes
# before the file, as a format of printf.
hides() {
	# shellcheck disable=SC2059
	printf "$2\\n" >c.yaml
	sed "s/password: Geheim/password: *pw/; ${3:-}" plain.yaml >>c.yaml
	atf_check -s exit:"$1" -o not-match:Geheim -e not-match:Geheim "$O/sbin/clusterd" -nv -f c.yaml
	atf_check -s exit:"$1" -o not-match:Geheim -e not-match:Geheim "$CS" cluster facts c.yaml
	atf_check -s exit:"$1" -o not-match:Geheim -e not-match:Geheim "$CS" cluster facts --changes other.yaml c.yaml
}

atf_test_case secrets
secrets_body() {
	write_plain
	sed 's/Geheim/other/' plain.yaml >other.yaml
	hides 0 'x-a: &pw Geheim\nx-b: *pw'
	hides 0 'x-a:\n  b: &pw |-\n    Geheim'
	hides 0 'x-a: &o\n  password: Geheim' 's/password: \*pw/<<: *o/'
	hides 0 'x-a: &k password' 's/password: \*pw/*k : Geheim/'
	# The file is no YAML.
	hides 65 'x-a: &pw "Geheim'
	hides 65 'x-a: &pw Geheim: a'
	hides 65 'x-a:\n  b: c\n d: Geheim'
	hides 65 'x-a:\n  nodes: c\n\td: Geheim'
	hides 65 'x-a: b\nGeheim'
	hides 65 '"x-a":\n- b\n- @Geheim'
	hides 65 '\357\273\277x-a:\n  b: @Geheim'
	hides 65 'x-a: {\nb: @Geheim}'
	hides 65 'x-a:\n  b: &pw c\n  b: Geheim'
	hides 65 'log: &pw\n  "Geheim\\q"'
	hides 65 'x-a: &k password' 's/password: \*pw/*k : @Geheim/'
	hides 65 'x-a: b' 's/\*pw/*Geheim/'
	# The alias is also in a wrong place.
	for place in 's/id: 1/id: *pw/' 's/5s/*pw/' 's/auto: true/auto: *pw/' 's/user/*pw/' 's|/srv/data|*pw|' \
	    's/\[203.0.113.1\]/*pw/' 's/\["no"\]/*pw/' 's/\["010"\]/*pw/' 's/\[\[pdu\]\]/*pw/' 's/\[data\]/*pw/' \
	    's/alpha: {}/*pw : {}/' 's/password: /password, /' 's/unit: a/*pw : a/' '$atransport: {dscp: *pw}'; do
		hides 65 'x-a: &pw Geheim' "$place"
	done
	# Lines behind an x- key are quoted again.
	hides 65 'x-a:\n  b: &pw Geheim' 's/5s/5/'
	atf_check -s exit:65 -e match:'8 \| membership: ' "$CHECK" c.yaml
}

# edits SED RESULT_SED EDIT...: only these bytes of the file change.
edits() {
	sed "$1" plain.yaml >c.yaml
	sed "$2" c.yaml >wanted.yaml
	shift 2
	atf_check -o file:wanted.yaml "$CS" cluster edit c.yaml "$@"
}

# keeps PATTERN SED EDIT...
keeps() {
	pattern=$1
	sed "$2" plain.yaml >c.yaml
	shift 2
	atf_check -s exit:65 -e match:"$pattern" "$CS" cluster edit c.yaml "$@"
}

atf_test_case edit
edit_body() {
	write_plain
	merged='s/id: 1,/& <<: *n,/; 1ix-n: &n {votes: 2}'
	edits "$merged" 's/113.1\]/&, votes: 3/' votes alpha 3
	keeps 'an alias or a merge key' "$merged" votes alpha default
	edits 's/id: 1,/& votes: *v,/; 1ix-v: &v 2' 's/\*v/3/' votes alpha 3
	edits 's/auto: true/auto: Yes/' 's/Yes/true/' auto data true
	keeps 'an alias or a merge key' 's/auto: true/auto: \&t on/; s/driver: user/kill_stale: *t/' auto data true
	keeps 'services.a.nodes would become empty' 's/\["010"\]/010/' remove 010
	keeps 'tie_breaker would become empty' 's/\["no"\]/no/' remove no
	edits 's/alpha/lowest/g; s/\["no"\]/lowest/' '3d; s/lowest: {}, //; s/lowest: \[\[pdu\]\], //' remove lowest
	# Without the node's anchor, the alias would name the earlier one.
	keeps 'an alias or a merge key' 's/id: 1/id: \&v 1/; s/Geheim/*v/; 1ix-v: &v 7' remove alpha
}

# run_python ARGUMENT...: Debian's modules belong to Debian's interpreter.
run_python() {
	/usr/bin/python3 -c 'import yaml' || atf_skip "python3-yaml is not installed"
	atf_check /usr/bin/python3 "$@"
}

atf_test_case random
random_body() { run_python "$SRC/regress/conf/spellings.py" "$CHECK" "${SPELLINGS:-100}"; }

atf_test_case random_edits
random_edits_head() { atf_set require.progs python3; }
# About 22% of the edits are refused, so 200 files have fewer than 10 refusals for one seed in 10^12.
random_edits_body() {
	atf_check -o save:counts python3 "$SRC/regress/conf/edits.py" "$CS" aliases "${LAYOUTS:-200}"
	atf_check -o inline:'2\n' awk '$2 >= 10 { n++ } END { print n }' counts
}

atf_init_test_cases() {
	for name in forms limits secrets edit random random_edits; do
		atf_add_test_case $name
	done
}
