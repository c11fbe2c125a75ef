// SPDX-License-Identifier: BSD-3-Clause
// Finds the user's contacts on the local network, and carries the handshakes of voice calls to
// them. The module does no I/O, and one thread uses it. There are three messages:
//
// - SEEK: a multicast query for our contacts.
// - HERE: the answer from a listener, which is a device that waits to be found.
// - SETUP: a fragment of a call's handshake. Only contacts' fragments are accepted.
//
// A message identifies its sender by a tag: a short MAC that only one contact can verify. Messages
// have no timestamps, because an isolated network has no time server.
#pragma once

#include "endpoint/lan/lan_wire.h"
#include "lib/rate/token_bucket.h"

enum {
	// A listener delays each HERE by a random time, from LAN_ANSWER_LEAST_MS to
	// LAN_ANSWER_MOST_MS. The delay hides how long the listener took to check the SEEK.
	LAN_ANSWER_LEAST_MS = 10,
	LAN_ANSWER_MOST_MS = 60,
	LAN_ANSWERS_MAX = 128,
	LAN_HOST_BUCKETS = 256,
	// Rate limit for the datagrams from one host, per second.
	LAN_HOST_RATE = 20,
	// Burst size for LAN_HOST_RATE, in datagrams. Seeking 4,096 contacts takes 64 datagrams.
	LAN_HOST_BURST = 80,
};

struct lan_contact {
	uint8_t identity_key[ENDPOINT_KEY_SIZE];
	struct endpoint_peer peer;
	uint8_t pair_key[ENDPOINT_KEY_SIZE]; // MAC key that we share with this contact
};

// The two ends of a datagram on the local network: our address and the other device's.
struct lan_path {
	struct endpoint_transport local, remote;
};

struct lan_output {
	void *context;
	// Sends a datagram. If path->remote.family is 0, it goes to the link's multicast group.
	void (*send)(void *context, const struct lan_path *path, const uint8_t *data, size_t size);
	// Asks the application to bring lan.contacts up to date, before we look up a datagram's
	// sender there. Returns false to drop the datagram. Runs only if lan.listens is set.
	bool (*refresh)(void *context);
	// Reports a HERE, the answer to a SEEK. `contact` is NULL if its tag matches no contact.
	void (*found)(void *context, const struct lan_contact *contact, enum lan_role role,
		const struct lan_path *path);
	void (*setup)(void *context, const struct lan_contact *contact, const struct lan_path *path,
		const struct lan_message *message);
};

struct lan {
	// The caller sets the members from `output` to `contact_count` before it calls lan_begin.
	struct lan_output output;
	uint8_t identity_key[ENDPOINT_KEY_SIZE];
	enum lan_role role;
	bool listens;
	struct lan_contact *contacts;
	size_t contact_count;

	// A random SipHash key with two uses:
	// - It authenticates the nonce in each SEEK that we send. We can thus recognise that nonce
	//   in a HERE without storing it.
	// - It hashes a sender's IP address to choose one of the rate limiters in `hosts`.
	uint8_t secret[16];
	struct token_bucket hosts[LAN_HOST_BUCKETS], work;
	struct lan_answer {
		uint64_t due_ms;
		struct lan_path path;
		uint8_t bytes[LAN_HEADER + LAN_TAG_SIZE + LAN_NONCE_SIZE];
	} answers[LAN_ANSWERS_MAX];
	size_t answer_count;
	// Hashes of recent HERE messages, in a direct-mapped cache that detects duplicates.
	uint64_t heard[LAN_ANSWERS_MAX];
};

// Returns true if both ends of the path are on this host.
bool lan_path_is_local(const struct lan_path *path);

void lan_begin(struct lan *lan);
// Sends SEEK messages for all contacts on the link of the socket `local`.
void lan_seek(const struct lan *lan, const struct endpoint_transport *local);
// Sends `part`, a fragment of a call's handshake, to the contact with `identity_key`. Does nothing
// if there is no such contact. `size` is at most ENDPOINT_RAW_MAX. `phone_port` is our UDP port for
// the call, and is sent along.
void lan_setup(const struct lan *lan, const uint8_t *identity_key, const struct lan_path *path,
	uint16_t phone_port, const uint8_t *part, size_t size);
// Handles an untrusted datagram. multicast: it was sent to the multicast group. Call lan_tick
// afterwards.
//
// A listener also answers a stranger's SEEK, but with a random tag. An observer therefore cannot
// tell from the answer whether two devices are contacts.
void lan_receive(struct lan *lan, const struct lan_path *path, bool multicast, const uint8_t *data,
	size_t size, uint64_t now_ms);
// Sends the answers that are due. Returns the next deadline, or ENDPOINT_NEVER.
uint64_t lan_tick(struct lan *lan, uint64_t now_ms);
