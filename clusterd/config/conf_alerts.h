/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The section alerts of cluster.yaml. */

#ifndef CONF_ALERTS_H
#define CONF_ALERTS_H

#include "conf.h"

#define SENDMAIL	"/usr/sbin/sendmail"

/* USER or USER@DOMAIN: sendmail cannot take it for an option, file or pipe. */
bool	 conf_recipient_ok(const char *);
bool	 conf_code_ok(const char *);
/* The program that gets the alerts, or NULL if they are off. */
const char *conf_find_mailer(const struct conf_alerts *);
/* Do both name the same recipients, or the same program and arguments? */
bool	 conf_same_destination(const struct conf_alerts *,
	    const struct conf_alerts *);

#endif /* CONF_ALERTS_H */
