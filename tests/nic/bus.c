// SPDX-License-Identifier: BSD-3-Clause
// See bus.h.
#include "tests/nic/bus.h"

#include <rte_dev.h>
#include <rte_eal.h>

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#pragma GCC diagnostic ignored "-Wunused-parameter"

enum { NICS = 2, ARGUMENTS_MAX = 128, PAUSE_US = 20000, RDMA_NAME_SIZE = 32 };

static const char *const null_devices[NICS] = {"net_null0", "net_null1"};
static const struct nic_profile *profile;
static struct cable cables[NICS];
static char names[NICS][RTE_ETH_NAME_MAX_LEN]; // of the ports
static _Atomic int nic_of[RTE_MAX_ETHPORTS];   // -1: another device
static struct {
	rte_eth_dev_cb_fn function;
	uint16_t port_id;
} listeners[NICS];

struct cable *bus_cable(uint16_t port_id)
{
	return nic_of[port_id] < 0 ? NULL : &cables[nic_of[port_id]];
}

int glob(const char *pattern, int flags, int (*errfunc)(const char *, int), glob_t *pglob)
{
	char moved[PATH_MAX];
	const bool is_modelled = strncmp(pattern, "/sys/bus/pci/", 13) == 0 ||
				 strcmp(pattern, "/sys/module/mlx5_ib") == 0;
	snprintf(moved, sizeof(moved), "%s%s", is_modelled ? getenv("RUNTIME_DIRECTORY") : "",
		pattern);
	return REAL(glob)(moved, flags, errfunc, pglob);
}

// mlx5_dev_interrupt_device_fatal reports a reset as a removal.
static enum rte_eth_event_type reset_event(void)
{
	return profile->bifurcated ? RTE_ETH_EVENT_INTR_RMV : RTE_ETH_EVENT_INTR_RESET;
}

static int find(const char *address)
{
	return strcmp(address, "0000:ee:00.1") == 0;
}

static bool is(int nic, const char *state)
{
	char path[PATH_MAX];
	snprintf(path, sizeof(path), "%s/nic%d.%s", getenv("RUNTIME_DIRECTORY"), nic, state);
	return REAL(access)(path, F_OK) == 0;
}

// Writes the name of a NIC's RDMA device. Returns false if it has none.
static bool find_rdma(int nic, char name[static RDMA_NAME_SIZE])
{
	char pattern[64];
	glob_t paths = {0};
	snprintf(pattern, sizeof(pattern), "/sys/bus/pci/devices/0000:ee:00.%d/infiniband/*", nic);
	const bool found = glob(pattern, 0, NULL, &paths) == 0;
	snprintf(name, RDMA_NAME_SIZE, "%s", found ? strrchr(paths.gl_pathv[0], '/') + 1 : "");
	globfree(&paths);
	return found;
}

// Follows mlx5_os_pci_probe_pf. Returns false if it finds no RDMA device.
static bool probe_rdma(int nic)
{
	char first[RDMA_NAME_SIZE], second[RDMA_NAME_SIZE];
	const bool merged = find_rdma(0, first) && !find_rdma(1, second);
	if (is(nic, "no_rdma"))
		return false;
	cables[0].second = merged ? &cables[1] : NULL;
	cables[1].owner = merged ? &cables[0] : NULL;
	// mlx5_device_bond_pci_match recognises a bond by this word, and mlx5_dev_spawn then
	// appends the name.
	const bool is_bond = merged && strstr(first, "bond");
	snprintf(names[nic], sizeof(names[nic]), "0000:ee:00.%d%s%s", nic, is_bond ? "_" : "",
		is_bond ? first : "");
	return true;
}

int access(const char *name, int type)
{
	static const char devices[] = "/sys/bus/pci/devices/";
	if (strncmp(name, devices, strlen(devices)) != 0)
		return REAL(access)(name, type);
	errno = ENOENT;
	return is(find(name + strlen(devices)), "away") ? -1 : 0;
}

bool bus_is(const struct cable *cable, const char *state)
{
	return is(cable != cables, state);
}

void bus_report_reset(const struct cable *cable)
{
	const int nic = cable != cables;
	if (listeners[nic].function && (!profile->bifurcated || cables[nic].reports_removal))
		listeners[nic].function(listeners[nic].port_id, reset_event(), NULL, NULL);
}

static void reset(int number)
{
	struct cable *cable = &cables[number == SIGUSR2];
	cable->started = false;
	if (profile->resetting == NIC_RESET_EVENT)
		bus_report_reset(cable);
}

