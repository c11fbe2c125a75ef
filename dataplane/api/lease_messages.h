// SPDX-License-Identifier: BSD-3-Clause
// The messages of messages.h about the native protocol: leases, handles and rooms.
//
// Leases and handles are written by main and read by all workers; nobody but the dataplane keeps
// them, so a restarted control plane needs no snapshot. No message gives back what was installed.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum native_admission : uint8_t;

// SET makes, renews or moves the lease of (address, device). issued: of the cookie that the message
// showed, as API_NATIVE_PUNT told. 0; -ESTALE: an equal one on another transport address, or an
// older one, than of the last change of this device; -EMLINK the address has 8 other devices;
// -ENOSPC full; -EAGAIN above the rate of new leases; -EINVAL server address not ours, client at
// one of our own; -ESHUTDOWN draining (renewals and moves go on). An equal one on the same
// transport address changes nothing and is 0. REMOVE: 0, also when there is none; an equal one
// removes as well; -ESTALE as above. After it no cookie up to `issued` makes the lease again; where
// there is nothing that this could be remembered in, -ENOSPC and -EAGAIN as above.
struct api_lease {
	uint8_t address[32];
	uint8_t device[8];
	struct net_endpoint client;
	struct net_endpoint server; // listen address and port the client uses
	uint32_t lifetime_ms;
	uint32_t issued;
};
static_assert(sizeof(struct api_lease) == 96, "wire");

// One end of a pair of handles. key: the path key. The client of one end may be at another
// relay: struct api_trunk_place.
struct api_handle_end {
	struct net_endpoint client;
	struct net_endpoint server;
	uint8_t key[16];
};
static_assert(sizeof(struct api_handle_end) == 64, "wire");

// [0] caller, [1] callee. 0 and the handles. The open id of a live pair with the same two path
// keys: the same handles again, wherever its clients are by now; with others, or of a pair that was
// closed less than 30 s ago: -EEXIST. -ENOSPC; -EINVAL as above, or no lifetime; -ESHUTDOWN
// draining.
struct api_handles_install {
	uint8_t open_id[16];
	struct api_handle_end end[2];
	uint32_t lifetime_ms; // without a keepalive
	uint32_t reserved;
};
static_assert(sizeof(struct api_handles_install) == 152, "wire");

// As struct native_handle.
struct api_handles_installed {
	uint16_t generation[2];
	uint32_t index[2];
	uint32_t again; // 1: they were there
};
static_assert(sizeof(struct api_handles_installed) == 16, "wire");

// Seats a member in the room that has one of the keys, or in a new one. The same open id and path
// key get the same seat. -EUSERS: the room is full; -EDQUOT: no room may begin; others as for
// struct api_handles_install.
struct api_room_enter {
	uint8_t open_id[16];
	uint8_t key[2][32];
	struct api_handle_end member;
	uint32_t lifetime_ms;
	uint16_t rooms_max;
	uint16_t again; // 1: -ESTALE unless the open id has a seat
};
static_assert(sizeof(struct api_room_enter) == 152, "wire");

// The request, with a limit. -ETOOMANYREFS: the holder has seats_max seats, in all rooms together.
struct api_room_seat {
	struct api_room_enter enter;
	uint8_t holder[32]; // the lease's address, or a guest's circuit
	uint32_t seats_max; // 0: the seat counts for no holder
	uint32_t reserved;
};
static_assert(sizeof(struct api_room_seat) == 192, "wire");

struct api_room_entered {
	uint32_t index;
	uint16_t generation;
	uint8_t seat;
	uint8_t again; // 1: the member had it already
};
static_assert(sizeof(struct api_room_entered) == 8, "wire");

// A datagram of ours to all devices of an address. payload follows. Answer: to how many; -ENOENT
// none; -EAGAIN it would be more than address_bytes of struct api_native_settings allows.
struct api_native_deliver {
	uint8_t address[32];
	uint16_t worker; // that sends it
	uint16_t length;
	uint32_t reserved;
};
static_assert(sizeof(struct api_native_deliver) == 40, "wire");

struct api_native_delivered {
	uint32_t devices;
	uint32_t reserved;
};
static_assert(sizeof(struct api_native_delivered) == 8, "wire");

enum {
	API_NATIVE_SERVED = 1,       // without it, first bytes 4 to 6 are dropped
	API_NATIVE_TELL_UNKNOWN = 2, // punt data for addresses without a lease
};

// What workers tell clients in CHALLENGE, and budgets. Sent with every connection and at each
// change; answered once all workers go by it.
struct api_native_settings {
	uint32_t epoch, epoch_seconds;
	uint32_t sender_bytes;  // per second and worker, of data by address from one source
	uint32_t address_bytes; // per second and worker, of data and invitations for one address
	uint32_t new_leases;    // per second
	uint8_t difficulty;     // zero bits
	enum native_admission admission;
	uint16_t flags; // API_NATIVE_*
};
static_assert(sizeof(struct api_native_settings) == 24, "wire");

// HERE: the source is a device of the address (of OPEN's caller, of ACCEPT's callee, of REGISTER).
enum {
	API_NATIVE_PUNT_KNOWN = 1, // REGISTER: the device has a lease of the address
	API_NATIVE_PUNT_HERE = 2,
	API_NATIVE_PUNT_UNKNOWN = 4, // data for an address without a lease
};

// A native message with a good cookie: REGISTER, OPEN, OPEN_AT, ACCEPT, LIST, REACH, RECORDS, a
// box, or data for an address without a lease. payload follows.
struct api_native_punt {
	struct net_endpoint source;
	struct net_endpoint destination;
	uint8_t cookie[12];    // a fresh one for the source
	uint32_t issued;       // of the cookie that was shown
	uint32_t remaining_ms; // of the lease of API_NATIVE_PUNT_KNOWN
	uint16_t flags;        // API_NATIVE_PUNT_*
	uint16_t worker;       // that received it
	uint16_t port;
	uint16_t length;
	uint32_t reserved;
};
static_assert(sizeof(struct api_native_punt) == 80, "wire");
