// SPDX-License-Identifier: BSD-3-Clause
// See quality_words.h.
#include "endpoint/client/call/quality_words.h"

#include <stdio.h>

const char *quality_words_why(enum phone_quality_why why)
{
	static const char *const words[] = {
		[PHONE_QUALITY_START] = "start",
		[PHONE_QUALITY_NARROW] = "narrow",
		[PHONE_QUALITY_LOSS] = "loss",
		[PHONE_QUALITY_NO_LOSS] = "no_loss",
		[PHONE_QUALITY_WIDE] = "wide",
		[PHONE_QUALITY_ASKED] = "asked",
	};
	return why <= PHONE_QUALITY_ASKED ? words[why] : "unknown";
}

const char *quality_words_where(enum phone_quality_where where)
{
	return where == PHONE_QUALITY_UPLINK   ? "uplink"
	       : where == PHONE_QUALITY_THEIRS ? "theirs"
					       : "unknown";
}

// Whose link it is; NULL: not known.
static const char *link_of(enum phone_quality_where where)
{
	return where == PHONE_QUALITY_UPLINK   ? "your uplink"
	       : where == PHONE_QUALITY_THEIRS ? "the other side's downlink"
					       : NULL;
}

static void reason(const struct phone_quality *quality, char *text, size_t size)
{
	const char *link = link_of(quality->where);

	switch (quality->why) {
	case PHONE_QUALITY_NARROW:
		if (quality->queue_ms > 0)
			snprintf(text, size,
				"%s is too slow for a higher bit rate; frames were queued for %u "
				"ms",
				link ? link : "the network", quality->queue_ms);
		else
			snprintf(text, size, "%s drops frames at a higher bit rate",
				link ? link : "the network");
		break;
	case PHONE_QUALITY_LOSS:
		if (link != NULL && quality->where_percent > 0)
			snprintf(text, size, "%s loses %u %% of the frames", link,
				quality->where_percent);
		else
			snprintf(
				text, size, "%u %% of your frames are lost", quality->loss_percent);
		break;
	case PHONE_QUALITY_NO_LOSS:
		snprintf(text, size, "frames are no longer being lost");
		break;
	case PHONE_QUALITY_WIDE:
		snprintf(text, size, "the network has more bandwidth now");
		break;
	default:
		snprintf(text, size,
			"one side has limited the quality, by a setting or because its network is "
			"metered");
		break;
	}
}

const char *quality_words_line(const struct phone_quality *quality, char text[QUALITY_WORDS_SIZE])
{
	char because[QUALITY_WORDS_SIZE - 60];

	reason(quality, because, sizeof(because));
	snprintf(text, QUALITY_WORDS_SIZE, "quality: %u kbit/s%s: %s",
		(quality->bytes * 8U + quality->ms / 2) / quality->ms,
		quality->copies ? " with copies" : "", because);
	return text;
}
