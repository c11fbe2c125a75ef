// SPDX-License-Identifier: BSD-3-Clause
// See nic_queues.h.

#include "dataplane/port/nic_queues.h"

#include "dataplane/port/interface.h"
#include "ebpf/load.h"
#include "lib/config/config.h"
#include "lib/host/ethtool.h"
#include "lib/host/ethtool_rss.h"
#include "lib/net/interface_queues.h"

#include <linux/ethtool.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	SAVED_MAX = 2 * CONFIG_PORTS_MAX, // of this configuration, and of the one that crashed
	// The kernel frees the queue of a zero-copy socket some time after the socket is closed.
	CHANNEL_TRIES = 10,
	CHANNEL_PAUSE_MS = 50,
};

// A NIC's own settings.
struct saved {
	char name[INTERFACE_NAME_SIZE]; // "": the entry is free
	int index;                      // another one: the driver was loaded anew
	struct ethtool_channels channels;
	struct ethtool_value flags; // for rxvlan, which port_kernel.c may switch off
	struct ethtool_rss rss;
};

// The file has the first `filed` entries, with nothing around them.
static struct saved saved[SAVED_MAX];
static unsigned filed;
static bool in_use[SAVED_MAX];
static struct ethtool_rss last_good[SAVED_MAX]; // as nic_queues_keep has last found it
static char path[CONFIG_PATH_SIZE + 32];

static bool is_sound(const struct saved *nic)
{
	return memchr(nic->name, '\0', sizeof(nic->name)) &&
	       nic->rss.entries <= ETHTOOL_RSS_TABLE_MAX &&
	       nic->rss.key_size <= ETHTOOL_RSS_KEY_MAX;
}

void nic_queues_begin(const char *folder)
{
	snprintf(path, sizeof(path), "%s/relay-dataplane.nics", folder);
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	const ssize_t size = fd < 0 ? 0 : read(fd, saved, sizeof(saved));
	filed = size > 0 && (size_t)size % sizeof(*saved) == 0
			? (unsigned)((size_t)size / sizeof(*saved))
			: 0;
	if (filed == 0)
		unlink(path);
	if (fd >= 0)
		close(fd);
	for (unsigned i = 0; i < SAVED_MAX; i++) {
		in_use[i] = false;
		if (i >= filed || !is_sound(&saved[i]))
			saved[i].name[0] = '\0';
	}
}

// If this fails, the settings are lost only in a crash. The sandbox allows no new file.
static void write_file(void)
{
	bool any = false;
	for (unsigned i = 0; i < SAVED_MAX; i++)
		any |= saved[i].name[0] != '\0';
	int fd = any ? open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW) : -1;
	if (any && fd < 0)
		fd = open(path, O_WRONLY | O_CLOEXEC | O_CREAT | O_EXCL, 0600);
	const size_t size = filed * sizeof(*saved);
	if (fd < 0 || write(fd, saved, size) != (ssize_t)size)
		unlink(path);
	if (fd >= 0)
		close(fd);
}

// Returns the first entry with this name, or SAVED_MAX.
static unsigned find(const char *name)
{
	unsigned at = 0;
	while (at < SAVED_MAX && strcmp(saved[at].name, name) != 0)
		at++;
	return at;
}

// Returns the NIC's own settings, which it reads at the first call. NULL: no entry is free.
static const struct saved *save(const struct interface_facts *facts)
{
	const unsigned at = find(facts->name) < SAVED_MAX ? find(facts->name) : find("");
	if (at == SAVED_MAX)
		return NULL;
	struct saved *nic = &saved[at];
	in_use[at] = true;
	last_good[at].entries = 0;
	filed = at < filed ? filed : at + 1;
	if (nic->name[0] && nic->index == facts->index)
		return nic;
	memcpy(nic->name, facts->name, sizeof(nic->name));
	nic->index = facts->index;
	nic->channels = (struct ethtool_channels){.cmd = ETHTOOL_GCHANNELS};
	if (interface_queues_adjustable(facts))
		ethtool_ask(nic->name, &nic->channels);
	nic->flags = (struct ethtool_value){.cmd = ETHTOOL_GFLAGS};
	ethtool_ask(nic->name, &nic->flags);
	ethtool_rss_read(nic->name, &nic->rss);
	write_file();
	return nic;
}

void nic_queues_save(const struct interface_facts *facts)
{
	save(facts);
}

// ---- changing a NIC ----

static unsigned count_channels(const struct ethtool_channels *channels)
{
	return channels->combined_count + channels->rx_count;
}

static unsigned read_channels(const char *name)
{
	struct ethtool_channels now = {.cmd = ETHTOOL_GCHANNELS};
	return ethtool_ask(name, &now) == 0 && count_channels(&now) ? count_channels(&now) : 1;
}

static int write_channels(const char *name, struct ethtool_channels channels)
{
	int result = 0;
	channels.cmd = ETHTOOL_SCHANNELS;
	// The kernel removes no channel that a configured table leads to.
	ethtool_rss_reset_table(name);
	for (unsigned i = 0; i < CHANNEL_TRIES; i++) {
		result = ethtool_ask(name, &channels);
		if (result != -EINVAL)
			break;
		usleep(CHANNEL_PAUSE_MS * 1000);
	}
	ethtool_rss_reset_table(name); // virtio_net does not adapt it
	return result;
}

static int set_channels(const struct saved *nic, unsigned count)
{
	struct ethtool_channels channels = nic->channels;
	if (channels.combined_count)
		channels.combined_count = count;
	else
		channels.rx_count = channels.tx_count = count;
	return write_channels(nic->name, channels);
}

