#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the interfaces of each earlier release still work: its shell with
# our daemon and ours with its daemon, for every command, field and exit code;
# programs built against it, with our library and daemon; options,
# configurations, key files, quorum disks and witnesses; flags, metrics, installed
# files and make targets.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh
. $SRC/regress/rig/net/old.sh
# cover_agents needs a mount namespace.
case "$case_part $*" in body*' options_'*) isolate_case "$@" ;; esac

head() { needs 480 cc losetup pgrep; }

# shell VERSION NODE COMMAND [OPTION...]: runs that version's shell on NODE.
shell() {
	w=$1 n=$2 c=$3
	shift 3
	lab sh $n -- $(of $w)/bin/clustershell "$@" -c "$c"
}

# client: builds a program against the old release.  It needs the name mount.gfs
# to register as a mount.
client() {
	atf_check cc -D_GNU_SOURCE -I$OLDSRC/clusterd -o mount.gfs \
	    $SRC/regress/rig/net/old_client.c $OLD/lib/libclusterd.so.0
}

# uses NODE VERSION: starts the client on NODE with that version's library.
uses() {
	lab sh $1 -- env LD_LIBRARY_PATH=$(of $2)/lib $PWD/mount.gfs \
	    /run/clusterd/control.sock >uses.$1 2>&1 &
	eventually 60 grep -q . uses.$1 || atf_fail "the program on $1 says nothing"
	atf_check -o inline:'everything works\n' cat uses.$1
}

questions="status; nodes; node beta; links; timers; quorum; quorum options; key;
    key status; groups; channels; levels; barriers; kv; kv old/; ports;
    lockspaces; locks; locks old; fence; fs; events; events 5; log 5"

# fields SHELL NODE: prints every field of every answer with its type.  Null
# fields are omitted.
fields() {
	shell $1 $2 "$questions" --json >answer ||
	    atf_fail "the $1 shell fails on $2: $(tail -n 1 answer)"
	jq -r '.command as $c | paths(type != "null") as $p |
	    [$c, ($p[] | numbers = "."), (getpath($p) | type)] |
	    join(" ")' answer | sort -u
}

