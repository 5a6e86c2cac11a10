# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Builds the Debian 13 disk and the packages of make check-stock, below $DIR.
# The disk has nothing of clusterd, so it serves all later commits.

# run_in_root ROOT SCRIPT: no service starts, and /sys and /dev are out of reach.
run_in_root() {
	# shellcheck disable=SC2016 # the inner shell expands them
	unshare -m -p -f -u sh -ec 'mount --bind "$1" "$1"
	    mount -t proc -o ro proc "$1/proc"
	    exec chroot "$1" env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8 \
	    DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 sh -ec "$2"' \
	    sh "$DIR/$1" "$2" </dev/null
}

build_roots() {
	rm -rf "${DIR:?}/root" "$DIR/builder"
	sh "$SRC/regress/systems/root.sh" new "$DIR/root" trixie
	run_in_root root 'apt-get update; apt-get install -y eatmydata'
	cp -a "$DIR/root" "$DIR/builder"
	sh "$SRC/regress/systems/root.sh" gcc "$DIR/builder"
}

# build_package NAME COMMIT: as README says, into builder/NAME/build/deb.
build_package() {
	git init -q "$DIR/builder/$1"
	git -C "$SRC" push -q -f "$DIR/builder/$1" "$2:refs/heads/wanted"
	git -C "$DIR/builder/$1" checkout -q --detach wanted
	run_in_root builder "eatmydata make -C /$1 -j$(nproc) deb CFLAGS='-O2 -g1'"
}

install_debian() {
	run_in_root root "eatmydata apt-get install -y '?priority(important)' \
	    linux-image-amd64 openssh-server dbus libpam-systemd systemd-timesyncd \
	    apparmor bridge-utils open-iscsi postgresql \
	    libvirt-daemon-system qemu-system-x86 qemu-utils virtinst swtpm swtpm-tools"
}

print_libraries() {
	for _package in "$DIR"/builder/*/build/deb/clusterd_*.deb; do
		dpkg-deb -f "$_package" Depends
	done | sort -u | paste -s -d ,
}

# The machines have no route to a mirror, so the disk has our libraries.
install_libraries() {
	run_in_root root "apt-get satisfy -y '$(print_libraries)'"
}

# Root has one key for all machines, and so has the client.
write_keys() {
	rm -f "$DIR/key"
	ssh-keygen -q -t ed25519 -N '' -C stock -f "$DIR/key"
	echo "* $(cut -d ' ' -f 1,2 etc/ssh/ssh_host_ed25519_key.pub)" >"$DIR/known_hosts"
	install -D -m 600 "$DIR/key" root/.ssh/id_ed25519
	cp "$DIR/key.pub" root/.ssh/authorized_keys
	cp "$DIR/known_hosts" root/.ssh
}

# assemble_guest SOURCE IMAGE: it writes every 4 seconds, because each write is emulated twice.
assemble_guest() {
	# shellcheck disable=SC2016 # the assembler's constants
	sed 's/$5, %cx/$73, %cx/' "$SRC/regress/recipes/$1" | as --32 -o "$DIR/sector.o"
	objcopy -O binary -j .text "$DIR/sector.o" "$2"
	truncate -s 1M "$2"
}

write_disk() (
	cd "$DIR/root" || exit
	write_keys
	assemble_guest counter.s root/web.img
	install "$SRC/regress/stock/first_boot" "$SRC/regress/stock/array_init" usr/local/sbin
	cat >etc/systemd/system/first-boot.service <<-EOF
	[Unit]
	DefaultDependencies=no
	ConditionPathExists=!/etc/hostname
	After=systemd-remount-fs.service
	Before=sysinit.target systemd-udev-trigger.service
	[Service]
	Type=oneshot
	ExecStart=/usr/local/sbin/first_boot
	EOF
	ln -sf ../first-boot.service etc/systemd/system/sysinit.target.wants
	echo '/dev/vda / ext4 errors=remount-ro 0 1' >etc/fstab
	: >etc/machine-id
	rm -f var/lib/dbus/machine-id etc/hostname var/cache/apt/archives/*.deb
	# A hundred profiles for desktop programs would double the time of the first boot.
	find etc/apparmor.d -maxdepth 1 -type f ! -name '*libvirt*' ! -name '*swtpm*' -delete
	rm -f "$DIR/base.img"
	mkfs.ext4 -q -d . "$DIR/base.img" 8G
)
