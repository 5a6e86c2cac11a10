/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Remembers the plug states that this process has seen.  Agents also report
 * "off" for a plug that was never on, so an "already off" proves something only
 * for a plug that we saw on, or in the device's list.  Such a plug is known.
 * That is stored (facts.h), and holds while the device's entry stays the same.
 */

#ifndef FENCE_PLUG_STATE_H
#define FENCE_PLUG_STATE_H

#include "job.h"

/* Records the plug's state for this incarnation of its node. */
void	 plug_state_set(const struct job_request *, bool on);
/* Whether the plug was on in that incarnation. */
bool	 plug_state_was_on(const struct job_request *);
void	 plug_state_set_known(const struct job_request *, bool known);
bool	 plug_state_is_known(const struct job_request *);
/* Records the key or port with which the node had access to the storage. */
void	 plug_state_record_port(const struct job_request *);
/* Whether the node was seen with other keys or ports, but not with this one. */
bool	 plug_state_has_new_port(const struct job_request *);
/* Records that this node has been unfenced on the device. */
void	 plug_state_own(const struct job_request *);
/* This node, if it has been unfenced on the device; else NULL. */
const struct conf_node *plug_state_own_node(const struct conf_device *);

/* Drops the records of changed devices; call before freeing the old conf. */
void	 plug_state_revised(const struct conf *);

#endif /* FENCE_PLUG_STATE_H */
