#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves persistent locks, orphans, kept lockspaces, rights and time-outs with real
# daemons.  A persistent lock lets clusterd restart its machine, so every node is a
# harmless one of the lab: the restart ends only the node's PID namespace.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

SOCKET=/run/clusterd/control.sock
LOCKER=$O/regress/rig/net/locker

# begins [NODES]
begins() {
	up "orphans$$" -n "${1:-3}" --no-fs --fencing manual
	for n in $(lab nodes); do
		atf_check "$L" harmless "$n"
		atf_check -o not-inline:"$(readlink /proc/self/ns/pid)\n" \
		    "$L" sh "$n" -- readlink /proc/self/ns/pid
		atf_check "$L" sh "$n" -- test ! -f /proc/sysrq-trigger
	done
	quorate
}

# gives OUTCOMES NODE STEP...: runs locker, as the user of $AS if that is set.
gives() {
	want=$1 n=$2
	shift 2
	# shellcheck disable=SC2086
	got=$("$L" sh "$n" -- ${AS:+setpriv $AS} "$LOCKER" $SOCKET "$@" 2>&1 | xargs)
	[ "$got" = "$want" ] || atf_fail "$n: $*: $got, not $want"
}

# behind FILE NODE STEP...: runs locker in the background, with its output in FILE.
behind() {
	file=$1 n=$2
	shift 2
	"$L" sh "$n" -- setsid -f "$LOCKER" $SOCKET "$@" </dev/null >"$file" 2>&1
}

# signals NODE SIGNAL parent|engine
signals() {
	pid=$(cat "$D/$1/run/clusterd.pid")
	[ "$3" = parent ] || pid=$("$L" sh "$1" -- pgrep -P "$pid" -f '^clusterd: engine')
	[ -n "$pid" ] || atf_fail "$1 has no $3"
	# A restart of the node may kill this command.
	"$L" sh "$1" -- sh -c "kill -$2 $pid" || :
}

has_said() {
	[ "$(xargs <"$1")" = "$2" ]
}

# said FILE OUTCOMES
said() {
	eventually 30 has_said "$@" || atf_fail "$1: $(xargs <"$1"), not $2"
}

atf_test_case adopted cleanup
adopted_head() {
	atf_set descr "an orphan excludes others until it is adopted or purged"
	needs 180
}
adopted_body() {
	begins
	gives "ok ok ok ok" alpha open,vg lock,lv,EX,p lock,plain,EX lock,two,PR,p
	gives "ok EAGAIN ok ENOENT" beta open,vg lock,lv,PR,n lock,plain,EX lock,lv,EX,o
	await_json alpha locks 'length == 2 and all(.persistent | test("^orphan of [1-9]"))'
	pid=$(jq -r '.data[0].persistent | ltrimstr("orphan of ")' answer)
	atf_check -o match:'persistent  vg: 2 locks, 2 orphaned; to free them: purge vg' \
	    "$L" sh alpha -- "$CS" status
	atf_check -o match:'LOCKSPACE_ORPHANS' "$L" sh alpha -- "$CS" why lock
	atf_check -s exit:107 -o ignore -e match:'persistent locks in vg' \
	    "$L" sh beta -- "$CS" node alpha standby

	# The adopter hears of a request that came while the lock was an orphan.
	behind waiter beta open,vg lock,lv,PR
	await_json beta locks 'any(.requested == "PR")'
	atf_check -o match:"an orphan of pid $pid on alpha holds lv " -o match:"on alpha: purge vg $pid\$" \
	    "$L" sh gamma -- "$CS" locks --waiting
	await_json gamma "locks --waiting" ".[0] | .holder_orphan and .holder_pid == $pid"
	gives "ok EAGAIN ENOENT ok ok" alpha open,vg,e lock,lv,PR,o lock,none,EX,o lock,lv,EX,op bast
	atf_check -o inline:'ok\n' cat waiter
	# Without the flag an adopted lock ends with its program.
	gives "ok ok" alpha open,vg,e lock,lv,EX,o
	said waiter "ok ok"

	# Only the latest request counts, and a leave orphans like an exit.
	gives "ok ok ok ok ok ok" alpha open,vg lock,no,EX,p convert,-,PR lock,yes,NL convert,-,EX,p leave
	await_json alpha locks 'map(.resource) | sort == ["two", "yes"]'
	atf_check -s exit:107 -e match:'needs --yes' "$L" sh alpha -- "$CS" purge vg
	atf_check -s exit:105 -e match:'in no lockspace' "$L" sh alpha -- "$CS" --yes purge other
	atf_check -o match:'^1 orphan purged' "$L" sh alpha -- "$CS" --yes purge vg "$pid"
	gives "ok ok EAGAIN" beta open,vg lock,two,EX lock,yes,EX,n
	gives "ok" alpha purge,vg,0
	await_json alpha lockspaces 'all(.joined | not)'

	# A stop waits for the purge, and is clean then, although the lockspace is kept.
	gives "ok ok" alpha open,vg,k lock,lv,EX,p
	signals alpha TERM parent
	says alpha "waiting for the persistent locks in vg"
	gives "ok EAGAIN" beta open,vg lock,lv,EX,n
	atf_check -o match:'^1 orphan purged' "$L" sh alpha -- "$CS" --yes purge vg
	says alpha "engine: ended: left the cluster"
	gives "ok ok" beta open,vg lock,lv,EX
	await_json beta nodes 'any(.node == "alpha" and .state == "absent" and .fence == null)'
	atf_check -s exit:1 grep -q 'machine is restarted' "$D/alpha/log"
}
adopted_cleanup() { cleanup; }

