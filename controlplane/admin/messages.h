// SPDX-License-Identifier: BSD-3-Clause
// Messages on <run>/control.sock (SOCK_SEQPACKET), between relayctl and relay-controlplane.
//
// Framing and rules are those of dataplane/api/messages.h: struct api_header, payload padded to a
// multiple of 4, little endian, an answer repeats id and type and carries the payload's size or a
// negative errno, a list is a stream of answers ended by one of length 0. One difference: a
// datagram to the control plane holds exactly one request, and the next one is looked at when the
// last has been answered. The first request must be ADMIN_HELLO with the right version; anything
// else before it, an unknown type, or a payload of the wrong size is answered with -EPROTO and
// closes the connection. No message names a client or a peer; the addresses in struct admin_status
// and the prefixes in rules are those that the operator wrote into the configuration or set.
#pragma once

#include "dataplane/api/messages.h"

#include <assert.h>
#include <stdint.h>

enum {
	ADMIN_VERSION = 1,
	ADMIN_REQUEST_MAX = 2080, // bytes of a whole request datagram
	ADMIN_LISTEN_MAX = 16,
	ADMIN_NO_DEADLINE = 0xFFFFFFFF,
	// A kind of struct api_counter beside enum api_counter_kind: counts of the TURN core, not
	// of a worker.
	ADMIN_COUNTER_TURN = 64,
	ADMIN_COUNTER_REGISTRATION = 65, // of the registration core
	ADMIN_COUNTER_TOKENS = 66,       // of controlplane/tokens
	ADMIN_COUNTER_SERVICE = 67,      // of any other service; its name begins with the service's
	ADMIN_TOKEN_BATCH_MAX = 64,      // tokens of one request
	ADMIN_TOKEN_ELEMENT_SIZE = 32,
	ADMIN_TOKEN_PROOF_SIZE = 64,
};

enum admin_type {
	ADMIN_HELLO = 1,
	// anybody the socket's mode lets in
	ADMIN_STATUS = 16, // one struct admin_status
	ADMIN_VERSIONS,    // one struct admin_versions
	ADMIN_STATS,       // stream of struct api_counter
	ADMIN_PORTS,       // stream of struct api_port
	ADMIN_WORKERS,     // stream of struct api_worker
	ADMIN_WARNINGS,    // stream of struct admin_warning
	// stream of struct api_port_detail; -EOPNOTSUPP: the dataplane is of the last release
	ADMIN_PORT_DETAILS,
	// uid 0, or the control plane's own; -EPERM for others
	ADMIN_DRAIN = 32,   // struct admin_drain; empty answer
	ADMIN_UNDRAIN,      // empty answer
	ADMIN_RELOAD,       // stream of struct admin_change
	ADMIN_RELOAD_CHECK, // the same, and nothing changes
	// the guard
	ADMIN_GUARD_RULES = 48, // stream of struct api_guard_rule; for anybody
	ADMIN_GUARD_LIMITS,     // one struct api_guard_limits; for anybody
	ADMIN_GUARD_SET = 52,   // struct api_guard_rule, its origin is not looked at; empty answer;
				// privileged as above
	ADMIN_GUARD_REMOVE,     // struct net_prefix; empty answer; privileged
	// tokens; all privileged; -EOPNOTSUPP: the configuration uses none, so there is no store
	ADMIN_TOKEN_KEYS = 64, // stream of struct admin_token_key, the oldest first
	ADMIN_TOKEN_ROTATE,    // one struct admin_token_key, the one that issues from now on
	ADMIN_TOKEN_RETIRE,    // struct admin_token_retire; empty answer
	ADMIN_TOKEN_ISSUE,     // struct admin_token_request; one struct admin_token_answer
	// what services have without messages of their own; for anybody
	ADMIN_SERVICE_LINES = 80, // stream of struct admin_line, for the status
	ADMIN_SERVICE_VERBS,      // stream of struct admin_line: the verbs that there are, and what
				  // each does
	ADMIN_SERVICE_RUN, // struct admin_words; stream of struct admin_line. -ENOENT: there is no
			   // such verb; -EPERM: it is for privileged users; others are the verb's
	ADMIN_SERVICE_TABLE, // struct admin_words; stream of struct admin_table_part; errors as RUN
	// what drain --wait reads
	ADMIN_MESH = 97, // one struct admin_mesh; for anybody
	ADMIN_CIRCUITS,  // one struct admin_circuits; for anybody
};

