# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For tests of the section services, on whole machines.  The oracle is in the
# units: all processes of a copy share a lock on a file of the host, and a copy
# that starts while another has that lock is recorded in D/twice.
# shellcheck disable=SC2016 # scripts for the nodes

# shellcheck source=/dev/null
. "$SRC/regress/rig/net/machines.sh"

FILE=/etc/cluster/cluster.yaml
V4=10.99.1.50
V6=fd00:1::50

# from_client COMMAND...: runs it beside the switch, on the network of link 1.
from_client() {
	ip netns exec "cl-$LAB-switch" "$@"
}

# add_unit FILE LINE...: for the next install_units.
add_unit() {
	_file=$D/units/$1
	shift
	mkdir -p "$D/units"
	printf '%s\n' "$@" >"$_file"
}

# add_server NAME SCRIPT [LINE...]: a watched service unit that runs the script.
add_server() {
	_name=$1 _script=$2
	shift 2
	: >"$D/alive.$_name"
	: >"$D/starts.$_name"
	# The test's own look at the lock is shared, and must not count as a second copy.
	printf '%s\n' "exec 8<$D/alive.$_name" \
	    "flock -n -s 8 && flock -w 20 8 || echo $_name on \$(hostname) >>$D/twice" \
	    "hostname >>$D/starts.$_name" "$_script" >"$D/run.$_name"
	add_unit "$_name.service" '[Install]' WantedBy=multi-user.target \
	    '[Service]' "ExecStart=sh $D/run.$_name" "$@"
}

install_units() {
	must_all "cp $D/units/* /etc/systemd/system && systemctl daemon-reload"
}

# up_service_lab NAME OPTION...: machines, not yet with the product.
up_service_lab() {
	_lab=service-$1
	shift
	up_machines "$_lab" --size 64 --detect wan "$@"
	sed -i 's|mount: /srv/data|&, auto: true|' "$D/cluster.yaml"
	: >"$D/twice"
	_i=0
	for _each in $(lab nodes); do
		_i=$((_i + 1))
		atf_check ip -n "cl-$LAB-$_each" address add "fd00:1::$_i/64" dev eth1 nodad
	done
	atf_check ip -n "cl-$LAB-switch" address add 10.99.1.200/24 dev br1
	atf_check ip -n "cl-$LAB-switch" address add fd00:1::200/64 dev br1 nodad
}

# start_cluster ENTRY...: the entries are in the first cluster.yaml.
start_cluster() {
	[ $# -eq 0 ] || { echo services:; printf '  %s\n' "$@"; } >>"$D/cluster.yaml"
	install_product
	install_units
	head -c 32 /dev/urandom >"$D/secret"
	must_all "install -m 600 $D/secret /etc/cluster/reload.secret && systemctl enable --now clusterd"
}

# set_services NODE ENTRY...: edits the node's file.
set_services() {
	_node=$1
	shift
	{ [ $# -eq 0 ] || { echo services:; printf '  %s\n' "$@"; }; } >"$D/section"
	must "$_node" "sed -i '/^services:/,\$d' $FILE && cat $D/section >>$FILE"
}

# shows NODE SERVICE FILTER: the row of the service matches there, soon.
shows() {
	soon "$1" "clustershell --json service $2 | jq -en 'inputs.data[0] | $3'"
}

# runs_on NODE SERVICE: the cluster and systemd agree on that, soon.
runs_on() {
	shows "$1" "$2" ".state == \"running\" and .node == \"$1\""
	soon "$1" "! flock -n -s $D/alive.$2 true && tail -n 1 $D/starts.$2 | grep -qx $1"
	[ ! -s "$D/twice" ] || give_up "$1" "$(cat "$D/twice")" "two copies"
}

# Prints the nodes that have the address.
list_owners() {
	for _each in $(lab nodes); do
		! ip -n "cl-$LAB-$_each" -br address | grep -qF " $1/" || echo "$_each"
	done | xargs
}

# has_address NODES ADDRESS
has_address() {
	atf_check_equal "$1" "$(list_owners "$2")"
}

# has_started SERVICE NODES: all of its starts so far, in their order.
has_started() {
	atf_check_equal "$2" "$(xargs <"$D/starts.$1")"
}

# runs_once SERVICE: it runs on some node soon, which becomes the holder.
runs_once() {
	soon "${2:-alpha}" "clustershell --json service $1 | \
	    jq -enr 'inputs.data[0] | select(.state == \"running\") | .node' >$D/holder"
	holder=$(cat "$D/holder")
	runs_on "$holder" "$1"
}

# has_spares NODE SERVICE NODES: these are ready to take it, soon.
has_spares() {
	shows "$1" "$2" ".spares == \"$3\""
}

boot() {
	atf_check "$L" on "$1"
	await_boot "$1"
}

# reports NODE PATTERN: waits until a line of health matches.
reports() {
	soon "$1" "clustershell health | grep -E '$2'"
}

# signal NODE SIGNAL TITLE: signals a process of the daemon.
signal() {
	must "$1" "pkill -$2 -f '^clusterd: $3'"
}
