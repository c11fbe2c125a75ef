// SPDX-License-Identifier: BSD-3-Clause
// Calls over a raw port: allocations with channels, set up through the relay's real control plane
// by authenticated STUN messages, many clients at once, each with one request under way.
//
// Client i has an address in a /24 of its own, and so has its peer (which has a port per channel),
// so addresses in frames lead back to the call. IPv4.
#pragma once

#include "perf/generator/flow_frames.h"
#include "perf/generator/turn_frames.h"

enum {
	TURN_CALLS_CHANNELS_MAX = 64, // per allocation; the relay rations further ones
	TURN_CALLS_PREFIXES = 16384,
	TURN_CALLS_MAX = 4 * TURN_CALLS_PREFIXES,
	TURN_CALLS_PEER_PORT = 5000,
	TURN_CALLS_CHANNEL = 0x4000,
};

struct turn_call {
	struct net_endpoint relayed;
	uint8_t nonce[TURN_NONCE_MAX];
	uint8_t nonce_length;
	uint8_t step, tries, challenges; // of the request under way
	uint16_t bound;                  // channels
	uint32_t attempt;
	uint64_t due; // ns
};

struct turn_calls_port {
	void *context;
	void (*send)(void *context, unsigned call, const uint8_t *frame, uint16_t length);
	// Passes the frames that have arrived to turn_calls_take(). Returns their number.
	unsigned (*receive)(void *context);
};

struct turn_calls {
	struct turn_calls_port port;
	struct flow_path path;
	struct net_endpoint server;
	const char *user, *password;
	unsigned count, channels;
	struct turn_call *calls;
	char realm[128];
	struct turn_credentials login;
	uint64_t requests, sent_again, stray;
	struct setting_up *setting_up; // during turn_calls_open()
};

// Sets up `count` calls of `channels` channels; members from port to channels are the caller's. 0,
// or -errno with why in `error`.
int turn_calls_open(struct turn_calls *calls, char *error, size_t error_size);
void turn_calls_take(struct turn_calls *calls, const uint8_t *frame, size_t length);
void turn_calls_close(struct turn_calls *calls);

struct net_endpoint turn_calls_client(unsigned call);
struct net_endpoint turn_calls_peer(unsigned call, unsigned channel);
// The client with that address, or -1.
int turn_calls_find_client(const struct turn_calls *calls, const struct net_endpoint *client);
int turn_calls_find_peer(
	const struct turn_calls *calls, const struct net_endpoint *peer, unsigned *channel);
