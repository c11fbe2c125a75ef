// SPDX-License-Identifier: BSD-3-Clause
// The admin socket's server: accepts relayctl's connections on the event loop, judges requests
// (verbs.h), asks a provider for what they want and sends the answers. It knows nothing of TURN or
// of the dataplane's link. All functions and callbacks: the loop's thread only.
//
// No client of the socket can hold up another: everything is non-blocking, one request per
// connection is in work at a time, answers wait in a bounded queue. Who does not read for
// ADMIN_STALL_MS, has more than the queue waiting, or asks faster than ADMIN_RATE is dropped; when
// connections run out, the one idle for longest goes, and users who may only look never displace
// one who may change something.
#pragma once

#include "controlplane/admin/messages.h"
#include "controlplane/admin/table.h"

#include <uv.h>

enum {
	ADMIN_CLIENTS_MAX = 32,
	ADMIN_QUEUE_MAX = 16,     // datagrams of up to API_DATAGRAM_MAX that wait for one client
	ADMIN_RATE = 100,         // requests a second of one client
	ADMIN_BURST = 200,        // requests at once
	ADMIN_STALL_MS = 5000,    // how long a client may leave answers unread
	ADMIN_ANSWER_MS = 5000,   // how long the provider may take; then -ETIMEDOUT
	ADMIN_SOCKET_MODE = 0660, // of control.sock
};

// One request in work. Belongs to the server; valid until admin_reply_end, even if the client has
// gone or the server was closed meanwhile.
struct admin_reply;

// Where the answers come from. run must not block and must lead to exactly one
// admin_reply_end(reply), during the call or later; what is to be told goes through
// admin_reply_item before that. messages.h tells which items each type has. -ENOTCONN is the result
// while there is no dataplane to ask.
struct admin_request;
struct admin_provider {
	void *context;
	void (*run)(void *context, const struct admin_request *request, struct admin_reply *reply);
};

struct admin_server;

// Listens on path (<run>/control.sock), replacing a socket that nobody listens on. provider is
// copied. 0 and *out; -EADDRINUSE another process listens there; other negative errno of the socket
// calls.
int admin_server_open(uv_loop_t *loop, const char *path, const struct admin_provider *provider,
	struct admin_server **out);

// Drops all clients, removes the socket; memory is freed by the loop's next turns. NULL is fine.
void admin_server_close(struct admin_server *server);

// A question of this process itself, of a type without a request. take gets each item, then NULL
// with the result; perhaps before this returns. 0; -ENOMEM, -EBUSY: it is not called.
typedef void (*admin_take)(void *context, const void *item, uint32_t size, int result);
int admin_server_ask(struct admin_server *server, uint32_t type, admin_take take, void *context);

// One answer; size must be the verb's (asserted). Copied.
void admin_reply_item(struct admin_reply *reply, const void *item, uint32_t size);

// Items of the service that answers (admin_reply_of: its name, static text; "" at first).
void admin_reply_of(struct admin_reply *reply, const char *service);
// A struct api_counter that belongs to no worker. kind: of enum api_counter_kind or
// ADMIN_COUNTER_*; with ADMIN_COUNTER_SERVICE the service's name is put before the counter's.
void admin_reply_counter(struct admin_reply *reply, uint16_t kind, uint64_t value,
	const char *format, ...) __attribute__((format(printf, 4, 5)));
// A struct admin_line. Text that is too long is cut.
void admin_reply_line(struct admin_reply *reply, const char *name, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
// Returns the table that takes the fields of this answer, or NULL if the request is not
// ADMIN_SERVICE_TABLE. It is valid until admin_reply_end.
struct admin_table *admin_reply_table(struct admin_reply *reply);

// Ties a service's state to one connection, so that the state can end with it. The service owns the
// struct. A connection has one tie at most.
struct admin_tie {
	struct admin_client *client; // nullptr: not tied, or the connection has closed
};
// Ties to the connection of this request.
void admin_tie_make(struct admin_tie *tie, const struct admin_reply *reply);
// Tells if the request came over the tied connection.
bool admin_tie_holds(const struct admin_tie *tie, const struct admin_reply *reply);
// Undoes the tie, if there is one. The connection stays open.
void admin_tie_cut(struct admin_tie *tie);

// Ends the answer with 0 or a negative errno and frees reply.
void admin_reply_end(struct admin_reply *reply, int result);
