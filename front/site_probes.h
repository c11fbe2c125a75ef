// SPDX-License-Identifier: BSD-3-Clause
// Finds out each second what a client gets from this machine of a site: a TURN call, STUN over TLS,
// and a letter. It also asks the other machines how they stand. One thread; nothing here waits.
#pragma once

#include "front/probe.h"
#include "front/api/site_probe_messages.h"

struct site_probes;

// Returns NULL without memory. epoll gets the sockets. Borrows the probe of TURN.
struct site_probes *site_probes_open(int epoll, struct probe *turn);
// Frees the probes. NULL is fine.
void site_probes_close(struct site_probes *probes);
// Takes the control plane's answer.
void site_probes_plan(struct site_probes *probes, const struct site_plan *plan, uint64_t now_ms);
// Starts the probes that are due, and continues the others. Call it at each event and tick.
void site_probes_run(struct site_probes *probes, uint64_t now_ms);
// Forgets that the probe of TLS has passed. Call it while the front serves no new client.
void site_probes_doubt_tls(struct site_probes *probes);
void site_probes_report(const struct site_probes *probes, struct site_findings *out);
// Returns what this machine tells the others.
struct site_standing site_probes_standing(const struct site_probes *probes, uint64_t now_ms);
const struct site_digests *site_probes_digests(const struct site_probes *probes);
