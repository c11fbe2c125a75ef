// SPDX-License-Identifier: BSD-3-Clause
// See queue_interrupts.h.

#include "lib/net/queue_interrupts.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static constexpr char GVE_BLOCK[] = "gve-ntfy-blk";

// Reads the number that follows `mark` in the name. Returns false if there is none.
static bool read_number(const char *name, const char *mark, unsigned *out)
{
	const char *at = strstr(name, mark);
	if (!at || !isdigit((unsigned char)at[strlen(mark)]))
		return false;
	const unsigned long number = strtoul(at + strlen(mark), nullptr, 10);
	*out = (unsigned)number;
	return number < QUEUE_INTERRUPTS_NONE;
}

// The first half of the blocks transmits, and the second half receives (gve_rx_idx_to_ntfy).
static unsigned queue_of_block(
	const struct interface_interrupts *all, unsigned block, unsigned channels)
{
	unsigned blocks = 0;
	for (size_t i = 0; i < all->count; i++)
		blocks += strstr(all->items[i].name, GVE_BLOCK) != nullptr;
	if (block >= blocks / 2)
		return block - blocks / 2;
	return block / 2 < channels ? block % channels : QUEUE_INTERRUPTS_NONE;
}

// ena and gve number their transmit queues for XDP after the ordinary ones.
unsigned queue_interrupts_queue(
	const struct interface_interrupts *all, size_t at, const char *interface, unsigned channels)
{
	// Intel, bnxt_en, nfp and vmxnet3. The interface's name tells them from a control queue.
	static const char *const kinds[] = {"TxRx", "rx", "tx", "rxtx"};
	const char *name = all->items[at].name;
	char mark[sizeof(all->items->name)];
	unsigned number;

	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
		snprintf(mark, sizeof(mark), "%s-%s-", interface, kinds[i]);
		if (read_number(name, mark, &number))
			return number;
	}
	if (read_number(name, "-Tx-Rx-", &number)) // ena
		return number % channels;
	if (read_number(name, GVE_BLOCK, &number))
		return queue_of_block(all, number, channels);
	if (read_number(name, "mlx5_comp", &number) || read_number(name, "-input.", &number) ||
		read_number(name, "-output.", &number)) // the last two: virtio_net
		return number;
	return QUEUE_INTERRUPTS_NONE;
}
