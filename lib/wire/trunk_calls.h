// SPDX-License-Identifier: BSD-3-Clause
// The messages by which two relays set up a call between
// their clients, inside a trunk (docs/protocol/native.md): one parser and one builder each, under
// the rules of trunk.h.
//
//    caller's relay -> callee's   CALL
//    callee's relay -> caller's   ANSWER   both have a pair of handles now, or the call is refused
//    caller's relay -> callee's   JOIN     each knows the other's handle
#pragma once

#include "lib/wire/trunk.h"

enum {
	TRUNK_CALL = 135, // message types that extend enum trunk_control
	TRUNK_ANSWER,
	TRUNK_JOIN,

	// Bytes of a reference: the state of the caller's relay, which that relay encrypts for
	// itself. CALL carries it, and ANSWER returns it.
	TRUNK_REFERENCE_SIZE = 88,
};

struct trunk_call {
	const uint8_t *transaction; // 8 bytes
	const uint8_t *open_id;     // 16 bytes
	const uint8_t *callee;      // the callee's address, 32 bytes
	const uint8_t *reference;   // TRUNK_REFERENCE_SIZE bytes
	uint16_t sealed_size;       // length of `sealed`, at most NATIVE_SEALED_MAX
	const uint8_t *sealed;
};
int trunk_call_parse(const uint8_t *data, size_t size, struct trunk_call *out);
size_t trunk_call_build(uint8_t *out, size_t room, const struct trunk_call *in);

struct trunk_answer {
	const uint8_t *transaction;
	const uint8_t *open_id;
	const uint8_t *reference; // copied from CALL
	uint8_t result; // 0, or the enum native_reason of a refusal, which has no further fields
	struct native_handle handle; // the sender's handle for its end of the call in this trunk
	uint16_t sealed_size;
	const uint8_t *sealed;
};
int trunk_answer_parse(const uint8_t *data, size_t size, struct trunk_answer *out);
size_t trunk_answer_build(uint8_t *out, size_t room, const struct trunk_answer *in);

struct trunk_join {
	const uint8_t *transaction;
	const uint8_t *open_id;
	struct native_handle receivers; // the receiver's handle, copied from ANSWER
	struct native_handle senders;
};
int trunk_join_parse(const uint8_t *data, size_t size, struct trunk_join *out);
size_t trunk_join_build(uint8_t *out, size_t room, const struct trunk_join *in);
