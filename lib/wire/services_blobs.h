// SPDX-License-Identifier: BSD-3-Clause
// Parses and builds the messages for sending a file (a blob) to offline users
// (docs/protocol/services.md). The sender splits the file into encrypted chunks. It announces each
// chunk to the relay by POST, and uploads it by PUT. It then sends each recipient a message that
// says how to download the file.
//
// An epoch is the relay's unit of time, an hour by default. A byte range excludes its `end`.
// services.h describes what parsers and builders return.
#pragma once

#include "lib/wire/services.h"

enum {
	SERVICES_CHUNK_ID_SIZE = 16,
	SERVICES_SECRET_SIZE = 16,
	SERVICES_CHUNK_SIZES = 4,
	SERVICES_CHUNK_MAX = 4 << 20,
	// A chunk may be uploaded in several PUTs. Each must begin and end at a multiple of this.
	SERVICES_BLOCK_SIZE = 64 << 10,
	// The time limit for announcing all chunks of a file, in epochs. It counts from the epoch
	// in which the upload began.
	SERVICES_CHUNK_EPOCHS = 24,
	SERVICES_READERS_MAX = 64,
	SERVICES_CHUNK_BODY_MAX = 72 + SERVICES_READERS_MAX * SERVICES_SECRET_SIZE,
	SERVICES_CHUNK_PATH_SIZE = 96, // bytes of a chunk's URL path, with the terminating zero
	SERVICES_RANGE_SIZE = 48,      // bytes of a range header's value, with the terminating zero
	SERVICES_FILE_NAME_MAX = 255,
};

// ---- POST /v1/blobs ----

// Returns the size in bytes of a chunk of the size class `number`. Classes 0 to 3 have 64 KiB, 256
// KiB, 1 MiB, 4 MiB.
static inline uint32_t services_chunk_size(uint8_t number)
{
	return (uint32_t)SERVICES_BLOCK_SIZE << 2 * number;
}

struct services_chunk {
	const uint8_t *credit; // the sender's upload allowance, SERVICES_CREDIT_SIZE bytes
	uint32_t epoch;
	// The chunk's id, which the sender chooses. SERVICES_CHUNK_ID_SIZE bytes.
	const uint8_t *id;
	// The secret that allows the sender to upload and delete the chunk, SERVICES_SECRET_SIZE
	// bytes.
	const uint8_t *writer;
	uint8_t size;    // size class, for services_chunk_size
	uint8_t readers; // number of recipients, 1 to SERVICES_READERS_MAX
	// For each recipient, the secret that allows it to download the chunk (SERVICES_SECRET_SIZE
	// bytes).
	const uint8_t *secrets;
};
int services_chunk_parse(const uint8_t *data, size_t size, struct services_chunk *out);
size_t services_chunk_build(uint8_t *out, size_t room, const struct services_chunk *in);

// The relay's answer when a sender announces a chunk (POST /v1/blobs), or uploads a part that does
// not complete the chunk (PUT).
struct services_stored {
	uint32_t bytes; // bytes of the chunk that the relay has stored so far
};
[[nodiscard]] int services_stored_parse(
	const uint8_t *data, size_t size, struct services_stored *out);
size_t services_stored_build(uint8_t *out, size_t room, const struct services_stored *in);

// ---- PUT, GET and DELETE ----

// A chunk's URL path, "/v1/blobs/EPOCH/CHUNK/SECRET". EPOCH is decimal. CHUNK and SECRET have 32
// lower-case hexadecimal digits each.
struct services_chunk_path {
	uint32_t epoch;
	uint8_t id[SERVICES_CHUNK_ID_SIZE];
	// Authorises the request. The sender has one secret for uploading and deleting the chunk,
	// and each recipient has one for downloading it.
	uint8_t secret[SERVICES_SECRET_SIZE];
};
int services_chunk_path_parse(const char *text, struct services_chunk_path *out);
void services_chunk_path_build(
	char out[static SERVICES_CHUNK_PATH_SIZE], const struct services_chunk_path *in);

struct services_range {
	uint32_t begin, end;
};

// Parses the Content-Range of a PUT or of an answer with status 206, such as "bytes
// 0-65535/4194304". Sets *size to the size of the whole chunk.
[[nodiscard]] int services_content_range_parse(
	const char *text, struct services_range *out, uint32_t *size);
void services_content_range_build(
	char out[static SERVICES_RANGE_SIZE], const struct services_range *in, uint32_t size);

// Parses the Range of a GET for a chunk of `size` bytes: "bytes=0-65535", "bytes=65536-" or
// "bytes=-1000". Returns 0, or -ERANGE if the range contains no byte of the chunk. Returns -EBADMSG
// for any other form, which HTTP lets a server ignore.
[[nodiscard]] int services_range_parse(const char *text, uint32_t size, struct services_range *out);
void services_range_build(char out[static SERVICES_RANGE_SIZE], const struct services_range *in);

// ---- in letters ----

// The message that tells a recipient how to download and decrypt a file. It travels as an offline
// message (a letter) whose type byte is 'f'.
struct services_file {
	uint64_t size;
	uint32_t epoch;     // the epoch in which the upload began; chunks are stored under it
	const uint8_t *key; // 32 bytes, from which the chunks' keys and ids are derived
	// 32 bytes, from which the recipient derives its download secret for each chunk.
	const uint8_t *reader_seed;
	const uint8_t *hash; // BLAKE3 of the file, 32 bytes
	const uint8_t *name; // the file's name in UTF-8; not terminated, and not to be trusted
	uint8_t name_size;
};
[[nodiscard]] int services_file_parse(const uint8_t *data, size_t size, struct services_file *out);
size_t services_file_build(uint8_t *out, size_t room, const struct services_file *in);
