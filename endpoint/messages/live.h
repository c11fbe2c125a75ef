// SPDX-License-Identifier: BSD-3-Clause
// Delivers one text message or file to a peer that is online. The data goes through the relay, in a
// call (endpoint.h) without voice. A hybrid (classical and post-quantum) handshake sets up the
// session that encrypts the content. docs/protocol/client-formats.md has the formats.
//
// 1. The sender calls live_invite for an invitation, and passes that to endpoint_open.
// 2. The receiver calls live_invited, and then endpoint_accept with LIVE_ANSWER.
// 3. The sender calls live_opened, which starts the handshake.
// 4. The receiver gets the callback `offered`, and calls live_take or live_decline.
// 5. The content is transferred (transfer.h).
//
// If the peer is a program that uses transfer.h, the transfer runs without the hybrid session's
// encryption. The caller decides whether that is allowed. The module does no I/O, and one thread
// uses it. Callbacks must not call live_free.
#pragma once

#include "endpoint/account/threads.h"
#include "endpoint/messages/message_id.h"
#include "endpoint/session/handshake.h"
#include "endpoint/transfer.h"

// The receiver's answer to an invitation, which tells the sender that the receiver supports the
// hybrid handshake. Pass it to endpoint_accept, including the terminating zero.
#define LIVE_ANSWER "hybrid 1"
// The receiver sends this instead of LIVE_ANSWER, to report that its user has several devices.
#define LIVE_ANSWER_DEVICES LIVE_ANSWER "\0D"

// The size limit in bytes of the sender's contact card (public keys and relays). The card travels
// in the handshake, whose size is limited.
enum { LIVE_CARD_SIZE = 1760 };

enum live_state {
	LIVE_INVITED,
	LIVE_HANDSHAKE,
	LIVE_OFFERED,  // the receiver has to call live_take or live_decline
	LIVE_TRANSFER, // the transfer has begun; live_status.transfer has its state
	LIVE_DECLINED,
	// The handshake has failed to prove the peer's identity, for example because the receiver
	// has another identity key than the sender expects.
	LIVE_WRONG_IDENTITY,
	// hybrid_only is set, but the receiver does not support the hybrid handshake.
	LIVE_NOT_HYBRID,
	LIVE_OUTDATED, // the receiver is a relaycall from before the hybrid handshake
	LIVE_SILENT,   // the receiver has left the handshake unanswered for a minute
	LIVE_FAILED,   // no memory, or a file that is too large
};

struct live_config {
	const struct handshake_identity *self; // our identity; must outlive the struct live
	struct endpoint_peer sender, receiver;
	const struct handshake_random *random; // source of randomness; NULL: libsodium
	struct endpoint_transfer_output output;

	// The public identity key that the sender expects the receiver to have. This field and the
	// following ones, through `hybrid_only`, are only for the sender.
	uint8_t receiver_identity[ENDPOINT_KEY_SIZE];
	uint8_t id[MESSAGE_ID_SIZE];
	// The sender's contact card (public keys and relays) as text, so that the receiver can
	// reply. May be empty.
	char card[LIVE_CARD_SIZE];
	// Size of the proof that the sender owns a public @name, or 0. The proof's bytes are in
	// `card`, after the text's terminating zero.
	size_t proof_size;
	// Requires the hybrid handshake: sending fails if the receiver does not support it. This
	// flag also delays a file's name until after the handshake, so that the session encrypts
	// the name.
	bool hybrid_only;
	// Use short frames, which fit into the fixed-size packets of an onion-routed circuit.
	bool narrow;

	// Only for the receiver. Called once, when the sender is authenticated and the message's
	// kind, size and file name are known. The receiver then calls live_take or live_decline.
	void (*offered)(void *context);
};

struct live_status {
	enum live_state state;
	const struct endpoint_offer *offer;
	// True if the file's name is sent only after the handshake. The receiver then does not know
	// the name before the state LIVE_OFFERED.
	bool name_withheld;
	// The peer's public identity key, once the hybrid handshake has authenticated it. Otherwise
	// NULL.
	const uint8_t *identity_key;
	const uint8_t *id; // the message's id; NULL unless a hybrid handshake has succeeded
	// The contact card (public keys and relays) that the sender has included. It is not yet
	// parsed, or verified to be the sender's own.
	const char *card;
	size_t proof_size;
	// True if the receiver has stored a key from this session (live_thread_key). The sender can
	// encrypt later short messages with that key, and skip the handshake.
	bool thread_kept;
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
// Only for the sender. While `yields` is true, the transfer slows down to leave bandwidth for a
// voice call.
void live_yield(struct live *live, bool yields, struct endpoint_time now);

// Creates a receiver from the data of the event ENDPOINT_INVITE. Returns 0, -ENOMEM, or -EBADMSG if
// the invitation offers no message.
int live_invited(struct live **out, const struct live_config *config, const uint8_t *invitation,
	size_t size);
// Only for the receiver. Accepts or refuses the offered message. To accept, pass
// ENDPOINT_TRANSFER_RUNNING as `state`. To refuse, pass the reason, which the sender is told (see
// endpoint_transfer_refuse).
void live_take(struct live *live, enum endpoint_transfer_state state);
// Tells the sender that we have stored a key from this session, so later short messages can skip
// the handshake. Only the receiver calls it, after it has stored the result of live_thread_key.
void live_confirm_thread(struct live *live);
// Refuses the sender's message, and gives no reason. Only for the receiver.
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
