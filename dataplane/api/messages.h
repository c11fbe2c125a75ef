// SPDX-License-Identifier: BSD-3-Clause
// The dataplane's only face to other programs: messages on <run>/dataplane.sock (SOCK_SEQPACKET).
//
// Framing. One datagram carries one or more messages back to back, at most API_DATAGRAM_MAX bytes;
// each message is a struct api_header and then `length` bytes of payload padded with zeros to a
// multiple of 4. Everything is little endian, fixed width; transport addresses are struct
// net_endpoint (address bytes in network order, port as a little-endian number). `reserved` of an
// own address that a client uses tells how it is connected: 0 by UDP, else `way` of api/front.h.
// A request has id != 0; its answer repeats id and type and carries in `length` the payload's size,
// or a negative errno and no payload. Events (punted packets, expiries) have id 0. A list is a
// stream of answers with one id, ended by one of length 0. The first request must be API_HELLO;
// anything else before it, an unknown type, or a payload of the wrong size closes the connection.
// Requests on one connection are executed, and answered, in order per worker.
//
// A message keeps its size and meaning, because an update runs the daemons of two releases side by
// side. The dataplane refuses a hello of another version than API_VERSION with -EPROTONOSUPPORT.
// No message tells a client's address but the punted packet itself and what the control plane
// installs; none can be asked for.
#pragma once

#include "dataplane/api/bandwidth_messages.h"
#include "dataplane/api/circuit_messages.h"
#include "dataplane/api/guard_messages.h"
#include "dataplane/api/lease_messages.h"
#include "dataplane/api/reading_messages.h"
#include "dataplane/api/routing_messages.h"
#include "dataplane/api/settings_messages.h"
#include "dataplane/api/site_messages.h"
#include "dataplane/api/trunk_messages.h"
#include "dataplane/api/turn_messages.h"
#include "dataplane/api/watch_messages.h"

#include <assert.h>
#include <stdint.h>

enum {
	API_VERSION = 12,
	API_DATAGRAM_MAX = 65536,
	API_PAYLOAD_MAX = 16384,
};

