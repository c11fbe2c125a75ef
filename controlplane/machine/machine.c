// SPDX-License-Identifier: BSD-3-Clause
// The facts of machine.h: network.c reads the interfaces and addresses, this file what drivers,
// /proc and /sys tell.
#include "controlplane/machine/machine.h"

#include "controlplane/machine/network.h"
#include "controlplane/machine/sockets.h"
#include "lib/crypto/cpu.h"
#include "lib/host/conntrack.h"
#include "lib/host/ethtool.h"
#include "lib/sandbox/sandbox.h"

#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <linux/capability.h>
#include <linux/ethtool.h>
#include <pwd.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

enum { DUMP_TRIES = 3 };

const struct machine_interface *machine_find(const struct machine *machine, const char *name)
{
	for (size_t i = 0; i < machine->interface_count; i++)
		if (strcmp(machine->interfaces[i].facts.name, name) == 0)
			return &machine->interfaces[i];
	return NULL;
}

const struct machine_interface *machine_find_index(const struct machine *machine, int index)
{
	for (size_t i = 0; index && i < machine->interface_count; i++)
		if (machine->interfaces[i].facts.index == index)
			return &machine->interfaces[i];
	return NULL;
}

const struct machine_address *machine_find_address(
	const struct machine *machine, const struct net_address *address)
{
	for (size_t i = 0; i < machine->address_count; i++)
		if (net_address_equal(&machine->addresses[i].address, address))
			return &machine->addresses[i];
	return NULL;
}

// ---- drivers ----

static long read_number(const char *path, long otherwise)
{
	char text[32], *end;
	topology_read_line(path, text, sizeof(text));
	long number = strtol(text, &end, 10);
	return end == text ? otherwise : number;
}

int machine_read_pci_node(const char *bus)
{
	char path[96];
	snprintf(path, sizeof(path), "/sys/bus/pci/devices/%.32s/numa_node", bus);
	return (int)read_number(path, -1);
}

// Returns true if the kernel drives another device of the NIC's IOMMU group. vfio gives out only
// whole groups, but it tolerates PCIe ports and the driver pci-stub.
static bool shares_group(const char *bus)
{
	char pattern[112];
	glob_t paths = {0};
	unsigned driven = 0;
	snprintf(pattern, sizeof(pattern), "/sys/bus/pci/devices/%s/iommu_group/devices/*/driver",
		bus);
	glob(pattern, 0, NULL, &paths);
	for (size_t i = 0; i < paths.gl_pathc; i++) {
		char link[256] = "";
		if (readlink(paths.gl_pathv[i], link, sizeof(link) - 1) < 0)
			continue;
		const char *driver = basename(link);
		driven += strcmp(driver, "pcieport") != 0 && strcmp(driver, "pci-stub") != 0 &&
			  strcmp(driver, "vfio-pci") != 0;
	}
	globfree(&paths);
	return driven > 1;
}

// Looks where DPDK's ice_load_pkg does. Debian's DPDK lacks libarchive, and reads no compressed
// file.
static bool has_ice_package(void)
{
	glob_t paths = {0};
	const bool found = glob("/lib/firmware/{updates/,}intel/ice/ddp/ice.pkg", GLOB_BRACE, NULL,
				   &paths) == 0;
	globfree(&paths);
	return found;
}

// Returns why the NIC should not be bound to vfio-pci, or NULL. DPDK has a counterpart of each
// listed driver.
static const char *why_not_whole(const struct machine_interface *interface)
{
	static const char *const drivers[] = {"virtio_net", "e1000", "e1000e", "igb", "igc",
		"ixgbe", "ixgbevf", "i40e", "ice", "iavf", "bnxt_en"};
	enum { IOMMU_FEATURE = 33 }; // VIRTIO_F_ACCESS_PLATFORM
	char path[96], features[80];
	snprintf(path, sizeof(path), "/sys/bus/pci/devices/%s/iommu_group", interface->bus);
	if (!interface->bus[0] || access(path, F_OK))
		return "no IOMMU covers the NIC; switch on VT-d or AMD-Vi in the firmware";
	if (shares_group(interface->bus))
		return "another device is in its IOMMU group";
	snprintf(path, sizeof(path), "/sys/class/net/%s/device/features", interface->facts.name);
	topology_read_line(path, features, sizeof(features));
	if (features[0] && (strlen(features) <= IOMMU_FEATURE || features[IOMMU_FEATURE] != '1'))
		return "the NIC bypasses the IOMMU; set iommu_platform=on in the hypervisor";
	if (strcmp(interface->facts.driver, "ice") == 0 && !has_ice_package())
		return "DPDK needs the DDP package; install /lib/firmware/intel/ice/ddp/ice.pkg, "
		       "uncompressed";
	for (size_t i = 0; i < sizeof(drivers) / sizeof(*drivers); i++)
		if (strcmp(interface->facts.driver, drivers[i]) == 0)
			return NULL;
	return "setup does not choose DPDK for NICs with this driver";
}

static void read_driver(struct machine_interface *interface)
{
	struct ethtool_drvinfo info = {.cmd = ETHTOOL_GDRVINFO};
	ethtool_read(&interface->facts);
	if (ethtool_ask(interface->facts.name, &info) < 0 || !strchr(info.bus_info, ':'))
		return;
	snprintf(interface->bus, sizeof(interface->bus), "%.*s", MACHINE_DRIVER_SIZE - 1,
		info.bus_info);
	interface->bifurcated = strcmp(interface->facts.driver, "mlx5_core") == 0;
	interface->not_whole = interface->bifurcated ? NULL : why_not_whole(interface);
	interface->whole = !interface->not_whole;
	// virtio_net reports the address of its parent PCI device, which has the node.
	interface->numa_node = machine_read_pci_node(interface->bus);
}

