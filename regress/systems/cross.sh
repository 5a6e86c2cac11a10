#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# cross.sh [s390x | ppc64le | arm64 | i386]...
#
# Builds clusterd for other processors, and boots Debian's kernel for each under
# qemu, so that the seccomp filters are enforced.  The guest forms a cluster
# with a node of this machine; s390x is big-endian, and ppc64le has 64 KiB
# pages.  The i386 build runs on this machine's kernel.

set -u
export O="${O:-$PWD/build}"
# shellcheck source=regress/systems/foreign.sh
. regress/systems/foreign.sh

# cross_build ARCH TRIPLET LOADER KERNEL [PACKAGE]
# Debian's cross compilers are too old, and supply only the linker and libgcc.
cross_build() {
	install_tools clang-22 "gcc-$2" ${5:+"$5"}
	fetch "$(this_suite)" "$1" "$4" >"$W/apt.log" 2>&1 ||
	    skip "the mirror has no packages for $1: see $W/apt.log"
	libgcc=$("$2-gcc" -print-libgcc-file-name)
	check_build "clang-22 --target=$2 --gcc-install-dir=${libgcc%/*}" \
	    "$("$2-gcc" -print-multiarch)" "$3"
}

native_cluster() (
	trap 'lab down' EXIT
	cd "$W" && rm -rf unit && mkdir unit && cd unit &&
	    sh -ec "$(unit_cases)" &&
	    O=$B && lab up -n 2 --detect wan && lab wait quorate 300 &&
	    lab mount alpha && lab mount beta && alpha "$(fill alpha)" &&
	    lab sh beta -- sh -ec "$(verify alpha)"
)

use cross
[ -c /dev/net/tun ] || skip "this machine has no /dev/net/tun"
make -s -j"$(nproc)" O="$O" product || exit 1
[ $# -gt 0 ] || set -- s390x ppc64le arm64 i386
for cpu; do
	use "$cpu"
	case $cpu in
	s390x)
		cross_build s390x s390x-linux-gnu ld64.so.1 \
		    linux-image-s390x qemu-system-misc &&
		    run_guest ttysclp0 qemu-system-s390x
		;;
	ppc64le)
		cross_build ppc64el powerpc64le-linux-gnu ld64.so.2 \
		    linux-image-powerpc64le qemu-system-ppc &&
		    run_guest hvc0 qemu-system-ppc64 -M pseries,x-vof=on
		;;
	arm64)
		cross_build arm64 aarch64-linux-gnu ld-linux-aarch64.so.1 \
		    linux-image-cloud-arm64 qemu-system-arm &&
		    run_guest ttyAMA0 qemu-system-aarch64 -M virt \
		    -cpu cortex-a57
		;;
	i386)
		cross_build i386 i686-linux-gnu ld-linux.so.2 "" &&
		    check "sandboxes, a cluster and a volume" native_cluster || :
		;;
	*)
		echo "usage: cross.sh [s390x | ppc64le | arm64 | i386]..." >&2
		exit 64
		;;
	esac
done
[ $failures -eq 0 ]
