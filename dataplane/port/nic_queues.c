// SPDX-License-Identifier: BSD-3-Clause
// See nic_queues.h.

#include "dataplane/port/nic_queues.h"

#include "ebpf/load.h"
#include "lib/config/config.h"
#include "lib/host/ethtool.h"
#include "lib/host/ethtool_rss.h"
#include "lib/host/interface.h"
#include "lib/host/nic_interrupts.h"
#include "lib/net/interface_queues.h"

#include <linux/ethtool.h>
#include <sys/param.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	SAVED_MAX = 2 * CONFIG_PORTS_MAX, // of this configuration, and of the one that crashed
	// The kernel frees the queue of a zero-copy socket some time after the socket is closed.
	BUSY_TRIES = 10,
	BUSY_PAUSE_MS = 50,
	// Descriptors of a ring, as a pci port has them. Each channel gets them, served or not.
	RING_LEAST = 1024,
};

// A NIC's own settings.
struct saved {
	char name[INTERFACE_NAME_SIZE]; // "": the entry is free
	int index;                      // another one: the driver was loaded anew
	struct ethtool_channels channels;
	struct ethtool_value flags; // for rxvlan, which the port may switch off
	struct ethtool_rss rss;
	// The rest is zero unless the dataplane has changed it. A file's entries may lack it.
	uint32_t mtu, lowered_mtu;
	uint32_t rx_ring, tx_ring;
	uint8_t lro, gro_hw;
	struct nic_interrupts interrupts;
};

// What this process knows of a NIC beyond that.
struct used {
	struct interface_facts facts; // as the port has found them; no name: the NIC is no port
	bool has_old_hash;            // the NIC may still have an earlier port's key
	bool has_lowered;             // its MTU, since nic_queues_keep_mtu has last told that
	bool has_placed, has_told;    // its interrupts, and a trouble with them
	struct ethtool_rss last_good; // as nic_queues_keep has last found it
};

// The file has the first `filed` entries, with nothing around them.
static struct saved saved[SAVED_MAX];
static struct used used[SAVED_MAX];
static unsigned filed;
static bool file_is_current;
static char path[CONFIG_PATH_SIZE + 32];

static bool is_sound(const struct saved *nic)
{
	return memchr(nic->name, '\0', sizeof(nic->name)) &&
	       nic->rss.entries <= ETHTOOL_RSS_TABLE_MAX &&
	       nic->rss.key_size <= ETHTOOL_RSS_KEY_MAX &&
	       nic->interrupts.count <= NIC_INTERRUPTS_MAX;
}

// Returns the number of entries that it has read.
static unsigned read_file(int fd)
{
	struct stat status;
	if (fstat(fd, &status) != 0)
		return 0;
	const size_t size = (size_t)status.st_size;
	const size_t each = size % sizeof(*saved) ? offsetof(struct saved, mtu) : sizeof(*saved);
	unsigned count = 0;
	for (; size % each == 0 && count < MIN(size / each, SAVED_MAX); count++) {
		memset(&saved[count], 0, sizeof(*saved));
		if (read(fd, &saved[count], each) != (ssize_t)each)
			return 0;
	}
	return count;
}

void nic_queues_begin(const char *folder)
{
	snprintf(path, sizeof(path), "%s/relay-dataplane.nics", folder);
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	filed = fd < 0 ? 0 : read_file(fd);
	file_is_current = filed > 0;
	if (filed == 0)
		unlink(path);
	if (fd >= 0)
		close(fd);
	for (unsigned i = 0; i < SAVED_MAX; i++) {
		used[i].facts.name[0] = '\0';
		if (i >= filed || !is_sound(&saved[i]))
			saved[i].name[0] = '\0';
	}
}

static bool has_entries(void)
{
	bool any = false;
	for (unsigned i = 0; i < SAVED_MAX; i++)
		any |= saved[i].name[0] != '\0';
	return any;
}

