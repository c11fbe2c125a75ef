// SPDX-License-Identifier: BSD-3-Clause
// As rss.h, for the NIC of an af_xdp port: the kernel's driver gets the plan by ethtool.
// port/nic_queues.h has saved the NIC's own settings before. Main lcore.
#pragma once

#include "dataplane/steering/rss_plan.h"

// Returns the entries of the NIC's table if its hash can be predicted, or 0.
unsigned rss_kernel_table_size(const char *interface);

// Sets key, table and hashed fields, and reads them back. queue_of: the queue for a worker and the
// n-th entry. Returns 0, or a negative errno after it has put the earlier settings back.
int rss_kernel_program(const char *interface, const struct rss_plan *plan,
	uint16_t (*queue_of)(const void *context, unsigned worker, unsigned n),
	const void *context);

// Replaces the plan by a random key, and a table that goes round `queues` queues.
void rss_kernel_make_plain(const char *interface, unsigned queues);
