#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves what the documents for newcomers and contributors say about the tree:
# links and paths lead somewhere, make knows the targets, the configuration in
# the README is one, and the files for systemd are accepted by it.

SRC=@SRC@
O=@O@

documents="README.md ARCHITECTURE.md CONTRIBUTING.md CHANGES.md SECURITY.md"

# Names in the documents that are not there.
missing_paths() {
	for f in $documents; do
		grep -oE '\]\([^)]*\)' $f | sed 's/^](//; s/)$//' |
		while read l; do
			case $l in
			http://*|https://*|'#'*) ;;
			*) [ -e "$l" ] || echo "$f: $l" ;;
			esac
		done
		# Paths in code quotes, from the folders of the tree.
		grep -oE '`(clusterd|libgfs|fence|shell|conf|man|regress)/[A-Za-z0-9_./-]*`' $f |
		tr -d '`' | grep -v NAME |
		while read p; do
			[ -e "$p" ] || echo "$f: $p"
		done
	done
}

missing_targets() {
	{
		sed -n 's/\\$//; /^\.PHONY:/,/[^\\]$/p' GNUmakefile conf/*.mk regress/*/*.mk
		sed -n 's/^\([a-z0-9-]*\):.*/\1/p' GNUmakefile conf/*.mk regress/*/*.mk
	} | tr ' \t' '\n\n' | sort -u >"$1/known"
	# A name with a slash is a file.
	grep -ohE '(^|`|Ql )make [a-z][a-z0-9/-]*' $documents \
	    man/clusterd-testing.7 | awk '$NF !~ /\// { print $NF }' |
	    sort -u | comm -23 - "$1/known"
}

atf_test_case links
links_body() {
	(cd $SRC && missing_paths) >bad
	atf_check -o empty cat bad
}

atf_test_case targets
targets_body() {
	here=$PWD
	(cd $SRC && missing_targets $here) >bad
	grep -qx check known || atf_fail "no targets were found"
	atf_check -o empty cat bad
}

