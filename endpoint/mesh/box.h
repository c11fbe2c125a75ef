// SPDX-License-Identifier: BSD-3-Clause
// Single messages to an address at another relay, by boxes (docs/onion.md): over our own relay, two
// that are drawn anew each time, and the one where the address is. None of them knows both ends. No
// I/O: datagrams from our own relay and the time go in, datagrams to it come out.
//
//     hidden_boxes_create -> asks our own relay which relays there are -> HIDDEN_BOXES_READY
//     hidden_boxes_post   -> the message leaves, and by two other ways if no receipt comes
//     hidden_boxes_send   -> one box and no more, such as a receipt
//
// Nothing tells whether a box has arrived but an answer of the person. One thread.
#pragma once

#include "endpoint/mesh/directory.h"

#include "lib/wire/box.h"

enum { HIDDEN_BOX_TRIES = 3 };

enum hidden_boxes_event {
	HIDDEN_BOXES_READY = 1, // relays are known; told each time that they were read
	HIDDEN_BOXES_LEFT,      // the message has left: hidden_boxes_path tells by which relays
	HIDDEN_BOXES_FAILED,    // it cannot leave: hidden_boxes_why tells. Nothing more is tried
};

struct hidden_boxes_config {
	struct endpoint_transport own[ENDPOINT_RELAYS_MAX];
	size_t own_count;
	bool own_pinned; // it has to show this key; else the one that it tells counts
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
	// What hidden_boxes_post sends, made anew for each try, so that no two boxes have a common
	// part: the address at the relay, and a payload for it, whose size is returned. Must not
	// call back. NULL: nothing is posted.
	size_t (*write)(void *context, uint8_t address[static NATIVE_ADDRESS_SIZE],
		uint8_t payload[static BOX_PAYLOAD_MAX]);
};

struct hidden_boxes;

// NULL: no memory.
struct hidden_boxes *hidden_boxes_create(const struct hidden_boxes_config *config,
	const struct hidden_boxes_calls *calls, uint64_t now_ms);
void hidden_boxes_free(struct hidden_boxes *boxes);

// Sends the message as soon as relays are known, and again until hidden_boxes_received.
void hidden_boxes_post(struct hidden_boxes *boxes, uint64_t now_ms);
// A receipt has come.
void hidden_boxes_received(struct hidden_boxes *boxes);

// Our own relay, as others reach us by boxes now. False: it is not known yet, or serves none.
bool hidden_boxes_own(const struct hidden_boxes *boxes, uint64_t now_ms, struct box_relay *out);
// Reads which relays there are anew, if what is known is older than that. Keys for boxes change
// when a relay is restarted, and boxes under the old ones are lost without a word. Until
// HIDDEN_BOXES_READY nothing can be sent.
void hidden_boxes_renew(struct hidden_boxes *boxes, uint64_t older_ms, uint64_t now_ms);
// One box to an address at that relay. 0; -EAGAIN: relays are not known yet; -ENOENT: there are too
// few that serve boxes; as box_seal.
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
// Reads the records anew, with those around this relay.
void hidden_boxes_look_for(
	struct hidden_boxes *boxes, const uint8_t key[static ENDPOINT_KEY_SIZE], uint64_t now_ms);
// Finds today's key of a relay in the records that were read last. Returns false if there is none.
bool hidden_boxes_find(const struct hidden_boxes *boxes,
	const uint8_t key[static ENDPOINT_KEY_SIZE], uint64_t now_ms, struct box_relay *out);

// A datagram from the network. False: it is for somebody else.
bool hidden_boxes_receive(struct hidden_boxes *boxes, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now_ms);
// Returns when it wants to be called again.
uint64_t hidden_boxes_tick(struct hidden_boxes *boxes, uint64_t now_ms);

// For the owner's eyes: names of the last box's relays, in order. Returns how many; 0: none.
unsigned hidden_boxes_path(
	const struct hidden_boxes *boxes, char names[static CELL_HOPS_MAX][64], bool *near);
// Why it has failed, as half a sentence.
const char *hidden_boxes_why(const struct hidden_boxes *boxes);
