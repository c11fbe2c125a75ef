// SPDX-License-Identifier: BSD-3-Clause
// The messages of messages.h about trunks: encrypted links between relays (lib/wire/trunk.h).
//
// The control plane does the handshakes and installs keys; everything after that is the
// dataplane's, also while no control plane runs: numbers, replay windows, PING and PONG, a far
// relay whose address changes, the end of keys and of silent trunks. No message gives back a key or
// an address. A dataplane that does not serve trunks answers all of them with -EOPNOTSUPP.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum {
	API_MESH_SERVED = 1, // without it, first byte 8 is dropped as unknown
};

// Sent with every connection and at each change, if the configuration has relays to talk to;
// answered once all workers go by it. Trunks go on.
struct api_mesh_settings {
	uint8_t relay_id[16]; // ours
	uint64_t trunk_bytes; // per second and worker, of data that one trunk brings; not 0
	// Per second and worker, of transit to one relay that API_RELAY_SET has named; all others
	// share half of that. 0: nothing is passed on.
	uint64_t transit_bytes;
	uint32_t flags;  // API_MESH_*
	uint32_t trunks; // room for so many, to 16,384; 0: 1,024. The first message decides
};
static_assert(sizeof(struct api_mesh_settings) == 40, "wire");

// Sent to begin a handshake, and again while no COOKIE has come. A HELLO with a cookie of ours for
// `remote` goes out. 0; -EINVAL server address not ours, remote of another family or one of our
// own; -EAGAIN.
struct api_trunk_hello {
	struct net_endpoint server; // listen address and port to send from
	struct net_endpoint remote;
	uint8_t relay_id[16]; // of the relay meant
	uint8_t session[8];
	uint8_t versions[2]; // lowest, highest
	uint8_t reserved[6];
};
static_assert(sizeof(struct api_trunk_hello) == 80, "wire");

enum { API_TRUNK_NEW = 0xFFFFFFFF }; // no slot

// A trunk, as its answer to API_TRUNK_SET named it. A slot that is used again has another
// generation. API_TRUNK_END, sent when a trunk is no longer wanted, wipes its keys; 0, also when it
// has ended already, and no API_TRUNK_ENDED follows.
struct api_trunk_name {
	uint32_t slot;
	uint16_t generation; // never 0
	uint16_t reserved;
};
static_assert(sizeof(struct api_trunk_name) == 8, "wire");

enum {
	// For who began the handshake: nothing is sent under the send key before a frame under the
	// receive key has come (API_TRUNK_UP). Until then a renewed trunk sends under the key
	// before.
	API_TRUNK_WAIT = 1,
	// Configured: trunk_bytes does not hold for it.
	API_TRUNK_PEER = 2,
	// All sequence spaces leave from the listen port, because a NAT is in the way. Without it,
	// sequence spaces above 0 leave from the ports for STUN.
	API_TRUNK_ONE_PORT = 4,
	// Only told by API_TRUNKS: it goes by way of another trunk.
	API_TRUNK_CARRIED = 8,
	// This relay has dialled. The dataplane keeps it for API_TRUNKS, so that a new control
	// plane knows which trunks are its own to end.
	API_TRUNK_OURS = 16,
};

