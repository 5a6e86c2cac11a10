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
