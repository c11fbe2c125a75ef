// SPDX-License-Identifier: BSD-3-Clause
// The messages by which two relays set up a call between their clients (docs/protocol/native.md).
// They travel inside a trunk, the encrypted link between two relays.
//
// Each relay chooses an 8-byte id for the call, a "handle". The other relay must put that handle
// into the call's packets.
//
// 1. CALL: the caller's relay asks the callee's relay to ring the callee.
// 2. ANSWER: the callee's relay sends its handle, or refuses the call.
// 3. JOIN: the caller's relay sends its handle.
//
// trunk.h describes what parsers and builders return.
#pragma once

#include "lib/wire/trunk.h"

enum {
	TRUNK_CALL = 135, // values of the type byte in the message's header
	TRUNK_ANSWER,
	TRUNK_JOIN,

	// The caller's relay stores nothing while a call rings. It encrypts its state for the call,
	// sends it in CALL and gets it back in ANSWER. This is that state's size in bytes.
	TRUNK_REFERENCE_SIZE = 88,
};

struct trunk_call {
	const uint8_t *transaction; // the transaction id, 8 bytes
	const uint8_t *open_id;     // 16 bytes that identify this call attempt
	const uint8_t *callee;      // the 32-byte pseudonym under which the callee is registered
	// Call state that the caller's relay has encrypted for itself, and that ANSWER returns.
	// TRUNK_REFERENCE_SIZE bytes.
	const uint8_t *reference;
	// Bytes of `sealed`, the caller's encrypted offer to the callee. At most NATIVE_SEALED_MAX.
	uint16_t sealed_size;
	const uint8_t *sealed;
};
[[nodiscard]] int trunk_call_parse(const uint8_t *data, size_t size, struct trunk_call *out);
size_t trunk_call_build(uint8_t *out, size_t room, const struct trunk_call *in);

struct trunk_answer {
	const uint8_t *transaction;
	const uint8_t *open_id;
	const uint8_t *reference; // copied from CALL
	// 0 if the call is accepted. Otherwise the reason for the refusal (enum native_reason), and
	// the fields below are empty.
	uint8_t result;
	// The handle that the caller's relay must put in this call's packets to the callee's relay.
	struct native_handle handle;
	uint16_t sealed_size;
	const uint8_t *sealed;
};
[[nodiscard]] int trunk_answer_parse(const uint8_t *data, size_t size, struct trunk_answer *out);
size_t trunk_answer_build(uint8_t *out, size_t room, const struct trunk_answer *in);

struct trunk_join {
	const uint8_t *transaction;
	const uint8_t *open_id;
	struct native_handle receivers; // the handle of the callee's relay, copied from ANSWER
	struct native_handle senders;
};
[[nodiscard]] int trunk_join_parse(const uint8_t *data, size_t size, struct trunk_join *out);
size_t trunk_join_build(uint8_t *out, size_t room, const struct trunk_join *in);
