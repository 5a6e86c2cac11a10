# shellcheck shell=sh disable=SC2034,SC2154 # bench-san.sh has the variables
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The rows of bench-san.sh, with their aims.  Each row makes the files that it needs.

SYNC='touch . && sync -f . && sync .'
MIB='-b 1048576'

# need FILE LINE: runs the line unless the file exists, and empties the cache.
need() {
	run "[ -e $1 ] || { $2; }"
	drop_cache
}
need_tree() { need tree "tar xf $W/tree.tar"; }
need_big() { need big "sanload -n 256 $MIB append big"; }
# 4 GiB and a hole at the end, so that a seek has to read the whole map.
need_image() { need image 'fallocate -l 4G image && truncate -s +1G image'; }

run_on_both() {
	run "$1" &
	run "$2" beta && wait $!
}

# 3,200 reads at depth 32 from the bare device: 100 trips show that they overlap.
row_disk() { ! is_ours || count '' run "sanload -n 3200 direct $dev"; }

# A tree of 2,000 files in 209 folders, 24 MiB.
row_untar() { run 'rm -rf tree'; drop_cache; count '' run "tar xf $W/tree.tar && $SYNC"; }
row_find() { need_tree; count 'trips<=ext4/4' run 'find tree >/dev/null'; }
row_du() { need_tree; count 'trips<=1.1*ext4' run 'du -s tree >/dev/null'; }
row_du8() { need_tree; count '' run 'ls -d tree/* | xargs -P8 -n1 du -s >/dev/null'; }
row_ls() { need_tree; count 'trips<=1.1*ext4' run 'ls -lR tree >/dev/null'; }
row_tar() { need_tree; count 'trips<=ext4/4' run 'tar cf - tree | cat >/dev/null'; }
row_rsync() { need_tree; count 'trips<=1500' run 'rsync -a tree /srv/copy && rm -r /srv/copy'; }
row_rm() { need_tree; count 'trips<=1.1*ext4' run "rm -r tree && $SYNC"; }
row_bigdir() {
	need cur 'mkdir cur && sanload -n 10000 link cur/m'
	count 'trips<=60' run 'ls -f cur >/dev/null'
}

# A file of 256 MiB.
row_seq() { need_big; count 'trips<=120' run 'sanload -n 2048 -b 131072 read big'; }
row_seq64() { need_big; count 'reads<=2500' run 'sanload -p 64 -n 256 -b 16384 read big'; }
row_random() { need_big; count '' run 'sanload -p 32 -n 100 -r read big'; }
row_cp() { need_big; count '' run 'cp big copy && sync copy'; run 'rm copy'; }
# One of four files of 16 MiB that grew side by side.
row_grown() { need g0 'sanload -n 2048 -b 8192 grow g'; count 'reads<=60' run 'cat g0 >/dev/null'; }
# 1 GiB in 16 files, for the second time.  The aim needs 20 GB of memory.
row_hot() {
	need hot0 "sanload -p 16 -n 64 $MIB append hot%"
	run 'cat hot* >/dev/null'
	count 'reads<=20' run 'cat hot* >/dev/null'
	run "rm hot* && $SYNC"
}

# repeat AIM COUNT WORK: one step of the work makes the files; COUNT steps are measured.
repeat() { run "sanload $3"; count "$1" run "sanload -n $2 $3"; }
row_mail1() { repeat 'trips<=500' 50 'mail box'; }
row_mail32() { repeat '' 10 '-p 32 mail box%'; }
row_spool32() { repeat '' 10 '-p 32 mail spool'; }
row_append16() { repeat '' 20 '-p 16 -s append log%'; }
row_onelog16() { repeat '' 20 '-p 16 -s append log'; }

# O_DIRECT at depth 32: writes into holes, alone and among reads.
row_fill() {
	need thin 'truncate -s 2G thin'
	count 'trips<=1.3*ext4' run 'sanload -n 1600 -b 65536 -w 100 direct thin'
	run 'rm thin'
}
row_guest() {
	run "sanload -n 64 $MIB append vm && truncate -s 2G vm"
	count 'trips<=180' run 'sanload -n 3200 -w 20 direct vm'
	run 'rm vm'
}
row_seekhole() { need_image; count 'trips<=40' run 'sanload seek image'; }

# scatter AIM MODE ARGUMENTS: qemu writes scattered blocks of 4 KiB at depth 32,
# with the cache mode "none", or with its default for "wb".
scatter() {
	row=$wanted-$2 cache=writeback
	[ "$2" = wb ] || cache='none -i native'
	count "$1" run "qemu-img bench -w -t $cache -d 32 -s 4k -S 7655424 --pattern 3 $3 >/dev/null"
}
# fill_qcow2 AIM PREALLOCATION: 800 writes into a new image.
fill_qcow2() {
	for mode in wb none; do
		run "qemu-img create -q -f qcow2 -o preallocation=$2 qcow2 8G && $SYNC"
		scatter "$1" $mode '-c 800 -f qcow2 qcow2'
		run "rm qcow2 && $SYNC"
	done
}
row_qcow() { fill_qcow2 'trips<=1.25*ext4' off; }
row_meta() { fill_qcow2 'trips<=2*ext4' metadata; }
# overwrite_cold [OPTIONS]: 1,600 writes into a full image, just after the mount.
overwrite_cold() {
	for mode in wb none; do
		need_big
		scatter 'trips<=2*ext4' $mode "-c 1600 ${1:-} -f raw big"
	done
}
row_cold() { overwrite_cold; }
row_flush() { overwrite_cold '--flush-interval 32'; }

