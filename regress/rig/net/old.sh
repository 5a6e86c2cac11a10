# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For tests that mix this version with the releases, whose programs, data and
# protocols every later version must support.  Source it after labs.sh.  The
# file regress/release-list names them; this version is called "new".

# releases: prints their names.
releases() {
	awk '/^[a-z]/ { print $1 }' "$SRC/regress/release-list"
}

# allowed_releases: prints those that this run may build.  CI sets SHORT_SUITE, and
# has only the oldest and the newest.
allowed_releases() {
	if [ -n "${SHORT_SUITE:-}" ]; then
		releases | sed '1b; $b; d'
	else
		releases
	fi
}

# commit_of RELEASE
commit_of() {
	awk -v name="$1" '$1 == name { print $2 }' "$SRC/regress/release-list"
}

# of VERSION: prints its build directory, which is laid out like O.  "old" is
# the release of the last call of old().
of() {
	case $1 in
	new) echo "$O" ;;
	old) echo "$OLD" ;;
	*) echo "$O/old/$1/build" ;;
	esac
}

# history ARGUMENT...: runs git in the source tree.
history() {
	git -c safe.directory='*' -C "$SRC" "$@"
}

# build_old RELEASE: builds it from the git history, without its tests and
# without optimisation, unless OLD_CFLAGS is set.
build_old() {
	case $1 in
	first) later= ;;
	second) later=build/sbin/clusterd-metrics ;;
	*) later=product ;;
	esac
	rm -rf "$OLDSRC" &&
	    mkdir -p "$OLDSRC" &&
	    history -c tar.umask=022 archive "$commit" | tar -x -C "$OLDSRC" &&
	    (cd "$OLDSRC" && env -u MAKEFLAGS make -j"$(nproc)" O=build WARN=-w \
	        HARDEN='-fPIC -fno-common -fno-strict-aliasing' \
	        CFLAGS="${OLD_CFLAGS:--O0 -pipe}" \
	        build/sbin/clusterd build/bin/clustershell build/sbin/mount.gfs \
	        build/lib/libclusterd.so.0 build/lib/libgfs.so.0 \
	        build/bin/clusterbench $later) &&
	    touch "$OLDSRC/built"
}

# old [RELEASE]: builds the release (default: first) in $OLD from $OLDSRC, or
# skips the test.
old() {
	set -- "${1:-first}"
	allowed_releases | grep -qx "$1" || atf_fail "this run has no release $1: \
only the section [full] of regress/targets may use more than the oldest and the newest"
	commit=$(commit_of "$1")
	OLD=$(of "$1")
	OLDSRC=${OLD%/build}
	[ ! -e "$OLDSRC/built" ] || return 0
	command -v git >/dev/null ||
	    atf_skip "git is not installed: no build of $commit to compare with"
	history rev-parse --git-dir >/dev/null 2>&1 ||
	    atf_skip "no repository here: no build of $commit to compare with"
	history cat-file -e "$commit^{tree}" 2>/dev/null ||
	    atf_skip "the history does not have $commit (git fetch --unshallow)"
	(
		flock 9
		[ -e "$OLDSRC/built" ] || build_old "$1"
	) 9>"$O/old-$1.lock" >old.log 2>&1 || {
		tail -n 30 old.log
		atf_fail "$commit cannot be built"
	}
}

# version NODE VERSION: the node runs this version from its next start on.
version() {
	of "$2" >"$D/$1/build"
}

# make_packages RELEASE: fills the folders release/build/deb and new.  Other
# tests use the release's build, so a copy makes its package.
make_packages() {
	[ "$O" = "$SRC/build" ] || atf_skip "only the default build is packaged"
	old "$1"
	cp -a "$OLDSRC/." release
	atf_check -o ignore -e ignore env -u MAKEFLAGS -u BUILD_VERSION \
	    make -s -C release -j"$(nproc)" O=build \
	    WARN=-w HARDEN='-fPIC -fno-common -fno-strict-aliasing' CFLAGS='-O0 -pipe' deb
	atf_check -o ignore -e ignore flock "$O/deb.lock" \
	    sh -c "make -s -C '$SRC' O='$O' deb && mkdir new && cp '$O'/deb/*.deb new"
}
