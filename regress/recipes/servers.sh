#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The tasks of clusterd-admin(7) with Debian's redis and HAProxy.  A move keeps the
# keys of redis, a restore under a hold starts no server elsewhere, and the address
# of HAProxy leaves a node whose HAProxy has stopped.

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
REDIS='redis-cli --no-auth-warning -h 10.0.0.53 -a PASSWORD'
FETCH='curl -fsS -m 5 --noproxy "*" http://10.0.0.54:8080/hostname'

add_entry() {
	take entry
	must alpha "cat $D/entry >>/etc/cluster/cluster.yaml"
}

redis() {
	step "redis keeps its keys through a move"
	blocks "Run redis as a service" clusterd-admin.7
	# The unit executes libraries only from /usr/lib, but the nodes have inherited
	# this machine's ld.so.conf, which may prefer those of another compiler.
	must "$NODES" 'ldconfig -X -f /dev/null && systemctl start redis-server'
	example
	take volume.conf
	must "$NODES" "install -D -m 644 $D/volume.conf \
	    /etc/systemd/system/redis-server.service.d/volume.conf"
	add_entry
	example
	must gamma "$REDIS set key old | grep -x OK"
	for node in beta alpha; do
		must gamma "clustershell service cache move $node && $REDIS get key | grep -x old"
	done
	must gamma '! clustershell health | grep SERVICE_KILLED'
}

restore() {
	step "a backup is restored under a hold"
	blocks "Restore or upgrade the data of a service" clusterd-admin.7
	must alpha "cp /srv/data/redis/dump.rdb /root && $REDIS set key new | grep -x OK"
	example
	must gamma "$REDIS get key | grep -x old"
	must alpha 'systemctl is-active redis-server'
}

haproxy() {
	step "the address follows a running HAProxy"
	blocks "Put an address in front of HAProxy" clusterd-admin.7
	take site
	must gamma 'ip address add 10.0.0.11/24 dev eth0 &&
	    systemd-run busybox httpd -f -p 10.0.0.11:80 -h /etc'
	must "$NODES" "cat $D/site >>/etc/haproxy/haproxy.cfg"
	add_entry
	example
	soon gamma "$FETCH"
	holder=$(on gamma 'clustershell service' | awk '$1 == "front" { print $3 }')
	must "${holder:?}" 'ip address | grep 10.0.0.54 && systemctl stop haproxy'
	began=$(date +%s%3N)
	soon "$holder" '! ip address | grep 10.0.0.54'
	took=$(($(date +%s%3N) - began))
	soon gamma "$FETCH"
}

needs redis-server haproxy busybox curl
machines
NODES="alpha beta gamma"
share_secret
must alpha 'echo services: >>/etc/cluster/cluster.yaml'
redis
restore
haproxy
finish "the address left a stopped HAProxy after $took ms"
