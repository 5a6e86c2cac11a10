#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the commands in the manuals work verbatim, on machines with our
# files at the documented paths.  Only disk names differ.  pacemaker_test,
# capture_test and example_test cover the pages for pacemaker, for captures and
# of section 3.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

head() { needs 480 "$@"; }

# typed PAGE [SED SCRIPT]: prints the page's example commands.
typed() {
	awk -f $SRC/regress/lint/typed.awk $SRC/man/$1 | sed "${2:-}"
}

# machine NODE: gives NODE a private /etc, /etc/cluster and /var/lib.
machine() {
	mkdir -p $1/up $1/work
	cat >$1/begin <<-EOF
	mount -t overlay -o lowerdir=/etc,upperdir=$PWD/$1/up,workdir=$PWD/$1/work none /etc
	mount -t tmpfs none /var/lib
	mkdir -p /etc/cluster
	mount -t tmpfs -o mode=755 none /etc/cluster
	EOF
	atf_check $L sh $1 -- sh -e $PWD/$1/begin
}

# files NODE: installs the lab's configuration and key.
files() {
	atf_check $L sh $1 -- install -m 600 $D/cluster.yaml $D/key /etc/cluster
}

# types NODE: runs the file "page" on NODE, and fails at the first error.
types() {
	{
		echo "PATH=$O/bin:$O/sbin:\$PATH"
		echo "cd $PWD"
		cat page
	} >typed.$1
	$L sh $1 -- sh -ex $PWD/typed.$1 >said.$1 2>&1 </dev/null || {
		cat said.$1
		tail -n 20 $D/*/log
		atf_fail "$1: it fails as it stands in the manual"
	}
}

# restarts: prints a replacement for systemctl, since there is no systemd.
restarts() {
	cat <<-'END'
	systemctl() {
		p=$(cat /run/clusterd/clusterd.pid)
		kill $p
		while kill -0 $p; do sleep 0.1; done
		$2
	}
	END
}

atf_test_case shell cleanup
shell_head() { head; }
shell_body() {
	up t-shell -n 3 --no-fs
	quorate
	machine alpha
	machine beta
	{
		echo 'myprogram() { echo mine; }'
		typed clustershell.8
		typed clusterd-health.7
	} >page
	types alpha
	atf_check -o match:'^mine$' -o match:'^gamma:$' -o match:'^healthy$' cat said.alpha
	atf_check -o inline:'32\n' $L sh alpha -- stat -c %s /etc/cluster/key
	{
		echo 'cp /etc/cluster/cluster.yaml .'
		echo 'scp() { test -s "$2"; }'
		typed cluster.yaml.5
		typed clusterbench.8 's/-d 60/-d 2/; /^at=/,/flood/d'
	} >page
	types alpha
	atf_check -o match:'^latency node=1 ' -o match:' view q=1 .* m=1,2,3$' cat said.alpha
	# On all nodes at the same time, as the manual directs.
	typed clusterbench.8 | grep -A1 ^at= >page
	pids=
	for n in beta gamma; do
		types $n &
		pids="$pids $!"
	done
	types alpha
	for p in $pids; do
		wait $p || exit
	done
	atf_check -o match:'^flood node=3 ' cat said.gamma
	files beta
	typed clusterd-fencing.7 >page
	types beta
	eventually 30 grep -qx off $D/power/alpha || atf_fail "alpha is on"
}
shell_cleanup() { cleanup; }

atf_test_case daemon cleanup
daemon_head() { head curl; }
daemon_body() {
	truncate -s 2M disk.img
	{
		demo 2 "device: {path: $PWD/disk.img}"
		cat cluster.yaml
		echo 'metrics: {listen: "127.0.0.1:9745"}'
	} >with.yaml
	up t-daemon -n 2 --no-fs --no-start -f with.yaml
	machine alpha
	files alpha
	{
		# There is no other machine to copy to, and no systemd.
		echo "scp() { case \$3 in /*) cp -p $D/key \$3 ;; *) cp -p \$2 $D/key ;; esac; }"
		restarts
		typed clusterd.8 '/witness.pid/d; /^systemctl/d'
		typed clusterd-metrics.7
		typed clusterd.8 | grep ^systemctl
	} >page
	types alpha
	atf_check -o match:'is the quorum disk .* of cluster demo' -o match:'^demo on alpha' \
	    -o match:'^clusterd_' cat said.alpha
}
daemon_cleanup() { cleanup; }

# A stub replaces clusterd-kdlm, and no module is loaded outside a guest.
atf_test_case kernel cleanup
kernel_head() { head; }
kernel_body() {
	demo 1
	up t-kernel -n 1 --no-fs -f cluster.yaml
	quorate
	machine alpha
	files alpha
	mkdir bin
	cp $O/sbin/clusterd bin
	cat >bin/clusterd-kdlm <<-END
		#!/bin/sh
		[ "\$1" != -n ] || exit 0
		echo "\$@" >>$PWD/starts
		exec sleep 1000
	END
	chmod 755 bin/clusterd-kdlm
	{
		cat <<-END
			PATH=$PWD/bin:\$PATH
			modprobe() { echo "loads \$*"; }
			mount() { echo "mounts \$*"; }
		END
		restarts
		typed clusterd-kdlm.8 "s,/dev/sdb,$PWD/sdb,"
	} >page
	types alpha
	atf_check -o match:'^loads dlm$' -o match:'^loads gfs2$' \
	    -o match:'^mounts -t configfs none /sys/kernel/config$' cat said.alpha
	eventually 30 grep -qs -- "-f /etc/cluster/cluster.yaml" starts ||
	    atf_fail "it is not started: $(cat said.alpha)"
}
kernel_cleanup() { cleanup; }

atf_test_case volume cleanup
volume_head() { needs 480 mkfs.gfs2 setfacl setfattr; }
volume_body() {
	up t-volume -n 1 --no-fs
	quorate
	truncate -s 1G DISK
	for page in mount.gfs.8 gfs.5; do
		typed $page "s,/dev/disk/by-id/,$PWD/,; s,/mnt,$PWD/mnt,"
	done >lines
	{
		echo "mkdir -p mnt /srv/data"
		grep -e mkfs -e /srv/data lines
		echo "cd /srv/data; echo old >file; sync file; setfacl -m u:1:r file"
		grep setfattr lines
		echo "cd $PWD; cp --sparse=always DISK COPY"
		grep snap lines | sed 's|$|; cat mnt/file; umount.gfs mnt|'
		echo "umount /srv/data"
		echo "while pgrep -x mount.gfs; do sleep 0.1; done"
		sed -n '/nolock/,$ { p; /^umount/q }' lines
	} >page
	types alpha
	atf_check -o match:'^old$' cat said.alpha
	# Two of the lines need an SELinux policy: see gfs/mounted/selinux_test.
	[ $(grep -c . lines) -eq 11 ] || atf_fail "other lines: $(cat lines)"
}
volume_cleanup() { cleanup; }

# block SECTION [N]: prints the section's N-th literal block, without markup.
block() {
	awk -v s="$1" -v n=${2:-1} '/^\.Sh/ { on = $0 == ".Sh " s } /^\.Ed/ { text = 0 }
	    on && text == n { print } /^\.Bd/ && on { text = ++k }' \
	    $SRC/man/clusterd-migration.7
}

atf_test_case migration
migration_head() {
	atf_set require.user root
	atf_set require.progs "mkfs.gfs2 tunegfs2 unshare"
}
migration_body() {
	block 'FROM COROSYNC' >corosync.conf
	truncate -s 64M disk.img
	mkfs.gfs2 -O -q -p lock_dlm -t old:name -j 1 -J 8 disk.img
	# vgchange would act on the host's groups; job_units_test runs it on a node.
	typed clusterd-migration.7 "s,/etc/corosync/,,; s,/dev/sdb,--socket none disk.img," |
	    grep -v vgchange >typed.sh
	PATH=$O/bin:$O/sbin:$PATH atf_check -o match:'old:name' -e ignore sh -ex typed.sh
	atf_check -o match:'demo:data' tunegfs2 -l disk.img
	atf_check -o match:'beta: .id: 2, links: .10.0.0.2' \
	    -o match:'failure_timeout: 3s' cat cluster.yaml
	# With the page's fence devices and volume the configuration is
	# complete.
	{
		grep -vE '^(#|fencing|quorum)' cluster.yaml
		block 'FROM PACEMAKER' 2
		block "FROM RHEL'S RESILIENT STORAGE"
	} >whole.yaml
	atf_check -e match:W052 -e match:'^1 warning$' $O/regress/conf/confcheck whole.yaml
}

# The commands that the page lists as replacements exist.
atf_test_case commands
commands_body() {
	awk '/^\.Sh/ { on = /COMMANDS/ } { gsub(/ Ar [A-Z]+( Ic)?/, " [A-Z]+") }
	    on && /^\.It/ && sub(/.* Ic /, "") {
		gsub(/ No then Ic | , /, "\n")
		print
	}' $SRC/man/clusterd-migration.7 >commands
	[ $(wc -l <commands) -ge 15 ] || atf_fail "only: $(cat commands)"
	while read -r c; do
		$O/bin/clustershell -c "help ${c%% *}" | grep -qE "^ +$c( |$)" || echo "$c"
	done <commands >missing
	atf_check cat missing
}

atf_init_test_cases() {
	atf_add_test_case shell
	atf_add_test_case daemon
	atf_add_test_case kernel
	atf_add_test_case volume
	atf_add_test_case migration
	atf_add_test_case commands
}
