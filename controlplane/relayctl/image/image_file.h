// SPDX-License-Identifier: BSD-3-Clause
// An update of the appliance, as `make image KEY=...` writes it:
//
//	blindrelay update 1
//	machine x86_64
//	version 0.2.0+20261222.081234.abcdef1
//	root SIZE SHA-256
//	kernel SIZE SHA-256
//	signature ED25519
//
// and then the bytes of the root and of the kernel file. The signature is that of the lines above
// it, with their ends.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum {
	IMAGE_HEAD_SIZE = 1024, // of the lines, at most
	IMAGE_HASH_SIZE = 32,
	IMAGE_KEY_SIZE = 32,
	IMAGE_VERSION_SIZE = 64,
};

struct image_part {
	uint64_t begin, size; // in the file
	uint8_t hash[IMAGE_HASH_SIZE];
};

struct image_file {
	char version[IMAGE_VERSION_SIZE];
	struct image_part root, kernel;
};

// Reads the lines at the beginning of an update; size: how many bytes of it there are, at most
// IMAGE_HEAD_SIZE. keys: Ed25519, of which one must have signed it. 0, or -ENOMSG: this is no
// update; -EPROTONOSUPPORT: a later format; -EKEYREJECTED: altered, or not signed with such a key;
// -EXDEV: for another kind of machine; -EBADMSG: signed, and still wrong. *out is set on success
// only.
[[nodiscard]] int image_file_parse(const void *text, size_t size,
	const uint8_t (*keys)[IMAGE_KEY_SIZE], unsigned key_count, struct image_file *out);
