// SPDX-License-Identifier: BSD-3-Clause
// The admission tokens of a site, whose machines share them. The keys and the spent tokens are in
// Ceph. relay-services changes them on behalf of the control plane, which opens no IP socket. The
// control plane holds the keys in memory only. Only the event loop's thread calls these functions.
#pragma once

#include "controlplane/services/site_messages.h"
#include "controlplane/tokens/tokens.h"

// Opens the tokens of a site, which have no store on this machine. Until relay-services has sent
// the keys, each attempt to spend a token gets -EAGAIN. `state` is the folder that may still hold a
// local store that was not moved to Ceph. Returns 0 or -ENOMEM.
int tokens_open_site(
	struct uv_loop_s *loop, const char *state, uint64_t spent_max, struct tokens **out);

// Sends a message to relay-services. Returns false if it was not sent.
typedef bool (*tokens_site_send)(void *context, const void *message, size_t size);

// The functions below do nothing if `tokens` is NULL or has a store on this machine.

// Reports that relay-services has connected, and that `send` reaches it. If `send` is NULL,
// relay-services has disconnected, and requests in flight get -EAGAIN.
void tokens_site_link(struct tokens *tokens, tokens_site_send send, void *context);
void tokens_site_take_keys(struct tokens *tokens, const struct desk_token_keys *message);
void tokens_site_take_answer(struct tokens *tokens, const struct desk_token_changed *message);
