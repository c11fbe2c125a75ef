// SPDX-License-Identifier: BSD-3-Clause
// Messages on <run>/desk.sock (SOCK_SEQPACKET), between relay-controlplane and relay-services. Only
// the user relay-services may connect. relay-services sends a hello with the hash of its TLS key.
// The control plane answers with the settings, which include the relay's signature of that hash. It
// sends them again after each change. The settings carry the listening socket <run>/services.sock
// (SCM_RIGHTS). relay-front hands over each connection there, as a message with the descriptor
// (../front/README.md has the format). Everything is little endian.
//
// relay-services stores letters (offline messages), prekeys and files. A credit is a client's
// upload allowance. A forwarded request is one that a client sends to another relay through its own
// relay.
#pragma once

#include "lib/net/address.h"
#include "lib/wire/names.h"
#include "lib/wire/sealed.h"
#include "lib/wire/services_forward.h"
#include "lib/wire/trunk_parcel.h"

#include <assert.h>
#include <stdint.h>

enum {
	DESK_VERSION = 1,
	DESK_FOLDER_SIZE = 128,
	// Bytes of a client's request for a credit that its admission token authenticates
	// (lib/wire/services.h).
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
	DESK_MESH, // DESK_MESH, DESK_PARCEL and DESK_MIDDLES serve forwarded requests
	DESK_PARCEL,
	DESK_MIDDLES,
	DESK_NAMES = 16,
};

struct desk_hello {
	uint32_t type, version;
	uint32_t valid_until; // when the signature of the TLS key expires, in seconds since 1970
	// Feature bits for optional messages; if any bit is set, relay-services also accepts
	// DESK_MESH.
	uint32_t forwards;
	uint8_t tls_key[32]; // SHA-256 of the TLS key's SubjectPublicKeyInfo
};
static_assert(sizeof(struct desk_hello) == 48, "crosses a process boundary");

struct desk_settings {
	uint32_t type, version;
	uint8_t relay_key[32]; // the relay's public X25519 key
	// The MAC key for the credits that the relay issues, and for the cookies with which clients
	// ask for them. All machines with the same relay key have the same secret.
	uint8_t secret[32];
	uint8_t signer[32];
	uint8_t signature[64];
	uint32_t front_uid; // the user who may connect to services.sock, besides root
	uint32_t admission; // enum native_admission
	uint32_t difficulty;
	uint32_t epoch_seconds;
	// Settings of the store, copied from the members of struct config with the same names.
	uint32_t days, count, kib, reserve, source_mib;
	uint32_t blobs; // percent of the disk for files ([store] blobs); 0: no files are kept
	struct net_endpoint listen; // from [services] listen; the port is 0 if it is not set
	char folder[DESK_FOLDER_SIZE];
};
static_assert(sizeof(struct desk_settings) == 360, "crosses a process boundary");

// Constants for struct desk_names, which has the settings of the name service (the directory of
// user names). If relay-services sets the bit DESK_KNOWS_NAMES in its hello (desk_hello.forwards),
// it gets that message before DESK_SETTINGS.
enum { DESK_KNOWS_NAMES = 2, DESK_GROUPS = 16 };
struct desk_names {
	uint32_t type;
	uint32_t enabled, asks, puzzle; // the settings of [names], as in struct config
	uint32_t group_count;
	// The ids (names_group) of the applications whose user names follow the policy "last writer
	// wins". In these applications, any user may take over a name.
	uint8_t groups[DESK_GROUPS][32];
	// The secret from which the name service's keys derive (names_keys_derive). It also
	// encrypts the stored records that belong to no month, such as names.
	uint8_t secret[32];
	struct names_certificate certificate;
};
static_assert(sizeof(struct desk_names) == 724, "crosses a process boundary");

// Asks the control plane to spend an admission token. The answer is a desk_spent_message, whose
// result is 0 or the negative errno of tokens_redeem.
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
	uint8_t addresses[DESK_MAIL_COUNT][32]; // unused entries are zeros
};
static_assert(sizeof(struct desk_mail) == 1928, "crosses a process boundary");

// The counters of relay-services, which count from its start and are reported every second. No
// counter identifies a client. letters, letter_bytes and waiting (long polls for a letter) are
// gauges. clock_jumped is 1 while a clock step suspends expiry. failed is 1 while the disk refuses
// writes. machines counts the machines that use the Ceph store now. silent_parts counts the parts
// of the Ceph pool that do not answer. queue_full counts the letters that a recipient's queue has
// refused. postage_wanted counts those of them that a proof of work (postage) would have admitted.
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
#define DESK_ENUM_COUNTER(name) DESK_COUNT_##name,
enum desk_counter { DESK_COUNTERS(DESK_ENUM_COUNTER) DESK_COUNTER_COUNT };

enum { DESK_COUNTERS_ROOM = 48, DESK_DAYS = 32 };
static_assert((int)DESK_COUNTER_COUNT <= (int)DESK_COUNTERS_ROOM, "room for more");

struct desk_report {
	uint32_t type, version;
	uint64_t counters[DESK_COUNTERS_ROOM];
	struct {
		uint32_t letters, kib;
	} days[DESK_DAYS]; // stored letters by day of arrival; index 0 is today (UTC)
	// A text for the operator that says why clients are not served, and what to do. Empty while
	// clients are served.
	char trouble[DESK_TROUBLE_SIZE];
};
static_assert(sizeof(struct desk_report) == 1032, "crosses a process boundary");

// Gives relay-services the key that decrypts forwarded requests. The message precedes the settings.
// It passes a second socket (SCM_RIGHTS) for parcels, which are pieces of forwarded requests. So
// the parcels of a large file cannot delay the messages on desk.sock. The message is repeated each
// day with a new key, and without a socket.
struct desk_mesh {
	uint32_t type;
	// 1 if the relay takes no new clients; the message is also sent when this changes.
	uint32_t drains;
	struct sealed_key key;
};
static_assert(sizeof(struct desk_mesh) == 172, "crosses a process boundary");

// Carries a parcel (a piece of a forwarded request or its answer) to or from another relay. It
// travels on the socket that struct desk_mesh has passed. Only the used bytes of `message` are
// sent. When relay-services sends a parcel, it sets only other.relay, the destination.
struct desk_parcel {
	uint32_t type;
	struct parcel_sender other;
	uint8_t message[PARCEL_MAX];
};
enum { DESK_PARCEL_HEAD = offsetof(struct desk_parcel, message) };
static_assert(DESK_PARCEL_HEAD == 48, "crosses a process boundary");

// The public keys of relays through which clients may forward requests (middle relays).
// relay-services asks for them with an empty DESK_MIDDLES. The control plane answers on the socket
// that struct desk_mesh has passed.
struct desk_middles {
	uint32_t type, count;
	uint8_t keys[SERVICES_MIDDLES_MAX][32];
};
static_assert(sizeof(struct desk_middles) == 520, "crosses a process boundary");
