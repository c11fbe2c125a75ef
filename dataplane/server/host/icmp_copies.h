// SPDX-License-Identifier: BSD-3-Clause
// Brings ICMP errors to the workers while a port is bifurcated. They need them for path MTUs and
// for Data indications (RFC 8656 11.5). A flow rule cannot see the packet that an error quotes, so
// the kernel gets all ICMP, and raw sockets receive a copy. The limits of host.h apply. Main lcore.
#pragma once

struct dataplane;

// Opens the raw socket of a family (AF_INET, AF_INET6). Returns its descriptor, or a negative
// errno.
[[nodiscard]] int icmp_copies_open(int family);
// Gives the workers one batch of the socket's errors that quote UDP. Returns how many it has read.
unsigned icmp_copies_receive(struct dataplane *dataplane, int fd, int family);
