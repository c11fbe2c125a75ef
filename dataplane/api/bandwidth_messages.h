// SPDX-License-Identifier: BSD-3-Clause
// Messages from the control plane to the dataplane about bandwidth limits and tenants (customers
// with their own limits). messages.h has the framing and the types.
//
// The control plane gives each tenant a number, and puts that number into the flags of the tenant's
// TURN allocations. The dataplane keeps the names, so a restarted control plane finds the same
// numbers. Rates are bit/s in each direction, and 0 is no limit.
#pragma once

#include <assert.h>
#include <stdint.h>

enum {
	API_TENANT_NONE = 0,
	API_TENANT_PROBE = 1, // the relay's own test client, exempt from limits
	API_TENANT_FIRST = 2,
	// All tenant numbers are below this limit. A removed tenant keeps its number while it has
	// allocations.
	API_TENANTS_MAX = 2048,
	API_TENANT_SHIFT = 5, // bit position of the tenant number in an allocation's flags
	API_TENANT_NAME_SIZE = 64,
};
static_assert(API_TENANTS_MAX << API_TENANT_SHIFT == 1 << 16, "all flags name a valid number");

enum api_direction : uint8_t { API_TO_CLIENT, API_TO_PEER, API_DIRECTIONS };

struct api_bandwidth {
	uint64_t allocation, relay;
	// Not 0 if tenants exist. The dataplane then counts traffic, even if no limit is set.
	uint32_t has_tenants;
	// Limit on all outgoing traffic, in kbit/s.
	uint32_t node_kbit;
};
static_assert(sizeof(struct api_bandwidth) == 24, "wire");

// The payload of API_BANDWIDTH_CHARGE and of its answer. This message makes the traffic of another
// daemon (relay-front or relay-services) count against the machine's bandwidth limit,
// api_bandwidth.node_kbit.
//
// In the request, `bytes` is how much that daemon has sent since the last report. In the answer, it
// is how much the daemon may send now without taking bandwidth from calls.
struct api_bandwidth_bytes {
	uint64_t bytes;
};
static_assert(sizeof(struct api_bandwidth_bytes) == 8, "wire");

struct api_tenant_sums {
	uint64_t bytes[API_DIRECTIONS]; // relayed payload bytes in each direction
	uint64_t dropped; // packets dropped by the allocation's, tenant's or relay's limit
};

// One tenant: its name, bandwidth limit and traffic counters (`sums`). API_TENANT_SET ignores
// `sums`. The counters restart at 0 when the tenant number is assigned to another name. The request
// fails with -EINVAL if the number is out of range, or if the name is empty or not terminated.
struct api_tenant {
	char name[API_TENANT_NAME_SIZE];
	uint64_t bandwidth;
	struct api_tenant_sums sums;
	uint32_t number;
	uint32_t reserved;
};
static_assert(sizeof(struct api_tenant) == 104, "wire");
