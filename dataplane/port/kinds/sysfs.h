// SPDX-License-Identifier: BSD-3-Clause
// Reads what /sys tells of the NIC at a PCI address. The threads of port.h call these
// functions.
#pragma once

#include "lib/net/interface_verdict.h"

// Tells if a file exists in /sys/FOLDER/NAME. `below` is the rest of its path, and may
// have wildcards.
[[nodiscard]] bool sysfs_has(const char *folder, const char *name, const char *below);
// Reads the NIC's interface, as interface_link_facts does. Returns false if there is none.
[[nodiscard]] bool sysfs_interface(const char *address, struct interface_facts *out);
