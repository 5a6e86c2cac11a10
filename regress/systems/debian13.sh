#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Clones the last commit into a fresh Debian 13 root with GCC 16, and does there what a
# new user does: make deps, product, demo, deb and rpm; then uses the packages.
#
# debian13.sh readme: runs the README's first two commands in the fresh root
# instead, make demo and make check, and shows their output.

# shellcheck disable=SC2317,SC2329 # step() calls the functions
set -u

here=$(cd "$(dirname "$0")" && pwd)
src=${here%/regress/systems}
work=${O:-$src/build}/systems/debian13
root=$work/root

# Labs of several roots share the names of this machine's control groups.
inside() {
	sh "$here/root.sh" enter "$root" env -C clusterd LAB=debian13 "$@"
}

# step NAME COMMAND...: one case; its output goes to NAME.log.
step() {
	name=$1 began=$(date +%s)
	shift
	"$@" >"$work/$name.log" 2>&1
	status=$?
	case $status in
	0) echo "passed  debian13: $name ($(($(date +%s) - began)) s)" ;;
	77) echo "skipped debian13: $name: $(tail -n 1 "$work/$name.log")" ;;
	*)
		tail -n 20 "$work/$name.log" | sed 's/^/    /'
		echo "failed  debian13: $name; see $work/$name.log"
		status=1 result=1
		;;
	esac
	return $status
}

fresh() {
	if [ ! -e "$src/.git" ]; then
		echo "$src is no git checkout"
		return 77
	fi
	sh "$here/root.sh" new "$root" trixie && sh "$here/root.sh" gcc "$root" || return
	# The checkout may belong to another user; a temporary HOME trusts it.
	HOME=$work git config --global safe.directory '*' &&
	    HOME=$work git clone -q "file://$src" "$root/root/clusterd"
}

deps() {
	inside make deps || return
	for tool in clang clang-22 kyua spin linux.uml; do
		if inside sh -c "command -v $tool"; then
			echo "make deps has installed the test tool $tool"
			return 1
		fi
	done
}

build() {
	inside make -j"$(nproc)" WERROR=1 product
}

# The packages are installed in lab machines, whose files are copies of these.
machine() {
	inside apt-get install -y --no-install-recommends systemd dbus firewalld \
	    needrestart plocate
}

result=0
rm -rf "$work" && mkdir -p "$work" || exit 1
step root fresh || exit
if [ "${1:-}" = readme ]; then
	inside sh -exc 'cat /etc/debian_version; git log --oneline -1
	    make demo; unset LAB; make check'
	exit
fi
step deps deps && step build build || exit
step demo inside make demo || :
step systemd machine || exit
for kind in deb rpm; do
	step "make-$kind" inside make "$kind" || continue
	step "use-$kind" inside sh regress/systems/packages.sh "$kind" || :
done
exit $result