has_one_locker() {
	[ "$("$L" sh alpha -- ps -C locker -o stat= | grep -vc Z)" = 1 ]
}

atf_test_case overtaken cleanup
overtaken_head() {
	atf_set descr "an adoption sees an exit that the engine has not read yet; a purge works in steps"
	needs 180 ps
}
overtaken_body() {
	begins 1
	behind owner alpha open,vg lock,lv,EX,p "await,$PWD/exit"
	behind adopter alpha open,vg "await,$PWD/first" options "await,$PWD/adopt" lock,lv,EX,os
	said owner "ok ok"
	said adopter ok
	# The adopter's connection becomes readable before the owner's.
	signals alpha STOP engine
	touch first
	said adopter "ok ok ok"
	touch exit
	eventually 30 has_one_locker || atf_fail "the owner does not exit"
	touch adopt
	said adopter "ok ok ok ok sent"
	signals alpha CONT engine
	said adopter "ok ok ok ok sent ok"

	# An adoption that timed out would unlock the orphan.
	gives "ok ok" alpha open,vg lock,slow,EX,p
	behind late alpha open,vg "await,$PWD/now" lock,slow,EX,opsd,0
	said late ok
	signals alpha STOP engine
	touch now
	said late "ok ok sent dispatched"
	signals alpha CONT engine
	said late "ok ok sent dispatched ok"
	gives "ok EAGAIN" alpha open,vg lock,slow,EX,n
	gives ok alpha purge,vg,0

	# shellcheck disable=SC2046
	atf_check -o ignore "$L" sh alpha -- "$LOCKER" $SOCKET open,vg,k $(seq -f lock,%g,EX,p 2500)
	atf_check -o match:'^2500 orphans purged' "$L" sh alpha -- "$CS" --yes purge vg
	await_json alpha lockspaces '.[0] | .joined and .locks == 0 and .persistent == 0'
}
overtaken_cleanup() { cleanup; }

is_off() {
	! "$L" sh "$1" -- true
}

atf_test_case bound cleanup
bound_head() {
	atf_set descr "with a persistent lock the end of the engine restarts the machine, and only a fence frees the lock"
	needs 180
}
bound_body() {
	begins
	# A lock that was persistent binds nothing any more.
	gives "ok ok ok" alpha open,vg,k lock,lv,EX,p unlock
	from=$(lines alpha)
	signals alpha KILL engine
	says alpha "engine: in service" "$from"
	quorate

	gives "ok ok" alpha open,vg lock,lv,EX,p
	behind waiter beta open,vg lock,lv,EX
	await_json beta locks 'any(.requested == "EX")'
	signals alpha KILL engine
	# The reboot does not wait for the log, so its last line may be missing.
	eventually 30 is_off alpha || atf_fail "alpha still runs"
	await_json beta fence 'any(.node == "alpha" and .state != "done")'
	atf_check -o inline:'ok\n' cat waiter
	# It is refused while beta has heard alpha recently.
	eventually 30 cs beta "fence confirm alpha" --yes || atf_fail "no fence of alpha"
	said waiter "ok ok"

	# If the parent dies too, nobody restarts it; no later engine may vouch for it.
	atf_check -o ignore -e ignore "$L" start alpha
	quorate
	gives "ok ok" gamma open,vg lock,lv,EX,p
	signals gamma KILL parent
	await_json beta fence 'any(.node == "gamma" and .state != "done")'
	"$L" boot gamma >/dev/null 2>&1 || :
	says gamma "an earlier clusterd had persistent locks in vg.*restart this machine"
	atf_check "$L" sh gamma -- true
}
bound_cleanup() { cleanup; }

