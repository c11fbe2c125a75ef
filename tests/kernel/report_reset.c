// SPDX-License-Identifier: BSD-3-Clause
// Preloaded into the dataplane: on SIGUSR1, port 0 reports a reset, as the driver of a virtual
// function does. No NIC of QEMU 7.2 reports one by itself.
#include <rte_ethdev.h>

#include <signal.h>

// DPDK exports these for its drivers. Only the address of the first device is needed.
extern char rte_eth_devices[];
int rte_eth_dev_callback_process(void *device, enum rte_eth_event_type event, void *details);

static void report(int number)
{
	(void)number;
	// The call takes a spinlock that the dataplane holds only while it opens or closes a port.
	// NOLINTNEXTLINE(bugprone-signal-handler)
	rte_eth_dev_callback_process(rte_eth_devices, RTE_ETH_EVENT_INTR_RESET, NULL);
}

__attribute__((constructor)) static void install(void)
{
	signal(SIGUSR1, report);
}
