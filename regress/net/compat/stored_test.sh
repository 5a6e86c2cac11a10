#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that this version reads what the releases from the second on have stored:
# the fence and event histories, configuration revisions, the list of a node's
# incarnations, the fence request slots, and the record of failed writes to the
# quorum disk.  The third adds signatures, removed nodes, standby, the gateway's
# ring number and the undo file of fsck.gfs.  The fourth adds the checksums of the
# log, and the files .mounts, gateway-unit, fenced, rebooted and down.  The fifth
# adds the file plugs, and the sixth the findings of a reservation's test.  Real
# programs of those releases write each of them.  services_test, setup_test and
# cluster_upgrade_test have the other files.

# shellcheck disable=SC1091,SC2086
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh
. $SRC/regress/rig/net/old.sh

conf() {
	truncate -s 2M disk.img
	demo 3 "device: {path: $PWD/disk.img, timeout: 1s}"
}

# begin LAB [OPTION]: three nodes of $release.
begin() {
	old $release
	atf_check -o ignore -e ignore $OLD/sbin/clusterd -q init -f cluster.yaml
	lab=$1-$release
	shift
	up $lab "$@" -f cluster.yaml --no-start
	for n in alpha beta gamma; do
		cp cluster.yaml $D/$n/cluster.yaml
		version $n $release
		lab boot $n
	done
	whole
}

# fencing LAB: the nodes fence by a request on the quorum disk, and gamma mounts.
fencing() {
	conf
	sed -i '/^fencing/d' cluster.yaml
	cat >>cluster.yaml <<-END
	fencing:
	  devices:
	    quiet: {driver: disk, timeout: 60s, targets: {alpha: {}, beta: {}, gamma: {}}}
	  levels: {alpha: [[quiet]], beta: [[quiet]], gamma: [[quiet]]}
	END
	begin $1
	losetup --direct-io=on "$(cat $D/loop)" ||
	    atf_skip "no direct I/O of loop devices here"
	lab mount gamma || atf_fail "gamma cannot mount"
}

whole() {
	for n in alpha beta gamma; do
		is $n '.quorate and .missing == "" and .device_voting'
	done
}

# ended NODE: waits until no process of clusterd is left on NODE.
ended() {
	eventually 60 sh -c "! $L sh $1 -- pgrep -x clusterd" ||
	    atf_fail "clusterd on $1 does not end"
}

ends() {
	atf_check $L sh $1 -- pkill -TERM -F /run/clusterd/clusterd.pid
	ended $1
}

# A reload exits with 75 if it begins before the others have formed their new view.
stop_gamma() {
	ends gamma
	is alpha '.quorate and .missing == "gamma"'
}

upgrade() {
	ends $1
	version $1 new
	lab boot $1
}

# rows VERSION NODE COMMAND: prints one row per line, without relative times.
rows() {
	lab sh $2 -- "$(of $1)/bin/clustershell" --json -c "$3" >answer ||
	    atf_fail "$3 fails on $2: $(cat answer)"
	jq -c '.data[] | with_entries(select(.key | test("ago|age") | not))' answer
}

# still NODE COMMAND FILE: each row of the file is in the answer, with all its fields.
still() {
	[ -s $3 ] || atf_fail "$2: the $release release has shown nothing"
	rows new $1 "$2" >now
	atf_check -o empty jq -c --slurpfile now now \
	    'select(. as $row | any($now[]; . + $row == .) | not)' $3
}

# fenced NODE LINES: after LINES lines, NODE logs that gamma is fenced by disk.
fenced() {
	says $1 "fence: gamma is fenced.*quiet" $2
}

histories() {
	fencing stored-past
	lab cut gamma
	fenced alpha 0
	lab heal gamma
	whole
	echo "log: {level: debug}" >>$D/alpha/cluster.yaml
	atf_check -o match:"on all 3 nodes" $L sh alpha -- $OLD/bin/clustershell -c reload
	rows $release alpha "fence history" >fences
	rows $release alpha "events 1000" >events
	rows $release alpha "config history" >revisions
	atf_check -o match:gamma cat fences
	atf_check -o inline:'2\n' grep -c . revisions

	# Alpha runs alone, so that it cannot get the histories from another
	# node.
	ends beta
	ends gamma
	upgrade alpha
	is alpha '.quorate | not'
	still alpha "fence history" fences
	still alpha "events 1000" events
	still alpha "config history" revisions

	lab boot beta
	lab boot gamma
	whole
	atf_check -o match:"on all 3 nodes" $L sh alpha -- $CS -c "config rollback 1"
	for n in alpha beta gamma; do
		atf_check cmp cluster.yaml $D/$n/cluster.yaml
	done
}

