// SPDX-License-Identifier: BSD-3-Clause
// Lists the MSI and MSI-X interrupts of a NIC, from sysfs. Needs no privilege.
#pragma once

#include <stddef.h>

struct interface_interrupt {
	unsigned number; // as in /proc/irq
	char name[64];   // as in /proc/interrupts, such as "i40e-eth0-TxRx-3"
};

struct interface_interrupts {
	struct interface_interrupt *items; // by rising number; the caller frees it
	size_t count;
};

// Lists the interrupts of the NIC behind a kernel interface. Vectors that the driver has not
// requested are left out, and an interface without a NIC has none. Returns 0 or -ENOMEM.
[[nodiscard]] int interface_interrupts_list(const char *name, struct interface_interrupts *out);
// Does the same for a device's folder, such as /sys/bus/pci/devices/0000:3b:00.0.
[[nodiscard]] int interface_interrupts_of_device(
	const char *folder, struct interface_interrupts *out);
