#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `cluster remove` erases only the node's own machine, removes no
# node that may still run, keeps quorum, says what a pair needs, and continues
# after an interruption at any step.  guide_test has real ssh and systemd, and
# scsi_test:members has reservations.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/common.sh"
require_host /dev/fuse /dev/loop-control
isolate_case "$@"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/hosts.sh"

CONF=/etc/cluster/cluster.yaml

DISKS_IN_USE=yes

remove() { cluster_on alpha remove --yes "$@"; }
plan() { cluster_on alpha remove "$@" </dev/null; }

# knows FACT: waits until alpha's daemon reports it.
knows() {
	eventually 120 inside alpha "clustershell cluster facts --running | grep -x '$1'" ||
	    atf_fail "never true: $1"
}

writes() {
	for host; do
		must "$host" "clustershell wait fs data 120 && timeout 120 sh -c 'cd /srv/data &&
		    echo $host >>log && sync log'"
	done
}

erased() {
	atf_check find "$1/etc/cluster" "$1/lib/clusterd" -type f
	must "$1" '! grep -sx clusterd /proc/[0-9]*/comm && ! findmnt /srv/data'
}

gone() {
	must alpha "! clustershell nodes | grep $1 && ! grep $1 $CONF && clustershell wait quorum"
	knows drift=false
}

# change SCRIPT: edits alpha's file with sed, and reloads.
change() {
	echo "$1" >script.sed
	must alpha "sed -i -f $W/script.sed $CONF && clustershell reload"
}

# power_switch HOST...: each gets a device whose agent believes the rig's files.
power_switch() {
	cat >agent <<-EOF
	#!/bin/sh
	request=\$(cat)
	plug=\$(echo "\$request" | sed -n 's/^\(plug\|port\)=//p' | head -n 1)
	case \$request in
	*action=metadata*) echo '<resource-agent name="agent"><actions><action name="off"/>
	    <action name="status"/></actions></resource-agent>' ;;
	*action=off*) [ ! -e "$W/\$plug.pid" ] ;;
	*) [ -e "$W/\$plug.pid" ] || exit 2 ;;
	esac
	EOF
	{
		printf 'fencing:\n  devices:\n'
		for host; do
			must "$host" "install $W/agent /etc/agent && umask 077 && mkdir /etc/cluster/secrets &&
			    echo one >/etc/cluster/secrets/power && echo two >/etc/shared.password"
			cat <<-EOF
			    switch-$host:
			      agent: /etc/agent
			      options: {password: {file: /etc/cluster/secrets/power}, token: {file: /etc/shared.password}}
			      targets: {$host: {}}
			EOF
		done
		echo '  levels:'
		for host; do
			echo "    $host: [[switch-$host]]"
		done
	} >devices
	change "/^fencing/{r $W/devices
	d}"
}

# hold HOST: a program uses the volume there, until release.
hold() {
	inside "$1" 'cd /srv/data && echo $$ >/run/user && exec sleep 600' &
	eventually 60 inside "$1" 'grep -x sleep /proc/$(cat /run/user)/comm' || atf_fail "no user"
}

release() {
	must "$1" 'kill $(cat /run/user)'
	wait $! || :
}

atf_test_case shrunk cleanup
shrunk_head() { needs; }
shrunk_body() {
	hosts alpha beta gamma
	ends 0 'quorum yes' create alpha beta gamma
	refused 'no node nobody: name one of alpha beta gamma' remove nobody
	refused 'alpha is this node' remove 10.0.0.1
	ends 107 'survives: 1 before, 0 after.*lowers the tolerance.*A pair needs a witness' plan gamma

	# Both the name and the address lead to another member.
	echo beta | tee gamma.name >10.0.0.3.name
	refused 'gamma runs, but gamma is another node .cluster, name and id: demo beta 2' \
	    remove --switched-off gamma
	rm gamma.name
	echo gamma >10.0.0.3.name

	must alpha 'clustershell node beta standby'
	refused 'only 1 of 2 votes would be in service' remove gamma
	must alpha 'clustershell node beta resume'

	power_off gamma || atf_fail "gamma stays on"
	knows node.gamma.fence=manual
	refused 'never confirms one.*fence confirm gamma' remove --switched-off gamma
	eventually 60 inside alpha clustershell --yes fence confirm gamma || atf_fail "no confirmation"
	ends 0 'an operator has confirmed.*keeps its secrets: /etc/cluster/key' remove gamma
	gone gamma
	writes alpha beta

	# The machine returns.  With another cluster's key it is not ours.
	boot gamma
	must gamma 'cp /etc/cluster/key /run/key && echo other >/etc/cluster/key'
	ends 0 'No machine is erased, since gamma has another key' remove gamma
	# Its file makes it a former beta, or another cluster's.  Our beta was not named.
	echo gamma >old.name
	must gamma "cp /run/key /etc/cluster/key && cp $CONF /run/file"
	for edit in 's/id: 2/id: 7/' 's/^cluster: demo/cluster: other/'; do
		must gamma "sed '$edit; s/10.0.0.3/10.0.0.8/; s/10.0.0.2/10.0.0.3/' /run/file >$CONF"
		refused "old is another node .*not this cluster's beta" remove old
	done
	must gamma "cp /run/file $CONF &&
	    echo kept | tee /etc/cluster/other.yaml >/var/lib/clusterd/witness.other"
	must gamma 'touch /run/clusterd/alerts'
	ends 0 'Erasing' remove gamma
	must gamma 'test ! -e /run/clusterd/alerts && rm /etc/cluster/other.yaml /var/lib/clusterd/witness.other'
	erased gamma

	# The pair has quorum only together.
	hold beta
	ends 1 'programs on beta use its volumes: sleep' remove beta
	knows node.beta.state=up
	knows node.beta.votes=1
	release beta
	must beta 'echo unsynced >/srv/data/last'
	ends 0 'beta is removed' remove beta
	gone beta
	erased beta
	must alpha 'grep unsynced /srv/data/last'
	writes alpha
}
shrunk_cleanup() { clear_away; }

