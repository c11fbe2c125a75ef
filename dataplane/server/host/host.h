// SPDX-License-Identifier: BSD-3-Clause
// The kernel's door: datagrams to the relay that the ports do not bring, because the kernel has to
// put them together (fragments), to cut them up (merged ones), or because they never leave this
// machine. The kernel gives them to the workers' sockets (ebpf/door.h, worker/sockets.h).
//
// The main thread gets only the start of a flow from another address to a listen port
// (ebpf/door_flows.h). The kernel's NAT may have redirected it, and asking that takes a capability
// that workers lack (redirects.h). For these datagrams, memory is bounded by HOST_BUFFERS and work
// by HOST_RATE. No network (/24, /56) gets more than a quarter of it. Main lcore; opened before the
// process gives up its privileges.
#pragma once

#include "dataplane/api/counters.h"
#include "ebpf/load.h"

#include <stdint.h>

struct dataplane;
struct host;
struct rte_mbuf;
struct rte_mempool;

enum {
	HOST_BUFFERS = 256,
	HOST_RATE = 100000, // datagrams a second
	HOST_SHARE = 4,     // of which one network gets a quarter
	HOST_ERROR_SIZE = 160,
};

extern const char *const host_counter_names[HOST_COUNTER_COUNT];

// Makes dataplane->host with its large buffers, after the ports have started. with_door: also opens
// the sockets, and has the kernel give them what is the relay's. False: the cause is in `error`.
[[nodiscard]] bool host_open(
	struct dataplane *dataplane, bool with_door, char error[static HOST_ERROR_SIZE]);
// Closes it and the workers' sockets. No worker may run.
void host_close(struct dataplane *dataplane);
// For AF_PACKET ports that were opened a second time: their sockets shall not get what comes by the
// door. 0 or -errno.
int host_filter(const struct host *host);
// errno of the last host_open that failed; 0: none has.
int host_error(void);

// To be watched for reading.
int host_socket(const struct host *host);
// Returns the steering program of the port with this index. The index behind the last port is that
// of the door, whose descriptors are -1 if there is none.
const struct steer_handles *host_steering(const struct dataplane *dataplane, unsigned index);
// Returns the sum of the main thread and the workers.
uint64_t host_count(const struct dataplane *dataplane, enum host_counter counter);

// Takes in one batch of datagrams. Returns how many there were.
unsigned host_receive(struct dataplane *dataplane);
// Gives a worker a frame from host_buffers, within the limits for its source. Owns the frame.
void host_hand_frame(
	struct dataplane *dataplane, const struct net_address *source, struct rte_mbuf *mbuf);
// The buffers, for workers that get large datagrams from elsewhere. They say so by host_used.
struct rte_mempool *host_buffers(const struct host *host);
void host_used(struct host *host, uint64_t now_ms);
// Removes idle flows, and wipes what datagrams have left in free buffers. Several times a second.
void host_tick(struct dataplane *dataplane, uint64_t now_ms);
