// SPDX-License-Identifier: BSD-3-Clause
// Delivers one text message or file to a peer that is online, through the relay. It uses a call of
// endpoint.h that carries data and no voice. A session from the hybrid (post-quantum) handshake
// protects the content. docs/protocol/client-formats.md has the frames.
//
//     sender                                    receiver
//     live_invite, endpoint_open           -->  live_invited
//     live_opened                          <--  endpoint_accept with LIVE_ANSWER
//                           handshake, then the file's name
//                                          -->  `offered`: live_take or live_decline
//                           the frames of transfer.h, in envelopes
//
// An envelope is the session's encrypted wrapper around a frame. If the peer does not support the
// hybrid session, it gets the frames of transfer.h without envelopes. The caller decides whether
// that is allowed. The module does no I/O, and one thread uses it. Callbacks must not call
// live_free.
#pragma once

#include "endpoint/account/threads.h"
#include "endpoint/messages/message_id.h"
#include "endpoint/session/handshake.h"
#include "endpoint/transfer.h"

// The receiver's answer that accepts the call. It is sent with its terminating zero.
#define LIVE_ANSWER "hybrid 1"
// Replaces LIVE_ANSWER if the receiving user has several devices.
#define LIVE_ANSWER_DEVICES LIVE_ANSWER "\0D"

// The most bytes for the sender's contact card (public keys and relays). This is the space that the
// handshake leaves in its eight fragments.
enum { LIVE_CARD_SIZE = 1760 };

enum live_state {
	LIVE_INVITED,
	LIVE_HANDSHAKE,
	LIVE_OFFERED,  // the receiver has to call live_take or live_decline
	LIVE_TRANSFER, // the transfer has begun; live_status.transfer has its state
	LIVE_DECLINED,
	LIVE_WRONG_IDENTITY, // the receiver lacks the identity key that the sender expects
	LIVE_NOT_HYBRID,     // the receiver lacks the hybrid session, and the sender demands it
	LIVE_SILENT,         // the receiver has left the handshake unanswered for a minute
	LIVE_FAILED,         // no memory, or a file that is too large
};

struct live_config {
	const struct handshake_identity *self; // our identity; must outlive the struct live
	struct endpoint_peer sender, receiver;
	const struct handshake_random *random; // source of randomness; NULL: libsodium
	struct endpoint_transfer_output output;

	// Only for the sender.
	uint8_t receiver_identity[ENDPOINT_KEY_SIZE];
	uint8_t id[MESSAGE_ID_SIZE];
	// The sender's contact card (public keys and relays) as text, so that the receiver can
	// reply. May be empty.
	char card[LIVE_CARD_SIZE];
	// Size of the proof that the sender owns a public @name, or 0. The proof's bytes are in
	// `card`, after the text's terminating zero.
	size_t proof_size;
	// Refuses a receiver without the hybrid session. Also keeps a file's name out of the
	// invitation, the call's first message, which precedes the hybrid handshake.
	bool hybrid_only;
	// Use short frames, which fit into the fixed-size packets of an onion-routed circuit.
	bool narrow;

	// Only for the receiver. Runs once, when the whole offer has arrived and the sender is
	// authenticated. The receiver then calls live_take or live_decline.
	void (*offered)(void *context);
};

struct live_status {
	enum live_state state;
	const struct endpoint_offer *offer;
	// The invitation did not include the file's name. The receiver knows the name from the
	// state LIVE_OFFERED on.
	bool name_withheld;
	// The peer's key if the hybrid session has proven it; else NULL.
	const uint8_t *identity_key;
	const uint8_t *id; // the message's id; NULL without the hybrid session
	// The contact card (public keys and relays) that the sender has included. It is not yet
	// parsed, or verified to be the sender's own.
	const char *card;
	size_t proof_size;
	bool thread_kept; // the receiver has stored live_thread_key's key for later texts
	struct endpoint_transfer_status transfer;
};

struct live;

// Creates a sender, and writes the invitation: the data for endpoint_open. Returns the invitation's
// size, or -ENOMEM.
int live_invite(struct live **out, const struct live_config *config,
	const struct endpoint_offer *offer, uint8_t invitation[static ENDPOINT_OFFER_SIZE]);
// Continues at the sender once the receiver has accepted the call. `answer` is the data of the
// event ENDPOINT_OPENED.
void live_opened(struct live *live, const uint8_t *answer, size_t size, struct endpoint_time now);
// Tells the sender whether to leave bandwidth for a voice call.
void live_yield(struct live *live, bool yields, struct endpoint_time now);

// Creates a receiver from the data of the event ENDPOINT_INVITE. Returns 0, -ENOMEM, or -EBADMSG if
// the invitation offers no message.
int live_invited(struct live **out, const struct live_config *config, const uint8_t *invitation,
	size_t size);
// Accepts or refuses the offered message. `state` is ENDPOINT_TRANSFER_RUNNING to accept, or else
// one of the reasons that endpoint_transfer_refuse takes.
void live_take(struct live *live, enum endpoint_transfer_state state);
// Tells the sender that the receiver has stored the key from live_thread_key.
void live_confirm_thread(struct live *live);
// Declines the offer without a reason.
void live_decline(struct live *live);

// Derives the thread key, which encrypts later short messages from the sender to the receiver
// without a handshake. Call it only after the session has proven the peer's identity.
void live_thread_key(const struct live *live, uint8_t key[static THREADS_KEY_SIZE]);
// Handles a frame from the peer. Pass the data of each ENDPOINT_DATA event of the call.
void live_data(struct live *live, const uint8_t *data, size_t size, struct endpoint_time now);
// Handles the event ENDPOINT_PATH_CHANGED, after which frames in flight may have been lost.
void live_path_changed(struct live *live, struct endpoint_time now);
// Runs the timed work that is due, and returns the next deadline in monotonic ms. Call it after
// every other live_* function.
uint64_t live_tick(struct live *live, struct endpoint_time now);
// Returns the status of the message. The pointers in it are valid until live_free.
struct live_status live_status(const struct live *live);
// Wipes and frees a sender or a receiver. Accepts NULL.
void live_free(struct live *live);
