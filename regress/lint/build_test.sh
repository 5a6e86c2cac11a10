#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that GNUmakefile honours the flags of packagers, and that deps.sh
# installs the right packages.  The package managers are mocks.  Whole builds
# with other flags are in regress/systems/flags.sh.

SRC=@SRC@
OBJECT=clusterd/base/buf.o
COMPILER=${CC:-cc} # the system's cc may be too old

# clean [VARIABLE=VALUE...] COMMAND...: without the settings of an outer make.
clean() {
	env -u MAKEFLAGS -u WERROR -u CFLAGS -u CPPFLAGS -u LDFLAGS \
	    -u SAN -u COV -u SOURCE_DATE_EPOCH "$@"
}

# build ARGUMENT...: runs make, into the folder o; its output is in "out".
build() {
	clean make -C "$SRC" O="$PWD/o" V=1 "$@" >out 2>&1
}

# said: prints the end of "out" on one line.
said() {
	tail -n 5 out | tr '\n' ' '
}

has() {
	grep -qE -- "$2" "$1" || atf_fail "$1 lacks $2: $(said)"
}

lacks() {
	! grep -E -- "$2" "$1" || atf_fail "$1 has $2"
}

# mock NAME BODY: a program in the folder bin.
mock() {
	mkdir -p bin
	printf '#!/bin/sh\ncd %s\n%s\n' "$PWD" "$2" >"bin/$1"
	chmod 755 "bin/$1"
}

# hide HEADER...: bin/cc does not find them while the file "hidden" names them.
hide() {
	printf 's|<%s>|<no-such.h>|\n' "$@" >hidden
	mock cc "sed -f hidden | PATH='$PATH' $COMPILER \"\$@\""
}

# system MANAGER UID: a machine without optional packages and without yaml.h.
# Its manager refuses a call that names a package of the file "unknown".
# shellcheck disable=SC2016 # the mocks expand these
system() {
	rm -rf bin
	hide yaml.h
	: >installed
	: >calls
	: >unknown
	for p in cat cut find grep mktemp paste pkg-config rm sed sort tail tr \
	    uname; do
		ln -s "$(command -v $p)" bin/
	done
	for p in ar atf-sh getent ip jq kyua mount nft nsenter pgrep setpriv; do
		mock $p :
	done
	mock id "echo $2"
	mock systemctl 'echo "$*" >>services'
	mock dpkg-query 'sed "s/\$/ install ok installed/" installed'
	mock rpm 'grep -qxF "$3" installed'
	mock apt-cache 'shift; for p; do echo "$p:"
	    grep -qxF $p unknown && echo "  Candidate: (none)" ||
	    echo "  Candidate: 1"; done'
	[ "$1" = none ] || mock "$1" 'echo "$*" >>calls
	case $* in
	*repolist*) printf "%s x\n" baseos crb crb-source; exit ;;
	update*) exit ;;
	esac
	! printf "%s\n" "$@" | grep -xFf unknown || exit 100
	printf "%s\n" "$@" | grep -vE "^(-|install$)" >>installed
	! grep -q libyaml-dev installed || : >hidden'
}

deps() {
	clean CC=cc PATH="$PWD/bin" /bin/sh "$SRC/regress/deps.sh" "$@" >out 2>&1
}

atf_test_case managers
managers_head() { atf_set descr "make deps installs no test tool, and once"; }
managers_body() {
	for m in apt-get:libyaml-dev zypper:libyaml-devel dnf:libyaml-devel; do
		system "${m%:*}" 0
		deps || atf_fail "$m: $(said)"
		atf_check -o inline:"libqb-${m##*-}\n${m#*:}\n" \
		    grep -vE 'epel-release|corosync|cmap|quorum' installed
		has installed '^libquorum-dev$|corosync.*-devel$'
		mv calls first
		deps || atf_fail "$m, again: $(said)"
		atf_check test ! -s out -a ! -e calls
	done
	has first ' epel-release$'
	has first ' --enablerepo=crb corosynclib-devel libqb-devel'
	system apt-get 0
	deps deb || atf_fail "$(said)"
	atf_check -o inline:'libcmap-dev\nlibquorum-dev\n' grep -E 'cmap|quorum' installed
}

atf_test_case unavailable
unavailable_head() { atf_set descr "only a required package stops deps.sh"; }
unavailable_body() {
	for m in dnf zypper apt-get; do
		system $m 0
		printf 'gfs2-utils\nmandoc\n' >unknown
		deps rest || atf_fail "$m: $(said)"
		has out 'not available on this system: gfs2-utils mandoc$'
		has installed '^strace$'
	done
	has services '^disable --now corosync$'
	system apt-get 0
	echo libyaml-dev >unknown
	! deps || atf_fail "a missing library is accepted"
	has out 'missing: libyaml$'
}

