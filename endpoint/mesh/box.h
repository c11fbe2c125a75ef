// SPDX-License-Identifier: BSD-3-Clause
// Sends single messages in boxes (docs/protocol/onion.md) to an address at another relay. A box
// passes our own relay, two random relays that are chosen anew each time, and the address's relay.
// None of them knows both ends. No I/O: datagrams from our own relay and the time go in, datagrams
// to it come out.
//
//     hidden_boxes_create -> asks our own relay which relays there are -> HIDDEN_BOXES_READY
//     hidden_boxes_post   -> the message leaves, and by two other ways if no receipt comes
//     hidden_boxes_send   -> one box and no more, such as a receipt
//
// Only the recipient's answer shows that a box has arrived. One thread.
#pragma once

#include "endpoint/mesh/directory.h"
#include "endpoint/reasons.h"

#include "lib/wire/box.h"

enum { HIDDEN_BOX_TRIES = 3 };

enum hidden_boxes_event {
	HIDDEN_BOXES_READY = 1, // the relays' records are known; reported after each reading
	HIDDEN_BOXES_LEFT,      // the message has left: hidden_boxes_path tells by which relays
	HIDDEN_BOXES_FAILED,    // it cannot leave: hidden_boxes_why tells. Nothing more is tried
};

struct hidden_boxes_config {
	struct endpoint_transport own[ENDPOINT_RELAYS_MAX];
	size_t own_count;
	bool own_pinned; // the relay must prove own_key; else the key that it announces is used
	uint8_t own_key[ENDPOINT_KEY_SIZE];
	// The relay of hidden_boxes_post; NULL: only hidden_boxes_send is used. Not kept.
	const uint8_t *relay_key;
};

struct hidden_boxes_calls {
	void *context;
	void (*send)(void *context, const struct endpoint_transport *destination, const void *data,
		size_t size);
	void (*random)(void *context, void *out, size_t size);
	void (*event)(void *context, enum hidden_boxes_event event);
	// Writes the destination address and the payload for hidden_boxes_post, and returns the
	// payload's size. Runs for each attempt, so that no two boxes have a common part. Must not
	// call back. NULL: nothing is posted.
	size_t (*write)(void *context, uint8_t address[static NATIVE_ADDRESS_SIZE],
		uint8_t payload[static BOX_PAYLOAD_MAX]);
};

struct hidden_boxes;

// Creates a sender of boxes. Returns NULL if out of memory.
struct hidden_boxes *hidden_boxes_create(const struct hidden_boxes_config *config,
	const struct hidden_boxes_calls *calls, uint64_t now_ms);
void hidden_boxes_free(struct hidden_boxes *boxes);

// Sends the message as soon as relays are known, and again until hidden_boxes_received.
void hidden_boxes_post(struct hidden_boxes *boxes, uint64_t now_ms);
// Stops the repetitions, because a receipt has arrived.
void hidden_boxes_received(struct hidden_boxes *boxes);

// Writes our own relay's id and current box key. Returns false if they are not known yet, or the
// relay serves no boxes.
bool hidden_boxes_own(const struct hidden_boxes *boxes, uint64_t now_ms, struct box_relay *out);
// Fetches the relays' records again if they are older than older_ms. A restarted relay has new box
// keys, and silently drops boxes under the old ones. Nothing can be sent until HIDDEN_BOXES_READY.
void hidden_boxes_renew(struct hidden_boxes *boxes, uint64_t older_ms, uint64_t now_ms);
// Sends one box to an address at the relay `to`. Returns 0; -EAGAIN: the relays are not known yet;
// -ENOENT: too few relays serve boxes; or an error of box_seal.
int hidden_boxes_send(struct hidden_boxes *boxes, const struct box_relay *to,
	const uint8_t address[static NATIVE_ADDRESS_SIZE], const void *payload, size_t size,
	uint64_t now_ms);

// For cover traffic. Sends a loop (lib/wire/box.h) to an address at our own relay. Returns as
// hidden_boxes_send.
int hidden_boxes_loop(struct hidden_boxes *boxes, const uint8_t address[static NATIVE_ADDRESS_SIZE],
	const uint8_t payload[static BOX_PAYLOAD_MAX], uint8_t hold_s, uint64_t now_ms);
// Sends a box to a random address at a random relay, which drops it. Returns as hidden_boxes_send.
int hidden_boxes_drop(
	struct hidden_boxes *boxes, const uint8_t payload[static BOX_PAYLOAD_MAX], uint64_t now_ms);
// Fetches the records again, including those whose ids are near this relay's.
void hidden_boxes_look_for(
	struct hidden_boxes *boxes, const uint8_t key[static ENDPOINT_KEY_SIZE], uint64_t now_ms);
// Finds today's key of a relay in the records that were read last. Returns false if there is none.
bool hidden_boxes_find(const struct hidden_boxes *boxes,
	const uint8_t key[static ENDPOINT_KEY_SIZE], uint64_t now_ms, struct box_relay *out);

// Handles a datagram from the network. Returns false if it is not for this module.
bool hidden_boxes_receive(struct hidden_boxes *boxes, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now_ms);
// Runs the work that is due, and returns the next deadline.
uint64_t hidden_boxes_tick(struct hidden_boxes *boxes, uint64_t now_ms);

// Writes the names of the last box's relays in order, for the local user. Returns their count.
unsigned hidden_boxes_path(
	const struct hidden_boxes *boxes, char names[static CELL_HOPS_MAX][64], bool *near);
// Returns the reason code for HIDDEN_BOXES_FAILED.
enum reason_code hidden_boxes_why(const struct hidden_boxes *boxes);
