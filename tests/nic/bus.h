// SPDX-License-Identifier: BSD-3-Clause
// The PCI bus of the modelled NICs, which have the addresses 0000:ee:00.0 and 0000:ee:00.1. DPDK's
// null device lies below each. NIC_PROFILE names their profile, and NIC_CABLES has the number of an
// inherited TAP descriptor for each. NIC_KERNELS has those of bifurcated NICs' interfaces, which
// are called ethN. The folder sys in RUNTIME_DIRECTORY stands in for /sys. If only the first NIC
// has an RDMA device there, the two are ports of one ConnectX that Linux has merged for a bond.
//
// The test plays the host of two virtual functions. SIGUSR1 resets the first, and SIGUSR2 the
// second. These files in RUNTIME_DIRECTORY change a NIC N while they exist:
//
//    nicN.away      /sys lacks the device, and the probe fails, as iavf_init_vf does
//    nicN.no_rdma   the probe finds no RDMA device, as for function 1 of a merged ConnectX
//    nicN.blocks    the probe waits, as iavf_check_vf_reset_done does
//    nicN.renamed   the probe finds another MAC address
//    nicN.refuses   the NIC takes no further flow rule
//    nicN.leaks     the driver loses all free packet buffers when it is removed
//    nicN.hostless  the probe gets no answer and draws a MAC address, as eth_igbvf_dev_init does
//    nicN.paused    pause frames hold the transmit queues, from the next query of the link on
//    nicN.unplugged the same, but the link is down
//    nicN.hangs     transmit queue 1 stops at the next query of the link, and works again after a
//                   probe; i40e_handle_mdd_event only logs such a stop
//    nicN.stops     the same for receive queue 1
//    nicN.bmc       a BMC shares the MAC and sends all the time, also after a reset
//    nicN.phyless   the firmware reports no link, but the MAC's register does
//    nicN.uncounted the driver does not count the packets that it sends
#pragma once

#include "tests/nic/cable.h"

#include <dlfcn.h>

#define REAL(function) ((__typeof__(&(function)))dlsym(RTLD_NEXT, #function))

// Returns the NIC that has this port id now, or NULL for another device.
struct cable *bus_cable(uint16_t port_id);
// Returns true while the file of this state exists for a NIC.
bool bus_is(const struct cable *cable, const char *state);
// Raises the driver's event for a reset.
void bus_report_reset(const struct cable *cable);
