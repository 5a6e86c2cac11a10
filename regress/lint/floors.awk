# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Prints each include that breaks the order of the source folders.

# Each of the folders may include those before it, and all of "below".
function order(top, folders, below,    n, m, i, j, f, b) {
	n = split(folders, f, " ")
	m = split(below, b, " ")
	for (i = 1; i <= n; i++) {
		f[i] = f[i] == "." ? top : top "/" f[i]
		known[f[i]] = 1
		for (j = 1; j < i; j++)
			may[f[i], f[j]] = 1
		for (j = 1; j <= m; j++)
			may[f[i], b[j]] = 1
	}
}

# The file of libgfs may include these headers of higher layers.
function upward(file, headers,    h, i) {
	for (i = split(headers, h, " "); i > 0; i--)
		except["libgfs/" file, "libgfs/" h[i] ".h"]
}

BEGIN {
	base = "clusterd/base clusterd/host clusterd/ipc clusterd/process "
	config = "clusterd/config "
	lib = "clusterd/libclusterd "
	order("clusterd", "base host ipc process config core/common core/link core/view " \
	    "core/order core/fencing core/service core/lock core/client core/node " \
	    "core/maintenance core/show qdevice capture privsep state engine selffence " \
	    "services reload volumes parent .")
	may["clusterd/services", "clusterd/libclusterd"]
	# These three work on struct node, and are one layer.
	may["clusterd/core/node", "clusterd/core/maintenance"]
	may["clusterd/core/node", "clusterd/core/show"]
	order("clusterd", "libclusterd", base)
	order("clusterd", "kdlm", base config lib)
	order("clusterd", "libdlm", base lib "clusterd/core/lock")
	order("clusterd", "provider", base config)
	order("clusterd", "corosync", base config)
	order("clusterd", "metrics", base lib "shell/ui shell/health")
	order("clusterd", "alerts", base config lib "shell/ui shell/health")
	order("fence", ".", base config)
	order("fence", "reserve", base config)
	order("libgfs", "env format lm common glock journal inode ops volume " \
	    "tools check fuse cmd", base lib)
	order("shell", "ui health import cmd .", base config lib)
	# Exceptions.
	except["clusterd/corosync/query.h", "libclusterd/cl_row.h"]
	# The set-up script gets the answers of the daemon's own rules.
	except["shell/cmd/cmd_facts.c", "reload/link_host.h"]
	except["shell/cmd/cmd_facts.c", "core/view/tolerance.h"]
	except["shell/cmd/cmd_facts.c", "selffence/watchdog.h"]
	except["shell/cmd/facts_work.c", "volumes/cover.h"]
	except["shell/cmd/facts_work.c", "volumes/volume_users.h"]
	# So does the preview of "config edit".
	except["shell/cmd/config_edit.c", "core/common/event.h"]
	except["shell/cmd/config_edit.c", "reload/reload.h"]
	except["libgfs/tools/guard_cluster.c", "libgfs/fuse/ctl.h"]
	except["libgfs/cmd/volume_name.h", "config/conf_volume.h"]
	# struct gfs embeds the state of these modules.
	upward("common/fs.h", "glock/glock journal/held inode/atime inode/bmap_cache inode/iopen " \
	    "ops/dentry_lease ops/namei ops/zero volume/mount volume/shutdown")
	upward("common/stats.h", "glock/fault_report")
	# For the calls in upward-symbols.
	upward("common/withdraw.c", "volume/recover_ctl")
	upward("glock/fault_report.c", "journal/jindex")
	upward("journal/cache.c", "inode/damage")
	upward("journal/jindex.c", "inode/bmap inode/inode")
	upward("inode/bmap_trunc.c", "ops/falloc")
	upward("inode/file.c", "ops/falloc ops/readahead")
	upward("inode/rgrp.c", "ops/readahead")
}

function folder(path) {
	return sub(/\/[^\/]*$/, "", path) ? path : ""
}

/^#[ \t]*include "/ {
	from = folder(FILENAME)
	split($0, part, "\"")
	to = folder(part[2])
	if (to == "")	# its own
		next
	if (("clusterd/" to) in known)
		to = "clusterd/" to
	if (!((from, to) in may) && !((FILENAME, part[2]) in except))
		print FILENAME ":" FNR ": " part[2]
}
