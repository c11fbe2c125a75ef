// SPDX-License-Identifier: BSD-3-Clause
// The relay's X25519 key, <state>/node.key: 32 random bytes, mode 0600, made at the first start.
// Clients and other relays may pin its public half, so it outlives everything else of the node;
// whoever loses it only has to tell them. Read before the sandbox closes, wiped at exit.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum { NODE_KEY_TEXT_SIZE = 384 };

struct noise_key_pair;

struct node_key {
	uint8_t secret[32];
	uint8_t public_key[32];
};

// Reads the key, or makes it, and the folder `state`, where there is none. 0, or a negative errno
// and in trouble what was attempted and what to do: -EPERM belongs to another user; -EACCES others
// may read it; -EINVAL no file, or not of 32 bytes; others of the system calls. *key is whole or
// zero.
int node_key_open(const char *state, struct node_key *key, char trouble[static NODE_KEY_TEXT_SIZE]);
// Copies the key into `pair` for handshakes of trunks and circuits, and returns `pair`. Returns
// NULL if key is NULL, or if this CPU cannot run them. The caller wipes `pair`.
const struct noise_key_pair *node_key_for_trunks(
	const struct node_key *key, struct noise_key_pair *pair);
// Tells if the folder has a file of that name, usable or not.
bool node_key_exists(const char *state);
