// SPDX-License-Identifier: BSD-3-Clause
// A PCP client that hears anything, at any time, from the router and from others. An input is rows:
// how many ms later, what it is (bits), size, bytes. A port is mapped only by who knows the nonce,
// and however the answers are, requests stay seldom.
//
// topic: portmap
#include "endpoint/portmap/pcp.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { FROM_ROUTER = 1, KNOWS_NONCE = 2, LONG_WAIT = 4, RELEASE = 8 };

static bool knows;
static uint64_t sent;

static void send_out(void *context, const struct endpoint_transport *destination,
	const uint8_t *message, size_t size)
{
	(void)context, (void)destination;
	if (size != PCP_MAP_SIZE || message[0] != PCP_VERSION)
		abort();
	sent++;
}

static void told(void *context, const struct pcp_event *event)
{
	(void)context;
	if (event->type == PCP_MAPPED && (!knows || event->external.port == 0))
		abort();
}

static void chance(void *context, void *out, size_t size)
{
	(void)context;
	memset(out, 0x5a, size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct pcp_config config = {
		.router = {4, {192, 168, 1, 1}, 0},
		.own = {4, {192, 168, 1, 2}, 40000},
		.random = chance,
	};
	const struct pcp_output output = {.send = send_out, .event = told};
	const struct endpoint_transport other = {4, {192, 168, 1, 3}, PCP_SERVER_PORT};
	const uint64_t start = 1000;
	uint64_t now = start, rows = 0;
	struct pcp pcp;

	sent = 0;
	knows = false;
	pcp_begin(&pcp, &config, &output, now);
	while (size >= 3) {
		uint8_t kind = data[1];
		size_t length = data[2] < size - 3 ? data[2] : size - 3;
		// Of its own size, so that a read behind it is noticed.
		uint8_t *copy = malloc(length > 0 ? length : 1);
		if (copy == NULL)
			return 0;
		memcpy(copy, data + 3, length);
		now += (uint64_t)data[0] * (kind & LONG_WAIT ? 10000 : 1);
		knows = (kind & KNOWS_NONCE) != 0 && length >= 36;
		if (knows)
			memcpy(copy + 24, pcp.map.nonce, PCP_NONCE_SIZE);
		pcp_tick(&pcp, now);
		pcp_receive(
			&pcp, kind & FROM_ROUTER ? &pcp.config.router : &other, copy, length, now);
		if (kind & RELEASE)
			pcp_release(&pcp, now);
		if (pcp_deadline(&pcp) < start)
			abort();
		free(copy);
		data += 3 + length;
		size -= 3 + length;
		rows++;
	}
	// One for each answer that wants one, and what time brings.
	if (sent > 3 + 3 * rows + (now - start) / 1000)
		abort();
	return 0;
}
