/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The table of conditions, most urgent first.  A released code keeps its name
 * and meaning.  After changing a text, run `make health-manual` to regenerate
 * clusterd-health(7).
 */

#include "health.h"

static const struct condition table[] = {
	{ "DAEMON_DOWN", SEV_UNKNOWN, SCOPE_NODE, daemon_down,
	    "The local clusterd is unreachable, so the state of the cluster "
	    "is unknown.",
	    { "clusterd was stopped, or could not start.",
		"This user may not use its socket, or clusterd has too "
		"many clients." },
	    { "Find out why it exited: systemctl status clusterd; "
	      "journalctl -u clusterd.",
		"Check the configuration with clusterd -n." } },
	{ "NODE_REMOVED", SEV_ERROR, SCOPE_NODE, node_removed,
	    "Another node reports that this node is not part of the cluster. "
	    "This node does not join a view, mount volumes or fence. No other "
	    "condition is reported.",
	    { "This node was removed from cluster.yaml(5), and still "
	      "has the old file.",
		"This node is new, and was started before it was added to "
		"the other nodes' file." },
	    { "Stop it permanently: systemctl disable --now clusterd.",
		"Or add it to the file of a running node, and type "
		"\"reload\" there. It then joins automatically.",
		"If the node that the message names is permanently gone, "
		"remove that node from the local file, and restart "
		"clusterd." } },
	{ "QUORUM_LOST", SEV_ERROR, SCOPE_CLUSTER, quorum_lost,
	    "This node has no quorum. Locks and volumes are blocked; no data "
	    "is lost.",
	    { "Too many nodes are off or unreachable.",
		"The quorum device is unreachable." },
	    { "If the missing nodes are running, open the UDP port of "
	      "transport.port, 5600 by default, in the firewall of each "
	      "node.",
		"If the links use TIPC, run clusterd -n and tipc link list on each node.",
		"Start the missing nodes, or repair the network: "
		"\"quorum\" lists the nodes, \"links\" the paths to them.",
		"Only if all other nodes are certainly off: \"quorum "
		"override\"." } },
	{ "QUORUM_WAIT_ALL", SEV_ERROR, SCOPE_CLUSTER, quorum_wait_all,
	    "wait_for_all is on: after a cold start of the cluster, this node "
	    "has no quorum until it has seen every voter once.",
	    { "Some nodes have not started yet, or are unreachable." },
	    { "Start the missing nodes.",
		"Only if they are certainly off: \"quorum unblock\"." } },
	{ "NODE_STALLED", SEV_ERROR, SCOPE_CLUSTER, node_stalled,
	    "A member's machine answers, but its clusterd makes no progress. "
	    "The other nodes wait for it.",
	    { "The disk with its state directory is slow or has failed.",
		"Its machine is swapping or short of CPU time." },
	    { "Check that disk.",
		"There is no need to switch the node off: the others "
		"continue without it after the timeout that \"status\" "
		"shows." } },
	{ "PROVIDER_WAIT", SEV_ERROR, SCOPE_NODE, provider_wait,
	    "A member is silent, but the membership provider still lists it. "
	    "The cluster waits, up to membership.provider_timeout; locks and "
	    "volumes may be blocked meanwhile.",
	    { "The node or the network has failed, and the provider has not "
	      "decided yet.",
		"The provider reaches the node over another network." },
	    { "Wait: the node returns, or it is lost and fenced.",
		"If only the links of clusterd are down, repair them: see "
		"\"links\"." } },
	{ "NODE_LOST", SEV_ERROR, SCOPE_CLUSTER, node_lost,
	    "A node has disappeared without a clean leave, and may still "
	    "write. Its locks are released only after it is fenced.",
	    { "It crashed, lost power, or hangs.",
		"All of its links are down." },
	    { "\"fence\" shows the progress of fencing, and \"events\" "
	      "the last contact.",
		"If fencing does not finish, see FENCE_FAILED and "
		"FENCE_MANUAL." } },
	{ "FENCE_FAILED", SEV_ERROR, SCOPE_CLUSTER, fence_failed,
	    "The fence devices have failed to fence a lost node. clusterd "
	    "keeps retrying.",
	    { "The device is unreachable, or refuses the login.",
		"The device has lost power together with the node." },
	    { "Repair the device: \"fence test\" shows its error.",
		"Or follow \"why fence\", which says whether to switch "
		"the node off and confirm that. The confirmation of a "
		"running node would corrupt the volume." } },
	{ "FENCE_MANUAL", SEV_ERROR, SCOPE_CLUSTER, fence_manual,
	    "The fence of a lost node waits for an operator.",
	    { "The node has no fence device, or none of its devices can "
	      "fence it." },
	    { "Follow \"why fence\", which says whether to switch "
	      "the node off and confirm that.",
		"Configure a fence device for the node: see "
		"clusterd-fencing(7)." } },
	{ "FENCE_ACCESS", SEV_ERROR, SCOPE_NODE, check_fence_access,
	    "A storage fence has not confirmed that this node may write to the "
	    "shared disks. New mounts wait. After the loss of a node that may "
	    "have had quorum too, mounted volumes also wait.",
	    { "The agent fails, or a disk does not answer.",
		"The disks have lost the key of this node, or of another member.",
		"The node has logged in to the array again, and cannot start "
		"over now.",
		"The paths of a disk disagree, two hosts share an initiator "
		"name, or the kernel would send no flushes." },
	    { "Remove the cause that the message names. The node tries again "
	      "within 30 seconds.",
		"For a key, see \"A node without its key\" in "
		"clusterd-fencing(7)." } },
	{ "FENCE_KEYS", SEV_ERROR, SCOPE_CLUSTER, check_fence_keys,
	    "A shared disk has lost its reservation or a member's key, or a "
	    "member's registration got no answer. After the loss of a node, "
	    "recovery may need another fence level, or an operator.",
	    { "The array has restarted without its keys. With driver: "
	      "reservation they return by themselves, but only while all nodes "
	      "are members, run 0.6.0 or later, and reach their disks.",
		"A path or the array has failed during a registration." },
	    { "Bring all nodes back, or follow the step that health names.",
		"See \"Disks that lost their keys\" in clusterd-fencing(7)." } },
	{ "LOCKSPACE_BLOCKED", SEV_ERROR, SCOPE_NODE, lockspace_blocked,
	    "The recovery of a lockspace does not finish. If the message says "
	    "that the lockspace runs, only programs that need a lost node's "
	    "locks are blocked. Otherwise no new locks are granted.",
	    { "A node that used the lockspace is lost, and not fenced "
	      "yet.",
		"A member has not finished its part of the recovery." },
	    { "Resolve pending fences first: \"fence\".",
		"Otherwise \"lockspaces\" on each node shows which member "
		"is behind." } },
	{ "FS_MISSING", SEV_ERROR, SCOPE_NODE, fs_missing,
	    "A volume that cluster.yaml(5) mounts automatically is not "
	    "mounted on this node.",
	    { "This node has no quorum, or has just started.",
		"The disk is missing, or the volume needs repair." },
	    { "The message gives the reason; clusterd retries "
	      "automatically.",
		"See mount.gfs(8) for the messages of a failed mount." } },
	{ "FS_SILENT", SEV_ERROR, SCOPE_MOUNT, fs_silent,
	    "The disk of a mounted volume has not answered for more than five "
	    "seconds. Reads and writes on the volume are blocked.",
	    { "A cable, a switch or the storage itself has failed.",
		"The storage is overloaded." },
	    { "Check the kernel log and the path to the disk.",
		"If the disk answers again, I/O resumes and no data is "
		"lost.",
		"If it does not, and other nodes can use the disk, type "
		"\"fence\" with this node's name on one of them, so that "
		"they can continue." } },
	{ "FS_WITHDRAWN", SEV_ERROR, SCOPE_MOUNT, fs_withdrawn,
	    "A mount on this node has withdrawn to protect the volume. Local "
	    "programs get errors; other nodes continue.",
	    { "The mount has found damage on the volume.",
		"A disk read or write has failed." },
	    { "The message gives the reason. For damage, unmount the "
	      "volume on all nodes and run fsck.gfs(8).",
		"Then mount the volume again. Unmounting also clears this "
		"condition." } },
	{ "FS_DEAD", SEV_ERROR, SCOPE_NODE, fs_dead,
	    "The process that served a mount point has exited. Programs get "
	    "ENOTCONN.",
	    { "The mount point is a bind mount or belongs to a "
	      "container, and the volume was mounted again after a "
	      "restart of clusterd.",
		"The mount.gfs(8) of the volume was killed, or crashed. "
		"clusterd replaces it only for automatic volumes, and only "
		"three times an hour." },
	    { "If the volume is not mounted, type the command that "
	      "\"health\" gives.",
		"Then unmount and repeat each bind mount, and restart the "
		"containers that use the volume." } },
	{ "FS_UNRESPONSIVE", SEV_ERROR, SCOPE_MOUNT, fs_unresponsive,
	    "A mount's process has not reported to clusterd for ten seconds. "
	    "Local programs are blocked, and other nodes may be too.",
	    { "The process was stopped by a signal or a debugger, or "
	      "its control group is frozen.",
		"The machine is swapping." },
	    { "Resume the process: \"fs\" shows its PID.",
		"Or kill it and mount the volume again; unsynced data is "
		"lost." } },
	{ "FS_WRITES_HELD", SEV_ERROR, SCOPE_MOUNT, fs_writes_held,
	    "The array refuses writes of a mount, which retries them "
	    "each second. Calls that depend on these writes wait, also "
	    "on other nodes.",
	    { "The pool of a thin disk is full.",
		"The array has made the disk read-only." },
	    { "Add space to the array, or make the disk writable. The "
	      "calls then continue, and no data is lost.",
		"Do not rely on removing files: that needs the journal, "
		"which may wait too. An unmount now loses the unsynced "
		"data." } },
	{ "FS_WRITE_ERROR", SEV_ERROR, SCOPE_MOUNT, fs_write_error,
	    "The disk has refused a direct write, whose program got the "
	    "error, or the replay of a journal, which is retried. The "
	    "condition lasts for ten minutes after the last error.",
	    { "The pool of a thin disk is full.",
		"The array has made the disk read-only.",
		"A replay must write a bad sector." },
	    { "Add space to the array, or make the disk writable.",
		"Resume the guests that have paused.",
		"After a medium error, repair the disk or copy it." } },
	{ "FS_READ_ERROR", SEV_ERROR, SCOPE_MOUNT, fs_read_error,
	    "The disk has failed reads. The calls that needed them got "
	    "EIO; other files work, unless a journal cannot be replayed. "
	    "The condition lasts for ten minutes "
	    "after the last error.",
	    { "The disk has a bad sector.",
		"All paths to the disk were down, and multipath did not "
		"queue." },
	    { "Check the kernel log, the disk and its paths.",
		"Restore a file that stays unreadable. For a journal, see "
		"BAD SECTORS IN A JOURNAL in fsck.gfs(8)." } },
	{ "FS_RECOVERY", SEV_ERROR, SCOPE_MOUNT, fs_recovery,
	    "A mount has waited ten seconds for the recovery of another "
	    "node's failed mount. It gets no new locks meanwhile.",
	    { "That node is not fenced yet.",
		"Its journal is not replayed: the remaining mounts are "
		"read-only or hung, or the journal is damaged." },
	    { "Resolve pending fences first: \"fence\".",
		"Otherwise \"events\" on each node shows which journal "
		"cannot be replayed, and why." } },
	{ "FS_STUCK", SEV_ERROR, SCOPE_MOUNT, fs_stuck,
	    "A system call on a volume has been blocked for ten seconds. The "
	    "message names the oldest call. Waits for other programs' file "
	    "locks do not count.",
	    { "Another node does not release a lock: its disk is slow, "
	      "or its mount hangs.",
		"This node has no quorum, or waits for a recovery or for "
		"its disk." },
	    { "Fix the other conditions that \"health\" shows, on every "
	      "node. The call then continues.",
		"To find an inode's path once the volume responds: find "
		"MOUNT -xdev -inum NUMBER." } },
	{ "FS_DAMAGED", SEV_ERROR, SCOPE_MOUNT, fs_damaged,
	    "A mount or \"gfs scrub\" on this node has found damaged metadata, "
	    "or has replayed a journal with a wrong checksum. "
	    "Calls that need this metadata fail; other files work. The "
	    "condition lasts until the volume is unmounted.",
	    { "The disk has returned wrong data.",
		"Something outside the cluster has written to the disk." },
	    { "Copy the files that you need, unmount the volume on all "
	      "nodes, and run fsck.gfs(8).",
		"To find an inode's path: find MOUNT -xdev -inum NUMBER." } },
	{ "FS_STORES_LOST", SEV_ERROR, SCOPE_MOUNT, fs_stores_lost,
	    "Changes to a shared memory mapping could not be written to the "
	    "file. The condition lasts for an hour after the last loss, or "
	    "until the volume is unmounted.",
	    { "The file is sparse, and the volume is full." },
	    { "Free some space, then write the file again or restore it.",
		"Allocate files with fallocate before mapping them.",
		"To find an inode's path: find MOUNT -xdev -inum NUMBER." } },
	{ "FS_FULL", SEV_ERROR, SCOPE_VOLUME, fs_full,
	    "Less than 1% of a volume, and less than 64 MB, is free. "
	    "Calls that need new blocks fail with ENOSPC, or soon will.",
	    { "Files have grown.",
		"Removed files are still open on some node." },
	    { "Remove files, or enlarge the disk and run \"gfs grow "
	      "MOUNT\"." } },
	{ "SERVICE_STUCK", SEV_ERROR, SCOPE_CLUSTER, check_service_stuck,
	    "A process or an address of a service remains on a node "
	    "that must give it up. No other node starts the service "
	    "until then.",
	    { "A process cannot be killed, for example because it waits "
	      "for a disk.",
		"Another program has added the service's address." },
	    { "Remove the cause that the message names; clusterd keeps "
	      "retrying.",
		"Or type \"fence\" with the name of that node." } },
	{ "SERVICE_FAILED", SEV_ERROR, SCOPE_CLUSTER, check_service_failed,
	    "A service has failed on every node that is ready for it, "
	    "and runs nowhere. After a crash the cluster tries again within "
	    "seconds, and then with longer pauses. After a failed start it "
	    "tries every 15 minutes.",
	    { "Its unit has failed, or has exceeded start_timeout.",
		"Its check has failed three times in a row, or cannot run." },
	    { "Type \"why service\" with its name for the error of each "
	      "node, and read the unit's journal there.",
		"Fix the cause, then type \"service NAME start\"." } },
	{ "SERVICE_DOWN", SEV_ERROR, SCOPE_CLUSTER, check_service_down,
	    "A service runs nowhere, although no operator has stopped it. "
	    "This is also true while its units stop and start, until its "
	    "check has succeeded, and while its ready program fails on its "
	    "own node. A guest may be paused, hang, or lack its bridge.",
	    { "No node is ready: each is in standby, or lacks systemd, "
	      "the unit, a volume, or the network of the address.",
		"A lost node may still run the service, and is not known "
		"to be off.",
		"Another program has stopped the unit, a resume has failed, "
		"or a member has not reported on the service." },
	    { "Type \"why service\" with its name for the obstacle on "
	      "each node; see clusterd-services(7).",
		"Resolve pending fences: \"fence\".",
		"To start a stopped unit again, type \"service NAME "
		"start\"." } },
	{ "SERVICE_UNGUARDED", SEV_ERROR, SCOPE_CLUSTER,
	    check_service_unguarded,
	    "A node could start a unit of a service without the service's lock, "
	    "now or at its next boot. A new service does not start meanwhile.",
	    { "The node cannot write /etc/cluster/.services.",
		"A drop-in overrides the guard, or systemd does not answer." },
	    { "Read the log of clusterd on that node. Free space in /etc, or "
	      "remove the drop-in that \"systemctl cat\" shows.",
		"Until then, do not restart the unit there, and do not boot "
		"that node." } },
	{ "SERVICE_UNPROVEN", SEV_ERROR, SCOPE_CLUSTER, check_service_unproven,
	    "A member has not examined the units of a service for a minute. The "
	    "state of the service may be out of date, and a failure would move "
	    "nothing. Or a guest could boot with an old disk or TPM state; see "
	    "clusterd-guest(8).",
	    { "The node's process \"services\" cannot start, or hangs.",
		"systemd does not answer there.",
		"The key-value store is full while a member runs 0.3.0." },
	    { "Read the log of clusterd on that node, and fix the cause.",
		"Or restart that machine." } },
	{ "SERVICE_UNTRUSTED", SEV_ERROR, SCOPE_CLUSTER,
	    check_service_untrusted,
	    "A node does not run the check or the ready program of a service, "
	    "because another user could replace that program. The service runs "
	    "on without its check. Without its ready program, the node is not "
	    "ready.",
	    { "The file, or a directory or link on its path, belongs to another "
	      "user, or is writable by its group or by all." },
	    { "Correct the owner or the mode of the file in the message.",
		"Or let its owner run it: set check_user in cluster.yaml(5)." } },
	{ "JOB_FAILING", SEV_ERROR, SCOPE_NODE, check_job_failures,
	    "A job that systemd keeps running has failed on this node at least "
	    "three times, at intervals of at most 15 minutes. The condition "
	    "ends 15 seconds after the job is stopped, or has not failed for "
	    "twice its last interval.",
	    { "The job's program has a wrong configuration, or lacks a file.",
		"Status 126 or 127: the program cannot be started.",
		"A status above 128: the signal of that number less 128 has "
		"killed the program." },
	    { "Read the job's log, and fix the cause; systemd keeps retrying.",
		"Or stop the job on all nodes: systemctl stop "
		"clusterd-job@NAME." } },
	{ "GATEWAY_DOWN", SEV_ERROR, SCOPE_NODE, gateway_down,
	    "cluster.yaml(5) has \"serve: corosync\", but pacemaker and other "
	    "clients of corosync cannot connect on this node.",
	    { "corosync is running, and has the sockets.",
		"The program clusterd-corosync is not installed.",
		"The gateway has crashed or hung, or a client has stopped it." },
	    { "Follow the remedy in the message; clusterd-pacemaker(7) "
	      "has the setup.",
		"Type \"reload\" to start the gateway at once." } },
	{ "NODE_BELOW_FENCED", SEV_ERROR, SCOPE_CLUSTER, node_below_fenced,
	    "A member's incarnation is below one that was fenced. If that "
	    "member is lost, its locks are released while it may still write.",
	    { "The node was reinstalled while a clock was wrong, and joined "
	      "under an earlier release." },
	    { "While all nodes are up, put that node in standby, "
	      "restart or upgrade its clusterd, and resume it." } },
	{ "SERVICE_FAILED_OVER", SEV_WARNING, SCOPE_CLUSTER,
	    check_service_failed_over,
	    "A service has failed on some nodes, and runs on another "
	    "one. The cluster avoids those nodes until the service "
	    "has run for 15 minutes.",
	    { "Its unit or its check has failed there." },
	    { "Read the unit's journal on those nodes, and fix the cause.",
		"To allow those nodes again at once, type \"service NAME "
		"start\"." } },
	{ "SERVICE_KILLED", SEV_WARNING, SCOPE_CLUSTER, check_service_killed,
	    "A planned stop of a service has ended with SIGKILL, so the service "
	    "may have lost unsaved data. The next start, stop or move of the "
	    "service clears this condition.",
	    { "The stop needs longer than stop_timeout, or than the unit's "
	      "TimeoutStopSec=.",
		"The program cannot save its data, and so refuses to exit." },
	    { "Read the unit's journal on that node, and check the data.",
		"Raise the timeout, then type \"service NAME start\"." } },
	{ "SERVICE_HELD", SEV_WARNING, SCOPE_PLANNED, check_service_held,
	    "An operator holds a service for maintenance. The cluster does not "
	    "check, restart or move it.",
	    { "An operator has typed \"service NAME hold\"." },
	    { "After the maintenance, type \"service NAME resume\"." } },
	{ "SERVICE_OUTSIDE", SEV_WARNING, SCOPE_CLUSTER, check_service_outside,
	    "The main process of a service's unit is outside the service's "
	    "slice. If the unit's own stop misses that process, two copies run "
	    "after a move.",
	    { "The unit starts its program with \"su\" or a container engine." },
	    { "Use User= in the unit, or the option --cgroups=split of podman; "
	      "see CAVEATS in clusterd-services(7)." } },
	{ "GATEWAY_RING", SEV_WARNING, SCOPE_NODE, gateway_ring,
	    "This node has quorum, but the ring that pacemaker sees lacks a "
	    "member or quorum. pacemaker may fence a node that is missing "
	    "from the ring.",
	    { "The gateway of another member is down or hangs.",
		"corosync.service is stopped on another member.",
		"A node has just joined, and the ring is still forming." },
	    { "Find the node with \"@all why gateway\", and repair its "
	      "gateway." } },
	{ "FS_NEARLY_FULL", SEV_WARNING, SCOPE_VOLUME, fs_nearly_full,
	    "Less than 10% of a volume is free.", { "Files have grown." },
	    { "Remove files, or enlarge the disk and run \"gfs grow "
	      "MOUNT\"." } },
	{ "FS_INEXACT", SEV_WARNING, SCOPE_MOUNT, fs_inexact,
	    "A mount cannot keep the kernel's cache exact. After another "
	    "node has changed an open file, programs may get zeroes at its "
	    "end, its old size, or the rights of its old mode.",
	    { "The mount has moved or is covered, or only a bind mount of it "
	      "remains.",
		"gfs-prober is stopped, cannot be restarted, or lacks a right, "
		"as in some containers.",
		"The kernel breaks an assumption that libgfs(7) lists." },
	    { "Remove the covering mount, or bind the volume to its first "
	      "directory again.",
		"Kill a stopped gfs-prober, which is then restarted. In a "
		"container, allow CAP_DAC_READ_SEARCH, unshare and "
		"open_by_handle_at, and mount again.",
		"Return to the previous kernel, and report the message." } },
	{ "FS_NO_QUEUE", SEV_WARNING, SCOPE_MOUNT, fs_no_queue,
	    "A volume's disk fails requests within an hour if its array is "
	    "away. Such a write ends the mount, and the node needs a fence or "
	    "a reboot. The check misses a number in no_path_retry, and the "
	    "timeouts of Fibre Channel, SAS and hypervisors.",
	    { "A multipath map lacks the feature queue_if_no_path. Only the "
	      "plans of \"cluster create\" and \"cluster add\" also find a "
	      "number in no_path_retry.",
		"An iSCSI disk without multipath, or a controller of NVMe over "
		"Fabrics, has its default timeouts." },
	    { "First turn off any cache of the array that has no battery. "
	      "Queueing hides a restart of the array, so such a cache would "
	      "lose acknowledged writes without an error.",
		"Set \"no_path_retry queue\" in multipath.conf, also for a "
		"single path, and run \"multipathd reconfigure\".",
		"Without multipath, run the commands that \"health\" prints, and "
		"make them last: see WHEN PATHS TO THE DISK FAIL in "
		"clusterd-admin(7)." } },
	{ "FS_ONE_PATH", SEV_WARNING, SCOPE_NODE, fs_one_path,
	    "A volume is mounted from a single path of a multipath disk, so "
	    "the loss of that path ends the mount.",
	    { "The device's name led to a path, and multipathd had not built "
	      "the map." },
	    { "Unmount the volume on this node, run \"multipath\", and mount "
	      "it again.",
		"Name the volume by UUID= in cluster.yaml(5)." } },
	{ "FS_SOURCE", SEV_WARNING, SCOPE_VOLUME, check_fs_source,
	    "The mounts of a volume have different sources. Samba identifies "
	    "files by the source, so clients of two nodes can open one file "
	    "exclusively, and corrupt it. Other programs are not affected.",
	    { "The volume has stayed mounted on some node since an earlier "
	      "version, which shows the node's own name of the disk.",
		"The volume was mounted by hand or by fstab with different "
		"paths, or only some nodes use multipath." },
	    { "Until the sources agree, run Samba on one node only.",
		"Upgrade all nodes, and name the volume by UUID= in "
		"cluster.yaml(5).",
		"Then type \"umount VOLUME\" on all nodes, and only after that "
		"\"mount VOLUME\"." } },
	{ "FS_FROZEN", SEV_WARNING, SCOPE_VOLUME, fs_frozen,
	    "A volume is frozen, so calls that change it wait on all nodes. "
	    "The message names the node that has asked for the freeze, and "
	    "the time that is left.",
	    { "A backup is taking a snapshot of the disk with \"gfs freeze\"." },
	    { "Wait: the freeze ends by itself at its time limit.",
		"To end it sooner, run \"gfs thaw MOUNT\" on that node. A "
		"snapshot that is not finished by then is useless." } },
	{ "FS_HIDDEN", SEV_WARNING, SCOPE_NODE, fs_hidden,
	    "A mount hides files in the directory beneath it. Under systemd, "
	    "units do not wait for that volume.",
	    { "A program wrote there while the volume was not mounted.",
		"The directory was not empty when it became a mount point." },
	    { "For /srv/data, \"mount --bind /srv /mnt\" shows the "
	      "files in /mnt/data. Move them to a new local directory, then "
	      "\"umount /mnt\".",
		"Compare them with the volume's files, which may be newer. Do not "
		"move them to the volume: that replaces its files for all nodes.",
		"From the next boot on, units wait for the volume." } },
	{ "FS_UNMOUNTED", SEV_WARNING, SCOPE_NODE, fs_unmounted,
	    "An automatic volume is not mounted on this node, and clusterd "
	    "does not try to mount it.",
	    { "An operator has unmounted it." },
	    { "Type \"mount\" with the volume's name.",
		"If this node does not need the volume, set \"nodes\" in its "
		"entry." } },
	{ "FS_PEER_MISSING", SEV_WARNING, SCOPE_CLUSTER, fs_peer_missing,
	    "Another node has not mounted an automatic volume, so it cannot "
	    "take over the volume's services.",
	    { "Its disk is missing, or its mount has failed.",
		"An operator has unmounted the volume there." },
	    { "Type \"@NODE health\" for the reason." } },
	{ "FS_REMOUNTED", SEV_WARNING, SCOPE_NODE, fs_remounted,
	    "A mount has failed within the last hour, and clusterd replaces "
	    "that mount. Unsynced data was lost.",
	    { "The disk has refused a write, or has failed a read in the "
	      "middle of a change.",
		"The mount's process was killed, has crashed, or had no memory." },
	    { "Check the kernel log and the storage.",
		"Check the files that programs were writing." } },
	{ "FS_UNITS", SEV_WARNING, SCOPE_NODE, fs_units,
	    "Within the last hour, units have stopped with a volume, and "
	    "systemd has refused to start them with it.",
	    { "The unit, or a unit that it requires, is missing or masked." },
	    { "Type \"systemctl start UNIT\", which prints the cause. Correct "
	      "the unit, and start it." } },
	{ "FS_STALE", SEV_WARNING, SCOPE_NODE, fs_stale,
	    "Programs have files or directories of a mount that has ended. "
	    "They get ENOTCONN, although the volume is mounted again.",
	    { "The mount has failed, or the node was stopped, in standby or "
	      "out of service." },
	    { "Restart the programs. In a shell, change the directory.",
		"Give units RequiresMountsFor; see mount.clusterd(8)." } },
	{ "FS_OPTIONS", SEV_WARNING, SCOPE_NODE, fs_options,
	    "A volume was mounted without options that cluster.yaml(5) gives "
	    "for it, or is read-only although its entry is not.",
	    { "The volume was mounted by hand. mount(8) adds rw, which "
	      "overrides the entry's ro.",
		"The disk was write-protected when the volume was mounted.",
		"A reload has added the options since." },
	    { "Type \"umount\" and then \"mount\" with the volume's name." } },
	{ "LOCKSPACE_ORPHANS", SEV_WARNING, SCOPE_NODE, lockspace_orphans,
	    "A program has ended and left persistent locks, which stay "
	    "granted. While this node has any above NL, a stop of clusterd "
	    "waits, and a failure of clusterd restarts the machine.",
	    { "The program, such as lvmlockd, crashed or was killed." },
	    { "Start the program again, so that it adopts its locks.",
		"Or stop all use of what they protect on this node, then: "
		"\"purge LOCKSPACE\". \"locks\" lists them." } },
	{ "LIMIT_NEAR", SEV_WARNING, SCOPE_NODE, check_limits,
	    "Over three quarters of the cluster's lockspaces, of its key-value "
	    "store, or of this node's client connections, are taken. At the "
	    "limit, new programs or keys are refused.",
	    { "Each volume and each shared volume group has a lockspace.",
		"Jobs pile up behind a lock, each with a connection.",
		"A program does not delete its keys; \"kv\" lists them." },
	    { "Find unused lockspaces with \"lockspaces\", and stop their "
	      "programs or volume groups.",
		"Find waiting jobs with \"jobs\", and start them with --try." } },
	{ "FENCE_CUT_OFF", SEV_WARNING, SCOPE_CLUSTER, fence_cut_off,
	    "A lost node is cut off from the shared disks, but is not known to "
	    "be off. Volumes on those disks have recovered. Programs wait for "
	    "the locks that programs on that node may hold.",
	    { "The node has only a storage fence, such as fence_scsi.",
		"Its later fence levels fail, or have not finished yet." },
	    { "Repair the node or its network, so that it rejoins.",
		"Or follow \"why fence\", which says whether to switch "
		"the node off and confirm that.",
		"Add a level that switches the node off: see "
		"clusterd-fencing(7)." } },
	{ "FENCE_MISSES_DISK", SEV_WARNING, SCOPE_NODE, fence_misses_disk,
	    "A volume lies on a disk that a storage fence does not cover. "
	    "After that fence the volume waits until the lost node is off, or "
	    "has rejoined.",
	    { "The option \"devices\" of fence_scsi or fence_mpath lacks the "
	      "disk.",
		"A logical volume or an array was extended to another disk.",
		"With driver: reservation, the volume is not in "
		"\"filesystems\"." },
	    { "Stop clusterd on all nodes, add the disk to \"devices\", and "
	      "start them.",
		"If the volume waits now, follow \"why fence\"." } },
	{ "FENCE_DISKS_UNKNOWN", SEV_WARNING, SCOPE_NODE, fence_disks_unknown,
	    "This node cannot tell whether a storage fence covers the disks of "
	    "a volume. The volume recovers after that fence, which corrupts it "
	    "if a disk is not covered.",
	    { "The agent has no option \"devices\", or reads it from a file.",
		"A listed disk is missing here, or has no path.",
		"The volume is not on a block device." },
	    { "List the volume's disks in \"devices\", by names that all "
	      "nodes have." } },
	{ "NODE_FENCED", SEV_WARNING, SCOPE_CLUSTER, node_fenced,
	    "A node was fenced and has not rejoined. The other nodes continue "
	    "without it.",
	    { "It is still switched off.", "It fails to start." },
	    { "See why it was fenced: \"fence history\".",
		"Fix the fault, then start the node." } },
	{ "NODE_HELD", SEV_WARNING, SCOPE_CLUSTER, node_held,
	    "A node repeatedly joins and is lost, or its links to most members "
	    "are bad. The other nodes delay its next join, longer each time.",
	    { "Its links fail under load, or its machine pauses at "
	      "times.",
		"Its cable, port or interface loses or delays datagrams." },
	    { "Check its losses in \"events\", and its \"links\".",
		"It is admitted automatically when its links work and the "
		"delay is over." } },
	{ "NODE_ABSENT", SEV_WARNING, SCOPE_CLUSTER, node_absent,
	    "A node of cluster.yaml(5) is not a member. It left cleanly, held "
	    "no locks, or has not been seen since this node started.",
	    { "Its clusterd is not running.",
		"It is cut off from the other nodes.",
		"It has a different key or cluster.yaml: \"links\" shows "
		"what is rejected from each node." },
	    { "Start clusterd there, and read its log.",
		"After a restart of this node, wait for the failure timeout: "
		"the other node may still wait for the old daemon.",
		"If the node is permanently gone, remove it from "
		"cluster.yaml(5), then \"reload\"." } },
	{ "NODE_AWAY", SEV_WARNING, SCOPE_CLUSTER, check_node_away,
	    "A node in standby has been away for an hour. The cluster lacks its "
	    "vote, so the next failure may end quorum.",
	    { "The node has not come back from a reboot.",
		"Its maintenance takes longer." },
	    { "After the maintenance, start the node and its clusterd.",
		"For a long absence, list this code in alerts.accept." } },
	{ "QUORUM_FRAGILE", SEV_WARNING, SCOPE_CLUSTER, quorum_fragile,
	    "Votes are missing, and the loss of one more node would lose "
	    "quorum.",
	    { "A node is off." },
	    { "Start the missing nodes.",
		"For a long absence, lower the expected votes with "
		"\"quorum expected\"." } },
	{ "QUORUM_NO_TOLERANCE", SEV_WARNING, SCOPE_CLUSTER,
	    check_quorum_tolerance,
	    "No vote is missing, but the failure of one node would end quorum, "
	    "and so stop the other nodes.",
	    { "Two nodes have neither a quorum device nor two_node, perhaps "
	      "because a third was removed.",
		"One node has half of the votes or more, or breaks the tie of "
		"a pair." },
	    { "Add a third node, or a witness or a quorum disk as "
	      "quorum.device.",
		"Or set two_node, if both nodes have a fence device; see "
		"\"Keep quorum with two nodes\" in clusterd-admin(7)." } },
	{ "QUORUM_OVERRIDE", SEV_WARNING, SCOPE_CLUSTER, quorum_override,
	    "An operator has forced quorum on this partition, which has no "
	    "majority.",
	    { "\"quorum override\" was used, and the other nodes have "
	      "not rejoined." },
	    { "Start the other nodes, so that they can reach this one; "
	      "the majority rule then applies again." } },
	{ "QUORUM_DEVICE", SEV_WARNING, SCOPE_NODE, quorum_device,
	    "The quorum disk or witness does not vote, or will not in the "
	    "next view.",
	    { "The disk or the witness is unreachable.",
		"The device is new: it votes after the next membership "
		"change." },
	    { "The message gives the reason; see quorum.device in "
	      "cluster.yaml(5)." } },
	{ "QUORUM_CHANGED", SEV_WARNING, SCOPE_NODE, quorum_changed,
	    "The active votes or quorum options differ from cluster.yaml(5).",
	    { "An operator has changed them with a command.",
		"The file was changed, and the current members would lose "
		"quorum under it. The change is pending until more nodes "
		"join." },
	    { "\"quorum reset\" restores the file's values.",
		"Or write the active values into the file, and \"reload\"." } },
	{ "PROVIDER_SILENT", SEV_WARNING, SCOPE_NODE, provider_silent,
	    "This node has no valid report of its membership provider. It "
	    "decides without the provider, so an even split would stop both "
	    "halves.",
	    { "The provider's daemon, such as corosync, is stopped or hangs.",
		"The program cannot be started, or prints invalid lines." },
	    { "Fix the cause in the message; clusterd restarts the program "
	      "automatically.",
		"See clusterd-interfaces(7) for the format of a report." } },
	{ "PROVIDER_UNKNOWN", SEV_WARNING, SCOPE_NODE, provider_unknown,
	    "The membership provider lists a member that is not in "
	    "cluster.yaml(5). Its verdict on quorum is ignored meanwhile.",
	    { "The provider has another name for a node.",
		"A node was added only to the provider's cluster." },
	    { "Set that name as the node's full_name, or add the node; then "
	      "\"reload\"." } },
	{ "PROVIDER_DIFFERS", SEV_WARNING, SCOPE_NODE, provider_differs,
	    "The members or the quorum of the membership provider have "
	    "differed from this node's view for longer than "
	    "membership.provider_timeout. After a split, the two clusters may "
	    "choose different sides.",
	    { "A node runs only one of the two cluster stacks.",
		"The two stacks use different networks, or different votes." },
	    { "Start the missing stack, or repair its network.",
		"For corosync, clusterd -n compares the two configurations." } },
	{ "FENCE_NONE", SEV_WARNING, SCOPE_CLUSTER, fence_none,
	    "Some nodes have no fence device. If one of them is lost, locks "
	    "and volumes are blocked until an operator confirms that it is "
	    "off.",
	    { "cluster.yaml(5) has \"fencing: manual\", or no device "
	      "for these nodes." },
	    { "Configure a fence device: see clusterd-fencing(7)." } },
	{ "SERVICE_NO_FAILOVER", SEV_WARNING, SCOPE_CLUSTER,
	    check_service_failover,
	    "If its node failed now, a service would not start on "
	    "another node without an operator. A service that has "
	    "only one possible node is not reported.",
	    { "No other node is ready: each is absent, in standby or "
	      "has failed, or lacks systemd, the unit, a volume, or the "
	      "network of the address.",
		"The service's node has no fence device, or only a "
		"storage fence or a fence request." },
	    { "Type \"why service\" with its name for the obstacle on "
	      "each node.",
		"Add a fence level with a power switch or a watchdog: see "
		"clusterd-fencing(7). After a storage fence, that level needs "
		"a witness or a quorum disk in place of two_node." } },
	{ "SERVICE_UNREADY", SEV_WARNING, SCOPE_CLUSTER, check_service_unready,
	    "A service runs, or a guest is stopped, but one of its nodes is "
	    "not ready for it, or ranks last for a guest. A node in standby is "
	    "not reported.",
	    { "The service's ready program fails there.",
		"The node lacks systemd, the unit, or the network of the address.",
		"It lacks a file, a bridge, a network or the memory of a guest." },
	    { "Type \"why service\" with its name, and remove the obstacle.",
		"If that node shall never run the service, set \"nodes\" in the "
		"service's entry." } },
	{ "JOB_NO_FAILOVER", SEV_WARNING, SCOPE_NODE, check_job_failover,
	    "A job runs or waits on a node that depends on a storage fence, or "
	    "on a fence request. If that node loses power or hangs, its jobs "
	    "start elsewhere only when it rejoins, or an operator confirms that "
	    "it is off.",
	    { "The node has no power switch, and no watchdog in a level of its "
	      "own." },
	    { "Add such a level after the others: see clusterd-fencing(7). "
	      "A pair first replaces two_node by a witness or a quorum disk.",
		"Or, after each such failure, switch the node off by hand, "
		"and type \"fence confirm\" with its name." } },
	{ "FENCE_DEVICE", SEV_WARNING, SCOPE_CLUSTER, fence_device,
	    "A node cannot use a fence device. Fencing would fail, or take "
	    "longer.",
	    { "The address, the user or the password is wrong.",
		"The device or its network is down.",
		"A plug is off, and was never seen on or listed, so it may "
		"not exist.",
		"A path to a reserved disk refuses the node's key, or the disk "
		"lacks a command that a fence needs." },
	    { "Fix the cause, then type \"fence test\" with the name of "
	      "the device.",
		"For a key, run the command that health names, but only on a "
		"node that is up." } },
	{ "FENCE_FORGETS", SEV_WARNING, SCOPE_CLUSTER, check_fence_forgets,
	    "A reserved disk loses its keys when the array restarts. Every "
	    "host can then write, and a queued write of a fenced node can "
	    "replace newer data. Or the disk gets no flushes, and may lose "
	    "synced data when the array's power fails.",
	    { "The array cannot store reservations (APTPL or PTPL), or that "
	      "feature is off.",
		"A node's cache_type in sysfs is set to write through." },
	    { "Enable the feature on the array. Then, while all "
	      "nodes are up, put one in standby, restart its "
	      "clusterd, and resume it.",
		"Or use a power switch as the first fence level.",
		"Or switch each fenced node off before the array restarts: see "
		"clusterd-fencing(7).",
		"For write through: undo that setting, unless the array's cache "
		"is protected." } },
	{ "FENCE_OLD_KEY", SEV_WARNING, SCOPE_CLUSTER, check_fence_old_key,
	    "A reserved disk has the key of a node that is no longer in "
	    "cluster.yaml. That machine can still write to the disk.",
	    { "The node was removed, and its key was not." },
	    { "On a member, run \"clusterd-reserve remove\" for each disk, with "
	      "that member's id and the removed id. Append \"lio\" if "
	      "cluster.yaml has \"lio: true\". Then type \"fence test\"." } },
	{ "FENCE_UNTESTED", SEV_WARNING, SCOPE_CLUSTER, fence_untested,
	    "No node has used this fence device successfully for 30 days, or "
	    "since the cluster was started.",
	    { "The cluster has just started: the first tests run "
	      "shortly.",
		"fencing.test_interval is 0s, which disables the tests." },
	    { "Type \"fence test\"; it switches nothing off." } },
	{ "LINK_ADDRESS", SEV_WARNING, SCOPE_SHELL, check_link_address,
	    "This machine no longer has its address of a link, so that link is "
	    "down. Only a shell on the node itself reports this; @NODE, the "
	    "metrics and the alerts do not.",
	    { "The address was temporary, or its lease has ended.",
		"The interface is down, or its settings were changed." },
	    { "Give the address back to the machine, as a static one.",
		"Then, to move the link to another address, edit cluster.yaml "
		"and use \"reload --confirm\"." } },
	{ "LINK_DOWN", SEV_WARNING, SCOPE_NODE, link_down,
	    "A link to a member is down. Traffic uses the other links.",
	    { "A cable, a switch or an interface has failed.",
		"A firewall drops the datagrams." },
	    { "\"links\" shows the affected peers, and for how long.",
		"ping the address that \"links\" shows.",
		"For a TIPC link run clusterd -n and tipc link list on both nodes." } },
	{ "LINK_NARROW", SEV_WARNING, SCOPE_NODE, link_narrow,
	    "A link passes heartbeats, but drops datagrams of 1200 bytes. "
	    "Data uses other links, if there are any.",
	    { "A tunnel or a switch on the path has a smaller MTU." },
	    { "Give all interfaces and switches of the link the same "
	      "MTU." } },
	{ "LINK_IMPAIRED", SEV_WARNING, SCOPE_NODE, link_impaired,
	    "A link loses over an eighth of the heartbeats or most large "
	    "datagrams, or its round trip exceeds an eighth of "
	    "failure_timeout. Locks are slow on all nodes, unless another "
	    "link carries them.",
	    { "A cable, a port or an interface is faulty or overloaded.",
		"The nodes are too far apart for membership.detect." },
	    { "Compare \"links\" on all nodes: the faulty node has bad "
	      "figures to all of its peers.",
		"Read that node's error counters: ip -s link.",
		"For distant nodes, choose a slower membership.detect in "
		"cluster.yaml(5)." } },
	{ "ENGINE_LATE", SEV_WARNING, SCOPE_NODE, engine_late,
	    "In the last few minutes clusterd was unable to poll its links "
	    "for at least a third of failure_timeout. After the full timeout "
	    "the other nodes declare this node lost.",
	    { "The machine is short of CPU time or memory.",
		"The machine is virtual, and was paused." },
	    { "Find the cause of the delay.",
		"Or choose a slower membership.detect in cluster.yaml(5)." } },
	{ "ALERTS_FAILING", SEV_WARNING, SCOPE_CLUSTER, check_alerts,
	    "A node cannot send its alerts. It keeps them, and retries. "
	    "Meanwhile other members report the cluster's conditions, but not "
	    "those of that node.",
	    { "sendmail, or the program of alerts.run, is missing, or a user "
	      "other than root could change it.",
		"That program fails, or has run for more than ten seconds.",
		"The mail server's file system is full.",
		"The last \"alerts test\" has failed." },
	    { "Install or repair the mail server or the program.",
		"Then type \"alerts test\" on that node. The waiting alerts "
		"follow the test." } },
	{ "ALERTS_ACCEPT", SEV_WARNING, SCOPE_CLUSTER, check_accepted,
	    "A code in alerts.accept of cluster.yaml(5) has no effect.",
	    { "The code is misspelled.",
		"The code is that of an error, and only warnings can be "
		"accepted." },
	    { "Correct or remove the code, then \"reload\". \"explain\" lists "
	      "all codes." } },
	{ "CONFIG_ERROR", SEV_WARNING, SCOPE_NODE, config_error,
	    "This node's cluster.yaml(5) has an error. clusterd keeps "
	    "running, but a restart would fail.",
	    { "The file was edited, and not checked." },
	    { "Correct the line that is named; check it with clusterd "
	      "-n." } },
	{ "CONFIG_DRIFT", SEV_WARNING, SCOPE_NODE, config_drift,
	    "This node's cluster.yaml(5) differs from the active "
	    "configuration.",
	    { "The file was edited, and not reloaded." },
	    { "See the differences and their effects: \"reload "
	      "--check\".",
		"Then \"reload\", or restore the old values." } },
	{ "KEY_FILE", SEV_WARNING, SCOPE_CLUSTER, key_file,
	    "A node cannot write its key file. It may be unable to rejoin "
	    "after a restart.",
	    { "Its disk is full or read-only." },
	    { "Fix the disk; clusterd retries automatically." } },
	{ "KEY_CHANGE", SEV_WARNING, SCOPE_PLANNED, key_change,
	    "A change of the cluster key is unfinished.",
	    { "An operator is changing the key, or waits for an absent "
	      "node." },
	    { "Continue with \"key use\" and \"key drop\"; \"key\" "
	      "shows which nodes are behind.",
		"Before \"key use\", \"key abort\" cancels the change." } },
	{ "STATE_FULL", SEV_WARNING, SCOPE_NODE, check_state_space,
	    "The file system of this node's state directory has less than 1% "
	    "and less than 64 MB free. Only the node's own shell and alerts report "
	    "this; @NODE and the metrics do not.",
	    { "Logs or other files have filled /var." },
	    { "Free space. Until then the node keeps running, but a reload or "
	      "a standby may fail, and events may be lost." } },
	{ "STANDBY_UNSAVED", SEV_WARNING, SCOPE_CLUSTER, standby_unsaved,
	    "A node cannot record which nodes are in standby. After a restart "
	    "it uses its old record until it hears another node.",
	    { "The file system of its state directory is full or read-only, "
	      "or its disk has failed." },
	    { "Free space, or repair the disk. clusterd retries the write "
	      "every second." } },
	{ "RESTART_PENDING", SEV_WARNING, SCOPE_PLANNED, restart_pending,
	    "A node's clusterd or mount is running a program that an upgrade "
	    "has replaced.",
	    { "The package was upgraded, which restarts nothing." },
	    { "First bring back any missing node. Then type "
	      "\"cluster upgrade\".",
		"Or, while all nodes are up, on one at a time: stop "
		"the programs that use its volumes, then \"systemctl "
		"restart clusterd\"." } },
	{ "PEER_VERSION", SEV_WARNING, SCOPE_PLANNED, peer_version,
	    "Some members, or the witness, run an older version than this node. "
	    "Features that members lack are off until all are upgraded.",
	    { "An upgrade is in progress, or has missed a node or the witness." },
	    { "Upgrade the listed nodes, one at a time.",
		"Upgrade the witness, and restart it while all nodes "
		"are up." } },
};

const struct condition *
health_condition(unsigned i)
{
	return i < NITEMS(table) ? &table[i] : NULL;
}

const struct condition *
health_find_code(const char *code)
{
	for (size_t i = 0; i < NITEMS(table); i++)
		if (strcmp(table[i].code, code) == 0)
			return &table[i];
	return NULL;
}

const char *
health_severity(enum severity s)
{
	return s == SEV_UNKNOWN ? "unknown" :
	    s == SEV_ERROR	? "error" :
				  "warning";
}
