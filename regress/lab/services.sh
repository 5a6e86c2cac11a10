# shellcheck shell=sh disable=SC2154
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Runs pacemaker in a lab, on corosync or on clusterd's gateway.  For tests,
# benchmarks and transcripts: read on.sh, and set D, the lab's folder.
# pacemaker fences with the lab's power switch, and logs each fence in D/fenced.
# Its resource "service" is a file, which shows from outside where it runs.

OCF=/usr/lib/ocf/resource.d
ON_SECONDS=${ON_SECONDS:-90}

# within SECONDS COMMAND...: polls until the command succeeds.
within() {
	_end=$(($(date +%s) + $1))
	shift
	until "$@" >/dev/null 2>&1; do
		[ "$(date +%s)" -le "$_end" ] || return 1
		sleep 0.2
	done
}

# corosync_conf [TOTEM-LINE...]: for the lab's nodes, which have no syslog and
# must leave the host's control groups alone.
corosync_conf() {
	printf '%s\n' "totem {" "version: 2" "cluster_name: demo" "$@" "}" \
	    "quorum {" "provider: corosync_votequorum" "}" \
	    "system {" "move_to_root_cgroup: no" "}" \
	    "logging {" "to_syslog: no" "to_stderr: yes" "}" "nodelist {"
	awk '{ printf "node {\nname: %s\nnodeid: %d\nring0_addr: 10.99.0.%d\n}\n", $1, NR, NR }' \
	    "$D/nodes"
	echo "}"
}

# pairs ID NAME=VALUE...
pairs() {
	_id=$1
	shift
	for _pair; do
		echo "<nvpair id=\"$_id-${_pair%%=*}\" name=\"${_pair%%=*}\" value=\"${_pair#*=}\"/>"
	done
}

# dummy: prints the default resource.
dummy() {
	cat <<-EOF
	<primitive id="service" class="ocf" provider="pacemaker" type="Dummy">
	<instance_attributes id="s">$(pairs s state=/run/clusterd/service)</instance_attributes>
	</primitive>
	EOF
}

# volume_resource [MONITOR-INTERVAL]: prints the lab's volume as a resource.
volume_resource() {
	cat <<-EOF
	<primitive id="volume" class="ocf" provider="clusterd" type="Volume">
	<instance_attributes id="v">
	$(pairs v device="$(cat "$D/loop")" directory=/srv/data)
	</instance_attributes><operations>
	<op id="v-start" name="start" interval="0" timeout="180s"/>
	<op id="v-stop" name="stop" interval="0" timeout="120s"/>
	<op id="v-monitor" name="monitor" interval="${1:-10s}" timeout="60s"/>
	</operations></primitive>
	EOF
}

# pacemaker_files RESOURCES: writes the first CIB, and the agents.  Not default:
# - stonith-action and pcmk_*: the lab's switch can only turn a named node off;
# - dc-deadtime: each start would wait 20 s before its first election;
# - resource-stickiness: a move of the service then always means a failure;
# - the location: pacemaker 3.0.0 needs one, as clusterd-pacemaker(7) says.
pacemaker_files() {
	mkdir -p "$D/pcmk/sbin" "$D/pcmk/ocf/clusterd"
	sed "s|/usr/sbin/|$O/sbin/|" "${L%/*}/../../conf/ocf-volume.sh" \
	    >"$D/pcmk/ocf/clusterd/Volume"
	chmod 755 "$D/pcmk/ocf/clusterd/Volume"
	: >"$D/fenced"
	cat >"$D/pcmk/sbin/fence_lab" <<-EOF
	#!/bin/sh
	in=\$(cat)
	case \$in in *action=off*) echo "\$in" | sed -n 's/^plug=//p' >>$D/fenced ;; esac
	echo "\$in" | $D/fence_lab
	EOF
	chmod 755 "$D/pcmk/sbin/fence_lab"
	cat >"$D/pcmk/cib.xml" <<-EOF
	<cib validate-with="pacemaker-3.0" epoch="1" num_updates="0" admin_epoch="1">
	<configuration><crm_config><cluster_property_set id="o">
	$(pairs o stonith-action=off dc-deadtime=2s)
	</cluster_property_set></crm_config><nodes/><resources>
	<primitive id="power" class="stonith" type="fence_lab"><instance_attributes id="p">
	$(pairs p labdir="$D" pcmk_host_check=none pcmk_host_argument=plug pcmk_monitor_action=metadata)
	</instance_attributes></primitive>
	$1
	</resources><constraints>
	<rsc_location id="anywhere" rsc="power" node="alpha" score="0"/>
	</constraints>
	<rsc_defaults><meta_attributes id="d">$(pairs d resource-stickiness=100)</meta_attributes></rsc_defaults>
	</configuration><status/></cib>
	EOF
}

