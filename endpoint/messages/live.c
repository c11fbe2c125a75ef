// SPDX-License-Identifier: BSD-3-Clause
// See live.h. Only the sender has timers. The receiver repeats a frame when it is asked again.
// The call authenticates each frame by the delivery keys, so a relay can drop frames but forge
// none.
#include "endpoint/messages/live.h"

#include "endpoint/session/handshake_fragment.h"
#include "endpoint/transfer/shape.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
	FRAME_WRONG_IDENTITY = 64,
	// Inside envelopes, beside the frames of the transfer.
	FRAME_OFFER = 65,
	FRAME_TAKEN = 66,
	FRAME_DECLINED = 67,
	FRAME_THREAD_KEPT = 68,

	OFFER_SIZE = HANDSHAKE_OFFER_OVERHEAD + MESSAGE_ID_SIZE,
	NAMELESS_SIZE = ENDPOINT_OFFER_SIZE - ENDPOINT_OFFER_NAME_MAX,
	REPEAT_FIRST_MS = 500,
	REPEAT_LONGEST_MS = 2000,
	SILENCE_MS = 60 * 1000,
};

#define LABEL "Blindrelay message 1"

// The whole answer of a relaycall without the hybrid handshake.
constexpr uint8_t OUTDATED_ANSWER = 1;

// Binds both identities to their delivery keys, and to the invitation.
struct prologue {
	char label[sizeof(LABEL)];
	struct endpoint_peer sender, receiver;
	uint8_t invitation[crypto_hash_sha256_BYTES];
};
static_assert(sizeof(struct prologue) == 181, "docs/protocol/client-formats.md");

struct live {
	struct live_config config;
	enum live_state state;
	bool sends, name_withheld, yields;
	bool has_session, has_id, thread_kept;
	bool proven; // the peer has used the session, so its handshake was no replay
	uint8_t peer_identity[ENDPOINT_KEY_SIZE];
	struct endpoint_offer offer;
	struct prologue prologue;
	struct handshake handshake;
	uint8_t own_message[OFFER_SIZE + LIVE_CARD_SIZE]; // of the handshake; the answer is shorter
	struct fragments fragments;
	struct envelope_session session;
	struct endpoint_transfer *transfer;
	uint64_t repeat_at, repeat_ms, silent_at;
};

static size_t card_size(const struct live_config *config)
{
	return strlen(config->card) + (config->proof_size > 0 ? 1 + config->proof_size : 0);
}

// ---- frames ----

static void send_frame(void *context, const uint8_t *data, size_t size)
{
	struct live *live = context;
	const struct endpoint_transfer_output *output = &live->config.output;
	uint8_t sealed[ENDPOINT_DATA_MAX];

	if (!live->has_session)
		output->send(output->context, data, size);
	else if (envelope_seal(&live->session, data, size, sealed) == 0)
		output->send(output->context, sealed, ENVELOPE_OVERHEAD + size);
}

static void send_byte(struct live *live, uint8_t frame)
{
	send_frame(live, &frame, 1);
}

// Sends our handshake message in fragments that fit every path.
static void send_handshake(const struct live *live)
{
	static const uint8_t id[FRAGMENT_ID_SIZE];
	const size_t size =
		live->sends ? OFFER_SIZE + card_size(&live->config) : HANDSHAKE_ANSWER_OVERHEAD;
	const unsigned which = live->sends ? FRAGMENT_OFFER : FRAGMENT_ANSWER;
	uint8_t frame[ENDPOINT_RAW_MAX];

	for (unsigned i = 0; i < fragment_count(size, FRAGMENT_TINY); i++)
		live->config.output.send(live->config.output.context, frame,
			fragment_make(frame, id, which, FRAGMENT_TINY, live->own_message, size, i));
}

// ---- the transfer ----

static bool read_bytes(void *context, uint64_t offset, uint8_t *out, size_t size)
{
	const struct live *live = context;
	return live->config.output.read(live->config.output.context, offset, out, size);
}

static bool write_bytes(void *context, const uint8_t *data, size_t size)
{
	const struct live *live = context;
	return live->config.output.write(live->config.output.context, data, size);
}

static bool keep(void *context)
{
	const struct live *live = context;
	return live->config.output.keep(live->config.output.context);
}

static struct endpoint_transfer_output output_of(struct live *live)
{
	return (struct endpoint_transfer_output){live, send_frame, read_bytes, write_bytes, keep};
}

