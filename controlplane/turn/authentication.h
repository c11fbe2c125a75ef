// SPDX-License-Identifier: BSD-3-Clause
// The long-term credential mechanism (RFC 8489 9.2.4) for static users, time-limited REST
// credentials and tokens, with MESSAGE-INTEGRITY or MESSAGE-INTEGRITY-SHA256, PASSWORD-ALGORITHMS
// and USERHASH. Says who a request is from and with which key to answer it, or which error it
// earns.
//
// USERHASH finds static users only: a REST name is made by somebody else and cannot be found by
// its hash, nor can a token's. The "username anonymity" feature is therefore offered only where
// both are off, since a client that sees it must use USERHASH (9.2.5).
#pragma once

#include "controlplane/turn/nonce.h"
#include "controlplane/turn/token_keys.h"
#include "controlplane/turn/turn.h"
#include "lib/config/config.h"
#include "lib/wire/stun.h"
#include "lib/wire/stun_integrity.h"
#include "controlplane/turn/tenant_search.h"

struct authentication_user; // a static user and their USERHASH
struct filter_secret;

struct authentication {
	const struct config *config; // borrowed
	struct authentication_user *users;
	const struct authentication_user **by_hash; // sorted
	unsigned user_count;
	// The secrets of all tenants, and for each its tenant's place in the configuration.
	struct filter_secret *secrets;
	uint16_t *secret_owners;
	unsigned secret_count;
	// No choice of algorithms is offered. That also holds if a user's password is known only as
	// its MD5 key: clients would choose SHA-256, and which user asks is not known yet.
	bool only_md5;
	struct nonce_keys nonces;
};

// How users by token are checked: the core's, across configurations.
struct authentication_tokens {
	const struct turn_output *output;
	struct token_keys keys;
};

// What was presented with the request besides the message.
struct authentication_input {
	const struct stun_message *message;
	const struct net_endpoint *client, *server;
	uint64_t now_ms; // monotonic
	uint64_t wall_s; // UNIX time
	struct authentication_tokens *tokens;
	bool has_allocation; // the 5-tuple has one
	// For tokens: whether the user that the request names has the allocation that it came over,
	// and the tag of the client's prefix.
	bool own_allocation;
	uint64_t prefix_tag;
	struct tenant_search *tenant_search;
	const struct config_tenant *allocation_tenant; // of the 5-tuple's allocation; NULL: none
};

enum { AUTHENTICATION_LATER = 1 };

enum authentication_integrity {
	AUTHENTICATION_NO_INTEGRITY,
	AUTHENTICATION_SHA1,
	AUTHENTICATION_SHA256,
};

// Why a request draws a 401.
enum authentication_failure {
	AUTHENTICATION_NO_CREDENTIALS, // the first request of any client
	AUTHENTICATION_UNKNOWN_NAME,   // no such user, or of a way that is switched off
	AUTHENTICATION_WRONG_PASSWORD, // of a user, or no secret of ours made it
};

struct authentication_result {
	unsigned error; // 0, or 400, 401, 438; AUTHENTICATION_LATER: too much to do
	enum authentication_failure failure; // with 401
	bool evaluated;                      // a token key was made for it
	bool by_token;                       // of key_id and nonce
	uint32_t key_id;
	uint8_t nonce[TOKEN_NONCE_SIZE];
	uint64_t expiry_s;   // of a genuine REST credential, in UNIX time; error is 0 also after it
	bool is_shared;      // many clients may have the name: a `user` line, or an expiry alone
	struct stun_key key; // wipe with stun_key_wipe; of the credential, also with error 438
	enum authentication_integrity integrity; // for replies
	// The credential's name; borrows the message or the configuration.
	const char *name;
	size_t name_length;
	// Of a REST credential also the user it was made for, whatever its expiry; else NULL.
	const char *rest_user;
	size_t rest_user_length;
	const struct config_tenant *tenant; // whose secret made it; NULL: none
	unsigned secret;                    // which of its secrets, or of those of [turn], from 0
	bool is_probe;                      // the relay's own client
	bool search_rationed;               // the cause of AUTHENTICATION_LATER
};

// 0 or -ENOMEM. config outlives it.
int authentication_init(struct authentication *authentication, const struct config *config);
void authentication_free(struct authentication *authentication);

// Fills *out with the static users of `earlier` that `next` lacks. The caller clears it. Returns 0
// or -ENOMEM.
int authentication_dropped_users(const struct authentication *earlier,
	const struct authentication *next, struct user_table *out);

// Checks in the order of RFC 8489 9.2.4; with a token the nonce comes first, since its integrity
// costs too much to be checked for who may be nobody.
void authentication_check(const struct authentication *authentication,
	const struct authentication_input *input, struct authentication_result *result);

// Features to put into a nonce, and whether they include PASSWORD-ALGORITHMS.
uint32_t authentication_features(const struct authentication *authentication, bool algorithms);
// The value of PASSWORD-ALGORITHMS as we send it (14.11): SHA-256, then MD5.
extern const uint8_t authentication_algorithms[8];