disk_fence() {
	fencing stored-fence
	# The release writes the fence request.  It names an incarnation
	# that this version knows only from the file "lives".
	lab sh gamma -- pkill -KILL -f '^clusterd: qdevice|sbin/clusterd -d'
	lab cut gamma
	ended gamma
	says alpha "fence: gamma.*device quiet is asked"
	atf_check -s exit:1 grep "gamma is fenced" $D/alpha/log
	version gamma new
	lab boot gamma
	fenced alpha 0
	lab heal gamma
	whole

	# This version writes the request, and the release acknowledges it.
	upgrade alpha
	whole
	upgrade beta
	whole
	ends gamma
	version gamma $release
	lab boot gamma
	whole
	lab sh gamma -- mountpoint -q /srv/data || lab mount gamma ||
	    atf_fail "gamma cannot mount"
	now=$(lines alpha)
	lab cut gamma
	fenced alpha $now

	# Both versions read the slot of a stopped node.
	ends gamma
	for v in $release new; do
		atf_check -e ignore -o match:"3 +gamma +has ended, and (is harmless|cannot write)" \
		    "$(of $v)/sbin/clusterd" -q show -f cluster.yaml
	done
}

# A node uses a spare block only if its record shows a failed write to its own
# block.  The first spare of id 61 is block 125.
spare_is_used() {
	! cmp -s -i $((125 * 4096)):0 -n 4096 disk.img /dev/zero
}

# A file size limit makes alpha's writes to the quorum disk fail.  The high ids
# put the blocks beyond that limit, and the node's other files stay below it.
failed_writes() {
	conf
	sed -i 's/id: /id: 6/' cluster.yaml
	begin stored-writes --no-fs
	atf_check $L sh alpha -- prlimit --pid "$(cat $D/alpha/run/clusterd.pid)" \
	    --fsize=200000 --core=0
	atf_check $L sh alpha -- pkill -KILL -f '^clusterd: qdevice'
	ends gamma
	says alpha "quorum device: without a vote, because .*File too large"
	ends alpha
	! spare_is_used || atf_fail "the $release release has written a spare block"
	# Alone, alpha is the coordinator, which writes.
	ends beta
	version alpha new
	lab boot alpha
	eventually 30 spare_is_used || atf_fail "the failed write is forgotten"
}

# Beta and gamma accept a volume that only alpha's file has, by its signature.
# Gamma is down then, and gets the signature from the others' files.
signatures() {
	conf
	begin stored-signed --no-fs
	(umask 077; dd if=/dev/urandom of=reload.secret bs=32 count=1 status=none)
	for n in alpha beta gamma; do
		cp -p reload.secret $D/$n
	done
	stop_gamma
	echo "filesystems: {one: {device: /dev/one, mount: /srv/one}}" >>$D/alpha/cluster.yaml
	atf_check -o match:"in force on all" $L sh alpha -- $OLD/bin/clustershell -c reload
	upgrade alpha
	upgrade beta
	version gamma new
	lab boot gamma
	whole
	atf_check cmp $D/alpha/cluster.yaml $D/gamma/cluster.yaml
}

# Each upgraded node runs alone, and so has only its own files.
removed() {
	conf
	begin stored-removed --no-fs
	stop_gamma
	sed -i '/^  gamma:/d' $D/alpha/cluster.yaml
	atf_check -o ignore $L sh alpha -- $OLD/bin/clustershell --yes -c reload
	lab boot gamma
	await_text gamma status 'was removed'
	ends alpha
	ends beta
	upgrade gamma
	await_text gamma status 'was removed'
	ends gamma
	version alpha new
	lab boot alpha
	lab boot beta
	is alpha .quorate
	ends beta
	now=$(lines alpha)
	lab boot gamma
	says alpha 'gamma: kept out, because it was removed' $now
}

