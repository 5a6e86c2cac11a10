/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The sizes and ranges of cluster.yaml. */

#ifndef CONF_LIMITS_H
#define CONF_LIMITS_H

#include <stdint.h>

#define CONF_NODES_MAX		64
#define CONF_LINKS_MAX		8
#define CONF_LEVELS_MAX		9	/* fence levels of one node */
#define CONF_LEVEL_DEVS_MAX	8	/* devices of one level */
#define CONF_DEVICES_MAX	256
#define CONF_OPTIONS_MAX	64	/* options of one device */
#define CONF_FS_MAX		32
#define CONF_NAME_MAX		32	/* bytes of a name */
#define CONF_FULL_NAME_MAX	253	/* as in the DNS */
#define CONF_FSNAME_MAX		30	/* as mkfs.gfs2 */
#define CONF_ADDR_LEN		64	/* a numeric address, with its NUL */
#define CONF_PATH_LEN		256
#define CONF_HEURISTICS_MAX	8
#define CONF_ARGS_MAX		16	/* of a command, with its program */
#define CONF_ARG_LEN		128
#define CONF_FENCE_DISKS	3	/* of a device with driver: disk */
#define CONF_SERVICES_MAX	64
#define CONF_REPORTS_MAX	512	/* services times nodes */
#define CONF_UNITS_MAX		16	/* of one service */
#define CONF_UNIT_LEN		128
#define CONF_ADDRESSES_MAX	16	/* of one service */
#define CONF_INTERFACE_LEN	16	/* IF_NAMESIZE */
#define CONF_RECIPIENTS_MAX	8	/* of alerts.mail */
#define CONF_ACCEPTED_MAX	64	/* codes of alerts.accept */
#define CONF_CODE_LEN		32	/* a code of health, with its NUL */

/* Ranges that other files need; durations are in us.  See conf_field.c, too. */
#define CONF_FAILURE_MIN	UINT64_C(200000)
#define CONF_FAILURE_MAX	UINT64_C(600000000)
#define CONF_FENCE_MIN		UINT64_C(1000000)
#define CONF_FENCE_MAX		UINT64_C(3600000000)
#define CONF_WATCHDOG_US	UINT64_C(10000000)	/* default */
#define CONF_TEST_MIN		UINT64_C(10000000)
#define CONF_TEST_MAX		UINT64_C(604800000000)
#define CONF_HEURISTIC_MIN	UINT64_C(500000)
/* The size that every IPv6 network passes, and the largest that we try. */
#define CONF_MTU_MIN		1280
#define CONF_MTU_MAX		9000
#define CONF_QDEVICE_ID_MAX	255	/* highest node id, with a device */

#endif /* CONF_LIMITS_H */