# prepare NODE: after each power-on.  The node's files are in D/pcmk/NODE.
prepare() {
	_own=$D/pcmk/$1
	"$L" harmless "$1" || return 1
	if [ ! -d "$_own" ]; then
		mkdir -p "$_own/etc" "$_own/corosync" "$_own/log"
		install -d -o hacluster -g haclient -m 770 "$_own/lib" "$_own/lib/cib" \
		    "$_own/lib/blackbox" "$_own/lib/cores" "$_own/lib/pengine" "$_own/log/pacemaker"
		install -o hacluster -g haclient -m 600 "$D/pcmk/cib.xml" "$_own/lib/cib"
	fi
	on "$1" "[ ! -e /run/prepared ] || exit 0
	    mount --bind $_own/etc /etc/corosync &&
	    mount --bind $_own/lib /var/lib/pacemaker &&
	    mount --bind $_own/corosync /var/lib/corosync &&
	    mount --bind $_own/log /var/log &&
	    { [ ! -d $OCF ] || mount -t overlay agents -o lowerdir=$D/pcmk/ocf:$OCF $OCF; } &&
	    mount -t overlay agents -o lowerdir=$D/pcmk/sbin:/usr/sbin /usr/sbin && : >/run/prepared"
}

# start_corosync NODE: with D/pcmk/corosync.conf.
start_corosync() {
	prepare "$1" && on "$1" "cp $D/pcmk/corosync.conf /etc/corosync &&
	    setsid -f corosync -f >>/var/log/corosync.log 2>&1 </dev/null" &&
	    within 30 on "$1" corosync-cfgtool -s
}

start_clusterd() {
	prepare "$1" && "$L" boot "$1" && on "$1" "$O/bin/clustershell -c 'wait gateway'"
}

start_pacemaker() {
	prepare "$1" && on "$1" "PCMK_logfacility=none \
	    setsid -f pacemakerd >>/var/log/pacemakerd.out 2>&1 </dev/null"
}

# stop NODE PROCESS: terminates the process, and waits for its exit.
stop() {
	on "$1" "pkill -o -x $2" && within 60 on "$1" "! pgrep -x $2"
}

# online NODE COUNT: pacemaker there has quorum and this many nodes, and is idle.
online() {
	on "$1" "crm_mon -1 --output-as=xml >/run/mon &&
	    grep -q 'with_quorum=\"true\"' /run/mon && ! grep -q 'unclean=\"true\"' /run/mon &&
	    [ \$(grep -c '<node .*online=\"true\".*pending=\"false\"' /run/mon) = $2 ] &&
	    crmadmin -S \$(crmadmin -qD) | grep -q S_IDLE"
}

# runs_on: prints the nodes that have power and run the service.
runs_on() {
	while read -r _n; do
		[ ! -e "$D/$_n/pid" ] || [ ! -e "$D/$_n/run/service" ] || echo "$_n"
	done <"$D/nodes" | grep .
}

# other_than NODE
other_than() {
	grep -vx "$1" "$D/nodes" | head -n 1
}

# use_fence_pacemaker: clusterd fences through pacemaker.
use_fence_pacemaker() {
	sed -i "s|agent: .*|agent: $O/sbin/fence_pacemaker|; s|timeout: 10s|timeout: 2m|
	    s|options: .*|options: {request: \"off\"}|" "$D/cluster.yaml"
}