atf_test_case by_hand
by_hand_head() { atf_set descr "without root, or without a package manager"; }
by_hand_body() {
	system none 0
	hide yaml.h sodium.h
	! deps || atf_fail "missing libraries are accepted"
	has out 'missing: libsodium libyaml$'
	atf_check -o inline:'2\n' grep -c . out
	: >hidden
	deps || atf_fail "libraries that were installed by hand: $(said)"

	system apt-get 1000
	! deps || atf_fail "a missing library is accepted"
	has out 'Run as root: apt-get install libyaml-dev$'
	: >hidden
	deps rest || atf_fail "optional tools stop a user: $(said)"
	atf_check test ! -s calls
}

atf_test_case libraries
libraries_head() { atf_set descr "make builds all whose libraries are there"; }
libraries_body() {
	hide atf-c.h
	build -n CC="$PWD/bin/cc" || atf_fail "without ATF: $(said)"
	lacks out '-latf-c'
	has out '-o [^ ]*/sbin/mount.gfs '
	has out '-o [^ ]*/regress/sim '
	hide pcap/pcap.h fuse_lowlevel.h
	build -n CC="$PWD/bin/cc" || atf_fail "no libpcap: $(said)"
	lacks out '-lpcap|-lfuse3'
	has out '-o [^ ]*/sbin/clusterd '
	! build CC="$PWD/bin/cc" product || atf_fail "half a product is accepted"
	has out 'missing: libfuse3 libpcap$'
	lacks out ' -c '
	# A finished build is installed without the headers.
	build "$PWD/o/$OBJECT" || atf_fail "$(said)"
	build CC="$PWD/bin/cc" INSTALL_SBIN="$PWD/o/$OBJECT" INSTALL_BIN= \
	    INSTALL_LIB= product || atf_fail "nothing to compile: $(said)"
}

atf_test_case warnings
warnings_head() { atf_set descr "a warning stops a check, and no other build"; }
warnings_body() {
	echo '#warning planted' >planted.h
	set -- CPPFLAGS="-include $PWD/planted.h" "$PWD/o/$OBJECT"
	build "$@" || atf_fail "a warning stops a plain build"
	has out 'warning: .*planted'
	! build WERROR=1 "$@" || atf_fail "a warning passes a later check"
	build "$2" || atf_fail "$(said)"
	build WERROR=1 "$2" || atf_fail "$(said)"
	build WERROR=1 "$2" || atf_fail "$(said)"
	lacks out ' -c '
	build -n check || atf_fail "$(said)"
	has out ' -Werror '
}

# level WANTED [VARIABLE=VALUE...]: of fortification, with these variables in
# the environment, and again on the command line.
level() {
	cat >level.h <<-EOF
	#ifdef _FORTIFY_SOURCE
	static_assert(_FORTIFY_SOURCE == $1, "another level");
	#elif $1
	#error no fortification
	#endif
	EOF
	shift
	cc="$COMPILER -include $PWD/level.h"
	build -B WERROR=1 CC="$cc" "$@" "$PWD/o/$OBJECT" ||
	    atf_fail "$*: $(said)"
	clean "$@" make -C "$SRC" O="$PWD/o" -B WERROR=1 CC="$cc" \
	    "$PWD/o/$OBJECT" >out 2>&1 || atf_fail "env $*: $(said)"
}

atf_test_case fortify
fortify_body() {
	# Ubuntu's compiler has a level of its own.
	own=$($COMPILER -O2 -dM -E - </dev/null | sed -n 's/.* _FORTIFY_SOURCE //p')
	level "${own:-2}" CFLAGS=-O1
	level 0 CFLAGS=-O0
	level 0 CFLAGS=-O1 CPPFLAGS=-U_FORTIFY_SOURCE
	level 3 CFLAGS=-O1 CPPFLAGS=-D_FORTIFY_SOURCE=3
	level 3 CFLAGS='-O1 -Wp,-U_FORTIFY_SOURCE,-D_FORTIFY_SOURCE=3'
}

atf_test_case compiler
compiler_head() { atf_set descr "an old compiler is refused before it compiles anything"; }
compiler_body() {
	! build CC="$COMPILER -w -U__clang_major__ -D__GNUC__=15" product ||
	    atf_fail "GCC 15 is accepted"
	has out 'is GCC 15, but clusterd needs at least GCC 16 or clang 22'
	lacks out ' -c '
	! build CC="$COMPILER -w -D__clang_major__=21" product || atf_fail "clang 21 is accepted"
	has out 'is clang 21, but'
	build CC="$COMPILER -w -D__clang_major__=21" help || atf_fail "no help: $(said)"
	build -n CC="$COMPILER -w -U__clang_major__ -D__GNUC__=17" product || atf_fail "$(said)"
	has out ' -std=c23 '
}

