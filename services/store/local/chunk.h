// SPDX-License-Identifier: BSD-3-Clause
// Stores one chunk of a user's file as one file on disk. A header of 4 KiB is followed by blocks of
// 64 KiB, each with a trailing 16-byte authentication tag. Blocks are encrypted with a key of this
// chunk, and written once, in order. The format is little endian, and CHUNK_FORM names its version.
//
// A struct chunk belongs to one thread at a time.
#pragma once

#include "services/store/local/spares.h"
#include "services/store/seal.h"

#include <stdint.h>

enum { CHUNK_HEADER_SIZE = 4096 };

struct chunk {
	int fd;
	uint32_t blocks; // number of blocks stored so far
	struct chunk_header header;
	uint8_t key[32];
};

// Creates the file `name` for a new chunk. Returns 0 or a negative errno, such as -EEXIST.
//   spares  a pool of empty files; if one is left, it is renamed and used
//   folder  the descriptor of the directory for the file
//   secret  the master key, from which the chunk's key is derived with the header's salt
int chunk_make(struct chunk *chunk, struct spares *spares, int folder, const char *name,
	const struct chunk_header *header, const uint8_t secret[static 32]);
// Opens an existing chunk. Returns 0 or a negative errno; -EBADMSG: the header is damaged.
[[nodiscard]] int chunk_open_file(
	struct chunk *chunk, int folder, const char *name, const uint8_t secret[static 32]);
// Works like chunk_open_file, but opens the chunk read-only.
[[nodiscard]] int chunk_open_readonly(
	struct chunk *chunk, int folder, const char *name, const uint8_t secret[static 32]);
// Prepares an open chunk for more writes. `run` is an id that is new at each start of the program.
// If the program has restarted since the last write, a power cut may have damaged the file. The
// function then verifies all blocks, and truncates the file at the first bad one.
int chunk_resume_writing(struct chunk *chunk, const uint8_t run[static 16]);
void chunk_close(struct chunk *chunk);
// Deletes a chunk's file. Overwrites its header first, so that data that remains on the raw disk
// cannot be decrypted.
int chunk_remove(int folder, const char *name);

static inline uint32_t chunk_stored(const struct chunk *chunk)
{
	return chunk->blocks * SERVICES_BLOCK_SIZE;
}

// Encrypts a block in place, and appends it.
int chunk_write(struct chunk *chunk, uint8_t block[static CHUNK_SEALED_SIZE]);
// Syncs all blocks to disk. If that fails, the next chunk_resume_writing verifies them.
[[nodiscard]] int chunk_sync(struct chunk *chunk);
// Reads a block. Returns -EBADMSG if it does not decrypt.
int chunk_read(const struct chunk *chunk, uint32_t number, uint8_t block[static CHUNK_SEALED_SIZE]);
// Records on disk that one recipient has finished downloading the chunk. `mark` is the keyed hash
// of that recipient's download secret. Sets *left to the number of recipients that have not
// finished. Returns -ENOENT if `mark` is not in chunk->header.reader.
int chunk_release(struct chunk *chunk, const uint8_t mark[static CHUNK_MARK_SIZE], unsigned *left);
