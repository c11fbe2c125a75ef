// SPDX-License-Identifier: BSD-3-Clause
// See mail_words.h.
#include "endpoint/client/mailbox/mail_words.h"

#include "endpoint/client/base/operation.h"

#include <stdio.h>
#include <time.h>

struct reason mail_words_trouble(enum mail_trouble trouble, bool contact)
{
	static const enum reason_code codes[] = {
		[MAIL_NO_KEYS] = REASON_NO_PREKEYS,
		[MAIL_BAD_KEYS] = REASON_WRONG_PREKEYS,
		[MAIL_OLD_KEYS] = REASON_OLD_PREKEYS,
		[MAIL_DISPLACED] = REASON_DEVICE_DISPLACED,
		[MAIL_QUEUE_FULL] = REASON_MAILBOX_FULL,
		[MAIL_SHARE_FULL] = REASON_MAILBOX_SHARE_USED,
		[MAIL_FLOODED] = REASON_MAILBOX_FLOODED,
		[MAIL_DISK_FULL] = REASON_RELAY_DISK_FULL,
		[MAIL_PARTLY] = REASON_STORE_PARTLY_DOWN,
		[MAIL_BUSY] = REASON_RELAY_BUSY,
		[MAIL_TOKEN_WANTED] = REASON_TOKEN_WANTED,
		[MAIL_TOKEN_REFUSED] = REASON_TOKEN_REFUSED,
		[MAIL_PUZZLE] = REASON_PUZZLE_TOO_HARD,
		[MAIL_TOO_LONG] = REASON_LETTER_TOO_LONG,
		[MAIL_UNREAD] = REASON_FILE_READ_FAILED,
		[MAIL_TOO_SLOW] = REASON_UPLOAD_TOO_SLOW,
		[MAIL_NO_MEMORY] = REASON_NO_MEMORY,
	};

	if (trouble < sizeof(codes) / sizeof(codes[0]) && codes[trouble] != REASON_UNSPECIFIED)
		return reason_make(codes[trouble], NULL);
	if (trouble == MAIL_NOT_OFFERED)
		return contact ? REASON(MAIL_FAR_NOT_OFFERED) : REASON(MAIL_NOT_OFFERED);
	return contact ? REASON(MAIL_FAR_REFUSED) : REASON(MAIL_REFUSED);
}

int mail_words_code(enum mail_trouble trouble)
{
	switch (trouble) {
	case MAIL_NO_TROUBLE:
		return BR_OK;
	case MAIL_NO_KEYS:
	case MAIL_BAD_KEYS:
	case MAIL_OLD_KEYS:
	case MAIL_QUEUE_FULL:
	case MAIL_SHARE_FULL:
	case MAIL_FLOODED:
		return BR_PEER;
	case MAIL_TOO_LONG:
	case MAIL_UNREAD:
	case MAIL_NO_MEMORY:
	case MAIL_TOO_SLOW:
	case MAIL_DISPLACED:
		return BR_ERROR;
	default:
		return BR_UNREACHABLE;
	}
}

const char *mail_words_kind(uint8_t kind)
{
	return kind == 'f' ? "file" : kind == 'b' ? "bytes" : kind == 'c' ? "card" : "text";
}

const char *mail_words_day(uint32_t time, char text[MAIL_WORDS_DAY_SIZE])
{
	const time_t at = time;
	struct tm local;

	if (localtime_r(&at, &local) == NULL ||
		strftime(text, MAIL_WORDS_DAY_SIZE, "%e %B", &local) == 0)
		snprintf(text, MAIL_WORDS_DAY_SIZE, "later");
	return text[0] == ' ' ? text + 1 : text;
}

struct reason mail_words_forward(enum forward_result failure)
{
	static const enum reason_code codes[] = {
		[FORWARD_OWN_OLD] = REASON_FORWARD_OWN_OLD,
		[FORWARD_OWN_BUSY] = REASON_FORWARD_OWN_BUSY,
		[FORWARD_OWN_TOKEN] = REASON_TOKEN_WANTED_TO_FORWARD,
		[FORWARD_NO_MIDDLE] = REASON_FORWARD_NO_MIDDLE,
		[FORWARD_MIDDLE_FAILS] = REASON_MIDDLE_RELAY_SILENT,
		[FORWARD_UNKNOWN] = REASON_FAR_RELAY_UNKNOWN,
		[FORWARD_SILENT] = REASON_FAR_RELAY_TIMEOUT,
		[FORWARD_BUSY] = REASON_FAR_RELAY_BUSY,
		[FORWARD_NOT_SERVED] = REASON_MAIL_FAR_NOT_OFFERED,
		[FORWARD_OLD] = REASON_FORWARD_FAR_OLD,
		[FORWARD_FORGED] = REASON_FORWARD_FORGED,
		[FORWARD_CLOCK] = REASON_FORWARD_WRONG_CLOCK,
	};

	if (failure < sizeof(codes) / sizeof(codes[0]) && codes[failure] != REASON_UNSPECIFIED)
		return reason_make(codes[failure], NULL);
	return REASON(FORWARD_OWN_REFUSES);
}

struct reason mail_words_https(enum https_trouble trouble, const char *detail)
{
	static const enum reason_code codes[] = {
		[HTTPS_SILENT] = REASON_MAIL_RELAY_SILENT,
		[HTTPS_UNAVAILABLE] = REASON_MAIL_SERVICE_DOWN,
		[HTTPS_NO_SERVICES] = REASON_MAIL_NO_SERVICES,
		[HTTPS_STRANGER] = REASON_WRONG_RELAY_KEY,
		[HTTPS_CLOCK] = REASON_WRONG_CLOCK,
		[HTTPS_PROXY] = REASON_MAIL_BAD_PROXY,
		[HTTPS_BACKEND] = REASON_MAIL_TLS_BACKEND,
		[HTTPS_BROKEN] = REASON_MAIL_REQUEST_BROKEN,
	};

	return reason_make(codes[trouble], REASON_VALUES(detail));
}