# One removal, which is interrupted again and again.
atf_test_case resumed cleanup
resumed_head() { needs; }
resumed_body() {
	hosts alpha beta gamma
	ends 0 'quorum yes' create alpha beta gamma
	power_switch alpha beta gamma
	ends 107 'A pair needs.*does not set two_node: W076.*delay' plan gamma
	change '/switch-alpha:/,/options/s/options: {/&delay: 5, /'

	echo 'gamma retire' >breaks
	ends 1 'two_node: false -> true.*gamma is still a node.*without that vote: 0' remove gamma
	knows node.gamma.votes=0
	knows quorum.expected=2
	echo 'gamma retire after' >breaks
	ends 1 'type "clustershell cluster remove gamma"' remove gamma
	rm breaks
	knows node.gamma.incarnation=

	# A clean stop is no proof, and the operator's word does not hold for a member.
	# The node runs when the command begins, but no longer when ssh has failed.
	must gamma clusterd
	knows 'node.gamma.incarnation=..*'
	echo 'gamma facts' >breaks
	echo "[ \$1 = gamma ] || exit 0; rm hook
	    nsenter -t $(cat gamma.pid) -m -p pkill -F /run/clusterd/clusterd.pid
	    until clustershell cluster facts --running | grep -qx node.gamma.links_up=0; do sleep 0.1; done" >hook
	refused 'gamma may still run: no fence has proven' remove gamma
	rm breaks
	echo none | tee gamma.name >10.0.0.3.name
	echo "[ \$2 != claim ] || { rm hook; nsenter -t $(cat gamma.pid) -m -n -p -u clusterd
	    until clustershell cluster facts --running | grep node.gamma.incarnation=.; do sleep 0.1; done
	    } >/dev/null 2>&1" >hook
	echo >remote
	ends 1 'gamma runs, but' remove --switched-off gamma
	rm gamma.name remote
	echo gamma >10.0.0.3.name

	echo 'gamma erase' >breaks
	ends 1 'may remain: its secrets and state' remove gamma
	rm breaks
	gone gamma
	must gamma "mv $CONF /etc/linked.yaml && ln -s /etc/linked.yaml $CONF"
	ends 0 'stay there with their secrets: /etc/linked.yaml /etc/shared.password' cluster_on beta remove --yes gamma
	erased gamma

	# The pair survives a failure, and the fence proves that beta is off.
	power_off beta || atf_fail "beta stays on"
	writes alpha
	knows node.beta.state=fenced
	ends 0 'a fence device has switched it off.*two_node: true -> false' remove beta
	gone beta
	writes alpha
}
resumed_cleanup() { clear_away; }

atf_test_case devices cleanup
devices_head() { needs sudo; }
devices_body() {
	hosts alpha beta gamma arbiter
	ends 0 'quorum yes' create alpha beta gamma --witness 10.0.0.4
	refused 'no node arbiter' remove arbiter
	new_user gamma arbiter || atf_fail "no user"
	: >no-root
	ends 0 '1 before, 1 after.*Restarting the witness' remove admin@gamma
	rm no-root
	erased gamma
	must arbiter "! grep gamma $CONF"
	power_off beta || atf_fail "beta stays on"
	knows node.beta.fence=manual
	eventually 60 inside alpha clustershell --yes fence confirm beta || atf_fail "no confirmation"
	writes alpha
	refused 'quorum only by the quorum device' remove beta
	boot beta
	writes beta
	ends 0 'A single node has no quorum device.  *Release 10.0.0.4' remove beta
	power_off arbiter || atf_fail "the witness stays on"
	gone beta
	writes alpha
}
devices_cleanup() { clear_away; }

