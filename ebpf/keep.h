// SPDX-License-Identifier: BSD-3-Clause
// Keeps a DPDK port's BPF program loaded while the port is closed and reopened. The program (XDP or
// tc) separates the relay's packets from the kernel's.
//
// The dataplane cannot load the program again or look up its maps, because it drops the necessary
// privileges after its start. So it holds descriptors of the program, and reattaches it later. The
// program's maps, rules and counters survive.
//
// Only the main lcore calls these functions. Errors are negative errno values, as in load.h.
#pragma once

#include "ebpf/load.h"

struct steer_kept {
	int program;
	int sockets; // descriptor of the XDP program's map of AF_XDP sockets (xsks_map)
};
#define STEER_KEPT_NONE ((struct steer_kept){-1, -1})

// Stores in *kept the descriptors of the XDP program that is attached to the interface `ifname`.
// Call it after steer_configure (load.h) has set the program up.
int steer_keep(const char *ifname, struct steer_kept *kept);
// Keeps a descriptor of the tc program that this process has attached to ifname.
int steer_tc_keep(const char *ifname, struct steer_kept *kept);
// Loads and configures the XDP or the tc program, and attaches it nowhere. The functions below can
// attach it later. Changes *handles and *kept only if it succeeds.
[[nodiscard]] int steer_load_spare(bool xdp, const struct steer_config *config,
	struct steer_handles *handles, struct steer_kept *kept);
void steer_kept_close(struct steer_kept *kept);

// Creates an in-memory file that holds a placeholder XDP program. Writes the file's path to `path`,
// and returns its descriptor, which the caller closes.
//
// DPDK's driver loads an XDP program from a file whenever it opens a port. To reopen a port, give
// the driver this file, and then restore the real program with steer_attach_kept.
int steer_pass_file(char path[static STEER_PATH_SIZE]);
// Reattaches the kept XDP program to a reopened port, replacing the temporary program from
// steer_pass_file. `sockets` are the AF_XDP sockets of queues 0 to count - 1, to which the kept
// program will redirect packets. Needs CAP_NET_ADMIN and CAP_BPF.
int steer_attach_kept(
	const char *ifname, const struct steer_kept *kept, const int *sockets, unsigned count);
// Attaches the kept tc program. Needs CAP_NET_ADMIN.
int steer_tc_attach_kept(const char *ifname, const struct steer_kept *kept);

// These two tell if the interface has no XDP program, or no tc filter in the place of ours.
bool steer_is_missing(const char *ifname);
bool steer_tc_is_missing(const char *ifname);
// Removes the kept XDP program from the interface, if it is attached there.
void steer_detach_kept(const char *ifname, const struct steer_kept *kept);
