#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves alerts by mail on whole machines, under the unit clusterd.service.  A
# sendmail that records its input gets a fence, a failover and the loss of quorum.
# Debian's exim, postfix and msmtp deliver to a mailbox of the lab's only node.
# The cases count_* print the table of incidents in clusterd-health(7).
# shellcheck disable=SC2016 # scripts for the nodes

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"

# mailed NODE PATTERN: the node has sent a mail with such a line, soon.
mailed() {
	for _ in $(seq 180); do
		grep -qE -- "$2" "$D/mail.$1" && return
		sleep 1
	done
	cat "$D"/mail.*
	give_up "$1" "$2" "no mail"
}

# fail_job NODE: raises JOB_FAILING, with a name that would add a header.
fail_job() {
	cat >"$D/job" <<-'EOF'
	name=$(printf 'a\r\nBcc: root\n.\n=?x?=\377')
	for i in $(seq 3 8); do
		NOTIFY_SOCKET=none clustershell lock --movable "$name" -- false
		sleep "$i"
	done &
	EOF
	must "$1" "sh $D/job >/dev/null 2>&1 </dev/null"
}
ODD_JOB='JOB_FAILING a__Bcc_ root_.___x___'

atf_test_case faults cleanup
faults_head() { needs 900 systemctl; }
faults_body() {
	up_service_lab mail --no-fs
	echo 'alerts: {mail: [ops@example.org, root], accept: ENGINE_LATE}' >>"$D/cluster.yaml"
	add_server db 'exec sleep 999'
	add_server web 'exec sleep 998'
	printf '%s\n' '#!/bin/sh' "{ echo \"sendmail \$*\"; cat; } >>$D/mail.\$(hostname)" >"$D/sendmail"
	for node in alpha beta gamma; do
		: >"$D/mail.$node"
		await_boot $node
		must $node "rm -f /usr/sbin/sendmail && install $D/sendmail /usr/sbin"
	done
	start_cluster 'db: {unit: db}' 'web: {unit: web, nodes: [gamma]}'
	runs_once db
	has_spares alpha db "$(lab nodes | grep -vx "$(cat "$D/holder")" | xargs | sed 's/ /, /')"
	must alpha 'clustershell service db move gamma && clustershell service db move alpha'
	runs_on alpha db
	follow_manual gamma clusterd-admin.7 'alerts test'
	atf_check -o inline:'sendmail -oi -- ops@example.org root\n' sed -n 1p "$D/mail.gamma"
	mailed gamma '^Subject: \[demo\] gamma: test$'

	# A recipient must be in the file of each node, or be signed.
	must beta 'mv /etc/cluster/reload.secret /root'
	must alpha "sed -i.old s/ops@/spy@/ $FILE"
	atf_check -s not-exit:0 -o ignore -e match:'alerts.mail' "$L" sh alpha -- clustershell reload
	must alpha "mv $FILE.old $FILE"

	# By the time of this mail, beta has also seen where the service runs.
	fail_job beta
	mailed beta "^Subject: error: .demo. beta: $ODD_JOB"
	atf_check -s exit:1 grep -E '^(Bcc|[.]$)' "$D/mail.beta"
	atf_check -s exit:1 grep -E 'fence|failover|interruption' "$D"/mail.*
	must gamma 'systemctl kill -s KILL web'
	atf_check "$L" kill alpha
	mailed beta '^  alpha was fenced by power; cause: '
	mailed beta '^  service db has failed over from alpha to (beta|gamma), because its node'
	mailed beta '^  next: why service db; find the fault in the log of alpha$'
	mailed beta '^  service web has started again on gamma, because '
	mailed beta 'Z  warning NODE_FENCED alpha$'
	mailed gamma '^  alpha was fenced by power; cause: '
	boot alpha
	soon beta '! clustershell health | grep NODE_'

	# Each part reports that it has no quorum.
	atf_check "$L" cut gamma
	must alpha 'systemctl stop clusterd'
	mailed beta 'Z  error QUORUM_LOST$'
}
faults_cleanup() { cleanup; }

# up_counting NAME OPTION...: db runs on gamma, and each mail is a file in D/mails.
up_counting() {
	up_service_lab "$@" --size 128
	add_server db 'exec sleep 999999'
	mkdir "$D/mails"
	printf '%s\n' '#!/bin/sh' "cat >$D/mails/\$(date +%s.%N).\$(hostname)" >"$D/sendmail"
	for node in alpha beta gamma; do
		await_boot $node
		must $node "rm -f /usr/sbin/sendmail && install $D/sendmail /usr/sbin"
	done
	sed -i 's/^membership.*/membership: {failure_timeout: 5s}/' "$D/cluster.yaml"
	start_cluster 'db: {unit: db, volumes: [data]}'
}