atf_test_case quorum_disk cleanup
quorum_disk_head() { needs; }
quorum_disk_body() {
	hosts alpha beta gamma
	new_disk quorum 2M
	ends 0 'quorum yes' create alpha beta gamma --quorum-disk "$(cat quorum.loop)"
	change 's/{device: {/&votes: 2, /'
	ends 0 'quorum.device.votes: 2 -> 1' remove gamma
	knows quorum.expected=3

	# A command has overridden the file's votes, so the node is still needed.
	must alpha 'clustershell quorum votes beta 3'
	refused 'commands have overridden' remove beta
	must alpha 'clustershell quorum reset'
	echo "[ \$2 != claim ] || { rm hook; clustershell quorum votes beta 3 >&2; }" >hook
	ends 1 'beta is not stopped.*quorum is lost' remove beta
	must alpha 'clustershell wait quorum && clustershell quorum reset'
	ends 0 'beta is removed' remove beta
	erased beta
	writes alpha
}
quorum_disk_cleanup() { clear_away; }

# The way of a new administrator, by the commands of the manuals.
atf_test_case walk cleanup
walk_head() { needs; }
walk_body() {
	hosts alpha beta gamma delta arbiter
	echo >remote # so that each daemon starts among its host's processes
	ends 0 'quorum yes' cluster_on alpha create --yes demo /run/disk alpha beta --witness 10.0.0.5
	writes alpha beta
	for node in gamma delta; do
		ends 0 'quorum yes' cluster_on alpha add --yes $node
		writes $node
	done
	# The first nodes go, so no later step can rely on their ids or files.
	for node in alpha beta; do
		ends 0 'quorum yes' cluster_on delta remove --yes $node
		erased $node
	done
	writes gamma delta
	must gamma 'clustershell health | grep -v FENCE_NONE | { ! grep "[A-Z]_[A-Z]"; }'

	# "Take a cluster apart", without systemd.
	must gamma 'clustershell --yes cluster stop'
	for host in gamma delta; do
		eventually 120 inside $host '! grep -sx clusterd /proc/[0-9]*/comm' || atf_fail "$host runs"
		must $host 'umount /srv/data && mount.clusterd -u && rm -rf /etc/cluster/* /var/lib/clusterd'
	done
	must arbiter 'kill $(cat /run/clusterd/witness.pid)'
	eventually 120 inside arbiter '! grep -sx clusterd /proc/[0-9]*/comm' || atf_fail "the witness runs"
	must arbiter 'rm -rf /etc/cluster/* /var/lib/clusterd'

	ends 0 'quorum yes' cluster_on gamma create --yes --keep-volume --others-off --no-reservations \
	    demo /run/disk gamma delta --witness 10.0.0.5
	writes delta
	atf_check -o inline:'alpha beta gamma delta gamma delta delta\n' \
	    nsenter -t "$(cat gamma.pid)" -m -p xargs -a /srv/data/log
}
walk_cleanup() { clear_away; }

# sweep HOW: each run is interrupted one step later than the run before it.  The
# steps before the claims change nothing, but a kill there leaves the lock behind.
sweep() {
	hosts alpha beta gamma arbiter
	ends 0 'quorum yes' create alpha beta gamma --witness 10.0.0.4
	echo >remote
	: >steps.log
	points='alpha:claim gamma:claim arbiter:claim alpha:reload gamma:retire alpha:reload
	    gamma:erase arbiter:put arbiter:start alpha:witnessed'
	[ "$1" != kill ] || points="gamma:identify $points"
	for point in $points; do
		echo "${point%:*} ${point#*:}${1:+ $1}" | tee breaks
		! remove gamma || atf_fail "not interrupted: $point"
		writes alpha beta
	done
	rm breaks
	ends 0 'gamma is removed' remove gamma
	gone gamma
	erased gamma
	must arbiter "! grep gamma $CONF"
	# A new step needs a point.
	# shellcheck disable=SC2086 # a list
	printf '%s\n' $points | tr : ' ' >swept
	atf_check -s exit:1 grep -vE -f swept -e ' (hold|facts|identify|survey)$' steps.log
}

for how in before after kill; do
	atf_test_case sweep_$how cleanup
	eval "sweep_${how}_head() { needs; }
	    sweep_${how}_body() { sweep '${how#before}'; }
	    sweep_${how}_cleanup() { clear_away; }"
done

atf_init_test_cases() {
	for name in shrunk resumed devices quorum_disk walk sweep_before sweep_after sweep_kill; do
		atf_add_test_case $name
	done
}
