// SPDX-License-Identifier: BSD-3-Clause
// Keeps the admission tokens of a site, which is several machines that act as one relay. A client
// spends such a token to be served. The keys that issue tokens, and the list of spent tokens, are
// in Ceph. The daemon relay-services changes them on behalf of the control plane, which opens no IP
// socket. The control plane holds the keys in memory only. Only the event loop's thread calls these
// functions.
#pragma once

#include "controlplane/services/site_messages.h"
#include "controlplane/tokens/tokens.h"

// Creates a struct tokens that keeps its data in Ceph instead of a local database. Until
// relay-services has sent the keys, each attempt to spend a token gets -EAGAIN. `state` is the
// folder that may still hold a local database that was not moved to Ceph. Returns 0 or -ENOMEM.
int tokens_open_site(
	struct uv_loop_s *loop, const char *state, uint64_t spent_max, struct tokens **out);

// Sends a message to relay-services. Returns false if it was not sent.
typedef bool (*tokens_site_send)(void *context, const void *message, size_t size);

// The functions below do nothing if `tokens` is NULL or uses a local database.

// Reports that relay-services has connected, and that `send` reaches it. If `send` is NULL,
// relay-services has disconnected, and requests in flight get -EAGAIN.
void tokens_site_link(struct tokens *tokens, tokens_site_send send, void *context);
void tokens_site_take_keys(struct tokens *tokens, const struct desk_token_keys *message);
void tokens_site_take_answer(struct tokens *tokens, const struct desk_token_changed *message);