// If this fails, the settings are lost only in a crash. The sandbox allows no new file.
static void write_file(void)
{
	const bool any = has_entries();
	int fd = any ? open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW) : -1;
	if (any && fd < 0)
		fd = open(path, O_WRONLY | O_CLOEXEC | O_CREAT | O_EXCL, 0600);
	const size_t size = filed * sizeof(*saved);
	file_is_current = fd >= 0 && write(fd, saved, size) == (ssize_t)size;
	if (!file_is_current)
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
static struct saved *save(const struct interface_facts *facts)
{
	const unsigned at = find(facts->name) < SAVED_MAX ? find(facts->name) : find("");
	if (at == SAVED_MAX)
		return NULL;
	struct saved *nic = &saved[at];
	used[at] = (struct used){.facts = *facts};
	filed = at < filed ? filed : at + 1;
	if (nic->name[0] && nic->index == facts->index)
		return nic;
	memset(nic, 0, sizeof(*nic));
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

// Repeats the command while it fails with `busy`.
static int ask_patiently(const char *name, void *command, int busy)
{
	int result = ethtool_ask(name, command);
	for (unsigned i = 1; i < BUSY_TRIES && result == busy; i++) {
		usleep(BUSY_PAUSE_MS * 1000);
		result = ethtool_ask(name, command);
	}
	return result;
}

static int write_channels(const char *name, struct ethtool_channels channels)
{
	channels.cmd = ETHTOOL_SCHANNELS;
	// The kernel removes no channel that a configured table leads to.
	ethtool_rss_reset_table(name);
	const int result = ask_patiently(name, &channels, -EINVAL);
	ethtool_rss_reset_table(name); // virtio_net does not adapt it
	return result;
}

// A size of 0 leaves that ring as it is.
static void write_rings(const char *name, uint32_t receive, uint32_t transmit)
{
	struct ethtool_ringparam now = {.cmd = ETHTOOL_GRINGPARAM};
	if (ethtool_ask(name, &now) != 0)
		return;
	struct ethtool_ringparam rings = now;
	rings.cmd = ETHTOOL_SRINGPARAM;
	rings.rx_pending = receive ? receive : now.rx_pending;
	rings.tx_pending = transmit ? transmit : now.tx_pending;
	if (rings.rx_pending != now.rx_pending || rings.tx_pending != now.tx_pending)
		ask_patiently(name, &rings, -EBUSY);
}

// Returns the size that a ring is to get, and saves its own in *own. Returns 0 if it needs none.
static uint32_t raise_ring(uint32_t size, uint32_t most, uint32_t *own)
{
	if (size == 0 || size >= MIN(most, RING_LEAST))
		return 0;
	*own = size;
	return MIN(most, RING_LEAST);
}

// A NIC that refuses still works, and loses packets sooner in a burst.
static void raise_rings(struct saved *nic)
{
	struct ethtool_ringparam now = {.cmd = ETHTOOL_GRINGPARAM};
	if (ethtool_ask(nic->name, &now) != 0)
		return;
	const uint32_t receive = raise_ring(now.rx_pending, now.rx_max_pending, &nic->rx_ring);
	const uint32_t transmit = raise_ring(now.tx_pending, now.tx_max_pending, &nic->tx_ring);
	if (!receive && !transmit)
		return;
	write_file();
	write_rings(nic->name, receive, transmit);
}

static void set_merging(const struct saved *nic, bool on)
{
	if (nic->lro)
		ethtool_set_feature(nic->name, "rx-lro", on);
	if (nic->gro_hw)
		ethtool_set_feature(nic->name, "rx-gro-hw", on);
}

static void stop_merging(struct saved *nic, const struct interface_facts *facts)
{
	if (!interface_xdp_rules(facts)->no_merging || !(facts->rx_lro || facts->rx_gro_hw))
		return;
	nic->lro |= facts->rx_lro;
	nic->gro_hw |= facts->rx_gro_hw;
	write_file();
	set_merging(nic, false);
}

static void lower_mtu(struct saved *nic)
{
	struct used *use = &used[nic - saved];
	use->facts.mtu = interface_mtu(nic->name);
	if (interface_xdp_mtu(&use->facts) == use->facts.mtu)
		return;
	nic->mtu = use->facts.mtu;
	nic->lowered_mtu = interface_xdp_mtu(&use->facts);
	write_file();
	use->has_lowered |= interface_set_mtu(nic->name, (uint16_t)nic->lowered_mtu) == 0;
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

// Gives the NIC its own hash, and a table for `queues`.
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

// Tells if the NIC is as an earlier port with as many queues has left it. The steering will then
// find its key and table in place. It needs to see the NIC's own transform, though (rss_kernel.c).
static bool is_arranged(const struct saved *nic, const struct interface_queues *plan)
{
	struct ethtool_rss now;
	return !plan->channels && ethtool_rss_read(nic->name, &now) == 0 &&
	       count_in_table(&now) == plan->served && now.transform == nic->rss.transform;
}

static unsigned arrange_queues(const struct saved *nic, const struct interface_queues plan,
	char warning[static INTERFACE_TEXT_SIZE])
{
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

unsigned nic_queues_arrange(const struct interface_facts *facts, unsigned wanted,
	char warning[static INTERFACE_TEXT_SIZE])
{
	const struct interface_queues plan = interface_queues_plan(facts, wanted);
	struct saved *nic = interface_is_nic(facts) ? save(facts) : nullptr;
	unsigned queues = interface_receive_queues(facts);
	if (!nic)
		return queues;
	const bool arranged = used[nic - saved].has_old_hash = is_arranged(nic, &plan);
	if (interface_queues_adjustable(facts))
		queues = arranged ? plan.served : arrange_queues(nic, plan, warning);
	raise_rings(nic);
	stop_merging(nic, facts);
	// Last, because a DHCP client may set the MTU again when the link returns.
	lower_mtu(nic);
	return queues;
}

// ---- keeping it so ----

// Returns the port's entry, or NULL if the interface is no NIC or not the same one any more.
static struct saved *find_used(const char *name)
{
	const unsigned at = find(name);
	return at < SAVED_MAX && used[at].facts.name[0] && interface_index(name) == saved[at].index
		       ? &saved[at]
		       : nullptr;
}

int nic_queues_keep(const char *name, unsigned queues, bool steered)
{
	const struct saved *nic = find_used(name);
	struct ethtool_rss now;
	if (!nic || !interface_queues_adjustable(&used[nic - saved].facts))
		return 0;
	struct used *use = &used[nic - saved];
	if (use->has_old_hash && !steered)
		spread(nic, queues);
	use->has_old_hash = false;
	if (ethtool_rss_read(name, &now) != 0)
		return 0;
	if (count_in_table(&now) <= queues) {
		use->last_good = now;
		return 0;
	}
	if (use->last_good.entries == now.entries)
		now = use->last_good;
	else
		ethtool_rss_fill(&now, queues);
	const int result = ethtool_rss_write(name, &now);
	return result ? result : 1;
}

uint32_t nic_queues_keep_mtu(const char *name)
{
	struct saved *nic = find_used(name);
	if (!nic)
		return 0;
	lower_mtu(nic);
	const bool tells = used[nic - saved].has_lowered;
	used[nic - saved].has_lowered = false;
	return tells ? nic->mtu : 0;
}

int nic_queues_keep_interrupts(const char *name, const unsigned *cpus, unsigned queues)
{
	struct saved *nic = find_used(name);
	if (!nic)
		return 0;
	struct used *use = &used[nic - saved];
	const uint32_t before = nic->interrupts.count;
	const int result =
		nic_interrupts_place(name, read_channels(name), cpus, queues, &nic->interrupts);
	if (nic->interrupts.count != before)
		write_file();
	const bool tells = !use->has_told && (result < 0 || (result > 0 && use->has_placed));
	use->has_told |= tells;
	use->has_placed = true;
	return tells ? result : 0;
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
	struct ethtool_channels channels = {.cmd = ETHTOOL_GCHANNELS};
	nic_interrupts_place(nic->name, 1, nullptr, 0, &nic->interrupts);
	if (used[nic - saved].facts.name[0])
		lower_mtu(nic); // or gve would keep the program
	steer_detach(nic->name, &STEER_KEPT_NONE);
	// An MTU that the operator has set meanwhile stays.
	if (nic->mtu && interface_mtu(nic->name) == nic->lowered_mtu)
		interface_set_mtu(nic->name, (uint16_t)nic->mtu);
	set_merging(nic, true);
	write_rings(nic->name, nic->rx_ring, nic->tx_ring);
	restore_rxvlan(nic);
	ethtool_ask(nic->name, &channels);
	if (count_channels(&nic->channels) != 0 &&
		(count_channels(&channels) != count_channels(&nic->channels) ||
			channels.tx_count != nic->channels.tx_count))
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
		if (saved[i].name[0] && (all || !used[i].facts.name[0])) {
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

bool nic_queues_may_stay(void)
{
	return file_is_current || !has_entries();
}
