// SPDX-License-Identifier: BSD-3-Clause
// Compares the queues on which a port's packets arrive with what its steering promises. A driver
// may accept a setting, read it back, and still not apply it, so only the packets can tell.
//
// The workers mark each flow as right or wrong, in one of 256 bits. So one busy flow counts once,
// and no address is kept. Clients and peers of each family are judged apart, because a NIC can
// steer one of them rightly by chance. A verdict is final until main begins a new round.
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct node_addresses;
struct relay_ports;

enum {
	AUDIT_FLOW_WORDS = 4,
	AUDIT_WRONG_FLOWS = 16,  // so many fail the audit
	AUDIT_RIGHT_FLOWS = 128, // so many pass it, unless it has failed before
	AUDIT_KEY_SIZE = 64,
	AUDIT_TABLE_MAX = 4096,
	AUDIT_ANY_WORKER = 0xFF,
};

struct audit_tally {
	_Atomic uint64_t right[AUDIT_FLOW_WORDS], wrong[AUDIT_FLOW_WORDS]; // workers: rw, main: rw
};

// What one family's steering promises. main: rw while `round` is 0, workers: ro
struct audit_promise {
	const uint8_t *homes; // the worker of each relayed port, by port / 2; NULL: no promise
	uint32_t entries;     // of the RSS table; 0: no promise about clients
	_Alignas(4) uint8_t key[AUDIT_KEY_SIZE];
	uint8_t table[AUDIT_TABLE_MAX]; // workers
};

struct steering_audit {
	// A worker takes part in a round once it has found its queue empty, because older packets
	// were steered by older settings. 0: no audit runs. main: rw, workers: ro
	_Atomic uint32_t round;
	uint32_t rounds;                         // main: rw
	struct audit_tally clients[2], peers[2]; // [0] IPv4, [1] IPv6
	struct audit_promise promises[2];
};

// Stops the audit, so that the promises may change. Main lcore.
void steering_audit_end(struct steering_audit *audit);
// Forgets all verdicts and begins a new round, if there is a promise. Main lcore.
void steering_audit_begin(struct steering_audit *audit);
// Tells if a family's packets have broken its promise. slot: 0 for IPv4, 1 for IPv6. Main lcore.
bool steering_audit_has_failed(const struct steering_audit *audit, unsigned slot);

// Judges a frame that a queue of this worker has received. Any worker.
void steering_audit_frame(struct steering_audit *audit, const struct node_addresses *addresses,
	const struct relay_ports *relay_ports, unsigned worker, const uint8_t *frame,
	size_t length);
