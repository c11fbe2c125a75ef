// SPDX-License-Identifier: BSD-3-Clause
// Builds the client's requests for push notifications:
// - At our own relay, the client tests, renews or removes its push token. The token tells the relay
//   where to send notifications.
// - Before a call, the client asks the contact's relay to wake the contact with a push.
//
// The relay registers a push token for a range of epochs. An epoch lasts an hour by default.
//
// A failed push request does not stop the sending or fetching of messages. No I/O.
#pragma once

#include "endpoint/mail/mail.h"
#include "endpoint/mail/wake_state.h"

enum mail_waking_outcome {
	WAKING_UNSETTLED, // no outcome yet: the push requests are not finished
	WAKING_UNUSED,    // the client has not subscribed to push notifications
	WAKING_KEYED,
	// Our push token is not confirmed yet, because no test notification has reached us.
	WAKING_PENDING,
	// Success. After a request for our own push token: our subscription is active. After a
	// request to wake a contact: the relay sends the contact a push.
	WAKING_ACTIVE,
	WAKING_OFF,
	WAKING_GONE,
	WAKING_NOT_OFFERED,
	WAKING_NO_KEY,
	WAKING_REJECTED,
	WAKING_UNREACHED, // the push provider was not reached
	WAKING_REFUSED,   // the relay has refused the request
	WAKING_UNREAD,    // the stored push settings are unreadable; see `error`
};

// The push notification requests to one relay: what they are to achieve (`goal`), and their result.
// The caller zeroes the struct, and sets `storage` and `goal`.
struct mail_waking {
	const struct br_storage *storage;
	enum mail_waking_goal { WAKING_RENEW, WAKING_SUBSCRIBE, WAKING_GET_KEY, WAKING_RING } goal;

	enum mail_waking_outcome outcome;
	// True if there is something to tell the user. A routine renewal of the subscription leaves
	// it false.
	bool is_notable;
	// When our push subscription ends, in seconds since 1970. Valid only if it is active.
	uint32_t until;
	char error[RECORD_ERROR_SIZE];
	bool has_missed; // the subscription is active, but its last push has failed
	// The relay's explanation of a failure. If `has_missed` is true, a push notification to us
	// has failed. Otherwise our request to the relay has failed.
	struct services_wake_reason reason;

	// ---- private ----
	enum { WAKING_ASKED_KEY, WAKING_ASKED_REMOVE, WAKING_ASKED_TEST, WAKING_ASKED_PUT } asked;
	uint8_t token_hash[32]; // hash of the push token at the time of the request
	// The end (exclusive) of the range of epochs for which the current request registers our
	// push token. 0 if the request only checks the registration.
	uint32_t filed;
	// Normally 0. After the relay has partly failed to register our push token: the epoch at
	// which our next request starts. This value is not saved, so the next fetch of messages
	// retries the failed epochs.
	uint32_t tried;
	bool is_checked, is_tested;
	// When waking a contact: for how many of its devices we have requested a push so far.
	unsigned rung;
};

// Adds the push requests that `waking` describes to a connection with a relay. Call it after
// mail_begin_dialog, which schedules the normal requests, such as fetching messages.
//
// If waking->goal is WAKING_RENEW (a routine renewal), the normal requests run too. With any other
// goal, they are dropped. However, each goal except WAKING_RING still uploads our prekeys if they
// are due. `waking` is not copied, and must stay valid.
void mail_add_waking(struct mail *mail, struct mail_waking *waking);
