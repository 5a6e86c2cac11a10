#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that each command of clustershell in a manual, in README or in a message
# works as printed: the parser accepts it, and it has --yes if it needs that.

SRC=@SRC@
O=@O@

check="python3 $SRC/regress/lint/commands.py $O/regress/rig/net/parse_command"

atf_test_case documents
documents_head() { atf_set require.progs python3; }
documents_body() {
	atf_check -o match:'^[0-9]{3} commands$' $check "$SRC"/man/* "$SRC"/*.md
}

atf_test_case messages
messages_head() { atf_set require.progs python3; }
messages_body() {
	# The packages' descriptions and the completion script print no command.
	files=$(cd "$SRC" && grep -rlIE 'clustershell|(type|see|try):' \
	    --exclude='*.h' --exclude='*.mk' --exclude='*.spec' --exclude='*.bash' \
	    clusterd conf fence libgfs shell)
	atf_check -o match:'^[0-9]{3} commands$' env -C "$SRC" $check $files
}

# Beside advice.c, only the help, "explain" and "fence plan" have these commands (advice.6).
atf_test_case dangerous
dangerous_body() {
	# A space may stand between two parts of a string.
	words=$(echo 'fence confirm|quorum (override|unblock)|reserve register|off by hand' |
	    sed 's/ /[\\s"]+/g')
	(cd "$SRC" && grep -rlzP --include='*.c' "(?m)^(?!\s*/?\*).*($words)" clusterd fence libgfs shell) |
	    LC_ALL=C sort >found
	printf '%s\n' clusterd/config/conf_key.c clusterd/core/show/advice.c \
	    clusterd/core/show/show_fence.c shell/cmd/commands.c shell/health/health_table.c \
	    shell/ui/help.c >allowed
	atf_check diff allowed found
}

atf_test_case faults
faults_head() { atf_set require.progs python3; }
faults_body() {
	cat >page.7 <<-'EOF'
	.Dl alpha# clustershell fence confirm gamma
	.Ql clustershell -c \(dqstatus; wait fs\(dq .
	.Dl clustershell --yes fence Ar node
	EOF
	echo 'Run `clustershell @all reload`.' >page.md
	echo 'f("clustershell purge " "%s", x); f("type: fence confrim %s");' >source.c
	printf '%s\n' 'die "see \"clustershell jobs\", or \"clustershell jbos\""' >script.sh
	atf_check -s exit:1 -o save:found $check page.7 page.md source.c script.sh
	atf_check -o inline:'page.7:1\npage.7:2\npage.md:1\nsource.c:1\nsource.c:1\nscript.sh:1\n9 commands\n' \
	    cut -d : -f 1,2 found
}

atf_init_test_cases() {
	atf_add_test_case documents
	atf_add_test_case messages
	atf_add_test_case dangerous
	atf_add_test_case faults
}
