#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The cases of guest_failover.sh on a pair, without and with a witness.

for shape in two_node witness; do
	SHAPE=$shape sh "${0%/*}/guest_failover.sh" || exit
done
