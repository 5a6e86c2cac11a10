#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with Prometheus's own evaluator that each alert of prometheus-rules.yml
# fires on its fault, alone, and that none fires on a healthy node.  Each
# condition of health fires an alert, unless it is accepted.

RULES=@SRC@/conf/prometheus-rules.yml

# A series, its labels, and its values: FIRST+STEP, with a step each minute.
list_healthy() {
	cat <<-'EOF'
	up - 1+0
	quorate - 1+0
	failure_timeout_seconds - 0.7+0
	member peer="b",state="up" 1+0
	member peer="b",state="lost" 0+0
	member_silence_seconds peer="b" 0.1+0.001
	link_up peer="b",link="0" 1+0
	link_loss_ratio peer="b",link="0" 0.1+0
	link_rtt_seconds peer="b",link="0" 0.08+0
	fence_pending target="b" 0+0
	fence_operations_total target="b",result="fenced" 3+0
	fence_device_tested_nodes device="power" 3+0
	fence_device_usable_nodes device="power" 3+0
	lockspaces_blocked - 0+0
	service_state service="db",state="running" 1+0
	service_wanted service="db" 1+0
	service_no_failover service="db" 0+0
	service_state service="off",state="waiting" 1+0
	service_wanted service="off" 0+0
	service_state service="off",state="stuck" 0+0
	service_state service="slow",state="starting" 0+0
	service_wanted service="slow" 1+0
	service_state service="off",state="held" 0+0
	health code="SERVICE_UNPROVEN" 0+0
	health code="JOB_FAILING" 0+0
	health code="FS_DEAD",severity="error" 0+0
	health code="FENCE_NONE",severity="warning" 1+0
	health_status - 0+0
	fs_size_bytes fs="data" 1000+0
	fs_free_bytes fs="data" 60+0
	fs_blocked_seconds fs="data" 50+0
	fs_disk_requests_total fs="data" 0+1000
	fs_disk_request_seconds_total fs="data" 0+40
	fs_call_disk_seconds_sum fs="data" 0+40
	fs_call_lock_seconds_sum fs="data" 0+12
	fs_moves_total fs="data" 0+600
	EOF
}

# An alert, the series whose values cause it, and a part of their labels.
list_faults() {
	cat <<-'EOF'
	Down up 0+0
	NoQuorum quorate 0+0
	FencePending fence_pending 1+0
	LocksBlocked lockspaces_blocked 2+0
	NodeFenced fence_operations_total 3+1
	NodeMissing member 1+0
	LinkDown link_up 0+0
	LinkImpaired link_loss_ratio 0.15+0
	LinkImpaired link_rtt_seconds 0.1+0
	FenceDevice fence_device_usable_nodes 2+0
	NearMiss member_silence_seconds 0.4+0.001
	ServiceDown service_wanted 1+0
	ServiceDown service_state 1+0 starting
	ServiceStuck service_state 1+0 stuck
	ServiceNoFailover service_no_failover 1+0
	ServiceAtRisk health 1+0 SERVICE
	ServiceHeld service_state 1+0 held
	JobFailing health 1+0 JOB
	VolumeSpace fs_free_bytes 40+0
	VolumeBlocked fs_blocked_seconds 70+0
	SlowDisk fs_disk_request_seconds_total 0+60
	VolumeContended fs_call_lock_seconds_sum 0+24
	Error health 1+0 FS_DEAD
	Warning health_status 1+0
	EOF
}

# print_test [ALERT SERIES VALUES LABEL]
print_test() {
	printf -- '- name: %s\n  interval: 1m\n  input_series:\n' "${1:-healthy}"
	list_healthy | while read -r series labels values; do
		case "$series $labels" in "${2:-} "*"${4:-}"*) values=$3 ;; esac
		echo "  - series: clusterd_$series{instance=\"a\",${labels#-}}"
		echo "    values: ${values}x30"
	done
	cat <<-EOF
	  promql_expr_test:
	  - expr: count by (alertname) (ALERTS{alertstate="firing"})
	    eval_time: 30m
	    exp_samples:
	EOF
	[ $# = 0 ] || echo "    - {labels: '{alertname=\"Clusterd$1\"}', value: 1}"
}

atf_test_case fire
fire_head() { atf_set require.progs promtool; }
fire_body() {
	sed -n 's/^ *- alert: Clusterd//p' "$RULES" >alerts
	list_faults | cut -d ' ' -f 1 | uniq >tested
	atf_check diff alerts tested
	cp "$RULES" rules.yml
	{
		printf 'rule_files: [rules.yml]\ntests:\n'
		print_test
		list_faults | while read -r alert changed faulty label; do
			print_test "$alert" "$changed" "$faulty" "$label"
		done
	} >tests.yml
	atf_check -o match:SUCCESS promtool test rules tests.yml
}

# Each code is the only condition of an instance that has the code as its name.
atf_test_case codes
codes_head() { atf_set require.progs promtool; }
codes_body() {
	@O@/bin/clustershell -c explain | sed -n 's/^\([A-Z_]*\) (\([a-z]*\)).*/\1 \2/p' >codes
	atf_check grep -qx 'FS_MISSING error' codes
	cp "$RULES" rules.yml
	printf 'rule_files: [rules.yml]\ntests:\n- interval: 1m\n  input_series:\n' >tests.yml
	while read -r code severity; do
		case $severity in warning) status=1 ;; error) status=2 ;; *) status=3 ;; esac
		printf "  - {series: 'clusterd_%s{instance=\"$code\",%s}', values: %s+0x12}\n" \
		    health "code=\"$code\",severity=\"$severity\"" 1 \
		    health_status '' $status up '' $((status < 3))
	done <codes >>tests.yml
	cat >>tests.yml <<-'EOF'
	  promql_expr_test:
	  - expr: clusterd_health unless on (instance) ALERTS{alertstate="firing"}
	    eval_time: 12m
	  - expr: >-
	      clusterd_health{severity!="warning"}
	      unless on (instance) ALERTS{alertstate="firing",severity="critical"}
	    eval_time: 3m
	EOF
	atf_check -o match:SUCCESS promtool test rules tests.yml
}

atf_init_test_cases() {
	atf_add_test_case fire
	atf_add_test_case codes
}