# count_mails MOST FAULT REPAIR: no node sends more mails.  The sleeps are the length
# of the fault, and the time in which further mails would come.
count_mails() {
	soon alpha 'clustershell service db move gamma'
	must alpha "echo 'alerts: {mail: ops, accept: [ENGINE_LATE, FENCE_NONE, SERVICE_NO_FAILOVER]}' \
	    >>$FILE && clustershell reload"
	sleep 15
	began=$(date +%s)
	eval "$2" || atf_fail "failed: $2"
	sleep 60
	eval "$3" || atf_fail "failed: $3"
	sleep 110
	echo "incident: $2"
	find "$D/mails" -type f -printf '%f\n' | sort >mails
	while read -r mail; do
		echo "after $((${mail%%.*} - began)) s: $(sed -n '/^Subject/,$p' "$D/mails/$mail")"
	done <mails
	[ "$1" = 0 ] || [ -s mails ] || atf_fail "no mail: $2"
	atf_check awk -F . "++sent[\$3] > $1" mails
	# Without alerts, the nodes forget the incident.
	must alpha "sed -i /^alerts/d $FILE && clustershell reload"
	rm -f "$D"/mails/*
}

restart_in_turn() {
	for node in gamma beta alpha; do
		must $node "clustershell node $node standby && systemctl restart clusterd &&
		    clustershell -c 'wait quorum 60; node $node resume; wait fs data 60'"
	done
}

atf_test_case count_nodes cleanup
count_nodes_head() { needs 1500 systemctl; }
count_nodes_body() {
	up_counting count-nodes
	count_mails 2 'lab kill gamma' 'boot gamma'
	count_mails 0 'must_all "cd /usr/sbin && cp clusterd new && echo >>new && mv new clusterd"' \
	    restart_in_turn
	count_mails 2 'on gamma systemctl stop clusterd' 'on gamma systemctl start clusterd'
	count_mails 2 'on gamma systemctl kill -s KILL db' 'on gamma clustershell service db start'
}
count_nodes_cleanup() { cleanup; }

atf_test_case count_links cleanup
count_links_head() { needs 1500 systemctl; }
count_links_body() {
	up_counting count-links --fencing manual
	count_mails 2 'lab cut gamma 1' 'lab heal gamma 1'
	count_mails 3 'lab switch down' 'lab switch up'
	count_mails 3 'lab cut gamma' 'lab kill gamma &&
	    on alpha clustershell --yes fence confirm gamma && lab heal gamma && boot gamma'
}
count_links_cleanup() { cleanup; }

atf_test_case count_disks cleanup
count_disks_head() { needs 1500 systemctl; }
count_disks_body() {
	up_counting count-disks --array
	count_mails 2 'lab array all stall any && on gamma "setsid -f touch /srv/data/new >/dev/null 2>&1"' \
	    'lab array all heal'
	count_mails 2 '! on gamma "cat /dev/zero >/srv/data/big"' 'on gamma rm /srv/data/big'
	count_mails 1 'on gamma "clustershell --json fs | jq .data[0].pid | xargs kill -9"' :
}
count_disks_cleanup() { cleanup; }

# up_mailer NAME PACKAGES OPTION...: only the node gets and runs the packages.
up_mailer() {
	debs=$(cd "$O" && pwd -P)/bench/mail-$1
	mkdir -p "$debs/partial"
	# shellcheck disable=SC2086 # several packages
	apt-get install -qq -y --download-only --no-install-recommends --reinstall \
	    -o Dir::Cache::archives="$debs" -o Debug::NoLocking=1 $2 ||
	    atf_skip "cannot get $2"
	name=$1
	shift 2
	up_machines "mail-$name" -n 1 --no-fs --fencing manual --detect wan "$@"
	cp -r "$debs" "$D/debs"
	await_boot alpha
	cat >"$D/install" <<-EOF
	echo '127.0.1.1 alpha.lab.invalid alpha' >>/etc/hosts
	printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
	chmod 755 /usr/sbin/policy-rc.d
	echo 'postfix postfix/main_mailer_type select Local only' | debconf-set-selections
	DEBIAN_FRONTEND=noninteractive dpkg -i --no-triggers $D/debs/*.deb
	useradd -m ops
	EOF
	# A busy guest can lose the connection of a long command.
	must alpha "setsid -f sh -c 'sh -e $D/install; echo status \$?' >$D/installed 2>&1"
	eventually 900 grep -q '^status' "$D/installed" || give_up alpha install "never ended"
	atf_check -o match:'^status 0' cat "$D/installed"
	install_product
	must alpha 'systemctl start clusterd'
	quote_manual clusterd-admin.7 'alerts: {mail' | sed 's/example.org/localhost/' >"$D/line"
	must alpha "cat $D/line >>$FILE && clustershell reload"
}

# arrives SUBJECT: the mailbox is emptied afterwards.
arrives() {
	soon alpha "grep -xE 'Subject: (error: )?.demo. alpha: $1' /var/mail/ops"
	must alpha 'cd /var/mail && cat ops && grep -q ^From: ops && grep -q ^Date: ops && : >ops'
}

# No daemon of exim runs, so only the child that sendmail leaves can deliver.
check_exim() {
	must alpha 'clustershell alerts test'
	arrives test
	fail_job alpha
	arrives "$ODD_JOB"
}

atf_test_case exim cleanup
exim_head() { needs 900 systemctl apt-get; }
exim_body() {
	up_mailer exim exim4-daemon-light
	check_exim
}
exim_cleanup() { cleanup; }

atf_test_case guest cleanup
guest_head() { needs 1800 systemctl apt-get linux.uml; }
guest_body() {
	up_mailer guest exim4-daemon-light --guests
	check_exim
}
guest_cleanup() { cleanup; }

atf_test_case postfix cleanup
postfix_head() { needs 900 systemctl apt-get; }
postfix_body() {
	up_mailer postfix 'postfix msmtp'
	must alpha 'systemctl start postfix postfix@- && clustershell alerts test'
	arrives test
	must alpha 'printf "account default\nhost 127.0.0.1\nfrom root@localhost\n" >/etc/msmtprc'
	must alpha 'ln -sf /usr/bin/msmtp /usr/sbin/sendmail && clustershell alerts test'
	arrives test
}
postfix_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case faults
	atf_add_test_case count_nodes
	atf_add_test_case count_links
	atf_add_test_case count_disks
	atf_add_test_case exim
	atf_add_test_case guest
	atf_add_test_case postfix
}
