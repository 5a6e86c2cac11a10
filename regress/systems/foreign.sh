# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Functions of el9.sh and cross.sh: they build clusterd against the libraries of
# another system, and run that build in a qemu guest.  Debian's packages are
# unpacked below $W, never installed.  Each function works on the system $name.

LIBRARIES="libatf-dev libblkid-dev libbsd-dev libevent-dev libexpat1-dev
libfuse3-dev libmount-dev libpcap0.8-dev libreadline-dev libseccomp-dev
libsodium-dev libyaml-dev"
SANDBOX_TEST=regress/unit/base/sandbox_test
top=$PWD
failures=0

skip() {
	echo "skipped $name: $*"
	exit 77
}

# use NAME: selects a system.  $root has its files, and $B is its build folder.
use() {
	name=$1
	W=$O/systems/$name
	root=$W/root B=$W/build
	mkdir -p "$W"
}

# check TITLE COMMAND...: runs one case, and prints its line.
check() {
	title=$1
	shift
	if "$@" >"$W/case.log" 2>&1; then
		echo "passed  $name: $title"
		return
	fi
	echo "failed  $name: $title"
	tail -n 30 "$W/case.log" | sed 's/^/    /'
	failures=$((failures + 1))
	return 1
}

# install_tools PACKAGE...: on this machine.
install_tools() {
	[ "$(id -u)" -eq 0 ] || skip "needs root"
	[ "$(uname -m)" = x86_64 ] && grep -qx ID=debian /etc/os-release ||
	    skip "needs Debian on x86-64"
	sh regress/deps.sh demo || skip "the tools of the lab are missing"
	set -- "$@" socat cpio kmod xz-utils
	[ "$(dpkg-query -Wf '${db:Status-Status}\n' "$@" 2>&1 | sort -u)" = \
	    installed ] || DEBIAN_FRONTEND=noninteractive apt-get install -qy \
	    --no-install-recommends "$@" >"$W/apt.log" 2>&1 ||
	    skip "apt-get cannot install $*: see $W/apt.log"
}

# foreign_apt PROGRAM ARGUMENT...: apt with the lists of this system.
foreign_apt() {
	APT_CONFIG=$W/apt/conf "$@"
}

