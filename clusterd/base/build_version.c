/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The only source that is compiled again for another version of the tree. */

#include "usage.h"

const char build_version[] = VERSION;
