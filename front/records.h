// SPDX-License-Identifier: BSD-3-Clause
// The record layer of TLS 1.3 with AES-GCM (RFC 8446 5), for a server whose handshake is done. It
// replaces that of GnuTLS, which allocates 16 KiB twice for each record and takes locks. The cipher
// and HKDF are still those of GnuTLS. No I/O. One thread at a time may use a struct records.
#pragma once

#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum {
	RECORDS_CONTENT_MAX = 1 << 14,
	RECORDS_OVERHEAD = 5 + 1 + 16, // header, content type and tag
	RECORDS_KEY_UPDATE = 5,        // bytes of that message
	// Bytes that sealing adds at most: a KeyUpdate may go first.
	RECORDS_ADDED_MAX = 2 * RECORDS_OVERHEAD + RECORDS_KEY_UPDATE,
	RECORDS_SECRET_MAX = 48,
	// Records under one key. RFC 8446 5.5 allows 2^24.5 of full size.
	RECORDS_OF_KEY = 1 << 24,
	// Records without application data in a second. A key update costs as much as 50 of them.
	RECORDS_EMPTY_MAX = 450,
	RECORDS_UPDATE_COST = 50,
};

// One direction.
struct records_key {
	gnutls_aead_cipher_hd_t cipher;
	uint64_t sequence;
	uint8_t iv[12];
};

struct records {
	struct records_key in, out;
	bool owes_update;  // the client has asked for a KeyUpdate
	uint8_t update_at; // bytes that have come of a fragmented KeyUpdate
	uint8_t alert;     // after -EPROTO: the one to send
	bool is_aes256;
	uint16_t empty;  // records without application data, since `second` has changed
	uint16_t second; // of the caller's clock
	// The application traffic secrets. The caller writes them before records_begin.
	uint8_t in_secret[RECORDS_SECRET_MAX], out_secret[RECORDS_SECRET_MAX];
};

struct records_progress {
	size_t used;   // bytes of input in whole records
	size_t opened; // bytes of application data
};

// Derives the keys. Returns 0, -ENOTSUP for another cipher, or -ENOMEM. Call records_end in any
// case.
int records_begin(struct records *records, gnutls_cipher_algorithm_t cipher);
// Opens all whole records of `in`, and writes their application data to `out`, which has room for
// `size` bytes. No other plaintext stays there. Returns 0, or the reason why the session ends:
// -ESHUTDOWN for close_notify, -ECONNRESET for another alert, or -EPROTO. *progress is also valid
// then.
[[nodiscard]] int records_open(struct records *records, const uint8_t *in, size_t size,
	uint8_t *out, struct records_progress *progress);
// Tells the time for RECORDS_EMPTY_MAX. Call it before records_open, unless `empty` is 0.
static inline void records_set_second(struct records *records, uint16_t second)
{
	if (records->second != second)
		records->empty = 0;
	records->second = second;
}
// Seals up to RECORDS_CONTENT_MAX bytes in one record, after a KeyUpdate if one is due. `out` has
// room for length + RECORDS_ADDED_MAX bytes. Returns how many it has written, or -EPROTO. After
// that error, nothing more can be sealed.
[[nodiscard]] ssize_t records_seal(
	struct records *records, const uint8_t *bytes, size_t length, uint8_t *out);
// The same for an alert, with room for RECORDS_ADDED_MAX bytes.
[[nodiscard]] ssize_t records_seal_alert(struct records *records, uint8_t alert, uint8_t *out);
// Wipes keys and secrets. Also accepts a zeroed struct.
void records_end(struct records *records);
