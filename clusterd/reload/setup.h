/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The settings that the parent starts with, and that a reload changes. */

#ifndef SETUP_H
#define SETUP_H

#include "privsep/clusterd.h"
#include "ipc/keyring.h"
#include "conf_start.h"
#include "state/store.h"

struct parent_setup {
	struct conf	*conf;		/* owned; replaced whole by a reload */
	char		*conffile;	/* absolute */
	char		*conftext;	/* of conf */
	size_t		 conflen;
	struct conf_start start;
	uint16_t	 self;
	struct keyring	 keys;		/* what the key file has */
	char		*keyfile;	/* absolute */
	bool		 keygiven;	/* -k overrides the configuration */
	char		*secretfile;	/* signature.h */
	struct proc_opts opts;
	bool verbose;			  /* -v overrides the configuration */
	char		*rundir;	  /* absolute */
	char		*statedir;	  /* absolute */
	gid_t		 admin, observer; /* (gid_t)-1: none */
	struct store	*store;
	uint32_t	 gateway_members; /* its clients' group memberships */
	/* Called once, when the first engine is ready. */
	void		(*ready)(void);
};

#endif /* SETUP_H */
