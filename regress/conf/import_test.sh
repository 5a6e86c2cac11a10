#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that corosync and cman configurations are converted to valid ones, that
# settings without an equivalent are listed, that no secret is shown, and that
# `config new` prompts, writes, and never overwrites.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"
CS=$O/bin/clustershell

# there COMMAND...: without a network, with the hosts of the examples.
there() { $SRC/regress/conf/import.sh "$@"; }

atf_test_case examples
examples_head() {
	atf_set descr "the results match; make conf-golden regenerates them"
	atf_set require.user root
}
examples_body() {
	require_host
	for f in $SRC/regress/conf/import/*.conf; do
		name=$(basename $f .conf)
		there $CS config import $f >$name.yaml 2>$name.err
		rc=$?
		atf_check -o save:diff cat $SRC/regress/conf/import/$name.yaml
		diff -u diff $name.yaml || atf_fail "$name has another result"
		grep -q Geheim $name.yaml $name.err && atf_fail "$name: a secret is shown"
		there $O/sbin/clusterd -n -f $name.yaml 2>$name.found
		found=$?
		# Only a result with an unfilled placeholder is rejected, and
		# import warns of it.
		[ $rc = 0 ] && [ $found = 0 ] && continue
		grep 'until then clusterd refuses it' $name.err && [ $rc = 1 ] && [ $found = 65 ] && continue
		cat $name.found
		atf_fail "$name: import ends with $rc, clusterd -n with $found"
	done
}

atf_test_case secrets
secrets_head() { atf_set require.user root; }
secrets_body() {
	require_host
	mkdir -p etc/cluster
	touch etc/hosts etc/nsswitch.conf
	atf_check -o match:'password: .file: /etc/cluster/secrets/node01.password' -e match:'to do' \
	    unshare --mount sh -c "mount --bind $PWD/etc /etc &&
	    exec $SRC/regress/conf/import.sh $CS config import $SRC/regress/conf/import/cman-vmware.conf --secrets"
	atf_check -o inline:'Geheim "2"' cat etc/cluster/secrets/node02.password
	atf_check -o inline:'700 600\n' sh -c 'echo $(stat -c %a etc/cluster/secrets etc/cluster/secrets/node01.password)'
}

# refused TEXT MESSAGE: importing a file with TEXT fails with MESSAGE.
refused() {
	printf "$1" >file
	atf_check -s exit:65 -e match:"$2" $SRC/regress/conf/import.sh $CS config import file
}

atf_test_case others
others_head() { atf_set require.user root; }
others_body() {
	require_host
	atf_check -s exit:66 -e match:'none.conf: No such file' $CS config import none.conf
	refused 'totem {\n version: 2\n' 'line 1: the section that begins here has no }'
	refused 'totem {\n version 2\n}\n' 'line 2: neither'
	refused 'totem {\n version: 2\n}\n' 'it names no nodes'
	refused 'cluster: a\nnodes: {}\n' 'it is a cluster.yaml already'
	refused '<cib/>' 'pacemaker'
	refused '<cluster name="a">\n<a b="Geheim & co"/>' 'line 2: not well-formed'
	refused '<!DOCTYPE cluster [<!ENTITY a "b">]><cluster name="&a;"/>' 'declares entities'
	# Line ends and encodings of other systems.
	printf 'totem {\ncluster_name: x\n}\nnodelist {\nnode {\nring0_addr: 10.0.0.1\nname: a\n}\n}\n' >file
	$CS config import file >right 2>/dev/null
	sed 's/$/\r/' file >crlf
	{ printf '\357\273\277'; cat file; } >mark
	iconv -t UTF-16 file >utf16
	for f in crlf mark utf16; do
		atf_check -o file:right -e ignore $CS config import $f
	done
}

atf_test_case parts
parts_head() { atf_set descr "an incomplete fence method is omitted, and a name cannot form a path"; }
parts_body() {
	plug=01234567-0123-0123-0123-0123456789ab
	cat >file <<-EOF
	<cluster name="parts"><fence_daemon><clean_start/></fence_daemon><quorumd device="/dev/q"/>
	<clusternodes><clusternode name="10.0.0.1" nodeid="1"><fence>
	<method name="1"><device name="rack/../../a" port="1"/><device name="b" port="1"/></method>
	<method name="2"><device name="rack/../../a" port="2"/></method></fence></clusternode>
	<clusternode name="10.0.0.2" nodeid="2"><fence>
	<method name="1"><device name="rack/../../a" port="$plug"/></method></fence></clusternode>
	<clusternode name="10.0.0.3" nodeid="3"><fence>
	<method name="1"><device name="rack/../../a" port="3"/></method></fence></clusternode></clusternodes>
	<fencedevices><fencedevice name="rack/../../a" agent="fence_apc" passwd="Geheim"/></fencedevices></cluster>
	EOF
	atf_check -s exit:1 -o save:made -e match:'until then clusterd refuses it' $CS config import file
	atf_check -o match:'line 3: node node1: this method is left out.*no fencedevice has this name' \
	    -o match:'line 6: node node2: this method is left out.*plug is too long' \
	    -o match:'node node2 has no fence device' \
	    -o match:'device: .path: /dev/q, votes: 2}' \
	    -o match:'file: /etc/cluster/secrets/rack-------a.password}' \
	    -o not-match:'secrets/rack/' -o not-match:Geheim -o not-match:$plug cat made
	atf_check -o match:'^    node1: ..[a-z0-9-]*..$' cat made
}

# imports STATUS NODES TOTEM [QUORUM]: imports a corosync.conf with the nodes
# both-1 and so on, and these ";"-separated keys, into "made".  clusterd -n must
# agree with STATUS.
imports() {
	{
		echo "totem {;cluster_name: demo;$3;};quorum {;${4-};};nodelist {"
		for i in $(seq $2); do
			echo "node {;nodeid: $i;ring0_addr: both-$i;}"
		done
		echo "}"
	} | tr ';' '\n' >file
	atf_check -s exit:$1 -o save:made -e ignore \
	    $SRC/regress/conf/import.sh $CS config import file
	atf_check -s exit:$(($1 * 65)) -e ignore $O/sbin/clusterd -n -f made
}

has() { atf_check -o match:"$1" cat made; }

atf_test_case meaning
meaning_head() {
	atf_set descr "corosync's defaults are kept or listed, and the exit status agrees with clusterd"
	atf_set require.user root
}
meaning_body() {
	require_host
	imports 0 3 ''
	has 'failure_timeout: 3650ms'
	has 'links: ..?fd00::1'
	has 'check that the IPv6 addresses'
	has 'wait_for_all defaults to on'
	atf_check -o not-match:'pacemaker does the fencing' cat made
	imports 0 3 'token: 1000;token_coefficient: 125;ip_version: ipv4-6'
	has 'failure_timeout: 1125ms'
	has 'links: .10.3.0.1'
	imports 0 2 'token: 300;transport: udpu'
	has 'after 700 ms, not after 300 ms'
	has 'check that the IPv4 addresses'
	imports 0 2 'token: 5s;ip_version: ipv6'
	has 'token is not a number'
	has 'links: ..?fd00::1'
	imports 0 2 'token: 900000'
	has 'failure_timeout: 600s'
	imports 0 1 '' 'device {;net {;host: 10.9.0.9;};}'
	has 'quorum device is left out'
	# The fourth node has no IPv6 address.
	imports 1 4 'ip_version: ipv6'
	has 'address-of-both-4'
	imports 1 4 'ip_version: ipv6-4'
	has 'link 0 is IPv4 on both-4 and IPv6 on both-1'
}

atf_test_case kept
kept_head() { atf_set descr "names that are addresses, and valid ids, are kept"; }
kept_body() {
	echo "totem {;cluster_name: demo;};nodelist {
	    node {;name: 192.0.2.1;ring0_addr: 192.0.2.1;nodeid: 1000;}
	    node {;ring0_addr: 192.0.2.2;nodeid: 65535;};}" | tr ';' '\n' >file
	atf_check -o save:made -e ignore $CS config import file
	has 'node1000: .id: 1000, .*full_name: "?192.0.2.1'
	atf_check -o match:'name: 192.0.2.1$' -o match:'nodeid: 65535$' \
	    -o not-match:'name: 192.0.2.2' $CS config export made
	# A quorum device has room only for small ids.
	echo "quorum {;device {;net {;host: 192.0.2.9;};};}" | tr ';' '\n' >>file
	atf_check -o save:made -e ignore $CS config import file
	has 'renumbered: each needs a unique id from 1 to 255'
	atf_check -e ignore $O/sbin/clusterd -n -f made
}

atf_test_case large
large_head() { atf_set descr "files that would take much time or memory are refused"; }
large_body() {
	echo '<!DOCTYPE cluster [<!ATTLIST a x CDATA "v">]><cluster/>' >file
	atf_check -s exit:65 -e match:'declares attributes' $CS config import file
	{
		echo '<cluster><fencedevices>'
		seq -f '<fencedevice name="d%g"/>' 11000
		echo '</fencedevices></cluster>'
	} >file
	atf_check -s exit:65 -e match:'too many elements' $CS config import file
	echo "<cluster $(seq -f 'a%g=""' 200)/>" >file
	atf_check -s exit:65 -e match:'too many attributes' $CS config import file
	seq -f '%%TAG !%g! a' 60000 >lf
	tr '\n' '\r' <lf >cr
	for f in lf cr; do
		atf_check -s exit:65 -e match:'remove the lines with %TAG' \
		    $O/sbin/clusterd -n -f $f
	done
}

atf_test_case questions
questions_head() {
	atf_set descr "config new at a terminal repeats a question after an invalid answer"
	atf_set require.user root
}
questions_body() {
	require_host
	TERM=dumb there python3 $SRC/regress/rig/net/terminal.py 100 $CS config new $PWD/made >screen 2>&1 <<-'EOF'
	see Name of the cluster
	enter My Cluster
	see begins with a letter
	enter pair
	see Node 1
	enter alpha 10.0.0.300
	see such as: alpha 10.0.0.1
	enter alpha 10.0.0.1 10.1.0.1
	see Node 2
	enter beta 10.0.0.2
	see as many addresses as the first
	enter beta 10.0.0.2 10.1.0.2
	see Node 3
	enter 
	see Quorum disk
	enter /dev/disk/by-id/quorum
	see Recommended for a shared SCSI or NVMe disk: reservation
	see Fence
	enter fence_ipmilan disk
	see the user
	enter admin
	see the password
	enter Geheim
	see switches alpha off
	enter 10.9.0.1
	see switches beta off
	enter 10.9.0.2
	see Shared disk
	enter /dev/disk/by-id/data
	see systemctl enable
	EOF
	[ $? = 0 ] || { cat screen; atf_fail "the session was in vain"; }
	atf_check -s exit:1 grep Geheim screen made/cluster.yaml
	atf_check -o inline:'Geheim' cat made/secrets/fence_ipmilan
	atf_check -o inline:'32 600\n32 600\n' stat -c '%s %a' made/key made/reload.secret
	atf_check -s exit:1 cmp -s made/key made/reload.secret
	atf_check -o file:$SRC/regress/conf/import/new-pair.yaml cat made/cluster.yaml
	atf_check -e not-match:error $O/sbin/clusterd -n -f made/cluster.yaml
	# Existing files are not overwritten.
	cp -r made before
	atf_check -s exit:1 -e match:'already exists' $CS config new $PWD/made
	atf_check diff -r before made
}

atf_test_case script
script_body() {
	printf 'demo\nalpha 10.0.0.1\nbeta 10.0.0.2\ngamma 10.0.0.3\n' >answers
	atf_check -o match:'clusterd -n' $CS -c "config new made" <answers
	atf_check -o inline:'cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta: {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
membership: {failure_timeout: 5s}
fencing: manual
' cat made/cluster.yaml
	rm made/cluster.yaml
	cp made/key key
	printf 'demo\nalpha 10.0.0.1\nalpha 10.0.0.2\n' >answers
	atf_check -s exit:65 -e match:'answer 3: there is a node with this name' $CS config new made <answers
	atf_check -s exit:1 test -e made/cluster.yaml
	printf 'demo\nalpha 10.0.0.1\n' >answers
	atf_check -o ignore $CS config new made <answers
	atf_check cmp key made/key
	printf 'demo\nalpha 10.1\n' >answers
	atf_check -s exit:65 -e match:'answer 2: write its name' $CS config new other <answers
	printf 'demo\nalpha 10.0.0.1\nbeta 10.0.0.1\n' >answers
	atf_check -s exit:65 -e match:'answer 3: another node has' $CS config new other <answers
	printf 'demo\na 10.0.0.1\nb 10.0.0.2\n\n\nfence_apc\n\n\n10.9.0.1\n10.9.0.1\n' >answers
	atf_check -s exit:65 -e match:'answer 10: another node uses this device' $CS config new other <answers
	printf 'demo\nalpha 10.0.0.1\n\n%01100d\nmanual\n' 0 >answers
	atf_check -s exit:65 -e match:'answer 4: it is too long' $CS config new other <answers
	# A failed run can be repeated.
	mkdir other
	ln -s none/key other/key
	printf 'demo\nalpha 10.0.0.1\n\n\nfence_apc\nadmin\nGeheim\n10.9.0.1 010\n' >answers
	atf_check -s exit:1 -e match:'other/key: it already exists' $CS config new other <answers
	rm other/key
	atf_check -o match:'systemctl enable' $CS config new other <answers
	atf_check -o inline:Geheim cat other/secrets/fence_apc
	# Without quotes, other YAML readers take the plug for the number 8.
	atf_check grep -qF '{alpha: {port: "010"}}' other/cluster.yaml
}

atf_test_case storage
storage_head() { atf_set descr "a storage fence needs no answers but the shared disk"; }
storage_body() {
	for agent in fence_scsi fence_mpath; do
		printf 'demo\na 10.0.0.1\nb 10.0.0.2\nc 10.0.0.3\n\n\n%s\n/dev/mapper/data\n' $agent >answers
		atf_check -o match:"^  mkfs.gfs --config $agent/cluster.yaml data\$" \
		    $CS config new $agent <answers
		atf_check -o inline:"      agent: $agent\n" grep agent: $agent/cluster.yaml
		atf_check -o match:'devices: /dev/mapper/data$' -o not-match:' ip:' \
		    -o match:'targets: .a: .., b: .., c: ...$' cat $agent/cluster.yaml
		atf_check -o ignore $CS config export $agent/cluster.yaml
	done
	sed -i 's/fence_mpath/reservation watchdog/' answers
	atf_check -o ignore $CS config new made <answers
	atf_check -o match:'driver: reservation' -o match:'c: ..reservation., .watchdog..' cat made/cluster.yaml
	atf_check -o ignore $CS config export made/cluster.yaml
	# A quorum disk makes the watchdog's least timeout longer.
	sed '6s|^|/dev/quorum|' answers | $CS config new voting >/dev/null
	atf_check -o match:^quorum.device.path= $CS cluster facts voting/cluster.yaml
	sed -i '$d' answers
	atf_check -s exit:65 -e match:'answer 8: .*needs a shared disk' $CS config new other <answers
}

atf_init_test_cases() {
	atf_add_test_case examples
	atf_add_test_case secrets
	atf_add_test_case others
	atf_add_test_case parts
	atf_add_test_case meaning
	atf_add_test_case kept
	atf_add_test_case large
	atf_add_test_case questions
	atf_add_test_case script
	atf_add_test_case storage
}
