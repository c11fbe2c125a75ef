// SPDX-License-Identifier: BSD-3-Clause
// See call_words.h.
#include "endpoint/client/call_words.h"

#include "endpoint/phone/phone_driver.h"
#include "endpoint/phone/phone_texts.h"
#include "endpoint/client.h"
#include "endpoint/io/relay_names.h"

#include <stdio.h>
#include <string.h>

const char *call_words_path(unsigned number)
{
	return number == 0 ? "relay" : number == 1 ? "relay2" : "direct";
}

const char *call_words_paths(uint8_t set, char text[CALL_WORDS_PATHS_SIZE])
{
	static const struct {
		uint8_t bits;
		const char *word;
	} words[] = {{0x0c, "direct"}, {0x01, "relay"}, {0x02, "second relay"}};

	text[0] = 0;
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		if ((set & words[i].bits) != 0) {
			if (text[0] != 0)
				strcat(text, " and ");
			strcat(text, words[i].word);
		}
	return text[0] != 0 ? text : strcpy(text, "none");
}

const char *call_words_why(enum phone_path_why why)
{
	static const char *const words[] = {
		[PHONE_PATH_FIRST] = "first",
		[PHONE_PATH_ENGAGED] = "engaged",
		[PHONE_PATH_BETTER] = "better",
		[PHONE_PATH_SILENT] = "silent",
		[PHONE_PATH_BOTH] = "both",
		[PHONE_PATH_GONE] = "gone",
		[PHONE_PATH_BACK] = "back",
	};
	return why >= PHONE_PATH_FIRST && why <= PHONE_PATH_BACK ? words[why] : "unknown";
}

const char *call_words_change(uint8_t before, uint8_t now, enum phone_path_why why,
	uint64_t since_answer_ms, char text[CALL_WORDS_LINE_SIZE])
{
	char old[CALL_WORDS_PATHS_SIZE], new[CALL_WORDS_PATHS_SIZE];
	unsigned long long ms = since_answer_ms;

	call_words_paths(before, old);
	call_words_paths(now, new);
	switch (why) {
	case PHONE_PATH_FIRST:
		snprintf(text, CALL_WORDS_LINE_SIZE, "path: %s, %llu ms after the answer", new, ms);
		break;
	case PHONE_PATH_ENGAGED:
		snprintf(text, CALL_WORDS_LINE_SIZE,
			"path: %s, because no direct path was found within %llu ms; still "
			"searching",
			new, ms);
		break;
	case PHONE_PATH_BETTER:
		snprintf(text, CALL_WORDS_LINE_SIZE, "path: changed from %s to %s, which is better",
			old, new);
		break;
	case PHONE_PATH_SILENT:
		snprintf(text, CALL_WORDS_LINE_SIZE,
			"path: changed from %s to %s, because the former path was silent", old,
			new);
		break;
	case PHONE_PATH_BOTH:
		snprintf(text, CALL_WORDS_LINE_SIZE,
			"path: %s in parallel, until one of them proves to work", new);
		break;
	case PHONE_PATH_GONE:
		snprintf(text, CALL_WORDS_LINE_SIZE,
			"path: no packets get through; searching for a path");
		break;
	case PHONE_PATH_BACK:
		snprintf(text, CALL_WORDS_LINE_SIZE, "path: %s again", new);
		break;
	default:
		snprintf(text, CALL_WORDS_LINE_SIZE, "path: %s", new);
		break;
	}
	return text;
}

const char *call_words_local(const struct phone_path_info *path, char *text, size_t size)
{
	const struct endpoint_transport local = phone_driver_local(path);
	return relay_names_format(&local, text, size);
}

struct call_end call_words_end(enum phone_end why)
{
	static const struct {
		const char *word;
		int code;
	} rows[] = {
		[PHONE_END_BY_PEER] = {"by_peer", BR_OK},
		[PHONE_END_BY_SELF] = {"by_self", BR_OK},
		[PHONE_END_DECLINED] = {"declined", BR_PEER},
		[PHONE_END_REFUSED] = {"refused", BR_PEER},
		[PHONE_END_NO_ANSWER] = {"no_answer", BR_PEER},
		[PHONE_END_UNREACHABLE] = {"absent", BR_PEER},
		[PHONE_END_NOT_PEER] = {"not_peer", BR_PEER},
		[PHONE_END_LOST] = {"lost", BR_PEER},
		[PHONE_END_CANCELLED] = {"cancelled", BR_PEER},
		[PHONE_END_TAKEN] = {"taken", BR_PEER},
		[PHONE_END_RELAY] = {"relay", BR_UNREACHABLE},
		[PHONE_END_BROKEN] = {"broken", BR_PEER},
		[PHONE_END_BUSY] = {"busy", BR_PEER},
	};
	const struct reason reason = reason_make(phone_end_reason(why), NULL);

	if (why >= PHONE_END_BY_PEER && why <= PHONE_END_BUSY)
		return (struct call_end){rows[why].word, reason, rows[why].code};
	return (struct call_end){"unknown", reason, BR_ERROR};
}
