// SPDX-License-Identifier: BSD-3-Clause
// Keeps a DPDK port's steering program loaded while the port is closed and opened again. That BPF
// program (XDP or tc) separates the relay's packets from the kernel's. Loading a program and
// finding its maps by id need privileges that the dataplane drops after its start. So the dataplane
// keeps descriptors of the loaded program. When the program is attached again, it still has all its
// maps, rules and counters.
//
// Only the main lcore calls these functions. Errors are negative errno values, as in load.h.
#pragma once

#include "ebpf/load.h"

struct steer_kept {
	int program;
	int sockets; // the XDP program's xsks_map
};
#define STEER_KEPT_NONE ((struct steer_kept){-1, -1})

// Stores in *kept the descriptors of the XDP program that is attached to the interface `ifname`.
// Call it after steer_configure (load.h) has set the program up.
int steer_keep(const char *ifname, struct steer_kept *kept);
// Keeps a descriptor of the tc program that this process has attached to ifname.
int steer_tc_keep(const char *ifname, struct steer_kept *kept);
void steer_kept_close(struct steer_kept *kept);

// Creates an in-memory file with a placeholder XDP program, for reopening a port. DPDK's driver
// loads a program from a file whenever it opens the port. Give the driver this file, and then call
// steer_attach_kept to restore the real program. Writes the file's path to `path`, and returns its
// descriptor, which the caller closes.
int steer_pass_file(char path[static STEER_PATH_SIZE]);
// Replaces the placeholder program that the driver has attached with the XDP program that
// steer_keep has kept. Gives that program the AF_XDP sockets of queues 0 to count - 1. Needs
// CAP_NET_ADMIN and CAP_BPF.
int steer_attach_kept(
	const char *ifname, const struct steer_kept *kept, const int *sockets, unsigned count);
// Attaches the kept tc program. Needs CAP_NET_ADMIN.
int steer_tc_attach_kept(const char *ifname, const struct steer_kept *kept);
