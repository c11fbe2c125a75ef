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

#include <stdbool.h>

struct desk;
struct http;
struct pacer;
struct tls_key;
struct uv_loop_s;

typedef void (*desk_spent)(void *context, int result);

struct desk_output {
	void *context;
	// Handles new settings from the control plane. If `settings` is NULL, relay-services must
	// stop serving clients until the next settings arrive.
	void (*settings)(void *context, const struct desk_settings *settings);
	// Handles settings that equal the current ones. They come after a reload without changes,
	// and after a restart of the control plane.
	void (*same_settings)(void *context);
	// Takes the descriptor of a connection that relay-front has handed over.
	handover_take *connection;
	// Handles a PARCEL message: a piece of a forwarded request or its answer, from another
	// relay.
	void (*parcel)(void *context, const struct parcel_sender *from, const uint8_t *message,
		size_t size);
	// Handles the answer to desk_ask_middles: a list of relays through which clients may
	// forward requests.
	void (*middles)(void *context, const struct desk_middles *middles);
	// Handles the control plane's request to record a change of admission tokens in Ceph: they
	// were issued, spent or made spendable again. If the relay runs on several machines, they
	// all see that record.
	void (*token_change)(void *context, const struct desk_token_change *change);
	// Handles the control plane's request to store new keys for issuing admission tokens in
	// Ceph.
	void (*token_keys)(void *context, const struct desk_token_keys *keys);
};

// Starts connecting to the control plane. A lost connection is reopened automatically. `run` is the
// directory that holds desk.sock. Returns 0, -ENOMEM or -ENAMETOOLONG.
int desk_open(struct uv_loop_s *loop, const char *run, const struct tls_key *tls,
	const struct desk_output *output, struct desk **out);
// Closes the connection. This runs the event loop, so no callback of the loop may call it.
void desk_close(struct desk *desk);
bool desk_is_up(const struct desk *desk);
// Reconnects to the control plane. Call it after this daemon's TLS key has changed. On each new
// connection, the control plane signs that key to prove to clients that it belongs to this relay.
// The signature arrives with the next settings.
void desk_reconnect(struct desk *desk);
// Returns true if the control plane closed the last connection without sending settings.
bool desk_is_refused(const struct desk *desk);

// Asks the control plane to verify a client's admission token and mark it as used.
// - covered: the first bytes of the client's request.
// - mac: the client's MAC over those bytes, which proves that it has the token.
// - spent: gets the result exactly once, normally later. If the control plane cannot be asked,
//   `spent` gets -EAGAIN before this function returns.
void desk_spend(struct desk *desk, const uint8_t covered[static DESK_COVERED_SIZE],
	const uint8_t mac[static 32], desk_spent spent, void *context);
// Cancels all pending checks of admission tokens (desk_spend). Their callbacks get -ECANCELED.
void desk_cancel(struct desk *desk);
// Asks the control plane to notify a recipient's online devices of a new letter (offline message).
// `address` identifies the recipient. Does nothing while the control plane is not connected.
void desk_mail(struct desk *desk, const uint8_t address[static 32]);
void desk_send_report(struct desk *desk, const struct desk_report *report);
// Sends a message to the control plane, without a guarantee of delivery.
void desk_send(const struct desk *desk, const void *message, size_t size);
// Returns the latest Ceph settings, which are zeros if data is stored on the local disk.
const struct desk_site *desk_site_settings(const struct desk *desk);
// Returns the latest settings for push notifications, which are zeros if they are turned off.
const struct desk_push *desk_push_settings(const struct desk *desk);
// Returns the descriptor of the file that lists the push notifications still to be sent
// (wake/backlog.h), or -1. The next iteration of the event loop may replace the descriptor.
int desk_backlog(const struct desk *desk);

// Returns this relay's key for decrypting the requests that other relays forward to it. Returns
// NULL while forwarding is unavailable, as when the control plane is disconnected.
const struct sealed_key *desk_sealing_key(const struct desk *desk);
// Sends a piece of a forwarded request, or of its answer, to another relay. The piece can be lost.
void desk_send_parcel(
	const struct desk *desk, const uint8_t *relay, const struct trunk_parcel *parcel);
// Asks the control plane for a list of relays through which clients may forward requests. The
// callback desk_output.middles gets the list, unless a message is lost.
void desk_ask_middles(const struct desk *desk);

// Returns true if the relay is draining: it takes no new clients. Any thread may call it.
bool desk_drains(const struct desk *desk);
// Returns the settings of the name service (the directory of user names), which are zeros until the
// control plane has sent them.
const struct desk_names *desk_names(const struct desk *desk);
// Returns the rate limiter for the data that relay-services sends. It is valid until desk_close.
struct pacer *desk_pacer(struct desk *desk);
