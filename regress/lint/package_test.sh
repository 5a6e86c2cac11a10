#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the installed programs, library, header and units work, and that
# `make uninstall` removes them all.

SRC=@SRC@
O=@O@
unset MAKEFLAGS

# names_schema PREFIX: each installed example names the installed schema.
names_schema() {
	atf_check cmp "$SRC/conf/cluster.schema.json" "root$1/share/clusterd/cluster.schema.json"
	for f in cluster.yaml.example two-node.yaml three-node.yaml; do
		atf_check grep -qxF "# yaml-language-server: \$schema=$1/share/clusterd/cluster.schema.json" \
		    "root$1/share/doc/clusterd/$f"
	done
}

atf_test_case installed
installed_head() { atf_set require.progs "pkg-config gcc g++"; }
installed_body() {
	root=$PWD/root
	atf_check -o ignore make -s -C $SRC O=$O install DESTDIR=$root prefix=/usr
	version=$(cat $O/version)
	for p in root/usr/sbin/* root/usr/bin/*; do
		atf_check -o inline:"${p##*/} $version\n" $p --version
		atf_check -o match:'^usage: ' $p --help
	done
	for f in share/doc/clusterd/README.md share/doc/clusterd/CHANGES.md \
	    share/man/man8/fence_pacemaker.8 lib/firewalld/services/clusterd.xml; do
		atf_check test -s root/usr/$f
	done
	atf_check -o match:"name=\"Volume\" version=\"${version%%+*}" \
	    root/usr/lib/ocf/resource.d/clusterd/Volume meta-data
	names_schema /usr
	atf_check grep -q override_rc root/etc/needrestart/conf.d/clusterd.conf
	# Only clusterd-libdlm finds our libdlm.
	atf_check -o inline:'root/usr/lib/clusterd\nroot/usr/lib/clusterd\n' \
	    find root -name 'libdlm*' -printf '%h\n'
	atf_check -o match:"^Version:.${version%%+*}\$" cat $SRC/conf/clusterd.spec
	export PKG_CONFIG_LIBDIR=$root/usr/lib/pkgconfig PKG_CONFIG_SYSROOT_DIR=$root
	cat >x.c <<-EOF
	#include <clusterd.h>
	int main(void) { struct cl *cl; return cl_open("none", &cl) != 0 ? 7 : 0; }
	EOF
	cp x.c x.cc
	for c in "gcc x.c" "g++ x.cc"; do
		atf_check $c -Wall -Werror -o x $(pkg-config --cflags --libs clusterd)
		atf_check -s exit:7 env LD_LIBRARY_PATH=$root/usr/lib ./x
	done
	unset PKG_CONFIG_LIBDIR PKG_CONFIG_SYSROOT_DIR
	# Uninstalling needs neither a build nor a compiler.
	atf_check -o ignore make -s -C $SRC O=$PWD/none CC=false uninstall DESTDIR=$root prefix=/usr
	atf_check -o empty find root ! -type d
}

# With the default prefix mount(8) still finds the helpers, and with GFS2=yes
# mount.gfs2 too.
atf_test_case local
local_body() {
	root=$PWD/root
	atf_check -o ignore make -s -C $SRC O=$O install DESTDIR=$root GFS2=yes
	atf_check -o inline:'/usr/local/sbin/mount.gfs\n' readlink root/sbin/mount.gfs
	atf_check -o inline:'/usr/local/sbin/mount.gfs2\n' readlink root/sbin/mount.gfs2
	atf_check grep -q ':/usr/local/sbin/:' root/usr/lib/ocf/resource.d/clusterd/Volume
	names_schema /usr/local
	atf_check test -s root/etc/firewalld/services/clusterd-witness.xml
	atf_check test root/usr/local/sbin/mount.gfs2 -ef root/usr/local/sbin/mount.gfs
	atf_check test root/usr/local/sbin/gfs2_grow -ef root/usr/local/sbin/gfs
	atf_check -o match:'^usage: gfs tune' root/usr/local/sbin/tunegfs2 -h
	atf_check -o match:'^usage: mkfs.gfs' root/usr/local/sbin/mkfs.gfs2 -h
	atf_check -o match:'^ExecStart=/usr/local/sbin/clusterd -d$' \
	    -o match:'^ExecReload=/usr/local/bin/clustershell' cat root/usr/local/lib/systemd/system/clusterd.service
	atf_check -o ignore make -s -C $SRC O=$O uninstall DESTDIR=$root
	atf_check -o empty find root ! -type d
	# Files of gfs2-utils are kept.
	echo theirs >root/usr/local/sbin/gfs2_grow
	atf_check -o ignore make -s -C $SRC O=$O install DESTDIR=$root GFS2=yes
	atf_check -o ignore make -s -C $SRC O=$O uninstall DESTDIR=$root
	atf_check -o inline:'theirs\n' cat root/usr/local/sbin/gfs2_grow
}

# fsck(8) reaches our checker, and the one of gfs2-utils is never touched.
atf_test_case checker
checker_head() { atf_set require.progs fsck; }
checker_body() {
	make="make -s -C $SRC O=$O DESTDIR=$PWD/root"
	front="env PATH=$PWD/root/usr/sbin FSTAB_FILE=$PWD/fstab $(command -v fsck) -T"
	atf_check -o ignore $make install prefix=/usr
	truncate -s 40M image
	atf_check root/usr/sbin/mkfs.gfs --socket no-daemon -q -p lock_nolock -J 8 image
	atf_check dd if=/dev/zero of=image bs=4096 seek=17 count=1 conv=notrunc status=none
	for type in none gfs gfs2 fuse.gfs auto; do
		[ $type = none ] || echo "$PWD/image /srv/data $type defaults 0 2" >fstab
		touch fstab
		atf_check -s exit:4 -o match:damaged $front -n $PWD/image
	done
	atf_check -o ignore $make uninstall prefix=/usr

	mkdir root/sbin
	for pair in /usr:usr/sbin /usr:sbin /usr/local:usr/sbin /usr/local:sbin; do
		theirs=root/${pair#*:}/fsck.gfs2
		echo theirs >$theirs
		atf_check -o ignore $make install prefix=${pair%:*}
		atf_check -o inline:"$theirs\n" find root -name fsck.gfs2
		atf_check -o ignore $make uninstall prefix=${pair%:*}
		atf_check -o inline:'theirs\n' cat $theirs
		rm $theirs
	done
	atf_check -o ignore $make install
	atf_check -o inline:'/usr/local/sbin/fsck.gfs\n' readlink root/sbin/fsck.gfs2
}

atf_init_test_cases() {
	atf_add_test_case checker
	atf_add_test_case installed
	atf_add_test_case local
}
