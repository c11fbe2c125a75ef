// SPDX-License-Identifier: BSD-3-Clause
// Queries the driver of a network interface by the ioctls of ethtool(8). Reading needs no
// privilege.
#pragma once

#include "lib/net/interface_verdict.h"

// Runs one ethtool ioctl on the interface `name`. `command` is a struct of <linux/ethtool.h> with
// `cmd` set. Returns 0 or a negative errno, which is -EOPNOTSUPP if the driver does not support the
// command.
int ethtool_ask(const char *name, void *command);

// Asks for a feature by the kernel's name for it, such as "rx-gro-hw", as "ethtool -K" does. Needs
// CAP_NET_ADMIN. Returns 0 or a negative errno. The kernel ignores a feature that is fixed.
int ethtool_set_feature(const char *name, const char *feature, bool on);

// Reads an interface's driver name, queue counts and offload features into *out. Values that the
// driver does not report stay 0.
//
// The caller must first set out->name to the interface, and out->master to its bond or bridge, or
// to "". The driver name of that bond or bridge goes to out->master_driver.
void ethtool_read(struct interface_facts *out);
