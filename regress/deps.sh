#!/bin/sh
# deps.sh [SET...]: installs the packages of these sets, with apt-get, dnf or
# zypper.  It prints nothing when all are there.  The default set is "run".
#
#   build    the libraries, and the system's compiler, which may be too old: see CONTRIBUTING.md
#   gateway  libqb, for clusterd-corosync; clients: the headers of corosync
#   provider the headers for clusterd-provider-corosync
#   run      build, gateway, provider, and the users of the engine and of mounts
#   demo     run, and the tools of the lab
#   keep     demo, man(1) and an editor, for the nodes of KEEP=1 make demo
#   kyua     build, kyua and ATF
#   test     demo, kyua, and gfs2-utils, PyYAML and jsonschema as judges
#   lint     kyua, the checkers of sources and manuals, and the headers of the sources
#   check    test, and mandoc
#   rest     check, lint, keep, and the other cluster stacks and servers that tests run
#   providers, scsi, kernels, bench, fuzz, model, format, deb, rpm, systems, recipes,
#   vm, qemu, array, two, programs, html, stock
#            the tools of one make target each
#
# deps.sh -l: prints the linker flag of each missing library.
# deps.sh -n [SET...]: installs nothing; fails if a required part is missing.
#
# The lists for dnf (Enterprise Linux 9 and 10) and zypper are untried, and so
# is the list for apt-get on Ubuntu.
set -eu
PATH=$PATH:/usr/sbin:/sbin

# Required parts, found by a header or a program, however they were installed.
# Columns: set, header or program, library, package for apt-get, dnf, zypper.
required='
build cc - gcc gcc gcc
build ar - binutils binutils binutils
build find - findutils findutils findutils
build pkg-config - pkgconf pkgconf-pkg-config pkg-config
build stdio.h c libc6-dev glibc-devel glibc-devel
build blkid/blkid.h blkid libblkid-dev libblkid-devel libblkid-devel
build bsd/bsd.h bsd libbsd-dev libbsd-devel libbsd-devel
build event2/event.h event libevent-dev libevent-devel libevent-devel
build expat.h expat libexpat1-dev expat-devel libexpat-devel
build fuse_lowlevel.h fuse3 libfuse3-dev fuse3-devel fuse3-devel
build libmount/libmount.h mount libmount-dev libmount-devel libmount-devel
build pcap/pcap.h pcap libpcap-dev libpcap-devel libpcap-devel
build readline/readline.h readline libreadline-dev readline-devel readline-devel
build seccomp.h seccomp libseccomp-dev libseccomp-devel libseccomp-devel
build sodium.h sodium libsodium-dev libsodium-devel libsodium-devel
build yaml.h yaml libyaml-dev libyaml-devel libyaml-devel
run mount - mount util-linux util-linux
run useradd - passwd shadow-utils shadow
lab ip - iproute2 iproute iproute2
lab jq - jq jq jq
lab nft - nftables nftables nftables
lab nsenter - util-linux util-linux util-linux
lab setpriv - util-linux util-linux util-linux
lab pgrep - procps procps-ng procps
demo script - bsdutils util-linux util-linux
kyua atf-c.h atf-c libatf-dev libatf-c-devel libatf-c-devel
kyua atf-sh - atf-sh libatf-sh-devel libatf-sh-devel
kyua kyua - kyua kyua kyua
qemu python3 - python3 python3 python3
qemu qemu-img - qemu-utils qemu-img qemu-tools
qemu qemu-system-x86_64 - qemu-system-x86 qemu-system-x86 qemu-x86
array mkfs.ext4 - e2fsprogs e2fsprogs e2fsprogs
array mkfs.xfs - xfsprogs xfsprogs xfsprogs
array qemu-img - qemu-utils qemu-img qemu-tools
array rsync - rsync rsync rsync
two python3 - python3 python3 python3
programs git - git git git
programs mkfs.ext4 - e2fsprogs e2fsprogs e2fsprogs
programs python3 - python3 python3 python3
programs qemu-img - qemu-utils qemu-img qemu-tools
programs rsync - rsync rsync rsync
programs sqlite3 - sqlite3 sqlite sqlite3
html mandoc - mandoc mandoc mandoc
vm fio - fio fio fio
vm liburing.h uring liburing-dev liburing-devel liburing-devel
vm mkfs.ext4 - e2fsprogs e2fsprogs e2fsprogs
vm qemu-img - qemu-utils qemu-img qemu-tools
'

