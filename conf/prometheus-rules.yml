# SPDX-License-Identifier: ISC
# Alerts for Prometheus: clusterd-metrics(7).  Take this file into rule_files.
groups:
- name: clusterd
  rules:
  - alert: ClusterdDown
    expr: clusterd_up == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "clusterd does not run on {{ $labels.instance }}"
      description: "See why: systemctl status clusterd; journalctl -u clusterd"
  - alert: ClusterdNoQuorum
    expr: clusterd_quorate == 0
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} has no quorum: locks and volumes wait"
      description: "See what is missing: clustershell -c 'why quorum'"
  - alert: ClusterdFencePending
    expr: clusterd_fence_pending == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.target }} is lost, and not fenced after a minute"
      description: "Its locks are frozen until then: clustershell -c fence"
  - alert: ClusterdLocksBlocked
    expr: clusterd_lockspaces_blocked > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "Programs on {{ $labels.instance }} wait for locks"
      description: "See for whom: clustershell -c lockspaces"
  - alert: ClusterdNodeFenced
    expr: increase(clusterd_fence_operations_total{result="fenced"}[15m]) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.target }} was fenced"
      description: "See why: clustershell -c 'fence history'"
  - alert: ClusterdNodeMissing
    expr: max without (peer, state) (clusterd_member{state=~"joining|held|lost|fenced|absent"}) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "A node is missing, as {{ $labels.instance }} sees it"
      description: "See which one: clustershell -c nodes"
  - alert: ClusterdLinkDown
    expr: clusterd_link_up == 0 and on (instance, peer) clusterd_member{state="up"} == 1
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "Link {{ $labels.link }} from {{ $labels.instance }} to {{ $labels.peer }} is down"
      description: "Others carry on; see for how long: clustershell -c links"
  - alert: ClusterdLinkImpaired
    expr: >-
      (clusterd_link_loss_ratio > 0.125 or clusterd_link_rtt_seconds
      > on (instance) group_left () clusterd_failure_timeout_seconds / 8)
      and clusterd_link_up == 1
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "Link {{ $labels.link }} from {{ $labels.peer }} to {{ $labels.instance }} is lossy or slow"
      description: "Find the node with bad figures to all peers: clustershell -c '@all links'"
  - alert: ClusterdFenceDevice
    expr: clusterd_fence_device_usable_nodes < clusterd_fence_device_tested_nodes
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "Some nodes cannot use the fence device {{ $labels.device }}"
      description: "See what it answers: clustershell -c 'fence test {{ $labels.device }}'"
  - alert: ClusterdNearMiss
    expr: >-
      changes(clusterd_member_silence_seconds[15m]) > 0 and clusterd_member_silence_seconds
      > on (instance) group_left () clusterd_failure_timeout_seconds / 2
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.peer }} was silent for more than half the time after which it is lost"
      description: "Find what stops it, or choose a slower membership.detect: cluster.yaml(5)"
  - alert: ClusterdServiceDown
    expr: >-
      max without (state) (clusterd_service_state{state=~"waiting|starting|stopping|halted|held|down|failed"}) == 1
      and clusterd_service_wanted == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "Service {{ $labels.service }} runs nowhere"
      description: "See why: clustershell why service {{ $labels.service }}"
  - alert: ClusterdServiceStuck
    expr: clusterd_service_state{state="stuck"} == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "A process or an address of service {{ $labels.service }} cannot be removed"
      description: "See on which node: clustershell why service {{ $labels.service }}"
  - alert: ClusterdServiceNoFailover
    expr: clusterd_service_no_failover == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "Service {{ $labels.service }} would not survive a failure of its node"
      description: "See why: clustershell why service {{ $labels.service }}"
  - alert: ClusterdServiceAtRisk
    expr: clusterd_health{code=~"SERVICE_(UNGUARDED|UNPROVEN|UNTRUSTED|KILLED|OUTSIDE)"} == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "A service has the condition {{ $labels.code }}"
      description: "See which service, and the remedy: clustershell health"
  - alert: ClusterdServiceHeld
    expr: clusterd_service_state{state="held"} == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "Service {{ $labels.service }} is held for maintenance, and would not fail over"
      description: "End the maintenance: clustershell service {{ $labels.service }} resume"
  - alert: ClusterdJobFailing
    expr: clusterd_health{code="JOB_FAILING"} == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "A job fails repeatedly on {{ $labels.instance }}"
      description: "See which job, and its last status: clustershell health"
  - alert: ClusterdVolumeSpace
    expr: clusterd_fs_free_bytes / clusterd_fs_size_bytes < 0.05
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "Less than 5% of {{ $labels.fs }} is free"
      description: "Remove files, or enlarge the disk and run: gfs grow"
  - alert: ClusterdVolumeBlocked
    expr: clusterd_fs_blocked_seconds > 60
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "A call to {{ $labels.fs }} on {{ $labels.instance }} has waited for over a minute"
      description: "See for what: clustershell -c 'why fs'"
  - alert: ClusterdSlowDisk
    expr: >-
      rate(clusterd_fs_disk_request_seconds_total[5m]) / rate(clusterd_fs_disk_requests_total[5m]) > 0.05
      and rate(clusterd_fs_call_disk_seconds_sum[5m]) > 0.2
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "The disk of {{ $labels.fs }} takes over 50 ms for a request of {{ $labels.instance }}"
      description: "Compare the nodes, then check the array and the paths: clustershell top"
  - alert: ClusterdVolumeContended
    expr: rate(clusterd_fs_call_lock_seconds_sum[5m]) > 0.3 and rate(clusterd_fs_moves_total[5m]) > 5
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "Programs on {{ $labels.instance }} wait for files of {{ $labels.fs }} that other nodes use"
      description: "See which files: clustershell top"
  # These two cover each condition of health, also those of later versions.
  - alert: ClusterdError
    expr: clusterd_health{severity="error"} == 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} has the error {{ $labels.code }}"
      description: "See the fault and its next step: clustershell health"
  - alert: ClusterdWarning
    expr: clusterd_health_status == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} has a warning that alerts.accept does not list"
      description: "See the fault and its next step: clustershell health"