static unsigned margin_of(const struct live *live)
{
	return live->has_session ? ENVELOPE_OVERHEAD : 0;
}

static struct live *make(const struct live_config *config, const struct endpoint_offer *offer,
	const uint8_t *invitation, size_t size)
{
	struct live *live = calloc(1, sizeof(*live));

	if (live == NULL)
		return NULL;
	live->config = *config;
	live->offer = *offer;
	live->name_withheld = offer->kind == ENDPOINT_OFFER_FILE && size == NAMELESS_SIZE;
	live->prologue = (struct prologue){LABEL, config->sender, config->receiver, {0}};
	crypto_hash_sha256(live->prologue.invitation, invitation, size);
	return live;
}

// ---- the sender ----

int live_invite(struct live **out, const struct live_config *config,
	const struct endpoint_offer *offer, uint8_t invitation[static ENDPOINT_OFFER_SIZE])
{
	const struct endpoint_offer nameless = {.kind = offer->kind, .size = offer->size};
	const size_t size =
		endpoint_offer_build(invitation, config->hybrid_only ? &nameless : offer);

	*out = make(config, offer, invitation, size);
	if (*out == NULL)
		return -ENOMEM;
	(*out)->sends = (*out)->has_id = true;
	memcpy((*out)->peer_identity, config->receiver_identity, ENDPOINT_KEY_SIZE);
	return (int)size;
}

static void begin_sending(struct live *live, struct endpoint_time now)
{
	const struct endpoint_transfer_output output = output_of(live);
	const struct transfer_shape shape = {
		.narrow = live->config.narrow, .yields = live->yields, .margin = margin_of(live)};
	const int result = transfer_send(&live->transfer, &output, live->offer.size, shape, now);

	live->state = result == 0 ? LIVE_TRANSFER : LIVE_FAILED;
}

static void begin_repeating(struct live *live, enum live_state state, struct endpoint_time now)
{
	live->state = state;
	live->repeat_at = now.monotonic_ms;
	live->repeat_ms = REPEAT_FIRST_MS;
	// A person may decide on the offer. The caller limits that time.
	live->silent_at = state == LIVE_HANDSHAKE ? now.monotonic_ms + SILENCE_MS : ENDPOINT_NEVER;
}

void live_opened(struct live *live, const uint8_t *answer, size_t size, struct endpoint_time now)
{
	if (size < sizeof(LIVE_ANSWER) || memcmp(answer, LIVE_ANSWER, sizeof(LIVE_ANSWER)) != 0) {
		if (size == 1 && answer[0] == OUTDATED_ANSWER)
			live->state = LIVE_OUTDATED;
		else if (live->config.hybrid_only)
			live->state = LIVE_NOT_HYBRID;
		else
			begin_sending(live, now);
		return;
	}
	uint8_t payload[MESSAGE_ID_SIZE + LIVE_CARD_SIZE];
	memcpy(payload, live->config.id, MESSAGE_ID_SIZE);
	memcpy(payload + MESSAGE_ID_SIZE, live->config.card, LIVE_CARD_SIZE);
	const int result = handshake_offer(&live->handshake, live->config.self, live->peer_identity,
		&live->prologue, sizeof(live->prologue), live->config.random, payload,
		MESSAGE_ID_SIZE + card_size(&live->config), live->own_message);
	if (result == 0)
		begin_repeating(live, LIVE_HANDSHAKE, now);
	else
		live->state = result == -EINVAL ? LIVE_WRONG_IDENTITY : LIVE_FAILED;
}

static void open_answer(
	struct live *live, const struct fragment_slot *answer, struct endpoint_time now)
{
	uint8_t payload[HANDSHAKE_PAYLOAD_MAX];
	const int result = handshake_answer_open(
		&live->handshake, answer->bytes, answer->size, payload, &live->session);

	live->has_session = live->proven = result == 0;
	if (result != 0)
		live->state = result == -EBADMSG ? LIVE_WRONG_IDENTITY : LIVE_FAILED;
	else if (live->name_withheld)
		begin_repeating(live, LIVE_OFFERED, now);
	else
		begin_sending(live, now);
}

