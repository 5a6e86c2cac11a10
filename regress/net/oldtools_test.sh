#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that what people and programs have from the first version goes on:
# its shell with our daemon and ours with its, with every command, field and
# exit code; programs that were compiled and linked then, with our library and
# our daemon; options, configurations, key files, quorum disks and witnesses.

SRC=@SRC@
O=@O@
. $SRC/regress/net/labs.sh
. $SRC/regress/net/old.sh

head() { needs 480 cc losetup pgrep; }

# shell WHICH NODE COMMAND [OPTION...]: that version's shell there.
shell() {
	w=$1 n=$2 c=$3
	shift 3
	lab sh $n -- $(of $w)/bin/clustershell "$@" -c "$c"
}

# client: a program of then.  What may register as a mount is called so.
client() {
	atf_check cc -D_GNU_SOURCE -I$OLDSRC/clusterd -o mount.gfs \
	    $SRC/regress/net/old_client.c $OLD/lib/libclusterd.so.0
}

# uses NODE WHICH: it runs there with that library, and stays.
uses() {
	lab sh $1 -- env LD_LIBRARY_PATH=$(of $2)/lib $PWD/mount.gfs \
	    /run/clusterd/control.sock >uses.$1 2>&1 &
	eventually 60 grep -q . uses.$1
	atf_check -o inline:'everything works\n' cat uses.$1
}

questions="status; nodes; node beta; links; timers; quorum; quorum options; key;
    key status; groups; channels; levels; barriers; kv; kv old/; ports;
    lockspaces; locks; locks old; fence; fs; events; events 5; log 5"

# fields SHELL NODE: every field of every answer, with its type.  What is null
# may be anything.
fields() {
	shell $1 $2 "$questions" --json >answer ||
	    atf_fail "the $1 shell fails on $2: $(tail -n 1 answer)"
	jq -r '.command as $c | paths(type != "null") as $p |
	    [$c, ($p[] | numbers = "."), (getpath($p) | type)] |
	    join(" ")' answer | sort -u
}

