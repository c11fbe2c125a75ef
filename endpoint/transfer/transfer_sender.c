// SPDX-License-Identifier: BSD-3-Clause
// The sending side of a transfer; see transfer.h.
#include "endpoint/transfer/private.h"

#include <sodium.h>

#include <assert.h>
#include <string.h>

enum {
	NS_A_MS = 1000000,
	WINDOW_FIRST = 16,
	WINDOW_LEAST = 4,
	OVERTAKEN_BY = 3,
	REPEAT_LEAST_MS = 200,
	REPEAT_FIRST_MS = 1000,
	REPEAT_LONGEST_MS = 5000,
};

static struct transfer_slot *slot_of(struct transfer_sender *s, uint32_t index)
{
	return &s->slots[index % TRANSFER_WINDOW];
}

// RFC 6298 section 2.
static uint64_t repeat_time(const struct transfer_sender *s)
{
	uint64_t ms = REPEAT_FIRST_MS;
	if (s->round_trip_ms > 0)
		ms = s->round_trip_ms / 8 + s->variation_ms;
	if (ms < REPEAT_LEAST_MS)
		ms = REPEAT_LEAST_MS;
	ms <<= s->backoff;
	return ms < REPEAT_LONGEST_MS ? ms : REPEAT_LONGEST_MS;
}

static void measure(struct transfer_sender *s, uint64_t ms)
{
	if (s->round_trip_ms == 0) {
		s->round_trip_ms = ms * 8 + 1;
		s->variation_ms = ms * 2;
		return;
	}
	uint64_t smooth = s->round_trip_ms / 8;
	uint64_t difference = smooth > ms ? smooth - ms : ms - smooth;
	s->variation_ms += difference - s->variation_ms / 4;
	s->round_trip_ms += ms - smooth;
}

static void send_pieces(
	struct transfer_sender *s, uint32_t index, const uint8_t *chunk, size_t size)
{
	uint8_t frame[TRANSFER_PIECE_HEADER + TRANSFER_PIECE] = {TRANSFER_FRAME_PIECE};
	size_t part;

	number_write(frame + 1, index, 4);
	for (uint8_t which = 0; (part = transfer_piece_size(size, which)) > 0; which++) {
		frame[5] = which;
		memcpy(frame + TRANSFER_PIECE_HEADER, chunk + (size_t)which * TRANSFER_PIECE, part);
		s->output.send(s->output.context, frame, TRANSFER_PIECE_HEADER + part);
	}
}

static bool send_chunk(struct transfer_sender *s, uint32_t index, uint64_t now_ms)
{
	uint8_t frame[TRANSFER_DATA_HEADER + TRANSFER_CHUNK];
	struct transfer_slot *slot = slot_of(s, index);
	size_t size = transfer_chunk_size(s->size, index, s->each);

	frame[0] = s->each > TRANSFER_NARROW ? TRANSFER_FRAME_DATA : TRANSFER_FRAME_NARROW;
	number_write(frame + 1, index, 4);
	if (!s->output.read(s->output.context, (uint64_t)index * s->each,
		    frame + TRANSFER_DATA_HEADER, size)) {
		s->state = ENDPOINT_TRANSFER_UNREAD;
		return false;
	}
	if (index == s->next) { // for the first time, so in order
		blake3_add(&s->hash, frame + TRANSFER_DATA_HEADER, size);
		*slot = (struct transfer_slot){0};
		s->next++;
	} else {
		s->repetitions++;
	}
	slot->lost = false;
	slot->sent_at = now_ms;
	slot->order = ++s->order;
	if (slot->times < UINT8_MAX)
		slot->times++;
	s->in_flight++;
	if (s->yields)
		bucket_spend(&s->bucket, size);
	if (s->in_pieces)
		send_pieces(s, index, frame + TRANSFER_DATA_HEADER, size);
	else
		s->output.send(s->output.context, frame, TRANSFER_DATA_HEADER + size);
	return true;
}

static void send_finish(struct transfer_sender *s)
{
	uint8_t frame[TRANSFER_FINISH_SIZE] = {TRANSFER_FRAME_FINISH};
	number_write(frame + 1, s->chunks, 4);
	number_write(frame + 5, s->size, 8);
	blake3_finish(&s->hash, frame + 13, TRANSFER_HASH_SIZE);
	s->output.send(s->output.context, frame, sizeof(frame));
}

// Tells whether a chunk may leave now. If the bucket holds it back, notes until when.
static bool may_send(struct transfer_sender *s, uint64_t now_ms)
{
	const uint64_t due = s->yields ? bucket_due(&s->bucket, now_ms * NS_A_MS) : 0;

	if (due <= now_ms * NS_A_MS)
		return true;
	s->paced_at = due / NS_A_MS + 1;
	return false;
}

