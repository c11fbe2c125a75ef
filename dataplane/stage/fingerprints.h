// SPDX-License-Identifier: BSD-3-Clause
// Verifies the FINGERPRINTs of a burst's Send indications, in their order. The CRC reads a whole
// message, and fetching that takes longer than the CRC itself. So each check prefetches a later
// message, and the caller does its other work between the checks. Owner worker.
#pragma once

#include "dataplane/stage/burst.h"
#include "dataplane/table/ciphers.h"
#include "dataplane/table/crc_avx2.h"
#include "dataplane/table/fetch.h"
#include "lib/wire/send_indication.h"

enum { FINGERPRINTS_AHEAD = 4 };

struct fingerprints {
	unsigned count, checked;
	const uint8_t *message[BURST_MAX];
	unsigned size[BURST_MAX];
};

static inline void fingerprints_fetch(const uint8_t *message, size_t size)
{
	for (size_t at = RTE_CACHE_LINE_MIN_SIZE; at < size; at += RTE_CACHE_LINE_MIN_SIZE)
		fetch_start(message + at);
}

// Appends a message that ends in a FINGERPRINT. It must not change before its check.
static inline void fingerprints_add(struct fingerprints *f, const uint8_t *message, unsigned size)
{
	if (f->count < FINGERPRINTS_AHEAD)
		fingerprints_fetch(message, size);
	f->message[f->count] = message;
	f->size[f->count++] = size;
}

// Tells if there is a next message, and its FINGERPRINT is right.
static inline bool fingerprints_check_next(struct fingerprints *f, const struct cipher *cipher)
{
	const unsigned n = f->checked++, ahead = n + FINGERPRINTS_AHEAD;
	if (n >= f->count)
		return false;
	const uint8_t *message = f->message[n];
	const uint8_t *later = ahead < f->count ? f->message[ahead] : NULL;
	const unsigned later_size = ahead < f->count ? f->size[ahead] : 0;
	const unsigned covered = f->size[n] - STUN_FINGERPRINT_LENGTH;
	const uint32_t claimed = send_indication_crc(message, f->size[n]);
#ifdef __x86_64__
	if (cipher->crc == crc_avx2)
		return claimed == crc_avx2_fetching(message, covered, later, later_size);
#endif
	fingerprints_fetch(later, later_size);
	return claimed == cipher_crc(cipher, message, covered);
}
