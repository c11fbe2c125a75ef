// SPDX-License-Identifier: BSD-3-Clause
// Messages between the control plane and relay-services, the daemon that stores letters (offline
// messages), prekeys and files. They travel on <run>/desk.sock (SOCK_SEQPACKET), and are little
// endian. Only the user relay-services may connect.
//
// A connection starts like this:
// 1. relay-services sends DESK_HELLO, with the hash of its TLS key.
// 2. The control plane signs that hash, and sends the signature in DESK_SETTINGS. It repeats this
//    message whenever a setting changes.
//
// DESK_SETTINGS also passes the listening socket <run>/services.sock by SCM_RIGHTS. There the
// daemon relay-front hands over the descriptors of client connections (see ../front/README.md).
//
// Terms:
// - admission token: an anonymous single-use ticket that lets a client use the relay;
// - credit: an upload allowance that the relay gives to a client;
// - forwarded request: a request that a client sends to another relay through its own relay.
#pragma once

#include "lib/net/address.h"
#include "lib/wire/names.h"
#include "lib/wire/sealed.h"
#include "lib/wire/services_forward.h"
#include "lib/wire/trunk_forward.h"

#include <assert.h>
#include <stdint.h>

enum {
	DESK_VERSION = 1,
	DESK_FOLDER_SIZE = 128,
	// A client proves that it has an admission token by a MAC over the start of its request.
	// This is the number of bytes that the MAC covers.
	DESK_COVERED_SIZE = 56,
	DESK_TROUBLE_SIZE = 384,
};

enum desk_type {
	DESK_HELLO = 1,
	DESK_SETTINGS,
	DESK_SPEND,
	DESK_SPENT,
	DESK_REPORT,
	DESK_MAIL,
	DESK_OFF,  // tells relay-services to stop serving and hang up; has no payload
	DESK_MESH, // enables the forwarding of requests between relays
	DESK_PARCEL,
	DESK_MIDDLES,
	DESK_NAMES = 16,
};

struct desk_hello {
	uint32_t type, version;
	uint32_t valid_until; // when the signature of the TLS key expires, in seconds since 1970
	// A bit mask of the optional features that relay-services supports, such as
	// DESK_KNOWS_NAMES. If any bit is set, relay-services also supports forwarded requests.
	uint32_t forwards;
	// The SHA-256 hash of the public TLS key (SubjectPublicKeyInfo) of relay-services.
	uint8_t tls_key[32];
};
static_assert(sizeof(struct desk_hello) == 48, "crosses a process boundary");

struct desk_settings {
	uint32_t type, version;
	uint8_t relay_key[32]; // the relay's public X25519 key
	// The MAC key that protects credits against forgery. It also protects cookies: timestamps
	// that a client must echo when it asks for a credit. If the relay runs on several machines,
	// they all have the same key.
	uint8_t secret[32];
	uint8_t signer[32];
	uint8_t signature[64];
	uint32_t front_uid; // the user who may connect to services.sock, besides root
	// What a client must show to get a credit: nothing, a proof of work or a token (enum
	// native_admission).
	uint32_t admission;
	uint32_t difficulty;
	uint32_t epoch_seconds;
	// Storage limits from the configuration:
	// - days: how long letters are kept;
	// - count: how many letters of one epoch (an hour by default) fill a recipient's queue;
	//   store/quota.h tells when a full queue takes more;
	// - kib: the same limit in KiB;
	// - reserve: the percentage of the disk that stays free;
	// - source_mib: the MiB that one client network may upload in an hour.
	uint32_t days, count, kib, reserve, source_mib;
	uint32_t blobs; // percent of the disk for files ([store] blobs); 0: no files are kept
	// The address on which relay-services accepts HTTPS connections directly ([services]
	// listen). The port is 0 if there is none.
	struct net_endpoint listen;
	char folder[DESK_FOLDER_SIZE];
};
static_assert(sizeof(struct desk_settings) == 360, "crosses a process boundary");

// DESK_KNOWS_NAMES is a feature bit in desk_hello.forwards: relay-services accepts struct
// desk_names.
enum { DESK_KNOWS_NAMES = 2, DESK_GROUPS = 16 };
// The settings of the name service, which is the directory of user names. The control plane sends
// them before DESK_SETTINGS, if relay-services has announced DESK_KNOWS_NAMES.
struct desk_names {
	uint32_t type;
	// `enabled` is 0 or 1. `asks` is the number of look-ups that one client network may make in
	// an hour. `puzzle` is the difficulty, in bits, of the proof of work for claiming a name.
	uint32_t enabled, asks, puzzle;
	uint32_t group_count;
	// Lists the applications in which any user may take over another user's name: the last
	// writer wins. In all other applications, a name changes hands only with its owner's
	// signature. Each entry is the id of an application's namespace of user names, as
	// names_group computes it.
	uint8_t groups[DESK_GROUPS][32];
	// The secret from which relay-services derives the keys of the name service. The keys that
	// encrypt long-lived stored data, such as user names, also derive from it.
	uint8_t secret[32];
	struct names_certificate certificate;
};
static_assert(sizeof(struct desk_names) == 724, "crosses a process boundary");

// Asks the control plane to verify a client's admission token and mark it as used. The answer is a
// struct desk_spent_message, whose result is 0 or a negative errno (see tokens_redeem).
struct desk_spend {
	uint32_t type, id;
	uint8_t covered[DESK_COVERED_SIZE], mac[32];
};
static_assert(sizeof(struct desk_spend) == 96, "crosses a process boundary");