postgres() {
	run "sh $top/regress/bench/postgres.sh $O/bench/postgresql $dir/pg /srv/pg-socket '$1' >/dev/null"
}
# 400 transactions of PostgreSQL with default settings, by one client and by four.
row_pgbench() {
	"$top/regress/bench/unpacked" -g "$O/bench/postgresql" postgresql || exit 2
	postgres 'initdb -A trust && start && pgbench -q -i -s 5 && psql -c checkpoint'
	for clients in 1 4; do
		row=$wanted-$clients
		count 'trips<=1.25*ext4' postgres "pgbench -n -c $clients -t $((400 / clients))"
	done
	postgres 'pg_ctl -s -w stop'
	run "rm -r pg && $SYNC"
}

# watch_guest FILE LINE [NODE]: the longest synced write to the file, in trips,
# while the line runs.
watch_guest() {
	rm -f "$W/succeeded"
	{ sleep 0.2; run "$2" "${3:-}"; : >"$W/succeeded"; } | run "sanload -s -n $DELAY watch $1" &&
	    [ -e "$W/succeeded" ]
}
row_waits() {
	is_ours || return 0
	need_big
	need_image
	for node in alpha beta; do
		row=seek-$node
		count 'wait<=100' watch_guest image 'sanload seek image' $node
		row=copy-$node
		count 'wait<=100' watch_guest big 'cat big >/dev/null' $node
	done
	drop_cache
	row=rm-other
	count 'wait<=100' watch_guest big "rm image && sleep 1 && $SYNC"
}
row_truncate() {
	need_image
	count 'trips<=100' run 'truncate -s 0 image && sync image && rm image'
}

# tar reads 32 MiB on beta, while alpha writes to the file five times a second.
back_up() {
	run 'tar cf - vm 2>/dev/null | cat >/dev/null' "$1"
	echo "reader=$(array "$1" count trips)" >"$W/reader"
}
back_up_guest() {
	{ sleep 0.3; back_up "$1"; } | run "sanload -s -i 200 -n $DELAY watch vm" >/dev/null &&
	    cat "$W/reader"
}
row_backup() {
	need vm "sanload -n 32 $MIB append vm"
	node=alpha
	! is_ours || node=beta
	count 'reader<=160' back_up_guest $node
	run 'rm vm'
}

# time_cpu LINE: the milliseconds of the processor that the line takes, in its
# programs and in alpha's mount.
time_cpu() {
	probe="for p in \$(pgrep mount.gfs); do cat /proc/\$p/task/*/schedstat; done"
	run "$probe | sed 's/^/-/' && bash -c 'TIMEFORMAT=\"%3Ue9 %3Se9\"; time { $1; }' 2>&1 && $probe" >"$W/cpu"
	awk '{ ns += $1 + (NF == 2) * $2 } END { printf "cpu=%d\n", ns / 1e6 }' "$W/cpu"
}
row_free() {
	made=$(time_cpu 'fallocate -l 8G old && sync old') || exit 2
	count "cpu<=2*${made#cpu=}" time_cpu 'truncate -s 0 old && sync old'
	run 'rm old'
}
# Ten idle seconds with 20,000 cached inodes, and a file open for writing.
row_idle() {
	run "mkdir idle && sanload -p 4 -n 5000 create idle/f% && $SYNC && sleep 50"
	count 'cpu<=20' time_cpu 'sleep 10 3<>idle/f0.0'
	run "rm -r idle && $SYNC"
}

# A freeze and an unmount just after the removal of 4 and of 40 GiB.
remove_and() { on alpha "rm $dir/old && $1"; }
row_pause() {
	is_ours || return 0
	for gib in 4 40; do
		need old "fallocate -l ${gib}G old"
		row=freeze${gib}G
		count 'trips<=150' remove_and "$O/sbin/gfs freeze $dir >/dev/null"
		on alpha "$O/sbin/gfs thaw $dir >/dev/null"
		need old "fallocate -l ${gib}G old"
		row=umount${gib}G
		count 'trips<=150' remove_and "umount $dir"
		mount_on alpha
	done
	size=used
}

# Two nodes: a tree that the other node has just written, and one shared folder.
row_peer() {
	is_ours || return 0
	run "mkdir peer && tar xf $W/tree.tar -C peer" beta
	count 'trips<=500' run 'du -s peer >/dev/null'
}
row_twodir() {
	is_ours || return 0
	run 'mkdir two'
	count '' run_on_both 'sanload -n 1000 create two/a' 'sanload -n 1000 create two/b'
}
row_twomail() {
	is_ours || return 0
	run 'sanload mail one'
	count '' run_on_both 'sanload -n 25 mail one' 'sanload -n 25 mail one'
}

