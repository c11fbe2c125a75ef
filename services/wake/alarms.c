// SPDX-License-Identifier: BSD-3-Clause
// Pushes for letters. Each address with unfetched letters has one alarm, in memory:
//
//     letter -> WAITING -> BUSY (find the token, push) -> SENT -> gone after a pull or a minute
//                  ^--------' a limit, a failure, or a newer letter
//
// If the device may have dropped the push, the alarm is UNSURE instead of SENT, and later becomes
// BUSY once more.
//
// A pull ends an alarm. So the store is not asked about devices that are online. The backlog
// has the address of each alarm that is not SENT, for the next process.
#include "services/wake/private.h"

#include "services/control_link.h"
#include "lib/log/log.h"

#include <search.h>

enum {
	ALARMS_MAX = BACKLOG_SLOTS,
	RETRIES = 8,
	RETRY_LEAST_MS = 10000,
	RETRY_MAX_MS = 900000,
	POLLED_MAX_MS = RETRIES * 1200000, // as long as the retries after a refused key take
	FOLLOWED_MS = 60000,
	STORE_BUSY_MS = 1000,
	FLUSH_MS = 2000,
};

enum alarm_state { SENT, UNSURE, WAITING, BUSY }; // a new alarm is SENT

struct alarm {
	uint8_t address[EPOCH_ADDRESS_SIZE]; // first: the key of the tree
	uv_timer_t timer;
	struct wake_search search;
	struct ration_id ration;
	enum alarm_state state;
	uint32_t slot;              // in the backlog
	bool was_pulled, has_newer; // since it became BUSY
	bool is_repeated;           // it was UNSURE since the last letter
	bool is_app_paused;         // it is WAITING for the end of its app's pause
	bool has_reason;            // in the store
	uint16_t status;            // of that reason
	unsigned failures;
	uint32_t polled_ms; // the sum of the waits that a gateway has asked for
	uint64_t accepted_ms;
};

static void on_due(uv_timer_t *timer);

static int compare(const void *a, const void *b)
{
	return memcmp(a, b, EPOCH_ADDRESS_SIZE);
}

static void on_closed(uv_handle_t *handle)
{
	sodium_memzero(handle->data, EPOCH_ADDRESS_SIZE);
	free(handle->data);
}

static void release(void *alarm)
{
	uv_close((uv_handle_t *)&((struct alarm *)alarm)->timer, on_closed);
}

static bool is_pending(enum alarm_state state)
{
	return state == WAITING || state == BUSY;
}

static void set_state(struct alarm *alarm, enum alarm_state state)
{
	const struct server *server = alarm->search.server;
	struct wake *wake = server->wake;
	const int fd = control_link_backlog(server->control);
	if (alarm->state == SENT && state != SENT)
		alarm->slot = backlog_add(&wake->backlog, fd, alarm->address);
	else if (alarm->state != SENT && state == SENT)
		backlog_remove(&wake->backlog, fd, alarm->slot);
	wake->counters[WAKE_waiting] -= is_pending(alarm->state);
	wake->counters[WAKE_waiting] += is_pending(state);
	wake->busy_count -= alarm->state == BUSY;
	wake->busy_count += state == BUSY;
	alarm->state = state;
}

static void end(struct alarm *alarm)
{
	struct wake *wake = alarm->search.server->wake;
	set_state(alarm, SENT);
	wake->alarm_count--;
	tdelete(alarm, &wake->alarms, compare);
	release(alarm);
}

static void wait_for(struct alarm *alarm, uint64_t ms)
{
	set_state(alarm, WAITING);
	uv_timer_start(&alarm->timer, on_due, ms, 0);
}

static uint64_t delay_ms(const struct wake *wake)
{
	return wake->flushes ? 0 : wake->config.delay * UINT64_C(1000);
}

static bool is_needed(const struct alarm *alarm)
{
	return !alarm->was_pulled || alarm->has_newer;
}

// Returns the time until the next try. A try that a stop may have cut short is never the last one.
static uint64_t retry(struct alarm *alarm, uint32_t least_s)
{
	struct wake *wake = alarm->search.server->wake;
	uint32_t ms = (uint32_t)RETRY_LEAST_MS << alarm->failures;
	if (ms > RETRY_MAX_MS)
		ms = RETRY_MAX_MS;
	if (ms < least_s * 1000)
		ms = least_s * 1000;
	if (is_needed(alarm) && (wake->flushes || wake->drains || alarm->failures < RETRIES)) {
		alarm->failures += alarm->failures < RETRIES;
		wait_for(alarm, ms + randombytes_uniform(ms / 4));
	} else {
		wake->counters[WAKE_abandoned] += is_needed(alarm);
		end(alarm);
	}
	return ms;
}