atf_test_case stops cleanup
stops_head() {
	atf_set descr "an orphan survives a reload, and node leave and cluster stop wait for its purge"
	needs 180
}
stops_body() {
	begins
	gives "ok ok" gamma open,vg lock,lv,EX,p
	echo "log: {level: debug}" >>"$D/cluster.yaml"
	atf_check -o ignore "$L" sh alpha -- "$CS" reload
	gives "ok EAGAIN" beta open,vg lock,lv,EX,n

	cs alpha "node gamma leave" --yes >leave 2>&1 &
	says gamma "waiting for the persistent locks in vg"
	gives "ok EAGAIN" beta open,vg lock,lv,EX,n
	atf_check -o match:'^1 orphan purged' "$L" sh gamma -- "$CS" --yes purge vg
	says gamma "engine: ended: left the cluster"
	wait $! || atf_fail "node leave: $(cat leave)"

	gives "ok ok" beta open,vg lock,lv,EX,p
	cs alpha "cluster stop" --yes >stop 2>&1 &
	says beta "waiting for the persistent locks in vg"
	await_json beta locks 'any(.granted == "EX")'
	atf_check -o ignore "$L" sh alpha -- pgrep -f '^clusterd: engine'
	atf_check -o match:'^1 orphan purged' "$L" sh beta -- "$CS" --yes purge vg
	wait $! || atf_fail "cluster stop: $(cat stop)"
	atf_check -s exit:1 grep -q 'machine is restarted' "$D"/*/log
}
stops_cleanup() { cleanup; }

atf_test_case kept cleanup
kept_head() {
	atf_set descr "a kept lockspace lasts until its release; rights hold on all nodes; requests time out"
	needs 180 setpriv
}
kept_body() {
	begins
	gives ENOENT alpha open,vg,e
	gives ok alpha open,vg,kx,600
	gives "EEXIST ok ok" alpha open,vg,kx open,vg,e open,vg,k
	gives "ENOENT ok" beta open,vg,e open,vg,kx
	await_json alpha lockspaces '.[0] | .joined and .kept == 2 and .rights == "0:0 0600"'
	gives "ok ok ok ok EBUSY" alpha open,vg lock,lv,EX,p leave release,vg release,vg
	gives "ok ENOENT ok ok" alpha release,vg,f open,vg,e open,vg,kx release,vg
	gives ENOENT alpha release,vg
	gives "ok ok" gamma open,vg lock,lv,EX

	cp "$LOCKER" "$D/locker"
	LOCKER=$D/locker
	for n in alpha gamma; do
		atf_check "$L" sh $n -- chmod 666 $SOCKET
	done
	owner="--reuid 4001 --regid 5001 --clear-groups"
	AS=$owner gives "EACCES EPERM EPERM EPERM" gamma open,vg open,mine,k purge,vg,0 release,vg
	AS=$owner gives "ok EPERM EPERM" gamma open,mine lock,lv,EX,p lock,lv,EX,o
	gives ok beta open,mine,k
	AS=$owner gives ok alpha open,mine,,660
	await_json gamma lockspaces 'any(.rights == "4001:5001 0660")'
	AS="--reuid 4002 --regid 5002 --groups 5001" gives ok gamma open,mine
	AS="--reuid 4002 --regid 5002 --clear-groups" gives EACCES gamma open,mine,,666

	behind holder beta open,vg lock,lv,PR hold
	said holder "ok ok holds"
	# A request that stayed in the queue would keep the later PR waiting.
	gives "ok ETIMEDOUT ok ETIMEDOUT ok" alpha open,vg lock,lv,EX,,50 lock,lv,PR,,50000 convert,-,EX,,50 unlock
	# The master is lost, so it cannot answer a cancel.
	behind late alpha open,vg "await,$PWD/go" lock,lv,EX,,50
	said late ok
	atf_check -o ignore "$L" kill beta
	touch go
	said late "ok ok ETIMEDOUT"
}
kept_cleanup() { cleanup; }

atf_test_case null_mode cleanup
null_mode_head() {
	atf_set descr "a refused conversion leaves an NL orphan, which binds no machine"
	needs 180
}
null_mode_body() {
	begins
	behind holder alpha open,vg lock,lv,EX hold
	said holder "ok ok holds"
	for node in beta gamma; do
		gives "ok ok EAGAIN" $node open,vg lock,lv,NL convert,-,EX,pn
		await_json $node lockspaces '.[0].orphans == 1'
	done
	gives "ok ok" beta open,vg lock,lv,NL,op
	before=$(lines beta)
	signals beta KILL engine
	says beta 'engine: in service' "$before"
	quorate beta
	signals gamma TERM parent
	says alpha 'gamma: .*clean leave'
}
null_mode_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case null_mode
	atf_add_test_case adopted
	atf_add_test_case overtaken
	atf_add_test_case bound
	atf_add_test_case stops
	atf_add_test_case kept
}