static bool plug_cables(const char *list, char *kernels)
{
	for (int nic = 0; nic < NICS && *list; nic++) {
		char *end;
		const int kernel = kernels && *kernels ? (int)strtol(kernels, &kernels, 10) : -1;
		snprintf(cables[nic].interface, IF_NAMESIZE, "eth%d", nic);
		if (cable_plug(&cables[nic], (int)strtol(list, &end, 10), kernel) != 0)
			return false;
		list = end;
	}
	return true;
}

// Keeps DPDK away from the machine's PCI devices.
int rte_eal_init(int argc, char **argv)
{
	static char no_pci[] = "--no-pci", virtual_addresses[] = "--iova-mode=va";
	static char *kept[ARGUMENTS_MAX];
	const char *name = getenv("NIC_PROFILE"), *taps = getenv("NIC_CABLES");
	profile = name ? nic_profile_find(name) : NULL;
	if (!profile || !taps || argc + 3 > ARGUMENTS_MAX ||
		!plug_cables(taps, getenv("NIC_KERNELS"))) {
		fputs("the modelled NIC cannot start; check NIC_PROFILE and NIC_CABLES\n", stderr);
		abort();
	}
	signal(SIGUSR1, reset);
	signal(SIGUSR2, reset);
	int count = 0;
	for (int i = 0; i < argc; i++)
		if (strncmp(argv[i], "-a", 2) != 0)
			kept[count++] = argv[i];
	kept[count++] = no_pci;
	kept[count++] = virtual_addresses;
	return REAL(rte_eal_init)(count, kept);
}

int rte_eal_hotplug_add(const char *busname, const char *devname, const char *drvargs)
{
	const int nic = find(devname);
	if (strcmp(busname, "pci") != 0)
		return REAL(rte_eal_hotplug_add)(busname, devname, drvargs);
	while (is(nic, "blocks"))
		usleep(PAUSE_US);
	if (is(nic, "away"))
		return -EIO;
	if (!probe_rdma(nic))
		return -ENOENT;
	if (profile->bifurcated && !strstr(drvargs, "txq_inline_max=0")) // txq_set_params
		fputs("model: the driver keeps sent packets in its ring\n", stderr);
	nic_probe(&cables[nic].nic, profile);
	cables[nic].queues[1].hangs = cables[nic].queues[1].is_stopped = false;
	cables[nic].nic.macs[0].addr_bytes[3] = (uint8_t)nic;
	cables[nic].nic.macs[0].addr_bytes[4] = is(nic, "renamed");
	cables[nic].nic.mailbox_dead = is(nic, "hostless");
	if (cables[nic].nic.mailbox_dead)
		cables[nic].nic.macs[0].addr_bytes[1] = 0xEE;
	return REAL(rte_eal_hotplug_add)("vdev", null_devices[nic], "");
}

int rte_eal_hotplug_remove(const char *busname, const char *devname)
{
	const int nic = find(devname);
	if (strcmp(busname, "pci") != 0)
		return REAL(rte_eal_hotplug_remove)(busname, devname);
	keep_alive_stop(&cables[nic].keep_alive);
	pthread_mutex_lock(&cables[nic].lock);
	cables[nic].started = false;
	pthread_mutex_unlock(&cables[nic].lock);
	listeners[nic].function = NULL;
	for (bool leaks = is(nic, "leaks"); leaks;)
		leaks = rte_pktmbuf_alloc(cables[nic].queues[0].pool) != NULL;
	return REAL(rte_eal_hotplug_remove)("vdev", null_devices[nic]);
}

int rte_eth_dev_get_port_by_name(const char *name, uint16_t *port_id)
{
	const int nic = strncmp(name, "0000:", 5) == 0 ? find(name) : -1;
	if (nic >= 0 && strcmp(name, names[nic]) != 0)
		return -ENODEV;
	const int result =
		REAL(rte_eth_dev_get_port_by_name)(nic < 0 ? name : null_devices[nic], port_id);
	if (result == 0)
		nic_of[*port_id] = nic;
	return result;
}

int rte_eth_dev_get_name_by_port(uint16_t port_id, char *name)
{
	const int result = REAL(rte_eth_dev_get_name_by_port)(port_id, name);
	for (int nic = 0; result == 0 && nic < NICS; nic++)
		if (strcmp(name, null_devices[nic]) == 0)
			memcpy(name, names[nic], sizeof(names[nic]));
	return result;
}

int rte_eth_dev_callback_register(
	uint16_t port_id, enum rte_eth_event_type event, rte_eth_dev_cb_fn cb_fn, void *cb_arg)
{
	if (event == reset_event()) {
		listeners[nic_of[port_id]].port_id = port_id;
		listeners[nic_of[port_id]].function = cb_fn;
	}
	return 0;
}
