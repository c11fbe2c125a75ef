// SPDX-License-Identifier: BSD-3-Clause
// Answers requests for TURN credentials: finds the API key, applies its rate limit, and makes the
// credential with the first secret of the key's owner. The event loop's thread.
#pragma once

#include "front/api/credential_messages.h"
#include "lib/config/config.h"

#define ISSUER_COUNTERS(X)                                                                         \
	X(issued)                                                                                  \
	X(wrong_keys)                                                                              \
	X(over_rate)                                                                               \
	X(bad_names)                                                                               \
	X(unavailable)
#define ISSUER_ENUM_COUNTER(name) ISSUER_COUNTER_##name,
enum issuer_counter : uint8_t { ISSUER_COUNTERS(ISSUER_ENUM_COUNTER) ISSUER_COUNTER_COUNT };

struct issuer;

// Returns nullptr without memory. `config` is borrowed.
[[nodiscard]] struct issuer *issuer_create(const struct config *config);
void issuer_free(struct issuer *issuer);
// Takes the API keys anew. Call it whenever the configuration has changed.
void issuer_reconfigure(struct issuer *issuer);
// Fills in the answer to any request, and returns the size of that message. now_ms is monotonic,
// and wall_s is UNIX time. The caller wipes the answer.
[[nodiscard]] size_t issuer_answer(struct issuer *issuer, const struct credential_request *request,
	uint64_t now_ms, uint64_t wall_s, struct credential_answer *answer);
uint64_t issuer_counter(const struct issuer *issuer, enum issuer_counter counter);
