// SPDX-License-Identifier: BSD-3-Clause
// See hardware.h.

#include "controlplane/relayctl/hardware.h"

#include "lib/file/file.h"
#include "lib/host/ethtool.h"
#include "lib/host/ethtool_rss.h"
#include "lib/net/interface_interrupts.h"

#include <linux/ethtool.h>
#include <net/if.h>
#include <sys/param.h>

#include <errno.h>
#include <glob.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

constexpr unsigned VIRTUAL_MAX = 16; // a host of containers has thousands of interfaces
constexpr unsigned COUNTERS_MAX = 1 << 16;
constexpr unsigned TABLE_ROW = 16;
constexpr size_t VALUE_SIZE = 1024;

[[gnu::format(printf, 3, 4)]] static void row(FILE *out, const char *label, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	fprintf(out, "  %-14s  ", label);
	vfprintf(out, format, arguments);
	fputc('\n', out);
	va_end(arguments);
}

// Tells if a query has succeeded. Otherwise it prints why not.
static bool answered(FILE *out, const char *label, int result)
{
	if (result != 0)
		row(out, label, "%s", result == -EOPNOTSUPP ? "not reported" : strerror(-result));
	return result == 0;
}

// Returns `value` with the first line of a file of sysfs or procfs, or "unknown".
static const char *read_value(const char *folder, const char *name, char value[static VALUE_SIZE])
{
	char path[PATH_MAX];
	size_t size = 0;
	snprintf(path, sizeof(path), "%s/%s", folder, name);
	if (file_read(path, value, VALUE_SIZE - 1, &size) != 0)
		return "unknown";
	value[size] = '\0';
	value[strcspn(value, "\n")] = '\0';
	return value;
}

// ---- ethtool ----

static void print_driver(const char *name, FILE *out)
{
	struct ethtool_drvinfo info = {.cmd = ETHTOOL_GDRVINFO};
	if (!answered(out, "driver", ethtool_ask(name, &info)))
		return;
	row(out, "driver", "%.32s %.32s", info.driver, info.version);
	if (info.fw_version[0])
		row(out, "firmware", "%.32s", info.fw_version);
	if (info.erom_version[0])
		row(out, "firmware", "%.32s (expansion ROM)", info.erom_version);
	if (info.bus_info[0])
		row(out, "bus", "%.32s", info.bus_info);
}

static void print_queues(const char *name, FILE *out)
{
	struct ethtool_channels channels = {.cmd = ETHTOOL_GCHANNELS};
	struct ethtool_ringparam rings = {.cmd = ETHTOOL_GRINGPARAM};
	if (answered(out, "channels", ethtool_ask(name, &channels)))
		row(out, "channels", "combined %u of %u, RX %u of %u, TX %u of %u, other %u of %u",
			channels.combined_count, channels.max_combined, channels.rx_count,
			channels.max_rx, channels.tx_count, channels.max_tx, channels.other_count,
			channels.max_other);
	if (answered(out, "rings", ethtool_ask(name, &rings)))
		row(out, "rings", "RX %u of %u, TX %u of %u, RX jumbo %u of %u", rings.rx_pending,
			rings.rx_max_pending, rings.tx_pending, rings.tx_max_pending,
			rings.rx_jumbo_pending, rings.rx_jumbo_max_pending);
}

static const char *hash_name(uint8_t function)
{
	// The bits of ETH_RSS_HASH_TOP, _XOR and _CRC32.
	static const char *const names[] = {[1] = "toeplitz", [2] = "xor", [4] = "crc32"};
	return function < sizeof(names) / sizeof(*names) && names[function] ? names[function]
									    : "unknown hash";
}

static const char *fields_name(uint64_t fields)
{
	if (fields == 0)
		return "unknown fields";
	return fields & (RXH_L4_B_0_1 | RXH_L4_B_2_3) ? "addresses and ports" : "addresses";
}

static void print_rss(const char *name, FILE *out)
{
	struct ethtool_rss rss;
	if (!answered(out, "RSS", ethtool_rss_read(name, &rss)))
		return;
	row(out, "RSS", "%s%s, key of %u bytes, %u entries", hash_name(rss.function),
		rss.transform ? ", symmetric" : "", rss.key_size, rss.entries);
	row(out, "RSS of UDP", "IPv4 by %s, IPv6 by %s", fields_name(rss.udp_fields[0]),
		fields_name(rss.udp_fields[1]));
	for (unsigned first = 0; first < rss.entries; first += TABLE_ROW) {
		fprintf(out, "  RSS table %4u ", first);
		for (unsigned i = first; i < MIN(first + TABLE_ROW, rss.entries); i++)
			fprintf(out, " %u", rss.table[i]);
		fputc('\n', out);
	}
	explicit_bzero(rss.key, sizeof(rss.key));
}

