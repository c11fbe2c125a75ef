// SPDX-License-Identifier: BSD-3-Clause
// What the modelled driver reports: its firmware, burst modes, extended counters and log messages.
// These files of bus.h make it log:
//
//    nicN.complains  an error, a warning and a notice at the start
//    nicN.narrow     an error, with which it refuses a second transmit queue
//    nicN.broken     the same for the first one
//    nicN.chatters   100,000 different errors at each reading of the extended counters
//    nicN.panics     rte_panic at that reading
//
// With NIC_TELLS=1, it logs the source of each IPv4 packet from the worker. No real driver does.
#pragma once

#include <stdint.h>

struct rte_mbuf;

// Gets each received burst, on its worker. Returns `count`.
uint16_t reports_received(struct rte_mbuf **buffers, uint16_t count);