struct desk_spent_message {
	uint32_t type, id;
	int32_t result;
	uint32_t reserved;
};
static_assert(sizeof(struct desk_spent_message) == 16, "crosses a process boundary");

// struct desk_mail lists recipients that have new letters, so that the control plane notifies their
// online devices. One message holds up to DESK_MAIL_COUNT recipients' addresses.
enum { DESK_MAIL_COUNT = 60 };
struct desk_mail {
	uint32_t type, count;
	// The addresses of recipients that have new letters. Unused entries are zeros.
	uint8_t addresses[DESK_MAIL_COUNT][32];
};
static_assert(sizeof(struct desk_mail) == 1928, "crosses a process boundary");

// The statistics that relay-services reports every second. None identifies a client. Some are
// gauges, and most are counters since the daemon's start. The less obvious ones:
// - queue_full: letters refused because the recipient's queue was full;
// - postage_wanted: those refused letters that a proof of work would have let in;
// - letters, letter_bytes (gauges): the number and size of the stored letters;
// - waiting (gauge): long polls that wait for a letter;
// - clock_jumped (gauge): 1 while nothing expires, because the system clock has jumped;
// - failed (gauge): 1 while the disk refuses writes;
// - machines (gauge): machines that share the store in Ceph;
// - silent_parts (gauge): parts of the Ceph pool where reads time out, split by object hash.
// clang-format off
#define DESK_COUNTERS(X) \
	X(letters) X(letter_bytes) X(stored) X(repeated) X(queue_full) X(deleted) X(expired) X(groups) \
	X(refused_malformed) X(refused_proof) X(refused_credit) X(refused_source) X(refused_disk) \
	X(waiting) X(prekeys_put) X(prekeys_taken) X(prekeys_missed) \
	X(clock_jumped) X(chunks) X(chunk_bytes) X(disk_free) X(disk_bytes) \
	X(pulls_found) X(pulls_empty) X(sync_us) X(longest_sync_us) X(mended) X(failed) X(connections) \
	X(forwarded) X(forwarded_by_tcp) X(forwards_failed) X(sealed_requests) \
	X(waiting_full) X(forwards_busy) X(http_full) \
	X(names) X(names_asked) X(names_limited) \
	X(names_claimed) X(names_renewed) X(names_transferred) X(names_released) \
	X(machines) X(postage_wanted) X(silent_parts)
// clang-format on
// Generates the enum constant DESK_COUNT_<name> for each entry of DESK_COUNTERS.
#define DESK_ENUM_COUNTER(name) DESK_COUNT_##name,
enum desk_counter { DESK_COUNTERS(DESK_ENUM_COUNTER) DESK_COUNTER_COUNT };

enum { DESK_COUNTERS_ROOM = 47, DESK_DAYS = 32 };
static_assert((int)DESK_COUNTER_COUNT <= (int)DESK_COUNTERS_ROOM, "room for more");

struct desk_report {
	uint32_t type, version;
	uint64_t counters[DESK_COUNTERS_ROOM];
	// The program's commit (lib/host/program_version.h); releases up to 0.4 send 0. The answer
	// to DESK_OFF is a report that has only its type and this member.
	uint32_t commit, reserved;
	struct {
		uint32_t letters, kib;
	} days[DESK_DAYS]; // stored letters by day of arrival; index 0 is today (UTC)
	// A text for the operator that says why clients are not served, and what to do. Empty while
	// clients are served.
	char trouble[DESK_TROUBLE_SIZE];
};
static_assert(sizeof(struct desk_report) == 1032, "crosses a process boundary");

// Enables forwarded requests. `key` decrypts the requests that other relays forward to this one.
// The control plane sends this message before DESK_SETTINGS, and again each day with a new key.
//
// The first such message also passes a separate socket for forwarded traffic (SCM_RIGHTS). So a
// large forwarded file cannot delay the messages on desk.sock.
struct desk_mesh {
	uint32_t type;
	// 1 if the relay is draining: it takes no new clients. The control plane sends a new struct
	// desk_mesh whenever this changes.
	uint32_t drains;
	struct sealed_key key;
};
static_assert(sizeof(struct desk_mesh) == 172, "crosses a process boundary");

// Carries one piece of a forwarded request or of its answer, to or from another relay. It travels
// on the separate socket for forwarded traffic (see struct desk_mesh).
struct desk_parcel {
	uint32_t type;
	// In an incoming piece: the relay that sent it. In an outgoing piece, only other.relay is
	// set, and names the destination.
	struct parcel_sender other;
	// One piece of a forwarded request or of its answer. The unused end of the array is not
	// sent.
	uint8_t message[PARCEL_MAX];
};
enum { DESK_PARCEL_HEAD = offsetof(struct desk_parcel, message) };
static_assert(DESK_PARCEL_HEAD == 48, "crosses a process boundary");

// Lists the public keys of relays that can be an intermediate hop for a forwarded request.
// relay-services asks for the list with a DESK_MIDDLES that has no payload. Both messages use the
// separate socket for forwarded traffic (see struct desk_mesh).
struct desk_middles {
	uint32_t type, count;
	uint8_t keys[SERVICES_MIDDLES_MAX][32];
};
static_assert(sizeof(struct desk_middles) == 520, "crosses a process boundary");
