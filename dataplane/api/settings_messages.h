// SPDX-License-Identifier: BSD-3-Clause
// The messages of messages.h about settings that change while the dataplane runs.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum config_idle : uint16_t;
enum peer_list : uint32_t;

enum { API_EXTERNAL_MAX = 16 };

struct api_drain {
	uint32_t on;          // 1: refuse new allocations; 0: serve again
	uint32_t deadline_ms; // when live ones are ended and wiped; UINT32_MAX: never; 0: now
};
static_assert(sizeof(struct api_drain) == 8, "wire");

// What of the configuration may change while the dataplane runs. The control plane sends it with
// every connection and when its configuration changes, so that both agree whichever was started
// last. Live mappings are not touched: relayed ports outside of a new range are served as long as
// an allocation has one, and so are channel numbers above a new channel_last. -EINVAL: a range that
// is none or holds a port we listen on; -EADDRINUSE: allocations on an earlier range live still,
// and no range that holds both earlier ones keeps clear of our ports.
struct api_settings {
	uint16_t relay_first, relay_last; // inclusive
	uint16_t channel_last;            // highest channel number clients may bind
	enum config_idle idle;
};
static_assert(sizeof(struct api_settings) == 8, "wire");

// Which Binding requests the workers drop. Those from a listen address are always answered, because
// the relay's own probes send them.
struct api_stun {
	uint16_t off_by_udp, off_by_front; // 0 or 1
};
static_assert(sizeof(struct api_stun) == 4, "wire");

// Behind 1:1 NAT the world sees a listen address as another one of the same family. Workers put it
// into what they tell clients, and take peers that are named by it for the listen address.
struct api_external {
	struct net_address listen; // NET_UNSPECIFIED: no more. -EINVAL: we do not listen on it
	struct net_address external;
};
static_assert(sizeof(struct api_external) == 40, "wire");

// A piece of a merged list of lib/net/peer_lists.h, for the next API_PEER_REVIEW. -EINVAL: there is
// no such list, or the piece ends behind PEER_LIST_MAX.
enum { API_PEER_RANGES = 16 };
struct api_peer_list {
	enum peer_list list;
	uint32_t first; // place of ranges[0] in the list
	struct net_range ranges[API_PEER_RANGES];
};
static_assert(sizeof(struct api_peer_list) == 648, "wire");

// Ends the permissions and channels that the lists forbid. The answer comes when the workers begin
// with that. A later review replaces one that is under way. -EINVAL: a list is too long.
struct api_peer_review {
	uint32_t count[3]; // ranges of each list
	uint32_t turn_off; // not 0: all allocations end
};
static_assert(sizeof(struct api_peer_review) == 16, "wire");

// Whether relay-front may connect to <run>/rings.sock (api/front.h), and as which user. Off ends
// its connection, and with it what its clients have. -errno: the socket cannot be made.
struct api_front_serve {
	uint32_t on; // 0 or 1
	uint32_t uid;
};
static_assert(sizeof(struct api_front_serve) == 8, "wire");

// A key of the configuration: a keyed hash (under tag_key) of the value that the dataplane was
// started with, lib/config/difference.h. Of credentials it tells nothing: they were wiped. Text is
// terminated.
struct api_config_key {
	char section[16];
	char name[24];
	uint8_t digest[16];
};
static_assert(sizeof(struct api_config_key) == 56, "wire");
