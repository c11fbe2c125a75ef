// SPDX-License-Identifier: BSD-3-Clause
// What the files of streams share: a thing that is sent or received, and what is done with it at
// both ends.
#pragma once

#include "endpoint/quic/streams.h"
#include "lib/crypto/blake3.h"
#include "lib/net/number.h"

enum {
	VERSION_1 = 1,
	HEADER = 28,
	ANSWER = 44,
	OFFSET = 8,
	TAKES_ID = 1,  // a flag of the answer
	HAS_ID = 0x80, // in the first byte of the offset
	WORDS_MAX = HEADER + STREAMS_NAME_MAX,
	GATHERED = 64 * 1024,
	HASH_BATCH = 16 * 1024, // BLAKE3 hashes so many bytes in parallel
	RETRACTED = 2,          // an error of quic_stop
};

enum state {
	FREE,
	OFFERED,  // sender: for the answer; receiver: for streams_answer
	HEADING,  // receiver: for the header
	SENDING,  // sender: bytes
	TAKING,   // receiver: bytes
	CHECKING, // receiver: for streams_keep
	WAITING,  // sender: for the result
	ENDED,    // for the user; the connection still knows it
};

struct thing {
	enum state state;
	bool sender;
	int64_t id;
	struct streams_thing is;
	uint8_t message_id[STREAMS_ID_SIZE];
	bool says_id;  // sender: it has one, and the receiver takes it
	uint64_t at;   // sender: written; receiver: has come
	uint64_t have; // what the receiver has
	uint8_t have_hash[BLAKE3_HASH_LENGTH];
	struct blake3 hash;
	uint8_t *gathered; // to be hashed together, because packets are short; NULL: nothing
	size_t gathered_size;
	uint8_t whole[STREAMS_HASH_SIZE]; // once all of it has been hashed
	// What has come of a header, an answer, an offset or a hash.
	uint8_t heard[WORDS_MAX];
	size_t heard_size;
	bool placed; // receiver: the offset has come
	// What could not be written yet: the offset, the hash.
	uint8_t said[OFFSET + STREAMS_ID_SIZE + BLAKE3_HASH_LENGTH];
	size_t said_size;
	bool said_last;
};

struct streams {
	struct quic_connection *connection;
	struct streams_output output;
	struct thing things[QUIC_STREAMS_MAX];
};

struct thing *thing_find(struct streams *streams, int64_t id);
struct thing *thing_add(struct streams *streams, int64_t id, bool sender); // NULL: too many
// For the user; the connection still knows it.
void thing_end(struct streams *streams, struct thing *thing, enum streams_result result,
	enum streams_answer answer);
// Ends it at both ends: the peer breaks the rules, or one of us does not want to go on.
void thing_stop(struct streams *streams, struct thing *thing);
void thing_forget(struct thing *thing);

// Packets are short, so their bytes are gathered and hashed together.
void thing_hash_add(struct thing *thing, const uint8_t *data, size_t size);
void thing_hash_gathered(struct thing *thing);
void thing_hash_anew(struct thing *thing);
void thing_hash(struct thing *thing, uint8_t out[static STREAMS_HASH_SIZE]);

// ---- streams_sender.c ----

// What has to be said before anything else may be. True: nothing is left of it.
bool thing_say(struct streams *streams, struct thing *thing);
// ANSWER bytes have come.
void thing_answered(struct streams *streams, struct thing *thing, const uint8_t *words);

// ---- streams_receiver.c ----

// A whole header has come. False: none that we know.
bool thing_headed(struct streams *streams, struct thing *thing);
// The offset from which on bytes come. False: neither where we have ended nor the beginning.
bool thing_placed(struct thing *thing);
// Takes contents; returns how much.
size_t thing_take(struct streams *streams, struct thing *thing, const uint8_t *data, size_t size);
// The sender's hash has come.
void thing_checked(struct streams *streams, struct thing *thing);
