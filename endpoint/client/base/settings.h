// SPDX-License-Identifier: BSD-3-Clause
// The settings of br_set. Each operation copies them when it starts.
#pragma once

#include "endpoint/messages/message_id.h"
#include "endpoint/contact.h"

// Strings belong to the client, and stay until it is closed. Zeros are the defaults, except for the
// members that say so.
struct settings {
	const char *identity; // the path for presence.h
	const char *tokens, *directory, *media_type;
	uint8_t message_id[MESSAGE_ID_SIZE]; // of the next message; zeros: a random one
	struct endpoint_contact_relay relay; // overrides the stored relays
	struct endpoint_contact_relay stun;  // additional STUN servers for calls
	uint64_t app;                        // tag of the application id
	uint64_t limit;                      // bytes of an incoming file; default UINT64_MAX
	unsigned relay_after_ms;             // default UINT32_MAX
	unsigned epoch_seconds, timeout_s, duration_s, probe_rate, wait_s;
	unsigned cover_interval_ms; // default 1000
	bool cover_always, cover_call;
	bool no_lan;
	bool inbox, introduce, on_demand;
	bool cancel_echo;
	bool ask, once, known_only, post_quantum, verbose;
	bool direct_strangers, relay_only, no_port_mapping, no_search, prove_address, quic;
};

extern const struct settings settings_default;

// Sets a relay's addresses from a space-separated list. Returns false if the list is invalid.
[[nodiscard]] bool settings_parse_addresses(const char *list, struct endpoint_contact_relay *relay);
