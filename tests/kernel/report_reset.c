// SPDX-License-Identifier: BSD-3-Clause
// Preloaded into the dataplane: on SIGUSR1, a NIC reports a reset, as the driver of a virtual
// function does. No NIC of QEMU 7.2 reports one by itself. RESET_NIC has its PCI address; without
// it, DPDK's port 0 reports.
#include <rte_ethdev.h>

#include <signal.h>
#include <stdlib.h>

// DPDK exports these for its drivers. Only the address of the first device is needed.
extern char rte_eth_devices[];
void *rte_eth_dev_allocated(const char *name);
int rte_eth_dev_callback_process(void *device, enum rte_eth_event_type event, void *details);

static const char *address;

static void report(int number)
{
	(void)number;
	// The calls take spinlocks that the dataplane holds only while it opens or closes a port.
	// NOLINTNEXTLINE(bugprone-signal-handler)
	void *device = address ? rte_eth_dev_allocated(address) : rte_eth_devices;
	// NOLINTNEXTLINE(bugprone-signal-handler)
	rte_eth_dev_callback_process(device, RTE_ETH_EVENT_INTR_RESET, NULL);
}

__attribute__((constructor)) static void install(void)
{
	address = getenv("RESET_NIC");
	signal(SIGUSR1, report);
}
