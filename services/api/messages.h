// SPDX-License-Identifier: BSD-3-Clause
// Messages between the control plane and relay-services, the daemon that stores letters (offline
// messages), prekeys and files. They travel on <run>/desk.sock (SOCK_SEQPACKET), and are little
// endian. Only the user relay-services may connect.
//
// A connection starts like this:
// 1. relay-services sends CONTROL_HELLO, with the hash of its TLS key.
// 2. The control plane signs that hash, and sends the signature in CONTROL_SETTINGS. It repeats
// this
//    message whenever a setting changes.
//
// CONTROL_SETTINGS also passes the listening socket <run>/services.sock by SCM_RIGHTS. There the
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
	CONTROL_VERSION = 1,
	// The bits in the hello of relay-services. A control plane of 0.5.0 looks for each one. A
	// relay-services that lacks one is too old, and gets no settings.
	CONTROL_FEATURES = 0x4df,
	CONTROL_FOLDER_SIZE = 128,
	// A client proves that it has an admission token by a MAC over the start of its request.
	// This is the number of bytes that the MAC covers.
	CONTROL_COVERED_SIZE = 56,
	CONTROL_TROUBLE_SIZE = 384,
};

enum control_type {
	CONTROL_HELLO = 1,
	CONTROL_SETTINGS,
	CONTROL_SPEND,
	CONTROL_SPENT,
	CONTROL_REPORT,
	CONTROL_MAIL,
	CONTROL_OFF,  // tells relay-services to stop serving and hang up; has no payload
	CONTROL_MESH, // enables the forwarding of requests between relays
	CONTROL_FORWARD,
	CONTROL_MIDDLES,
	CONTROL_NAMES = 16,
	CONTROL_STORE,
};

struct control_hello {
	uint32_t type, version;
	uint32_t valid_until; // when the signature of the TLS key expires, in seconds since 1970
	uint32_t features;    // CONTROL_FEATURES
	// The SHA-256 hash of the public TLS key (SubjectPublicKeyInfo) of relay-services.
	uint8_t tls_key[32];
};
static_assert(sizeof(struct control_hello) == 48, "crosses a process boundary");

struct services_settings {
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
	uint32_t blobs; // percent of the store for files ([store] blobs); 0: no files are kept
	// The address on which relay-services accepts HTTPS connections directly ([services]
	// listen). The port is 0 if there is none.
	struct net_endpoint listen;
	char folder[CONTROL_FOLDER_SIZE];
};
static_assert(sizeof(struct services_settings) == 360, "crosses a process boundary");

// The control plane sends this before each CONTROL_SETTINGS, if [store] size is given.
struct control_store {
	uint32_t type;
	uint32_t size_mib; // [store] size
};
static_assert(sizeof(struct control_store) == 8, "crosses a process boundary");

enum { CONTROL_GROUPS = 16 };
// The settings of the name service, which is the directory of user names. The control plane sends
// them before CONTROL_SETTINGS.
struct control_names {
	uint32_t type;
	// `enabled` is 0 or 1. `asks` is the number of look-ups that one client network may make in
	// an hour. `puzzle` is the difficulty, in bits, of the proof of work for claiming a name.
	uint32_t enabled, asks, puzzle;
	uint32_t group_count;
	// Lists the applications in which any user may take over another user's name: the last
	// writer wins. In all other applications, a name changes hands only with its owner's
	// signature. Each entry is the id of an application's namespace of user names, as
	// names_group computes it.
	uint8_t groups[CONTROL_GROUPS][32];
	// The secret from which relay-services derives the keys of the name service. The keys that
	// encrypt long-lived stored data, such as user names, also derive from it.
	uint8_t secret[32];
	struct names_certificate certificate;
};
static_assert(sizeof(struct control_names) == 724, "crosses a process boundary");