shells() {
	old $1
	client
	up o-shells-$1 -n 3 --no-fs --no-start
	version alpha old
	version beta new
	version gamma new
	for n in alpha beta gamma; do
		lab boot $n
	done
	quorate
	# Each node has one object of each kind, and one node is lost with its
	# objects.
	uses gamma new
	uses alpha old
	uses beta new
	lab kill gamma
	says alpha "fence: gamma is (done|fenced)"
	[ $1 = first ] || questions="$questions; why quorum; why node gamma; why fence;
	    explain QUORUM_LOST; fence plan beta; fence history; fence test;
	    config history; config diff; reload --check; @beta quorum"
	fields old alpha >was
	[ $(wc -l <was) -gt 200 ] || atf_fail "hardly any field: $(cat was)"
	for pair in old:beta new:beta new:alpha; do
		fields ${pair%:*} ${pair#*:} >is
		comm -23 was is >gone
		[ ! -s gone ] || atf_fail "fields of the $1 release that the \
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

# insist SHELL NODE COMMAND: retries while the command exits with EX_TEMPFAIL.
insist() {
	end=$(($(date +%s) + 30))
	until shell $1 $2 "$3" >answer 2>&1; do
		ex=$?
		[ $ex -eq 75 ] && [ $(date +%s) -le $end ] ||
		    atf_fail "$3 on $2: status $ex: $(cat answer)"
		sleep 0.05
	done
}

orders() {
	old $1
	up o-orders-$1 -n 3 --no-fs --no-start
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
	# The old version writes a key file in the middle of a key rotation.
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

all='.quorate and .votes == 3 and .device_voting'
one='.quorate and .votes == 2 and .device_voting'

# voted: alpha and beta each keep quorum alone, with the device's vote.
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

quorum_disk() {
	old $1
	truncate -s 1M disk.img
	demo 2 "wait_for_all: false, device: {path: $PWD/disk.img, timeout: 1s}"
	atf_check -e ignore -o ignore $OLD/sbin/clusterd -q init -f cluster.yaml
	up o-disk-$1 -n 2 -f cluster.yaml --no-fs --no-start
	version alpha old
	version beta new
	lab boot alpha
	lab boot beta
	voted
	# The last member returns with this version, using its old state and the
	# disk's.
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

witness() {
	old $1
	demo 2 "wait_for_all: false, device: {witness: 10.99.2.254, timeout: 1s}"
	up o-witness-$1 -n 2 --links 3 -f cluster.yaml --no-fs --no-start
	mkdir -p $D/witness
	version witness old
	version alpha old
	version beta new
	lab witness start
	lab boot alpha
	lab boot beta
	voted
	# Our witness continues with the old one's file, and keeps its vote for
	# the same node.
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

# alone COMMAND...: a mount searches the open files of all processes that it sees.
alone() {
	unshare --pid --fork --mount-proc "$@"
}

# taken PROGRAM ARGUMENT...: both versions exit with the same status.
taken() {
	p=$1
	shift
	for w in old new; do
		alone timeout 20 $(of $w)/$p "$@" >said.$w 2>&1
		echo $? >status.$w
	done
	cmp -s status.old status.new || atf_fail \
	    "$p $*: status $(cat status.new), not $(cat status.old): $(cat said.new)"
}

# cover_agents AGENT...: replaces each by a script that prints the same metadata.
# "clusterd -n" asks for nothing else, and Python needs 0.1 s for each answer.
cover_agents() {
	[ "${ISOLATED_CASE:-}" = $$ ] || atf_fail "the case has no mount namespace"
	for agent; do
		# An agent's links have metadata of their own.
		[ ! -L /usr/sbin/$agent ] && [ -z "$(find /usr/sbin -lname "*$agent")" ] &&
		    echo action=metadata | /usr/sbin/$agent >metadata 2>/dev/null || continue
		printf '%s\n' '#!/bin/sh' "cat <<'EOF'" "$(cat metadata)" EOF >$agent
		chmod 755 $agent
		atf_check mount --bind $agent /usr/sbin/$agent
	done
}

options() {
	old $1
	cover_agents fence_apc fence_apc_snmp fence_aws fence_ipmilan fence_scsi
	# Every configuration that was valid still is, with the same meaning.
	for f in $OLDSRC/regress/conf/*.yaml $OLDSRC/regress/conf/*/*.yaml \
	    $OLDSRC/conf/*.yaml; do
		$OLD/sbin/clusterd -n -v -f $f >was 2>/dev/null || continue
		$O/sbin/clusterd -n -v -f $f >is 2>&1 ||
		    atf_fail "no configuration any more: $f: $(cat is)"
		sort -o was was
		sort is | comm -23 was - >gone
		[ ! -s gone ] || atf_fail "$f means something else: $(cat gone)"
		echo $f >>compared
	done
	[ "$(wc -l <compared)" -ge 10 ] || atf_fail "hardly any configuration was compared"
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
	# Every exported symbol still exists, also for dlsym(3).
	libraries="libclusterd.so.0 libgfs.so.0"
	[ $1 = first ] || [ $1 = second ] ||
	    libraries="$libraries libdlm.so.3 libdlm_lt.so.3"
	for l in $libraries; do
		for w in old new; do
			nm -D --defined-only $(of $w)/lib/$l | awk '{ print $3 }' |
			    sort >names.$w
		done
		[ -s names.old ] || atf_fail "$l exported nothing"
		atf_check -o empty comm -23 names.old names.new
	done
}

# kept_all WHAT: the file "was" has some lines, and the file "is" has all of them.
kept_all() {
	[ $(wc -l <was) -ge 10 ] || atf_fail "hardly any $1: $(cat was)"
	grep -vxFf is was >gone
	[ ! -s gone ] || atf_fail "$1 that have gone: $(cat gone)"
}

# targets SOURCES: prints the make targets that are not files.
targets() {
	env -u MAKEFLAGS make -C $1 -pq help 2>/dev/null |
	    sed -n 's/^\([a-z][a-z0-9-]*\):\( .*\)\?$/\1/p'
}

# known PROGRAM FLAG: getopt(3) accepts FLAG.  It rejects the flags that follow,
# so the program does nothing.
known() {
	LC_ALL=C $O/$1 $2 -% -% >said 2>&1 </dev/null
	! grep -qE "invalid option -- '${2#-}'|unrecognized option '$2'" said
}

# flags PROGRAM SOURCE...: PROGRAM accepts every flag in those sources of the
# release.
flags() {
	program=$1
	shift
	(cd $OLDSRC && cat "$@") >source || atf_fail "no source of $program"
	set -- $({
		sed -n -e 's/.*getopt[_a-z]*(argc, argv, "+\?\([^"]*\)".*/\1/p' \
		    -e 's/^#define MOUNT_GFS_FLAGS[^"]*"\([^"]*\)".*/\1/p' source |
		    grep -o '[A-Za-z]' | sed 's/^/-/'
		sed -n 's/.*{ "\([a-z-]*\)", [a-z]*_argument.*/--\1/p' source
	})
	[ $# -gt 2 ] || atf_fail "hardly any flag of $program: $*"
	! known "$program" -9 || atf_fail "$program does not name a wrong flag: $(cat said)"
	for flag; do
		known "$program" $flag || atf_fail "$program has lost $flag: $(cat said)"
	done
}

# mount_options VERSION: prints the options in the release's source that VERSION
# accepts.
mount_options() {
	for word in $(grep -oE '"[a-z_]+=?[a-z]*"' $OLDSRC/$cmd/mount_opts.c |
	    tr -d '"' | sed 's/=$//' | sort -u); do
		for o in $word $word=16; do
			! alone $(of $1)/sbin/mount.gfs -f -o $o $PWD/volume $PWD/dir \
			    >/dev/null 2>&1 || echo $o
		done
	done
}

# keys SOURCES: prints the configuration keys, each with the name of its table.
keys() {
	awk '/struct field [a-z_]*\[\] = / { table = $(NF - 2) }
	    /^\t\{ "[a-z]/ { print table, $2 }' $1/clusterd/config/conf_field.c
}

# list_installed SOURCES BUILD: prints the files of `make install`, among them the
# programs, units and manuals.
list_installed() {
	rm -rf root
	env -u MAKEFLAGS make -s -C $1 -o product O=$2 install DESTDIR=$PWD/root \
	    prefix=/usr >&2 && find root ! -type d
}

# list_options WORD: prints the options in the release's help for that command.
list_options() {
	$OLD/bin/clustershell -c "help $1" | sed -n 's/^  *\(--[a-z-]*\).*/\1/p' | grep .
}

# These commands parse their own words, so the case "forms" misses their options.
check_own_words() {
	list_options cluster >options || atf_fail "cluster has no options"
	for option in $(grep -vx -e --force -e --switched-off options); do
		atf_check -s exit:64 -e match:'needs a name, a disk' $CS cluster create $option 5s
	done
	! grep -qx -e --switched-off options ||
	    atf_check -s exit:64 -e match:'name one' $CS cluster remove --switched-off
	list_options lock >options || atf_fail "lock has no options"
	for option in $(cat options); do
		taken bin/clustershell -s none lock $option job -- true
		taken bin/clustershell -s none lock $option 5s job -- true
	done
	for verb in $(sed -n '/ verbs\[/,/;/p' $OLDSRC/fence/reserve/main.c |
	    grep -o '"[a-z]*"' | tr -d '"'); do
		taken sbin/clusterd-reserve $verb demo 1 none
		taken sbin/clusterd-reserve $verb demo 1 none 2
	done
	[ -n "${verb:-}" ] || atf_fail "clusterd-reserve has no verbs"
}

names() {
	old $1
	case $1 in
	second) cmd=libgfs kdlm=kdlm.c shared= ;;
	third) cmd=libgfs/cmd kdlm=main.c shared= ;;
	*) cmd=libgfs/cmd kdlm=main.c shared=clusterd/process/proc.c ;;
	esac
	$OLD/bin/clustershell -c explain | grep -oE '^[A-Z_]+ \([a-z]+\)' >was
	$CS -c explain | grep -oE '^[A-Z_]+ \([a-z]+\)' >is
	kept_all "codes of health"
	targets $OLDSRC >was
	targets $SRC >is
	kept_all "targets of make"
	keys $OLDSRC >was
	keys $SRC >is
	kept_all "keys of the configuration"
	truncate -s 64M volume
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_nolock -J 8 volume
	mkdir dir
	mount_options $1 >was
	mount_options new >is
	kept_all "mount options"

	flags sbin/clusterd clusterd/clusterd.c
	flags sbin/clusterd-capture clusterd/capture/capture.c
	flags sbin/clusterd-kdlm clusterd/kdlm/$kdlm
	flags sbin/clusterd-metrics clusterd/metrics/metrics.c $shared
	flags sbin/mount.gfs $cmd/mount_opts.c \
	    $(cd $OLDSRC && grep -rl 'define MOUNT_GFS_FLAGS' clusterd libgfs)
	flags sbin/umount.gfs $cmd/umount_gfs.c
	flags bin/clustershell shell/clustershell.c
	flags bin/clusterbench regress/bench/clusterbench.c
	[ $1 != second ] || return 0

	flags sbin/mkfs.gfs $cmd/mkfs_opts.c
	flags sbin/fsck.gfs $cmd/fsck_gfs.c
	flags "sbin/gfs tune" $cmd/gfs_tune.c
	flags "sbin/gfs scrub" $cmd/gfs_scrub.c
	flags sbin/mount.clusterd clusterd/parent/mount_clusterd.c
	for w in old new; do
		(cd $(of $w) && ls bin sbin) >programs.$w
		$(of $w)/sbin/gfs 2>&1 | grep -oE 'gfs [a-z]+( [a-z]+)?' >>programs.$w
	done
	mv programs.old was
	mv programs.new is
	kept_all "programs and subcommands"
	# The fifth release installs all files of the earlier ones.
	[ $1 != third ] && [ $1 != fourth ] || return 0

	list_installed $OLDSRC build >was || atf_fail "the $1 release cannot be installed"
	list_installed $SRC $O >is || atf_fail "this version cannot be installed"
	kept_all "installed files"
	check_own_words
}

# compare_forms RELEASE...
compare_forms() {
	echo 'void assert_failed(void) { __builtin_trap(); }' >assert.c
	for release; do
		old $release
		# The parser calls none of the functions that commands.c names.
		rows=$(find $OLD -path '*/shell/cmd/commands.o')
		atf_check cc -shared -o $release.so assert.c $(find $OLD -name grammar.o \
		    -o -name near.o -o -name spelling.o -o -name duration.o) $rows -lbsd \
		    $([ -z "$rows" ] ||
			nm -u $rows | sed -n 's/.* \(cmd_.*\)/-Wl,--defsym=\1=grammar_split/p')
		atf_check python3 $SRC/regress/rig/net/old_forms.py ./$release.so \
		    $O/regress/rig/net/parse_command
	done
}

atf_test_case forms
forms_head() { needs 900 cc python3; }
forms_body() { compare_forms $(releases); }

atf_test_case forms_eighth
forms_eighth_head() { needs 900 cc python3; }
forms_eighth_body() { compare_forms first eighth; }

atf_test_case names
names_head() { needs 480 make mkfs.gfs2; }
names_body() { names second; }

atf_test_case names_third
names_third_head() { needs 480 make mkfs.gfs2; }
names_third_body() { names third; }

atf_test_case names_fourth
names_fourth_head() { needs 480 make mkfs.gfs2; }
names_fourth_body() { names fourth; }

atf_test_case names_fifth
names_fifth_head() { needs 480 make mkfs.gfs2; }
names_fifth_body() { names fifth; }

atf_test_case names_sixth
names_sixth_head() { needs 480 make mkfs.gfs2; }
names_sixth_body() { names sixth; }

atf_test_case names_seventh
names_seventh_head() { needs 480 make mkfs.gfs2; }
names_seventh_body() { names seventh; }

atf_test_case names_eighth
names_eighth_head() { needs 480 make mkfs.gfs2; }
names_eighth_body() { names eighth; }

# metrics NODE: prints every family with its type, and every series with its
# label names.  Series of clusterd_health are omitted: they exist only during a
# fault.
metrics() {
	python3 $SRC/regress/rig/net/scrape.py until $D/$1/run/metrics \
	    'clusterd_fs_mounted{fs="data"}' 1 >page || atf_fail "no metrics on $1"
	sed -n 's/^# TYPE //p; /^clusterd_health{/d; /^clusterd_/{ s/="[^"]*"//g; s/ .*//p; }' page | sort -u
}

# Without systemd, no node can run db.  Both have reported that once it is down.
check_services() {
	for n in alpha beta; do
		eventually 30 on $n "$CS --json service | jq -en 'inputs.data[0].state == \"down\"'" ||
		    atf_fail "db is not down on $n"
	done
	questions="$questions; service; why service db"
	for pair in old:alpha old:beta new:beta new:alpha; do
		shell ${pair%:*} ${pair#*:} 'wait service web' 2>answer
		atf_check_equal "$pair 105" "$pair $?"
	done
}

has_services() { [ $1 != second ] && [ $1 != third ] && [ $1 != fourth ]; }

# The second release added metrics, and answers about a volume.  The fourth added
# jobs, and the fifth services.
volume() {
	old $1
	up o-volume-$1 -n 2 --no-start
	echo "metrics: {listen: /run/clusterd/metrics}" >>$D/cluster.yaml
	! has_services $1 || echo "services: {db: {unit: none}}" >>$D/cluster.yaml
	version alpha $1
	for n in alpha beta; do
		lab boot $n
	done
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
		lab sh $n -- flock -s /srv/data/f sh -c "touch $PWD/held.$n; sleep 480" &
		eventually 30 test -e held.$n || atf_fail "$n gets no lock"
	done
	questions="fs; fs data; plocks; locks data; lockspaces; status"
	! has_services $1 || check_services
	metrics alpha >was
	metrics beta >is
	kept_all metrics
	if [ $1 != second ] && [ $1 != third ]; then
		questions="$questions; jobs"
		lab sh alpha -- $OLD/bin/clustershell lock job -- \
		    sh -c "touch $PWD/runs; sleep 480" &
		eventually 30 test -e runs || atf_fail "the job does not start"
	fi
	for n in alpha beta; do
		eventually 30 sh -c "$L sh $n -- $CS --json -c fs | jq -en 'inputs | .data[0].size_bytes'" ||
		    atf_fail "the mount on $n tells no size"
	done
	fields old alpha >was
	for pair in old:beta new:beta new:alpha; do
		fields ${pair%:*} ${pair#*:} >is
		kept_all "fields ($pair)"
	done
}

atf_test_case volume cleanup
volume_head() { needs 480 mkfs.gfs2 python3 flock; }
volume_body() { volume second; }
volume_cleanup() { cleanup; }

atf_test_case volume_third cleanup
volume_third_head() { needs 480 mkfs.gfs2 python3 flock; }
volume_third_body() { volume third; }
volume_third_cleanup() { cleanup; }

atf_test_case volume_fourth cleanup
volume_fourth_head() { needs 480 mkfs.gfs2 python3 flock; }
volume_fourth_body() { volume fourth; }
volume_fourth_cleanup() { cleanup; }

atf_test_case volume_fifth cleanup
volume_fifth_head() { needs 480 mkfs.gfs2 python3 flock; }
volume_fifth_body() { volume fifth; }
volume_fifth_cleanup() { cleanup; }

atf_test_case volume_sixth cleanup
volume_sixth_head() { needs 480 mkfs.gfs2 python3 flock; }
volume_sixth_body() { volume sixth; }
volume_sixth_cleanup() { cleanup; }

atf_test_case volume_seventh cleanup
volume_seventh_head() { needs 480 mkfs.gfs2 python3 flock; }
volume_seventh_body() { volume seventh; }
volume_seventh_cleanup() { cleanup; }

atf_test_case volume_eighth cleanup
volume_eighth_head() { needs 480 mkfs.gfs2 python3 flock; }
volume_eighth_body() { volume eighth; }
volume_eighth_cleanup() { cleanup; }

# Each of these runs against each release.
both="shells orders quorum_disk witness options"
for name in $both; do
	for release in $(releases); do
		atf_test_case ${name}_$release cleanup
		eval "${name}_${release}_head() { head; }
		    ${name}_${release}_body() { $name $release; }
		    ${name}_${release}_cleanup() { cleanup; }"
	done
done

atf_init_test_cases() {
	for name in $both; do
		for release in $(releases); do
			atf_add_test_case ${name}_$release
		done
	done
	atf_add_test_case forms
	atf_add_test_case forms_eighth
	atf_add_test_case names
	atf_add_test_case names_third
	atf_add_test_case names_fourth
	atf_add_test_case names_fifth
	atf_add_test_case names_sixth
	atf_add_test_case names_seventh
	atf_add_test_case names_eighth
	atf_add_test_case volume
	atf_add_test_case volume_third
	atf_add_test_case volume_fourth
	atf_add_test_case volume_fifth
	atf_add_test_case volume_sixth
	atf_add_test_case volume_seventh
	atf_add_test_case volume_eighth
}
