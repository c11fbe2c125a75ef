// SPDX-License-Identifier: BSD-3-Clause
// The relay's X25519 key, <state>/node.key: 32 random bytes, mode 0600, made at the first start.
// Clients and other relays may pin its public key, so the file is kept longer than all other state
// of the relay. If the key is lost, the operator only has to give those clients and relays the new
// public key. The control plane reads the key before it enters the sandbox, and wipes it at exit.
#pragma once

#include <stdbool.h>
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
int node_key_open(const char *state, struct node_key *key, char trouble[static NODE_KEY_TEXT_SIZE]);
// Copies the key into `pair`, and returns `pair`. It serves the Noise handshakes of trunks (links
// between relays) and of onion circuits. Returns NULL if `key` is NULL, or if this CPU cannot run
// these handshakes. The caller wipes `pair`.
const struct noise_key_pair *node_key_for_trunks(
	const struct node_key *key, struct noise_key_pair *pair);
// Tells if <state>/node.key exists, usable or not.
bool node_key_exists(const char *state);
