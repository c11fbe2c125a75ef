// SPDX-License-Identifier: BSD-3-Clause
// The messages by which two relays set up a call between their clients (docs/protocol/native.md).
// They travel inside a trunk, the encrypted link between two relays. A handle is the 8-byte id of
// one end of a call at a relay. Each relay makes a pair of handles: one for its client, and one for
// the trunk. Parsers and builders follow the rules of trunk.h.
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

	// Bytes of a reference. The caller's relay encrypts its state about the call into the
	// reference, so that it stores nothing while the call rings. CALL carries the reference,
	// and ANSWER returns it.
	TRUNK_REFERENCE_SIZE = 88,
};

struct trunk_call {
	const uint8_t *transaction; // the transaction id, 8 bytes
	const uint8_t *open_id;     // 16 bytes that identify this call attempt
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
	// 0 if the call is accepted. Otherwise the reason for the refusal (enum native_reason), and
	// the fields below are empty.
	uint8_t result;
	struct native_handle handle; // the handle that the callee's relay has made for the trunk
	uint16_t sealed_size;
	const uint8_t *sealed;
};
int trunk_answer_parse(const uint8_t *data, size_t size, struct trunk_answer *out);
size_t trunk_answer_build(uint8_t *out, size_t room, const struct trunk_answer *in);

struct trunk_join {
	const uint8_t *transaction;
	const uint8_t *open_id;
	struct native_handle receivers; // the handle of the callee's relay, copied from ANSWER
	struct native_handle senders;
};
int trunk_join_parse(const uint8_t *data, size_t size, struct trunk_join *out);
size_t trunk_join_build(uint8_t *out, size_t room, const struct trunk_join *in);
