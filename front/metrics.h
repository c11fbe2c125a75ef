// SPDX-License-Identifier: BSD-3-Clause
// What operators see, by HTTP: /metrics for Prometheus, /live, and /ready with the reason if the
// relay is not. relay-controlplane sends the series and says where they are served; the probes' are
// ours. Works with [front] enabled = no, too, and shares nothing with clients' connections. One
// thread; nothing here waits. It also runs credentials.h, whose port changes fronts with its own.
#pragma once

#include "front/api/metrics_messages.h"

struct metrics;

// run: folder of the sockets, borrowed. NULL without memory or descriptors.
struct metrics *metrics_open(const char *run);
// Serves no longer, and gives the probe's allocations back: at the end, or when a front that
// follows takes over. NULL is fine.
void metrics_close(struct metrics *metrics);
// Returns whether the control plane has reported and the probe has a result.
bool metrics_knows_health(const struct metrics *metrics);
// Tries now to open the HTTP ports, unless they are open. Otherwise that is tried once a second.
void metrics_take_port(struct metrics *metrics);
// To be watched for reading; then metrics_ready.
int metrics_descriptor(const struct metrics *metrics);
// `refusal` is a static text that says why the front serves no new client now, or NULL.
void metrics_ready(struct metrics *metrics, const char *refusal);
// Returns what the control plane has told, corrected by what the front has seen itself.
struct metrics_offer metrics_current_offer(const struct metrics *metrics);
// Runs every 100 ms, with the same `refusal`.
void metrics_tick(struct metrics *metrics, const char *refusal);
