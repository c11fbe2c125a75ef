// SPDX-License-Identifier: BSD-3-Clause
// Messages about the health probes of a site, which is a group of machines that act as one relay.
// The probes test TURN, TLS and the storage of messages for offline users ("letters").
// - site_findings: relay-front sends its probe results to the control plane twice a second.
// - site_plan: the control plane answers with the targets to probe.
//
// The messages pass on <run>/metrics.sock, and are little endian. relay-front sends nothing until
// the control plane asks for results by setting metrics_offer.site.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum {
	// The value of `version` in both messages. It must differ from METRICS_VERSION, because the
	// metrics messages use the same socket.
	SITE_PROBE_VERSION = 0x101,
	SITE_MACHINES_MAX = 32,
	// site_plan.has_pool has this value if the site stores offline messages in Ceph, and some
	// reads from Ceph time out.
	SITE_POOL_DOUBTED = 2,
	// A machine reports this value as its number of faults (site_standing.faults) if it cannot
	// serve any new client.
	SITE_UNUSABLE = 9,
};

// The components of the relay that can fail on one machine of a site. Bit masks of components use
// the bit 1 << n for the value n.
enum site_part {
	SITE_TURN,
	SITE_TLS,
	SITE_LETTERS,
	SITE_POOL,
	SITE_NETWORK,
	SITE_TOKENS,
	SITE_PARTS
};

// A machine's health, which the site's other machines read with GET /site.
struct site_standing {
	uint8_t is_known;
	uint8_t faults; // number of broken components (enum site_part), or SITE_UNUSABLE
	uint8_t has_room;
	uint8_t reserved;
};

// What must be equal on all machines of a site.
enum site_subject { SITE_KEY, SITE_CREDENTIALS, SITE_TENANTS, SITE_BLOCKS, SITE_SUBJECTS };

// Keyed hashes of these subjects, which the other machines also read with GET /site. relay-front
// only passes them on; controlplane/site/digests.h makes them. All zeros: there are none.
struct site_digests {
	uint8_t salt[16];
	uint8_t of[SITE_SUBJECTS][16];
};

struct site_plan {
	uint32_t version;
	struct site_standing own;
	// The addresses and ports to probe. `tls` is the relay's TLS server, and `letters` is its
	// server for offline messages. Port 0 turns that probe off.
	struct net_endpoint tls, letters;
	// 1 if the probe must begin its connection to `tls` or `letters` with a PROXY protocol
	// header.
	uint8_t tls_proxied, letters_proxied;
	uint8_t has_pool; // not 0 if offline messages are stored in a Ceph pool
	uint8_t machine_count;
	// The site's other machines. relay-front reaches them at the port of `tls`.
	struct net_address machines[SITE_MACHINES_MAX];
	uint8_t relay_key[32], credit[32];
	// The probe tests the storage of offline messages by writing to test mailboxes. It derives
	// their keys from this seed. All machines of the site have the same seed, so they test the
	// same mailboxes.
	uint8_t queue_seed[32];
	struct site_digests digests;
};
static_assert(sizeof(struct site_plan) == 876, "crosses a process boundary");

struct site_findings {
	uint32_t version;
	// Three bit masks of the probed components (enum site_part): those that work, those with no
	// clear result yet, and those that have failed.
	uint8_t working, pending, broken;
	uint8_t machine_count;
	struct site_machine {
		struct net_address address;
		struct site_standing standing;
	} machines[SITE_MACHINES_MAX];
	struct site_digests digests[SITE_MACHINES_MAX]; // of those machines
};
static_assert(sizeof(struct site_findings) == 3336, "crosses a process boundary");