// Returns 1 + the highest queue of the table.
static unsigned count_in_table(const struct ethtool_rss *rss)
{
	unsigned count = 0;
	for (unsigned i = 0; i < rss->entries; i++)
		count = rss->table[i] < count ? count : rss->table[i] + 1;
	return count;
}

// Returns how many queues the NIC may receive on now.
static unsigned count_reached(const char *name)
{
	struct ethtool_rss now;
	return ethtool_rss_read(name, &now) == 0 ? count_in_table(&now) : read_channels(name);
}

// Gives the NIC its own hash, and a table for `queues`. A crash may have left the steering's key.
static void spread(const struct saved *nic, unsigned queues)
{
	struct ethtool_rss rss = nic->rss;
	rss.entries = ethtool_rss_entries(nic->name); // it may depend on the channels
	if (queues != count_channels(&nic->channels) || rss.entries != nic->rss.entries ||
		count_in_table(&rss) > queues)
		ethtool_rss_fill(&rss, queues);
	if (queues > 1)
		ethtool_rss_hash_ports(&rss);
	ethtool_rss_write(nic->name, &rss);
}

unsigned nic_queues_arrange(const struct interface_facts *facts, unsigned wanted,
	char warning[static INTERFACE_TEXT_SIZE])
{
	const struct interface_queues plan = interface_queues_plan(facts, wanted);
	const struct saved *nic = interface_queues_adjustable(facts) ? save(facts) : NULL;
	if (!nic)
		return interface_receive_queues(facts);
	int refusal = plan.channels ? set_channels(nic, plan.channels) : 0;
	unsigned there = read_channels(nic->name);
	spread(nic, there < plan.served ? there : plan.served);
	if (!plan.channels && count_reached(nic->name) > plan.served) {
		refusal = set_channels(nic, plan.served);
		there = read_channels(nic->name);
		spread(nic, there);
	}
	const bool fits = there >= plan.served && count_reached(nic->name) <= plan.served;
	if (!fits)
		snprintf(warning, INTERFACE_TEXT_SIZE,
			"the NIC keeps %u queues, because its driver does not take %u: %s; "
			"\"dmesg\" may say why",
			there, plan.served,
			refusal ? strerror(-refusal) : "it ignores the request");
	return fits ? plan.served : there;
}

int nic_queues_keep(const char *name, unsigned queues)
{
	const unsigned at = find(name);
	struct ethtool_rss now;
	if (at == SAVED_MAX || ethtool_rss_read(name, &now) != 0)
		return 0;
	if (count_in_table(&now) <= queues) {
		last_good[at] = now;
		return 0;
	}
	if (last_good[at].entries == now.entries)
		now = last_good[at];
	else
		ethtool_rss_fill(&now, queues);
	const int result = ethtool_rss_write(name, &now);
	return result ? result : 1;
}

// ---- giving it back ----

static bool has_own_table(const struct saved *nic)
{
	struct ethtool_rss now;
	return ethtool_rss_read(nic->name, &now) != 0 ||
	       (now.entries == nic->rss.entries &&
		       memcmp(now.table, nic->rss.table, now.entries * sizeof(*now.table)) == 0);
}

// Tells if two tables of one size give each queue the same share, give or take an entry.
static bool spread_alike(const struct ethtool_rss *a, const struct ethtool_rss *b)
{
	int surplus[ETHTOOL_RSS_TABLE_MAX] = {0};
	for (unsigned i = 0; i < a->entries; i++) {
		surplus[a->table[i] % ETHTOOL_RSS_TABLE_MAX]++;
		surplus[b->table[i] % ETHTOOL_RSS_TABLE_MAX]--;
	}
	for (unsigned queue = 0; queue < ETHTOOL_RSS_TABLE_MAX; queue++)
		if (abs(surplus[queue]) > 1)
			return false;
	return count_in_table(a) == count_in_table(b);
}

static void restore_rxvlan(const struct saved *nic)
{
	struct ethtool_value flags = {.cmd = ETHTOOL_GFLAGS};
	if (!(nic->flags.data & ETH_FLAG_RXVLAN) || ethtool_ask(nic->name, &flags) != 0 ||
		flags.data & ETH_FLAG_RXVLAN)
		return;
	flags = (struct ethtool_value){ETHTOOL_SFLAGS, flags.data | ETH_FLAG_RXVLAN};
	ethtool_ask(nic->name, &flags);
}

// A table that is written counts as configured, and then hinders "ethtool -L". So the kernel's
// default table stays if it spreads like the NIC's own. That of igb has only another order.
static void restore(struct saved *nic)
{
	struct ethtool_rss now;
	const unsigned channels = count_channels(&nic->channels);
	steer_detach(nic->name, &STEER_KEPT_NONE);
	restore_rxvlan(nic);
	if (channels != 0 && channels != read_channels(nic->name))
		write_channels(nic->name, nic->channels);
	else if (!has_own_table(nic))
		ethtool_rss_reset_table(nic->name);
	if (ethtool_rss_read(nic->name, &now) == 0 && spread_alike(&now, &nic->rss))
		memcpy(nic->rss.table, now.table, sizeof(now.table));
	ethtool_rss_write(nic->name, &nic->rss);
}

static void restore_some(bool all)
{
	bool any = false;
	for (unsigned i = 0; i < SAVED_MAX; i++)
		if (saved[i].name[0] && (all || !in_use[i])) {
			if (interface_index(saved[i].name) == saved[i].index)
				restore(&saved[i]);
			saved[i].name[0] = '\0';
			any = true;
		}
	if (any)
		write_file();
}

void nic_queues_restore_unused(void)
{
	restore_some(false);
}

void nic_queues_restore_all(void)
{
	restore_some(true);
}
