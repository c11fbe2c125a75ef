// SPDX-License-Identifier: BSD-3-Clause
// Sends HTTPS requests to a contact's relay (the target) through our own relay
// (docs/users/forwarding.md). To hide the target from our relay, the requests can also pass a third
// relay, the middle relay. The module does no I/O: the caller sends each request to our own relay.
//
// 1. Connect to our own relay, and call mail_forward_begin.
// 2. Send the request that mail_forward_next builds, and pass the response to mail_forward_answer.
//    Repeat until FORWARD_READY, which comes with the target's answer to GET /v1/node.
// 3. Pass a request for the target to mail_forward_post. Then repeat the calls of step 2 until
//    FORWARD_ANSWERED, which comes with the target's response.
#pragma once

#include "endpoint/mail/mail_credit.h"

struct mail_forward;

// The result of a forwarding step. All values after FORWARD_ANSWERED are failures. Even after a
// failure, the target relay may have executed the request.
enum forward_result {
	FORWARD_GOES_ON, // call mail_forward_next
	FORWARD_READY,
	FORWARD_ANSWERED,
	FORWARD_OWN_OLD, // our own relay does not offer forwarding
	FORWARD_OWN_BUSY,
	FORWARD_OWN_TOKEN, // our own relay demands an admission token, and we have no valid one
	FORWARD_OWN_REFUSES,
	FORWARD_NO_MIDDLE, // our own relay knows no third relay that can serve as the middle one
	FORWARD_MIDDLE_FAILS,
	FORWARD_UNKNOWN, // the forwarding relays do not know the target relay
	FORWARD_SILENT,
	FORWARD_BUSY,
	FORWARD_NOT_SERVED,
	FORWARD_OLD,
	FORWARD_FORGED, // an answer does not come from the target relay
	FORWARD_CLOCK,  // a relay's certificate has expired according to our clock
};

// Creates a forwarder to the relay whose public key is `target`. Returns NULL if out of memory.
// - hidden: also use a middle relay, so that our own relay does not learn the target.
// - credit: our prepaid allowance at our own relay, which pays for the forwarding. It must outlive
//   the forwarder, and can then be reused.
// - calls: only the callbacks `token` and `random` are used.
struct mail_forward *mail_forward_create(const uint8_t target[static MAIL_KEY_SIZE], bool hidden,
	struct mail_credit *credit, const struct mail_calls *calls);
void mail_forward_free(struct mail_forward *forward);

// Starts or restarts forwarding. `node` is our own relay's answer to GET /v1/node. Discards a
// request that mail_forward_post has set.
void mail_forward_begin(struct mail_forward *forward, const uint8_t node[static SERVICES_NODE_SIZE],
	const uint8_t own_key[static MAIL_KEY_SIZE]);
// Sets the next request for the target relay. Its body must stay valid until the answer.
void mail_forward_post(
	struct mail_forward *forward, const struct mail_request *request, uint64_t now_ms);
// Builds the next request to our own relay. Returns MAIL_ASK if *request is ready, or MAIL_AGAIN if
// the caller should call again. Returns MAIL_NOTHING if no request waits to be forwarded, or
// MAIL_FAILED with the cause in *failure.
enum mail_step mail_forward_next(
	struct mail_forward *forward, struct mail_request *request, enum forward_result *failure);
// Handles our own relay's HTTP response, which the caller passes in *status, *body and *size. With
// the result FORWARD_READY or FORWARD_ANSWERED, these three then hold the target relay's response.
// The new body is valid until the next call.
enum forward_result mail_forward_answer(struct mail_forward *forward, uint32_t now, uint64_t now_ms,
	unsigned *status, const uint8_t **body, size_t *size);

// Returns true if a request of mail_forward_post is still pending.
bool mail_forward_is_posted(const struct mail_forward *forward);
// Returns how many bytes of a file one request should carry. The number shrinks on a slow path and
// after a failure, because an interrupted forwarded request must be repeated in full.
uint32_t mail_forward_piece_size(const struct mail_forward *forward);

// Returns the failure to report if the current request times out. The value tells which relay is at
// fault: our own relay, the middle relay or the target.
enum forward_result mail_forward_timeout_result(const struct mail_forward *forward);