// Waits as long as a gateway has asked. Returns false if the push is not worth that any more.
static bool poll_gateway(struct alarm *alarm, uint32_t after_s)
{
	const uint32_t ms = after_s * 1000 > RETRY_LEAST_MS ? after_s * 1000 : RETRY_LEAST_MS;
	if (!is_needed(alarm) || alarm->polled_ms >= POLLED_MAX_MS)
		return false;
	alarm->polled_ms += ms;
	wait_for(alarm, ms + randombytes_uniform(ms / 4));
	return true;
}

static void note_accepted(struct wake *wake, struct alarm *alarm, uint32_t repeat_s)
{
	alarm->failures = alarm->polled_ms = 0;
	alarm->accepted_ms = uv_now(alarm->timer.loop);
	wake->counters[WAKE_followed] += alarm->was_pulled;
	if (alarm->has_newer) {
		wait_for(alarm, delay_ms(wake));
	} else if (alarm->was_pulled || wake->alarm_count > ALARMS_MAX / 2) {
		end(alarm);
	} else if (repeat_s > 0 && !alarm->is_repeated) {
		alarm->is_repeated = true;
		set_state(alarm, UNSURE);
		uv_timer_start(&alarm->timer, on_due, repeat_s * UINT64_C(1000), 0);
	} else {
		set_state(alarm, SENT);
		uv_timer_start(&alarm->timer, on_due, FOLLOWED_MS, 0);
	}
}

// Stores the reason of a failure, or deletes it after a good retry. Equal retries write nothing.
static void note_reason(struct alarm *alarm, const struct push_outcome *outcome)
{
	if (outcome->result == PUSH_accepted) {
		if (alarm->has_reason)
			directory_put_reason(&alarm->search, NULL);
		alarm->has_reason = false;
	} else if (services_wake_reason_is_set(&outcome->reason) &&
		   (!alarm->has_reason || alarm->status != outcome->reason.status)) {
		directory_put_reason(&alarm->search, &outcome->reason);
		alarm->has_reason = true;
		alarm->status = outcome->reason.status;
	}
}

static void on_pushed(void *context, struct push_outcome outcome)
{
	struct alarm *alarm = context;
	const struct server *server = alarm->search.server;
	const struct ration_id ration = alarm->ration;
	note_reason(alarm, &outcome);
	switch (outcome.result) {
	case PUSH_accepted:
		note_accepted(server->wake, alarm, outcome.after_s);
		break;
	case PUSH_gone:
		directory_revoke(&alarm->search);
		end(alarm);
		break;
	case PUSH_rejected:
	case PUSH_blocked:
		end(alarm);
		break;
	default: {
		alarm->is_app_paused = outcome.is_app_paused;
		const uint64_t ms = outcome.is_polled && poll_gateway(alarm, outcome.after_s)
					    ? 0
					    : retry(alarm, outcome.after_s);
		rations_return(&server->wake->rations, ration,
			outcome.is_app_paused ? 0 : uv_now(server->loop) + ms);
		break;
	}
	}
}

static void on_found(void *context, int result, const struct services_token *token)
{
	struct alarm *alarm = context;
	const struct server *server = alarm->search.server;
	struct wake *wake = server->wake;
	if (!is_needed(alarm) || result == -ENOENT || result == -EKEYREVOKED) {
		end(alarm);
		return;
	}
	if (result == -EAGAIN) {
		wait_for(alarm, 1 + randombytes_uniform(STORE_BUSY_MS));
		return;
	}
	if (result != 0) {
		retry(alarm, 0);
		return;
	}
	alarm->was_pulled = alarm->has_newer = false;
	alarm->ration = rations_id(&wake->rations, token, PUSH_LETTER);
	const uint64_t ms = rations_take(&wake->rations, alarm->ration, 1, uv_now(server->loop));
	if (ms > 0) {
		wait_for(alarm, ms);
		return;
	}
	const enum push_kind kind =
		rations_letter_kind(&wake->rations, token, uv_now(server->loop));
	if (!push_send(wake->push, token, kind, NULL, on_pushed, alarm)) {
		wake->counters[WAKE_full]++;
		on_pushed(alarm, (struct push_outcome){.result = PUSH_paused});
	}
}

static void on_due(uv_timer_t *timer)
{
	struct alarm *alarm = timer->data;
	if (alarm->state == SENT) {
		end(alarm);
		return;
	}
	if (alarm->search.server->wake->drains)
		return;
	set_state(alarm, BUSY);
	alarm->was_pulled = alarm->has_newer = alarm->is_app_paused = false;
	directory_find_address(&alarm->search, alarm->address);
}

