// SPDX-License-Identifier: BSD-3-Clause
// When `listen` and `answer` fetch letters. Rounds and the timer are played here.
// wrap: mailing_open
// wrap: mailing_fetch
// wrap: mailing_busy
// wrap: mailing_close
// wrap: presence_announce
// wrap: timer_start
// wrap: children_update
// wrap: operation_has_devices
#include "endpoint/client/receive/mail_watch.h"

#include "endpoint/client/base/presence.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { MINUTE = 60000 };

static struct played {
	void (*done)(void *context, const struct mailing_result *result);
	void *context;
	unsigned rounds;
	bool busy;
	uint64_t next_ms; // as the timer was set
} played;

struct mailing *__wrap_mailing_open(struct operation *op, const struct identity *identity,
	void (*done)(void *context, const struct mailing_result *result), void *context);
void __wrap_mailing_fetch(struct mailing *mailing, unsigned patience_ms);
bool __wrap_mailing_busy(const struct mailing *mailing);
void __wrap_mailing_close(struct mailing *mailing);
int __wrap_presence_announce(const char *identity, uint64_t what);
void __wrap_timer_start(struct timer *timer, timer_fn *run, uint64_t after);
void __wrap_children_update(struct operation *leader);
bool __wrap_operation_has_devices(const struct operation *op);

struct mailing *__wrap_mailing_open(struct operation *op, const struct identity *identity,
	void (*done)(void *context, const struct mailing_result *result), void *context)
{
	(void)op, (void)identity;
	played = (struct played){.done = done, .context = context};
	return (struct mailing *)&played;
}

void __wrap_mailing_fetch(struct mailing *mailing, unsigned patience_ms)
{
	(void)mailing, (void)patience_ms;
	assert_false(played.busy);
	played.busy = true;
	played.rounds++;
}

bool __wrap_mailing_busy(const struct mailing *mailing)
{
	(void)mailing;
	return played.busy;
}

void __wrap_mailing_close(struct mailing *mailing)
{
	(void)mailing;
}

int __wrap_presence_announce(const char *identity, uint64_t what)
{
	(void)identity, (void)what;
	return 1000; // no descriptor of ours
}

void __wrap_timer_start(struct timer *timer, timer_fn *run, uint64_t after)
{
	(void)timer, (void)run;
	played.next_ms = after;
}

void __wrap_children_update(struct operation *leader)
{
	(void)leader;
}

bool __wrap_operation_has_devices(const struct operation *op)
{
	(void)op;
	return false;
}

static void shown(void *context, bool kept)
{
	(void)context, (void)kept;
}

// A round ends; returns minutes until the next one.
static uint64_t end_round(int code, enum mail_trouble trouble)
{
	assert_true(played.busy);
	played.busy = false;
	played.done(played.context, &(struct mailing_result){.code = code, .trouble = trouble});
	return played.next_ms / MINUTE;
}

static void begin(struct mail_watch *watch)
{
	static struct operation op;
	assert_true(mail_watch_begin(watch, &op, NULL, true, shown, NULL));
	assert_int_equal(played.rounds, 1);
}

static void a_relay_that_is_there_again_is_asked_at_once(void **state)
{
	(void)state;
	struct mail_watch watch;
	begin(&watch);
	mail_watch_connected(&watch); // the first time, which the round at the beginning covers
	assert_int_equal(end_round(BR_OK, MAIL_NO_TROUBLE), 15);
	assert_int_equal(played.rounds, 1);
	mail_watch_connected(&watch);
	assert_int_equal(played.rounds, 2);
	mail_watch_connected(&watch); // in the middle of a round: one more follows
	end_round(BR_OK, MAIL_NO_TROUBLE);
	assert_int_equal(played.rounds, 3);
	mail_watch_end(&watch);
}

static void a_program_that_starts_without_a_network_asks_when_there_is_one(void **state)
{
	(void)state;
	struct mail_watch watch;
	begin(&watch);
	end_round(BR_UNREACHABLE, MAIL_NO_TROUBLE);
	mail_watch_connected(&watch);
	assert_int_equal(played.rounds, 2);
	mail_watch_end(&watch);
}

static void a_relay_that_is_gone_is_asked_ever_more_slowly(void **state)
{
	(void)state;
	static const unsigned minutes[] = {1, 2, 4, 8, 15, 15};
	struct mail_watch watch;
	begin(&watch);
	for (unsigned i = 0; i < 6; i++) {
		assert_int_equal(end_round(BR_UNREACHABLE, MAIL_NO_TROUBLE), minutes[i]);
		mail_watch_notice(&watch);
	}
	assert_int_equal(end_round(BR_OK, MAIL_NO_TROUBLE), 15);
	mail_watch_notice(&watch);
	assert_int_equal(end_round(BR_UNREACHABLE, MAIL_NO_TROUBLE), 1);
	// That it keeps no letters does not change within minutes.
	mail_watch_notice(&watch);
	assert_int_equal(end_round(BR_UNREACHABLE, MAIL_NOT_OFFERED), 15);
	mail_watch_end(&watch);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_relay_that_is_there_again_is_asked_at_once),
		cmocka_unit_test(a_program_that_starts_without_a_network_asks_when_there_is_one),
		cmocka_unit_test(a_relay_that_is_gone_is_asked_ever_more_slowly),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
