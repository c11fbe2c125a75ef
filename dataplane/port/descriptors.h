// SPDX-License-Identifier: BSD-3-Clause
// Finds the file descriptors that a DPDK driver has opened for a queue. A worker (packet thread)
// needs them to wait for packets, and to erase old packets from a socket's mmap()ed rings. The
// drivers do not expose their descriptors. So this file compares the process's open descriptors
// before and after the queue's setup. The thread that sets up ports calls these functions.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum { DESCRIPTORS_NOTED = 4096 };

enum descriptor_kind {
	DESCRIPTOR_OTHER = 0,
	DESCRIPTOR_XDP,    // AF_XDP socket
	DESCRIPTOR_PACKET, // AF_PACKET socket
	DESCRIPTOR_TUN,    // TUN/TAP device
};

struct descriptors {
	uint64_t open[DESCRIPTORS_NOTED / 64];
};

// Takes a snapshot. It leaves out DESCRIPTOR_OTHER, because another thread may close such a
// descriptor, and a driver may then get its number.
void descriptors_note(struct descriptors *descriptors);
// Finds a descriptor of the given `kind` that was opened after descriptors_note took the snapshot
// `before`. Returns the lowest such descriptor that is at least `from`, or -1.
int descriptors_new(const struct descriptors *before, enum descriptor_kind kind, int from);

// Returns true if fd is an eventfd.
bool descriptors_is_event(int fd);

// Finds this process's mmap() of `socket` that was made with the file offset `offset`. Returns the
// mapping's address, or NULL. Sets *length to its size in bytes, a multiple of the page size.
void *descriptors_mapping(int socket, uint64_t offset, size_t *length);

// Identifies a socket that a DPDK driver has opened, so that descriptors_socket_end can release it
// if the driver leaks it.
struct descriptors_socket {
	int fd;
	uint64_t inode; // the socket's inode; 0: there is no socket
};
struct descriptors_socket descriptors_socket(int fd);
// Unmaps and closes the socket, unless its driver has done so.
void descriptors_socket_end(const struct descriptors_socket *socket);
