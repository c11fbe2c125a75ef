// SPDX-License-Identifier: BSD-3-Clause
// Adapts a call's voice bit rate to the network. The phone (the object that runs all calls of one
// user) measures the network path, and chooses a quality level. The level sets the duration and
// size of the codec's packets. The application does this:
//
//   1. Enable adaptation with phone_set(phone, PHONE_SETTING_LEVELS, 1).
//   2. On each PHONE_LEVEL event, reconfigure the encoder with voice_sender_set_packet.
//   3. Optionally, call phone_quality to read the current level, loss and delay.
//
// The rules of phone.h for threads and callbacks apply. endpoint_phone(3) is the manual.
#pragma once

#include "endpoint/phone/phone.h"

#ifdef __cplusplus
extern "C" {
#endif

enum phone_setting {
	// Enables adaptive quality in calls that are answered from now on. With 1, the application
	// must encode as each PHONE_LEVEL event says, and decode packets of 20 to 120 ms. With the
	// default 0, packets last 20 ms, and the phone emits no PHONE_LEVEL.
	PHONE_SETTING_LEVELS = 1,
	// Limits the quality level in both directions. The value is 0 to PHONE_LEVEL_MAX, and the
	// default is PHONE_LEVEL_MAX.
	PHONE_SETTING_LEVEL_MAX,
	// With 1, calls that we make send their voice in QUIC datagrams. The default is 0. The
	// setting takes effect only if the applications at both ends have called phone_take
	// (phone_streams.h).
	PHONE_SETTING_QUIC,
	// With 1, the phone may reveal our IP address to the peer's relay if NAT traversal needs
	// that. With the default 0, a call that our own relay forwards keeps the address hidden
	// from the peer's relay. A direct path through symmetric NATs needs 1 at both ends.
	PHONE_SETTING_PROVE_ADDRESS,
};

enum { PHONE_LEVEL_MAX = 5 };

// Changes a setting. Returns 0, or -EINVAL for an unknown setting or value.
int phone_set(struct phone *phone, enum phone_setting setting, uint32_t value);

// The reason for the last change of quality.
enum phone_quality_why {
	PHONE_QUALITY_START,   // nothing has changed yet
	PHONE_QUALITY_NARROW,  // bandwidth has fallen: frames queue up, or too many are dropped
	PHONE_QUALITY_LOSS,    // frames are being lost, so each frame is now sent twice
	PHONE_QUALITY_NO_LOSS, // frames are no longer lost
	PHONE_QUALITY_WIDE,    // more bandwidth is available
	// The level is capped by our settings, by the peer's, or because a network is metered.
	PHONE_QUALITY_ASKED,
};

// The part of the path on which most frames are lost or queued.
enum phone_quality_where {
	PHONE_QUALITY_SOMEWHERE, // unknown, because the call is direct or its relay is too old
	// Not known yet, because the phone is still asking our relay. Another PHONE_LEVEL event
	// follows within a second.
	PHONE_QUALITY_PENDING,
	PHONE_QUALITY_UPLINK, // between us and our relay
	PHONE_QUALITY_THEIRS, // between our relay and the peer
};

struct phone_quality {
	uint8_t level;
	bool copies;    // each frame is sent twice
	uint8_t ms;     // duration of each voice packet
	uint16_t bytes; // size of each voice packet
	uint32_t rate;  // the voice's bit rate on the wire, in bits a second
	enum phone_quality_why why;
	uint32_t loss_percent; // share of our frames that were lost in the last second
	uint32_t queue_ms;     // queueing delay of our frames on the path to the peer
	bool adapts;           // the peer reports loss and delay, so the level can adapt
	// The members below are valid only for a relayed call. They are computed from packet
	// counters that the relay reports, so a dishonest relay can falsify them.
	enum phone_quality_where where; // the part of the path that made the level change
	// Share of our frames that were lost before or after our relay, whichever part lost more.
	uint32_t where_percent;
	// Share of the frames that were lost on the way to our relay (uplink), and on the way from
	// it (downlink).
	uint32_t uplink_percent, downlink_percent;
	uint32_t uplink_queue_ms, downlink_queue_ms;
};

// Reads a call's quality. Fills only the first `size` bytes of out, so that an application can pass
// the smaller struct of an older release. Returns 0; -ENOENT: no such call; -EINVAL: size is 0 or
// too large.
int phone_quality(const struct phone *phone, uint64_t call, struct phone_quality *out, size_t size);

#ifdef __cplusplus
}
#endif