enum api_type : uint32_t {
	API_HELLO = 1,
	// installs; control role only
	API_ALLOCATION_INSTALL = 16,
	API_ALLOCATION_REFRESH,
	API_ALLOCATION_REMOVE,
	API_PERMISSIONS_INSTALL,
	API_CHANNEL_BIND,
	API_PACKET_SEND, // not answered
	API_SNAPSHOT,    // stream of api_snapshot_item
	API_DRAIN,
	API_WATCH = 28, // struct api_watch; answer: struct api_watch_reading
	// routing, mirrored from the kernel; control role only
	API_LINK_SET = 32,
	API_LINK_DELETE,
	API_ROUTE_SET,
	API_ROUTE_DELETE,
	API_NEIGHBOUR_SET,
	API_NEIGHBOUR_DELETE,
	API_ROUTING_SYNCED, // no payload: all of the kernel's state has been sent; what was not
			    // sent since hello is forgotten
	// reading; any role
	API_COUNTERS = 48, // stream of api_counter
	API_PORTS,         // stream of api_port
	API_WORKERS,       // stream of api_worker
	API_GAUGES,        // one api_gauges
	API_PORT_DETAILS,  // stream of api_port_detail
	// events, id 0, to the control role only
	API_PUNT = 64,
	API_EXPIRED,
	API_NEIGHBOUR_WANTED,
	API_RESYNC, // events were lost, or ports have changed: ask for a snapshot, homes and ports
	// configuration; control role only
	API_SETTINGS = 96,  // answered once all workers go by it
	API_CONFIG_KEYS,    // stream of api_config_key
	API_EXTERNAL_SET,   // struct api_external[API_EXTERNAL_MAX]: replaces all; answered as
			    // SETTINGS
	API_PEER_LIST,      // struct api_peer_list
	API_PEER_REVIEW,    // struct api_peer_review
	API_BANDWIDTH_SET,  // struct api_bandwidth
	API_TENANT_SET,     // struct api_tenant
	API_TENANTS,        // stream of api_tenant
			    // reading; any role
	API_STEERING = 104, // stream of api_steering
	API_OPEN_FILES,     // one api_open_files
	// the guard
	API_GUARD_SET = 80,   // struct api_guard_rule; control role only
	API_GUARD_REMOVE,     // struct net_prefix; control role only
	API_GUARD_LIMITS_SET, // struct api_guard_limits; control role only
	API_GUARD_RULES = 84, // stream of api_guard_rule; any role
	API_GUARD_LIMITS,     // one api_guard_limits; any role
	// the native protocol; control role only
	API_LEASE_SET = 112,   // struct api_lease
	API_LEASE_REMOVE,      // struct api_lease
	API_HANDLES_INSTALL,   // struct api_handles_install; answer: struct api_handles_installed
	API_NATIVE_DELIVER,    // struct api_native_deliver; answer: struct api_native_delivered
	API_NATIVE_SETTINGS,   // struct api_native_settings
	API_ROOM_SEAT = 118,   // struct api_room_seat; answer: struct api_room_entered
	API_NATIVE_PUNT = 128, // event
	// trunks, links to other relays; control role only
	API_MESH_SETTINGS = 144, // struct api_mesh_settings
	API_TRUNK_HELLO,         // struct api_trunk_hello
	API_TRUNK_SET,           // struct api_trunk_set; answer: struct api_trunk_name
	API_TRUNK_MOVE,          // struct api_trunk_move
	API_TRUNK_END,           // struct api_trunk_name
	API_TRUNKS,              // stream of api_trunk
	API_RELAY_SET,           // struct api_relay_set
	API_TRUNK_SEND,          // struct api_trunk_send
	API_HANDLES_JOIN,        // struct api_handles_join
	// onion circuits; control role only
	API_CIRCUIT_SETTINGS, // struct api_circuit_settings
	API_CIRCUIT_SET,      // struct api_circuit_set; answer: struct api_circuit_made
	API_CIRCUIT_END,      // struct api_circuit_name
	API_TRUNK_PUNT = 160, // event: struct api_trunk_punt
	API_CIRCUIT_ENDED,    // event: struct api_circuit_name
	API_CIRCUITS = 168,   // one api_circuits; any role
	// relay-front; control role only
	API_FRONT_SERVE = 192, // struct api_front_serve
	// relay-services; control role only
	API_BANDWIDTH_CHARGE = 208, // struct api_bandwidth_bytes, and so is the answer
	// configuration; control role only
	API_STUN_SET = 224, // struct api_stun; answered as API_SETTINGS
	// a site; control role only
	API_SITE_SET = 272, // struct api_site; answered as API_SETTINGS
};

struct api_header {
	uint32_t id;
	uint32_t type;
	int32_t length; // of the payload without padding, or a negative errno
};
static_assert(sizeof(struct api_header) == 12, "wire");

static inline uint32_t api_padded(uint32_t length)
{
	return (length + 3u) & ~3u;
}

enum api_role : uint32_t {
	API_ROLE_CONTROL =
		1, // one connection at a time; a second gets -EBUSY while the first lives
	API_ROLE_OBSERVER = 2,
};

struct api_hello {
	uint32_t version; // API_VERSION
	uint32_t role;
};
static_assert(sizeof(struct api_hello) == 8, "wire");

struct api_hello_answer {
	uint32_t version; // API_VERSION
	uint32_t workers;
	uint32_t ports;
	uint32_t allocations_max; // per worker
	uint64_t instance; // random per start: after a change, only the ledger's mappings remain
	uint64_t uptime_ms;
	uint8_t tag_key[16];    // SipHash key for quota tags; zero for observers
	uint32_t draining;      // 0 or 1
	uint32_t drain_left_ms; // UINT32_MAX: no deadline
	char program_version[12];
	uint32_t commit;    // lib/host/program_version.h
	uint8_t secret[32]; // as old as the ledger; for what the control plane seals and must be
			    // able to open after a restart of its own; zero for observers
};
static_assert(sizeof(struct api_hello_answer) == 104, "wire");