static struct alarm *add(struct server *server, const uint8_t *address)
{
	struct wake *wake = server->wake;
	struct alarm *alarm = wake->alarm_count < ALARMS_MAX ? calloc(1, sizeof(*alarm)) : NULL;
	if (!alarm)
		return NULL;
	memcpy(alarm->address, address, sizeof(alarm->address));
	if (!tsearch(alarm, &wake->alarms, compare)) {
		free(alarm);
		return NULL;
	}
	wake->alarm_count++;
	alarm->search = (struct wake_search){.server = server, .found = on_found, .context = alarm};
	uv_timer_init(server->loop, &alarm->timer);
	alarm->timer.data = alarm;
	return alarm;
}

static void arm(struct server *server, const uint8_t *address, uint64_t later_ms)
{
	struct wake *wake = server->wake;
	struct alarm **known = tfind(address, &wake->alarms, compare);
	struct alarm *alarm = known ? *known : add(server, address);
	if (!alarm) {
		wake->counters[WAKE_full]++;
		return;
	}
	alarm->is_repeated = false;
	if (is_pending(alarm->state)) {
		wake->counters[WAKE_merged]++;
		alarm->has_newer = true;
	} else {
		wait_for(alarm, delay_ms(wake) + later_ms);
	}
}

void wake_letter(struct server *server, const struct services_letter *letter)
{
	if (server->wake && !(letter->wake && letter->wake[0] == SERVICES_NO_WAKE))
		arm(server, letter->address, 0);
}

// Spreads the pushes to one in a millisecond.
static void restore(void *context, const uint8_t *address)
{
	struct server *server = context;
	arm(server, address, server->wake->alarm_count);
}

void wake_restore(struct server *server)
{
	struct wake *wake = server->wake;
	if (!wake)
		return;
	const uint32_t waited =
		disk_count_open(&wake->disk_count, server->loop, server->settings.folder);
	if (!backlog_drain(control_link_backlog(server->control), restore, server) && waited > 0) {
		wake->counters[WAKE_abandoned] += waited;
		log_say("relay-services", LOG_WARNING,
			"waiting pushes lost at the last stop: %u; their letters are kept, and a "
			"sender's reminder or the next letter wakes each device",
			waited);
	}
	disk_count_update(&wake->disk_count, (uint32_t)wake->counters[WAKE_waiting]);
}

static void hurry(const void *node, VISIT order, int depth)
{
	struct alarm *alarm = *(struct alarm *const *)node;
	(void)depth;
	if ((order == postorder || order == leaf) && alarm->state == WAITING)
		wait_for(alarm, 0);
}

// Spreads the pushes to one in a millisecond.
static void resume(const void *node, VISIT order, void *count)
{
	struct alarm *alarm = *(struct alarm *const *)node;
	if ((order == postorder || order == leaf) && alarm->is_app_paused)
		wait_for(alarm, ++*(unsigned *)count);
}

void wake_resume(struct server *server)
{
	unsigned count = 0;
	if (!server->wake)
		return;
	push_resume(server->wake->push);
	twalk_r(server->wake->alarms, resume, &count);
}

void wake_flush(struct server *server)
{
	struct wake *wake = server->wake;
	if (!wake)
		return;
	const uint64_t until_ms = uv_now(server->loop) + FLUSH_MS;
	wake->flushes = true;
	rations_close(&wake->rations); // as the next start would
	rations_open(&wake->rations);
	twalk(wake->alarms, hurry);
	uv_run(server->loop, UV_RUN_NOWAIT);
	while (wake->busy_count > 0 && uv_now(server->loop) < until_ms)
		uv_run(server->loop, UV_RUN_ONCE); // until the program's next tick at most
}

void wake_pulled_address(struct server *server, const uint8_t address[static EPOCH_ADDRESS_SIZE])
{
	struct wake *wake = server->wake;
	struct alarm **known = wake ? tfind(address, &wake->alarms, compare) : NULL;
	if (!known)
		return;
	struct alarm *alarm = *known;
	alarm->was_pulled = true;
	alarm->has_newer = false;
	wake->counters[WAKE_followed] += !is_pending(alarm->state) &&
					 uv_now(server->loop) - alarm->accepted_ms <= FOLLOWED_MS;
	if (alarm->state != BUSY)
		end(alarm);
}

void wake_pulled(struct server *server, const struct services_pull *pull)
{
	for (unsigned i = 0; pull->most > 0 && i < pull->count; i++)
		wake_pulled_address(server, pull->queues[i].address);
}

void alarms_close(struct wake *wake)
{
	tdestroy(wake->alarms, release);
}
