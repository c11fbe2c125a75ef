// SPDX-License-Identifier: BSD-3-Clause
// See call_wake.h.
#include "endpoint/client/call/call_wake.h"
#include "endpoint/client/base/private.h"

enum { ASK_MS = 3000, ASK_HIDDEN_MS = 8000, DIAL_MS = 1000, WAIT_S = 30 };

void call_wake_begin(struct call_wake *wake, struct operation *op,
	void (*step)(struct operation *op, enum call_wake_step step))
{
	*wake = (struct call_wake){.op = op, .step = step};
	timer_init(&wake->timer, op->host, wake);
}

static void on_timer(void *context)
{
	struct call_wake *wake = context;

	call_wake_stop(wake);
	if (!wake->is_early)
		wake->step(wake->op, wake->until_ms != 0 ? CALL_WAKE_DIAL : CALL_WAKE_GIVE_UP);
}

static void on_asked(void *context, const struct mailing_result *result)
{
	struct call_wake *wake = context;
	const unsigned timeout_s = wake->op->settings.timeout_s;

	if (wake->is_stopping)
		return;
	timer_start(&wake->timer, on_timer, result->wakes ? DIAL_MS : 0);
	if (!result->wakes)
		return;
	wake->until_ms =
		host_now_ms() +
		UINT64_C(1000) * (timeout_s > 0 && timeout_s < WAIT_S ? timeout_s : WAIT_S);
	wake->step(wake->op, CALL_WAKE_PUSHED);
}

// Keeps the request from a relay that the call itself has not shown our address to.
static enum privacy request_privacy(const struct operation *op)
{
	const struct operation_relay *its = &op->relays[OPERATION_ITS];

	if ((op->flags & BR_HIDDEN) != 0)
		return PRIVACY_HIDDEN;
	for (size_t i = 0; i < op->contact.relay_count; i++)
		if (its[i].foreign && !its[i].exposed && op->self.relay_count > 0)
			return PRIVACY_RELAY;
	return op->privacy;
}

// Asks for the pushes. Returns true if the timer follows.
static bool ask(struct call_wake *wake)
{
	struct operation *op = wake->op;
	const unsigned ask_ms = (op->flags & BR_HIDDEN) != 0 ? ASK_HIDDEN_MS : ASK_MS;
	struct identity identity;

	// A request beside cover traffic would show when the user calls.
	if ((op->flags & BR_COVER) != 0 || op->settings.cover_call)
		return false;
	if (operation_identity(op, &identity) == BR_OK)
		wake->mailing = mailing_open(op, &identity, on_asked, wake);
	identity_wipe(&identity);
	if (wake->mailing == NULL)
		return false;
	timer_start(&wake->timer, on_timer, 2 * (uint64_t)ask_ms);
	mailing_ring(wake->mailing, &op->contact, request_privacy(op), ask_ms);
	return true;
}

void call_wake_devices(struct call_wake *wake)
{
	if (wake->mailing == NULL && wake->until_ms == 0)
		wake->is_early = ask(wake);
}

bool call_wake_absent(struct call_wake *wake)
{
	wake->is_early = false;
	if (wake->until_ms == 0)
		return wake->mailing != NULL || ask(wake);
	if (host_now_ms() >= wake->until_ms)
		return false;
	timer_start(&wake->timer, on_timer, DIAL_MS);
	return true;
}

static void on_stop(void *wake)
{
	call_wake_stop(wake);
}

void call_wake_stop(struct call_wake *wake)
{
	wake->is_stopping = wake->mailing != NULL && wake->op->br->calls.is_nested;
	if (wake->is_stopping) {
		timer_start(&wake->timer, on_stop, 0);
		return;
	}
	timer_stop(&wake->timer);
	mailing_close(wake->mailing);
	wake->mailing = NULL;
}

void call_wake_close(struct call_wake *wake)
{
	call_wake_stop(wake);
	timer_close(&wake->timer, NULL);
}