struct admin_hello {
	uint32_t version; // ADMIN_VERSION; -EPROTONOSUPPORT for others
	uint32_t reserved;
};
static_assert(sizeof(struct admin_hello) == 8, "wire");

struct admin_hello_answer {
	uint32_t version;
	uint32_t reserved;
};
static_assert(sizeof(struct admin_hello_answer) == 8, "wire");

struct admin_versions {
	char controlplane[16];
	char dataplane[16]; // empty: not reachable
};
static_assert(sizeof(struct admin_versions) == 32, "wire");

struct admin_drain {
	uint32_t
		deadline_ms; // when live allocations are ended and wiped; 0: now; ADMIN_NO_DEADLINE
	uint32_t reserved;
};
static_assert(sizeof(struct admin_drain) == 8, "wire");

// What became of a changed key of the configuration file, or one item that says why nothing was
// taken over. Keys that did not change are not told.
enum admin_outcome {
	ADMIN_APPLIED = 1,            // RELOAD_CHECK: would be
	ADMIN_NEEDS_DATAPLANE = 2,    // restart of relay-dataplane
	ADMIN_NEEDS_CONTROLPLANE = 3, // restart of relay-controlplane
	ADMIN_NEEDS_BOTH = 4,
	ADMIN_REFUSED = 5,         // text tells; nothing has changed
	ADMIN_DATAPLANE_LATER = 6, // no key: there is no dataplane; it is told when it connects
	ADMIN_NEEDS_FRONT = 7,     // restart of relay-front
	ADMIN_REMARK = 8,          // no key: text tells what needs attention
};

struct admin_change {
	uint32_t outcome; // enum admin_outcome
	uint32_t reserved;
	char section[16];
	char key[32];
	char text[512];
};
static_assert(sizeof(struct admin_change) == 568, "wire");

enum admin_state {
	ADMIN_STATE_SERVING = 1,
	ADMIN_STATE_DRAINING = 2,
	ADMIN_STATE_UNREACHABLE = 3, // no dataplane: what it would tell is zero
};

// Key-free registration. Limits and numbers as in struct config.
struct admin_registration {
	uint64_t leases, leases_max;   // devices of addresses; clients that may have some
	uint64_t handles, handles_max; // ends of pairs
	uint32_t enabled;              // by the configuration
	uint32_t served;               // enabled, and the relay has its key
	uint32_t admission;            // enum config_admission
	uint32_t epoch, epoch_seconds;
	uint32_t load;       // registrations a second that had to be admitted
	uint32_t difficulty; // zero bits that puzzles have to have now
	uint32_t sender_bytes, address_bytes, new_leases, puzzle_above;
	uint32_t relays;       // others that clients are told of
	uint8_t relay_key[32]; // X25519, public; zero without one
};
static_assert(sizeof(struct admin_registration) == 112, "wire");

// What keeps the relay from serving its clients, or soon may, and the command that mends it.
struct admin_warning {
	uint32_t priority; // of syslog: 3 clients are not served, 4 warning, 6 passes by itself
	uint32_t reserved;
	char text[504];
};
static_assert(sizeof(struct admin_warning) == 512, "wire");

