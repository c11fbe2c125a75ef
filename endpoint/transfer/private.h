// SPDX-License-Identifier: BSD-3-Clause
// Moves bytes over an open call, whose frames may get lost and overtaken but not altered: selective
// repeat with a window, and a BLAKE3 of the whole at the end. Two state machines without I/O; what
// they say to each other are the frames below (numbers big endian), each one frame of the call.
//
//     1 DATA    index 4, bytes: TRANSFER_CHUNK of each but the last
//     2 ACK     next 4: all before have arrived; latest 4: the index that caused it; bits
//               TRANSFER_BITS: which of those behind next have arrived
//     3 FINISH  chunks 4, size 8, hash 32: all has been said
//     4 RESULT  1: 1 whole, 2 it is not what was sent, 3 it cannot be kept; instead of taking any:
//               4 no files are taken, 5 it is larger than what is taken, 6 there is no room for it
//     5 NARROW  as DATA, with TRANSFER_NARROW bytes of each: for circuits. A transfer has one of
//               both
//     6 PIECE   index 4, which 1, bytes: a third of what DATA has, the last one perhaps less
//
// Large packets may vanish without a word. So from its second timeout in a row, the sender changes
// between DATA and PIECE with each one, and stays with what was acknowledged.
//
// The sender doubles its window each round trip until something is lost, then halves it, at most
// once a round trip (RFC 5681's rules in packets). A chunk is taken as lost when three that were
// sent after it have arrived, or when nothing has come back for a while (RFC 6298). Times:
// monotonic ms. One thread.
#pragma once

#include "endpoint/quality/bucket.h"
#include "endpoint/transfer.h"
#include "lib/crypto/blake3.h"
#include "lib/net/number.h"

enum {
	TRANSFER_CHUNK = 1190,
	TRANSFER_NARROW = ENDPOINT_TRANSFER_NARROW,
	TRANSFER_PIECES = 3,
	TRANSFER_PIECE = (TRANSFER_CHUNK + TRANSFER_PIECES - 1) / TRANSFER_PIECES,
	TRANSFER_WINDOW = 512, // chunks on their way at most
	TRANSFER_BITS = TRANSFER_WINDOW / 8,
	TRANSFER_HASH_SIZE = ENDPOINT_TRANSFER_HASH_SIZE,
	TRANSFER_ACKNOWLEDGE_MS = 20, // a single chunk that is in order waits so long for another
	TRANSFER_SILENCE_MS = 60 * 1000, // after which a sender gives up
};
// Of a whole: indexes have 32 bits.
#define TRANSFER_SIZE_MAX ENDPOINT_TRANSFER_SIZE_MAX
_Static_assert(TRANSFER_SIZE_MAX == (uint64_t)UINT32_MAX * TRANSFER_CHUNK, "transfer.h");

struct transfer_slot {
	uint64_t sent_at;
	uint32_t order; // of sending: numbers go on over repetitions
	uint8_t times;  // it was sent
	bool acknowledged, lost;
};

struct transfer_sender {
	struct endpoint_transfer_output output;
	enum endpoint_transfer_state state;
	uint64_t size;
	uint32_t chunks;
	unsigned each; // bytes of a chunk
	uint32_t base; // the first that has not arrived
	uint32_t next; // the first that was never sent
	uint32_t order, recovery_order;
	unsigned in_flight, window, threshold, acknowledged;
	uint64_t round_trip_ms, variation_ms; // times 8 and 4
	unsigned backoff;
	bool in_pieces;
	bool yields;          // to a voice
	struct bucket bucket; // while it does
	uint64_t paced_at;    // when the bucket lets the next chunk go; ENDPOINT_NEVER: none waits
	uint64_t heard_at, repeat_at;
	struct transfer_slot slots[TRANSFER_WINDOW];
	struct blake3 hash;
	uint64_t repetitions; // for showing
};

