// SPDX-License-Identifier: BSD-3-Clause
// Decides what relay-front is told beside the series: whether the relay is ready, and how to probe
// it. No I/O. The event loop's thread.
#pragma once

#include "front/api/metrics_messages.h"
#include "controlplane/metrics/series.h"

// Fills all of the message but its text and its length. It may hold the probe's password.
void health_describe(const struct service_context *context, const struct series_facts *facts,
	struct metrics_message *out);

// Returns why this machine must not have a site's shared addresses, as a static text, or NULL. A
// full relay stays fit, and so does one with a broken part: site/standing.h ranks those.
const char *health_unfit(const struct service_context *context, const struct series_facts *facts);