atf_test_case shells cleanup
shells_head() { head; }
shells_body() {
	old
	client
	up o-shells -n 3 --no-fs --no-start
	version alpha old
	version beta new
	version gamma new
	for n in alpha beta gamma; do
		lab boot $n
	done
	quorate
	# Each node has one of each thing; and one was lost, with things.
	uses gamma new
	uses alpha old
	uses beta new
	lab kill gamma
	says alpha "fence: gamma is done"
	fields old alpha >was
	[ $(wc -l <was) -gt 200 ] || atf_fail "hardly any field: $(cat was)"
	for pair in old:beta new:beta new:alpha; do
		fields ${pair%:*} ${pair#*:} >is
		comm -23 was is >gone
		[ ! -s gone ] || atf_fail "fields of the first version that the \
${pair%:*} shell does not show on ${pair#*:}: $(cat gone)"
	done
	# Exit codes.
	while read -r code c; do
		for w in old new; do
			for n in alpha beta; do
				shell $w $n "$c" >answer 2>&1
				ex=$?
				[ $ex = $code ] || atf_fail \
				    "$c: the $w shell exits with $ex on $n: $(cat answer)"
			done
		done
	done <<-EOF
	0 wait quorum 5
	0 version
	0 help nodes
	64 dance
	105 node omega
	107 fence beta
	EOF
}
shells_cleanup() { cleanup; }

# insist SHELL NODE COMMAND: as long as the answer is "try again".
insist() {
	end=$(($(date +%s) + 30))
	until shell $1 $2 "$3" >answer 2>&1; do
		ex=$?
		[ $ex -eq 75 ] && [ $(date +%s) -le $end ] ||
		    atf_fail "$3 on $2: status $ex: $(cat answer)"
		sleep 0.05
	done
}

atf_test_case orders cleanup
orders_head() { head; }
orders_body() {
	old
	up o-orders -n 3 --no-fs --no-start
	version alpha old
	version beta new
	version gamma old
	for n in alpha beta gamma; do
		lab boot $n
	done
	quorate
	for n in alpha beta gamma; do
		is $n '.votes == 3'
	done
	for pair in old:beta new:alpha new:beta; do
		n=${pair#*:}
		b=$(of ${pair%:*})/bin/clusterbench
		s=/run/clusterd/control.sock
		atf_check -o match:'"n": *5' $L sh $n -- $b -jS -g g -i 1 \
		    -l 64 -m 1 -n 5 -s $s latency
		atf_check -o match:'own' $L sh $n -- $b --json --safe -x -d 1 \
		    -g g -l 64 -m 1 -s $s \
		    -t $((($(date +%s) + 2) * 1000000)) flood
		atf_check -o match:connected $L sh $n -- $b -d 1 -s $s watch
	done
	insist old beta 'quorum expected 5'
	is alpha '.expected == 5'
	insist new alpha 'quorum set last_man_standing true'
	insist new alpha 'quorum reset'
	is beta '.expected == 3'
	# A key file that the old version wrote while the key was changed.
	insist new alpha 'key add'
	insist old beta 'key use'
	atf_check -o ignore $L sh gamma -- $OLD/bin/clustershell --yes \
	    -c 'node gamma leave'
	eventually 20 sh -c "! $L sh gamma -- pgrep -x clusterd" ||
	    atf_fail "gamma does not end"
	version gamma new
	lab boot gamma
	for n in alpha beta gamma; do
		is $n '.votes == 3'
	done
	insist old alpha 'key drop'
	atf_check -s exit:1 grep -hE 'malformed|assert' $D/*/log
}
orders_cleanup() { cleanup; }

all='.quorate and .votes == 3 and .device_voting'
one='.quorate and .votes == 2 and .device_voting'

# voted: alpha and beta, of two versions, go on alone with the device's vote.
voted() {
	for n in alpha beta; do
		is $n "$all"
	done
	lab kill alpha
	is beta "$one"
	lab start alpha
	for n in alpha beta; do
		is $n "$all"
	done
	lab kill beta
	is alpha "$one"
}

atf_test_case quorum_disk cleanup
quorum_disk_head() { head; }
quorum_disk_body() {
	old
	truncate -s 1M disk.img
	demo 2 "wait_for_all: false, device: {path: $PWD/disk.img, timeout: 1s}"
	atf_check -e ignore -o ignore $OLD/sbin/clusterd -q init -f cluster.yaml
	up o-disk -n 2 -f cluster.yaml --no-fs --no-start
	version alpha old
	version beta new
	lab boot alpha
	lab boot beta
	voted
	# The last one comes back as ours, with what it and the disk remember.
	lab kill alpha
	version alpha new
	lab start alpha
	is alpha "$one"
	lab start beta
	for n in alpha beta; do
		is $n "$all"
	done
	for w in old new; do
		atf_check -e ignore -o match:"1 +alpha +[0-9]+ +[1-9]" \
		    -o match:"2 +beta +[0-9]+ +[1-9]" \
		    $(of $w)/sbin/clusterd -q show -f cluster.yaml
	done
}
quorum_disk_cleanup() { cleanup; }

atf_test_case witness cleanup
witness_head() { head; }
witness_body() {
	old
	demo 2 "wait_for_all: false, device: {witness: 10.99.2.254, timeout: 1s}"
	up o-witness -n 2 --links 3 -f cluster.yaml --no-fs --no-start
	mkdir -p $D/witness
	version witness old
	version alpha old
	version beta new
	lab witness start
	lab boot alpha
	lab boot beta
	voted
	# Ours goes on with the file of the old one, and knows who may.
	lab witness kill
	version witness new
	lab witness start
	is alpha "$one"
	lab kill alpha
	lab start beta
	is beta '(.quorate | not) and (.device_why | contains("votes for other nodes"))'
	lab start alpha
	for n in alpha beta; do
		is $n "$all"
	done
}
witness_cleanup() { cleanup; }

# taken PROGRAM ARGUMENT...: by both versions, with the same status.
taken() {
	p=$1
	shift
	for w in old new; do
		timeout 20 $(of $w)/$p "$@" >said.$w 2>&1
		echo $? >status.$w
	done
	cmp -s status.old status.new || atf_fail \
	    "$p $*: status $(cat status.new), not $(cat status.old): $(cat said.new)"
}

atf_test_case options
options_head() { head; }
options_body() {
	old
	# Whatever was a configuration is one, and means the same.
	for f in $OLDSRC/regress/conf/*.yaml $OLDSRC/conf/*.yaml; do
		$OLD/sbin/clusterd -n -v -f $f >was 2>/dev/null || continue
		$O/sbin/clusterd -n -v -f $f >is 2>&1 ||
		    atf_fail "no configuration any more: $f: $(cat is)"
		sort -o was was
		sort is | comm -23 was - >gone
		[ ! -s gone ] || atf_fail "$f means something else: $(cat gone)"
	done
	[ -s was ] || atf_fail "no configuration was compared"
	demo 2 "{}"
	taken sbin/clusterd -n -v -d -f cluster.yaml -k key -N alpha -P pid \
	    -R run -S state -u _clusterd
	taken sbin/clusterd -n -w -v -d -f cluster.yaml -k key -P pid -R run \
	    -S state -u _clusterd
	taken sbin/clusterd -q show -f cluster.yaml
	taken sbin/clusterd -Z
	s=$PWD/none
	taken bin/clustershell -s $s --json --yes --keep-going -c status
	taken bin/clustershell -s $s -f /dev/null
	truncate -s 64M volume
	mkfs.gfs2 -O -q -p lock_nolock -J 8 volume >/dev/null ||
	    atf_fail "no volume"
	mkdir dir
	for o in ro noatime lockproto=lock_nolock locktable=a:b \
	    user=nobody commit=5 foreground nosuid nodev noexec suid dev exec \
	    nodiratime rw defaults noauto nofail _netdev x-systemd.automount; do
		taken sbin/mount.gfs -f -n -s -v -o $o $PWD/volume $PWD/dir
		[ $(cat status.new) = 0 ] || atf_fail "$o: $(cat said.new)"
	done
	taken sbin/mount.gfs -f -o lockproto=lock_dlm,locktable=a:b,socket=$s \
	    $PWD/volume $PWD/dir
	# What was exported is, also for those who look it up when they run.
	for l in libclusterd.so.0 libgfs.so.0; do
		for w in old new; do
			nm -D --defined-only $(of $w)/lib/$l | awk '{ print $3 }' |
			    sort >names.$w
		done
		[ -s names.old ] || atf_fail "$l exported nothing"
		atf_check -o empty comm -23 names.old names.new
	done
}

atf_init_test_cases() {
	atf_add_test_case shells
	atf_add_test_case orders
	atf_add_test_case quorum_disk
	atf_add_test_case witness
	atf_add_test_case options
}