# fetch SUITE ARCH KERNEL: unpacks the libraries in $root, and busybox and the
# package that KERNEL depends on in $W/boot.  It does that once.  With
# OWN_GLIBC set, the caller supplies glibc and the kernel's headers.
fetch() {
	[ ! -e "$W/fetched" ] || return 0
	# shellcheck disable=SC2016 # apt expands it
	mirror=${MIRROR:-$(apt-get indextargets --no-release-info \
	    --format '$(REPO_URI)' 'Component: main' 'Identifier: Packages' \
	    "Release: $(this_suite)" | head -n 1)}
	rm -rf "$W/apt" "$root" "${W:?}/boot"
	mkdir -p "$W/apt/lists/partial" "$W/apt/archives/partial" "$W/apt/none"
	: >"$W/apt/status"
	echo "deb $mirror $1 main" >"$W/apt/sources.list"
	cat >"$W/apt/conf" <<-END
		Dir::State "$W/apt"; Dir::State::status "$W/apt/status";
		Dir::Cache "$W/apt"; Dir::Etc::SourceParts "$W/apt/none";
		Dir::Etc::SourceList "$W/apt/sources.list";
		APT::Architecture "$2"; APT::Architectures { "$2"; };
		APT::Sandbox::User "root";
	END
	# shellcheck disable=SC2086 # several names
	foreign_apt apt-get -qq update &&
	    foreign_apt apt-get -qqyd --no-install-recommends install \
	    libc6-dev $LIBRARIES || return
	[ -z "${OWN_GLIBC:-}" ] ||
	    rm "$W"/apt/archives/libc6* "$W"/apt/archives/linux-libc-dev*
	for deb in "$W"/apt/archives/*.deb; do
		dpkg -x "$deb" "$root" || return
	done
	find "$root" -type l -lname '/*' | while read -r link; do
		ln -sfn "$root$(readlink "$link")" "$link"
	done
	[ -z "$3" ] || (
		cd "$W/apt" && foreign_apt apt-get -qq download busybox-static \
		    "$(foreign_apt apt-cache depends "$3" |
			awk '$1 == "Depends:" { print $2; exit }')" || exit
		for deb in *.deb; do
			dpkg -x "$deb" "$W/boot" || exit
		done
		# Debian 13 has everything below /usr.
		for dir in bin lib; do
			[ -e "$W/boot/$dir" ] || ln -s usr/$dir "$W/boot/$dir"
		done
	) || return
	rm -rf "$W/apt"
	: >"$W/fetched"
}

this_suite() {
	sed -n 's/^VERSION_CODENAME=//p' /etc/os-release
}

# build COMPILER MULTIARCH LOADER: the product and sandbox_test.
# The programs name the loader and the libraries in $root by their full paths.
build() {
	lib=lib/$2
	libs=$root/lib64:$root/$lib:$root/usr/$lib
	loader=$(find "$root"/lib*/ "$root"/usr/lib*/ -name "$3" | head -n 1)
	ldflags="-L$root/usr/$lib -Wl,--disable-new-dtags,-rpath,$libs"
	ldflags="$ldflags,-rpath-link,$libs,--dynamic-linker,$loader"
	# Not every compiler searches the folder of Enterprise Linux's glibc.
	[ -z "${OWN_GLIBC:-}" ] || ldflags="$ldflags -B$root/usr/lib64"
	PKG_CONFIG_SYSROOT_DIR=$root \
	    PKG_CONFIG_LIBDIR=$root/usr/$lib/pkgconfig \
	    make -s -j"$(nproc)" O="$B" CC="$1 --sysroot=$root" WERROR='' \
	    CFLAGS=-O0 LDFLAGS="$ldflags" product "$B/$SANDBOX_TEST"
}

# make keeps each object's warnings in a file.
no_warnings() {
	! find "$B" -name '*.o.warn' -exec cat {} + | grep warning:
}

# check_build COMPILER MULTIARCH LOADER
check_build() {
	check "builds with ${1%% *}" build "$@" || return
	check "no warnings" no_warnings || :
}

# --- the guest ---------------------------------------------------------------

lab() {
	LAB=foreign$$ "$top/regress/lab/lab" "$@"
}

alpha() {
	lab sh alpha -- sh -ec "PATH=$O/sbin:$O/bin:\$PATH; $1"
}

# beta COMMANDS: runs them in the guest, with their output and exit status.
beta() {
	printf '(set -e; PATH=%s; %s\n) </dev/null 2>&1; echo "status $?"\n' \
	    "$B/sbin:$B/bin:/bin" "$1" | lab sh alpha -- socat -t 900 -T 900 - \
	    TCP:10.99.0.2:1,connect-timeout=5 | tee "$W/reply"
	[ "$(tail -n 1 "$W/reply")" = "status 0" ]
}

# eventually COMMAND...: tries it for some minutes; emulation is slow.
eventually() {
	deadline=$(($(date +%s) + 400))
	until "$@" >"$W/try.log" 2>&1; do
		[ "$(date +%s)" -lt $deadline ] || {
			cat "$W/try.log"
			return 1
		}
		sleep 1
	done
}