// Text is terminated. Sets and numbers as in struct config.
struct admin_status {
	char name[64];
	char region[32]; // may be empty
	char realm[128];
	char controlplane_version[16];
	char dataplane_version[16];
	uint64_t controlplane_uptime_ms;
	uint64_t dataplane_uptime_ms;
	uint32_t state;         // enum admin_state
	uint32_t drain_left_ms; // draining: until live allocations are ended, or ADMIN_NO_DEADLINE
	uint64_t allocations;
	uint64_t allocations_max;
	uint64_t relay_ports_free; // over all relay addresses
	uint64_t relay_ports_total;
	uint64_t to_peer_packets, to_peer_bytes;
	uint64_t to_client_packets, to_client_bytes;
	uint64_t drops;
	uint64_t mbufs_free, mbufs_total;
	uint32_t workers;
	uint32_t ports;
	uint32_t auth;      // set of enum config_auth; empty: TURN is off
	uint32_t hugepages; // 1: in use
	uint16_t port, alternate_port;
	uint16_t relay_first, relay_last;
	uint16_t stun_first, stun_last; // 0: none
	uint32_t relay_ports_ipv4;      // 1 + how many of relay_ports_free are of IPv4; 0: not told
	uint32_t listen_count;
	uint32_t reserved;
	struct net_address listen[ADMIN_LISTEN_MAX];
	struct admin_registration registration;
	uint8_t reserved_end[1536];
};
static_assert(sizeof(struct admin_status) == 2376, "wire");

enum admin_token_state {
	ADMIN_TOKEN_ISSUING = 1,
	ADMIN_TOKEN_ACCEPTING = 2,
	ADMIN_TOKEN_RETIRED = 3,
};

struct admin_token_key {
	uint32_t id;
	uint32_t state;     // enum admin_token_state
	uint64_t created_s; // UNIX time
	uint64_t issued, spent;
	uint8_t public_key[ADMIN_TOKEN_ELEMENT_SIZE];
};
static_assert(sizeof(struct admin_token_key) == 64, "wire");

// -ENOENT: there is no such key; -EINVAL: it issues, or is retired already; -EBUSY, as ROTATE: the
// keys are being changed.
struct admin_token_retire {
	uint32_t id;
	uint32_t reserved;
};
static_assert(sizeof(struct admin_token_retire) == 8, "wire");

// -EBADMSG: no count from 1 to ADMIN_TOKEN_BATCH_MAX, or a blinded element is none.
struct admin_token_request {
	uint32_t count;
	uint32_t reserved;
	uint8_t blinded[ADMIN_TOKEN_BATCH_MAX][ADMIN_TOKEN_ELEMENT_SIZE]; // zeros behind count
};
static_assert(sizeof(struct admin_token_request) == 2056, "wire");

struct admin_token_answer {
	uint32_t key_id;
	uint32_t count;
	uint8_t public_key[ADMIN_TOKEN_ELEMENT_SIZE];
	uint8_t proof[ADMIN_TOKEN_PROOF_SIZE];
	uint8_t evaluated[ADMIN_TOKEN_BATCH_MAX][ADMIN_TOKEN_ELEMENT_SIZE];
};
static_assert(sizeof(struct admin_token_answer) == 2152, "wire");

enum admin_peer_kind {
	ADMIN_PEER_CONFIGURED = 1,
	ADMIN_PEER_PROVEN = 2,   // has shown its key where its record says that it is
	ADMIN_PEER_STRANGER = 3, // has dialled this relay by itself
};

enum admin_peer_way {
	ADMIN_WAY_DIRECT = 1,
	ADMIN_WAY_TRANSIT = 2, // by way of a third relay
	ADMIN_WAY_SILENT = 3,  // there is no trunk
};

// Why a configured relay has no trunk.
enum admin_peer_trouble {
	ADMIN_PEER_NO_ANSWER = 1,
	ADMIN_PEER_NO_ADDRESS,    // none is configured, and it has not dialled
	ADMIN_PEER_OTHER_FAMILY,  // this relay has no address of the family of its addresses
	ADMIN_PEER_OTHER_VERSION, // no common one
	ADMIN_PEER_NOT_PROVEN,    // what answers there does not have the key
	ADMIN_PEER_REFUSES,       // `bye` tells why: enum trunk_bye_reason
};

// Another relay. Counts are of what went through its trunk since that was made.
struct admin_peer {
	uint8_t id[16];  // the first bytes of its key
	char name[64];   // that [relays] gives to its key; may be empty
	char region[32]; // the same
	uint32_t kind;   // enum admin_peer_kind
	uint32_t way;    // enum admin_peer_way
	uint32_t state;  // 0 resting, 1 asking, 2 proving, 3 up, 4 renewing
	uint32_t trouble;
	uint32_t bye;
	uint32_t round_trip_us; // 0: not known yet
	uint32_t pings, lost;
	uint64_t since_ms; // with, or without a trunk
	uint64_t sent_packets, sent_bytes, received_packets, received_bytes;
};
static_assert(sizeof(struct admin_peer) == 184, "wire");

