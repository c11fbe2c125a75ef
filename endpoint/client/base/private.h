// SPDX-License-Identifier: BSD-3-Clause
// The client's private state, struct br. Code that implements an operation includes operation.h,
// and not this header.
#pragma once

#include "endpoint/client/base/call_loop.h"
#include "endpoint/client/base/id_set.h"
#include "endpoint/client/base/online.h"
#include "endpoint/client/base/operation.h"
#include "endpoint/client/base/presence.h"
#include "endpoint/client/base/connections.h"
#include "endpoint/engine/state.h"
#include "endpoint/io/file_storage.h"
#include "endpoint/mail/mail_credit.h"
#include "endpoint/messages/seen.h"

enum { CLIENT_OPERATIONS_MAX = 1024 };

// A queued call of br_accept or br_end, which the event loop handles later.
struct client_answer {
	br_id id;
	bool yes;
	STAILQ_ENTRY(client_answer) link;
};

// The result of an operation that has ended.
struct client_result {
	br_id id;
	int code;
	struct reason *why; // the reason if the operation has failed; from malloc
};

struct br {
	// A zero-delay timer that runs the queued operations, br_accept calls and br_end calls.
	struct timer work;
	br_event_fn *event;
	void *context;
	struct call_loop calls;
	// A queue of delayed voice call events, each a JSON array [type, id, fields, description].
	// Calls keep running during a disk write, but their events wait here until it ends.
	// Otherwise the application's callback could change the data that is being written.
	json_t *held_events;
	// Emits the voice call events that were delayed during a disk write (held_events).
	struct timer held_timer;
	struct seen seen;
	// The contacts to whom we have sent our contact card (public keys and relays) in this hour.
	struct id_set introduced;
	uint64_t introduced_until_ms;
	struct id_set told; // hashes of the notices that br_receive has emitted, to avoid repeats
	unsigned told_count;
	// Operation ids.
	// receiver: the operation of the last br_receive call, or 0 once it has ended.
	// listener: the operation of the last br_listen call.
	br_id receiver, listener;
	struct online online;
	// On a slow link, file transfers pause until this time, to leave the bandwidth to letters
	// (messages that a relay stores).
	uint64_t letters_until_ms;
	struct mail_wallet wallets[ENDPOINT_CONTACT_RELAYS_MAX];
	struct memo memo;
	struct connections connections;
	// The relays that already have the user's prekeys. Prekeys are public keys with which
	// others encrypt messages for the user while the user is offline.
	struct client_published {
		struct endpoint_contact_relay relay;
		uint64_t until_ms;
	} published[ENDPOINT_CONTACT_RELAYS_MAX];
	// The running operation that uses a contact on the LAN as a proxy to the relays
	// (lending.h), or NULL.
	struct lending *borrower;
	struct br_storage storage;
	struct state state;
	// Stores the user's identity and other data in files. Used only by a client from br_open.
	struct file_storage files;
	// A memfd whose file locks show what this client is doing, such as a voice call
	// (presence.h). It is -1 if the client has an identity file, which then holds these locks.
	int presence;
	// Descriptors of locks on the program's own executable, one for each PRESENCE_* activity,
	// or -1. Only a client without an identity file takes them. They show whether another
	// process already registers at the relays for the same user and activity
	// (registration_seed).
	int claims[PRESENCE_KINDS];
	char presence_path[PRESENCE_PATH_SIZE];
	// A dummy operation that never runs. It holds the client's settings. Code that has no
	// operation of its own passes it to functions that need one, such as operation_fail.
	struct operation base;
	TAILQ_HEAD(operation_list, operation) operations;
	STAILQ_HEAD(answer_list, client_answer) answers;
	LIST_HEAD(link_list, link) idle_links; // the unused connections to relays (link.h)
	unsigned operation_count;
	br_id last_id;
	// A ring buffer with the results of the operations that have ended most recently.
	struct client_result results[CLIENT_OPERATIONS_MAX];
	uint64_t result_count;
	// A tsearch(3) tree of string copies that stay valid until br_close (client_keep_string).
	void *strings;
	unsigned depth; // how many loop iterations and callbacks are running inside each other
	bool in_notice, closing;
	// For each reason code, the application's replacement for the library's message
	// (br_reword), or NULL. `strings` owns the memory.
	const char *reworded[REASON_COUNT];
	enum reason_code reason; // the code of the last failure, which `error` describes
	char error[REASON_SIZE], card[ENDPOINT_CONTACT_TEXT_SIZE];
	const struct mail_handlers *mail_handlers; // the mailbox's calls for accounts and names
};

// Returns a copy of `text` that is valid until br_close, or NULL.
const char *client_keep_string(struct br *br, const char *text);
// Asks an operation to end.
void client_stop(struct operation *op);
// Asks all operations to end. An unsent message with the flag BR_QUEUE is saved in the outbox, to
// be sent later.
void client_stop_all(struct br *br);
// Makes each operation that polls the relays for letters (stored messages) poll at once.
void client_fetch_now(struct br *br);

// Stores `why` as the client's last failure, for br_error and br_reason. Returns code.
int client_set_error(struct br *br, int code, struct reason why);
// Passes one list entry to the callback `each`, as a BR_ITEM event with these fields. Releases
// `fields`, and returns the callback's result.
bool client_item(br_event_fn *each, void *context, json_t *fields);
// Reports that the argument named `what` is NULL, and returns BR_INVALID.
int client_refuse_null(struct br *br, const char *what);
