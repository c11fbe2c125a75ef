// SPDX-License-Identifier: BSD-3-Clause
// Loads the relay's long-term X25519 key from the file node.key in the state folder. The file has
// 32 random bytes and mode 0600, and is created at the first start.
//
// Clients and other relays may pin the public key, so the key should not change. If the file is
// lost, the operator must give them the new public key. The control plane reads the key before it
// enters its sandbox, and wipes it at exit.
#pragma once

#include <stdint.h>

enum { NODE_KEY_TEXT_SIZE = 384 };

struct noise_key_pair;

struct node_key {
	uint8_t secret[32];
	uint8_t public_key[32];
};

// Reads the relay's key from the folder `state`. Creates the key and the folder if they are
// missing. Returns 0 or a negative errno. On failure, zeroes *key and writes the fault and its
// remedy to `trouble`. -EPERM: another user owns the file. -EACCES: other users have access.
// -EINVAL: it is not a regular file of 32 bytes. Other errors come from system calls.
[[nodiscard]] int node_key_open(
	const char *state, struct node_key *key, char trouble[static NODE_KEY_TEXT_SIZE]);
// Copies the relay's key into `pair` for use in Noise handshakes, and returns `pair`. Returns NULL
// if `key` is NULL, or if the CPU lacks PCLMULQDQ. The caller must wipe `pair`.
const struct noise_key_pair *node_key_for_trunks(
	const struct node_key *key, struct noise_key_pair *pair);
// Tells if <state>/node.key exists, usable or not.
bool node_key_exists(const char *state);
