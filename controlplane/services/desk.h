// SPDX-License-Identifier: BSD-3-Clause
// The client side of the control socket desk.sock, by which relay-services talks to the control
// plane. relay-services is the daemon that stores letters (offline messages). It gets its settings
// here, and the listening socket on which the daemon relay-front passes it client connections. Only
// the event loop's thread calls these functions.
//
// Terms:
// - admission token: an anonymous single-use ticket that lets a client use the relay;
// - forwarded request: a request that a client sends to another relay through its own relay.
#pragma once

#include "controlplane/services/handover.h"
#include "controlplane/services/messages.h"
#include "controlplane/services/push/push_messages.h"
#include "controlplane/services/site_messages.h"

#include <stdbool.h>

struct desk;
struct http;
struct pacer;
struct tls_key;
struct uv_loop_s;

typedef void (*desk_spent)(void *context, int result);

struct desk_output {
	void *context;
	// Reports changed settings. If `settings` is NULL, the program must stop serving until new
	// settings arrive.
	void (*settings)(void *context, const struct desk_settings *settings);
	// Takes the descriptor of a connection that relay-front has handed over.
	handover_take *connection;
	// Handles a PARCEL message: a piece of a forwarded request or its answer, from another
	// relay.
	void (*parcel)(void *context, const struct parcel_sender *from, const uint8_t *message,
		size_t size);
	// Handles the answer to desk_ask_middles: a list of relays through which clients may
	// forward requests.
	void (*middles)(void *context, const struct desk_middles *middles);
	// These two callbacks write to Ceph for the control plane. The machines of one relay share
	// their state there. token_change records that admission tokens were issued, spent or
	// returned. token_keys replaces the keys with which tokens are issued.
	void (*token_change)(void *context, const struct desk_token_change *change);
	void (*token_keys)(void *context, const struct desk_token_keys *keys);
};

// Opens the connection to the control plane, which reconnects by itself. `run` is the folder of the
// sockets. Returns 0, -ENOMEM or -ENAMETOOLONG.
int desk_open(struct uv_loop_s *loop, const char *run, const struct tls_key *tls,
	const struct desk_output *output, struct desk **out);
// Closes the connection. This runs the event loop, so no callback of the loop may call it.
void desk_close(struct desk *desk);
bool desk_is_up(const struct desk *desk);
// Reconnects, so that the control plane signs the new TLS key. Call it after that key has changed.
// The signature arrives with the next settings.
void desk_reconnect(struct desk *desk);
// Returns true if the control plane closed the last connection without sending settings.
bool desk_is_refused(const struct desk *desk);

// Asks the control plane to verify a client's admission token and mark it as used. `mac` is the
// client's proof that it has the token: a MAC over `covered`, the start of its request. The
// callback `spent` gets the result exactly once, normally later. If the control plane cannot be
// asked, `spent` gets -EAGAIN before this function returns.
void desk_spend(struct desk *desk, const uint8_t covered[static DESK_COVERED_SIZE],
	const uint8_t mac[static 32], desk_spent spent, void *context);
// Ends each pending desk_spend with -ECANCELED.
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
// desk_send_parcel sends a piece of a forwarded request, or of its answer, to another relay.
// desk_ask_middles asks for the relays through which clients may forward requests. Both messages
// can be lost.
void desk_send_parcel(
	const struct desk *desk, const uint8_t *relay, const struct trunk_parcel *parcel);
void desk_ask_middles(const struct desk *desk);

// Returns true if the relay is draining: it takes no new clients. Any thread may call it.
bool desk_drains(const struct desk *desk);
// Returns the settings of the name service (the directory of user names), which are zeros until the
// control plane has sent them.
const struct desk_names *desk_names(const struct desk *desk);
// Returns the pacer, which limits this program's bandwidth. It is valid until desk_close.
struct pacer *desk_pacer(struct desk *desk);
