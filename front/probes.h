// SPDX-License-Identifier: BSD-3-Clause
// Sockets for the relay's own probe (probe.h), and a Binding request to each relay of [relays]
// every ten seconds. One thread; nothing here waits.
#pragma once

#include "front/api/metrics_messages.h"
#include "front/probe.h"

#include <sys/socket.h>

#include <stdio.h>

struct relay_probe {
	struct metrics_relay relay;
	uint8_t transaction[STUN_TRANSACTION_LENGTH];
	uint64_t sent_us; // 0: it has answered
	struct probe_histogram histogram;
};

struct probes {
	int epoll; // gets the sockets
	struct probe self;
	struct net_endpoint at; // the relay, as the sockets are connected
	int own[PROBE_CLIENTS]; // -1: none
	struct relay_probe relays[METRICS_RELAYS_MAX];
	unsigned relay_count;
	int away[2];      // [0] IPv4, [1] IPv6
	uint64_t next_us; // when relays are asked again
};

void probes_open(struct probes *probes, int epoll);
void probes_close(struct probes *probes);
// What is to be probed from now on.
void probes_set(struct probes *probes, const struct metrics_message *message);
void probes_tick(struct probes *probes);
// Takes in what has come.
void probes_ready(struct probes *probes);
// As series.
void probes_write(const struct probes *probes, FILE *out);
// Why the relay is not ready. NULL: it is, or it is not probed.
const char *probes_trouble(const struct probes *probes);
// Returns whether the relay's own probe runs, but has no result yet.
bool probes_pending(const struct probes *probes);
// Forgets the recent loss of the relay's own probe, and checks its allocations.
void probes_restart(struct probes *probes);
// Gives a socket a listen address as its source. With [turn] udp or stun off, the relay answers no
// other source. The kernel itself would choose the interface's first address.
bool probes_bind(int fd, const struct net_address *own);
// Converts an endpoint for connect and sendto. Returns its size.
socklen_t probes_socket_address(const struct net_endpoint *at, struct sockaddr_storage *out);
