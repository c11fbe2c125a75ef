// SPDX-License-Identifier: BSD-3-Clause
// A temporary copy of input whose size is not known: a pipe, or the archive of a folder. The copy
// has no name, and its key is only in memory, so no plaintext stays on the disk after a crash.
#pragma once

#include <stddef.h>
#include <stdint.h>

struct operation;

enum { SPOOL_KEY_SIZE = 32 };

// Generates a key, and makes an encrypted copy of `from` up to EOF. Returns the copy's descriptor,
// or -1 after an error message that calls the input `name`.
int spool_stream(
	struct operation *op, int from, const char *name, uint8_t key[static SPOOL_KEY_SIZE]);
// Works as spool_stream, for a tar archive of a folder. path comes from realpath, and is not "/".
int spool_folder(struct operation *op, const char *path, uint8_t key[static SPOOL_KEY_SIZE]);
// Encrypts or decrypts the bytes at this offset of the copy, in place.
void spool_crypt(
	const uint8_t key[static SPOOL_KEY_SIZE], uint64_t offset, uint8_t *bytes, size_t size);
