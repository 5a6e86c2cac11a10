#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `make demo` works, and that it names the rights which it lacks.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

atf_test_case runs cleanup
runs_head() { needs 300; }
runs_body() {
	named t-demo
	lab down
	atf_check -o match:'fsck.gfs -n: clean' -o match:'all is well' \
	    env -u KEEP sh "$SRC/regress/lab/demo.sh" "$O"
}
runs_cleanup() { cleanup; }

atf_test_case container
container_head() { needs 60 setpriv; }
container_body() {
	atf_check -s exit:1 -e save:said setpriv --bounding-set=-sys_admin \
	    sh "$SRC/regress/lab/demo.sh" "$O"
	atf_check -o match:'^demo: root lacks CAP_SYS_ADMIN here: .*--privileged$' cat said
	atf_check_equal 1 "$(wc -l <said)"
	# "kyua debug" would list the cases of all programs.
	atf_check -o save:results setpriv --bounding-set=-sys_admin kyua test -r results.db \
	    -k "$SRC/regress/Kyuafile" --build-root="$O/regress" net/admin/demo_test:runs \
	    net/daemon/daemon_test:full_disk gfs/mounted/fuse_test:once conf/here_test:virtual
	atf_check -o inline:'4\n' grep -cF "  ->  skipped: $(sed 's/^demo: //' said)" results
}

atf_init_test_cases() {
	atf_add_test_case runs
	atf_add_test_case container
}