// What this relay knows of all others.
struct admin_mesh {
	uint32_t mode;          // 0 off, 1 closed, 2 open
	uint32_t is_public;     // 1: other relays reach this one
	uint32_t records;       // relays whose address is known
	uint32_t proven;        // of these: have shown their key there within a day
	uint32_t largest;       // of these: are in the largest /16 or /32
	uint32_t neighbours;    // that this relay has chosen, with a trunk
	uint32_t guests;        // that have chosen this one
	uint32_t signatures;    // checked in the last whole second; at most 500
	uint32_t clocks;        // that were compared with this machine's
	uint32_t clocks_differ; // by more than a minute
	uint64_t gossip_bytes;  // in the last whole minute, both ways
	uint32_t anchors;       // by which others reach this one if it is not public
	uint32_t reservations;  // of relays behind NATs that this one is an anchor of
	uint32_t trunks;        // to other relays, that are up
	uint32_t reserved;
};
static_assert(sizeof(struct admin_mesh) == 64, "wire");

// Circuits that lead through this relay. [0] of small cells, [1] of large ones.
enum { ADMIN_CIRCUIT_REFUSALS = 7, ADMIN_BOX_COUNTS = 11 };
struct admin_circuits {
	uint32_t most; // at one time; 0: none are served
	uint32_t live[2];
	uint32_t reserved;
	uint64_t begun[2];
	uint64_t extended; // to another relay
	// full, busy, draining, not served, next relay unknown, silent, too many relays
	uint64_t refused[ADMIN_CIRCUIT_REFUSALS];
	// Boxes: passed on, delivered; dropped: not served, busy, full, not opened, stale, seen, no
	// more relays allowed, next relay not reached, no address
	uint64_t boxes[ADMIN_BOX_COUNTS];
};
static_assert(sizeof(struct admin_circuits) == 184, "wire");

// All text is terminated.
struct admin_words {
	char service[16];
	char verb[16];
	char argument[224]; // the words behind, with a space between them; may be empty
};
static_assert(sizeof(struct admin_words) == 256, "wire");

struct admin_line {
	char service[16];
	char name[32];
	char text[208];
};
static_assert(sizeof(struct admin_line) == 256, "wire");

enum {
	ADMIN_FIELD_NAMED = 0x80,    // in a field's first byte
	ADMIN_FIELD_TEXT_SIZE = 256, // of each string, with its zero
	ADMIN_COLUMNS_MAX = 16,      // labels in a row
};

// admin/table.h tells how fields make tables. The list is closed: relayctl refuses another kind.
enum admin_field_kind {
	// These begin a table. The label is its title, and the text stands for an empty table.
	ADMIN_FIELD_RECORD = 1,
	ADMIN_FIELD_LIST,
	ADMIN_FIELD_MAP,
	// This begins a row. Only the first row of a table needs to name its values.
	ADMIN_FIELD_ROW,
	// Values that are their text.
	ADMIN_FIELD_TEXT,
	ADMIN_FIELD_FIGURE,
	// Values that are their number. People see the text behind it.
	ADMIN_FIELD_FLAG,
	ADMIN_FIELD_COUNT,
	ADMIN_FIELD_BYTES,
	ADMIN_FIELD_DURATION,   // ms
	ADMIN_FIELD_BYTES_LEFT, // bytes that are aligned like text
};

// The parts of an answer, joined, hold its fields back to back, and then zeros. A field is:
//
//	1 byte       enum admin_field_kind, perhaps with ADMIN_FIELD_NAMED
//	1-10 bytes   the number, in LEB128; only from ADMIN_FIELD_FLAG on
//	string       the text, ended by a zero
//	2 strings    the key and the label; only with ADMIN_FIELD_NAMED
struct admin_table_part {
	uint8_t bytes[256];
};
static_assert(sizeof(struct admin_table_part) == 256, "wire");
