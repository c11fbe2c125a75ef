// SPDX-License-Identifier: BSD-3-Clause
// See receipts.h.
#include "endpoint/client/cover/receipts.h"

#include <string.h>

enum {
	FRESH_MS = 60000, // for what is known of relays
	WAYS = 2,         // for each receipt: a relay on one of them may lose it
};

static bool send_one(struct receipts *receipts, const struct receipt *receipt)
{
	uint8_t address[ENDPOINT_ADDRESS_SIZE];
	uint8_t sealed[sizeof(receipt->message) + SEALED_MESSAGE_OVERHEAD];
	const struct endpoint_time now = endpoint_driver_now();

	return endpoint_seal_message(receipts->own->core, &receipt->to, receipt->message,
		       sizeof(receipt->message), now, address, sealed) == 0 &&
	       hidden_boxes_send(box_way_boxes(receipts->way), &receipt->relay, address, sealed,
		       sizeof(sealed), now.monotonic_ms) == 0;
}

bool receipts_take(struct receipts *receipts, struct receipt *out)
{
	if (receipts->owed_count == 0)
		return false;
	*out = receipts->owed[0];
	memmove(receipts->owed, receipts->owed + 1, --receipts->owed_count * sizeof(*out));
	receipts->left_ms = host_now_ms();
	session_wake(receipts->own->session, receipts->left_ms); // it may wait for that to end
	return true;
}

// Until relays are known, receipts wait.
static void send_all(struct receipts *receipts)
{
	struct box_relay own;
	struct receipt receipt;

	if (receipts->owed_count == 0 ||
		!hidden_boxes_own(box_way_boxes(receipts->way), host_now_ms(), &own))
		return;
	while (receipts_take(receipts, &receipt)) {
		unsigned sent = 0;
		for (unsigned i = 0; i < WAYS; i++)
			sent += send_one(receipts, &receipt);
		receipts->unsent = sent == 0; // the sender tries again
	}
}

static void on_box(void *context, enum hidden_boxes_event event)
{
	if (event == HIDDEN_BOXES_READY)
		send_all(context);
}

int receipts_open_way(struct box_way **out, const struct session_relay *relay,
	const struct hidden_boxes_calls *calls)
{
	const struct endpoint_config *config = &relay->config;
	struct hidden_boxes_config boxes = {
		.own_count = config->relay_count, .own_pinned = config->relay_key_pinned};

	memcpy(boxes.own, config->relays, sizeof(boxes.own));
	memcpy(boxes.own_key, config->relay_key, sizeof(boxes.own_key));
	return box_way_open(out, relay->session->op->host->loop, &boxes, calls);
}

static bool open_way(struct receipts *receipts, struct session_relay *relay)
{
	const struct hidden_boxes_calls calls = {.context = receipts, .event = on_box};

	if (receipts->own != relay)
		receipts_end(receipts);
	receipts->own = relay;
	return receipts->way != NULL || receipts_open_way(&receipts->way, relay, &calls) == 0;
}

void receipts_confirm(struct receipts *receipts, struct session_relay *relay,
	const struct receipt *receipt, bool repeat)
{
	if (receipts->owed_count == RECEIPTS_OWED)
		return;
	if (receipts->cover_wait_ms != 0) {
		receipts->own = relay;
		receipts->owed[receipts->owed_count++] = *receipt;
	} else if (open_way(receipts, relay)) {
		receipts->owed[receipts->owed_count++] = *receipt;
		// A text that comes again has got no receipt: our relay may have other keys now.
		hidden_boxes_renew(
			box_way_boxes(receipts->way), repeat ? 0 : FRESH_MS, host_now_ms());
		box_way_wake(receipts->way);
		send_all(receipts);
	}
}

void receipts_end(struct receipts *receipts)
{
	box_way_close(receipts->way);
	receipts->way = NULL;
}