standby() {
	conf
	begin stored-standby --no-fs
	atf_check -o match:'gamma is in standby' \
	    $L sh alpha -- $OLD/bin/clustershell --yes -c 'node gamma standby'
	ends gamma
	ends beta
	upgrade alpha
	await_json alpha 'node gamma' '.[0].standby == "away"'
}

# Prints the number of the last ring in alpha's log.
last_ring() {
	sed -n 's/.*: ring \([0-9][0-9]*\).*/\1/p' $D/alpha/log | tail -n 1
}

# pacemaker ignores a ring whose number is not above the last one.
ring() {
	old $release
	[ -x $OLD/sbin/clusterd-corosync ] || atf_skip "built without libqb"
	conf
	echo "serve: corosync" >>cluster.yaml
	begin stored-ring --no-fs
	says alpha "ring [0-9]+: nodes.*, quorate"
	for n in gamma beta alpha; do
		ends $n
	done
	was=$(last_ring) now=$(lines alpha)
	version alpha new
	lab boot alpha
	says alpha "gateway: ring [0-9]+ of 1 node" $now
	atf_check test "$(last_ring)" -gt "$was"
}

# The release repairs the link count of the root, and this version undoes that.
undo() {
	old $release
	truncate -s 64M image
	atf_check -o ignore $OLD/sbin/mkfs.gfs -O -q -p lock_nolock -b 4096 -J 8 image
	root=$(od -An -tu8 --endian=big -j $((65536 + 88)) -N 8 image)
	printf '\0\0\0\7' | dd of=image bs=1 seek=$((root * 4096 + 52)) conv=notrunc status=none
	cp image before
	set -- --socket none --undo-file undo
	atf_check -s exit:1 -o ignore $OLD/sbin/fsck.gfs "$@" -y image
	atf_check -o ignore $O/sbin/fsck.gfs "$@" -n image
	atf_check -o match:'is undone' $O/sbin/fsck.gfs "$@" --undo image
	atf_check cmp image before
}

# The mount is killed while a file is only in its log, where one byte then changes.
# fourth_dies of compat_test shows that an intact log passes.
checksums() {
	old $release
	up stored-sums-$release -n 1 --size 64 --detect wan
	quorate
	version alpha $release
	lab mount alpha || atf_fail "alpha cannot mount"
	must_at alpha 'echo only-in-the-log >file && sync file && pkill -KILL -x mount.gfs'
	eventually 60 on alpha '! pgrep -x mount.gfs' || atf_fail "the mount does not end"
	offsets=$(grep -abo only-in-the-log $D/volume.img | cut -d : -f 1)
	[ -n "$offsets" ] || atf_fail "the file is not on the disk"
	for offset in $offsets; do
		printf X | dd of="$(cat $D/loop)" bs=1 seek=$offset conv=notrunc,fsync status=none
	done
	version alpha new
	lab mount alpha || atf_fail "alpha cannot mount again"
	says alpha 'journal 0: .*wrong checksum'
}

# The daemon records its mount points only under systemd, whose traces suffice.
units() {
	old $release
	[ -x $OLD/sbin/clusterd-corosync ] || atf_skip "built without libqb"
	up stored-units-$release -n 1 --size 64 --detect wan --serve --no-start
	sed -i 's|/srv/data}|/srv/data, auto: true}|' $D/cluster.yaml
	atf_check $L sh alpha -- sh -ec 'mkdir -p /run/upper /run/work /run/systemd/system
	    mount -t overlay etc -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work /etc
	    mkdir -p /etc/cluster; echo invalid >/etc/cluster/cluster.yaml'
	version alpha $release
	NOTIFY_SOCKET=/run/none $L boot alpha
	quorate
	atf_check -o ignore $L sh alpha -- sh -c "$OLD/bin/clustershell run-gateway & gateway=\$!
	    until [ -e $D/alpha/state/gateway-unit ]; do sleep 0.05; done; kill \$gateway; wait"
	ends alpha

	mkdir units
	atf_check $L sh alpha -- $O/sbin/mount.clusterd -g $PWD/units
	atf_check -o match:'^What=demo:data$' -o match:'^Where=/srv/data$' cat units/srv-data.mount
	atf_check $L sh alpha -- $O/sbin/mount.clusterd -s
	version alpha new
	lab boot alpha
	await_text alpha 'why gateway' 'its unit is stopped'
}