# optional SET: packages that a release may lack.  A test that misses one of
# them is skipped, and reports the reason.
optional() {
	case $1:$manager in
	qemu:* | vm:*) echo gfs2-utils ;;
	gateway:apt-get) echo libqb-dev ;;
	gateway:*) echo libqb-devel ;;
	provider:apt-get) echo libcmap-dev libquorum-dev ;;
	provider:dnf) echo corosynclib-devel ;;
	provider:zypper) echo libcorosync-devel ;;
	clients:apt-get)
		echo libcfg-dev libcmap-dev libcpg-dev libquorum-dev \
		    libvotequorum-dev ;;
	keep:zypper) echo man "$(command -v vi >/dev/null || echo vim)" ;;
	keep:dnf) echo man-db "$(command -v vi >/dev/null || echo vim-minimal)" ;;
	keep:apt-get) echo man-db "$(command -v vi >/dev/null || echo vim-tiny)" ;;
	test:*)
		echo e2fsprogs gfs2-utils git kmod python3 python3-jsonschema socat
		case $manager in
		apt-get) echo python3-yaml ;;
		dnf) echo python3-pyyaml ;;
		zypper) echo python3-PyYAML ;;
		esac ;;
	check:*) echo mandoc ;;
	format:apt-get) echo clang-format ;;
	format:dnf) echo clang-tools-extra ;;
	format:zypper) echo clang-tools ;;
	lint:apt-get)
		echo clang-22 clang-tidy-22 g++ git libdlm-dev liburing-dev mandoc \
		    python3 shellcheck ;;
	lint:*) echo clang gcc-c++ git mandoc python3 ShellCheck ;;
	guest:apt-get)
		echo user-mode-linux
		# Guests run this machine's programs; a minimal root lacks this.
		command -v poweroff >/dev/null || echo systemd-sysv ;;
	rest:apt-get)
		echo acl ansible-core attr checkpolicy ctdb curl dlm-controld \
		    dmsetup fdisk fence-agents fence-virt gdbmtool ipmitool iputils-ping \
		    libcap2-bin libdlm-dev liblmdb0 logrotate lvm2-lockd openipmi \
		    pacemaker pacemaker-cli-utils psmisc resource-agents \
		    rrdtool rsync sbd snmp snmpsim sqlite3 strace sudo tcpdump \
		    tdb-tools
		# Its programs have a folder of their own, and replace none.
		echo rust-coreutils
		# Where each agent is a package, fence-agents lacks this one.
		apt-cache pkgnames fence-agents-sbd
		# Debian 12 has promtool in the server's package.
		apt-cache pkgnames promtool | grep -x promtool || echo prometheus ;;
	rest:*)
		echo acl ansible-core attr checkpolicy curl ipmitool \
		    logrotate psmisc rrdtool rsync strace tcpdump tdb-tools ;;
	bench:apt-get)
		echo corosync corosync-qdevice corosync-qnetd libdlm-dev strace time ;;
	providers:apt-get)
		echo cluster-glue-dev heartbeat iputils-ping libglib2.0-dev \
		    libheartbeat2-dev ;;
	scsi:apt-get)
		echo dmsetup fence-agents multipath-tools open-iscsi \
		    sg3-utils tgt ;;
	kernels:apt-get | two:apt-get)
		echo kmod xz-utils
		[ "$(uname -m)" != x86_64 ] || echo qemu-system-x86 ;;
	fuzz:apt-get) echo clang-22 libclang-rt-22-dev ;;
	fuzz:dnf) echo clang compiler-rt ;;
	fuzz:zypper) echo clang ;;
	model:*) echo spin ;;
	deb:apt-get) echo build-essential debhelper ;;
	rpm:apt-get) echo rpm ;;
	rpm:*) echo rpm-build ;;
	# regress/systems/recipes.sh installs these servers in an overlay.
	recipes:apt-get)
		echo busybox-static crun ctdb dbus gfs2-utils inotify-tools \
		    libvirt-clients libvirt-daemon-system nfs-kernel-server \
		    podman python3-impacket qemu-system-x86 qemu-utils samba \
		    kmod samba-vfs-modules socat systemd containerd runc \
		    fence-agents multipath-tools open-iscsi sg3-utils \
		    targetcli-fb uidmap curl e2fsprogs haproxy redis-server \
		    openssh-server virtinst ovmf swtpm swtpm-tools acl ;;
	systems:apt-get) echo debootstrap ;;
	stock:apt-get)
		echo binutils debootstrap e2fsprogs git iproute2 openssh-client \
		    postgresql-client psmisc qemu-utils socat ;;
	esac
}

