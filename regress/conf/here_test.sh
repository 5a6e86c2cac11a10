#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the warnings of clusterd -n about the agents and secrets of the local
# machine, that they do not reject the file, and that the manuals' examples are
# valid.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"

# agent NAME STATUS: creates an agent that only prints its metadata.
agent() {
	cat >"$1" <<EOF
#!/bin/sh
read -r action
[ "\$action" = action=metadata ] || { echo "\$action" >>$PWD/asked; exit 1; }
cat <<XML
<resource-agent name="${1##*/}"><parameters>
<parameter name="ip" required="1"><content type="string"/></parameter>
<parameter name="login" deprecated="1"><content type="string"/></parameter>
<parameter name="username" obsoletes="login"><content type="string"/></parameter>
<parameter name="password" required="1"><content type="string"/></parameter>
<parameter name="plug" required="1"><content type="string"/></parameter>
<parameter name="delay"><content type="second" default="0"/></parameter>
<parameter name="ipport"><content type="integer"/></parameter>
<parameter name="lanplus"><content type="boolean"/></parameter>
<parameter name="port_as_ip"><content type="boolean"/></parameter>
<parameter name="mode"><content type="select"><option value="cold"/></content>
</parameter></parameters><actions><action name="off"/>$2</actions></resource-agent>
XML
EOF
	chmod 755 "$1"
}

atf_test_case machine
machine_head() { atf_set require.user root; }
machine_body() {
	agent fence_mock '<action name="status"/>'
	agent fence_loose '<action name="status"/>'
	chmod 775 fence_loose
	agent fence_word
	sed -i 's/<parameter.*required="1".*//' fence_word
	printf '#!/bin/sh\ntouch %s/switched\n' "$PWD" >switch
	chmod 755 switch
	echo hush | tee secret >open
	chmod 600 secret
	chmod 644 open
	chmod 755 .
	truncate -s 1M disk
	sed "s,@D@,$PWD,g" $SRC/regress/conf/here/cluster.yaml >cluster.yaml
	atf_check -s exit:0 -e save:said $O/sbin/clusterd -n -f cluster.yaml
	# Drop the quoted source lines, whose width depends on the directory.
	sed -n "s,$PWD,@D@,g; s/^cluster.yaml:\([0-9]*\):[0-9]*:/\1:/; /^[0-9 ]* |/!p" \
	    said >messages
	diff -u $SRC/regress/conf/here/cluster.err messages ||
	    atf_fail "the messages differ"
	[ ! -e switched ] || atf_fail "a program that is no fence agent was run"
	[ ! -e asked ] || atf_fail "an agent was told to do something"
}

atf_test_case witness
witness_head() { atf_set descr "a witness does not fence, so it needs no agents"; }
witness_body() {
	cat >cluster.yaml <<-EOF
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [10.0.0.1]}
	  beta:  {id: 2, links: [10.0.0.2]}
	quorum: {device: {witness: 10.0.0.9}}
	fencing:
	  devices: {gone: {agent: fence_absent, targets: {alpha: {}, beta: {}}}}
	  levels: {alpha: [[gone]], beta: [[gone]]}
	EOF
	atf_check -e match:W065 $O/sbin/clusterd -n -f cluster.yaml
	atf_check -e not-match:W065 $O/sbin/clusterd -wn -f cluster.yaml
}

atf_test_case virtual
virtual_head() {
	atf_set require.user root
	atf_set require.progs unshare
	atf_set descr "a virtual machine gets a warning about pauses"
}
virtual_body() {
	require_host
	cat >cluster.yaml <<-EOF
	cluster: demo
	nodes: {alpha: {id: 1, links: [127.0.0.1]}}
	fencing: manual
	EOF
	echo 'flags : fpu hypervisor' >guest
	echo 'flags : fpu' >metal
	cat >on <<-EOF
	#!/bin/sh
	mount --bind \$1 /proc/cpuinfo
	[ ! -d /sys/class/dmi/id ] || mount -t tmpfs none /sys/class/dmi/id
	exec $O/sbin/clusterd -n -f cluster.yaml
	EOF
	atf_check -e match:'W103: this machine is virtual: .* 700 ms, ' \
	    -e match:'detect: wan' unshare -m sh on guest
	atf_check -e not-match:W103 unshare -m sh on metal
	echo 'membership: {detect: wan}' >>cluster.yaml
	atf_check -e not-match:W103 unshare -m sh on guest
}

