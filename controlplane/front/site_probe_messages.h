// SPDX-License-Identifier: BSD-3-Clause
// Messages about the health probes of a site, which is a group of machines that act as one relay.
// They pass on <run>/metrics.sock if metrics_offer.site is set. relay-front sends its probe results
// (site_findings) twice a second. The control plane answers each with the targets to probe
// (site_plan). So a program of release 0.3 gets neither message. Little endian.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum {
	SITE_PROBE_VERSION = 0x101, // differs from each METRICS_VERSION
	SITE_MACHINES_MAX = 32,
	SITE_POOL_DOUBTED = 2, // value of site_plan.has_pool: a part of the Ceph pool times out
	// Value of site_standing.faults for a machine that serves no new client.
	SITE_UNUSABLE = 9,
};

// The functions of the relay that can fail on a single machine of a site. In a bit set, each has
// the bit 1 << part.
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
	uint8_t faults; // number of faults, up to SITE_UNUSABLE
	uint8_t has_room;
	uint8_t reserved;
};

struct site_plan {
	uint32_t version;
	struct site_standing own;
	struct net_endpoint tls, letters; // the endpoints to probe; port 0 skips that probe
	// 1 if the probe must send a PROXY header to that port.
	uint8_t tls_proxied, letters_proxied;
	uint8_t has_pool; // not 0: the store is in Ceph
	uint8_t machine_count;
	// The site's other machines. relay-front reaches them at the port of `tls`.
	struct net_address machines[SITE_MACHINES_MAX];
	uint8_t relay_key[32], credit[32];
	// Seed of the key of the queue that gets the probe's letters. It is the same on all
	// machines.
	uint8_t queue_seed[32];
};
static_assert(sizeof(struct site_plan) == 796, "crosses a process boundary");

struct site_findings {
	uint32_t version;
	// The probes' results, as bit sets of enum site_part. A part is pending if its last probe
	// has not passed, but it does not count as broken.
	uint8_t working, pending, broken;
	uint8_t machine_count;
	struct site_machine {
		struct net_address address;
		struct site_standing standing;
	} machines[SITE_MACHINES_MAX];
};
static_assert(sizeof(struct site_findings) == 776, "crosses a process boundary");