// Sent when a handshake has given keys: by who began it after message 2, by the other after message
// 3. slot API_TRUNK_NEW: a new trunk; otherwise new keys for that one, which take the place of its
// keys, while the old receive key works for 30 s more. One relay has one trunk: a new one for the
// id of a live one is -EEXIST. 0 and the name; -ENOENT the named one has ended; -EEXIST also for a
// receive_index that is taken; -EALREADY keys that a trunk has had and that are no longer its last;
// -ENOSPC; -EINVAL as API_TRUNK_HELLO, or a bad field. The same keys again change nothing and are
// 0: numbers never begin anew.
//
// A far relay that only another relay reaches: remote is a place in the trunk to that one
// (NET_TRUNK, struct api_trunk_place without a far handle, port 0). Frames then go inside that
// trunk's, as TRANSIT, and have 52 bytes less room. -ENOENT that trunk has ended, or has no way of
// its own. `server` is where other places of the far relay are tried from, by the `remote` of
// API_TRUNK_SEND. A frame that comes straight from the far relay moves the trunk, once a PING there
// was answered.
struct api_trunk_set {
	uint32_t slot;
	uint16_t generation;      // of a live one; else 0
	uint16_t sequence_spaces; // from the far relay's terms: it takes frames of those below;
				  // 1 to 16
	uint8_t relay_id[16];
	uint64_t instance; // of the far relay's terms
	struct net_endpoint remote;
	struct net_endpoint server; // listen address and port to send from
	uint32_t receive_index;     // random, not 0: of our terms
	uint32_t send_index;        // of the far relay's
	uint8_t receive_key[32];    // AES-256
	uint8_t send_key[32];
	uint32_t lifetime_ms; // of both keys; at most an hour
	uint16_t room;        // bytes inside a frame: 1,232 or 1,200
	uint16_t flags;       // API_TRUNK_WAIT, _PEER, _ONE_PORT, _OURS
};
static_assert(sizeof(struct api_trunk_set) == 160, "wire");

// Sent when a better way to the far relay was found; a NAT's new port the dataplane finds itself.
// 0; -ENOENT; -EINVAL as above.
struct api_trunk_move {
	struct api_trunk_name trunk;
	struct net_endpoint server;
	struct net_endpoint remote;
};
static_assert(sizeof(struct api_trunk_move) == 56, "wire");

// API_TRUNKS is asked by a new control plane, which renews keys whose age it finds here; before a
// trunk is ended that may be of no more use; and for what an operator is shown.
struct api_trunk {
	uint32_t slot;
	uint16_t generation;
	uint16_t sequence_spaces;
	uint8_t relay_id[16];
	uint64_t instance;
	uint32_t age_ms;  // of the keys that are used
	uint32_t left_ms; // of them
	uint16_t flags;   // as set; API_TRUNK_WAIT: no frame has come yet
	uint16_t room;
	uint32_t round_trip_us; // of the last PING; 0: none was answered yet
	uint32_t pings, lost;   // sent in all, and without an answer
	uint32_t silent_ms;     // since the last frame
	// 1 + ms since there was a call through it, or data of clients or other relays; UINT32_MAX:
	// there never was.
	uint32_t idle;
	uint64_t up_ms; // since the trunk was made
	uint64_t sent_packets, sent_bytes, received_packets, received_bytes; // inside frames
};
static_assert(sizeof(struct api_trunk) == 104, "wire");

// By which trunk transit for a relay is passed on. One that has a trunk to us is reached without
// this message, and gets a budget of its own by it. 0; -ENOENT; -ENOSPC; -EINVAL hops. It ends with
// the trunk.
struct api_relay_set {
	uint8_t relay_id[16];
	uint32_t slot; // API_TRUNK_NEW: no longer
	uint16_t generation;
	uint16_t hops; // 1: the trunk leads to it; 2: there is one relay between
};
static_assert(sizeof(struct api_relay_set) == 24, "wire");

// Sent for each control message to the far relay, and for data by address that was held for it. The
// message (lib/wire/trunk.h, or data as it stands inside a frame) follows. 0: it was sent; -ENOENT
// no such trunk; -EAGAIN no frame of the far relay has come yet, or too much at once; -EMSGSIZE no
// room; -EINVAL.
struct api_trunk_send {
	uint32_t slot;
	uint16_t generation;
	uint16_t length;
	struct net_endpoint remote; // NET_UNSPECIFIED: where the trunk leads
};
static_assert(sizeof(struct api_trunk_send) == 32, "wire");