// Asks the control plane to verify a client's admission token and mark it as used. The answer is a
// struct control_spent_message, whose result is 0 or a negative errno (see tokens_redeem).
struct control_spend {
	uint32_t type, id;
	uint8_t covered[CONTROL_COVERED_SIZE], mac[32];
};
static_assert(sizeof(struct control_spend) == 96, "crosses a process boundary");

struct control_spent_message {
	uint32_t type, id;
	int32_t result;
	uint32_t reserved;
};
static_assert(sizeof(struct control_spent_message) == 16, "crosses a process boundary");

// struct control_mail lists recipients that have new letters, so that the control plane
// notifies their online devices. One message holds up to CONTROL_MAIL_COUNT recipients' addresses.
enum { CONTROL_MAIL_COUNT = 60 };
struct control_mail {
	uint32_t type, count;
	// The addresses of recipients that have new letters. Unused entries are zeros.
	uint8_t addresses[CONTROL_MAIL_COUNT][32];
};
static_assert(sizeof(struct control_mail) == 1928, "crosses a process boundary");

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
#define SERVICES_COUNTERS(X) \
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
// Generates the enum constant SERVICES_COUNT_<name> for each entry of SERVICES_COUNTERS.
#define SERVICES_ENUM_COUNTER(name) SERVICES_COUNT_##name,
enum services_counter { SERVICES_COUNTERS(SERVICES_ENUM_COUNTER) SERVICES_COUNTER_COUNT };

enum { SERVICES_COUNTERS_ROOM = 47, CONTROL_DAYS = 32 };
static_assert((int)SERVICES_COUNTER_COUNT <= (int)SERVICES_COUNTERS_ROOM, "room for more");

struct services_report {
	uint32_t type, version;
	uint64_t counters[SERVICES_COUNTERS_ROOM];
	// The program's commit (lib/host/program_version.h). The answer to CONTROL_OFF is a report
	// that has only its type and this member.
	uint32_t commit;
	uint32_t store_works; // 1: it has no fault, so `trouble` can only say that it is full
	struct {
		uint32_t letters, kib;
	} days[CONTROL_DAYS]; // stored letters by day of arrival; index 0 is today (UTC)
	// A text for the operator that says why clients are not served, and what to do. Empty while
	// clients are served.
	char trouble[CONTROL_TROUBLE_SIZE];
};
static_assert(sizeof(struct services_report) == 1032, "crosses a process boundary");

// Enables forwarded requests. `key` decrypts the requests that other relays forward to this one.
// The control plane sends this message before CONTROL_SETTINGS, and again each day with a new key.
//
// The first such message also passes a separate socket for forwarded traffic (SCM_RIGHTS). So a
// large forwarded file cannot delay the messages on desk.sock.
struct control_mesh {
	uint32_t type;
	// 1 if the relay is draining: it takes no new clients. The control plane sends a new struct
	// control_mesh whenever this changes.
	uint32_t drains;
	struct sealed_key key;
};
static_assert(sizeof(struct control_mesh) == 172, "crosses a process boundary");

// Carries one piece of a forwarded request or of its answer, to or from another relay. It travels
// on the separate socket for forwarded traffic (see struct control_mesh).
struct control_forward {
	uint32_t type;
	// In an incoming piece: the relay that sent it. In an outgoing piece, only other.relay is
	// set, and names the destination.
	struct forward_sender other;
	// One piece of a forwarded request or of its answer. The unused end of the array is not
	// sent.
	uint8_t message[FORWARD_MAX];
};
enum { CONTROL_FORWARD_HEAD = offsetof(struct control_forward, message) };
static_assert(CONTROL_FORWARD_HEAD == 48, "crosses a process boundary");

// Lists the public keys of relays that can be an intermediate hop for a forwarded request.
// relay-services asks for the list with a CONTROL_MIDDLES that has no payload. Both messages use
// the separate socket for forwarded traffic (see struct control_mesh).
struct control_middles {
	uint32_t type, count;
	uint8_t keys[SERVICES_MIDDLES_MAX][32];
};
static_assert(sizeof(struct control_middles) == 520, "crosses a process boundary");
