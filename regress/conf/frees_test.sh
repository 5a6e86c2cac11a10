#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that conf_fence_frees() and W112 agree with each row of the table WHAT FAILS OVER
# BY ITSELF in clusterd-admin(7).

SRC=@SRC@
O=@O@

# print_fencing ROW: the section that the first column describes.
print_fencing() {
	[ "$1" != 'fencing: manual' ] || { echo "$1" && return; }
	levels=$(echo "$1" | sed 's/, such as .*//; s/ or hypervisor//; s/\(a \)*power switch/power/
	    s/driver: //g; s/, then /], [/g')
	echo 'fencing:'
	echo "  levels: {alpha: [[$levels]], beta: [[$levels]]}"
	echo '  devices:'
	for device in $(echo "$levels" | tr -d '[],'); do
		case $device in
		power) kind='agent: /bin/true, trusted: true' ;;
		storage) kind='driver: reservation' ;;
		watchdog) kind='driver: watchdog, timeout: 60s' ;;
		*) kind="driver: $device" ;;
		esac
		echo "    $device: {$kind, targets: {alpha: {}, beta: {}}}"
	done
}

atf_test_case table
table_body() {
	sed -n '/^.Sh WHAT FAILS OVER/,/^.El/s/^.It //p' "$SRC/man/clusterd-admin.7" |
	    sed '1d; s/ Ta /|/g' >rows
	[ "$(wc -l <rows)" -ge 8 ] || atf_fail "the manual's table is not found"
	while IFS='|' read -r fence dead _; do
		cat >cluster.yaml <<-END
		cluster: demo
		nodes: {alpha: {id: 1, links: [192.0.2.1]}, beta: {id: 2, links: [192.0.2.2]}}
		quorum: {device: {path: /dev/disk/by-id/quorum}}
		filesystems: {data: {device: /dev/disk/by-id/data, mount: /srv/data}}
		services: {db: {unit: db}}
		$(print_fencing "$fence")
		END
		"$O/sbin/clusterd" -nv -f cluster.yaml >/dev/null 2>said || :
		grep -qx "node alpha: if it is dead, its fence frees $dead" said ||
		    atf_fail "$fence: the manual says \"$dead\"; clusterd says: $(cat said)"
		# Manual fencing has a warning of its own.
		grep -q 'W112\|W071' said && warns=yes || warns=no
		[ "$dead" = all ] && expected=no || expected=yes
		atf_check_equal "$fence: $expected" "$fence: $warns"
	done <rows
}

# write_pair QUORUM FENCE TIMEOUT: membership follows fencing, and the watchdog
# has its default timeout.
write_pair() {
	cat >cluster.yaml <<-END
	cluster: demo
	nodes: {alpha: {id: 1, links: [192.0.2.1]}, beta: {id: 2, links: [192.0.2.2]}}
	filesystems: {data: {device: /dev/disk/by-id/data, mount: /srv/data}}
	services: {db: {unit: db}}
	$(print_fencing "$2" | sed 's/, timeout: 60s//')
	quorum: {$1}
	membership: {failure_timeout: $3}
	END
}

check_facts() { atf_check "$@" "$O/bin/clustershell" cluster facts cluster.yaml; }

# Each step that W112 advises is accepted, and the last ends the warning.
atf_test_case advice
advice_body() {
	write_pair 'two_node: true' storage 5s
	check_facts -o match:'W112.*fix: replace two_node by a witness or a quorum disk, then'
	for vote in 'witness: 192.0.2.9' 'path: /dev/disk/by-id/quorum'; do
		write_pair "device: {$vote}" storage 5s
		check_facts -o match:'W112.*fix: add a later fence level'
		for level in watchdog power; do
			write_pair "device: {$vote}" "storage, then $level" 30s
			check_facts -o not-match:W112 -o match:'^frees.beta=all'
		done
	done
}

atf_test_case watchdog_default
watchdog_default_body() {
	for pair in 700ms=10s 5s=13s 30s=60s; do
		write_pair '' watchdog "${pair%=*}"
		check_facts -o match:"^fencing.devices.watchdog.timeout=${pair#*=}\$"
	done
	cat >cluster.yaml <<-END
	$(sed -n '/^```yaml/,/^```/p' "$SRC/README.md" | grep -v '^```\|^fencing')
	$(sed -n '/^The same with the watchdogs/,/^\.Ed/p' "$SRC/man/clusterd-fencing.7" | grep '^fencing\|^ ')
	END
	check_facts -o match:'^frees.gamma=all' -o not-match:'^warning'
}

atf_init_test_cases() {
	atf_add_test_case table
	atf_add_test_case advice
	atf_add_test_case watchdog_default
}
