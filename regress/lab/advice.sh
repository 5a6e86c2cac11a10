# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For soak.sh and admin.sh: the table of advice.  It translates each next step of
# `status`, `health`, `why` and the mails into the responses of an operator.  A text
# that the table lacks fails the run: add a row when you add or reword a step.
#
#   none                 the text only informs
#   read COMMAND         the output of that command has the step
#   type COMMAND         a command of clustershell on the node that advises
#   reload NODE COMMAND  the same for a reload, on NODE
#   copy [NODE]          copies cluster.yaml to NODE or to all, and restarts there
#   start [NODE...]      starts those machines and their daemons, or all
#   repair THING         repairs the network or the fence device
#   switch_off NODE      cuts its power, and confirms its fence
#   decide NODE          the same, if both nodes of a pair run, and the other is as fit
#   confirm NODE         confirms its fence, if it is off
#   force VERB [NODE...] types `quorum VERB` if those nodes, or all others, are off
#   restart NODE         restarts its daemon
#   reboot               reboots the node that advises
#   storage              work on disks and volumes; the faults of soak.sh end without it

# A row is "EXPRESSION => RESPONSE | ALTERNATIVE".  The first expression that matches
# the whole text counts.  NODE and NODES are groups, and FACT is a clause without a step.
sed -E '/^(#|$)/d; s/NODES/([a-z, ]+)/g; s/NODE/([a-z]+)/g; s/FACT/[^;]*/g
    s/^(.*) => (.*)/s%^\1$%\2%p; t/' >"$work/responses.sed" <<'EOF'
# Commands that only show.
(status|health|why [a-z]+( [a-z]+)?) => read \1
health, (for the conditions that remain|here and on the other nodes) => read health
FACT; see: health => read health
(why service [a-z]+); find the fault in the log of NODE => read \1
(links|nodes|events|quorum|timers|fs|key|lockspaces|fence history(; events)?) => none
(explain [A-Z_]+|man [a-z-]+|clusterd -n|@NODE health|on NODE: health) => none
(on NODE: )?systemctl status clusterd => none
fence history; find the fault in the log of NODE => none
(check the kernel log|why fs; if that shows no cause, ).* => none

# States that end by themselves.
(this node is in no view yet|lease expired: FACT) => none
(the cluster stops|this node stops, and keeps its vote)FACT => none
NODE waits for its disk, or hangs, FACT; after FACT the others continue without it => none

# Quorum.
start NODES; or, if these nodes are surely off: quorum (override|unblock) => start \1 | force \2 \1
. more FACT: start NODES, or repair the network FACT; or, if these nodes are surely off: quorum override => start \1 | repair network | force override \1
start every node that is off, FACT; or, if all other nodes are surely off: quorum override => start | force override
start clusterd on NODES; if it runs, open UDP port FACT => start \1 | repair network
on NODE: systemctl status clusterd; if it runs, open UDP port FACT => start \1 | repair network
wait for the failure timeout, and if this lasts, open UDP port [0-9]+ in the firewall of FACT(; or see health there)? => repair network
switch NODE on if it is off; if clusterd has stopped there and does not start, reboot it => start \1
FACT, and may be using the volumes: repair the network, or start NODES; this node then rejoins; if that is impossible, see: why quorum => repair network | start \1 | read why quorum
only if you have verified that NODES (is|are) off, type: quorum (override|unblock) => force \3 \1
first bring the missing voters back; see: quorum => start
first bring the quorum device back; then: health => repair network
first bring NODES back; then: health => start \1

# Fences.
switch NODE off by hand, make sure that it is off, then type: fence confirm \1 => switch_off \1
repair its fence device, or switch NODE off by hand, make sure that it is off, then type: fence confirm \1 => repair device | switch_off \1
let it rejoin, or switch NODE off by hand, make sure that it is off, then type: fence confirm \1 => start \1 | switch_off \1
fence history; find the fault in the log of NODE, and start that node if it is off => start \1
repair fence device .*; then type: fence test [a-z]+ => repair device
(fence test [a-z]+) => type \1
if both run, repair the network, or switch only NODE off, unless it has fenced its peer or alone has quorum or clients; once NODE is surely off, type: fence confirm \2 => repair network | decide \1 | confirm \2
if FACT has quorum, follow its status; otherwise, for NODE: FACT, and type: fence confirm \1 => repair network | confirm \1
only if you have verified that NODE is off, type: fence confirm \1 => confirm \1
reboot => reboot

# Configuration and maintenance.
cluster.yaml was edited on NODE.*, then type: (reload( --confirm 60s)?) => reload \1 \2
reload --check => type reload
cluster.yaml is not confirmed, FACT, type: (config confirm) => type \1
NODE runs, but stays out, FACT: copy this node's file there, then type there: systemctl restart clusterd => copy \1
NODE has another cluster.yaml: copy one file to all nodes, .* => copy
this node started with an edited FACT: start them with the same file; if the others are off, and stay off, type: quorum unblock => copy | force unblock
(key use|key drop|cluster upgrade) => type \1
this node is in standby; after the maintenance, type: (node NODE resume) => type \1
on NODE: systemctl restart clusterd => restart \1
node NODE standby; then restart clusterd there, and resume the node => restart \1

# Volumes.
if this lasts, and another node can still write to the volume, type there: fence NODE => none
(clustershell|volume [a-z]+ was unmounted; type:) (mount [a-z]+) => type \2
restart these programs => none
(mount.gfs /FACT|unmount it, and mount it as before) => storage
(repair the disk, or )?unmount the volume on all nodes( and copy it|, then run fsck.gfs) => storage
wait, or run gfs thaw on that node => none
"fs" names the process; continue it, or kill it and mount again => storage
(uncover the mount|allow CAP_DAC_READ_SEARCH|continue or kill that gfs-prober).* => storage
first turn off any array cache without a battery; run: echo .*; # for later (logins|connections), FACT => storage
add space to the array, or make the disk writable => storage
remove the cause.*, then (mount it|write the file) again.* => storage
remove files, or enlarge the disk and run: gfs grow FACT => storage
free space (on that file system|there, or repair that disk) => storage
(clustershell fence test, follow clustershell status|without quorum, .*), then: clustershell mount [a-z]+ => storage
EOF

# These may precede a step.
HINTS='check that no firewall drops UDP port [0-9]+|[^;]*: compare the key files'
HINTS="$HINTS|guests with failover: reservation may be paused"
HINTS="$HINTS|(start the witness, or )?restore access to (it|the quorum disk)"

# look_up_advice SOURCE TEXT: sets $responses, with a line for each alternative.
look_up_advice() {
	responses=$(printf '%s\n' "$2" | sed -E "s/^(($HINTS); (otherwise )?)+//" |
	    sed -En -f "$work/responses.sed" | sed 's/,//g; s/ | /\n/g')
	[ -n "$responses" ] || fail "the table in advice.sh lacks this advice of $1: $2"
}
