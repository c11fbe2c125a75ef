// SPDX-License-Identifier: BSD-3-Clause
// br_wake_key, br_wake and br_woken: each changes the record `waking`, and then tells our relays.
#include "endpoint/client/mailbox/mail_file.h"
#include "endpoint/client/mailbox/mail_round.h"
#include "lib/wire/subscription.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { TIMEOUT_S = 10 };

struct waking {
	struct operation op;
	struct mail_round round;
	enum mail_waking_goal goal;
	bool removes;
	struct services_token token;
	bool has_payload;
	uint8_t payload[SERVICES_CODE_SIZE];
};

// Applies the operation to the record. Only br_woken leaves a missing or damaged record as it is.
static int change_record(struct waking *w)
{
	struct operation *op = &w->op;
	struct mail_file lock = {.op = op};
	struct wake_state state;
	char error[RECORD_ERROR_SIZE];

	if (mail_file_open(&lock) != 0)
		return BR_ERROR;
	int result = wake_state_read(op->storage, &state, error);
	if (w->goal != WAKING_RENEW && (result == -ENOENT || result == -EBADMSG)) {
		wake_state_begin(&state);
		result = 0;
	}
	if (result == 0) {
		if (w->goal == WAKING_SUBSCRIBE)
			wake_state_subscribe(&state, w->removes ? NULL : &w->token);
		if (w->has_payload)
			wake_state_hear(&state, w->payload);
		result = wake_state_close(op->storage, &state, error);
	}
	(void)mail_file_close(&lock);
	return result == 0 || w->goal == WAKING_RENEW
		       ? BR_OK
		       : operation_fail(op, BR_ERROR, reason_of_storage(result, error));
}

// Emits the public VAPID key. Returns false if it is not known yet.
static bool emit_key(struct operation *op)
{
	struct wake_state state;
	char error[RECORD_ERROR_SIZE], key[88] = "";

	if (wake_state_read(op->storage, &state, error) == 0 && state.vapid_public[0] != 0)
		sodium_bin2base64(key, sizeof(key), state.vapid_public, sizeof(state.vapid_public),
			sodium_base64_VARIANT_URLSAFE_NO_PADDING);
	sodium_memzero(&state, sizeof(state));
	if (key[0] != 0)
		operation_emit(op, (struct br_event){.type = BR_WAKING,
					   .fields = json_pack("{s:s,s:s,s:s}", "event", "waking",
						   "state", "key", "key", key)});
	return key[0] != 0;
}

// One relay is enough for a subscription. A removal needs all.
static int on_done(struct operation *op, const struct mailing_result *result)
{
	const struct waking *w = (struct waking *)op;

	op->partial = result->served && result->code == BR_UNREACHABLE;
	if (w->goal == WAKING_GET_KEY ? emit_key(op)
				      : w->goal == WAKING_SUBSCRIBE && !w->removes && result->wakes)
		return BR_OK;
	return result->why.code == REASON_UNSPECIFIED
		       ? result->code
		       : operation_fail(op, result->code, result->why);
}

static void start(struct operation *op)
{
	struct waking *w = (struct waking *)op;
	const unsigned timeout_ms =
		1000 * (op->settings.timeout_s > 0 ? op->settings.timeout_s : TIMEOUT_S);
	const int code = change_record(w);

	if (code != BR_OK || (w->goal == WAKING_GET_KEY && emit_key(op))) {
		operation_resume(op, code);
		return;
	}
	w->round = (struct mail_round){.op = op, .done = on_done};
	if (!mail_round_begin(&w->round))
		return;
	if (w->goal == WAKING_RENEW)
		mailing_fetch(w->round.mailing, timeout_ms);
	else
		mailing_subscribe(w->round.mailing, w->goal, timeout_ms);
}

static struct waking *create(struct br *br, enum mail_waking_goal goal, br_id *id)
{
	static const struct operation_kind kind = {.size = sizeof(struct waking), .start = start};
	struct waking *w = operation_create(br, &kind, id);

	if (w != NULL)
		w->goal = goal;
	return w;
}

static int submit(struct waking *w, const char *fault, br_id *id)
{
	return operation_submit(&w->op,
		fault != NULL ? operation_fail(&w->op, BR_INVALID, REASON(BAD_PUSH_ARGUMENT, fault))
			      : operation_prepare_receiving(&w->op),
		id);
}

int br_wake_key(struct br *br, br_id *id)
{
	struct waking *w = create(br, WAKING_GET_KEY, id);

	return w != NULL ? submit(w, NULL, id) : BR_ERROR;
}

int br_wake(struct br *br, const char *subscription, br_id *id)
{
	struct waking *w = create(br, WAKING_SUBSCRIBE, id);

	if (w == NULL)
		return BR_ERROR;
	w->op.queue_tag = 'w';
	w->removes = subscription == NULL;
	return submit(w,
		w->removes ? NULL
			   : subscription_parse(subscription, strlen(subscription), &w->token),
		id);
}

int br_woken(struct br *br, const char *payload, br_id *id)
{
	struct waking *w = create(br, WAKING_RENEW, id);
	size_t size = 0;

	if (w == NULL)
		return BR_ERROR;
	w->has_payload = payload != NULL &&
			 sodium_hex2bin(w->payload, sizeof(w->payload), payload, strlen(payload),
				 " \t\r\n", &size, NULL) == 0 &&
			 size == sizeof(w->payload);
	return submit(w,
		w->has_payload ? NULL
			       : "this is not the payload of a push from a relay: give the "
				 "payload's 32 hex digits",
		id);
}
