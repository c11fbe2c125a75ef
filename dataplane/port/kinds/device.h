// SPDX-License-Identifier: BSD-3-Clause
// The steps that all kinds with a DPDK device share. The threads of port.h call these functions.
// Those that take `error` return 0, or a negative errno and a message.
//
// No offload is asked for: checksums and lengths are the stages' business, and what one driver
// does not do, none is asked to do.
#pragma once

#include "dataplane/port/port.h"

struct rte_eth_dev_info;

enum { DEVICE_ARGUMENTS_SIZE = 256 };

// Sets up one receive queue with `size` descriptors.
typedef int device_receiver(
	struct port *port, uint16_t queue, uint16_t size, char error[static PORT_ERROR_SIZE]);

// Creates a virtual device of this driver, and takes it.
[[nodiscard]] int device_add(struct port *port, const char *driver, const char *arguments,
	char error[static PORT_ERROR_SIZE]);
// Writes the port id of a device. mlx5 appends to the name of a merged one (lag.h). Returns 0 or
// a negative errno.
[[nodiscard]] int device_find(const char *device, uint16_t *id);
// Takes the device called port->device: its id, its driver and its MAC address. `limit` may lower
// port->queues before they are checked, and may be nullptr.
[[nodiscard]] int device_take(struct port *port,
	void (*limit)(struct port *port, const struct rte_eth_dev_info *info),
	char error[static PORT_ERROR_SIZE]);
// The default receiver.
[[nodiscard]] device_receiver device_receive;
// Sets up the queues of a configured device, and starts it.
[[nodiscard]] int device_run(struct port *port, uint16_t receive_size, device_receiver *receive,
	char error[static PORT_ERROR_SIZE]);
// Configures a virtual device, and runs it.
[[nodiscard]] int device_start(struct port *port, uint16_t receive_size, device_receiver *receive,
	char error[static PORT_ERROR_SIZE]);
// Closes a virtual device and removes it, so that one of the same name can be made again.
void device_remove(struct port *port);
// Returns false if the driver reports that the link is down.
bool device_has_link(const struct port *port);
