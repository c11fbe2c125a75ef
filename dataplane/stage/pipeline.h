// SPDX-License-Identifier: BSD-3-Clause
// The entry points of the packet pipeline. The pipeline is a series of steps ("stages"), and each
// stage handles a whole burst of packets. Only the worker (packet thread) that is passed as
// `worker` calls these functions.
#pragma once

#include <stdint.h>

struct api_native_deliver;
struct api_packet_send;
struct api_trunk_send;
struct rte_mbuf;
struct worker;

// Runs all stages on a burst that was received on `port`. Takes ownership of the mbufs.
void pipeline_run(struct worker *worker, uint16_t port, struct rte_mbuf **mbufs, uint16_t count,
	uint64_t now);
// Runs the stages on up to BURST_MAX messages from TCP clients. Also accepts UDP datagrams that a
// NAT rule of the kernel has redirected to the relay's listen port.
// - Each mbuf holds one message, with packet headers added in front as if it came from a NIC.
// - `way` says how all the messages arrived: on which TCP listen port, or by NAT (api/ways.h).
void pipeline_front(
	struct worker *worker, unsigned way, struct rte_mbuf **mbufs, unsigned count, uint64_t now);
// Runs the stages on datagrams that the worker has read from kernel UDP sockets rather than from
// DPDK (worker/sockets.h).
void pipeline_sockets(struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint64_t now);
// Runs the stages on packets that other workers have handed over, because this worker owns their
// TURN channels or permissions.
void pipeline_handed(struct worker *worker, struct rte_mbuf **mbufs, uint16_t count, uint64_t now);
// Sends `payload` as one UDP datagram for the control plane (API_PACKET_SEND), for example a reply
// to a TURN request. `send` gives the addresses and the length. Returns 0 or a negative errno.
// Never blocks.
int pipeline_send(struct worker *worker, const struct api_packet_send *send, const uint8_t *payload,
	uint64_t now);
// Sends a datagram from the control plane to each device that a user has registered with the relay
// (API_NATIVE_DELIVER). deliver->address is the user's 32-byte id. Returns the number of copies
// sent, or a negative errno. Never blocks.
int pipeline_deliver(struct worker *worker, const struct api_native_deliver *deliver,
	const uint8_t *payload, uint64_t now);
// Encrypts `message` and sends it to another relay as one datagram. `send` names the trunk (the
// link to that relay) and the message's length. Returns 0, or a negative errno that is listed at
// struct api_trunk_send. Never blocks.
int pipeline_trunk_send(struct worker *worker, const struct api_trunk_send *send,
	const uint8_t *message, uint64_t now);
// Retries the packets that wait for a neighbour's MAC address or for a TURN permission, and drops
// those that have waited too long. Each call does a bounded amount of work. The worker calls it in
// each iteration of its loop while any packet waits.
void pipeline_held(struct worker *worker, uint64_t now);
