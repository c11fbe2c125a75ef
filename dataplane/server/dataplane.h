// SPDX-License-Identifier: BSD-3-Clause
// The whole dataplane of one process, as the main lcore sees it: what was configured, the ports,
// the workers, the tables they share, and the few facts that outlive a control plane connection
// (instance, tag key, drain). Made once before the workers start and only read after that, unless a
// member says otherwise. start/open.h makes it and takes it down.
#pragma once

#include "dataplane/port/port.h"
#include "dataplane/server/ports/buffers.h"
#include "dataplane/server/ports/self_restart.h"
#include "dataplane/server/requests/front_server.h"
#include "dataplane/server/mesh/native_requests.h"
#include "dataplane/server/requests/peer_review.h"
#include "dataplane/server/publish.h"
#include "dataplane/server/ports/recovery.h"
#include "dataplane/server/start/restart.h"
#include "dataplane/server/mesh/circuit_requests.h"
#include "dataplane/server/mesh/trunk_requests.h"
#include "dataplane/server/ports/xdp_cache.h"
#include "dataplane/stage/worker.h"
#include "dataplane/steering/homes.h"
#include "dataplane/table/guard_budgets.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/worker/worker_machine.h"
#include "lib/config/config.h"
#include "dataplane/server/requests/bandwidth.h"

#include <stdint.h>

struct fallback;
struct host;
struct steer_config;

enum { DATAPLANE_ERROR_SIZE = 1024 };

// main: rw
struct drain {
	bool on;
	bool ended; // the deadline has come and the workers were told to end all
	bool has_deadline;
	uint64_t deadline_ms; // dataplane_now_ms clock
};

// The range of relayed ports when it changes (settings.h). main: rw
struct settings {
	uint64_t changed_ms; // time of the change (dataplane_now_ms); 0: no earlier range
	uint64_t looked_ms;  // time of the last check for allocations in the earlier range
};

struct dataplane {
	const struct config *config;     // as at start, with the ports that `fallback` has chosen
	const struct config *configured; // before that choice
	struct fallback *fallback;
	struct publish publish;      // main: rw
	struct last_good *last_good; // for a start after a crash; NULL: none
	struct settings settings;
	struct buffers buffers;
	struct relay_ports *relay_ports;
	struct next_hops *next_hops;          // main: rw, workers: ro
	struct client_index *client_index;    // workers: rw; NULL: one worker
	struct guard_rules *guard_rules;      // main: rw, workers: ro
	struct leases *leases;                // main: rw, workers: ro but for next hops
	struct handles *handles;              // main, workers: rw
	struct native native;                 // main: rw
	struct trunk_server trunk;            // main: rw; its table: workers, too
	struct circuit_server circuit;        // the same
	struct api_guard_limits guard_limits; // main: rw

	struct steering_homes homes[2]; // [0] IPv4, [1] IPv6

	struct host *host;            // server/host/host.h; NULL: no door
	struct front_server front;    // main: rw
	struct xdp_cache xdp_cache;   // main: rw; its table: workers, too
	struct port ports[PORTS_MAX]; // in the order of the configuration
	unsigned port_count;
	struct recovery recovery;
	struct self_restart self_restart;
	struct worker *workers[WORKERS_MAX];
	unsigned worker_count;
	unsigned lcores[WORKERS_MAX]; // EAL's lcore id of each worker
	bool launched;
	unsigned launches; // of the workers, since the start

	uint64_t instance;   // random per start
	uint8_t tag_key[16]; // random, or from the ledger: quota tags
	uint8_t secret[32];  // random, or from the ledger; kept for the control plane
	uint64_t started_ms;
	bool hugepages;
	bool resumes; // this start follows a crash, or a restart that the dataplane has asked for
	struct drain drain; // main: rw
	struct peer_review peer_review;
	struct restart restart;     // main: rw
	struct bandwidth bandwidth; // main: rw; its limits: workers, too
	// Each worker's punts that found the control plane's queue full; main: rw
	uint64_t punts_dropped[WORKERS_MAX];

	struct doorbell doorbell; // workers ring it, main waits on it
	_Atomic bool stop;        // main: rw, workers: ro
};

// Fills the zeroed *out with the addresses and ports of the configuration.
void dataplane_take_addresses(struct node_addresses *out, const struct config *config);
// Returns the initial configuration of the steering programs.
struct steer_config dataplane_steering(const struct dataplane *dataplane);
// Starts the workers on their lcores.
int dataplane_launch(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE]);
// Ends the workers and waits for them. Safe when they never ran.
void dataplane_stop(struct dataplane *dataplane);

// Return the main lcore's monotonic clock in milliseconds, and the workers' clock. Shared tables
// use the workers' clock.
uint64_t dataplane_now_ms(void);
uint64_t dataplane_now_tsc(void);
// Returns the milliseconds until the drain deadline, or UINT32_MAX without a deadline.
uint32_t dataplane_drain_left(const struct dataplane *dataplane);
