// SPDX-License-Identifier: BSD-3-Clause
// Messages about the health probes of a site, which is a group of machines that act as one relay.
// They pass on <run>/metrics.sock, but only after the control plane has asked for them
// (metrics_offer.site). relay-front sends its probe results (site_findings) twice a second. The
// control plane answers each with the targets to probe (site_plan). Programs of release 0.3 neither
// ask nor send, so they get neither message. Little endian.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum {
	// Differs from every METRICS_VERSION, whose messages use the same socket.
	SITE_PROBE_VERSION = 0x101,
	SITE_MACHINES_MAX = 32,
	// Value of site_plan.has_pool while requests to a part of the Ceph pool time out.
	SITE_POOL_DOUBTED = 2,
	// Value of site_standing.faults for a machine that serves no new client.
	SITE_UNUSABLE = 9,
};

// The functions of the relay that can fail on a single machine of a site. In a bit set, function n
// has the bit 1 << n.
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
	uint8_t faults; // number of broken functions (enum site_part), or SITE_UNUSABLE
	uint8_t has_room;
	uint8_t reserved;
};

struct site_plan {
	uint32_t version;
	struct site_standing own;
	// Where to probe TLS, and where to probe the storage of letters (offline messages). Port 0
	// skips that probe.
	struct net_endpoint tls, letters;
	// 1 if the probe must begin its connection to `tls` or `letters` with a PROXY protocol
	// header.
	uint8_t tls_proxied, letters_proxied;
	uint8_t has_pool; // not 0 if offline messages are stored in a Ceph pool
	uint8_t machine_count;
	// The site's other machines. relay-front reaches them at the port of `tls`.
	struct net_address machines[SITE_MACHINES_MAX];
	uint8_t relay_key[32], credit[32];
	// The probe stores test messages in a queue of its own, whose key derives from this seed.
	// All machines of the site have the same seed.
	uint8_t queue_seed[32];
};
static_assert(sizeof(struct site_plan) == 796, "crosses a process boundary");

struct site_findings {
	uint32_t version;
	// The probes' results, as bit sets of enum site_part. A function is in `pending` if it has
	// not passed its last probe, but does not count as broken yet.
	uint8_t working, pending, broken;
	uint8_t machine_count;
	struct site_machine {
		struct net_address address;
		struct site_standing standing;
	} machines[SITE_MACHINES_MAX];
};
static_assert(sizeof(struct site_findings) == 776, "crosses a process boundary");
