# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: full machines with the installed product, and their workloads.
# The workloads keep their records in the lab's directory, which survives every
# fault.

WITNESS=10.99.0.3 PYTHON="/usr/bin/python3 -IS /usr/local/bin"

# root NODE: prints the folder with the files that the machine has changed.
root() {
	echo "$dir/$1/own/upper"
}

is_on() {
	{ read -r p <"$dir/$1/pid" && lives "$p"; } 2>/dev/null
}

booted() {
	limit=$(($(date +%s) + 120))
	until on "$1" systemctl show -p Version >/dev/null 2>&1; do
		is_on "$1" || return 0
		[ "$(date +%s)" -lt "$limit" ] || fail "systemd does not start on $1"
		sleep 0.1
	done
}

power_on() {
	echo "--- power on" >>"$dir/$1/log"
	"$lab" on "$1" || fail "$1 cannot be switched on"
}

find_id() {
	grep -nx "$1" "$dir/nodes" | cut -d: -f1
}

list_addresses() {
	find_id "$1" | sed 's/.*/10.99.0.&, 10.99.1.&/'
}

# node_line NODE: its line in the section nodes of cluster.yaml.
node_line() {
	echo "  $1: {id: $(find_id "$1"), links: [$(list_addresses "$1")]}"
}

# first_file: each node has up to three lines that begin with its name.  The steps edit
# the other keys.  Booting nodes load the host, so the timeouts are long.
first_file() {
	accepted=
	[ "$shape" != manual ] || accepted=", SERVICE_NO_FAILOVER"
	echo "cluster: demo"
	echo "nodes:"
	for m in $members; do node_line "$m"; done
	cat <<-EOF
	transport: {port: 5600}
	membership: {heartbeat: 200ms, failure_timeout: 3s, stall_timeout: 15s}
	quorum: {wait_for_all: true$votes}
	alerts: {mail: ops, accept: [ENGINE_LATE, LINK_IMPAIRED, FENCE_NONE, FENCE_UNTESTED$accepted]}
	filesystems:
	  data: {device: $dir/volume, mount: /srv/data, auto: true}
	EOF
	print_services
	[ "$shape" != manual ] || { echo "fencing: manual"; return; }
	cat <<-EOF
	fencing:
	  timeout: 20s
	  devices:
	    power:
	      agent: $dir/fence_strip
	      options: {labdir: $dir}
	      targets:
	EOF
	for m in $members; do echo "        $m: {}"; done
	echo "  levels:"
	for m in $members; do echo "    $m: [[power]]"; done
}

# service NAME PROGRAM DEPENDENCY
service() {
	cat >"$units/$1.service" <<-EOF
	[Unit]
	$3
	[Service]
	ExecStart=/bin/sh /usr/local/bin/$2 %H.$1 $dir/records
	StandardError=null
	TimeoutStopSec=5s
	[Install]
	WantedBy=multi-user.target
	EOF
}

programs() {
	cat >"$1/writer" <<-'EOF'
	# Appends lines, and records each line that fsync has acknowledged.
	read -r life </proc/sys/kernel/random/uuid
	i=0
	while :; do
		i=$((i + 1))
		if echo "$1 $life $i" | dd of="/srv/data/$1" oflag=append conv=notrunc,fsync; then
			echo "$1 $life $i" >>"$2/$1.synced"
		else
			echo "$1 $life $i" >>"$2/$1.failed"
		fi
		sleep 0.3
	done
	EOF
	cat >"$1/locker" <<-'EOF'
	# Writes its turn into the diary while it has the lock.  After errors it keeps trying
	# for some seconds, as a script does that cannot know that its lock is gone.
	if [ $# = 2 ]; then
		while :; do
			flock /srv/data/lock sh "$0" "$1" "$2" locked
			sleep 0.2
		done
	fi
	read -r turn </proc/sys/kernel/random/uuid
	good=0 tries=0
	while [ $good -lt 3 ] && [ $((tries += 1)) -le 20 ]; do
		echo "$1 $turn" >>/srv/data/diary && good=$((good + 1))
		sleep 0.2
	done
	[ $good = 0 ] || echo "$turn" >>"$2/$1.turns"
	EOF
}

# The power strip has one session, so that a fence race has one winner.
write_agent() {
	cat >"$dir/fence_strip" <<-EOF
	#!/bin/sh
	request=\$(cat)
	case \$request in
	*action=metadata*) ;;
	*) [ ! -e $dir/broken ] || { echo "no route to host" >&2; exit 1; } ;;
	esac
	echo "\$request" | flock $dir/fence_lab $dir/fence_lab
	EOF
	chmod 755 "$dir/fence_strip"
}

