#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A pod on a real kubelet returns after a remount, and finds its data on another
# node.  There is no control plane: the recipe's pod is a static one, and this
# case moves it.

# shellcheck source=/dev/null
. "${0%/*}/platform.sh"
TOOLS=/opt/kubernetes
PODS=/etc/kubernetes/manifests

install_kubelet() {
	[ ! -x $TOOLS/bin/kubelet ] || return 0
	needs micromamba
	micromamba create -qy -p $TOOLS --override-channels -c conda-forge \
	    kubernetes-node || skip "conda-forge's kubernetes-node cannot be installed"
}

# The image is also the sandbox's, which has no /data.  Its program never exits,
# and has no file open for long.
make_container_image() {
	mkdir -p "$D/image/root/bin"
	cp "$(command -v busybox)" "$D/image/root/bin"
	for name in sh sleep; do
		ln -s busybox "$D/image/root/bin/$name"
	done
	tar -cf "$D/image/layer.tar" -C "$D/image/root" .
	cat >"$D/image/config.json" <<-EOF
	{"architecture": "$(dpkg --print-architecture)", "os": "linux",
	"config": {"Env": ["PATH=/bin"], "Cmd": ["sh", "-c",
	"while :; do echo \$HOSTNAME >>/data/log; sleep 1; done"]},
	"rootfs": {"type": "layers", "diff_ids":
	["sha256:$(sha256sum <"$D/image/layer.tar" | cut -d' ' -f1)"]}}
	EOF
	echo '[{"Config": "config.json", "RepoTags": ["example.org/app:1"],
	    "Layers": ["layer.tar"]}]' >"$D/image/manifest.json"
	tar -cf "$D/image.tar" -C "$D/image" manifest.json config.json layer.tar
}

# A node has no cgroup controllers, and its root cannot hold an overlay.
write_settings() {
	cat >"$D/containerd.toml" <<-EOF
	version = 2
	[plugins."io.containerd.grpc.v1.cri"]
	sandbox_image = "example.org/app:1"
	disable_cgroup = true
	disable_apparmor = true
	restrict_oom_score_adj = true
	EOF
	cat >"$D/kubelet.yaml" <<-EOF
	apiVersion: kubelet.config.k8s.io/v1beta1
	kind: KubeletConfiguration
	staticPodPath: $PODS
	enableServer: false
	healthzPort: 0
	authentication: {webhook: {enabled: false}}
	authorization: {mode: AlwaysAllow}
	cgroupsPerQOS: false
	enforceNodeAllocatable: []
	failSwapOn: false
	localStorageCapacityIsolation: false
	makeIPTablesUtilChains: false
	evictionHard: {memory.available: 1Mi}
	EOF
	# kubelet sets kernel.panic and others, which the nodes share with the host.
	cat >"$D/check-sysctls" <<-'EOF'
	for file in /proc/sys/kernel/* /proc/sys/kernel/keys/* /proc/sys/vm/*; do
		[ -d "$file" ] || [ ! -w "$file" ] ||
		    { echo "$file is writable"; exit 1; }
	done
	findmnt -no OPTIONS /proc/sys | tail -n 1 | grep ^ro,
	EOF
	cat >"$D/kubelet.service" <<-EOF
	[Service]
	ExecStartPre=sh $D/check-sysctls
	ExecStart=$TOOLS/bin/kubelet --config $D/kubelet.yaml
	EOF
}

# kubelet finds the values that it wants in read-only files, and writes none.
start_kubelet() {
	must "$1" "sh $D/check-sysctls"
	for setting in kernel/panic=10 kernel/panic_on_oops=1 \
	    vm/overcommit_memory=1 vm/panic_on_oom=0 \
	    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
		file=/run/sysctl/${setting%=*}
		must "$1" "mkdir -p ${file%/*} && echo ${setting#*=} >$file &&
		    mount --bind -o ro $file /proc/sys/${setting%=*}"
	done
	must "$1" "ln -sf null /dev/kmsg &&
	    mkdir -p $PODS /etc/containerd /var/lib/containerd /var/lib/kubelet &&
	    mount -t tmpfs none /var/lib/containerd &&
	    cp $D/containerd.toml /etc/containerd/config.toml &&
	    cp $D/kubelet.service /etc/systemd/system && systemctl daemon-reload &&
	    systemctl start containerd && ctr -n k8s.io image import $D/image.tar &&
	    systemctl start kubelet"
}

# print_pod NAME: the template of the recipe, on the node's network.
print_pod() {
	printf 'apiVersion: v1\nkind: Pod\nmetadata: {name: %s}\n' "$1"
	sed -n '/^    spec:/,$s/^    //p' "$D/deployment"
	echo '  hostNetwork: true'
}

# logs NODE FOLDER: a pod on that node appends to the log in that folder.
logs() {
	count="grep -cx $1 /srv/data/$2/log"
	soon gamma "$count"
	soon gamma "[ \$($count) -gt $(on gamma "$count") ]"
}

needs containerd ctr runc busybox
install_kubelet
prepare_cluster
blocks "Give pods of Kubernetes a shared directory"
example
take deployment
make_container_image
write_settings

step "the recipe's pod, and a control with subPath"
print_pod app >"$D/app.yaml"
print_pod control | sed 's|mountPath: /data|&, subPath: sub|' >"$D/control.yaml"
must alpha "install -d -o 1000 /srv/data/app/sub && mkdir -p $PODS &&
    cp $D/app.yaml $D/control.yaml $PODS"
start_kubelet alpha
logs alpha app
logs alpha app/sub

step "the pod returns after standby"
refused alpha 'clustershell node alpha standby' 'in the container of'
must alpha 'clustershell node alpha standby --force'
# kubelet replaces its bind mount only while the kernel has cached its attributes.
bind=$(on alpha 'grep -o "/[^ ]*volume-subpaths[^ ]*" /proc/mounts') ||
    fail "kubelet has no bind mount"
soon alpha "! test -e $bind"
must alpha 'clustershell -c "node alpha resume; wait fs data 120"'
was_killed alpha sh
logs alpha app
soon alpha 'journalctl -u kubelet | grep "subPath" | grep CreateContainerConfigError'
must alpha "rm $PODS/control.yaml"

step "the pod returns after the death of its mount"
kill_mount alpha
soon alpha 'clustershell mount data'
logs alpha app
must alpha 'systemctl is-active kubelet containerd'

step "alpha loses power"
lose_node alpha
NODES=beta
must beta "mkdir -p $PODS && cp $D/app.yaml $PODS"
start_kubelet beta
logs beta app
must beta 'grep -cx alpha /srv/data/app/log'
finish "$(on beta "sh $D/check-sysctls >/dev/null && $TOOLS/bin/kubelet --version"), $(containerd --version | cut -d' ' -f1,3)"
