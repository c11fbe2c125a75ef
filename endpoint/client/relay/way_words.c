// SPDX-License-Identifier: BSD-3-Clause
// See way_words.h.
#include "endpoint/client/relay/way_words.h"

#include "endpoint/client/base/operation.h"

#include <stdio.h>
#include <string.h>

void way_words_tell(struct operation *op, const struct relay_way_report *report)
{
	char way[WAY_WORDS_SIZE];

	if (report->way == RELAY_WAY_TLS)
		operation_warn(op, REASON(UDP_BLOCKED, REASON_NUMBER(report->port),
					   report->by_proxy ? ", through the proxy" : ""));
	else if (report->way == RELAY_WAY_UDP)
		operation_warn(op, REASON(UDP_WORKS_AGAIN));
	else if (report->in_call)
		operation_warn(op, REASON(VOICE_BLOCKED, way_words_trouble(op, report, way)));
}

const char *way_words_trouble(const struct operation *op, const struct relay_way_report *report,
	char text[static WAY_WORDS_SIZE])
{
	char why[RELAY_STREAM_WORDS_SIZE];

	text[0] = 0;
	if (op->borrows)
		snprintf(text, WAY_WORDS_SIZE,
			": check that a contact lends you an uplink, and that this uplink works");
	else if (report->relay.family != 0 && report->way == RELAY_WAY_NONE)
		snprintf(text, WAY_WORDS_SIZE, " by UDP, and %s",
			relay_stream_words(&report->failure, why));
	return text;
}

bool way_words_has_changed(struct way_words_silence *silence, const char *trouble)
{
	if (silence->told && strcmp(silence->trouble, trouble) == 0)
		return false;
	silence->told = true;
	snprintf(silence->trouble, sizeof(silence->trouble), "%s", trouble);
	return true;
}

const char *way_words_name(const struct relay_way_report *report)
{
	return report->way == RELAY_WAY_TLS ? "tls" : "udp";
}
