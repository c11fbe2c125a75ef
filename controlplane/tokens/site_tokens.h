// SPDX-License-Identifier: BSD-3-Clause
// Manages admission tokens, which clients spend to be served, for a site: several machines that act
// as one relay. The machines share the token keys and the list of spent tokens in Ceph.
//
// This code runs in the control plane, which opens no IP socket. So it asks the daemon
// relay-services to access Ceph, and holds the keys in memory only. Only the event loop's thread
// calls these functions.
#pragma once

#include "services/api/site_messages.h"
#include "controlplane/tokens/tokens.h"

// Creates a struct tokens that keeps its data in Ceph. Returns 0 or -ENOMEM. Spending a token fails
// with -EAGAIN until relay-services has sent the keys.
//
// `state` is the folder of this machine's local token database, if it has one. If that database
// exists and Ceph has no keys yet, the operator must run `relayctl store move`. Until then, no
// token is accepted.
[[nodiscard]] int tokens_open_site(
	struct uv_loop_s *loop, const char *state, uint64_t spent_max, struct tokens **out);

// Sends a message to relay-services. Returns false if it was not sent.
typedef bool (*tokens_site_send)(void *context, const void *message, size_t size);

// The functions below do nothing if `tokens` is NULL or uses a local database.

// Reports that relay-services has connected, and that `send` reaches it. If `send` is NULL,
// relay-services has disconnected, and requests in flight get -EAGAIN.
void tokens_site_link(struct tokens *tokens, tokens_site_send send, void *context);
void tokens_site_take_keys(struct tokens *tokens, const struct control_token_keys *message);
void tokens_site_take_answer(struct tokens *tokens, const struct control_token_changed *message);
