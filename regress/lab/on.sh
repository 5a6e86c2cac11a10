# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Runs lines of shell on the nodes of a lab.  Set L, the lab command.  If ON_SECONDS
# is set, a line fails after that time.  ON_PATH is appended to the line's PATH.

# on NODE WORD...: runs the words as a line of shell.
on() {
	_node=$1
	shift
	${ON_SECONDS:+timeout -k 5 "$ON_SECONDS"} "$L" sh "$_node" -- \
	    sh -c "${ON_PATH:+PATH=\$PATH:$ON_PATH; }$*"
}

# at NODE LINE: runs the line in the volume.
at() {
	on "$1" "cd /srv/data && $2"
}