# expand SET: the set and all that it includes.
expand() {
	echo "$1"
	case $1 in
	build | clients | format | gateway | guest | html | lab | provider | stock) set -- ;;
	fuzz | model) set -- build ;;
	run | deb | kyua | rpm) set -- build gateway provider ;;
	array | demo | keep | programs | qemu | two | vm) set -- run lab ;;
	test) set -- run lab kyua ;;
	lint) set -- kyua format deb clients ;;
	check) set -- test ;;
	rest) set -- check lint keep guest bench clients rpm model ;;
	bench | kernels | scsi) set -- test guest ;;
	providers) set -- bench clients ;;
	recipes) set -- lab guest ;;
	systems) set -- test rpm ;;
	*)
		echo "deps: unknown set $1; the head of $0 lists the sets" >&2
		exit 2 ;;
	esac
	for included; do
		expand "$included"
	done
}

# among WORD LIST
among() {
	printf '%s\n' "$2" | tr ' ' '\n' | grep -qxF -- "$1"
}

# The headers of the table that the compiler finds, in one run of it.
found_headers() {
	flags=$(for p in fuse3 libseccomp; do
		${PKG_CONFIG:-pkg-config} --cflags $p 2>/dev/null || :
	done)
	# shellcheck disable=SC2086 # these are lists of words
	echo "$required" | while read -r _ probe _; do
		case $probe in
		*.h) printf '#if __has_include(<%s>)\n"%s"\n#endif\n' \
		    "$probe" "$probe" ;;
		esac
	done | ${CC:-cc} ${CPPFLAGS:-} ${CFLAGS:-} $flags -w -E -P - \
	    2>/dev/null | tr -d '"' | tr '\n' ' '
}

# The missing required parts, a line each: library or program, and package.
missing_parts() {
	headers=" $(found_headers) "
	echo "$required" | while read -r set probe lib apt dnf zypper; do
		case " $sets " in *" ${set:-none} "*) ;; *) continue ;; esac
		case $probe in
		*.h)
			case $headers in *" $probe "*) continue ;; esac
			probe=lib$lib ;;
		cc) ! command -v "${compiler%% *}" >/dev/null || continue ;;
		*) ! command -v "$probe" >/dev/null || continue ;;
		esac
		case $manager in
		apt-get) echo "$probe $apt" ;;
		dnf) echo "$probe $dnf" ;;
		zypper) echo "$probe $zypper" ;;
		*) echo "$probe" ;;
		esac
	done
}

# column N: the distinct words of this column, on one line.
column() {
	cut -d ' ' -f "$1" | sort -u | paste -s -d ' ' -
}

# absent PACKAGE...: those that are not installed.
absent() {
	[ $# -gt 0 ] || return 0
	if [ "$manager" = apt-get ]; then
		have=$(dpkg-query -W -f '${Package} ${Status}\n' "$@" \
		    2>/dev/null | sed -n 's/ ok installed$//p')
		for p; do among "$p" "$have" || echo "$p"; done
	else
		for p; do
			rpm -q --whatprovides "$p" >/dev/null 2>&1 || echo "$p"
		done
	fi
}

# Enterprise Linux has libbsd and libsodium in EPEL, the headers of libyaml and
# libpcap in CRB, and gfs2-utils in Resilient Storage.  The last two are
# enabled for our own calls of dnf only.
prepare_dnf() {
	repos=$(dnf -q repolist --all | cut -d ' ' -f 1 | grep -xE \
	    -e 'crb|resilientstorage|ol[0-9]+_codeready_builder' \
	    -e "codeready-builder-for-rhel-[0-9]+-$(uname -m)-rpms" |
	    sed 's/^/--enablerepo=/')
	if [ -n "$repos" ] && [ -n "$(absent epel-release)" ]; then
		echo "deps: installing epel-release"
		add epel-release || :
	fi
}

# add PACKAGE...: installs all of them or none, and removes no other package.
add() {
	# shellcheck disable=SC2086
	case $manager in
	apt-get)
		DEBIAN_FRONTEND=noninteractive apt-get install -y -q \
		    --no-install-recommends --no-remove "$@" ;;
	dnf) dnf install -y -q --setopt=install_weak_deps=False $repos "$@" ;;
	zypper) zypper --non-interactive install --no-recommends "$@" ;;
	esac >>"$log" 2>&1 </dev/null
}

