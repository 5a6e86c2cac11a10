#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# postgres.sh PACKAGES DATA SOCKETS SCRIPT: runs the script with the PostgreSQL that
# `unpacked -g` has put into PACKAGES.  It runs as nobody, since the server refuses
# root.  The only listening socket is in the folder SOCKETS.  The script can call:
#   start   starts the server
#   serve   the same, and the server stops when the script ends
# shellcheck disable=SC2016 # for the new shell

set -eu
install -d -o nobody -m 700 "$2" "$3"
exec "${0%/*}/unpacked" "$1" setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups \
    env -i -C / LC_ALL=C PGDATA="$2" PGHOST="$3" PGDATABASE=postgres sh -c '
	export PATH=/usr/bin:/bin
	for bin in /usr/lib/postgresql/*/bin; do PATH=$bin:$PATH; done
	start() {
		pg_ctl -s -w -l $PGHOST/log start -o "-k $PGHOST -c listen_addresses=" || exit
	}
	serve() {
		start && trap "pg_ctl -s -w stop" EXIT
	}
	'"$4"
