// SPDX-License-Identifier: BSD-3-Clause
// Connects relay-services, the daemon that stores letters (offline messages), to the control plane.
// The connection uses the UNIX socket desk.sock. At the start, the control plane's messages include
// the settings and a listening socket. On that socket, the daemon relay-front hands over client
// connections. Only the event loop's thread calls these functions.
//
// Terms:
// - admission token: an anonymous single-use ticket that lets a client use the relay;
// - forwarded request: a request that a client sends to another relay through its own relay.
#pragma once

#include "services/handover.h"
#include "services/api/messages.h"
#include "services/api/push_messages.h"
#include "services/api/site_messages.h"

struct control_link;
struct http;
struct pacer;
struct tls_key;
struct uv_loop_s;

typedef void (*control_spent)(void *context, int result);

struct control_output {
	void *context;
	// Handles new settings from the control plane. If `settings` is NULL, relay-services must
	// stop serving clients until the next settings arrive.
	void (*settings)(void *context, const struct services_settings *settings);
	// Handles settings that equal the current ones. They come after a reload without changes,
	// and after a restart of the control plane.
	void (*same_settings)(void *context);
	// Takes the descriptor of a connection that relay-front has handed over.
	handover_take *connection;
	// Handles a FORWARD message: a piece of a forwarded request or its answer, from another
	// relay.
	void (*forward)(void *context, const struct forward_sender *from, const uint8_t *message,
		size_t size);
	// Handles the answer to control_link_ask_middles: a list of relays through which clients
	// may forward requests.
	void (*middles)(void *context, const struct control_middles *middles);
	// Handles the control plane's request to record a change of admission tokens in Ceph: they
	// were issued, spent or made spendable again. If the relay runs on several machines, they
	// all see that record.
	void (*token_change)(void *context, const struct control_token_change *change);
	// Handles the control plane's request to store new keys for issuing admission tokens in
	// Ceph.
	void (*token_keys)(void *context, const struct control_token_keys *keys);
};

// Starts connecting to the control plane. A lost connection is reopened automatically. `run` is the
// directory that holds desk.sock. Returns 0, -ENOMEM or -ENAMETOOLONG.
[[nodiscard]] int control_link_open(struct uv_loop_s *loop, const char *run,
	const struct tls_key *tls, const struct control_output *output, struct control_link **out);
// Closes the connection. This runs the event loop, so no callback of the loop may call it.
void control_link_close(struct control_link *control);
bool control_link_is_up(const struct control_link *control);
// Reconnects to the control plane. Call it after this daemon's TLS key has changed. On each new
// connection, the control plane signs that key to prove to clients that it belongs to this relay.
// The signature arrives with the next settings.
void control_link_reconnect(struct control_link *control);
// Returns true if the control plane closed the last connection without sending settings.
bool control_link_is_refused(const struct control_link *control);

// Asks the control plane to verify a client's admission token and mark it as used.
// - covered: the first bytes of the client's request.
// - mac: the client's MAC over those bytes, which proves that it has the token.
// - spent: gets the result exactly once, normally later. If the control plane cannot be asked,
//   `spent` gets -EAGAIN before this function returns.
void control_link_spend(struct control_link *control,
	const uint8_t covered[static CONTROL_COVERED_SIZE], const uint8_t mac[static 32],
	control_spent spent, void *context);
// Cancels all pending checks of admission tokens (control_link_spend). Their callbacks get
// -ECANCELED.
void control_link_cancel(struct control_link *control);
// Asks the control plane to notify a recipient's online devices of a new letter (offline message).
// `address` identifies the recipient. Does nothing while the control plane is not connected.
void control_link_mail(struct control_link *control, const uint8_t address[static 32]);
void control_link_send_report(struct control_link *control, const struct services_report *report);
// Sends a message to the control plane, without a guarantee of delivery.
void control_link_send(const struct control_link *control, const void *message, size_t size);
// Returns the latest Ceph settings, which are zeros if data is stored on the local disk.
const struct control_site *control_link_site_settings(const struct control_link *control);
// Returns the latest settings for push notifications, which are zeros if they are turned off.
const struct control_push *control_link_push_settings(const struct control_link *control);
// Returns the descriptor of the file that lists the push notifications still to be sent
// (wake/backlog.h), or -1. The next iteration of the event loop may replace the descriptor.
int control_link_backlog(const struct control_link *control);

// Returns this relay's key for decrypting the requests that other relays forward to it. Returns
// NULL while forwarding is unavailable, as when the control plane is disconnected.
const struct sealed_key *control_link_sealing_key(const struct control_link *control);
// Sends a piece of a forwarded request, or of its answer, to another relay. The piece can be lost.
void control_link_send_forward(const struct control_link *control, const uint8_t *relay,
	const struct trunk_forward *forward);
// Asks the control plane for a list of relays through which clients may forward requests. The
// callback control_output.middles gets the list, unless a message is lost.
void control_link_ask_middles(const struct control_link *control);

// Returns true if the relay is draining: it takes no new clients. Any thread may call it.
bool control_link_drains(const struct control_link *control);
// Returns the settings of the name service (the directory of user names), which are zeros until the
// control plane has sent them.
const struct control_names *control_link_names(const struct control_link *control);
// Returns [store] size, or 0 if it is not given.
uint32_t control_link_store_mib(const struct control_link *control);
// Returns the rate limiter for the data that relay-services sends. It is valid until
// control_link_close.
struct pacer *control_link_pacer(struct control_link *control);