static void fill_window(struct transfer_sender *s, uint64_t now_ms)
{
	bool idle = s->in_flight == 0;

	s->paced_at = ENDPOINT_NEVER;
	for (uint32_t i = s->base; i != s->next && s->in_flight < s->window; i++)
		if (slot_of(s, i)->lost && may_send(s, now_ms) && !send_chunk(s, i, now_ms))
			return;
	while (s->in_flight < s->window && s->next < s->chunks &&
		s->next - s->base < TRANSFER_WINDOW && may_send(s, now_ms))
		if (!send_chunk(s, s->next, now_ms))
			return;
	if (idle && s->in_flight > 0)
		s->repeat_at = now_ms + repeat_time(s);
}

void transfer_sender_yield(struct transfer_sender *sender, bool yields, uint64_t now_ms)
{
	if (yields && !sender->yields)
		bucket_begin(&sender->bucket, now_ms * NS_A_MS);
	if (!yields && sender->yields) // it has grown without being tried
		sender->window = WINDOW_FIRST;
	sender->yields = yields;
}

void transfer_sender_begin(struct transfer_sender *sender,
	const struct endpoint_transfer_output *output, uint64_t size, unsigned each, bool yields,
	uint64_t now_ms)
{
	assert(size <= (uint64_t)UINT32_MAX * each);
	*sender = (struct transfer_sender){
		.output = *output,
		.size = size,
		.chunks = transfer_chunks(size, each),
		.each = each,
		.window = WINDOW_FIRST,
		.threshold = TRANSFER_WINDOW,
		.heard_at = now_ms,
		.repeat_at = now_ms,
		.paced_at = ENDPOINT_NEVER,
	};
	transfer_sender_yield(sender, yields, now_ms);
	blake3_begin(&sender->hash);
	if (sender->chunks > 0)
		fill_window(sender, now_ms);
}

static void take_lost(struct transfer_sender *s, struct transfer_slot *slot)
{
	slot->lost = true;
	s->in_flight--;
}

static void shrink(struct transfer_sender *s)
{
	s->threshold = s->window / 2 > WINDOW_LEAST ? s->window / 2 : WINDOW_LEAST;
	s->window = s->threshold;
	s->recovery_order = s->order; // what was sent before shows the same loss
}

static void arrived(struct transfer_sender *s, struct transfer_slot *slot)
{
	if (slot->acknowledged)
		return;
	slot->acknowledged = true;
	if (!slot->lost)
		s->in_flight--;
	slot->lost = false;
	if (s->window < s->threshold) {
		s->window++;
	} else if (++s->acknowledged >= s->window) {
		s->acknowledged = 0;
		s->window++;
	}
	if (s->window > TRANSFER_WINDOW)
		s->window = TRANSFER_WINDOW;
}

// Gives the bucket the round trip of a chunk that was sent once, without the receiver's wait.
static void tell_bucket(struct transfer_sender *s, uint32_t latest, uint32_t next, uint64_t now_ms)
{
	uint64_t ms = now_ms - slot_of(s, latest)->sent_at + 1;

	if (latest == s->base && next == latest + 1 && ms > TRANSFER_ACKNOWLEDGE_MS)
		ms -= TRANSFER_ACKNOWLEDGE_MS;
	bucket_round_trip(&s->bucket, ms * NS_A_MS, now_ms * NS_A_MS);
}

static void receive_ack(struct transfer_sender *s, const uint8_t *data, uint64_t now_ms)
{
	uint32_t next = (uint32_t)number_read(data + 1, 4);
	uint32_t latest = (uint32_t)number_read(data + 5, 4), newest = 0;
	const uint8_t *bits = data + 9;

	if (next > s->next || latest >= s->next)
		return; // not of this transfer
	if (latest >= s->base && !slot_of(s, latest)->acknowledged &&
		slot_of(s, latest)->times == 1) {
		measure(s, now_ms - slot_of(s, latest)->sent_at + 1);
		if (s->yields)
			tell_bucket(s, latest, next, now_ms);
	}
	for (uint32_t i = s->base; i < s->next; i++) {
		struct transfer_slot *slot = slot_of(s, i);
		uint32_t behind = i - next;
		bool there = i < next || (behind < TRANSFER_WINDOW &&
						 (bits[behind / 8] >> behind % 8 & 1) != 0);
		if (there)
			arrived(s, slot);
		if (slot->acknowledged && slot->order > newest)
			newest = slot->order;
	}
	while (s->base < s->next && slot_of(s, s->base)->acknowledged)
		s->base++;
	bool loss = false;
	for (uint32_t i = s->base; i < s->next; i++) {
		struct transfer_slot *slot = slot_of(s, i);
		if (slot->acknowledged || slot->lost || slot->order + OVERTAKEN_BY > newest)
			continue;
		take_lost(s, slot);
		loss = loss || slot->order > s->recovery_order;
	}
	if (loss)
		shrink(s);
	s->backoff = 0;
	s->repeat_at = now_ms + repeat_time(s);
}

