// SPDX-License-Identifier: BSD-3-Clause
// See reports.h.
#include "tests/nic/reports.h"

#include "tests/nic/bus.h"

#include <rte_debug.h>
#include <rte_log.h>
#include <rte_mbuf.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define SAY(level, ...) rte_log(RTE_LOG_##level, RTE_LOGTYPE_USER1, "driver: " __VA_ARGS__)

// More than the dataplane's queue of answers holds. Each fourth one is 0.
constexpr unsigned COUNTERS = 8000;

static bool is(uint16_t port_id, const char *state)
{
	return bus_cable(port_id) && bus_is(bus_cable(port_id), state);
}

uint16_t reports_received(struct rte_mbuf **buffers, uint16_t count)
{
	for (uint16_t i = 0; i < count && getenv("NIC_TELLS"); i++) {
		const uint8_t *frame = rte_pktmbuf_mtod(buffers[i], const uint8_t *);
		if (frame[12] == 0x08 && frame[13] == 0)
			SAY(ERR,
				"bad packet of %u bytes from %u.%u.%u.%u (%02x%02x%02x%02x) port "
				"%u\n",
				buffers[i]->pkt_len, frame[26], frame[27], frame[28], frame[29],
				frame[26], frame[27], frame[28], frame[29],
				(unsigned)(frame[34] << 8 | frame[35]));
	}
	return count;
}

int rte_eth_tx_queue_setup(uint16_t port_id, uint16_t tx_queue_id, uint16_t nb_tx_desc,
	unsigned socket_id, const struct rte_eth_txconf *tx_conf)
{
	if (is(port_id, "broken") || (tx_queue_id > 0 && is(port_id, "narrow"))) {
		SAY(ERR, "no transmit queue %u\n", tx_queue_id);
		return -EINVAL;
	}
	if (tx_queue_id == 0 && is(port_id, "complains")) {
		SAY(ERR, "an error of 0000:ee:00.0\n");
		SAY(WARNING, "a warning without a newline");
		SAY(NOTICE, "a notice\n");
	}
	return REAL(rte_eth_tx_queue_setup)(port_id, tx_queue_id, nb_tx_desc, socket_id, tx_conf);
}

// bnxt_fw_version_get prints four numbers.
int rte_eth_dev_fw_version_get(uint16_t port_id, char *fw_version, size_t fw_size)
{
	if (!bus_cable(port_id))
		return REAL(rte_eth_dev_fw_version_get)(port_id, fw_version, fw_size);
	snprintf(fw_version, fw_size, "223.0.161.0");
	return 0;
}

int rte_eth_rx_burst_mode_get(uint16_t port_id, uint16_t queue_id, struct rte_eth_burst_mode *mode)
{
	if (!bus_cable(port_id))
		return REAL(rte_eth_rx_burst_mode_get)(port_id, queue_id, mode);
	*mode = (struct rte_eth_burst_mode){.info = "Vector AVX2"};
	return 0;
}

int rte_eth_tx_burst_mode_get(uint16_t port_id, uint16_t queue_id, struct rte_eth_burst_mode *mode)
{
	if (!bus_cable(port_id))
		return REAL(rte_eth_tx_burst_mode_get)(port_id, queue_id, mode);
	*mode = (struct rte_eth_burst_mode){.info = "Scalar"};
	return 0;
}

int rte_eth_xstats_get_names(
	uint16_t port_id, struct rte_eth_xstat_name *xstats_names, unsigned size)
{
	if (!bus_cable(port_id))
		return REAL(rte_eth_xstats_get_names)(port_id, xstats_names, size);
	for (unsigned i = 0; xstats_names && size >= COUNTERS && i < COUNTERS; i++)
		snprintf(xstats_names[i].name, sizeof(xstats_names[i].name), "counter_%u", i);
	return COUNTERS;
}

int rte_eth_xstats_get(uint16_t port_id, struct rte_eth_xstat *xstats, unsigned n)
{
	if (!bus_cable(port_id))
		return REAL(rte_eth_xstats_get)(port_id, xstats, n);
	if (is(port_id, "panics"))
		rte_panic("driver: the last words\n");
	for (unsigned i = is(port_id, "chatters") ? 100000 : 0; i > 0; i--)
		SAY(ERR, "chatter %u\n", i);
	for (unsigned i = 0; n >= COUNTERS && i < COUNTERS; i++)
		xstats[i] = (struct rte_eth_xstat){.id = i, .value = i % 4 ? i : 0};
	return COUNTERS;
}