# write_tools FOLDER: sendmail writes to records/mail, and needs no network.
write_tools() {
	mkdir "$dir/records/mail" "$dir/ssh" "$units/sockets.target.wants"
	cp "$here/admin_clients.py" "$here/admin_ssh.py" "$1/usr/local/bin"
	cat >"$1/usr/sbin/sendmail" <<-EOF
	#!/bin/sh
	name=\$(date +%s.%N).\$(uname -n)
	cat >$dir/records/\$name && mv $dir/records/\$name $dir/records/mail
	EOF
	printf '#!/bin/sh\nexec %s "$@"\n' "$PYTHON/admin_ssh.py $dir/ssh" >"$1/usr/bin/ssh"
	chmod 755 "$1/usr/sbin/sendmail" "$1/usr/bin/ssh"
	printf '%s\n' '[Socket]' "ListenStream=$dir/ssh/%H" SocketMode=0600 Accept=yes \
	    >"$units/login.socket"
	printf '%s\n' '[Service]' StandardInput=socket "ExecStart=$PYTHON/admin_ssh.py" \
	    >"$units/login@.service"
	ln -s ../login.socket "$units/sockets.target.wants"
	ln -s gamma "$dir/ssh/$WITNESS"
	printf '%s\n' '[Service]' "ExecStart=$PYTHON/admin_clients.py guest $dir/records/%H.guest" \
	    TimeoutStopSec=5s >"$units/guest.service"
}

# The client sits beside the switch, on the network of db's address.
start_client() (
	: >"$dir/records/client.served"
	ip -n "cl-$LAB-switch" address add 10.99.1.253/24 dev br1
	exec >/dev/null 2>&1 8>&-
	{
		nsenter --net="/run/netns/cl-$LAB-switch" /usr/bin/python3 "$here/admin_clients.py" \
		    client "$dir/records/client" "$ADDRESS" &
		tail -s 0.2 --pid=$$ -f /dev/null
		kill $!
	} &
)

# image FOLDER: builds the files that each machine gets.
image() {
	units=$1/etc/systemd/system
	make -s -C "$src" -o product O="$O" install DESTDIR="$1" prefix=/usr sysconfdir=/etc \
	    >"$work/install" 2>&1 || fail "make install: $(tail -n 3 "$work/install")"
	mkdir -p "$units/clusterd.service.d" "$1/usr/local/bin" "$dir/records"
	first_file >"$1/etc/cluster/cluster.yaml"
	for f in key reload.secret; do
		(umask 077; head -c 32 /dev/urandom >"$1/etc/cluster/$f")
	done
	printf '[Service]\nStandardOutput=append:%s/%%H/log\n' "$dir" \
	    >"$units/clusterd.service.d/log.conf"
	programs "$1/usr/local/bin"
	service early writer ""
	service ordered writer RequiresMountsFor=/srv/data
	service locker locker After=clusterd.service
	write_services "$1/usr/local/bin"
	write_agent
	write_tools "$1"
	write_task_units "$1"
	# A shutdown without the final reboot(2).
	printf '[Unit]\nDefaultDependencies=no\nRequires=shutdown.target\nAfter=shutdown.target\n' \
	    >"$units/down.target"
}

# machines: installs all machines, and boots the members into the cluster.
machines() {
	"$lab" up -n "$(echo "$nodes" | wc -w)" --root / || fail "the lab does not come up"
	image "$dir/image"
	watch_address db "$ADDRESS"
	watch_address front "$FRONT"
	for m in $nodes; do
		: >"$dir/$m/log"
		booted "$m"
		on "$m" sh -ec "cp -r --remove-destination --preserve=mode $dir/image/usr $dir/image/etc /" ||
		    fail "no installation on $m"
		# `cluster add` refuses machines with the same initiator name.
		on "$m" rm -rf /etc/iscsi /etc/nvme
	done
	[ "$shape" != witness ] ||
	    must gamma sh -c 'systemctl daemon-reload && systemctl start login.socket clusterd-witness'
	for m in $members; do
		on "$m" systemctl -q --no-reload enable clusterd early ordered locker db clock ||
		    fail "the units cannot be enabled on $m"
		"$lab" kill "$m"
		power_on "$m"
	done
	start_client
	excuse_outage
}
