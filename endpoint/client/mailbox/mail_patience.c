// SPDX-License-Identifier: BSD-3-Clause
// See mail_patience.h.
#include "endpoint/client/mailbox/mail_patience.h"

enum {
	RETRY_MS = 1000,
	RETRY_MAX_MS = 30000,
	LONG_MS = 8000,
	HASTE_MS = 5000,              // with a silent one, if there is another
	REACHED_MS = 60000,           // with a relay that has answered
	FILE_MS = 600000,             // while a file is on its way; direct ones have as long
	PUT_OFF_MAX_MS = 2 * 3600000, // without any progress
};

void mail_patience_begin(struct mail_patience *p, uint64_t now_ms, bool has_other)
{
	*p = (struct mail_patience){.usual_ms = p->usual_ms,
		.has_other = has_other,
		.heard_ms = now_ms,
		.retry_ms = RETRY_MS};
}

void mail_patience_heard(struct mail_patience *p, uint64_t now_ms)
{
	p->reached = true;
	p->heard_ms = now_ms;
	p->retry_ms = RETRY_MS;
	p->put_off = false;
}

static unsigned patience(const struct mail_patience *p, uint64_t done)
{
	const unsigned least_ms = done > 0 ? FILE_MS : REACHED_MS;

	if (p->reached)
		return p->usual_ms > least_ms ? p->usual_ms : least_ms;
	return p->has_other && p->usual_ms > HASTE_MS ? HASTE_MS : p->usual_ms;
}

static int64_t unless_over(
	const struct mail_patience *p, uint64_t now_ms, uint64_t done, uint64_t after_ms)
{
	return now_ms + after_ms > p->heard_ms + patience(p, done) ? MAIL_PATIENCE_OVER
								   : (int64_t)after_ms;
}

int64_t mail_patience_silent(struct mail_patience *p, uint64_t now_ms, uint64_t done)
{
	const unsigned after_ms = p->retry_ms;

	p->retry_ms = after_ms * 2 < RETRY_MAX_MS ? after_ms * 2 : RETRY_MAX_MS;
	return unless_over(p, now_ms, done, after_ms);
}

int64_t mail_patience_busy(
	struct mail_patience *p, uint64_t now_ms, uint64_t done, unsigned busy_s, bool leaves_file)
{
	const uint64_t after_ms = busy_s * UINT64_C(1000);

	p->put_off_ms = done == p->put_off_at ? p->put_off_ms + after_ms : after_ms;
	p->put_off_at = done;
	p->put_off = leaves_file && done > 0 && p->put_off_ms <= PUT_OFF_MAX_MS;
	return p->put_off ? (int64_t)after_ms : unless_over(p, now_ms, done, after_ms);
}

bool mail_patience_is_long(const struct mail_patience *p)
{
	return p->retry_ms > LONG_MS;
}
