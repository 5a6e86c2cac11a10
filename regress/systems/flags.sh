#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# flags.sh [CASE...]: whole builds with other flags and compilers.  A warning
# fails a case.  The logs and the folders of failed cases are in
# $O/systems/flags.  Two cases use the Debian 13 root of debian13.sh.

set -u

cases="packager O0 Og O3 fortify tarball clang clang-debian13 gcc-debian13"
mkdir -p "${O:-build}/systems/flags" && O=$(cd "${O:-build}" && pwd) || exit 1
work=$O/systems/flags
debian13=$O/systems/debian13/root
unset CC CFLAGS CPPFLAGS LDFLAGS MAKEFLAGS SOURCE_DATE_EPOCH WERROR
jobs=-j$(nproc)

skip() {
	echo "$*"
	exit 77
}

build() {
	make -k "$jobs" O="$dir" WERROR=1 "$@"
}

# Flags as rpmbuild and dpkg-buildflags set them, in the environment.
packager() {
	export CFLAGS="-O2 -g -flto=auto -ffat-lto-objects -fexceptions -fPIE \
	    -fstack-clash-protection -Wp,-U_FORTIFY_SOURCE,-D_FORTIFY_SOURCE=3"
	export CPPFLAGS=-Wdate-time LDFLAGS="-pie -Wl,--as-needed -Wl,-z,defs"
	build install DESTDIR="$dir/root" prefix=/usr libdir=/usr/lib64
	test -e "$dir/root/usr/lib64/libclusterd.so" || exit
	grep -x libdir=/usr/lib64 "$dir"/root/usr/lib64/pkgconfig/*.pc || exit
	for p in "$dir"/root/usr/bin/* "$dir"/root/usr/sbin/*; do
		"$p" --version
	done
	# Fortification at level 3 aborts at run time, too.
	[ "$(id -u)" -ne 0 ] || LAB=flags sh regress/lab/demo.sh "$dir"
}

# The tarball builds without git, and two folders give the same bytes.
tarball() {
	[ -e .git ] || skip "make dist needs a git checkout"
	make O="$dir" dist
	mkdir "$dir/bin"
	ln -s "$(command -v false)" "$dir/bin/git"
	for tree in a much/longer; do
		mkdir -p "$dir/$tree"
		tar -x -f "$dir"/*.tar.gz -C "$dir/$tree" --strip-components=1
		PATH=$dir/bin:$PATH SOURCE_DATE_EPOCH=1 make -C "$dir/$tree" \
		    "$jobs" O=build install DESTDIR=root
	done
	diff -r --no-dereference "$dir/a/root" "$dir/much/longer/root"
}

# in_debian13 COMPILER
in_debian13() {
	[ -d "$debian13" ] || skip "debian13.sh has made no root"
	cc=$1
	set -- env BIND="$PWD $O" sh regress/systems/root.sh enter "$debian13"
	"$@" apt-get install -y --no-install-recommends "$cc" libatf-dev
	"$@" make -C "$PWD" -k "$jobs" O="$dir" WERROR=1 CC="$cc" CFLAGS=-O2
}

run() {
	case $1 in
	packager) packager ;;
	tarball) tarball ;;
	fortify) build CFLAGS=-O2 CPPFLAGS=-D_FORTIFY_SOURCE=3 ;;
	O0) build CFLAGS=-O0 ;;
	O?) build CFLAGS="-$1" product ;;
	clang)
		sh regress/deps.sh fuzz && command -v clang-22 || skip "clang-22 is not installed"
		build CC=clang-22 CFLAGS=-O1 ;;
	clang-debian13) in_debian13 clang-22 ;;
	gcc-debian13) in_debian13 gcc ;;
	*) echo "error: unknown case; choose from $cases" && exit 1 ;;
	esac
}

status=77
# shellcheck disable=SC2086 # several names
[ $# -gt 0 ] || set -- $cases
for name; do
	dir=$work/$name
	rm -rf "$dir"
	(set -e; run "$name") >"$dir.log" 2>&1
	result=$?
	# -Werror does not cover the linker.
	[ $result -ne 0 ] || ! grep -q 'warning:' "$dir.log" || result=1
	case $result in
	0)
		echo "passed  flags: $name"
		rm -rf "$dir"
		[ $status -eq 1 ] || status=0 ;;
	77) echo "skipped flags: $name: $(tail -n 1 "$dir.log")" ;;
	*)
		echo "failed  flags: $name: see $dir.log"
		grep -m 3 -E 'error:|warning:' "$dir.log"
		status=1 ;;
	esac
done
exit $status