static void sender_frame(
	struct live *live, const uint8_t *data, size_t size, struct endpoint_time now)
{
	if (data[0] == FRAME_DECLINED)
		live->state = LIVE_DECLINED;
	else if (data[0] == FRAME_THREAD_KEPT)
		live->thread_kept = live->proven;
	else if (live->state == LIVE_OFFERED && data[0] == FRAME_TAKEN)
		begin_sending(live, now);
	else if (live->state == LIVE_TRANSFER)
		endpoint_transfer_data(live->transfer, data, size, now);
}

static void repeat(struct live *live, uint64_t now_ms)
{
	uint8_t frame[1 + ENDPOINT_OFFER_SIZE] = {FRAME_OFFER};

	if (live->state == LIVE_HANDSHAKE)
		send_handshake(live);
	else
		send_frame(live, frame, 1 + endpoint_offer_build(frame + 1, &live->offer));
	live->repeat_at = now_ms + live->repeat_ms;
	if (live->repeat_ms < REPEAT_LONGEST_MS)
		live->repeat_ms *= 2;
}

void live_yield(struct live *live, bool yields, struct endpoint_time now)
{
	live->yields = yields;
	if (live->state == LIVE_TRANSFER)
		transfer_yield(live->transfer, yields, now);
}

// ---- the receiver ----

int live_invited(
	struct live **out, const struct live_config *config, const uint8_t *invitation, size_t size)
{
	struct endpoint_offer offer;

	*out = NULL;
	if (!endpoint_offer_parse(invitation, size, &offer))
		return -EBADMSG;
	*out = make(config, &offer, invitation, size);
	return *out != NULL ? 0 : -ENOMEM;
}

static void answer_offer(struct live *live, const struct fragment_slot *offer)
{
	uint8_t payload[HANDSHAKE_PAYLOAD_MAX];
	int result = handshake_offer_open(&live->handshake, live->config.self, &live->prologue,
		sizeof(live->prologue), offer->bytes, offer->size, live->peer_identity, payload);

	live->has_id = result == 0 && offer->size >= OFFER_SIZE;
	if (live->has_id)
		memcpy(live->config.id, payload, MESSAGE_ID_SIZE);
	if (live->has_id && offer->size < OFFER_SIZE + LIVE_CARD_SIZE) {
		memcpy(live->config.card, payload + MESSAGE_ID_SIZE, offer->size - OFFER_SIZE);
		const size_t end = OFFER_SIZE + strlen(live->config.card) + 1;
		live->config.proof_size = offer->size > end ? offer->size - end : 0;
	}
	if (result == 0)
		result = handshake_answer(&live->handshake, live->config.random, "", 0,
			live->own_message, &live->session);
	live->has_session = result == 0;
	if (result == 0)
		send_handshake(live);
	else
		live->state = result == -EBADMSG ? LIVE_WRONG_IDENTITY : LIVE_FAILED;
}

// Takes the file's name from a frame that agrees with the invitation.
static bool take_name(struct live *live, const uint8_t *data, size_t size)
{
	struct endpoint_offer offer;

	if (data[0] != FRAME_OFFER || !endpoint_offer_parse(data + 1, size - 1, &offer) ||
		offer.kind != live->offer.kind || offer.size != live->offer.size)
		return false;
	live->offer = offer;
	return true;
}

static void receiver_frame(
	struct live *live, const uint8_t *data, size_t size, struct endpoint_time now)
{
	if (live->state == LIVE_INVITED || live->state == LIVE_HANDSHAKE) {
		if (live->has_session && live->name_withheld && !take_name(live, data, size))
			return;
		live->proven = live->has_session;
		live->state = LIVE_OFFERED;
		live->config.offered(live->config.output.context);
	} else if (live->state == LIVE_DECLINED) {
		send_byte(live, FRAME_DECLINED);
	} else if (live->state == LIVE_TRANSFER && data[0] == FRAME_OFFER) {
		send_byte(live, FRAME_TAKEN);
	}
	if (live->state == LIVE_TRANSFER)
		endpoint_transfer_data(live->transfer, data, size, now);
}

void live_take(struct live *live, enum endpoint_transfer_state state)
{
	const struct endpoint_transfer_output output = output_of(live);
	const int result = state == ENDPOINT_TRANSFER_RUNNING
				   ? transfer_receive(&live->transfer, &output, live->offer.size,
					     margin_of(live))
				   : endpoint_transfer_refuse(&live->transfer, &output, state);

	live->state = result == 0 ? LIVE_TRANSFER : LIVE_FAILED;
	if (result == 0 && live->name_withheld)
		send_byte(live, FRAME_TAKEN);
}