fence_notice() {
	fencing stored-notice
	lab cut gamma
	fenced alpha 0
	eventually 30 test -s $D/gamma/state/fenced || atf_fail "gamma stores no notice"
	upgrade gamma
	await_text gamma status 'has fenced this node'
}

# Gives alpha a write in doubt, after which its machine needs a reboot.
doubt() {
	eventually 60 cs alpha "wait fs data 5" || atf_fail "no volume: $(tail -n 20 $D/alpha/log)"
	set -- dd if=/dev/zero of=/srv/data/file bs=4k count=1 oflag=direct conv=notrunc,fsync
	atf_check -e ignore $L sh alpha -- "$@"
	atf_check $L array alpha fail write EIO times=1
	atf_check -s exit:1 -e ignore $L sh alpha -- "$@"
}

# The release reboots its node once, and then leaves the reboot to the operator.
reboots() {
	old $release
	up stored-reboots-$release -n 1 --size 64 --detect wan --array --own-mkfs --no-start
	sed -i -e 's/^fencing:/&\n  power_on: true/; s/timeout: 10s/timeout: 2s/' \
	    -e 's|/srv/data}|/srv/data, auto: true, options: nopoll}|' $D/cluster.yaml
	version alpha $release
	lab boot alpha
	doubt
	eventually 30 grep -q 'alpha: reset' $D/power.log || atf_fail "no reboot"
	for v in $release new; do
		doubt
		ended alpha
		await_text alpha health 'the last automatic reboot was less than an hour ago'
		lab kill alpha
		version alpha new
		lab start alpha
	done
	atf_check -o inline:'1\n' grep -c reset $D/power.log
}

# write_agent NAME ACTIONS: a plug is on while the file NAME.PLUG exists.  The list
# always fails, and the metadata fails while NAME.mute exists.
write_agent() {
	cat >$D/fence_$1 <<-END
	#!/bin/sh
	while IFS='=' read -r key value; do
		case \$key in action) action=\$value ;; plug) plug=$D/$1.\$value ;; esac
	done
	case \$action in
	metadata) [ ! -e $D/$1.mute ] &&
	    echo '<actions><action name="off"/><action name="status"/>$2</actions>' ;;
	on) touch \$plug ;;
	off) rm \$plug 2>/dev/null || echo 'Success: Already OFF' ;;
	status) [ -e \$plug ] || exit 2 ;;
	list) echo 'Timeout: No Response' >&2; exit 1 ;;
	esac
	END
	chmod 755 $D/fence_$1
}

# has_facts NODE COUNT: a fact has 16 bytes.
has_facts() {
	[ "$(wc -c <$D/$1/state/plugs)" -eq $(($2 * 16)) ]
}