struct transfer_receiver {
	struct endpoint_transfer_output output;
	enum endpoint_transfer_state state;
	uint64_t size, written;
	uint32_t chunks, next, latest;
	unsigned each;   // bytes of a chunk
	unsigned margin; // shape.h
	bool begun;      // a chunk has come
	uint64_t acknowledge_at;
	unsigned unacknowledged;
	struct blake3 hash;
	uint8_t expected[TRANSFER_HASH_SIZE];
	uint8_t (*chunk)[TRANSFER_CHUNK]; // what has overtaken something, index modulo the window
	bool there[TRANSFER_WINDOW];
	uint8_t pieces[TRANSFER_WINDOW]; // of a chunk that is not there yet, a bit for each
};

// size: of the whole, at most UINT32_MAX chunks. each: TRANSFER_CHUNK or TRANSFER_NARROW, less
// the margin. Sends at once.
void transfer_sender_begin(struct transfer_sender *sender,
	const struct endpoint_transfer_output *output, uint64_t size, unsigned each, bool yields,
	uint64_t now_ms);
void transfer_sender_yield(struct transfer_sender *sender, bool yields, uint64_t now_ms);
void transfer_sender_receive(
	struct transfer_sender *sender, const uint8_t *data, size_t size, uint64_t now_ms);
// The path is another one: what is on its way may be lost, and it may be wider or narrower.
void transfer_sender_path_changed(struct transfer_sender *sender, uint64_t now_ms);
// Does what is due; returns when it wants to be called again (ENDPOINT_NEVER once it is over).
uint64_t transfer_sender_tick(struct transfer_sender *sender, uint64_t now_ms);
// Bytes that have arrived.
uint64_t transfer_sender_arrived(const struct transfer_sender *sender);
void transfer_sender_end(struct transfer_sender *sender); // wipes

// size: as the sender has announced it. -ENOMEM (600 KiB).
int transfer_receiver_begin(struct transfer_receiver *receiver,
	const struct endpoint_transfer_output *output, uint64_t size, unsigned margin);
// Takes nothing, and tells the sender why: one of the last three states.
void transfer_receiver_refuse(struct transfer_receiver *receiver,
	const struct endpoint_transfer_output *output, enum endpoint_transfer_state why);
void transfer_receiver_receive(
	struct transfer_receiver *receiver, const uint8_t *data, size_t size, uint64_t now_ms);
uint64_t transfer_receiver_tick(struct transfer_receiver *receiver, uint64_t now_ms);
void transfer_receiver_end(struct transfer_receiver *receiver); // frees, wipes

// ---- between the two files ----

enum transfer_frame {
	TRANSFER_FRAME_DATA = 1,
	TRANSFER_FRAME_ACK,
	TRANSFER_FRAME_FINISH,
	TRANSFER_FRAME_RESULT,
	TRANSFER_FRAME_NARROW,
	TRANSFER_FRAME_PIECE,
	TRANSFER_DATA_HEADER = 5,
	TRANSFER_PIECE_HEADER = 6,
	TRANSFER_ACK_SIZE = 9 + TRANSFER_BITS,
	TRANSFER_FINISH_SIZE = 13 + TRANSFER_HASH_SIZE,
	TRANSFER_RESULT_SIZE = 2,
	TRANSFER_RESULT_WHOLE = 1,
	TRANSFER_RESULT_DAMAGED,
	TRANSFER_RESULT_UNKEPT,
	TRANSFER_RESULT_NO_FILES,
	TRANSFER_RESULT_TOO_LARGE,
	TRANSFER_RESULT_NO_ROOM,
};

static inline uint32_t transfer_chunks(uint64_t size, unsigned each)
{
	return (uint32_t)((size + each - 1) / each);
}

// Bytes of one of the chunks.
static inline size_t transfer_chunk_size(uint64_t size, uint32_t index, unsigned each)
{
	uint64_t left = size - (uint64_t)index * each;
	return left < each ? (size_t)left : each;
}

// Returns the bytes of a piece of a chunk of that size; 0: it has no such piece.
static inline size_t transfer_piece_size(size_t chunk_size, unsigned which)
{
	const size_t before = (size_t)which * TRANSFER_PIECE;
	const size_t left = before < chunk_size ? chunk_size - before : 0;
	return left < TRANSFER_PIECE ? left : TRANSFER_PIECE;
}
