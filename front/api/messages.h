// SPDX-License-Identifier: BSD-3-Clause
// Messages between relay-controlplane and relay-front ("the front"), the daemon that accepts
// clients' TCP and TLS connections. They pass on <run>/front.sock (SOCK_SEQPACKET), and are little
// endian. Only relay-front's user may connect.
// - front_settings goes to the front when it connects, and after each change of the settings.
// - front_certificate follows front_settings, once for each certificate.
// - front_report goes to the control plane every second.
// - front_replace goes in both directions during an upgrade.
//
// Release 0.5 cuts front_settings and front_report off at FRONT_SETTINGS_FIRST and
// FRONT_REPORT_FIRST if only zeros follow. So a receiver accepts both sizes.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stddef.h>
#include <stdint.h>

enum {
	FRONT_SETTINGS_VERSION = 1,
	// Without these bits, a control plane of 0.5.0 sends no bandwidth limit and no blocklist.
	FRONT_TAKES = 0x410,
	FRONT_LISTEN_MAX = 16,
	FRONT_PORTS_MAX = 3,
	FRONT_EXTRA_MAX = 4,
	FRONT_PROXIES_MAX = 32,
	FRONT_CONNECTIONS_MAX = 1000000,
	FRONT_CERTIFICATES_MAX = 16,
	FRONT_PEM_MAX = 48 * 1024, // bytes of one certificate's chain and key together
};

struct front_settings {
	uint32_t version;
	uint32_t certificates; // number of front_certificate messages that follow
	uint32_t connections, prefix_connections;
	uint32_t listen_count;
	uint16_t port_count;
	uint16_t more_threads; // threads in addition to the main thread
	uint16_t ports[FRONT_PORTS_MAX];
	// After an upgrade, the old relay-front keeps serving its open connections for at most this
	// many seconds.
	uint16_t linger;
	struct net_address listen[FRONT_LISTEN_MAX]; // NET_UNSPECIFIED: not for the front
	// 1 if clients must use TLS 1.3.
	uint32_t tls13_only;
	uint16_t extra_count, proxy_count;
	// Additional endpoints on which the front listens, each with its own port. They come from
	// the setting [front] listen.
	struct net_endpoint extra[FRONT_EXTRA_MAX];
	struct net_prefix proxies[FRONT_PROXIES_MAX];
};
enum { FRONT_SETTINGS_FIRST = offsetof(struct front_settings, tls13_only) };
static_assert(FRONT_SETTINGS_FIRST == 352 && sizeof(struct front_settings) == 1224,
	"crosses a process boundary");

// The message with one certificate. `pem` holds the chain and then the private key, both in PEM.
struct front_certificate {
	uint32_t chain, key; // lengths in bytes of the chain and of the key in `pem`
	char pem[];
};
static_assert(sizeof(struct front_certificate) == 8, "crosses a process boundary");

// The message by which a new relay-front asks to replace the running one. The control plane
// forwards it to the running relay-front. It carries one end of a socket pair (SCM_RIGHTS), over
// which the old process then hands its listening sockets to the new one.
struct front_replace {
	uint32_t version;
	uint32_t reserved;
};
static_assert(sizeof(struct front_replace) == 8, "crosses a process boundary");

// The counters of relay-front, which count from its start. No counter identifies a client.
// clang-format off
#define FRONT_COUNTERS(X) \
	X(accepted) X(refused_full) X(refused_prefix) X(handshakes) X(handshakes_failed) X(handshakes_waited) \
	X(closed_silent) X(closed_slow) X(closed_unknown) X(closed_malformed) X(closed_too_big) \
	X(slow_reader_drops) X(ring_full) X(client_unknown) X(received) X(sent) X(pages) \
	X(to_services) X(services_busy) \
	X(tls_begun) X(tls_ended) X(tcp_allocations) X(tcp_allocations_ended) X(tls_allocations) X(tls_allocations_ended) \
	X(proxied) X(proxy_malformed) X(proxy_unnamed) X(refused_family) X(refused_duplicate) \
	X(no_descriptor)
// clang-format on

// Gives each counter its index in front_report.counters, such as FRONT_COUNT_accepted.
#define FRONT_ENUM_COUNTER(name) FRONT_COUNT_##name,
enum front_counter { FRONT_COUNTERS(FRONT_ENUM_COUNTER) FRONT_COUNTER_COUNT };

enum { FRONT_COUNTERS_ROOM = 31 };
static_assert((int)FRONT_COUNTER_COUNT <= (int)FRONT_COUNTERS_ROOM, "room for more");

struct front_report {
	uint32_t version;
	uint32_t connections;
	// For each TCP port in front_settings.ports: an errno if the front cannot listen on it,
	// else 0.
	int32_t port_errors[FRONT_PORTS_MAX];
	uint32_t threads; // number of threads
	// The errno if the front cannot use its shared-memory rings to the dataplane, else 0.
	int32_t rings_error;
	int32_t certificate_error; // errno if the certificates cannot be used, else 0
	uint64_t counters[FRONT_COUNTERS_ROOM];
	uint32_t takes; // FRONT_TAKES
	// The connections that the limit on open files allows.
	uint32_t connections_max;
	// For each endpoint in front_settings.extra: an errno if it is not served, else 0.
	int32_t extra_errors[FRONT_EXTRA_MAX];
};
enum { FRONT_REPORT_FIRST = offsetof(struct front_report, extra_errors) };
static_assert(FRONT_REPORT_FIRST == 288 && sizeof(struct front_report) == 304,
	"crosses a process boundary");
