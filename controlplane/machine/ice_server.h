// SPDX-License-Identifier: BSD-3-Clause
// What a WebRTC client needs to use this relay: a time-limited credential
// (draft-uberti-behave-turn-rest) and the relay's URLs. `relayctl credential` and the control plane
// both make them here. Any thread.
#pragma once

#include "lib/config/config.h"

#include <jansson.h>

constexpr size_t ICE_USER_MAX = 128; // bytes
constexpr size_t ICE_URL_SIZE = CONFIG_HOST_SIZE + 32;
#define ICE_USER_EXPECTED                                                                          \
	"the name is not usable; expected at most 128 bytes of UTF-8, without control characters"

struct ice_credential {
	char name[ICE_USER_MAX + 24]; // "EXPIRY:USER", or "EXPIRY" without a user
	char password[29];
	uint64_t expiry_s; // UNIX time
};

// Makes a credential for a user, who may be "". Returns false if the user's name is not usable. The
// caller wipes *out.
[[nodiscard]] bool ice_credential_make(
	const char *secret, const char *user, uint64_t expiry_s, struct ice_credential *out);

// Returns what clients on the Internet are told of a listen address.
const struct net_address *ice_server_address(const struct config *config, unsigned listen);
// Returns the port for clients without TLS.
uint16_t ice_server_plain_port(const struct config *config);
// Returns a new array of the relay's TURN URLs. It reads the first certificate's file.
[[nodiscard]] json_t *ice_server_urls(const struct config *config);
// Returns a new RTCIceServer, or nullptr without memory. It takes over the reference to `urls`.
[[nodiscard]] json_t *ice_server_make(json_t *urls, const struct ice_credential *credential);
