// SPDX-License-Identifier: BSD-3-Clause
// See way_words.h.
#include "endpoint/client/relay/way_words.h"

#include "endpoint/client/base/operation.h"

#include <stdio.h>
#include <string.h>

void way_words_tell(struct operation *op, const struct relay_way_news *news)
{
	char way[WAY_WORDS_SIZE];

	if (news->way == RELAY_WAY_TLS)
		operation_warn(op, REASON(UDP_BLOCKED, REASON_NUMBER(news->port),
					   news->by_proxy ? ", through the proxy" : ""));
	else if (news->way == RELAY_WAY_UDP)
		operation_warn(op, REASON(UDP_WORKS_AGAIN));
	else if (news->in_call)
		operation_warn(op, REASON(VOICE_BLOCKED, way_words_trouble(op, news, way)));
}

const char *way_words_trouble(const struct operation *op, const struct relay_way_news *news,
	char text[static WAY_WORDS_SIZE])
{
	char why[RELAY_STREAM_WORDS_SIZE];

	text[0] = 0;
	if (op->borrows)
		snprintf(text, WAY_WORDS_SIZE,
			": check that a contact lends you an uplink, and that this uplink works");
	else if (news->relay.family != 0 && news->way == RELAY_WAY_NONE)
		snprintf(text, WAY_WORDS_SIZE, " by UDP, and %s",
			relay_stream_words(&news->failure, why));
	return text;
}

bool way_words_is_news(struct way_words_silence *silence, const char *trouble)
{
	if (silence->told && strcmp(silence->trouble, trouble) == 0)
		return false;
	silence->told = true;
	snprintf(silence->trouble, sizeof(silence->trouble), "%s", trouble);
	return true;
}

const char *way_words_name(const struct relay_way_news *news)
{
	return news->way == RELAY_WAY_TLS ? "tls" : "udp";
}
