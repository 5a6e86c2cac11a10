#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the tasks of clusterd-admin(7) for services, with Debian's unmodified
# units and a client outside the nodes.  PostgreSQL goes through FAILOVERS
# faults while the client commits: there are never two servers or two
# addresses, and no committed row is lost.  FAILOVERS=9 covers each fault once.
# The case "planned" proves the same for planned work on a pair with packages.
# shellcheck disable=SC2016,SC2154 # scripts for nodes; runs_once sets holder

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/sshd.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/old.sh"

FAULTS='power standby postmaster move restart parent engine runner mount'
VERSION=15

# quote_guide TEXT: writes the first display with that text to D/display, for
# the lab's network and the machine's version of PostgreSQL.
quote_guide() {
	awk -v text="$1" '/^\.Bd/ { block = ""; next }
	    /^\.Ed/ && index(block, text) { printf "%s", block; exit }
	    { gsub(/\\e/, "\\"); block = block $0 "\n" }' "$SRC/man/clusterd-admin.7" |
	    sed -E "s/10\.0\.0\./10.99.1./g; s,15([-/ ]main),$VERSION\1,g" >"$D/display"
	[ -s "$D/display" ] || atf_fail "the guide has no display with: $1"
}

# follow_guide TEXT [SCRIPT]: runs each command of the display where its prompt
# says.  The script of sed(1) adapts the example.
follow_guide() {
	quote_guide "$1"
	sed -Ei "${2:-}
	    s,/dev/(sdb|disk/by-id/DISK),$D/volume," "$D/display"
	# shellcheck disable=SC2162 # a backslash continues the line
	while read prompt line <&3; do
		echo "$prompt $line"
		case $prompt in
		each#) must_all "$line" ;;
		*) must "${prompt%#}" "$line" ;;
		esac
	done 3<"$D/display"
}

# append_entry TEXT: adds the display to alpha's cluster.yaml.
append_entry() {
	quote_guide "$1"
	must alpha "cat $D/display >>$FILE"
}

# One socket beside the switch gets the changes of all nodes, in their order.
watch_addresses() {
	ip netns exec "cl-$LAB-switch" ip -o -4 monitor address all-nsid >"$D/addresses" &
	within 60 is_watching || atf_fail "ip monitor reports nothing"
}

is_watching() {
	ip -n "cl-$LAB-alpha" address replace 10.99.1.199/32 dev lo &&
	    ip -n "cl-$LAB-alpha" address del 10.99.1.199/32 dev lo &&
	    grep -q 10.99.1.199 "$D/addresses"
}

# judge_addresses ADDRESS COUNT: nodes have added it at least that often, and
# never while another node had it.
judge_addresses() {
	awk -v address=" $1/" -v least="$2" '!index($0, address) { next }
	    { node = substr($0, 1, index($0, "]")) }
	    /Deleted/ { owner = ""; next }
	    owner != "" && owner != node { print "second owner:", $0; bad = 1 }
	    { owner = node; added++ }
	    END { print added, "additions of" address; exit bad || added < least }' \
	    "$D/addresses" || atf_fail "$1 was on two nodes, or its moves were not seen"
}

# find_holder SERVICE: waits until it runs, and both other nodes are spares.
find_holder() {
	shows alpha "$1" '.state == "running" and (.spares | split(" ") | length) == 2'
	runs_once "$1"
	spare=$(other_than "$holder")
}

count_starts() {
	wc -l <"$D/starts.$1"
}

# A command in the machine could be stopped by its shutdown, and hang.
is_off() {
	[ ! -e "/proc/$(cat "$D/$1/pid")/ns/mnt" ]
}

# await_start SERVICE: waits until it has started more than "starts" times.
await_start() {
	soon "$spare" "[ \$(wc -l <$D/starts.$1) -gt $starts ]"
}

# The holder may have been fenced before it could rejoin.
revive_holder() {
	! is_off "$holder" || boot "$holder"
	soon "$holder" 'clustershell wait fs data'
}