// The pods of a Kubernetes node get their NIC's MTU, and may come later.
static void note_jumbo_frames(struct machine *machine)
{
	bool needed = getenv("KUBERNETES_SERVICE_HOST") != nullptr;
	for (size_t i = 0; i < machine->interface_count; i++) {
		const struct interface_facts *facts = &machine->interfaces[i].facts;
		needed |= facts->up && !interface_is_nic(facts) && facts->mtu > 1500;
	}
	for (size_t i = 0; i < machine->interface_count; i++)
		machine->interfaces[i].facts.needs_jumbo = needed;
}

// ---- the host ----

static uint64_t read_available_mib(void)
{
	char line[128];
	unsigned long long kib = 0;
	FILE *file = fopen("/proc/meminfo", "re");
	while (file && kib == 0 && fgets(line, sizeof(line), file))
		sscanf(line, "MemAvailable: %llu kB", &kib);
	if (file)
		fclose(file);
	return kib / 1024;
}

static bool has_entries(const char *folder)
{
	DIR *directory = opendir(folder);
	bool found = false;
	for (const struct dirent *entry; directory && !found && (entry = readdir(directory));)
		found = entry->d_name[0] != '.';
	if (directory)
		closedir(directory);
	return found;
}

static void read_host(struct machine *out)
{
	cpu_set_t cpus;
	if (sched_getaffinity(0, sizeof(cpus), &cpus) != 0)
		CPU_ZERO(&cpus);
	out->cpus = (unsigned)CPU_COUNT(&cpus);
	topology_read(&out->topology, &cpus, topology_read_line);
	topology_read_line(
		"/sys/devices/system/cpu/online", out->online_cpus, sizeof(out->online_cpus));
	out->memory_mib = read_available_mib();
	out->hugepages = (unsigned)read_number(
		"/sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages", 0);
	const unsigned reserved =
		(unsigned)read_number("/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages", 0);
	out->hugepages_used = reserved > out->hugepages ? reserved - out->hugepages : 0;
	out->lacks_clmul = !cpu_has_clmul();
	out->iommu = has_entries("/sys/kernel/iommu_groups");
	out->vfio = access("/sys/bus/pci/drivers/vfio-pci", F_OK) == 0;
}

static enum machine_rights read_rights(void)
{
	struct rlimit locked = {0};
	char users[64];
	// Only the first user namespace maps all users. In others, capabilities do not permit BPF.
	topology_read_line("/proc/self/uid_map", users, sizeof(users));
	if ((users[0] && !strstr(users, "4294967295")) || !sandbox_has_capability(CAP_NET_RAW))
		return MACHINE_MAY_SOCKET;
	getrlimit(RLIMIT_MEMLOCK, &locked);
	if (sandbox_has_capability(CAP_NET_ADMIN) && sandbox_has_capability(CAP_BPF) &&
		sandbox_has_capability(CAP_SYS_ADMIN) &&
		(sandbox_has_capability(CAP_IPC_LOCK) || locked.rlim_cur == RLIM_INFINITY))
		return MACHINE_MAY_XDP;
	return sandbox_has_capability(CAP_CHOWN) ? MACHINE_MAY_PACKET : MACHINE_MAY_SOCKET;
}

int machine_read(struct machine *out, bool with_sockets)
{
	int result = -EINTR;
	*out = (struct machine){0};
	for (int try = 0; result == -EINTR && try < DUMP_TRIES; try++) {
		machine_forget(out);
		result = network_read_interfaces(out);
		if (!result)
			result = network_read_addresses(out);
	}
	if (result)
		return result;
	for (size_t i = 0; i < out->address_count; i++)
		if (out->addresses[i].lasting)
			out->addresses[i].way_out =
				network_egress_interface(&out->addresses[i].address);
	for (size_t i = 0; i < out->interface_count; i++)
		read_driver(&out->interfaces[i]);
	note_jumbo_frames(out);
	if (with_sockets)
		sockets_read(false, &out->sockets, &out->socket_count);
	topology_read_line("/proc/sys/net/ipv4/ip_local_port_range", out->local_ports,
		sizeof(out->local_ports));
	topology_read_line("/proc/sys/net/ipv4/ip_local_reserved_ports", out->reserved_ports,
		sizeof(out->reserved_ports));
	out->user = geteuid();
	out->masquerades = conntrack_is_forwarding() && conntrack_in_use();
	return 0;
}

int machine_read_whole(struct machine *out)
{
	int result = machine_read(out, true);
	if (result)
		return result;
	network_read_xdp(out);
	ruleset_read(&out->ruleset);
	const struct passwd *coturn = getpwnam("turnserver");
	out->coturn_user = coturn ? coturn->pw_uid : 0;
	out->rights = read_rights();
	read_host(out);
	return 0;
}

void machine_read_dataplane(struct machine *machine, const char *run)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/dataplane.sock", run);
	machine->dataplane_runs = access(path, F_OK) == 0 || errno == EACCES;
}

void machine_forget(struct machine *machine)
{
	free(machine->interfaces);
	free(machine->addresses);
	free(machine->sockets);
	ruleset_forget(&machine->ruleset);
	*machine = (struct machine){0};
}

bool machine_are_siblings(
	const struct machine_interface *one, const struct machine_interface *other)
{
	return one != other && one->bifurcated && other->bifurcated &&
	       interface_is_bonded(&one->facts) && one->master == other->master &&
	       strncmp(one->bus, other->bus, strcspn(one->bus, ".")) == 0;
}
