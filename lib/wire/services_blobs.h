// SPDX-License-Identifier: BSD-3-Clause
// Files on relay-services, as docs/protocol/services.md
// specifies them: the body that announces a chunk, the paths and headers for uploads and downloads,
// and how a letter names a file. The rules of services.h hold here, too. A range excludes its
// `end`.
#pragma once

#include "lib/wire/services.h"

enum {
	SERVICES_CHUNK_ID_SIZE = 16,
	SERVICES_SECRET_SIZE = 16,
	SERVICES_CHUNK_SIZES = 4,
	SERVICES_CHUNK_MAX = 4 << 20,
	SERVICES_BLOCK_SIZE = 64 << 10, // pieces of a chunk begin and end at its multiples
	SERVICES_CHUNK_EPOCHS = 24,     // a chunk may belong to one of so many last epochs
	SERVICES_READERS_MAX = 64,
	SERVICES_CHUNK_BODY_MAX = 72 + SERVICES_READERS_MAX * SERVICES_SECRET_SIZE,
	SERVICES_CHUNK_PATH_SIZE = 96, // with its zero byte
	SERVICES_RANGE_SIZE = 48,      // of a header's text, with its zero byte
	SERVICES_FILE_NAME_MAX = 255,
};

// ---- POST /v1/blobs ----

// Returns the bytes of a chunk in a size class: 64 KiB, 256 KiB, 1 MiB, 4 MiB.
static inline uint32_t services_chunk_size(uint8_t number)
{
	return (uint32_t)SERVICES_BLOCK_SIZE << 2 * number;
}

struct services_chunk {
	const uint8_t *credit; // SERVICES_CREDIT_SIZE
	uint32_t epoch;
	const uint8_t *id;      // SERVICES_CHUNK_ID_SIZE
	const uint8_t *writer;  // SERVICES_SECRET_SIZE
	uint8_t size;           // number for services_chunk_size
	uint8_t readers;        // 1 to SERVICES_READERS_MAX
	const uint8_t *secrets; // SERVICES_SECRET_SIZE for each reader
};
int services_chunk_parse(const uint8_t *data, size_t size, struct services_chunk *out);
size_t services_chunk_build(uint8_t *out, size_t room, const struct services_chunk *in);

// The answer to POST /v1/blobs, and to a PUT that leaves the chunk unfinished.
struct services_stored {
	uint32_t bytes; // so far
};
int services_stored_parse(const uint8_t *data, size_t size, struct services_stored *out);
size_t services_stored_build(uint8_t *out, size_t room, const struct services_stored *in);

// ---- PUT, GET and DELETE ----

// "/v1/blobs/EPOCH/CHUNK/SECRET": a decimal number, and twice 32 digits in lower case.
struct services_chunk_path {
	uint32_t epoch;
	uint8_t id[SERVICES_CHUNK_ID_SIZE];
	uint8_t secret[SERVICES_SECRET_SIZE]; // the writer's or a reader's
};
int services_chunk_path_parse(const char *text, struct services_chunk_path *out);
void services_chunk_path_build(
	char out[static SERVICES_CHUNK_PATH_SIZE], const struct services_chunk_path *in);

struct services_range {
	uint32_t begin, end;
};

// Parses the Content-Range of a PUT or of an answer with status 206: "bytes 0-65535/4194304". size:
// of the whole chunk.
int services_content_range_parse(const char *text, struct services_range *out, uint32_t *size);
void services_content_range_build(
	char out[static SERVICES_RANGE_SIZE], const struct services_range *in, uint32_t size);

// Parses the Range of a GET: "bytes=0-65535", "bytes=65536-" or "bytes=-1000", for a chunk of
// `size` bytes. Returns 0; -ERANGE: no byte of the chunk is in it; -EBADMSG: it is another form,
// which HTTP lets a server ignore.
int services_range_parse(const char *text, uint32_t size, struct services_range *out);
void services_range_build(char out[static SERVICES_RANGE_SIZE], const struct services_range *in);

// ---- in letters ----

// The data of a letter of the kind `f`.
struct services_file {
	uint64_t size;
	uint32_t epoch;             // of its chunks
	const uint8_t *key;         // 32, from which keys and ids of chunks are derived
	const uint8_t *reader_seed; // 32
	const uint8_t *hash;        // 32, BLAKE3 of the file
	const uint8_t *name;        // UTF-8; not terminated, and not to be trusted
	uint8_t name_size;
};
int services_file_parse(const uint8_t *data, size_t size, struct services_file *out);
size_t services_file_build(uint8_t *out, size_t room, const struct services_file *in);
