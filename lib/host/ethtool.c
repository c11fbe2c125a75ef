// SPDX-License-Identifier: BSD-3-Clause
// The ioctls of ethtool.h.

#include "lib/host/ethtool.h"

#include "lib/host/ethtool_rss.h"

#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int ethtool_ask(const char *name, void *command)
{
	struct ifreq request = {.ifr_data = command};
	// Every kind of socket takes these ioctls; a confined program may have no other.
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
	int result = ioctl(fd, SIOCETHTOOL, &request) < 0 ? -errno : 0;
	close(fd);
	return result;
}

static void read_queues(struct interface_facts *out)
{
	struct ethtool_channels answer = {.cmd = ETHTOOL_GCHANNELS};
	if (ethtool_ask(out->name, &answer) < 0)
		return;
	out->rx_queues = answer.rx_count;
	out->tx_queues = answer.tx_count;
	out->combined_queues = answer.combined_count;
	out->combined_queues_max = answer.max_combined;
	out->rx_queues_max = answer.max_rx;
	out->tx_queues_max = answer.max_tx;
	out->rss_entries = ethtool_rss_entries(out->name);
}

// ---- features: the kernel has names for them, whose places in the list differ by kernel ----

static unsigned count_features(const char *name)
{
	struct {
		struct ethtool_sset_info head;
		uint32_t count;
	} command = {.head = {.cmd = ETHTOOL_GSSET_INFO, .sset_mask = 1ull << ETH_SS_FEATURES}};
	return ethtool_ask(name, &command) == 0 && command.head.sset_mask ? command.count : 0;
}

// Returns the features' names, which the caller frees, or NULL.
static struct ethtool_gstrings *read_names(const char *name)
{
	const unsigned count = count_features(name);
	struct ethtool_gstrings *names =
		count ? calloc(1, sizeof(*names) + (size_t)count * ETH_GSTRING_LEN) : nullptr;
	if (!names)
		return nullptr;
	*names = (struct ethtool_gstrings){
		.cmd = ETHTOOL_GSTRINGS, .string_set = ETH_SS_FEATURES, .len = count};
	if (ethtool_ask(name, names) == 0 && names->len <= count)
		return names;
	free(names);
	return nullptr;
}

// Returns the feature's place in the list, or the list's length.
static unsigned find_feature(const struct ethtool_gstrings *names, const char *feature)
{
	unsigned at = 0;
	while (at < names->len && strncmp((const char *)names->data + at * ETH_GSTRING_LEN, feature,
					  ETH_GSTRING_LEN) != 0)
		at++;
	return at;
}

static bool is_active(const struct ethtool_gfeatures *values, const struct ethtool_gstrings *names,
	const char *feature)
{
	const unsigned at = find_feature(names, feature);
	return at < names->len && values->features[at / 32].active >> (at % 32) & 1;
}

static void read_features(struct interface_facts *out)
{
	struct ethtool_gstrings *names = read_names(out->name);
	const unsigned blocks = names ? (names->len + 31) / 32 : 0;
	struct ethtool_gfeatures *values =
		calloc(1, sizeof(*values) + blocks * sizeof(values->features[0]));
	if (names && values) {
		*values = (struct ethtool_gfeatures){.cmd = ETHTOOL_GFEATURES, .size = blocks};
		if (ethtool_ask(out->name, values) == 0) {
			const bool gro = is_active(values, names, "rx-gro");
			out->rx_udp_gro_forwarding =
				gro && is_active(values, names, "rx-udp-gro-forwarding");
			out->rx_gro_list = gro && is_active(values, names, "rx-gro-list");
			out->rx_lro = is_active(values, names, "rx-lro");
			out->rx_gro_hw = is_active(values, names, "rx-gro-hw");
		}
	}
	free(names);
	free(values);
}

int ethtool_set_feature(const char *name, const char *feature, bool on)
{
	struct ethtool_gstrings *names = read_names(name);
	if (!names)
		return -EOPNOTSUPP;
	const unsigned at = find_feature(names, feature), blocks = (names->len + 31) / 32;
	struct ethtool_sfeatures *values =
		calloc(1, sizeof(*values) + blocks * sizeof(values->features[0]));
	int result = values ? -EOPNOTSUPP : -ENOMEM;
	if (values && at < names->len) {
		*values = (struct ethtool_sfeatures){.cmd = ETHTOOL_SFEATURES, .size = blocks};
		values->features[at / 32].valid = 1u << (at % 32);
		values->features[at / 32].requested = (uint32_t)on << (at % 32);
		result = ethtool_ask(name, values);
	}
	free(names);
	free(values);
	return result;
}

// ---- drivers ----

// Reads the features that a virtio card has agreed on with its host: a digit for each bit.
static bool has_fixed_offloads(const char *name)
{
	enum { CTRL_GUEST_OFFLOADS = 2, BITS = 64 };
	// GUEST_ of the specification: CSUM, TSO4, TSO6, ECN, UFO, USO4, USO6.
	static const unsigned offloads[] = {1, 7, 8, 9, 10, 54, 55};
	char path[64], bits[BITS + 1] = "";
	snprintf(path, sizeof(path), "/sys/class/net/%s/device/features", name);
	FILE *file = fopen(path, "re");
	if (!file)
		return false;
	const bool whole = fread(bits, 1, BITS, file) == BITS;
	fclose(file);
	bool any = false;
	for (size_t i = 0; i < sizeof(offloads) / sizeof(*offloads); i++)
		any |= bits[offloads[i]] == '1';
	return whole && any && bits[CTRL_GUEST_OFFLOADS] != '1';
}

static void read_driver(const char *name, char driver[static INTERFACE_DRIVER_SIZE])
{
	struct ethtool_drvinfo info = {.cmd = ETHTOOL_GDRVINFO};
	snprintf(driver, INTERFACE_DRIVER_SIZE, "%.*s", INTERFACE_DRIVER_SIZE - 1,
		ethtool_ask(name, &info) == 0 ? info.driver : "");
}

void ethtool_read(struct interface_facts *out)
{
	read_driver(out->name, out->driver);
	if (out->master[0])
		read_driver(out->master, out->master_driver);
	out->fixed_offloads =
		strcmp(out->driver, "virtio_net") == 0 && has_fixed_offloads(out->name);
	read_queues(out);
	read_features(out);
}