# After a cold start without gamma, each device of gamma depends on one kind of
# fact: "mute" has had metadata, "moved" had another key, "keys" has the same key,
# and the plug of "strip" was on.
plugs() {
	old $release
	up stored-plugs-$release -n 3 --no-fs --no-start --detect wan --fencing manual
	write_agent mute ''
	write_agent moved '<action name="on" automatic="1"/>'
	write_agent keys '<action name="on" automatic="1"/>'
	write_agent strip '<action name="list"/>'
	touch $D/strip.gamma $D/mute.gamma
	sed -i '/^fencing/,$d' $D/cluster.yaml
	cat >>$D/cluster.yaml <<-END
	fencing:
	  tries: 1
	  on_join_delay: 1s
	  devices:
	    mute: {agent: $D/fence_mute, targets: {gamma: {}}}
	    moved: {agent: $D/fence_moved, targets: {gamma: {port: first}}}
	    keys: {agent: $D/fence_keys, targets: {alpha: {}, beta: {}, gamma: {}}}
	    strip: {agent: $D/fence_strip, targets: {gamma: {}}}
	  levels: {alpha: [[keys]], beta: [[keys]], gamma: [[mute], [moved], [keys, strip]]}
	END
	for n in alpha beta gamma; do
		version $n $release
		lab boot $n
	done
	for n in alpha beta gamma; do
		is $n '.votes == 3'
		says $n "device keys has unfenced it"
	done
	says gamma "device moved has unfenced it"
	atf_check -o match:' 0 failed' $L sh alpha -- $OLD/bin/clustershell -c "fence test"
	for n in alpha beta; do
		eventually 60 has_facts $n 22 || atf_fail "$n has stored: $(wc -c $D/$n/state/plugs)"
	done
	for n in alpha beta gamma; do
		lab kill $n
	done
	rm $D/*.gamma $D/moved.first
	touch $D/mute.mute
	sed -i 's/port: first/port: second/' $D/cluster.yaml
	for n in alpha beta; do
		version $n new
		lab start $n
	done
	eventually 60 cs alpha "quorum unblock" --yes || atf_fail "$(cs alpha quorum)"
	says alpha "fence: gamma is fenced"
	atf_check -o match:'device mute: .*did not print its metadata' \
	    -o match:'device moved: .*an earlier key' -o match:'device keys: cut off' \
	    -o match:'device strip: off' cat $D/alpha/log $D/beta/log
}

# mock_reserve NODE VERSION: the node's tests end with the status in its file "finding".
mock_reserve() {
	mkdir -p $D/$1/mock/sbin
	cp "$(of $2)/sbin/clusterd" $D/$1/mock/sbin
	cat >$D/$1/mock/sbin/clusterd-reserve <<-END
	#!/bin/sh
	grep -qx action=prove && [ -e $D/$1/finding ] && read -r status <$D/$1/finding || exit 0
	echo "volume data: finding \$status" >&2
	exit \$status
	END
	chmod 755 $D/$1/mock/sbin/clusterd-reserve
	echo $D/$1/mock >$D/$1/build
}

# The statuses 3 to 8 are sent as the plug values 5 to 10.  With 4 or 5, beta would
# leave; unit/fencing/plug_values_test has those too.
findings() {
	old $release
	up stored-findings-$release -n 3 --no-fs --no-start --detect wan --fencing manual
	sed -i '/^fencing/,$d' $D/cluster.yaml
	cat >>$D/cluster.yaml <<-END
	fencing:
	  devices: {keys: {driver: reservation, targets: {alpha: {}, beta: {}, gamma: {}}}}
	  levels: {alpha: [[keys]], beta: [[keys]], gamma: [[keys]]}
	filesystems: {data: {device: /dev/disk/by-id/data, mount: /srv/data}}
	END
	for pair in alpha:new beta:$release gamma:new; do
		mock_reserve ${pair%:*} ${pair#*:}
		lab boot ${pair%:*}
	done
	for n in alpha beta gamma; do
		is $n '.votes == 3'
		says $n "device keys has unfenced it"
	done
	for pair in 8:old_key 7:forgets 6:failed 3:failed; do
		echo ${pair%:*} >$D/beta/finding
		cs alpha 'fence test' || :
		await_json alpha fence "\$answer.devices[0].${pair#*:} | test(\"finding ${pair%:*}\")"
	done
}

# A case is called NAME_RELEASE, but only NAME for the second release.
cases=
for release in second third fourth fifth sixth seventh eighth; do
	case $release in
	second) names="histories disk_fence failed_writes" ;;
	third) names="$names signatures removed standby ring undo" ;;
	fourth) names="$names checksums units fence_notice reboots" ;;
	fifth) names="$names plugs" ;;
	sixth) names="$names findings" ;;
	esac
	for name in $names; do
		c=${name}_$release
		c=${c%_second}
		cases="$cases $c"
		atf_test_case $c cleanup
		eval "${c}_head() { needs 480 mkfs.gfs2 prlimit; }
		    ${c}_body() { release=$release; $name; }
		    ${c}_cleanup() { cleanup; }"
	done
done

atf_init_test_cases() {
	for c in $cases; do
		atf_add_test_case $c
	done
}
