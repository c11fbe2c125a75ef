// SPDX-License-Identifier: BSD-3-Clause
// Keeps a client's HTTPS connections for 2 s, so that the next operation needs no TLS handshake.
//
// A connection serves one subject, which the relay sees in each of its requests anyway: one
// recipient, one relay to forward to, or our own mailbox. For the client's thread.
#pragma once

#include "endpoint/engine/timer.h"
#include "endpoint/mail/https.h"

#include <sys/queue.h>

struct kept_https {
	struct https *https; // its callbacks get this struct as their context
	void *user;          // the caller's
	struct endpoint_contact_relay relay;
	uint8_t subject[ENDPOINT_KEY_SIZE];
	struct timer idle;
	LIST_ENTRY(kept_https) link;
};

LIST_HEAD(connections, kept_https);

// Reuses an idle connection, or opens one. Either starts with GET /v1/node, so operations share no
// credit. If subject is NULL, the connection is always new. Every caller must pass the same
// `calls`. Returns NULL without memory.
struct kept_https *connections_take(struct connections *idle, struct client_host *host,
	const struct endpoint_contact_relay *relay, const uint8_t *subject,
	const struct https_calls *calls, void *user);
// Keeps a connection that has a subject and no running request.
void connections_keep(struct connections *idle, struct kept_https *connection);
// Closes a connection that is not idle. Accepts NULL.
void connections_drop(struct kept_https *connection);
// Closes the idle connections.
void connections_clear(struct connections *idle);