make_initrd() (
	rm -rf "$W/initrd.d"
	mkdir -p "$W/initrd.d" && cd "$W/initrd.d" || exit
	mkdir bin dev etc modules
	cp "$top/regress/systems/guest_init" init
	chmod 755 init
	cp "$W/boot/bin/busybox" bin
	cp -p "$D/key" etc
	grep -E '^(root|nobody|_clusterd|_gfs):' /etc/passwd >etc/passwd
	grep -E '^(root|nogroup|_clusterd|_gfs):' /etc/group >etc/group
	tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
	find "$root" "$B/sbin" "$B/bin" "$B/lib" "$B/$SANDBOX_TEST" \
	    -name gconv -prune -o \
	    \( -name '*.so*' -o -path "$B/*" \) -print | cpio -pdm --quiet .
	[ -e "$W/boot/lib/modules/$release/modules.dep" ] ||
	    depmod -b "$W/boot" "$release"
	for module in virtio_pci virtio_blk virtio_net fuse; do
		modprobe -d "$W/boot" -S "$release" -q --show-depends $module ||
		    : # built in, or not for this processor
	done | awk '$1 == "insmod" && !seen[$2]++ { print 100 + NR, $2 }' |
	    while read -r n file; do xz -dcf "$file" >"modules/$n.ko"; done
	find . | cpio -o -H newc --quiet >../initrd
	rm -rf "$W/initrd.d"
)

# configure QUORUM-DEVICE FENCING: gives both nodes their cluster.yaml.
configure() {
	cat >"$D/cluster.yaml" <<-END
		cluster: demo
		nodes:
		  alpha: {id: 1, links: [10.99.0.1]}
		  beta: {id: 2, links: [10.99.0.2]}
		membership: {detect: wan, failure_timeout: 60s,
		  stall_timeout: 120s}
		quorum: {device: {$1, timeout: 60s}}
		metrics: {listen: "127.0.0.1:9745"}
		fencing: $2
		filesystems:
		  data: {device: $D/volume, mount: /srv/data}
	END
	beta "echo '$(cat "$D/cluster.yaml")' >/etc/cluster.yaml"
}

# boot CONSOLE QEMU...: a lab of alpha, which runs this machine's build, and of
# beta, which holds the guest.
boot() {
	console=$1
	shift
	D=${LABROOT:-/tmp/clusterd-lab}/foreign$$
	lab up -n 2 --links 1 --size 128 --no-start &&
	    truncate -s 4M "$D/qdisk" && make_initrd &&
	    lab sh beta -- sh -ec 'ip addr flush eth0
		ip tuntap add tap0 mode tap; ip link add br0 type bridge
		for i in eth0 tap0; do ip link set $i master br0 up; done
		ip link set br0 up' || return
	lab sh beta -- setsid -w "$@" -m 1024 -nodefaults -display none \
	    -no-reboot -serial stdio -kernel "$W"/boot/boot/vmlinu* \
	    -initrd "$W/initrd" \
	    -append "console=$console quiet panic=-1 LAB_DIR=$D" \
	    -netdev tap,id=n,ifname=tap0,script=no,downscript=no \
	    -device virtio-net,netdev=n \
	    -drive "if=none,id=v,format=raw,cache=none,file=$D/volume" \
	    -device virtio-blk,drive=v,serial=volume,share-rw=on \
	    -drive "if=none,id=q,format=raw,file=$D/qdisk" \
	    -device virtio-blk,drive=q,serial=qdisk,share-rw=on \
	    >"$W/console" 2>&1 </dev/null &
	eventually beta : || { cat "$W/console"; return 1; }
}

# The commands that run the cases of sandbox_test that load a filter.
unit_cases() {
	for c in forbidden allowed mount kdlm capture abort_is_an_abort; do
		echo "$B/$SANDBOX_TEST -r /dev/null $c"
	done
}

SHELL_TO="clustershell -s /run/clusterd/control.sock"
MOUNT="-o socket=/run/clusterd/control.sock"

# Starts both daemons, and waits until each counts the device's vote.
start_nodes() {
	votes="$SHELL_TO --json -c quorum | grep '\"votes\": *3'"
	beta "clusterd -d -f /etc/cluster.yaml -k /etc/key -N beta -S /state \
	    -R /run/clusterd -P /run/clusterd/pid >>/log 2>&1 &" &&
	    lab boot alpha && eventually alpha "$votes" &&
	    eventually beta "$votes"
}

