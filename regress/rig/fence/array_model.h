/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A model of a SCSI or NVMe array with its hosts, under the code of
 * fence/reserve.  It answers ioctl(2), and stands in for the wait, sysfs,
 * multipathd and the processes of paths.c.  The answers are those that LIO, tgt
 * and Linux's NVMe target give.
 *
 * Each server of the array has its own keys for each disk.  A host reaches all
 * disks through each of its sessions.  All state is in `array`, so a test can
 * save and restore it by assignment.
 */

#ifndef RIG_ARRAY_MODEL_H
#define RIG_ARRAY_MODEL_H

#include "fence/reserve/reserve.h"

enum {
	ARRAY_DISKS = 2,
	ARRAY_SERVERS = 2,
	ARRAY_HOSTS = 3,
	ARRAY_SESSIONS = 3,	/* of one host */
	ARRAY_KEYS = 12,
	/* As SCSI numbers them. */
	REGISTRANTS_ONLY = 5,
	ALL_REGISTRANTS = 7
};

enum { A, B, C };		/* the hosts */
#define KEY(host) (UINT64_C(0x80010001) + (unsigned)(host))

enum behaviour {
	GRANTS_BY_NAME	= 1 << 0,	/* to all sessions of an initiator */
	NO_ABORT	= 1 << 1,	/* it lacks PREEMPT AND ABORT */
	NO_COMMAND_LIST	= 1 << 2,
	FORGETS		= 1 << 3,	/* refuses APTPL; ignores PTPL */
	NO_NAMES	= 1 << 4,	/* it lacks READ FULL STATUS */
	HIDES_CACHE	= 1 << 5,	/* MODE SENSE needs a key */
	IS_LIO		= 1 << 6,	/* it must get no abort */
	BEHAVIOURS	= 1 << 7,	/* those above are enumerated */
	NO_RESERVATIONS	= 1 << 7,
	CUTS_LIST	= 1 << 8,
	IGNORES_PREEMPT	= 1 << 9,	/* and reports success */
	NO_CACHE	= 1 << 10,
	SHORT_HOST_IDS	= 1 << 11,
	NO_CAPABILITIES	= 1 << 12,
	BEHIND_QEMU	= 1 << 13	/* whose host has a path without keys */
};

/* The signs of LIO that array.hidden can take away. */
enum sign {
	SIGN_COMPANY	= 1 << 0,
	SIGN_VENDOR	= 1 << 1,	/* in page 0x83 */
	SIGN_FORM	= 1 << 2,
	SIGN_STANDARD	= 1 << 3,	/* the vendor in the standard data */
	SIGNS		= (1 << 4) - 1
};

/* The fate of the command with the number array.fault_at. */
enum fault {
	FAULT_NONE,
	FAULT_ERROR,		/* it fails without an effect */
	FAULT_LOST_REPLY,	/* it has its effect, and fails */
	FAULT_PATH_DIES,	/* its session answers no more */
	FAULT_ATTENTION,	/* the disk reports an event instead */
	FAULT_CRASH,		/* no later command is sent either */
	FAULT_INTERRUPT		/* array.interrupt() runs first */
};

struct session {
	unsigned name, number;	/* of the initiator, and of its login */
	unsigned server;
	bool	 down;		/* the kernel knows that */
	bool	 dead;		/* commands get no answer */
	bool	 write_through;	/* as the kernel believes */
	bool	 attention;
};

struct host {
	struct session sessions[ARRAY_SESSIONS];
	unsigned nsessions;
	bool	 map, map_write_through;
	bool	 stores_no_keys;	/* multipathd */
	bool	 hides_name;		/* no sysfs shows it, as in a guest */
	bool	 cannot_rescan, cannot_reload;
	bool	 trusts_cache;		/* "temporary write through" */
};

struct lun {
	struct registration {
		unsigned name, number;
		uint64_t key;		/* 0: unused */
	}	 keys[ARRAY_KEYS];
	uint8_t	 type;
	bool	 persists;
	bool	 aborting;	/* writes of a removed key may still land */
};

struct array {
	bool	 nvme;
	unsigned behaviours, hidden;
	bool	 lacks_page;	/* 0x83 */
	unsigned page_cut;	/* the bytes that are missing at its end */
	struct lun luns[ARRAY_DISKS][ARRAY_SERVERS];
	struct host hosts[ARRAY_HOSTS];
	unsigned logins;
	enum fault fault;
	unsigned fault_at;
	void	(*interrupt)(void);
	void	(*while_asleep)(void);
	/* Observations, which array_open() does not reset. */
	struct observed {
		unsigned commands, sleeps, timeouts, removals;
		uint64_t slept_ms;	/* since the last removal */
		bool	 lost_names;	/* a fault has hit READ FULL STATUS */
		bool	 released;	/* the last key has gone */
		bool	 stopped_persisting;
		/* The sessions that a fault has hit. */
		bool	 hit[ARRAY_HOSTS][ARRAY_SESSIONS];
		/* Has the server answered the last survey? */
		bool	 reached[ARRAY_SERVERS];
		bool	 showed_split;	/* one survey has had two types */
		/* The server has listed B's key after a removal. */
		bool	 showed_victim[ARRAY_SERVERS];
	}	 seen;
};

extern struct array array;

/* Gives each host that many sessions, spread over that many servers. */
void	 array_reset(bool nvme, unsigned behaviours, unsigned sessions,
	    unsigned servers);
/* Replaces the session by a new one, or adds it, as at a boot. */
void	 array_login(int host, unsigned session);
/* The host's disks, as a new run of the program finds them. */
struct disk *array_open(int host);
/* Registers the key without the code under test, as sg_persist would. */
void	 array_register(int host, unsigned session, unsigned disk, uint64_t);
uint64_t array_get_key(int host, unsigned session, unsigned disk);
unsigned array_count_key(unsigned disk, uint64_t key);
bool	 array_accepts_write(int host, unsigned session, unsigned disk);
/* Does an fsync through the session reach the medium? */
bool	 array_gets_flush(int host, unsigned session);

#endif /* RIG_ARRAY_MODEL_H */
