#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A guest migrates in each direction between this version and 0.6.0, which refuses a TPM.

RELEASE=eighth NUMBER=0.6.0 CASES='both_directions tpm' exec sh "${0%/*}/guest_mixed.sh"