// The frame is not repeated. If it is lost, the next message takes a session again.
void live_confirm_thread(struct live *live)
{
	live->thread_kept = true;
	send_byte(live, FRAME_THREAD_KEPT);
}

void live_decline(struct live *live)
{
	if (!live->has_session) { // such a sender knows only the results of a transfer
		live_take(live, ENDPOINT_TRANSFER_UNKEPT);
		return;
	}
	live->state = LIVE_DECLINED;
	send_byte(live, FRAME_DECLINED);
}

// ---- both ----

void live_thread_key(const struct live *live, uint8_t key[static THREADS_KEY_SIZE])
{
	envelope_export(&live->session, "message thread 1", key, THREADS_KEY_SIZE);
}

static void take_fragment(
	struct live *live, const uint8_t *data, size_t size, struct endpoint_time now)
{
	bool bad;
	const struct fragment_slot *whole =
		fragments_add(&live->fragments, data, size, now.monotonic_ms, &bad);

	if (whole == NULL)
		return;
	if (live->sends)
		open_answer(live, whole, now);
	else if (live->has_session)
		send_handshake(live);
	else
		answer_offer(live, whole);
}

static void take_frame(
	struct live *live, const uint8_t *data, size_t size, struct endpoint_time now)
{
	if (live->sends)
		sender_frame(live, data, size, now);
	else
		receiver_frame(live, data, size, now);
}

void live_data(struct live *live, const uint8_t *data, size_t size, struct endpoint_time now)
{
	uint8_t plain[ENDPOINT_DATA_MAX];

	if (size == 0 || size > ENDPOINT_DATA_MAX)
		return;
	// A transfer has this first byte only in acknowledgements, which no sender makes.
	if (!live->sends && live->state == LIVE_INVITED && data[0] == FRAGMENT_FIRST_BYTE)
		live->state = LIVE_HANDSHAKE;
	if (live->state == LIVE_HANDSHAKE && data[0] == FRAGMENT_FIRST_BYTE) {
		take_fragment(live, data, size, now);
	} else if (live->has_session) {
		if (size > ENVELOPE_OVERHEAD &&
			envelope_open(&live->session, data, size, plain) == 0)
			take_frame(live, plain, size - ENVELOPE_OVERHEAD, now);
		sodium_memzero(plain, size);
	} else if (live->state != LIVE_HANDSHAKE) {
		take_frame(live, data, size, now);
	} else if (live->sends && data[0] == FRAME_WRONG_IDENTITY) {
		live->state = LIVE_WRONG_IDENTITY;
	}
	if (!live->sends && live->state == LIVE_WRONG_IDENTITY)
		send_byte(live, FRAME_WRONG_IDENTITY);
}

void live_path_changed(struct live *live, struct endpoint_time now)
{
	live->repeat_at = now.monotonic_ms;
	if (live->state == LIVE_TRANSFER)
		endpoint_transfer_path_changed(live->transfer, now);
}

uint64_t live_tick(struct live *live, struct endpoint_time now)
{
	if (live->state == LIVE_TRANSFER)
		return endpoint_transfer_tick(live->transfer, now);
	if (!live->sends || (live->state != LIVE_HANDSHAKE && live->state != LIVE_OFFERED))
		return ENDPOINT_NEVER;
	if (now.monotonic_ms >= live->silent_at) {
		live->state = LIVE_SILENT;
		return ENDPOINT_NEVER;
	}
	if (now.monotonic_ms >= live->repeat_at)
		repeat(live, now.monotonic_ms);
	return live->repeat_at < live->silent_at ? live->repeat_at : live->silent_at;
}

struct live_status live_status(const struct live *live)
{
	struct live_status status = {.state = live->state,
		.offer = &live->offer,
		.name_withheld = live->name_withheld,
		.id = live->proven && live->has_id ? live->config.id : NULL,
		.card = live->config.card,
		.proof_size = live->config.proof_size,
		.thread_kept = live->thread_kept,
		.identity_key = live->proven ? live->peer_identity : NULL};

	if (live->transfer != NULL)
		endpoint_transfer_status(live->transfer, &status.transfer);
	return status;
}

void live_free(struct live *live)
{
	if (live == NULL)
		return;
	endpoint_transfer_free(live->transfer);
	envelope_wipe(&live->session);
	handshake_wipe(&live->handshake);
	sodium_memzero(live, sizeof(*live));
	free(live);
}
