/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The feature bits that only sessions have.  Nothing that is ordered or
 * replicated depends on them, and they do not tell a node's version.  The other
 * bits are in core/common/version.h.
 */

#ifndef IPC_SESSION_BITS_H
#define IPC_SESSION_BITS_H

#include <stdint.h>

#define FEATURE_BIT(n)	(UINT64_C(1) << (n))
#define FEATURE_AES	FEATURE_BIT(32)	/* opens WV_ENGINE_AES */
#define FEATURE_STEADY	FEATURE_BIT(33)	/* its clock is never slewed */
#define FEATURE_REMOVED	FEATURE_BIT(34)	/* reads WF_REMOVED */
#define FEATURES_SESSION (FEATURE_AES | FEATURE_STEADY | FEATURE_REMOVED)

#endif /* IPC_SESSION_BITS_H */
