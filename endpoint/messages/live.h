// SPDX-License-Identifier: BSD-3-Clause
// One text message or file in a call by the relay (endpoint.h), protected by the hybrid session.
// docs/protocol/client-formats.md has the frames.
//
//     sender                                    receiver
//     live_invite, endpoint_open           -->  live_invited
//     live_opened                          <--  endpoint_accept with LIVE_ANSWER
//                           handshake, then the file's name
//                                          -->  `offered`: live_take or live_decline
//                           the frames of transfer.h, in envelopes
//
// A peer without the hybrid session gets the frames of transfer.h as they are. The caller decides
// whether that is allowed. No I/O. One thread. Callbacks do not free the struct.
#pragma once

#include "endpoint/account/threads.h"
#include "endpoint/messages/message_id.h"
#include "endpoint/session/handshake.h"
#include "endpoint/transfer.h"

#define LIVE_ANSWER         "hybrid 1"        // with its zero byte
#define LIVE_ANSWER_DEVICES LIVE_ANSWER "\0D" // of a receiver whose identity has several devices

enum { LIVE_CARD_SIZE = 1760 }; // the space left in the eight fragments of an offer

enum live_state {
	LIVE_INVITED,
	LIVE_HANDSHAKE,
	LIVE_OFFERED,  // the receiver has to decide
	LIVE_TRANSFER, // live_status.transfer tells the rest
	LIVE_DECLINED,
	LIVE_WRONG_IDENTITY, // the receiver lacks the identity key that the sender expects
	LIVE_NOT_HYBRID,     // the receiver lacks the hybrid session, and the sender demands it
	LIVE_SILENT,         // the receiver has left the handshake unanswered for a minute
	LIVE_FAILED,         // no memory, or a file that is too large
};

struct live_config {
	const struct handshake_identity *self; // outlives the struct
	struct endpoint_peer sender, receiver;
	const struct handshake_random *random; // NULL: libsodium's
	struct endpoint_transfer_output output;

	// Only for the sender.
	uint8_t receiver_identity[ENDPOINT_KEY_SIZE];
	uint8_t id[MESSAGE_ID_SIZE];
	char card[LIVE_CARD_SIZE]; // the sender's card, for replies; may be empty
	size_t proof_size;         // bytes after the terminating zero in `card`
	bool hybrid_only;          // also keeps a file's name out of the invitation
	bool narrow;               // the call goes through circuits

	// Only for the receiver. Reports once that the offer and the sender's authentication are
	// complete.
	void (*offered)(void *context);
};

struct live_status {
	enum live_state state;
	const struct endpoint_offer *offer;
	bool name_withheld; // from the invitation; the receiver has it from LIVE_OFFERED on
	const uint8_t *identity_key; // the peer's, proven by the hybrid session; else NULL
	const uint8_t *id;           // of the message; NULL without the hybrid session
	const char *card;            // that the sender has shown, unchecked
	size_t proof_size;
	bool thread_kept; // the receiver has stored live_thread_key
	struct endpoint_transfer_status transfer;
};

struct live;

// Creates a sender, and writes the invitation for endpoint_open. Returns its size, or -ENOMEM.
int live_invite(struct live **out, const struct live_config *config,
	const struct endpoint_offer *offer, uint8_t invitation[static ENDPOINT_OFFER_SIZE]);
// Gives the sender the data of ENDPOINT_OPENED.
void live_opened(struct live *live, const uint8_t *answer, size_t size, struct endpoint_time now);
// Tells the sender whether to leave bandwidth for a voice call.
void live_yield(struct live *live, bool yields, struct endpoint_time now);

// Makes a receiver from the data of ENDPOINT_INVITE. -EBADMSG: it offers no message; -ENOMEM.
int live_invited(struct live **out, const struct live_config *config, const uint8_t *invitation,
	size_t size);
// Answers the offer. state: ENDPOINT_TRANSFER_RUNNING, or a reason of endpoint_transfer_refuse.
void live_take(struct live *live, enum endpoint_transfer_state state);
// Tells the sender that the receiver has stored live_thread_key.
void live_confirm_thread(struct live *live);
// Declines the offer without a reason.
void live_decline(struct live *live);

// Writes the key for later messages from the sender to the receiver. Needs a proven identity.
void live_thread_key(const struct live *live, uint8_t key[static THREADS_KEY_SIZE]);
// Handles ENDPOINT_DATA.
void live_data(struct live *live, const uint8_t *data, size_t size, struct endpoint_time now);
// Handles ENDPOINT_PATH_CHANGED.
void live_path_changed(struct live *live, struct endpoint_time now);
// Does what is due, and returns the next deadline. Call it after each other function.
uint64_t live_tick(struct live *live, struct endpoint_time now);
// Returns the status of the message. The pointers in it are valid until live_free.
struct live_status live_status(const struct live *live);
// Wipes and frees a sender or a receiver. Accepts NULL.
void live_free(struct live *live);
