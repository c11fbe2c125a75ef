// SPDX-License-Identifier: BSD-3-Clause
// The receiving side of a transfer; see transfer.h. Writes in order, keeps what has overtaken, and
// acknowledges every second chunk, each that came out of order, and the rest after a moment.
#include "endpoint/transfer/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { ACKNOWLEDGE_EVERY = 2 };

int transfer_receiver_begin(struct transfer_receiver *receiver,
	const struct endpoint_transfer_output *output, uint64_t size, unsigned margin)
{
	*receiver = (struct transfer_receiver){
		.output = *output,
		.size = size,
		.chunks = transfer_chunks(size, TRANSFER_CHUNK - margin),
		.each = TRANSFER_CHUNK - margin,
		.margin = margin,
		.acknowledge_at = ENDPOINT_NEVER,
	};
	receiver->chunk = calloc(TRANSFER_WINDOW, sizeof(*receiver->chunk));
	if (receiver->chunk == NULL)
		return -ENOMEM;
	blake3_begin(&receiver->hash);
	return 0;
}

void transfer_receiver_refuse(struct transfer_receiver *receiver,
	const struct endpoint_transfer_output *output, enum endpoint_transfer_state why)
{
	*receiver = (struct transfer_receiver){.output = *output, .state = why};
}

static void acknowledge(struct transfer_receiver *r)
{
	uint8_t frame[TRANSFER_ACK_SIZE] = {TRANSFER_FRAME_ACK};

	number_write(frame + 1, r->next, 4);
	number_write(frame + 5, r->latest, 4);
	for (unsigned i = 0; i < TRANSFER_WINDOW; i++)
		if (r->there[(r->next + i) % TRANSFER_WINDOW])
			frame[9 + i / 8] |= (uint8_t)(1 << i % 8);
	r->acknowledge_at = ENDPOINT_NEVER;
	r->unacknowledged = 0;
	r->output.send(r->output.context, frame, sizeof(frame));
}

static void send_result(struct transfer_receiver *r)
{
	static const uint8_t results[] = {
		[ENDPOINT_TRANSFER_DONE] = TRANSFER_RESULT_WHOLE,
		[ENDPOINT_TRANSFER_DAMAGED] = TRANSFER_RESULT_DAMAGED,
		[ENDPOINT_TRANSFER_UNKEPT] = TRANSFER_RESULT_UNKEPT,
		[ENDPOINT_TRANSFER_NO_FILES] = TRANSFER_RESULT_NO_FILES,
		[ENDPOINT_TRANSFER_TOO_LARGE] = TRANSFER_RESULT_TOO_LARGE,
		[ENDPOINT_TRANSFER_NO_ROOM] = TRANSFER_RESULT_NO_ROOM,
	};
	const uint8_t frame[TRANSFER_RESULT_SIZE] = {TRANSFER_FRAME_RESULT, results[r->state]};

	r->output.send(r->output.context, frame, sizeof(frame));
}

static bool take(struct transfer_receiver *r, const uint8_t *data, size_t size)
{
	blake3_add(&r->hash, data, size);
	r->written += size;
	r->next++;
	if (r->output.write(r->output.context, data, size))
		return true;
	r->state = ENDPOINT_TRANSFER_UNKEPT;
	send_result(r);
	return false;
}

// All chunks of a transfer are as long as the first one that came.
static bool takes(const struct transfer_receiver *r, unsigned each)
{
	return r->begun ? each == r->each : r->size <= (uint64_t)UINT32_MAX * each;
}

// Tells whether that chunk is still wanted, and has a place.
static bool is_missing(const struct transfer_receiver *r, uint32_t index)
{
	return index >= r->next && index - r->next < TRANSFER_WINDOW &&
	       !r->there[index % TRANSFER_WINDOW];
}

// Writes what is in order now that this chunk has come, and acknowledges.
static void chunk_came(struct transfer_receiver *r, uint32_t index, uint64_t now_ms)
{
	bool in_order = index == r->next;
	r->latest = index;
	if (is_missing(r, index)) {
		r->there[index % TRANSFER_WINDOW] = true;
		r->pieces[index % TRANSFER_WINDOW] = 0;
	}
	bool gap = false;
	while (r->next < r->chunks && r->there[r->next % TRANSFER_WINDOW]) {
		uint32_t at = r->next % TRANSFER_WINDOW;
		r->there[at] = false;
		gap = gap || r->next != index;
		if (!take(r, r->chunk[at], transfer_chunk_size(r->size, r->next, r->each)))
			return;
	}
	if (!in_order || gap || ++r->unacknowledged >= ACKNOWLEDGE_EVERY || r->next == r->chunks)
		acknowledge(r);
	else
		r->acknowledge_at = now_ms + TRANSFER_ACKNOWLEDGE_MS;
}

