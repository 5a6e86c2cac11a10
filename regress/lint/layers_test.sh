#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that no directory of libgfs uses a symbol of a higher layer, apart from
# those in upward-symbols.  floors.awk cannot see every such use, because
# common/fs.h includes the headers of the modules whose state it embeds.
# In fuse/ each file is a layer, in the order of libgfs(7).  So is each file of
# the service runner, in the order of clusterd(7).

SRC=@SRC@
O=@O@

fuse_files() {
	sed -n '/^.Sh THE FUSE LAYER/,/^.El/p' $SRC/man/libgfs.7 |
	    grep -o '[a-z_]*\.c\>' | sed 's,^,fuse/,'
}

# The directories of libgfs, from the lowest, as floors.awk orders them.
layers() {
	sed -n '/order("libgfs",/,/)/p' $SRC/regress/lint/floors.awk |
	    tr -d '\n"\134' | cut -d, -f2 | sed "s,fuse,$(fuse_files | xargs),"
}

# sources TOP LAYER
sources() { (cd "$1" && find "$2" -name '*.c'); }

# symbols SOURCES OBJECTS: prints "LAYER SYMBOL TYPE ..." for each global
# symbol.  It goes by the sources, since a moved file leaves its object behind.
symbols() {
	for dir in $(layers); do
		[ -e "$1/$dir" ] || continue
		sources "$1" "$dir" | sed 's/c$/o/' |
		    (cd "$2" && xargs nm -gP) >one || return 1
		sed "s,^,$dir ," one
	done
}

# upward: reads symbols, and prints "LAYER SYMBOL" for each use of a higher
# layer.  Compilers and sanitizers add names with a leading "_" or with a ".".
upward() {
	awk -v layers="$(layers)" '
	BEGIN { for (i = split(layers, name); i > 0; i--) rank[name[i]] = i }
	$2 !~ /^[A-Za-z][A-Za-z0-9_]*$/ { next }
	$3 == "U" { used[$1 " " $2] = 1; next }
	!($2 in home) { home[$2] = rank[$1] }
	END {
		for (use in used) {
			split(use, part)
			if (home[part[2]] > rank[part[1]])
				print use
		}
	}' | sort
}

read_tree() {
	symbols $SRC/libgfs $O/libgfs >table || atf_fail "nm cannot read an object"
	grep -q '^volume gfs_mount [^U]' table || atf_fail "no symbols were read"
	sed '/^#/d' $SRC/regress/lint/upward-symbols | sort >listed
}

atf_test_case no_new_use
no_new_use_head() { atf_set descr "each use of a higher layer is listed"; }
no_new_use_body() {
	fuse_files | sort >ordered
	sources $SRC/libgfs fuse | sort >present
	atf_check diff ordered present
	read_tree
	upward <table >found
	atf_check -o empty comm -23 found listed
}

# An optimiser may remove a call, so the sources decide whether a use remains.
atf_test_case list_shrinks
list_shrinks_head() { atf_set descr "a use that has ended leaves the list"; }
list_shrinks_body() {
	read_tree
	while read -r dir symbol; do
		if grep -rqw --include='*.c' "$symbol" "$SRC/libgfs/$dir"; then
			echo "$dir $symbol U"
		fi
	done <listed >>table
	upward <table >found
	atf_check -o empty comm -13 found listed
}

atf_test_case runner
runner_head() { atf_set descr "no file of the runner uses a later one"; }
runner_body() {
	layers() {
		sed -n '/^.Sh THE RUNNER/,/^.El/s/^.It Pa \([a-z_]*\.c\) .*/\1/p' $SRC/man/clusterd.7
	}
	layers | sort >ordered
	sources $SRC/clusterd/services . | grep -o 'runner.*' | sort >present
	atf_check diff ordered present
	symbols $SRC/clusterd/services $O/clusterd/services >table ||
	    atf_fail "nm cannot read an object"
	atf_check grep -q '^runner.c runner_main [^U]' table
	upward <table >found
	atf_check -o empty cat found
}

atf_test_case check_bites
check_bites_head() { atf_set descr "upward uses of code and data are found"; }
check_bites_body() {
	mkdir env cmd
	echo 'extern int n; int high(void); int low(void) { return high() + n; }' >env/a.c
	echo 'int n = 1; int low(void); int high(void) { return low(); }' >cmd/a.c
	atf_check cc -c -o env/a.o env/a.c
	atf_check cc -c -o cmd/a.o cmd/a.c
	symbols . . | upward >found
	atf_check -o inline:'env high\nenv n\n' cat found

	mkdir fuse
	for suffix in c o; do
		mv env/a.$suffix fuse/fuse_task.$suffix
		mv cmd/a.$suffix fuse/fuse_host.$suffix
	done
	rmdir env cmd
	symbols . . | upward >found
	atf_check -o inline:'fuse/fuse_task.c high\nfuse/fuse_task.c n\n' cat found
}

atf_init_test_cases() {
	atf_add_test_case no_new_use
	atf_add_test_case list_shrinks
	atf_add_test_case runner
	atf_add_test_case check_bites
}
