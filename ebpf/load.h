// SPDX-License-Identifier: BSD-3-Clause
// Puts the steering programs where the frames are, and tells them what is the relay's.
//
// A port loads its program once, at the start, and keeps descriptors of it. It attaches the program
// whenever it opens: the XDP program for an AF_XDP port, the tc program for an AF_PACKET port. So
// the maps, rules and counters survive when a port is opened again.
//
// All functions: main lcore only, in the interface's network namespace. They swap the process-wide
// print hooks of libbpf and libxdp while they run, and print nothing. steer_load needs CAP_BPF and
// CAP_SYS_ADMIN. Attaching and detaching need CAP_NET_ADMIN. Without CAP_SYS_ADMIN, each program
// but the kept one counts as foreign. Errors are negative errno; beside those named: -ENODEV no
// such interface, -EPERM, -ENOMEM, and what the kernel answered.
#pragma once

#include "ebpf/maps.h"
#include "lib/net/address.h"

#include <stdint.h>

enum {
	STEER_NAME_SIZE = 16, // of a program, as the kernel keeps it, with its zero
};

// What is the relay's. Ports in host order.
struct steer_config {
	struct net_address addresses[STEER_ADDRESSES_MAX];
	unsigned address_count; // 1 to STEER_ADDRESSES_MAX
	uint16_t listen_port;
	uint16_t alternate_port;          // RFC 5780; 0: none
	uint16_t stun_first, stun_count;  // for Binding requests alone
	uint16_t relay_first, relay_last; // inclusive
};

// Descriptors of maps that the dataplane goes on using after it has dropped its privileges. -1:
// none.
struct steer_handles {
	int counters;
	int settings;
	int ports; // those that an allocation has
};
#define STEER_HANDLES_NONE ((struct steer_handles){-1, -1, -1})
void steer_handles_close(struct steer_handles *handles);

// A loaded program. -1: no descriptor.
struct steer_kept {
	int entry;   // the program that gets attached
	uint32_t id; // the kernel's number for `entry`
	int program; // the one that steers, and has the maps; for tc, that is the entry
	int slots;   // XDP: the programs that the entry calls
	int sockets; // XDP: the AF_XDP sockets
};
#define STEER_KEPT_NONE ((struct steer_kept){-1, 0, -1, -1, -1})

// Loads and configures the XDP or the tc program, and attaches it nowhere. The caller closes
// *handles and *kept. -EINVAL: config breaks its bounds.
[[nodiscard]] int steer_load(bool xdp, const struct steer_config *config,
	struct steer_handles *handles, struct steer_kept *kept);
// An XDP program that is still attached then passes everything, and its maps are freed.
void steer_kept_close(struct steer_kept *kept);

// If a dead dataplane has left its XDP program on ifname, puts the kept one in its place, in one
// step. Any other program stays. -EADDRINUSE: it is a living relay's. -EBUSY: it is foreign, and
// its name is in `foreign` if that can be read. Otherwise `foreign` is empty.
int steer_take_over(
	const char *ifname, const struct steer_kept *kept, char foreign[static STEER_NAME_SIZE]);
// The same, but also attaches the kept program to an interface that has none, and then returns 1.
int steer_attach(
	const char *ifname, const struct steer_kept *kept, char foreign[static STEER_NAME_SIZE]);
// Returns the kernel's words on why this thread's last steer_attach has failed, or "".
const char *steer_refusal(void);
// Makes the XDP program redirect a queue's frames to `socket`, until that is closed.
[[nodiscard]] int steer_add_socket(const struct steer_kept *kept, uint32_t queue, int socket);
// Removes the kept XDP program, or that of a dead dataplane. *kept may be STEER_KEPT_NONE.
void steer_detach(const char *ifname, const struct steer_kept *kept);

// Attaches the kept tc program, also in the place of a predecessor's. Returns 1, or 0 if it was
// attached already. -EBUSY as above.
int steer_tc_attach(
	const char *ifname, const struct steer_kept *kept, char foreign[static STEER_NAME_SIZE]);
// Removes the kept tc program, or a predecessor's. The clsact qdisc stays: others may have come to
// use it.
void steer_tc_detach(const char *ifname, const struct steer_kept *kept);

// Other relayed ports for a program that is at work: first-last, and earlier_first-earlier_last
// where allocations of before live still (the same range twice when there are none). No frame goes
// astray to a port that is and was relayed, as long as the old first-last lies within the new one
// or within the new earlier range.
int steer_relay_ports(const struct steer_handles *handles, uint16_t first, uint16_t last,
	uint16_t earlier_first, uint16_t earlier_last);

// Tells a program that is at work what gets datagrams to relayed ports without an allocation. The
// program has to know the owned ports by then (guard_maps.h).
int steer_unallocated(const struct steer_handles *handles, enum steer_unallocated unallocated);

// Sums each counter over the CPUs; for one thread. counters_fd: of struct steer_handles. Needs no
// privilege, so it works after the dataplane has dropped them.
int steer_counters(int counters_fd, uint64_t counters[static STEER_COUNTERS]);

// Short name for statistics: "client", "fragment", ... Any thread.
const char *steer_counter_name(enum steer_counter counter);