# Switches alpha off, and writes to its file from beta.  Prints the replay's size.
lose_node() {
	lab kill alpha
	run 'sanload append crash/f.0' beta
	sed -n 's/.*replayed .*[0-9] of \([0-9]*\) blocks.*/images=\1/p' "$D/beta/log"
}
# 20,000 new files fill two thirds of our journal.
row_replay() {
	drop_cache
	run 'mkdir crash && sanload -n 20000 create crash/f && sync crash'
	if is_ours; then
		count 'trips<=150' lose_node
		size=used
	else
		run 'sanload crash .'
		unmount_on alpha
		count '' mount_on alpha
	fi
}

# 16 GiB in 512 groups.  A new image of 32 MiB, after discards of 16 KiB.
row_gaps() {
	need old 'fallocate -l 64M old && sanload -n 2048 -b 16384 punch old'
	need new 'dd if=/dev/zero of=new bs=1M count=32 oflag=direct conv=fsync status=none'
	count 'reads<=80' run 'dd if=new of=/dev/null bs=1M iflag=direct status=none'
}
# The nodes in turn write to the full volume.
row_full() {
	# shellcheck disable=SC2016 # for the node's shell
	run 'truncate -s 1G alpha beta && fallocate -l $(($(stat -f -c %a .) * 4070)) most'
	run "! dd if=/dev/zero of=rest bs=1M 2>/dev/null && sync rest"
	for node in $(! is_ours || echo beta) alpha; do
		row=full-$node
		count 'trips<=32' run "dd if=/dev/zero of=$node bs=1M count=1 seek=100 \
		    oflag=direct conv=notrunc 2>&1 | grep -q 'No space'" "$node"
	done
	! is_ours || size=used
}

# 8 TB, of which 7 are full: an old file grows, and is then read 2,000 times.
row_aged() {
	is_ours || return 0
	mount_on alpha
	run "sanload $MIB append old"
	unmount_on alpha
	sanload -n 7000 age "$dev" || fail "cannot fill the volume"
	mount_on alpha
	row=aged-grow
	count 'trips<=200' run 'sanload append old'
	row=aged-read
	count 'reads<=60' run 'sanload -n 2000 -b 100 read old'
}

# An empty volume of 50 TB.
row_huge() {
	[ "$system" != ext4 ] || return 0
	row=mount50T
	count 'trips<xfs' mount_on alpha
	row=df+create
	count '' run "df . >/dev/null && sanload $MIB append first"
	if is_ours; then
		row=join50T
		count 'trips<=500' mount_on beta
		unmount_on beta
	fi
	unmount_on alpha
}
# Its journal of 1 GB is as full as the mount lets it become.
row_recovery() {
	is_ours || return 0
	mount_on alpha
	mount_on beta
	run 'mkdir crash && sanload -s -n 26000 create crash/f'
	count 'trips<=500' lose_node
	size=used
}

# The long rows measure work at two sizes, beside a synced writer on each node.
watch_both() {
	rm -f "$W/succeeded"
	watch="sanload -s -i 20 -n $DELAY watch"
	{ sleep 0.2; run "$1" "${2:-}" >/dev/null; : >"$W/succeeded"; } |
	    { run "$watch guest0" >"$W/wait"; echo; } | run "$watch guest1" beta >"$W/other" &&
	    [ -e "$W/succeeded" ] && echo "$(cat "$W/wait") other_$(cat "$W/other")"
}
# beside ROW LINE [NODE]
beside() { row=$1; count '' watch_both "$2" "${3:-}"; }
make_guests() { run "sanload $MIB append guest0"; run "sanload $MIB append guest1" beta; }

# 100,000 files and a million, in 20 directories with a program for each.
row_many_files() {
	is_ours || return 0
	make_guests
	each='seq 20 | xargs -P 20 -I N'
	for k in 100 1000; do
		run "$each mkdir dN"
		beside "make${k}k" "$each sanload -n $((k * 50)) create dN/f"
		beside "frz${k}k" "$O/sbin/gfs freeze . -- true" beta
		beside "list${k}k" "$each ls -f dN" beta
		beside "du${k}k" "$each du -s dN" beta
		beside "rm${k}k" "$each rm -r dN && sleep 2 && $SYNC" beta
	done
}
# Images of 50 and 500 GiB on a volume of 100 TiB.
row_vast_volume() {
	is_ours || return 0
	row=mount100T
	count '' mount_on alpha
	mount_on beta
	make_guests
	beside ask125T '! fallocate -l 125T image 2>&1'
	for gib in 50 500; do
		run "fallocate -l ${gib}G image && truncate -s +1G image"
		beside "seek${gib}G" 'sanload seek image' beta
		beside "cut${gib}G" 'truncate -s 0 image && sync image' beta
	done
	beside frz100T "$O/sbin/gfs freeze . -- true"
	# Less than the volume, but more than is free.
	run 'fallocate -l 10G image && sync image'
	beside count100T "! fallocate -l $(($(run 'stat -f -c %f .') * 4088)) more 2>&1"
	size=used
}