atf_test_case volume
volume_head() {
	atf_set descr "a disk's name that can change at a boot gets a warning"
}
volume_body() {
	for device in sdb vdc1 nvme0n1 dm-3 mapper/data disk/by-id/wwn-0x1; do
		cat >cluster.yaml <<-EOF
		cluster: demo
		nodes: {alpha: {id: 1, links: [127.0.0.1]}}
		fencing: manual
		filesystems: {data: {device: /dev/$device, mount: /srv/data}}
		EOF
		case $device in
		*/*) want=not-match:W107 ;;
		*) want="match:W107: /dev/$device can be another disk" ;;
		esac
		atf_check -e "$want" $O/sbin/clusterd -n -f cluster.yaml
	done
}

atf_test_case watchdog
watchdog_head() {
	atf_set descr "the timeouts and the faults of a watchdog are reported"
}
watchdog_body() {
	. $SRC/regress/rig/net/machine.sh
	machine
	cat >cluster.yaml <<-EOF
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [127.0.0.1]}
	  beta:  {id: 2, links: [127.0.0.2]}
	  gamma: {id: 3, links: [127.0.0.3]}
	fencing:
	  devices:
	    dog: {driver: watchdog, targets: {alpha: {}}}
	    slow: {driver: watchdog, path: /dev/watchdog1, timeout: 30s,
	      targets: {beta: {}, gamma: {}}}
	  levels: {alpha: [[dog]], beta: [[slow]], gamma: [[slow]]}
	EOF
	set -- $O/regress/rig/net/clusterd_mock -n -f cluster.yaml
	atf_check -e not-match:'E058|W083' \
	    -e match:'^device dog: .* mounts after 5 s, .* reset after 10 s; .* go on after 34 s$' \
	    -e match:'^device slow: .* mounts after 15 s, .* reset after 30 s; .* go on after 100 s$' \
	    "$@"
	echo 1 >$WATCHDOG_SYSFS/nowayout
	atf_check -e not-match:E058 -e match:nowayout=0 \
	    -e match:':8:[0-9]+: warning W083: /dev/watchdog cannot be disarmed: .* reset 10 s after' \
	    "$@"
	echo 'flags : fpu hypervisor' >machine/proc/cpuinfo
	atf_check -s not-exit:0 -e not-match:W083 -e match:fence_virsh \
	    -e match:':8:[0-9]+: error E058: this may be a virtual machine' "$@"
	# The file may be checked on a machine that is not a node.
	sed -i 's/127\.0\.0\./203.0.113./' cluster.yaml
	atf_check -e not-match:'E058|W083' -e match:'^device dog: ' "$@"
	atf_check_equal 0 "$(calls open)"
}

# example PAGE: the configuration below EXAMPLES there.
example() {
	sed -n '/^\.Sh EXAMPLES/,/^\.Ed/p' "$SRC/man/$1" |
	    sed '1,/^\.Bd/d; /^\.Ed/d'
}

atf_test_case manuals
manuals_head() { atf_set descr "the examples of the manuals cause no warning"; }
manuals_body() {
	example cluster.yaml.5 >page.yaml
	{
		sed -n '/^cluster:/p; /^nodes:/,/^  beta:/p' page.yaml
		example clusterd-fencing.7
	} >fencing.yaml
	for f in page.yaml fencing.yaml; do
		grep -q '^fencing:' $f || atf_fail "$f has no fencing"
		atf_check $O/regress/conf/confcheck $f
	done
}

atf_test_case mount_options
mount_options_body() {
	cat >cluster.yaml <<-EOF
	cluster: demo
	nodes: {alpha: {id: 1, links: [10.0.0.1]}}
	fencing: manual
	filesystems: {data: {device: /dev/vg/data, mount: /srv/data, options: noatme}}
	EOF
	atf_check -o ignore -e match:'W108: .*noatme' $O/sbin/clusterd -n -f cluster.yaml
}

# judges PROGRAM USER [PATTERN]: without a pattern, the program is trusted.
judges() {
	for key in check ready; do
		cat >cluster.yaml <<-EOF
		cluster: demo
		nodes: {alpha: {id: 1, links: [10.0.0.1]}}
		fencing: manual
		services: {db: {unit: db, $key: [$PWD/$1], check_user: $2}}
		EOF
		want=not-match:W125
		[ $# -eq 2 ] || want="match:W125: this machine does not run .*/$3"
		atf_check -o ignore -e "$want" $O/sbin/clusterd -n -f cluster.yaml
	done
}

