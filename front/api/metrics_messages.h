// SPDX-License-Identifier: BSD-3-Clause
// The message by which relay-controlplane gives its metrics to relay-front, which serves them to
// Prometheus. The message also lists the relays that relay-front must probe with test traffic.
// Per-tenant metrics can be too large for the message, so they come in a memfd (SCM_RIGHTS).
//
// The control plane sends the message on connect, and then at least every ten seconds. Each message
// replaces the previous one, and is little endian. The socket is <run>/metrics.sock
// (SOCK_SEQPACKET), and only relay-front's user may connect.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum {
	METRICS_VERSION = 1,
	METRICS_EVERY_MS = 10000,
	METRICS_RELAYS_MAX = 12, // other relays to probe; each adds eleven Prometheus series
	METRICS_TEXT_MAX = 128 * 1024,
	METRICS_TROUBLE_SIZE = 120,
};

// The state of the relay's TURN service. relay-front reports it to HTTP clients at GET /health.
enum metrics_calls : uint8_t {
	METRICS_UNKNOWN,
	METRICS_SERVING,
	METRICS_DRAINING,
	METRICS_FULL,
	METRICS_OFF,
	METRICS_FAILING
};

// The relay's state and enabled features, which relay-front needs for its health reports.
struct metrics_offer {
	uint16_t udp_port;
	enum metrics_calls calls;
	// 1 if the relay forwards packets between two of its own TURN clients. The [peers] settings
	// decide that.
	uint8_t hairpin;
	// 1 if relay-front must accept TCP and TLS clients (the setting [front] enabled).
	uint8_t front;
	// 1 if the configuration disables the daemon relay-services.
	uint8_t no_services;
	// 1 if the configuration has a floating or anycast address, which the machines of a site
	// share. relay-front then runs health probes, and sends their results to the control plane.
	uint8_t site;
	uint8_t no_udp; // 1 with [turn] udp = no
};

// The first message of relay-front.
struct metrics_hello {
	uint32_t version; // METRICS_VERSION
	uint32_t commit;  // lib/host/program_version.h
};
static_assert(sizeof(struct metrics_hello) == 8, "crosses a process boundary");

struct metrics_relay {
	char name[64];
	struct net_endpoint at;
};

// The message from the control plane to relay-front. It holds the metrics, and says which relays to
// probe. All strings are NUL-terminated.
struct metrics_message {
	uint32_t version;
	uint32_t log;              // the log level, from the setting [node] log
	struct net_endpoint serve; // where to serve metrics; NET_UNSPECIFIED: nowhere
	struct net_endpoint self;  // where to probe this relay; NET_UNSPECIFIED: do not probe
	// The probe's TURN credentials. If they are empty, the probe sends STUN Binding requests.
	char user[40], password[40];
	struct metrics_relay relays[METRICS_RELAYS_MAX];
	uint32_t relay_count;
	uint32_t length;                    // length of `text` in bytes
	char trouble[METRICS_TROUBLE_SIZE]; // why the relay is not ready; empty if it is ready
	struct metrics_offer offer;
	char text[]; // series for Prometheus
};
static_assert(sizeof(struct metrics_message) == 1328, "crosses a process boundary");
