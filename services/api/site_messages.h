// SPDX-License-Identifier: BSD-3-Clause
// Messages between the control plane and the daemon relay-services in a site. A site is several
// machines that act as one relay, and keep their data in Ceph.
//
// The messages extend the protocol of messages.h, on the socket <run>/desk.sock. They are sent only
// if Ceph is configured ([store] rados).
//
// Most of them concern admission tokens: anonymous single-use tickets that let a client use the
// relay. The machines track these tokens in Ceph. The control plane opens no IP socket, so
// relay-services accesses Ceph for it.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum {
	CONTROL_SITE = 48, // the first of this file's message types, which extend enum control_type
	CONTROL_TOKEN_CHANGE,
	CONTROL_TOKEN_KEYS,
	CONTROL_TOKEN_CHANGED,
	SITE_TOKEN_KEYS = 8,
	SITE_NAME_SIZE = 128,
};

// The Ceph settings and the site's addresses. This message precedes each CONTROL_SETTINGS.
struct control_site {
	uint32_t type;
	char conf[SITE_NAME_SIZE], pool[SITE_NAME_SIZE];
	// The site's shared IPv4 and IPv6 address, as clients see them. Zeros if there is none.
	struct net_address entrances[2];
	struct net_address own[2]; // this machine's own IPv4 and IPv6 address, as clients see them
};
static_assert(sizeof(struct control_site) == 340, "crosses a process boundary");

// The site's keys for issuing admission tokens, oldest first. This struct is also the format in
// which Ceph stores them, encrypted.
struct site_token_keys {
	// The version of this list of keys for issuing admission tokens. It grows when a key is
	// added or removed, or changes its state.
	uint32_t version;
	uint32_t count;
	// How often this list of keys has been written to Ceph. Unlike the list's `version`, it
	// also grows if a write changes only a key's statistics.
	uint64_t writes;
	struct site_token_key {
		uint32_t id;
		// Whether this key issues tokens, only verifies them, or is retired (enum
		// token_key_state).
		uint32_t state;
		uint64_t created_s, issued, spent;
		uint8_t secret[32];
	} keys[SITE_TOKEN_KEYS];
};
static_assert(sizeof(struct site_token_keys) == 528, "stored, and crosses a process boundary");
enum { SITE_TOKEN_RETIRED = 3 };

// Carries the keys for issuing admission tokens, in either direction.
// - relay-services reports the keys that are in Ceph, every second and after each change.
// - The control plane asks to replace them. This is a compare-and-swap: it succeeds only if
//   keys.version equals the version in Ceph. The answer is CONTROL_TOKEN_CHANGED.
struct control_token_keys {
	uint32_t type;
	union {
		// In a request from the control plane: an id, which relay-services repeats in its
		// answer.
		uint32_t id;
		// In a report from relay-services: 0 if Ceph does not answer, so that the reported
		// keys for issuing tokens may be out of date.
		uint32_t is_current;
	};
	struct site_token_keys keys;
};
static_assert(sizeof(struct control_token_keys) == 536, "crosses a process boundary");

enum site_token_kind : uint32_t { SITE_TOKEN_SPEND, SITE_TOKEN_RETURN, SITE_TOKEN_ISSUED };

// Asks relay-services to record in Ceph that tokens were issued, spent, or returned (made spendable
// again). The members mean the same as in struct token_store_change (tokens/store.h).
struct control_token_change {
	uint32_t type, id;
	enum site_token_kind kind; // whether tokens were spent, returned or issued
	uint32_t key_id, count;
	uint8_t tag[16], mark[12];
};
static_assert(sizeof(struct control_token_change) == 48, "crosses a process boundary");

// Answers a change of tokens or keys. result is 0 or a negative errno. -EALREADY: another request
// has already spent the token. -ESTALE: the token's key is no longer accepted, or the stored keys
// have another version. -EAGAIN: Ceph does not answer.
struct control_token_changed {
	uint32_t type, id;
	int32_t result;
};
static_assert(sizeof(struct control_token_changed) == 12, "crosses a process boundary");