atf_test_case padding
padding_head() { atf_set descr "an initialiser leaves no stack bytes in padding or a union"; }
padding_body() {
	cat >probe.c <<-EOF
	#include <string.h>
	struct note { char kind; union { char small; long large[8]; }; };
	static void fill_stack(void) { volatile char s[512]; for (int i = 0; i < 512; i++) s[i] = 1; }
	static int compare_note(char zero) {
		static const char zeroes[sizeof(struct note)];
		struct note n = { .kind = zero, .small = zero };
		return memcmp(&n, zeroes, sizeof(n)) != 0;
	}
	int main(void) { fill_stack(); return compare_note(0); }
	EOF
	build CFLAGS=-O0 --eval "probe: ; \$(CC) \$(ALL_CFLAGS) -o $PWD/probe $PWD/probe.c" probe ||
	    atf_fail "$(said)"
	atf_check ./probe
}

atf_test_case flags
flags_head() { atf_set descr "each command has the packager's flags"; }
flags_body() {
	build -n CPPFLAGS=-DTHEIRS CFLAGS=-Os LDFLAGS=-Wl,-O1 ||
	    atf_fail "$(said)"
	grep "^$COMPILER " out >commands
	has commands ' -shared '
	lacks commands ' -Werror '
	atf_check -s exit:1 grep -v -e ' -Os ' commands
	atf_check -s exit:1 grep -vE -e ' -DTHEIRS .* -c | -Wl,-O1 ' commands
}

atf_test_case reproducible
reproducible_body() {
	for tree in a longer; do
		mkdir $tree
		ln -s "$SRC"/* $tree/
		clean SOURCE_DATE_EPOCH=1 make -C $tree O=o o/$OBJECT \
		    >out 2>&1 || atf_fail "$(said)"
	done
	atf_check cmp a/o/$OBJECT longer/o/$OBJECT
}

atf_test_case dist
dist_head() { atf_set require.progs "git tar"; }
dist_body() {
	[ -e "$SRC/.git" ] || atf_skip "make dist needs a git checkout"
	build dist || atf_fail "$(said)"
	atf_check tar -x -f o/clusterd-*.tar.gz
	clean make -s -C clusterd-* O=build build/version ||
	    atf_fail "make fails in the tarball"
	commits=$(git -c safe.directory='*' -C "$SRC" rev-list --count HEAD)
	atf_check -o match:"\+$commits\." cat clusterd-*/build/version
}

# Any edit or commit changes the version.  Empty files stand in for a whole build.
atf_test_case version
version_head() { atf_set descr "another version compiles one file, and links no test"; }
version_body() {
	(cd "$SRC" && find clusterd fence libgfs regress shell -type d) >folders
	sed 's|.*|o/& o/regress/next/&|' folders | xargs mkdir -p o/bin o/sbin o/lib o/regress/next/sbin
	build BUILD_VERSION=1 "$PWD/o/version" && build -t BUILD_VERSION=1 all || atf_fail "$(said)"
	build -n BUILD_VERSION=2 all || atf_fail "$(said)"
	atf_check -o inline:'1\n' grep -c -e ' -c -o ' out
	has out '-o [^ ]*/o/sbin/clusterd '
	lacks out '-o [^ ]*/o/regress/'
	# In any other source, the macro would name only the release.
	atf_check -o inline:'clusterd/base/build_version.c\n' \
	    env -C "$SRC" grep -rlw --include='*.[ch]' VERSION clusterd fence libgfs shell
}

# Without -i, umount(8) runs the umount.gfs that this machine has installed.
atf_test_case installed
installed_body() {
	atf_check -s exit:1 grep -rE 'atf_check umount (-l )?mnt' \
	    "$SRC/regress/gfs"
}

# libpcap 1.11 marks these results.
atf_test_case marked_results
marked_results_body() {
	echo '#include <pcap.h>' >marks.h
	for name in snaplen timeout buffer_size; do
		echo "int pcap_set_$name(pcap_t *, int) __attribute__((warn_unused_result));"
	done | sed '1i #pragma GCC system_header' >>marks.h
	build WERROR=1 CPPFLAGS="-include $PWD/marks.h" "$PWD/o/clusterd/capture/source.o" ||
	    atf_fail "$(said)"
	has out 'Werror.*marks\.h|marks\.h.*Werror'
}

atf_init_test_cases() {
	atf_add_test_case marked_results
	for c in managers unavailable by_hand libraries warnings fortify flags \
	    compiler padding reproducible dist version installed; do
		atf_add_test_case $c
	done
}
