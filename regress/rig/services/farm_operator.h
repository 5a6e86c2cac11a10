/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* An operator's commands and questions on the farm, for db and web. */

#ifndef FARM_OPERATOR_H
#define FARM_OPERATOR_H

#include "farm.h"

#define ENTRY(keys)                                                            \
	"db: {unit: db, address: 10.0.0.50/24, stop_timeout: 3s, " keys "}"
#define PLAIN	ENTRY("volumes: [data]")
#define FENCING ENTRY("volumes: [data], on_stuck: fence")
#define CHECKED ENTRY("volumes: [data], check: [/bin/true]")
#define PAIR	PLAIN ", web: {unit: web}"

#define SOON(fact) AWAIT(20 * SECOND, fact)
#define QUIET_US   (6 * SECOND)

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)

enum {
	DB,
	WEB
};

static struct machine *const alpha = &farm.machines[ALPHA];
static struct machine *const beta = &farm.machines[BETA];
static struct unit *const db = &farm.machines[ALPHA].units[DB];
static struct unit *const web = &farm.machines[ALPHA].units[WEB];

bool	 is_in(unsigned service, unsigned machine, enum service_state state);
bool	 runs_on(unsigned service, unsigned machine);
bool	 have_all_stored(unsigned service);
void	 begin(const char *services);
void	 command(unsigned service, enum wish_verb verb, enum wish_pause pause,
	    unsigned to);
void	 start(unsigned service);
void	 move_db(unsigned to);
void	 set_standby(struct machine *m, bool on);
void	 stop_by_hand(struct unit *u);
void	 start_by_hand(struct unit *u);
void	 await_halt(void);
void	 restart_cluster(void);
void	 ask_resume(void);
bool	 resume(void);
void	 suffer_trouble(const char *fs, const char *kind, const char *cause,
	    uint64_t us);

#endif /* FARM_OPERATOR_H */