with_witness() {
	configure "witness: 10.99.0.254" manual &&
	    lab witness start && start_nodes &&
	    eventually beta "wget -qO- 127.0.0.1:9745/metrics | grep quorate"
}

# A new cluster; the guest formats its disk.
with_disk() {
	fencing="{devices: {disk: {driver: disk, timeout: 120s, targets:"
	fencing="$fencing {alpha: {}, beta: {}}}},"
	fencing="$fencing levels: {alpha: [[disk]], beta: [[disk]]}}"
	beta "kill -9 \$(pidof clusterd); rm -rf /state/* /run/clusterd/*" &&
	    lab witness kill && lab kill alpha && rm -rf "$D"/alpha/state/* &&
	    lab on alpha && configure "path: $D/qdisk" "$fencing" &&
	    beta "clusterd -q init -f /etc/cluster.yaml" && start_nodes
}

# fill NAME: commands that write a long file and a hashed directory.
fill() {
	echo "mkdir /srv/data/$1; cd /srv/data/$1; seq 20000 >long
	    for i in \$(seq 24); do echo \$i >$(printf %0200d 0)\$i; done
	    md5sum * >sums; sync sums"
}

verify() {
	echo "cd /srv/data/$1; [ \$(ls | wc -l) = 26 ]
	    md5sum -c sums >/dev/null"
}

share_volume() {
	lab mount alpha && beta "mount.gfs $D/volume /srv/data $MOUNT \
	    >>/log 2>&1" && alpha "$(fill alpha)" && beta "$(fill beta)" &&
	    beta "$(verify alpha)" && alpha "$(verify beta)"
}

# has_mmap RELEASE: whether that version of Linux allows shared mappings.
has_mmap() {
	printf '6.6\n%s\n' "$1" | sort -VC
}

reports_mmap() {
	if has_mmap "$release"; then
		beta "! grep MAP_SHARED /syslog"
	else
		beta "grep 'MAP_SHARED.*Linux 6.6' /syslog"
	fi
}

# The fenced guest rejoins and mounts by itself.  If it were killed as a member,
# alpha's unmount would wait for a second fence.
stop_fenced_guest() {
	eventually beta "[ \$(grep -c 'data: mounted on' /log) = 2 ]" &&
	    beta "kill \$(cat /run/clusterd/pid)" &&
	    eventually grep 'beta: .*left cleanly' "$D/alpha/log"
}

# The guest's last file is only in its journal when alpha fences it.
fence_guest() {
	beta "echo last >/srv/data/last; sync /srv/data/last" &&
	    alpha "$SHELL_TO --yes -c 'fence beta'" &&
	    alpha "timeout 300 grep -x last /srv/data/last" &&
	    grep 'replayed in [0-9]* ms' "$D/alpha/log" && stop_fenced_guest &&
	    beta "cat /log; ! grep forbidden /log" && lab kill beta &&
	    lab umount alpha && fsck.gfs2 -n "$D/volume.img"
}

# run_guest CONSOLE QEMU...: all cases that need the guest.
run_guest() {
	trap 'lab down' EXIT
	trap 'exit 1' INT TERM
	release=$(ls "$W/boot/lib/modules")
	if check "a guest boots" boot "$@"; then
		check "sandbox_test on Linux $release" \
		    beta "cd /tmp; $(unit_cases)" || :
		check "cluster with x86-64, witness, metrics" with_witness &&
		    check "cluster with x86-64, quorum disk" with_disk &&
		    check "each node reads the other's files" share_volume &&
		    { check "the log on MAP_SHARED" reports_mmap || :; } &&
		    check "fence request, journal replay, fsck" fence_guest || {
			cp "$D/alpha/log" "$W/alpha.log"
			beta "cat /log" >"$W/beta.log" 2>&1 || :
			echo "    see alpha.log, beta.log and console in $W"
		}
	fi
	lab down
}