# add_available PACKAGE...: installs as many of them as this release has.
add_available() {
	echo "deps: installing $*"
	[ "$manager" != dnf ] || prepare_dnf
	! add "$@" || return 0
	if [ "$manager" = apt-get ]; then
		: >"$log"
		apt-get update -q >>"$log" 2>&1 || :
		# shellcheck disable=SC2046
		set -- $(LC_ALL=C apt-cache policy "$@" 2>/dev/null | sed -n \
		    -e '/^[^ ]*:$/{s/:$//;h;}' -e '/Candidate: [^(]/{g;p;}')
		[ $# -gt 0 ] || return 0
		! add "$@" || return 0
	fi
	for p; do
		add "$p" || :
	done
}

# Debian starts the service of a new package.  The tests start their own, in
# namespaces, so this machine gets none.
disable_services() {
	for p; do
		case $p in
		corosync* | ctdb | heartbeat | openipmi | pacemaker | prometheus | sbd | tgt) ;;
		dlm-controld) p=dlm ;;
		lvm2-lockd) p="lvmlockd lvmlocks" ;;
		open-iscsi) p="iscsid.socket iscsid open-iscsi" ;;
		multipath-tools) p="multipathd.socket multipathd" ;;
		*) continue ;;
		esac
		# shellcheck disable=SC2086 # they may be several
		systemctl disable --now $p >/dev/null 2>&1 || :
	done
}

# require REMEDY: exits with one message if a required part is missing.
require() {
	parts=$(missing_parts)
	[ -n "$parts" ] || return 0
	[ ! -s "$log" ] || tail -n 10 "$log"
	echo "deps: missing: $(echo "$parts" | column 1)"
	if [ -z "$manager" ]; then
		echo "No apt-get, dnf or zypper was found." \
		    "Install these by hand, libraries with their headers."
		exit 1
	fi
	echo "$1: $manager install $(echo "$parts" | column 2)"
	[ "$manager" != dnf ] || echo "Enterprise Linux needs the" \
	    "repositories CRB and EPEL."
	exit 1
} >&2

mode=install compiler=${CC:-cc} log='' repos=''
for manager in apt-get dnf zypper ''; do
	! command -v "$manager" >/dev/null || break
done
case ${1:-} in
-l)
	sets='build kyua'
	missing_parts | sed -n 's/^lib\([^ ]*\).*/-l\1/p'
	exit 0 ;;
-n) mode=report; shift ;;
esac
[ $# -gt 0 ] || set -- run
sets=$(for set; do expand "$set"; done)
sets=$(echo "$sets" | column 1)
[ "$(id -u)" -eq 0 ] || mode=report

tools=
if [ -n "$manager" ]; then
	# shellcheck disable=SC2046
	tools=$(absent $(for set in $sets; do optional "$set"; done) | column 1)
fi
if [ "$mode" = install ] && [ -n "$manager" ]; then
	log=$(mktemp)
	trap 'rm -f "$log"' EXIT
	# shellcheck disable=SC2046,SC2086
	set -- $({ missing_parts | cut -d ' ' -f 2; printf '%s\n' $tools; } |
	    sort -u)
	[ $# -eq 0 ] || add_available "$@"
	# shellcheck disable=SC2086
	disable_services $tools
	require "The package manager has failed; repeat"
	# shellcheck disable=SC2086
	tools=$(absent $tools | column 1)
	[ -z "$tools" ] || echo "deps: not available on this system: $tools"
else
	require "Run as root"
	[ -z "$tools" ] || echo "deps: optional and not installed: $tools"
fi

if [ "$mode" = install ] && among run "$sets"; then
	for user in _clusterd _gfs; do
		getent passwd "$user" >/dev/null ||
		    useradd --system --user-group --no-create-home \
		    --home-dir /nonexistent --shell /usr/sbin/nologin "$user"
	done
	groupadd --system --force cluster-jobs
fi