// Linux writes as many counters as the driver has at that moment, whatever the caller has asked
// for. So the buffers have room for far more than any driver has.
static void print_counters(const char *name, FILE *out)
{
	struct ethtool_gstrings *names =
		calloc(1, sizeof(*names) + (size_t)COUNTERS_MAX * ETH_GSTRING_LEN);
	struct ethtool_stats *values = calloc(1, sizeof(*values) + COUNTERS_MAX * sizeof(uint64_t));
	struct ethtool_drvinfo info = {.cmd = ETHTOOL_GDRVINFO};
	int result = names && values ? ethtool_ask(name, &info) : -ENOMEM;

	if (result == 0 && info.n_stats > COUNTERS_MAX / 2)
		result = -E2BIG;
	if (result == 0) {
		names->cmd = ETHTOOL_GSTRINGS;
		names->string_set = ETH_SS_STATS;
		names->len = info.n_stats;
		result = ethtool_ask(name, names);
	}
	if (result == 0) {
		values->cmd = ETHTOOL_GSTATS;
		values->n_stats = info.n_stats;
		result = ethtool_ask(name, values);
	}
	if (result == 0 && names->len != values->n_stats)
		result = -EAGAIN;
	answered(out, "counters", result);
	for (size_t i = 0; result == 0 && i < values->n_stats; i++)
		if (values->data[i] != 0)
			row(out, "counter", "%.32s %llu",
				(const char *)names->data + i * ETH_GSTRING_LEN, values->data[i]);
	free(names);
	free(values);
}

// ---- interrupts ----

static void print_interrupts(const char *device, FILE *out)
{
	struct interface_interrupts list;
	char folder[32], effective[VALUE_SIZE], allowed[VALUE_SIZE];

	if (!answered(out, "interrupts", interface_interrupts_of_device(device, &list)))
		return;
	for (size_t i = 0; i < list.count; i++) {
		snprintf(folder, sizeof(folder), "/proc/irq/%u", list.items[i].number);
		row(out, "interrupt", "%u %s on CPU %s, allowed on %s", list.items[i].number,
			list.items[i].name,
			read_value(folder, "effective_affinity_list", effective),
			read_value(folder, "smp_affinity_list", allowed));
	}
	free(list.items);
}

// ---- the devices ----

static void device_folder(const char *name, char folder[static PATH_MAX])
{
	snprintf(folder, PATH_MAX, "/sys/class/net/%s/device", name);
}

void hardware_print_interface(const char *name, FILE *out)
{
	char device[PATH_MAX];
	device_folder(name, device);
	fprintf(out, "%s\n", name);
	print_driver(name, out);
	print_queues(name, out);
	print_rss(name, out);
	print_interrupts(device, out);
	print_counters(name, out);
}

// Calls `print` for each path that matches. Returns their number.
static size_t each_path(const char *pattern, void (*print)(const char *path, FILE *out), FILE *out)
{
	glob_t paths = {};
	const size_t count = glob(pattern, 0, nullptr, &paths) == 0 ? paths.gl_pathc : 0;
	for (size_t i = 0; i < count; i++)
		print(paths.gl_pathv[i], out);
	globfree(&paths);
	return count;
}

static void print_vfio(const char *device, FILE *out)
{
	char value[VALUE_SIZE], model[VALUE_SIZE];
	if (strncmp(read_value(device, "class", value), "0x02", 4) != 0) // a network controller
		return;
	fprintf(out, "%s\n", basename(device));
	row(out, "driver", "vfio-pci");
	row(out, "model", "vendor %s, device %s", read_value(device, "vendor", value),
		read_value(device, "device", model));
	print_interrupts(device, out);
}

void hardware_print_nics(FILE *out)
{
	struct if_nameindex *all = if_nameindex();
	char device[PATH_MAX];
	unsigned virtual = 0;

	if (!all)
		fprintf(out, "cannot list the interfaces: %s\n", strerror(errno));
	for (const struct if_nameindex *one = all; one && one->if_name; one++) {
		device_folder(one->if_name, device);
		if (strcmp(one->if_name, "lo") != 0 &&
			(access(device, F_OK) == 0 || virtual ++ < VIRTUAL_MAX))
			hardware_print_interface(one->if_name, out);
	}
	if (all)
		if_freenameindex(all);
	each_path("/sys/bus/pci/drivers/vfio-pci/*:*", print_vfio, out);
	if (virtual > VIRTUAL_MAX)
		fprintf(out, "further virtual interfaces: %u\n", virtual - VIRTUAL_MAX);
}

static void print_rdma_interface(const char *path, FILE *out)
{
	row(out, "interface", "%s", basename(path));
}

static void print_rdma_port(const char *path, FILE *out)
{
	char layer[VALUE_SIZE], state[VALUE_SIZE];
	row(out, "port", "%s, %s, state %s", basename(path), read_value(path, "link_layer", layer),
		read_value(path, "state", state));
}

static void print_rdma_device(const char *folder, FILE *out)
{
	char path[PATH_MAX], target[PATH_MAX], value[VALUE_SIZE], board[VALUE_SIZE];

	fprintf(out, "%s\n", basename(folder));
	row(out, "model", "%s, board %s", read_value(folder, "hca_type", value),
		read_value(folder, "board_id", board));
	row(out, "firmware", "%s", read_value(folder, "fw_ver", value));
	snprintf(path, sizeof(path), "%s/device", folder);
	if (realpath(path, target))
		row(out, "bus", "%s", basename(target));
	snprintf(path, sizeof(path), "%s/device/net/*", folder);
	each_path(path, print_rdma_interface, out);
	snprintf(path, sizeof(path), "%s/ports/*", folder);
	each_path(path, print_rdma_port, out);
}

void hardware_print_rdma(FILE *out)
{
	if (each_path("/sys/class/infiniband/*", print_rdma_device, out) == 0)
		fputs("none\n", out);
}
