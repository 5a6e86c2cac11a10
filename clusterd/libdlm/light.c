/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The only part of libdlm_lt.so.3 that libdlm.so.3 lacks. */

#include "handle.h"

/* lvmlockd relies on -1 and EAGAIN. */
const bool wait_returns_status = true;
