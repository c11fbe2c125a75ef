// SPDX-License-Identifier: BSD-3-Clause
// Delivers one text message or file to a peer that is online, in a data call through the relay
// (endpoint.h). A session from the hybrid (post-quantum) handshake protects the content.
// docs/protocol/client-formats.md has the frames.
//
//     sender                                    receiver
//     live_invite, endpoint_open           -->  live_invited
//     live_opened                          <--  endpoint_accept with LIVE_ANSWER
//                           handshake, then the file's name
//                                          -->  `offered`: live_take or live_decline
//                           the frames of transfer.h, in envelopes
//
// If the peer does not support the hybrid session, it gets the frames of transfer.h without
// envelopes. The caller decides whether that is allowed. No I/O. One thread. Callbacks do not free
// the struct.
#pragma once

#include "endpoint/account/threads.h"
#include "endpoint/messages/message_id.h"
#include "endpoint/session/handshake.h"
#include "endpoint/transfer.h"

#define LIVE_ANSWER         "hybrid 1"        // accepts the call; sent with its zero byte
#define LIVE_ANSWER_DEVICES LIVE_ANSWER "\0D" // the same, if the receiver has several devices

enum { LIVE_CARD_SIZE = 1760 }; // bytes left for a card in the handshake's eight fragments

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
	char card[LIVE_CARD_SIZE]; // the sender's card, for replies; may be empty
	size_t proof_size; // size of the proof of the sender's @name, after the zero in `card`
	// Refuses a receiver without the hybrid session. Also keeps a file's name out of the
	// invitation.
	bool hybrid_only;
	bool narrow; // use short frames, because the call goes through circuits

	// Only for the receiver. Reports once that the offer and the sender's authentication are
	// complete.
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
	const char *card;  // the card that the sender has included, unchecked
	size_t proof_size;
	bool thread_kept; // the receiver has stored the key from live_thread_key
	struct endpoint_transfer_status transfer;
};

struct live;

// Creates a sender, and writes the invitation for endpoint_open. Returns its size, or -ENOMEM.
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
