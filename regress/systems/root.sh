#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Makes and enters the root folder of another Debian release, as root.
#
#   root.sh new DIR [SUITE]       a minimal Debian (default: trixie) with git
#                                 and make, from this machine's mirror or MIRROR
#   root.sh gcc DIR               makes conda-forge's GCC 16 the root's compiler,
#                                 because Debian 12 and 13 have no package of it
#   root.sh enter DIR COMMAND...  runs the command there, in /root; the folders
#                                 in BIND appear under their own names
#
# All mounts are in a private namespace, so rm -rf DIR never reaches /dev.
# The exit status is 77 if this machine cannot make or enter a root.

set -eu

skip() {
	echo "$*" >&2
	exit 77
}

mirror() {
	# shellcheck disable=SC2016 # apt expands it
	apt-get indextargets --no-release-info --format '$(REPO_URI)' \
	    'Component: main' 'Identifier: Packages' "Release: $(
		sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" | head -n 1
}

new() {
	command -v debootstrap >/dev/null || skip "debootstrap is not installed"
	if [ -z "${MIRROR:-}" ] && grep -qx ID=debian /etc/os-release; then
		MIRROR=$(mirror)
	fi
	[ -n "${MIRROR:-}" ] || skip "apt has no Debian mirror: set MIRROR"
	unshare -m debootstrap --variant=minbase --include=git,make \
	    "$2" "$1" "$MIRROR"
	# The root needs this machine's proxies and date checks.
	apt-config dump | sed -n '/^Acquire::\(Check-\|https\?::\)/p' \
	    >"$1/etc/apt/apt.conf.d/50host"
	cp /etc/hosts "$1/etc"
	# The network is shared: packages must start no service.
	printf '#!/bin/sh\nexit 101\n' >"$1/usr/sbin/policy-rc.d"
	chmod 755 "$1/usr/sbin/policy-rc.d"
}

# The compiler uses the root's headers and libraries.
add_gcc() {
	command -v micromamba >/dev/null || skip "GCC 16 is missing: install micromamba"
	micromamba create -qy -p "$1/opt/gcc" --relocate-prefix /opt/gcc -c conda-forge \
	    "gcc_impl_linux-$(uname -m | sed s/x86_//)=16"
	# These specs would link the programs with conda-forge's libraries.
	rm -f "$1"/opt/gcc/lib/gcc/*/*/specs
	printf '#!/bin/sh\nexec /opt/gcc/bin/%s-conda-linux-gnu-gcc --sysroot=/ "$@"\n' \
	    "$(uname -m)" >"$1/usr/local/bin/gcc"
	chmod 755 "$1/usr/local/bin/gcc"
	ln -sf gcc "$1/usr/local/bin/cc"
}

# After chroot(2), entering the mount namespace of a lab node would lead back to
# this machine's root.  pivot_root(2) prevents that.
pivot() {
	mount --bind "$1" "$1"
	cd "$1"
	shift
	for dir in /dev /sys /proc ${BIND:-}; do
		mkdir -p ".$dir"
		mount --rbind "$dir" ".$dir"
	done
	mount -t tmpfs -o mode=755 run run
	mkdir -m 1777 run/lock
	pivot_root . mnt
	umount -l /mnt
	cd /root
	exec env -i HOME=/root LANG=C.UTF-8 TERM="${TERM:-dumb}" \
	    PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin "$@"
}

[ "$(id -u)" -eq 0 ] || skip "a Debian root needs the user root"
unshare -m true || skip "this machine allows no mount namespace"
case ${1:-}:$# in
new:[23])
	new "$2" "${3:-trixie}"
	;;
gcc:2)
	add_gcc "$2"
	;;
enter:[3-9] | enter:??*)
	shift
	exec unshare -m sh "$0" pivot "$@"
	;;
pivot:*)
	shift
	[ "$(readlink /proc/$$/ns/mnt)" != "$(readlink /proc/$PPID/ns/mnt)" ] ||
	    skip "pivot is internal: use enter"
	pivot "$@"
	;;
*)
	echo "usage: root.sh new DIR [SUITE] | gcc DIR | enter DIR COMMAND..." >&2
	exit 64
	;;
esac
