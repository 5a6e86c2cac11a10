# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Cheap hosts for `cluster create`, without systemd and sshd.  Each has its own
# network, processes, host name, /etc, /run, /srv and /var/lib, with its files in
# the current folder.  The caller needs a network namespace of its own.
#
# bin/ssh stands in for ssh, and logs its arguments to ssh.log and the steps to
# steps.log.  If the file "breaks" has "HOST STEP", the connection fails before
# that step; with "HOST STEP after", the step runs first.  A script "hook" gets
# the host and the step beforehand.

W=$PWD
CS=$O/bin/clustershell

start_hosts() {
	mkdir bin
	# A copy of the script prefers the programs beside it, so tests can replace them.
	cp "$O/sbin/clusterd-setup" bin
	cat >bin/ssh <<-EOF
	#!/bin/sh
	cd "$W" || exit
	printf '%s\n' "\$*" >>ssh.log
	while [ "\$1" != -- ]; do shift; done
	host=\$2
	shift 2
	[ ! -e "\$host.name" ] || read -r host <"\$host.name"
	[ -s "\$host.pid" ] || exit 255
	request=\$(cat) step=\${request#*
	}
	step=\${step%%[!a-z]*} broken=
	echo "\$host \$step" >>steps.log
	[ ! -e hook ] || sh ./hook "\$host" "\$step"
	[ ! -e breaks ] || read -r broken <breaks
	[ "\$broken" != "\$host \$step" ] || exit 255
	read -r pid <"\$host.pid" && read -r address <"\$host.address"
	printf '%s\n' "\$request" | PATH=$W/bin:$O/sbin:$O/bin:\$PATH \
	    SSH_CONNECTION="10.0.0.254 1 \$address 22" nsenter -t "\$pid" -m -n -p -u sh -c "\$*" || exit
	[ "\$broken" != "\$host \$step after" ] || exit 255
	EOF
	chmod +x bin/ssh
	PATH=$W/bin:$O/sbin:$O/bin:$PATH
	ip link add switch type bridge && ip link set switch up
}

# new_host NAME NUMBER DEVICE: the host finds the device as /run/disk.
new_host() {
	mkdir -p "$1/etc" "$1/work" "$1/lib" "$1/srv" || return
	echo "10.0.0.$2" >"$1.address"
	echo "$1" >"10.0.0.$2.name"
	echo "$3" >"$1.disk"
	printf '%032d\n' "$2" >"$1/etc/machine-id"
	power_on "$1" && inside "$1" rm -rf /etc/cluster /etc/iscsi /etc/nvme
}

power_on() {
	rm -f "$1.ready"
	# shellcheck disable=SC2016 # for the new shell
	unshare -m -n -p -u --fork --kill-child sh -ec '
	    . "$1/regress/lab/host.sh"
	    mount -t tmpfs run /run
	    mkdir /run/outer
	    mount --bind /proc /run/outer
	    mount -t proc proc /proc
	    hide_resets
	    mount -t overlay etc -o "lowerdir=/etc,upperdir=$PWD/$0/etc,workdir=$PWD/$0/work" /etc
	    mount --bind "$0/lib" /var/lib
	    mount --bind "$0/srv" /srv
	    hostname "$0"
	    ln -s "$(cat "$0.disk")" /run/disk
	    read -r pid _ </run/outer/self/stat
	    echo "$pid" >"$0.pid"
	    : >"$0.ready"
	    while [ -e "$0.pid" ]; do sleep 2; done' "$1" "$SRC" </dev/null >"$1.log" 2>&1 &
	eventually 60 test -e "$1.ready" || { cat "$1.log"; return 1; }
	port=v$(cat "$1.pid")
	ip link add "$port" type veth peer name eth0 netns "$(cat "$1.pid")" &&
	    ip link set "$port" master switch up &&
	    inside "$1" "ip link set lo up && ip link set eth0 up &&
	    ip address add $(cat "$1.address")/24 dev eth0"
}

# power_off HOST...: no host outlives another long enough to notice.
power_off() {
	_pids=$(for _host; do cat "$_host.pid"; done)
	# shellcheck disable=SC2086 # a list
	kill -KILL $_pids
	for _host; do
		rm "$_host.pid"
	done
	for _pid in $_pids; do
		eventually 60 test ! -e "/proc/$_pid" || return
	done
}

# inside HOST WORD...: runs the words as a line of shell.
inside() {
	_pid=$(cat "$W/$1.pid")
	shift
	nsenter -t "$_pid" -m -n -p -u sh -c "$*"
}

# add_on HOST ARGUMENT...: runs `cluster add` there.  It stays outside the host's
# processes, so that bin/ssh can enter the other hosts.
add_on() {
	_pid=$(cat "$W/$1.pid")
	shift
	# shellcheck disable=SC2016 # for the new shell
	nsenter -t "$_pid" -m -n -u unshare -m --propagation unchanged sh -c \
	    'mount --bind /run/outer /proc && exec "$0" cluster add "$@"' "$CS" "$@"
}