// A call to a client of another relay. API_HANDLES_INSTALL makes its pair as any other, but for the
// end that lies in a trunk: `client` has family NET_TRUNK, a place like this for its 16 address
// bytes, and port 0; `server` and `key` are zeros. One end at most is such an end (-EINVAL).
// -ENOENT the trunk has ended; -EOPNOTSUPP trunks are not served. The same open id again gives the
// same handles if the client's key and the trunk are the same. A far handle that was not known is
// then taken as by API_HANDLES_JOIN.
//
// The far relay has a pair of the same kind for the call. Data of its client comes under our handle
// of the end in the trunk. Data of ours leaves under its handle of the end in the trunk, which is
// the far handle here. Until that is known, data of ours is dropped and counted; data from the far
// relay flows at once.
//
// The pair ends with the trunk, or when the far relay comes back with another `instance`: the
// client gets CLOSED 3. New keys and another place of the far relay change nothing.
enum { NET_TRUNK = 8 }; // beside enum net_family, in the messages that say so
struct api_trunk_place {
	uint32_t slot;
	uint16_t generation;
	uint16_t zero;
	uint8_t far_handle[8]; // as on the wire (native_handle_write); zeros: not known yet
};
static_assert(sizeof(struct api_trunk_place) == 16, "an address's bytes");

// Tells the far handle of a pair that was installed without it. 0, also when it is known already;
// -ENOENT there is no such pair in that trunk any more, and the far relay is told so by CLOSED;
// -EALREADY it has another one; -EINVAL a handle that is none; -EOPNOTSUPP as above.
// The same for a circuit (circuit_messages.h): `handle` is its `next`, which then leads into that
// trunk, to the far relay's part of the circuit.
struct api_handles_join {
	uint8_t handle[8];     // ours, of the end in the trunk; as on the wire
	uint8_t far_handle[8]; // as on the wire
	uint32_t slot;         // of the trunk
	uint16_t generation;
	uint16_t reserved;
};
static_assert(sizeof(struct api_handles_join) == 24, "wire");

enum api_trunk_punt_kind : uint16_t {
	// A COOKIE or PART with a good cookie of ours, of who is at `remote`. `cookie` is a fresh
	// one for it, to be put into the answer. No slot.
	API_TRUNK_HANDSHAKE = 1,
	// Data by address that a client at `remote` sends to the relay of its header, to which
	// there is no trunk: as the client has sent it. No slot.
	API_TRUNK_WANTED,
	// A control message or a box from inside a trunk. The dataplane keeps PING and PONG for
	// itself, and
	// what is about pairs of handles: KEEPALIVE, CLOSE and CLOSED, whose handle is the
	// receiver's, and whose cookie and proof are zeros.
	API_TRUNK_CONTROL,
	// No message: the first frame under new keys has come. Message 3 need not be repeated, and
	// what was held can go.
	API_TRUNK_UP,
	// No message: the trunk has ended, because five PINGs had no answer or its keys are too
	// old.
	API_TRUNK_ENDED,
	// A TRANSIT that the trunk has brought, from its first byte on: for us, with a datagram of
	// a
	// handshake in it; or for a relay that is not known. An answer goes back by API_TRUNK_SEND,
	// as TRANSIT, into the same trunk.
	API_TRUNK_TRANSIT,
	// No message: calls go through the trunk, which goes by way of another relay, and nothing
	// has come for two seconds. It may have to go by way of a third one.
	API_TRUNK_SILENT,
};

// What the control plane decides about, and what it has to know. message follows. Unknown kinds are
// to be skipped.
struct api_trunk_punt {
	uint32_t slot;
	uint16_t generation;
	uint16_t length;
	struct net_endpoint remote; // of packets: the source
	struct net_endpoint server; // and where they came to
	uint8_t cookie[12];
	enum api_trunk_punt_kind kind;
	uint16_t worker;
};
static_assert(sizeof(struct api_trunk_punt) == 72, "wire");
