#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Containers of podman keep the volume across remounts, and do not hold up an
# unmount or standby.  Also proves what the recipe says of user namespaces and
# of overlayfs.

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
RESTART='systemctl restart clusterd && clustershell wait fs data 120'

# The image "app" is busybox.  A lab node cannot give a container a network or
# limits, its root cannot hold an overlay, and its /proc is partly covered,
# which forbids another /proc in a user namespace.  The image's sleep ignores
# SIGTERM, so each stop would wait 10 s.
prepare_podman() {
	mkdir -p "$D/image/bin"
	cp "$(command -v busybox)" "$D/image/bin"
	for name in sh cat touch chown rm sleep; do
		ln -s busybox "$D/image/bin/$name"
	done
	tar -cf "$D/image.tar" -C "$D/image" .
	cat >"$D/containers.conf" <<-EOF
	[containers]
	netns = "none"
	cgroups = "disabled"
	default_ulimits = []
	default_sysctls = []
	[engine]
	runtime = "crun"
	stop_timeout = 0
	EOF
	must "$NODES" "cp $D/containers.conf /etc/containers &&
	    mkdir -p /var/lib/containers /run/proc &&
	    mount -t tmpfs none /var/lib/containers &&
	    mount -t proc none /run/proc &&
	    podman import -q -c 'CMD sleep 1000' $D/image.tar app"
}

# sees CONTAINER FOLDER: the container on alpha reads beta's latest write.
sees() {
	serial=$((${serial:-0} + 1))
	must beta "echo $serial >/srv/data/web/serial"
	soon alpha "podman exec $1 cat $2/serial | grep -x $serial"
}

service() {
	step "a service with a folder of the volume, in a user namespace"
	take web.service
	must alpha "cp $D/web.service /etc/systemd/system"
	example
	sees web /web
	must alpha "podman exec web sh -c 'touch /web/own && chown 33 /web/own'"
	must beta 'stat -c %u /srv/data/web/own | grep -x 100033'
	refused alpha 'podman exec web chown 0 /web/serial' 'not permitted'
	must alpha "$RESTART"
	sees web /web
	must alpha 'systemctl stop srv-data.mount && ! pgrep -x mount.gfs &&
	    systemctl start web'
	sees web /web

	step "the service returns after standby"
	refused alpha 'clustershell node alpha standby' 'mount /web in the container'
	must alpha 'clustershell --yes node alpha standby --force &&
	    clustershell -c "node alpha resume; wait fs data 120"'
	sees web /web
	must alpha 'systemctl stop web'

	step "idmapped mounts are refused"
	refused alpha 'podman run --rm -v /srv/data/web:/web:idmap \
	    --uidmap 0:100000:65536 app touch /web/mapped' 'Invalid argument'
}

propagation() {
	step "a container with the folder above the mount point"
	example
	sees app /srv/data/web
	must alpha "$RESTART"
	sees app /srv/data/web
	must alpha 'clustershell node alpha standby'
	refused alpha 'podman exec app touch /srv/data/lost' 'not permitted'
	must alpha 'clustershell -c "node alpha resume; wait fs data 120"'
	sees app /srv/data/web
	must alpha 'umount /srv/data && ! pgrep -x mount.gfs'
	refused alpha 'podman exec app touch /srv/data/lost' 'not permitted'
	must alpha 'systemctl start srv-data.mount'
	sees app /srv/data/web
	must alpha 'podman rm -f app'
}

control() {
	step "control: $1, without a service"
	must alpha "podman run -d --name plain -v $1 app"
	sees plain "$2"
	must alpha "$RESTART"
	refused alpha "podman exec plain cat $2/serial" 'not connected'
	must alpha 'podman restart plain &&
	    umount /srv/data 2>&1 | grep "still in use" && podman rm -f plain'
	must alpha 'systemctl start srv-data.mount'
}

overlays() {
	step "podman's layers on the volume, a folder for each node"
	podman="podman --root /srv/data/\$(hostname) --runroot /run/layers"
	podman="$podman --storage-driver overlay"
	must "$NODES" "$podman import -q $D/image.tar app &&
	    $podman run --rm app sh -c 'rm /bin/sleep && ! test -e /bin/sleep &&
	    cat /proc/mounts' | grep 'upperdir=/srv/data/'"

	step "the kernel does not notice one upper directory on two nodes"
	must alpha 'mkdir /srv/data/upper /srv/data/work'
	layers=lowerdir=/srv/data/web,upperdir=/srv/data/upper
	mount="mount -t overlay -o index=on,$layers,workdir=/srv/data/work none"
	must "$NODES" "$mount /mnt && cat /mnt/serial"

	step "an overlay keeps the volume in use, and fails after a remount"
	must beta 'umount /srv/data 2>&1 | grep "still in use"'
	must alpha "$RESTART"
	refused alpha 'cat /mnt/serial' 'not connected|Stale file handle'
}

needs podman crun busybox
machines
blocks "Use the volume in containers"
prepare_podman
service
propagation
control /srv/data/web:/web:rslave /web
control /srv:/srv /srv/data/web
overlays
finish "$(podman --version)"
