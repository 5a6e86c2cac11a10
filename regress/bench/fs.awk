# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Prints the tables of bench-fs.sh from lines SYSTEM|WORKLOAD|RATE.

{
	if (!($1 in seen)) { seen[$1] = 1; who[++nwho] = $1 }
	if (!($2 in known)) { known[$2] = 1; what[++nwhat] = $2 }
	if (!(($1, $2) in best) || $3 + 0 > best[$1, $2] + 0) best[$1, $2] = $3
}

function say(w, work, got, of, least) {
	printf "%-28s %-7s %9.2f %9.2f  %-7s %s\n", work, w, got, least,
	    (got >= least ? "met" : "missed"), of
}

# Compares with the peer's rate for the same workload, or for the workload
# "that".
function aim(w, work, peer, least, that) {
	if (that == "")
		that = work
	if ((w, work) in best && (peer, that) in best && best[peer, that] + 0 > 0)
		say(w, work, best[w, work] / best[peer, that], (that == work ? peer : peer ": " that), least)
}

function both(work, peer, alone, shared) {
	aim("alone", work, peer, alone)
	aim("shared", work, peer, shared)
}

function rate(work, least) {
	if (("shared", work) in best)
		say("shared", work, best["shared", work], "a second", least)
}

END {
	printf "%-28s", "a second"
	for (i = 1; i <= nwho; i++) printf " %9s", who[i]
	print ""
	for (j = 1; j <= nwhat; j++) {
		printf "%-28s", what[j]
		for (i = 1; i <= nwho; i++) printf " %9s", (who[i], what[j]) in best ? best[who[i], what[j]] : "-"
		print ""
	}
	printf "\n%-28s %-7s %9s %9s  %-7s %s\n", "work", "volume", "reached", "aim", "", "times that of"
	both("stat, again", "memory", 0.9, 0.1)
	both("git status, third", "memory", 1 / 1.2, 1 / 1.8)
	both("untar", "memory", 1 / 1.2, 1 / 1.8)
	both("grep -r, again", "memory", 1 / 1.3, 1 / 2.5)
	both("rm -r", "memory", 1 / 1.3, 1 / 2.5)
	both("create", "memory", 0.7, 0.5)
	both("rename", "memory", 0.7, 0.5)
	both("unlink", "memory", 0.7, 0.5)
	both("open, read, close", "memory", 0.7, 0.5)
	both("stat, first", "memory", 0.4, 0.4)
	both("ls -l, first", "memory", 0.15, 0.15)
	both("MiB written, fsync", "raw", 0.9, 0.9)
	both("MiB read, first", "raw", 0.9, 0.9)
	both("4 KiB direct read", "raw", 0.6, 0.6)
	both("4 KiB direct write", "raw", 0.6, 0.6)
	for (j = 1; j <= nwhat; j++) aim("shared", what[j], "gluster", 1)
	aim("shared", "two create, apart", "shared", 1.6, "one creates")
	aim("shared", "two create, together", "shared", 1.2, "one creates")
	aim("shared", "MiB written by three, aged", "raw", 0.8, "MiB written, fsync")
	rate("hand-overs of a file", 2500)
	rate("ls -l of 24,000, busy", 12000)
	rate("ls -l of another's", 10000)
	rate("rm -r of another's", 2000)
	if (best["shared", "bytes for an inode"] > 0)
		say("shared", "inodes in 1024 bytes", 1024 / best["shared", "bytes for an inode"], "", 1)
	split("create stat rename unlink", works, " ")
	for (i = 1; i <= 4; i++)
		aim("alone", works[i] ", among many", "alone", 1 / 1.3, works[i] ", among few")
}
