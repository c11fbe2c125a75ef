// SPDX-License-Identifier: BSD-3-Clause
// The kernel's door: datagrams to the relay that the ports do not bring, because the kernel has to
// put them together (fragments), to cut them up (merged ones), or because they never leave this
// machine. The kernel gives them all to one UDP socket (ebpf/door.h). Here they get the headers
// back that they came with, in buffers of their own, and go to the worker that owns the mapping.
// A raw socket takes what the relay sends to this machine, by an interface that is no port, or to
// clients whose datagrams the kernel has redirected (redirects.h).
//
// Memory is bounded by HOST_BUFFERS, work by HOST_RATE, and no network (/24, /56) gets more than a
// quarter of it. Main lcore; opened before the process gives up its privileges.
#pragma once

#include "ebpf/load.h"

#include <stdbool.h>
#include <stdint.h>

struct dataplane;
struct host;
struct rte_mbuf;
struct rte_mempool;

enum {
	HOST_BUFFERS = 256,
	HOST_DATAGRAM_MAX = 9216, // bytes of payload
	HOST_RATE = 100000,       // datagrams a second
	HOST_SHARE = 4,           // of which one network gets a quarter
	HOST_BATCH = 32,
	HOST_ERROR_SIZE = 160,
};

// clang-format off
#define HOST_COUNTERS(X) \
	X(datagrams) X(too_big) X(rate) X(share) X(no_buffer) X(ring_full) X(to_kernel) X(to_kernel_failed)
// clang-format on
#define HOST_ENUM_COUNTER(name) HOST_##name,
enum host_counter { HOST_COUNTERS(HOST_ENUM_COUNTER) HOST_COUNTER_COUNT };
extern const char *const host_counter_names[HOST_COUNTER_COUNT];

// Opens the sockets, and has the kernel give us what is the relay's. After the ports have started.
// NULL, and the cause in error: the relay serves everything else.
struct host *host_open(const struct steer_config *steer, char error[static HOST_ERROR_SIZE]);
void host_close(struct host *host);
// For AF_PACKET ports that were opened a second time: their sockets shall not get what comes by the
// door. 0 or -errno.
int host_filter(const struct host *host);
// errno of the last host_open that failed; 0: none has.
int host_error(void);

// To be watched for reading.
int host_socket(const struct host *host);
// For settings.c, when other ports are relayed.
const struct steer_handles *host_steering(const struct host *host);
uint64_t host_count(const struct host *host, enum host_counter counter);

// Takes in up to HOST_BATCH datagrams. Returns how many there were.
unsigned host_receive(struct dataplane *dataplane);
// Gives an IP packet to the kernel; wipes and frees it.
void host_send(struct host *host, struct rte_mbuf *mbuf);
// The buffers, for workers that get large datagrams from elsewhere. They say so by host_used.
struct rte_mempool *host_buffers(const struct host *host);
void host_used(struct host *host, uint64_t now_ms);
// Once in a while: wipes what datagrams have left in free buffers.
void host_tick(struct host *host, uint64_t now_ms);
