// SPDX-License-Identifier: BSD-3-Clause
// Sends a command without attributes to a family of generic netlink, and waits for the answers.
#pragma once

#include <libmnl/libmnl.h>

// Looks up the family by its name, and then works like netlink_ask. `flags` is NLM_F_DUMP or
// NLM_F_ACK. Returns 0 or a negative errno, which is -ENOENT if the kernel lacks the family.
int generic_netlink_ask(
	const char *name, uint8_t command, uint16_t flags, mnl_cb_t each, void *context);
