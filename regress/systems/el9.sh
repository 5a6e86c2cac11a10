#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Builds and runs clusterd with a stand-in for Enterprise Linux 9: its glibc
# 2.34 and kernel headers, and Debian 11's libraries, whose versions are
# the same or close (libfuse 3.10, libseccomp 2.5, libmount 2.36).  The build
# runs on this machine's kernel, and in a guest with Debian 11's Linux 5.10.
#
# SYSROOT names a folder with glibc and the headers.  Without it, micromamba
# installs conda-forge's sysroot_linux-64.

set -u
export O="${O:-$PWD/build}"
# shellcheck source=regress/systems/foreign.sh
. regress/systems/foreign.sh
OWN_GLIBC=yes

add_glibc() {
	[ ! -e "$root/lib64/libc.so.6" ] || return 0
	if [ -z "${SYSROOT:-}" ]; then
		micromamba create -qy -p "$W/conda" -c conda-forge \
		    sysroot_linux-64=2.34 || return
		SYSROOT=$W/conda/x86_64-conda-linux-gnu/sysroot
	fi
	mkdir -p "$root/usr/lib64" "$root/lib64" &&
	    cp -a "$SYSROOT/usr/include" "$root/usr" &&
	    cp -a "$SYSROOT"/usr/lib64/*.* "$root/usr/lib64" &&
	    cp -a "$SYSROOT"/lib64/*.* "$root/lib64"
}

# calls.sh mounts a shared volume, and compares each call's result with ext4's.
shared_mappings() {
	make -s O="$O" "$O/regress/rig/net/matrix" &&
	    PRODUCT=$B sh regress/lab/calls.sh shared matrix -w 'map-*' \
	    -e appended
}

use el9
[ -n "${SYSROOT:-}" ] || command -v micromamba >/dev/null ||
    skip "glibc 2.34 is missing: install micromamba, or set SYSROOT"
install_tools qemu-system-x86
{ fetch bullseye amd64 linux-image-cloud-amd64 && add_glibc; } \
    >"$W/apt.log" 2>&1 || skip "cannot fetch the libraries: see $W/apt.log"
make -s -j"$(nproc)" O="$O" product || exit 1
check_build "${CC:-cc}" x86_64-linux-gnu ld-linux-x86-64.so.2 || exit 1
if has_mmap "$(uname -r)"; then
	check "shared mappings on Linux $(uname -r)" shared_mappings || :
else
	echo "skipped $name: shared mappings need Linux 6.6"
fi
run_guest ttyS0 qemu-system-x86_64 -cpu Nehalem
[ $failures -eq 0 ]
