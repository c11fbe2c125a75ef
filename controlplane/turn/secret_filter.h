// SPDX-License-Identifier: BSD-3-Clause
// Tries 16 secrets at once on the MESSAGE-INTEGRITY of a REST credential with an MD5 key. It only
// picks candidates. The caller verifies them with lib/wire/stun_integrity.h. Any thread.
#pragma once

#include "lib/crypto/wide_hash.h"
#include "lib/wire/stun.h"

// A secret as HMAC-SHA1 begins with it. It is as good as the secret, so wipe it.
struct filter_secret {
	uint32_t inner[WIDE_SHA1_WORDS], outer[WIDE_SHA1_WORDS];
};

struct filter_request {
	const struct stun_message *message; // it has MESSAGE-INTEGRITY
	const char *realm, *name;
	size_t name_length;
};

void secret_filter_prepare(const char *secret, struct filter_secret *out);

// Tries secrets[places[0]] and so on, WIDE_COUNT at most. Returns a bit for each that fits.
unsigned secret_filter_run(const struct filter_request *request,
	const struct filter_secret *secrets, const uint16_t *places, unsigned count);

// Counts the blocks that are hashed for each secret.
unsigned secret_filter_blocks(const struct filter_request *request);