atf_test_case configuration
configuration_body() {
	sed -n '/^```yaml/,/^```/p' $SRC/README.md | grep -v '^```' >cluster.yaml
	[ -s cluster.yaml ] || atf_fail "the README has no configuration"
	for f in cluster.yaml $SRC/conf/*.yaml $SRC/conf/*.yaml.example; do
		atf_check -e not-match:error $O/sbin/clusterd -n -f $f
		atf_check grep -q 'auto: true' $f
	done
	# The check bites.
	echo "unknown: 1" >>cluster.yaml
	atf_check -s exit:65 -e match:E004 $O/sbin/clusterd -n -f cluster.yaml
}

atf_test_case first_screen
first_screen_body() {
	head -n 40 $SRC/README.md >screen
	for line in 'make demo' 'make check' '.*Keep backups' '.*guests.* experimental' \
	    'make deps install' 'clustershell cluster create' '.*add a fence'; do
		atf_check grep -q "^$line" screen
	done
}

# The advice to queue, and the table of fences, would mislead without these limits.
atf_test_case readme_limits
readme_limits_body() {
	tr -s ' \n' ' ' <$SRC/README.md >text
	for limit in 'cache of the array that has no battery' 'only the plan finds a number' \
	    'keeps its hanging guests' 'pulled cable, can need a reboot'; do
		atf_check grep -q "$limit" text
	done
}

atf_test_case release_notes
release_notes_body() {
	version=$(sed -n 's/^VERSION[[:space:]]*:= //p' $SRC/GNUmakefile)
	atf_check -o match:"^## $version " grep -m 1 '^## ' $SRC/CHANGES.md
	atf_check grep -q "Version $version " $SRC/README.md
	atf_check grep -qx "Version:[[:space:]]*$version" $SRC/conf/clusterd.spec
	atf_check -o match:"^clusterd .$version[+)]" head -n 1 $SRC/debian/changelog
}

# Each release has its date, the newest comes first, and each but the first begins
# with its fixed losses or the checks for an upgrade.
# Only the tree's own version may be unreleased.
atf_test_case release_order
release_order_body() {
	grep '^## ' $SRC/CHANGES.md >headings
	atf_check sort -c -r -u -V -k 2,2 headings
	atf_check sort -c -r -s -k 3,3 headings
	sed '1{/ (unreleased)$/d;}' headings >released
	atf_check -s exit:1 grep -vxE '## [0-9.]+ \([0-9]{4}(-[0-9]{2}){2}\)' released
	atf_check -o empty awk '/^## / { release = $2; next }
	    NF && release != "" && release != "0.1.0" &&
	    $0 !~ /^\*\*Losses of data or / &&
	    $0 != "**Check when you upgrade**" { print release }
	    NF { release = "" }' $SRC/CHANGES.md
}

# The limits of mixed versions have one section for each release, the newest first.
# The newest release may have none.
atf_test_case version_limits
version_limits_body() {
	page=$SRC/man/clusterd-versions.7
	awk '/^\.It 0\./ { print substr($2, 1, 3) }' $page >rows
	atf_check_equal "$(grep -c '^[a-z]' $SRC/regress/release-list)" "$(wc -l <rows)"
	sed -n "/ $(head -n 1 rows)\$/d; s/^\.Sh WITH .* //p" $page >sections
	atf_check -o file:sections sed 1d rows
}

# Every user of pacemaker's agent needs the warning, so it must not stand in the
# list item of one type.
atf_test_case fsck_warning
fsck_warning_body() {
	awk '/^\.S[hs] / { text = ""; listed = 0 } /^\.Bl/ { listed = 1 }
	    !listed { text = text " " $0 } /^\.It Cm fstype=gfs2$/ { print text }' \
	    $SRC/man/mount.gfs.8 >introduction
	atf_check grep -q 'run_fsck=no.*synced files' introduction
}

# NetworkManager's bridges have STP.  In Enterprise Linux, mount_t is unconfined, and
# the databases have no boolean for FUSE.
atf_test_case other_systems
other_systems_body() {
	tr '\n' ' ' <$SRC/man/clusterd-admin.7 >guide
	for text in 'without STP' 'bridge.stp no' 'confined database needs a volume of its own'; do
		atf_check grep -qF "$text" guide
	done
	atf_check -s exit:1 grep -qw mount_t guide
}

# Without -d, the sync of uutils calls sync(2), which older kernels do not pass to a mount.
atf_test_case synced_files
synced_files_body() {
	sed -n '/^\.Bd -literal/,/^\.Ed/p' $SRC/man/clusterd-admin.7 >examples
	atf_check grep -qw 'sync -d' examples
	atf_check -s exit:1 grep -P '(^|[;|&] |xargs .*)sync\b(?! -d)' examples
}

atf_test_case systemd
systemd_head() { atf_set require.progs systemd-analyze; }
systemd_body() {
	for f in clusterd.service clusterd-witness.service clusterd-corosync.service; do
		sed -E -e 's,/usr/s?bin/cluster(d|shell),/bin/true,' -e '/^Documentation/d' \
		    $SRC/conf/$f >$f
		atf_check -o empty -e empty systemd-analyze verify ./$f
	done
	sed 's/^Type=notify/Typo=notify/' clusterd.service >clusterd-wrong.service
	atf_check -s ignore -e match:Typo systemd-analyze verify \
	    ./clusterd-wrong.service
}

atf_test_case html
html_head() { atf_set require.progs "mandoc python3"; }
html_body() {
	atf_check -o ignore env -u MAKEFLAGS make -C "$SRC" O="$PWD/out" html
	grep -oh 'href="[^"#:]*"' out/html/* | cut -d '"' -f 2 | sort -u >linked
	(cd "$SRC/man" && printf '%s.html\n' * && echo manual.css) | sort >pages
	atf_check diff pages linked
	atf_check grep -q 'href="cluster.yaml.5.html"' out/html/clusterd.8.html
	atf_check -s exit:1 grep -rE 'debian.org/(cl_|cluster)' out/html
	atf_check python3 "$SRC/regress/lint/links.py" out/html
	atf_check -o match:'"clusterd-admin.7.html"' grep -m 1 '<a ' out/html/index.html
	atf_check -s ignore grep -L 'rel="stylesheet" href="manual.css"' out/html/*.html
	# The check of links bites.
	echo '<a href="gfs.5.html#Nowhere">' >out/html/wrong.html
	atf_check -o inline:'wrong.html: gfs.5.html#Nowhere\n' python3 "$SRC/regress/lint/links.py" out/html
}

# Administrators search for these words.
atf_test_case apropos
apropos_head() { atf_set require.progs "mandb apropos"; }
apropos_body() {
	for page in "$SRC"/man/*.[578]; do
		mkdir -p "man/man${page##*.}" && cp "$page" "man/man${page##*.}" || atf_fail "no copy"
	done
	echo "MANDB_MAP $PWD/man $PWD/man" >man.conf
	atf_check mandb -q -C man.conf "$PWD/man"
	for word in failover reload monitor backup troubleshoot 'high availability'; do
		atf_check -o match:'^clusterd-admin ' apropos -C man.conf -M "$PWD/man" "$word"
	done
	for pair in failover:fencing monitor:health monitor:metrics; do
		atf_check -o match:"^clusterd-${pair#*:} " apropos -C man.conf -M "$PWD/man" "${pair%:*}"
	done
}

atf_init_test_cases() {
	atf_add_test_case apropos
	atf_add_test_case html
	atf_add_test_case links
	atf_add_test_case targets
	atf_add_test_case configuration
	atf_add_test_case first_screen
	atf_add_test_case readme_limits
	atf_add_test_case release_notes
	atf_add_test_case release_order
	atf_add_test_case version_limits
	atf_add_test_case fsck_warning
	atf_add_test_case other_systems
	atf_add_test_case synced_files
	atf_add_test_case systemd
}
