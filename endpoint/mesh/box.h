// SPDX-License-Identifier: BSD-3-Clause
// Sends single messages by onion routing, so that no relay knows both the sender and the recipient
// (docs/protocol/onion.md).
//
// - Box: one onion-encrypted packet. It passes our own relay, two relays that are chosen at random
//   for each box, and the recipient's relay.
// - Box key: a relay's public key for its layer of the encryption. It changes daily.
// - Record: a relay's signed description, which includes its box key.
//
// hidden_boxes_create fetches the records from our own relay, and HIDDEN_BOXES_READY follows.
// hidden_boxes_post then sends a message with retries, and hidden_boxes_send sends one without.
// Only a reply from the recipient shows that a box has arrived.
//
// The module does no I/O: the caller passes in the time and the received datagrams, and sends the
// module's datagrams. One thread uses it.
#pragma once

#include "endpoint/mesh/directory.h"
#include "endpoint/reasons.h"

#include "lib/wire/box.h"

enum { HIDDEN_BOX_TRIES = 3 };

enum hidden_boxes_event {
	HIDDEN_BOXES_READY = 1, // the relays' records have been fetched; reported after each fetch
	// hidden_boxes_post has sent a box, perhaps as a retry. hidden_boxes_path names its relays.
	HIDDEN_BOXES_LEFT,
	HIDDEN_BOXES_FAILED, // sending has failed for good; hidden_boxes_why has the reason
};

struct hidden_boxes_config {
	struct endpoint_transport own[ENDPOINT_RELAYS_MAX];
	size_t own_count;
	// If true, our own relay must prove that it has own_key. Otherwise the key that it
	// announces is trusted.
	bool own_pinned;
	uint8_t own_key[ENDPOINT_KEY_SIZE];
	// The key of the recipient's relay, for hidden_boxes_post. NULL if only hidden_boxes_send
	// is used. The pointer is not kept.
	const uint8_t *relay_key;
};

struct hidden_boxes_calls {
	void *context;
	void (*send)(void *context, const struct endpoint_transport *destination, const void *data,
		size_t size);
	void (*random)(void *context, void *out, size_t size);
	void (*event)(void *context, enum hidden_boxes_event event);
	// Supplies the message for hidden_boxes_post: writes the recipient's address and the
	// payload, and returns the payload's size. It is called again for each retry. Encrypt the
	// payload anew each time, so that relays cannot recognise a retry. It must not call this
	// module. May be NULL if hidden_boxes_post is not used.
	size_t (*write)(void *context, uint8_t address[static NATIVE_ADDRESS_SIZE],
		uint8_t payload[static BOX_PAYLOAD_MAX]);
};

struct hidden_boxes;

// Creates a sender of boxes. Returns NULL if out of memory.
struct hidden_boxes *hidden_boxes_create(const struct hidden_boxes_config *config,
	const struct hidden_boxes_calls *calls, uint64_t now_ms);
void hidden_boxes_free(struct hidden_boxes *boxes);

// Sends the message that the callback `write` supplies, as soon as the relays are known. Retries
// until hidden_boxes_received is called, with HIDDEN_BOX_TRIES attempts at most.
void hidden_boxes_post(struct hidden_boxes *boxes, uint64_t now_ms);
// Stops the retries of hidden_boxes_post. Call it when the recipient's receipt has arrived.
void hidden_boxes_received(struct hidden_boxes *boxes);

// Writes our own relay's id and current box key. Returns false if they are not known yet, or if the
// relay does not forward boxes.
bool hidden_boxes_own(const struct hidden_boxes *boxes, uint64_t now_ms, struct box_relay *out);
// Fetches the relays' records again if they are older than older_ms. A restarted relay has new box
// keys, and silently drops boxes that were encrypted with the old ones. During the fetch, nothing
// can be sent; HIDDEN_BOXES_READY reports its end.
void hidden_boxes_renew(struct hidden_boxes *boxes, uint64_t older_ms, uint64_t now_ms);
// Sends one box to an address at the relay `to`. Returns 0; -EAGAIN: the relays are not known yet;
// -ENOENT: too few relays forward boxes; or an error of box_seal.
int hidden_boxes_send(struct hidden_boxes *boxes, const struct box_relay *to,
	const uint8_t address[static NATIVE_ADDRESS_SIZE], const void *payload, size_t size,
	uint64_t now_ms);

// Sends a dummy box to ourselves, as cover traffic. Our relay can deliver a real box in place of
// the dummy, so an observer cannot tell when we receive a message. Returns as hidden_boxes_send
// does.
// - address: our address at our own relay.
// - hold_s: for this many seconds, our relay holds back real boxes for us, to swap them for later
//   dummies.
int hidden_boxes_loop(struct hidden_boxes *boxes, const uint8_t address[static NATIVE_ADDRESS_SIZE],
	const uint8_t payload[static BOX_PAYLOAD_MAX], uint8_t hold_s, uint64_t now_ms);
// Sends a dummy box, as cover traffic, to a random address at a random relay, which drops it.
// Returns as hidden_boxes_send does.
int hidden_boxes_send_dummy(
	struct hidden_boxes *boxes, const uint8_t payload[static BOX_PAYLOAD_MAX], uint64_t now_ms);
// Fetches the relays' records again, and asks that they include the relay with this key. After
// HIDDEN_BOXES_READY, look that relay up with hidden_boxes_find.
void hidden_boxes_look_for(
	struct hidden_boxes *boxes, const uint8_t key[static ENDPOINT_KEY_SIZE], uint64_t now_ms);
// Looks up the relay with this key in the records that were fetched last. Writes its id and its box
// key for today to *out. Returns false if the records have no such box key.
bool hidden_boxes_find(const struct hidden_boxes *boxes,
	const uint8_t key[static ENDPOINT_KEY_SIZE], uint64_t now_ms, struct box_relay *out);

// Handles a datagram from the network. Returns false if it is not for this module.
bool hidden_boxes_receive(struct hidden_boxes *boxes, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now_ms);
// Runs the work that is due, and returns the next deadline.
uint64_t hidden_boxes_tick(struct hidden_boxes *boxes, uint64_t now_ms);

// Writes the names of the relays on the last box's path, in order, for display. Returns their
// count. Sets *near if two of the relays share a network or an operator, or if the first is also
// the last.
unsigned hidden_boxes_path(
	const struct hidden_boxes *boxes, char names[static CELL_HOPS_MAX][64], bool *near);
// Returns the reason code for HIDDEN_BOXES_FAILED.
enum reason_code hidden_boxes_why(const struct hidden_boxes *boxes);