static enum endpoint_transfer_state state_of(uint8_t result)
{
	switch (result) {
	case TRANSFER_RESULT_WHOLE:
		return ENDPOINT_TRANSFER_DONE;
	case TRANSFER_RESULT_DAMAGED:
		return ENDPOINT_TRANSFER_DAMAGED;
	case TRANSFER_RESULT_NO_FILES:
		return ENDPOINT_TRANSFER_NO_FILES;
	case TRANSFER_RESULT_TOO_LARGE:
		return ENDPOINT_TRANSFER_TOO_LARGE;
	case TRANSFER_RESULT_NO_ROOM:
		return ENDPOINT_TRANSFER_NO_ROOM;
	default:
		return ENDPOINT_TRANSFER_UNKEPT;
	}
}

void transfer_sender_receive(
	struct transfer_sender *sender, const uint8_t *data, size_t size, uint64_t now_ms)
{
	if (sender->state != ENDPOINT_TRANSFER_RUNNING || size == 0)
		return;
	if (data[0] == TRANSFER_FRAME_ACK && size == TRANSFER_ACK_SIZE) {
		sender->heard_at = now_ms;
		receive_ack(sender, data, now_ms);
		if (sender->base == sender->chunks)
			send_finish(sender);
		else
			fill_window(sender, now_ms);
	} else if (data[0] == TRANSFER_FRAME_RESULT && size == TRANSFER_RESULT_SIZE) {
		enum endpoint_transfer_state state = state_of(data[1]);
		// These two answer FINISH, which is sent when all has arrived.
		bool of_all = state == ENDPOINT_TRANSFER_DONE || state == ENDPOINT_TRANSFER_DAMAGED;
		if (!of_all || sender->base == sender->chunks)
			sender->state = state;
	}
}

static void take_all_lost(struct transfer_sender *s)
{
	for (uint32_t i = s->base; i < s->next; i++) {
		struct transfer_slot *slot = slot_of(s, i);
		if (!slot->acknowledged && !slot->lost)
			take_lost(s, slot);
	}
}

void transfer_sender_path_changed(struct transfer_sender *sender, uint64_t now_ms)
{
	if (sender->state != ENDPOINT_TRANSFER_RUNNING)
		return;
	take_all_lost(sender);
	sender->recovery_order = sender->order;
	sender->round_trip_ms = 0;
	sender->backoff = 0;
	sender->in_pieces = false;
	sender->repeat_at = now_ms;
	transfer_sender_tick(sender, now_ms);
}

uint64_t transfer_sender_tick(struct transfer_sender *sender, uint64_t now_ms)
{
	if (sender->state == ENDPOINT_TRANSFER_RUNNING &&
		now_ms - sender->heard_at >= TRANSFER_SILENCE_MS)
		sender->state = ENDPOINT_TRANSFER_SILENT;
	if (sender->state != ENDPOINT_TRANSFER_RUNNING)
		return ENDPOINT_NEVER;
	if (now_ms >= sender->paced_at)
		fill_window(sender, now_ms);
	if (sender->state == ENDPOINT_TRANSFER_RUNNING && now_ms >= sender->repeat_at) {
		if (sender->base == sender->chunks) {
			send_finish(sender);
		} else {
			take_all_lost(sender);
			shrink(sender);
			sender->window = WINDOW_LEAST;
			if (sender->backoff > 0 && sender->each > TRANSFER_NARROW)
				sender->in_pieces = !sender->in_pieces;
			fill_window(sender, now_ms);
		}
		if (sender->backoff < 5)
			sender->backoff++;
		sender->repeat_at = now_ms + repeat_time(sender);
	}
	if (sender->state != ENDPOINT_TRANSFER_RUNNING)
		return ENDPOINT_NEVER;
	const uint64_t silent_at = sender->heard_at + TRANSFER_SILENCE_MS;
	const uint64_t at =
		sender->paced_at < sender->repeat_at ? sender->paced_at : sender->repeat_at;
	return at < silent_at ? at : silent_at;
}

uint64_t transfer_sender_arrived(const struct transfer_sender *sender)
{
	uint64_t bytes = (uint64_t)sender->base * sender->each;
	return bytes < sender->size ? bytes : sender->size;
}

void transfer_sender_end(struct transfer_sender *sender)
{
	sodium_memzero(sender, sizeof(*sender));
}
