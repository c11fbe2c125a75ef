// SPDX-License-Identifier: BSD-3-Clause
// Encrypts the prekeys, key-value records and file chunks that the relay stores for users. The
// local store and the Ceph store use the same format, so a migration copies the bytes unchanged.
// Little endian. Any thread.
#pragma once

#include "services/store/chain.h"
#include "services/store/store.h"
#include "lib/wire/services_prekeys.h"

#include <assert.h>

enum {
	SEAL_MARK_SIZE = 16,
	SEAL_SIZE = 24 + 16, // bytes that encryption adds: nonce and tag
	PREKEY_ITEM_ROOM = SERVICES_ITEM_SIZE + SEAL_SIZE,
	// The `number` to pass to seal_bytes and seal_open for a user's reusable prekeys. The
	// user's one-time prekeys have the lower numbers.
	PREKEY_BUNDLE = UINT8_MAX,
};

// Encrypts `bytes`, and writes nonce, ciphertext and tag to `out`. Two arguments form the AEAD's
// associated data:
//   mark    the hashed id under which the data is stored
//   number  tells apart several values under one id; only its lowest byte is used
void seal_bytes(const struct chain_keys *keys, const uint8_t mark[static SEAL_MARK_SIZE],
	unsigned number, const uint8_t *bytes, size_t size, uint8_t *out);
// Decrypts the output of seal_bytes, whose plaintext has `size` bytes. Returns false if keys, mark
// or number differ from those used to encrypt, or if the data is damaged.
[[nodiscard]] bool seal_open(const struct chain_keys *keys,
	const uint8_t mark[static SEAL_MARK_SIZE], unsigned number, const uint8_t *sealed,
	size_t size, uint8_t *out);

// ---- records ----

struct plain_record {
	uint32_t version, expiry;
	uint8_t data[STORE_RECORD_MAX];
};
enum { SEALED_RECORD_MAX = sizeof(struct plain_record) + SEAL_SIZE };

void seal_record_mark(const struct chain_keys *keys, const struct store_key *key,
	uint8_t out[static SEAL_MARK_SIZE]);
// Decrypts a record. Returns the size of its data, -ENOENT if the record has expired before now_s,
// or -EBADMSG.
[[nodiscard]] int seal_record_open(const struct chain_keys *keys,
	const uint8_t mark[static SEAL_MARK_SIZE], const uint8_t *sealed, size_t size,
	uint32_t now_s, struct plain_record *out);
// Encrypts a key-value record, made of change->data and change->expiry. `version` is the record's
// previous version, and the new record gets the next one. Returns the bytes written to `out`.
size_t seal_record(const struct chain_keys *keys, const uint8_t mark[static SEAL_MARK_SIZE],
	const struct store_change *change, uint32_t version, uint8_t out[static SEALED_RECORD_MAX]);

// ---- chunks ----

enum { CHUNK_MARK_SIZE = 16, CHUNK_SEALED_SIZE = STORE_BLOCK_ROOM };

// The magic string that begins a stored file chunk, and names the version of its format. The
// terminating zero is stored, too.
#define CHUNK_FORM "chunk 1"

struct chunk_header {
	char form[8];
	uint32_t size; // size of the whole chunk's data, in bytes
	uint32_t readers;
	uint8_t salt[32];
	// The id of the process that last wrote the chunk. The id is new at each start, so
	// chunk_resume_writing can detect a restart.
	uint8_t run[16];
	uint8_t writer[CHUNK_MARK_SIZE]; // keyed hash of the secret that authorises the uploader
	// For each recipient, the keyed hash of the secret that authorises its download. The hash
	// is zeroed when that recipient has finished.
	uint8_t reader[SERVICES_READERS_MAX][CHUNK_MARK_SIZE];
};
static_assert(sizeof(struct chunk_header) == 1104, "on disk");

// Computes a keyed hash of `secret`, so that the disk need not hold the secret itself. The store
// hashes a chunk's id in this way, and also the secrets that authorise upload and download. `key`
// is the SipHash key (chain_keys.mark).
void seal_chunk_mark(const uint8_t key[static 16],
	const uint8_t secret[static SERVICES_SECRET_SIZE], uint8_t out[static CHUNK_MARK_SIZE]);
// Fills in the header of a new chunk, with a random salt.
void seal_chunk_header(
	const uint8_t key[static 16], const struct services_chunk *chunk, struct chunk_header *out);
bool seal_chunk_is_sound(const struct chunk_header *header);
// Looks up a recipient of the chunk by `mark`, the keyed hash of its download secret. Returns its
// index in header->reader, or -1.
[[nodiscard]] int seal_chunk_reader(
	const struct chunk_header *header, const uint8_t mark[static CHUNK_MARK_SIZE]);
// Derives a chunk's encryption key from the salt in its header and from the master key `secret`.
// The store has one master key for each epoch (an hour by default). Pass the key of the last epoch
// in which the chunk may be written.
void seal_chunk_key(
	const struct chunk_header *header, const uint8_t secret[static 32], uint8_t out[static 32]);
// seal_block encrypts a block of a chunk in place, and seal_block_open decrypts it in place.
void seal_block(
	const uint8_t key[static 32], uint32_t number, uint8_t block[static CHUNK_SEALED_SIZE]);
[[nodiscard]] bool seal_block_open(
	const uint8_t key[static 32], uint32_t number, uint8_t block[static CHUNK_SEALED_SIZE]);
