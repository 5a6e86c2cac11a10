#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that "Use it" of the README works verbatim on three fresh machines,
# with the packages of `make deb` and sshd on a minimal Debian.  Purging the
# packages leaves only the administrator's files.  The README's `make install`
# works too, followed by "Set up a cluster by hand" of clusterd-admin(7).
# The commands are extracted from these pages.  The machines lack:
# - Debian's servers: the dependencies are preinstalled.
# - sshd for the set-up by hand: the test copies files in place of scp.

SRC=@SRC@
O=@O@
# shellcheck disable=SC1091 # as installed
. "$SRC/regress/rig/net/machines.sh"
# shellcheck disable=SC1091
. "$SRC/regress/rig/net/sshd.sh"
NODES="alpha beta gamma"

# written: prints "each COMMAND" or "alpha COMMAND" for each command of "Use
# it", as the preceding text directs.  The configuration and the answer to
# `cluster create` go to files in the lab's directory.
written() {
	awk -v file="$D/written.yaml" -v answer="$D/answer" '
	/^## / { here = $0 == "## Use it" }
	/^```/ { code = !code; yaml = $0 == "```yaml"; next }
	yaml { print >file; next }
	!here { next }
	code { print where, $0 (/cluster create/ ? " <" answer : ""); next }
	/` to accept the plan/ { split($0, cell, "`"); print cell[2] >answer }
	/[Oo]n each/ { where = "each" }
	/[Oo]n alpha/ { where = "alpha" }' "$SRC/README.md"
}

# by_hand: the same for the guide's set-up, and the answers to `config new`.
by_hand() {
	awk -v answers="$D/answers" '
	/^\.S[hs] / { here = /Set up a cluster by hand/ }
	/^\.(Bd|Ed)/ { code = here && /Bd/; next }
	!code { next }
	sub(/# /, " ") { print $0 (/config new/ ? " <" answers : ""); next }
	{ sub(/^[^:]*: */, ""); print >answers }' "$SRC/man/clusterd-admin.7"
	echo "alpha diff $D/written.yaml /etc/cluster/cluster.yaml"
}

# copy "FILE... NODE:FOLDER": replaces an scp from alpha.
copy() {
	to=${1##* }
	atf_check "$L" sh alpha -- sh -c "mkdir $D/sent && cp -rp ${1% *} $D/sent"
	atf_check "$L" sh "${to%%:*}" -- sh -c "cp -rp $D/sent/. ${to#*:} && rm -r $D/sent"
}

# type_in NODE FOLDER COMMAND: runs the command, and answers prompts with y.
type_in() {
	echo y | lab sh "$1" -- sh -c "cd $2 && $3" >"$1.out" 2>&1
	status=$?
	cat "$1.out"
	[ $status != 0 ] || return 0
	lab sh "$1" -- journalctl -n 30 --no-pager
	atf_fail "$1: $3"
}

# use FOLDER: runs the lines of the file "commands".
use() {
	while read -r where line <&3; do
		case $where.$line in
		each.*)
			for n in $NODES; do
				type_in "$n" "$1" "$line" &
				eval "$n=$!"
			done
			for n in $NODES; do
				eval "wait \$$n" || atf_fail "$n: $line"
			done
			;;
		alpha.scp\ -rp\ *) copy "${line#scp -rp }" ;;
		*) type_in alpha "$1" "$line" ;;
		esac
	done 3<commands
}

# machines LAB ROOT: starts three, with the README's disk and addresses.
machines() {
	grep -q ' cgroup2 ' /proc/mounts || atf_skip "systemd needs control groups, version 2"
	truncate -s 1G disk.img
	losetup --find --show "$PWD/disk.img" >loop || atf_skip "no free loop device"
	up "$1" --root "$2" --no-fs
	i=0
	for n in $NODES; do
		i=$((i + 1))
		ip -n "cl-$LAB-$n" addr add "10.0.0.$i/24" dev eth0
		lab sh "$n" -- sh -c "cp -a $(cat loop) /dev/sdb && mkdir -p /dev/disk/by-id &&
		    ln -s ../../sdb /dev/disk/by-id/wwn-0x5000c500a1b2c3d4"
		eventually 60 "$L" sh "$n" -- systemctl is-system-running ||
		    atf_fail "$n: $(lab sh "$n" -- systemctl --failed)"
	done
}

# shared: checks that all nodes share the volume.
shared() {
	for n in $NODES; do
		eventually 60 "$L" sh "$n" -- grep ' /srv/data fuse' /proc/mounts ||
		    atf_fail "$n has not mounted the volume"
		atf_check -o inline:'enabled\n' "$L" sh "$n" -- systemctl is-enabled clusterd
	done
	atf_check -o inline:'hello\n' "$L" sh gamma -- cat /srv/data/file
}

clear_away() {
	cleanup
	found=$?
	detach disk.img || found=1
	return $found
}

head() { needs 600 mkfs.gfs2 /lib/systemd/systemd "$@"; }

# Only the default build is installed, not one with a sanitizer.
plain() {
	[ "$O" = "$SRC/build" ] || atf_skip "the README's build is in build/"
}

