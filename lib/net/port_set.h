// SPDX-License-Identifier: BSD-3-Clause
// A set of UDP or TCP ports, and the kernel's text format for it: "8080,20000-29999".
#pragma once

#include <stddef.h>
#include <stdint.h>

enum { PORT_SET_PORTS = 65536 };

struct port_set {
	uint64_t words[PORT_SET_PORTS / 64];
};

static inline bool port_set_has(const struct port_set *set, unsigned port)
{
	return set->words[port / 64] >> port % 64 & 1;
}

// Adds the ports from `first` to `last`. `last` must be below PORT_SET_PORTS.
void port_set_add(struct port_set *set, unsigned first, unsigned last);
void port_set_remove(struct port_set *set, const struct port_set *other);
// Returns how many of the ports from first to last are not in the set.
unsigned port_set_lacking(const struct port_set *set, unsigned first, unsigned last);

// Adds the ports that a text like "8080,20000-29999" lists, up to the first syntax error.
void port_set_parse(struct port_set *set, const char *text);
// Writes the set as text. Returns false if it does not fit.
bool port_set_format(const struct port_set *set, char *text, size_t size);

// The UDP ports that the kernel uses or may use, and that the relay must therefore avoid for TURN
// allocations.
struct busy_ports {
	// Ports that a kernel socket or the kernel's NAT uses now. No TURN allocation gets one of
	// them.
	struct port_set used;
	// `used` plus the kernel's ephemeral port range. An allocation gets an ephemeral port only
	// if no other port is free.
	struct port_set avoided;
	uint64_t version; // rises whenever the set of ports to avoid changes
};