atf_test_case alerts
alerts_head() {
	atf_set require.user root
	atf_set descr "a missing sendmail or program of alerts gets a warning"
}
alerts_body() {
	printf '%s\n' 'cluster: demo' 'nodes: {alpha: {id: 1, links: [10.0.0.1]}}' \
	    'fencing: manual' "alerts: {run: [$PWD/page]}" >cluster.yaml
	atf_check -o ignore -e match:'W128: .*page: No such file' $O/sbin/clusterd -n -f cluster.yaml
	install -m 755 /dev/null page
	atf_check -o ignore -e not-match:W128 $O/sbin/clusterd -n -f cluster.yaml
	sed -i 's/^alerts:.*/alerts: {mail: root}/' cluster.yaml
	want=match:'W127: .*sendmail: No such file'
	[ ! -e /usr/sbin/sendmail ] || want=not-match:W127
	atf_check -o ignore -e "$want" $O/sbin/clusterd -n -f cluster.yaml
}

atf_test_case programs
programs_head() {
	atf_set require.user root
	atf_set descr "a service's program that another user can change gets a warning"
}
programs_body() {
	chmod 755 .
	install -d -m 755 own own/sub
	install -d -m 755 -o nobody theirs
	install -d -m 775 shared
	install -d -m 1777 sticky
	install -d -m 755 sticky/sub
	for dir in own theirs shared sticky sticky/sub; do
		install -m 755 /bin/true $dir/good
	done
	install -m 755 -o nobody /bin/true own/given
	install -m 757 /bin/true own/loose
	ln -s ../good own/sub/link
	ln -s ../theirs/good own/outward
	ln -s "$PWD/own/good" theirs/inward
	ln -s "$PWD/theirs/inward" own/detour
	ln -s own/sub short
	ln -s ../own/good sticky/planted
	chown -h nobody sticky/planted
	for program in own/good own/sub/link short/../good sticky/sub/good; do
		judges $program root
	done
	judges own/given root 'own/given belongs to user 65534'
	judges own/loose root 'own/loose is writable by others .mode 757'
	judges shared/good root 'shared is writable by others'
	judges sticky/good root 'good is in a directory that all users can write to'
	judges sticky/planted root 'planted belongs to user'
	for program in theirs/good own/outward theirs/inward own/detour; do
		judges $program root 'theirs belongs to user'
		judges $program nobody
	done
	judges theirs/removed root 'theirs belongs to user'
	judges own/given nobody
	judges own/given daemon 'own/given belongs to user'
	judges own/loose nobody 'own/loose is writable'
	atf_check -o ignore -e not-match:W133 $O/sbin/clusterd -n -f cluster.yaml
	sed -i s/nobody/nosuchuser/ cluster.yaml
	atf_check -o ignore -e match:'W133: .*no user nosuchuser' $O/sbin/clusterd -n -f cluster.yaml
}

# check_roles PROGRAM CODE...: the findings for the program as an agent, a
# provider, a check and a mailer; "-" is none.
check_roles() {
	program=$PWD/$1 found=
	shift
	device="{agent: $program, targets: {alpha: {}}}"
	for keys in "{devices: {sw: $device}, levels: {alpha: [[sw]]}}" \
	    "manual\nmembership: {provider: {run: [$program]}}" \
	    "manual\nservices: {db: {unit: db, check: [$program]}}" \
	    "manual\nalerts: {run: [$program]}"; do
		printf '%b\n' 'cluster: demo' "fencing: $keys" \
		    'nodes: {alpha: {id: 1, links: [10.0.0.1]}}' >cluster.yaml
		found="$found $($O/sbin/clusterd -n -f cluster.yaml 2>&1 |
		    grep -owE 'E[0-9]{3}|W(045|065|082|125|128)' || echo -)"
	done
	atf_check_equal "$program $*" "$program$found"
}

atf_test_case roles
roles_head() {
	atf_set require.user root
	atf_set descr "one rule judges a program in each role; agents still run"
}
roles_body() {
	for folder in good group owned sticky; do
		mkdir -m 755 $folder
		agent $folder/fence_run '<action name="status"/>'
		sed -i "/required=/d; 1a touch $PWD/ran" $folder/fence_run
		ln -s ../good/fence_run $folder/fence_link
	done
	chmod 2775 group && chown nobody owned && chmod 1777 sticky ||
	    atf_fail "no folders"
	check_roles good/fence_link - - - -
	check_roles group/fence_run E081 W082 W125 W128
	for path in owned/fence_run owned/fence_link group/fence_link \
	    sticky/fence_run sticky/fence_link; do
		rm ran
		check_roles $path W082 W082 W125 W128
		atf_check test -e ran
	done
}

atf_init_test_cases() {
	atf_add_test_case roles
	atf_add_test_case alerts
	atf_add_test_case programs
	atf_add_test_case mount_options
	atf_add_test_case machine
	atf_add_test_case witness
	atf_add_test_case virtual
	atf_add_test_case volume
	atf_add_test_case watchdog
	atf_add_test_case manuals
}