static void receive_data(
	struct transfer_receiver *r, const uint8_t *data, size_t size, uint64_t now_ms)
{
	const uint32_t index = (uint32_t)number_read(data + 1, 4);
	const unsigned each =
		(data[0] == TRANSFER_FRAME_NARROW ? TRANSFER_NARROW : TRANSFER_CHUNK) - r->margin;

	data += TRANSFER_DATA_HEADER;
	size -= TRANSFER_DATA_HEADER;
	if (!takes(r, each) || index >= transfer_chunks(r->size, each) ||
		size != transfer_chunk_size(r->size, index, each))
		return;
	// The first chunk tells how long they are.
	r->begun = true;
	r->each = each;
	r->chunks = transfer_chunks(r->size, each);
	if (is_missing(r, index))
		memcpy(r->chunk[index % TRANSFER_WINDOW], data, size);
	chunk_came(r, index, now_ms);
}

static void receive_piece(
	struct transfer_receiver *r, const uint8_t *data, size_t size, uint64_t now_ms)
{
	const uint32_t index = (uint32_t)number_read(data + 1, 4), at = index % TRANSFER_WINDOW;
	const unsigned which = data[5];

	if (r->each <= TRANSFER_NARROW || index >= r->chunks)
		return;
	const size_t whole = transfer_chunk_size(r->size, index, r->each);
	const unsigned count = transfer_chunks(whole, TRANSFER_PIECE);
	size -= TRANSFER_PIECE_HEADER;
	if (size != transfer_piece_size(whole, which))
		return;
	r->begun = true;
	if (is_missing(r, index)) {
		memcpy(r->chunk[at] + (size_t)which * TRANSFER_PIECE, data + TRANSFER_PIECE_HEADER,
			size);
		r->pieces[at] |= (uint8_t)(1u << which);
		if (r->pieces[at] != (1u << count) - 1)
			return;
	}
	chunk_came(r, index, now_ms);
}

static void receive_finish(struct transfer_receiver *r, const uint8_t *data)
{
	uint8_t hash[TRANSFER_HASH_SIZE];

	if (number_read(data + 1, 4) != r->chunks || number_read(data + 5, 8) != r->size)
		return;
	if (r->next != r->chunks) { // cannot be, unless our memory was not what it had seen
		acknowledge(r);
		return;
	}
	blake3_finish(&r->hash, hash, sizeof(hash));
	if (memcmp(hash, data + 13, sizeof(hash)) != 0)
		r->state = ENDPOINT_TRANSFER_DAMAGED;
	else if (r->output.keep != NULL && !r->output.keep(r->output.context))
		r->state = ENDPOINT_TRANSFER_UNKEPT;
	else
		r->state = ENDPOINT_TRANSFER_DONE;
	send_result(r);
}

void transfer_receiver_receive(
	struct transfer_receiver *receiver, const uint8_t *data, size_t size, uint64_t now_ms)
{
	if (size == 0)
		return;
	if (receiver->state != ENDPOINT_TRANSFER_RUNNING) {
		// The result was lost.
		if (data[0] == TRANSFER_FRAME_FINISH || data[0] == TRANSFER_FRAME_DATA ||
			data[0] == TRANSFER_FRAME_NARROW || data[0] == TRANSFER_FRAME_PIECE)
			send_result(receiver);
		return;
	}
	if ((data[0] == TRANSFER_FRAME_DATA || data[0] == TRANSFER_FRAME_NARROW) &&
		size > TRANSFER_DATA_HEADER)
		receive_data(receiver, data, size, now_ms);
	else if (data[0] == TRANSFER_FRAME_PIECE && size > TRANSFER_PIECE_HEADER)
		receive_piece(receiver, data, size, now_ms);
	else if (data[0] == TRANSFER_FRAME_FINISH && size == TRANSFER_FINISH_SIZE)
		receive_finish(receiver, data);
}

uint64_t transfer_receiver_tick(struct transfer_receiver *receiver, uint64_t now_ms)
{
	if (receiver->state != ENDPOINT_TRANSFER_RUNNING)
		return ENDPOINT_NEVER;
	if (now_ms >= receiver->acknowledge_at)
		acknowledge(receiver);
	return receiver->acknowledge_at;
}

void transfer_receiver_end(struct transfer_receiver *receiver)
{
	if (receiver->chunk != NULL)
		sodium_memzero(receiver->chunk, TRANSFER_WINDOW * sizeof(*receiver->chunk));
	free(receiver->chunk);
	sodium_memzero(receiver, sizeof(*receiver));
}
