// SPDX-License-Identifier: BSD-3-Clause
// Prints the machine's NICs and RDMA devices for `relayctl report`, from sysfs, procfs and the
// ioctls of ethtool. Needs no privilege and no running relay.
//
// The output has no MAC address, GUID or GID. It has no RSS key either: with the key and the table,
// a reader could choose ports whose packets all reach one queue.
#pragma once

#include <stdio.h>

// Prints what `ethtool -i -l -g -x -S` shows of one interface, and its interrupts.
void hardware_print_interface(const char *name, FILE *out);
// Does that for all NICs and the first virtual interfaces, and adds the NICs that vfio-pci has.
void hardware_print_nics(FILE *out);
void hardware_print_rdma(FILE *out);