atf_test_case source cleanup
source_head() { head; }
source_body() {
	plain
	machines readme /
	for n in $NODES; do
		lab sh "$n" -- sh -c 'userdel _clusterd; userdel _gfs; rm -rf /etc/cluster' 2>/dev/null
		atf_check "$L" sh "$n" -- test -e "$SRC/README.md"
	done
	written >all
	{ grep '^each make ' all && by_hand && grep '^alpha echo ' all; } >commands
	atf_check -o ignore grep '^each systemctl enable' commands
	use "$SRC"
	shared
}
source_cleanup() { clear_away; }

# closure <LINES: prints the essential packages of this machine and the
# dependencies of the package "new", recursively.
closure() {
	awk -F '\t' '
	function need(name, deps, n, i, one, m, j, p) {
		if (!(name in has))
			name = by[name]
		if (name in seen)
			return
		seen[name]
		print name
		n = split(has[name], deps, / *, */)
		for (i = 1; i <= n; i++) {
			m = split(deps[i], one, / *[|] */)
			for (j = 1; j <= m; j++) {
				p = one[j]
				sub(/[ :(].*/, "", p)
				if (p in has || p in by) {
					need(p)
					break
				}
			}
		}
	}
	{
		has[$1] = $4
		n = split($3, gives, / *, */)
		for (i = 1; i <= n; i++) {
			sub(/ .*/, "", gives[i])
			by[gives[i]] = $1
		}
		if ($2 != "no")
			want[$1]
	}
	END {
		for (name in want)
			need(name)
	}'
}

# minimal DIR DEB: builds a minimal Debian with the package's dependencies from
# this machine's files.
minimal() {
	{
		dpkg-query -W -f '${Package}\t${Essential}\t${Provides}\t${Pre-Depends}, ${Depends}\n'
		printf 'new\tyes\t\tapt, gfs2-utils, %s\n' "$(dpkg-deb -f "$2" Depends)"
	} | closure | grep -vx new | sort >names
	mkdir -p "$1/var/lib/dpkg/info" "$1/var/lib/dpkg/updates" "$1/etc" "$1/tmp" "$1/usr"
	for d in bin sbin lib lib32 lib64 libx32; do
		mkdir -p "$1/usr/$d"
		ln -s "usr/$d" "$1/$d"
	done
	xargs dpkg-query -s <names >"$1/var/lib/dpkg/status"
	xargs dpkg-query -L <names | grep -vE '^/usr/share/(doc|man|info|locale|i18n)/' |
	    sort -u >listed
	(cd / && tar -c --no-recursion --ignore-failed-read -T - 2>/dev/null) <listed |
	    tar -x -C "$1" --keep-directory-symlink
	while read -r p; do
		cp "/var/lib/dpkg/info/$p".list "/var/lib/dpkg/info/$p":*.list \
		    "$1/var/lib/dpkg/info/" 2>/dev/null
	done <names
	for f in passwd group; do
		cp "/usr/share/base-passwd/$f.master" "$1/etc/$f"
	done
	touch "$1/etc/shadow" "$1/etc/gshadow" "$1/etc/.pwd.lock"
	ldconfig -r "$1"
}

# files NODE: lists its files, except logs, caches and package databases.
files() {
	lab sh "$1" -- find / -xdev -regextype egrep -regex \
	    '/(tmp|var/(log|cache|lib/(apt|dpkg|systemd))|etc/(ld.so.cache|.*-))' -prune -o -print |
	    sort
}

atf_test_case packages cleanup
packages_head() { head dh apt; }
packages_body() {
	plain
	atf_check -o ignore -e ignore make -s -C "$SRC" O="$O" deb
	atf_check -o not-match:. dpkg-deb -f "$O"/deb/clusterd_*.deb Recommends
	minimal root "$O"/deb/clusterd_*.deb
	add_sshd root
	mkdir -p root/root/build/deb
	cp "$O"/deb/*.deb root/root/build/deb
	machines packages "$PWD/root"
	# shellcheck disable=SC2086 # a list
	start_sshd $NODES
	files gamma >before
	written | grep -v '^each make ' >commands
	atf_check -o save:create sed -n 's/^alpha \(clustershell cluster create\)/\1/p' commands
	use /root
	shared
	# A host with another host key is refused.
	must alpha "sed -i '/^beta/d; s/^gamma/beta,gamma/' /root/.ssh/known_hosts"
	atf_check -s exit:1 -o ignore -e match:'Host key verification failed' \
	    "$L" sh alpha -- sh -c "$(cat create)"
	# The package only suggests the libraries of these providers.
	for p in $(lab sh beta -- dpkg -L clusterd | grep bin/ |
	    grep -vE 'provider-(corosync|heartbeat)'); do
		atf_check -o match:"^${p##*/} [0-9.]+\+[0-9]+\.[0-9a-f]{7}$" "$L" sh beta -- "$p" --version
	done
	# Purging works on an active node too.
	atf_check -o ignore -e ignore "$L" sh gamma -- apt purge -y clusterd
	atf_check -s exit:1 "$L" sh gamma -- sh -c 'grep -shE "clusterd|gfs" /proc/*/comm'
	files gamma >after
	atf_check -o inline:'/etc/cluster\n/etc/cluster/cluster.yaml\n/etc/cluster/key\n/etc/cluster/reload.secret\n/srv/data\n' \
	    comm -13 before after
	atf_check -o empty comm -23 before after
}
packages_cleanup() { clear_away; }

atf_init_test_cases() {
	atf_add_test_case source
	atf_add_test_case packages
}