# Does what the package's scripts do.  The server's program is wrapped, so that
# its processes share the lock of service_lab.sh.
install_postgres() {
	add_package postgresql
	VERSION=$(on alpha 'ls /usr/lib/postgresql | sort -n | tail -n 1')
	BIN=/usr/lib/postgresql/$VERSION/bin
	UNIT=postgresql@$VERSION-main
	add_server db "exec $BIN/postgres \"\$@\""
	sed -i '1i #!/bin/sh' "$D/run.db"
	chmod 755 "$D/run.db"
	chmod 666 "$D/starts.db" "$D/twice"
	# The user must be able to follow the links into the build folder.
	must_all "id postgres || useradd --system --user-group postgres
	    (cd -P $O && until [ \$PWD = / ]; do chmod o+x . && cd .. || exit; done) &&
	    rm -rf /etc/postgresql/* /var/lib/postgresql/* &&
	    systemd-tmpfiles --create --prefix=/run/postgresql --prefix=/var/log/postgresql"
	must alpha "pg_createcluster --locale C $VERSION main -- --no-sync &&
	    echo \"pg_ctl_options = '-p $D/run.db'\" >/etc/postgresql/$VERSION/main/pg_ctl.conf &&
	    tar -C / -cf $D/settings.tar etc/postgresql"
	must_all "tar -C / -xf $D/settings.tar &&
	    SYSTEMCTL_SKIP_SYSV=1 systemctl --no-reload enable postgresql.service"
}

run_sql() {
	from_client "$SRC/regress/bench/unpacked" "$O/bench/postgresql" "$BIN/psql" -qAt \
	    -v ON_ERROR_STOP=1 "host=$V4 user=postgres password=secret sslmode=disable
	    connect_timeout=2 tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1" "$@"
}

# psql prints a row only after its commit.
commit_rows() {
	while [ -e "$D/commits" ]; do
		printf '%s\n' 'insert into t default values returning id \watch 0.02' | run_sql
		sleep 0.3
	done >>"$D/rows" 2>>"$D/client.log"
}

await_commits() {
	soon "$spare" "[ \$(wc -l <$D/rows) -gt $(($(wc -l <"$D/rows") + 10)) ]"
}

# cause_fault FAULT: disturbs the holder of db, and then repairs that node.
cause_fault() {
	starts=$(count_starts db)
	case $1 in
	power) lab kill "$holder" ;;
	move) must "$holder" "clustershell service db move $spare" ;;
	standby) must "$spare" "clustershell node $holder standby | grep 'service db is running on'" ;;
	restart) must "$holder" 'systemctl restart clusterd' ;;
	parent) must "$holder" 'pkill -KILL -F /run/clusterd/clusterd.pid' ;;
	engine) signal "$holder" KILL engine ;;
	runner)
		pid=$(on "$holder" 'pgrep -of "^clusterd: services"')
		signal "$holder" KILL services
		soon "$holder" "pgrep -f '^clusterd: services' | grep -vx $pid"
		;;
	mount) must "$holder" 'pkill -KILL -n -x mount.gfs' ;;
	postmaster) must "$holder" "pkill -KILL -F /run/postgresql/$VERSION-main.pid" ;;
	esac
	[ "$1" = runner ] || await_start db
	await_commits
	case $1 in
	standby) must "$spare" "clustershell node $holder resume" ;;
	runner) atf_check_equal "$starts" "$(count_starts db)" ;;
	parent) is_off "$holder" || must "$holder" 'systemctl start clusterd' ;;
	esac
	revive_holder
	# A node that has failed is no spare until then.
	must "$spare" 'clustershell service db start'
}

# A package restarts its unit, or stops it and starts it after the upgrade.
upgrade_package() {
	must "$1" "systemctl restart postgresql && systemctl stop 'postgresql@$VERSION-*' &&
	    systemctl daemon-reload && systemctl start postgresql"
}

check_packages() {
	find_holder db
	starts=$(count_starts db)
	upgrade_package "$spare"
	must "$spare" "clustershell node $spare standby"
	upgrade_package "$spare"
	must "$spare" "clustershell node $spare resume && systemctl stop clusterd"
	lab kill "$spare"
	boot "$spare"
	soon "$spare" "systemctl is-active postgresql && clustershell wait fs data"
	must "$spare" "! systemctl is-active $UNIT"
	atf_check_equal "$starts" "$(count_starts db)"

	upgrade_package "$holder"
	runs_on "$holder" db
	await_commits
	atf_check_equal "$holder $holder" "$(tail -n +$((starts + 1)) "$D/starts.db" | xargs)"
}

start_client() {
	must "$holder" "cd / && runuser -u postgres -- $BIN/psql -c \"alter role postgres
	    password 'secret'; create table t(id uuid default gen_random_uuid())\""
	touch "$D/commits" "$D/rows"
	commit_rows &
	await_commits
}

check_rows() {
	cp "$D/rows" committed
	run_sql -c 'select id from t' >found || atf_fail "the client cannot read the table"
	# The copy may end within a row.
	sed -i '$d' committed
	atf_check -s exit:1 grep -vxFf found committed
}

check_postgres() {
	install_postgres
	follow_guide pg_conftool
	append_entry 'db: {unit:'
	follow_guide 'wait service db'
	find_holder db
	start_client
	check_packages
	# shellcheck disable=SC2086 # a list
	for fault in $(yes $FAULTS | tr ' ' '\n' | head -n "${FAILOVERS:-3}"); do
		find_holder db
		echo "=== $(date +%T) $fault on $holder"
		cause_fault "$fault"
	done
	find_holder db
	rm "$D/commits"
	check_rows
	has_address "$holder" "$V4"
	judge_addresses "$V4" "$(uniq "$D/starts.db" | wc -l)"
	echo "$(count_starts db) starts, $(wc -l <committed) committed rows"

	set_services alpha
	must alpha "clustershell service db stop && clustershell reload 2>&1 | grep 'systemctl mask'"
	must_all "systemctl mask $UNIT"
	must alpha 'clustershell reload'
	atf_check -o empty cat "$D/twice"
}

# serves NODE ADDRESS: the client gets the page, and only that node has a server.
serves() {
	shows "$1" www ".state == \"running\" and .node == \"$1\""
	atf_check -o inline:'hello\n' \
	    ip netns exec "cl-$LAB-switch" curl -fsS -m 60 --noproxy '*' "http://$2/"
	has_address "$1" "$2"
	must_all "[ \$(hostname) = $1 ] || ! pgrep -x nginx"
}

check_nginx() {
	add_package nginx
	must_all 'ln -sf ../sites-available/default /etc/nginx/sites-enabled &&
	    SYSTEMCTL_SKIP_SYSV=1 systemctl --no-reload enable --now nginx'
	follow_guide 'systemctl stop nginx'
	must alpha "echo services: >>$FILE"
	append_entry 'unit: nginx'
	follow_guide 'wait service www'
	serves beta 10.99.1.51
	follow_guide 'www move gamma'
	serves gamma 10.99.1.51
	must_all 'systemctl restart nginx'
	serves gamma 10.99.1.51

	must gamma 'systemctl stop nginx'
	shows alpha www '.state == "halted"'
	follow_guide 'why service www'
	must alpha "clustershell service www stop && sed -i s/99.1.51/99.1.53/ $FILE"
	follow_guide 'reload; service www start'
	serves gamma 10.99.1.53

	set_services alpha
	follow_guide 'systemctl disable nginx'
	must_all '! pgrep -x nginx'
	has_address '' 10.99.1.53
	judge_addresses 10.99.1.51 3
}

# The worker needs 3 seconds to stop, and its unit also requires the volume.
check_job() {
	add_server worker 'trap "sleep 3; exit" TERM; sleep 999 & wait'
	sed -i '1i #!/bin/sh' "$D/run.worker"
	printf '%s\n' '[Unit]' RequiresMountsFor=/srv/data >"$D/volume.conf"
	must_all "install -D $D/run.worker /etc/cluster/jobs/worker &&
	    systemctl --no-reload enable --now clusterd-job@worker"
	soon alpha "test -s $D/starts.worker"
	quote_guide 'ExecStart=/etc/cluster/jobs/'
	must_all "cat $D/display $D/volume.conf >/etc/systemd/system/worker.service"
	must alpha "echo services: >>$FILE"
	append_entry 'worker: {unit:'
	follow_guide 'disable --now clusterd-job@worker'

	for fault in 'pkill -KILL -n -x mount.gfs' 'pkill -KILL -f "^clusterd: engine"'; do
		find_holder worker
		starts=$(count_starts worker)
		must "$holder" "$fault"
		await_start worker
		revive_holder
		must "$spare" 'clustershell service worker start'
		find_holder worker
		must_all "[ \$(hostname) = $holder ] || ! systemctl is-active worker"
		has_address "$holder" 10.99.1.52
	done
	judge_addresses 10.99.1.52 3
}

atf_test_case tasks cleanup
tasks_head() { needs 3000 make systemctl curl; }
tasks_body() {
	up_service_lab guide -n 3 --size 512
	add_unit unused.service '[Service]' ExecStart=true
	start_cluster
	must_all 'clustershell wait fs data'
	watch_addresses
	check_postgres
	check_nginx
	check_job
}
tasks_cleanup() { cleanup; }

# install_deb FOLDER
install_deb() {
	cp "$1"/clusterd_*.deb "$D/clusterd.deb"
	must_all "dpkg -i $D/clusterd.deb >/dev/null"
}

start_old_pair() {
	make_packages sixth
	up_service_lab planned -n 2 --size 512
	echo 'quorum: {two_node: true}' >>"$D/cluster.yaml"
	await_boot alpha
	await_boot beta
	add_package openssh-server
	start_sshd alpha beta
	must alpha 'sed -i s/^10.0.0/10.99.0/ /etc/hosts'
	install_deb release/build/deb
	(umask 077 && head -c 32 /dev/urandom >"$D/reload.secret")
	must_all "rm -rf /srv/data && cd /etc/cluster &&
	    cp -p $D/cluster.yaml $D/key $D/reload.secret . &&
	    systemctl daemon-reload && systemctl enable --now clusterd"
	must_all 'clustershell wait fs data 120'
}

# judge_task NAME [STARTS]: the task has started the server that often.
judge_task() {
	runs_once db
	await_commits
	check_rows
	starts=$(($(count_starts db) - starts))
	echo "=== $1: $starts starts, $(wc -l <committed) committed rows"
	atf_check_equal "${2:-$starts}" "$starts"
	starts=$(count_starts db)
	atf_check test ! -s "$D/power.log"
}

# Both nodes lose their power, configuration and state.  The database's unit
# stays enabled.
lose_hosts() {
	must_all 'systemctl disable clusterd'
	for node in alpha beta; do
		lab kill $node &
		killers="${killers:-} $!"
	done
	# shellcheck disable=SC2086 # a list
	wait $killers || atf_fail "a node is still on"
	killers=''
	for node in alpha beta; do
		files=$D/$node/own/upper
		atf_check rm -r "$files/etc/cluster" "$files/var/lib/clusterd"
		boot $node
		soon $node 'systemctl is-active multi-user.target'
	done
	must_all "systemctl stop $UNIT"
}

restore_cluster() {
	follow_guide 'each# tar -xf' "$ARCHIVES"
	follow_guide 'each# clustershell wait fs data 120'
}

atf_test_case planned cleanup
planned_head() { needs 3000 make systemctl dh dpkg; }
planned_body() {
	start_old_pair
	watch_addresses
	install_postgres
	follow_guide pg_conftool
	append_entry 'db: {unit:'
	check='check: [/usr/bin/pg_isready, -q, -U, postgres]'
	must alpha "sed -i 's|10m}|10m, $check, check_user: postgres}|' $FILE"
	follow_guide 'wait service db'
	runs_once db
	spare=alpha starts=1 ARCHIVES="s,/var/backups,$D,"
	start_client

	install_deb new
	must alpha "clustershell nodes | grep -F 0.4.0"
	judge_task package 0
	ON_SECONDS=600 follow_guide 'cluster upgrade'
	version=$("$O/sbin/clusterd" --version | cut -d ' ' -f 2)
	must alpha "clustershell --json nodes |
	    jq -en 'inputs.data | all(.version == \"$version\")'"
	judge_task upgrade

	follow_guide 'gfs freeze'
	must alpha 'fsck.gfs -n /var/backups/data.img'
	judge_task backup 0

	# The work under the hold is a backup of the stopped server's files.
	follow_guide 'service cache hold' \
	    "s/^alpha/$holder/; s/cache/db/; s/redis-server/$UNIT/; 3,4d"
	follow_guide '-C /etc cluster)' "$ARCHIVES"
	cp "$D/rows" archived
	follow_guide 'service cache hold' 's/cache/db/; 1,3d'
	judge_task hold 1

	lose_hosts
	follow_guide 'fsck.gfs -y --alone'
	restore_cluster
	judge_task 'restore of the hosts' 1

	lose_hosts
	cp archived "$D/rows"
	must alpha "dd if=/dev/zero of=$D/volume bs=1M count=8 conv=fsync"
	follow_guide 'mkfs.gfs -t' "$ARCHIVES"
	restore_cluster
	judge_task 'restore of the disk' 1
	rm "$D/commits"
	judge_addresses "$V4" 4
}
planned_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case planned
	atf_add_test_case tasks
}
