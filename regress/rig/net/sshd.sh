# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Runs sshd on whole machines of the lab (machines.sh), with keys that the test
# makes.  The machine that runs the test gets no sshd.

# add_sshd ROOT: copies sshd, ssh and their libraries into a minimal root.
add_sshd() {
	LAB_MACHINE='' get_package openssh-server
	tar -c -C "$_dir" --exclude=usr/share usr | tar -x -C "$1" --keep-directory-symlink
	for _program in /usr/bin/ssh /usr/bin/ssh-keygen /usr/sbin/sshd /usr/lib/openssh/sshd-*; do
		[ -e "$1$_program" ] || [ ! -e "$_program" ] || install -D "$_program" "$1$_program"
	done
	find "$1"/usr/bin/ssh* "$1/usr/sbin/sshd" "$1/usr/lib/openssh" -type f -print0 |
	    LD_LIBRARY_PATH=$(echo "$_dir"/usr/lib/*-gnu*) xargs -0 ldd 2>/dev/null |
	    awk '$2 == "=>" && $3 ~ /^\/(usr\/)?lib/ { print $3 }' | sort -u |
	    while read -r _library; do
		[ -e "$1$_library" ] || install -D "$_library" "$1$_library"
	done
}

# serve_ssh NODE: also appends its host key to $D/known_hosts.  The node's copy of
# this machine's .bashrc may start a version manager at each login, so it is hidden.
serve_ssh() {
	must "$1" "mkdir -p /run/sshd /root/.ssh && cp $D/login.pub /root/.ssh/authorized_keys &&
	    ssh-keygen -q -t ed25519 -N '' -f /run/sshd.key &&
	    echo $1 \$(cat /run/sshd.key.pub) >>$D/known_hosts &&
	    echo 'sshd:*:990:65534::/run/sshd:/bin/false' >>/etc/passwd &&
	    { [ ! -e /root/.bashrc ] || mount --bind /dev/null /root/.bashrc; } &&
	    /usr/sbin/sshd -f /dev/null -h /run/sshd.key -o PasswordAuthentication=no"
}

# start_sshd NODE...: root on the first node can log in on all.  The nodes have
# the addresses from 10.0.0.1 on.
start_sshd() {
	must "$1" "ssh-keygen -q -t ed25519 -N '' -f $D/login"
	_number=0
	for _each; do
		serve_ssh "$_each"
		must "$1" "echo 10.0.0.$((_number += 1)) $_each >>/etc/hosts"
	done
	must "$1" "cp -p $D/login /root/.ssh/id_ed25519 && cp $D/known_hosts /root/.ssh"
}
