// SPDX-License-Identifier: BSD-3-Clause
// See blocklist.h.
#include "edge/blocklist.h"

#include "dataplane/api/guard_table.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct guard_table *table; // under the lock
static atomic_uint version;

// Trusts the rules, because the control plane has checked each.
static struct guard_table *read_table(int fd)
{
	struct api_guard_rule *rules = calloc(API_GUARD_RULES_MAX, sizeof(*rules));
	const ssize_t size = rules ? pread(fd, rules, API_GUARD_RULES_MAX * sizeof(*rules), 0) : -1;
	struct guard_table *made =
		size >= 0 ? guard_table_create(rules, (unsigned)((size_t)size / sizeof(*rules)))
			  : NULL;
	free(rules);
	return made;
}

bool blocklist_load(int fd)
{
	struct guard_table *next = read_table(fd);
	close(fd);
	if (!next)
		return false;
	pthread_mutex_lock(&lock);
	guard_table_free(table);
	table = next;
	version++;
	pthread_mutex_unlock(&lock);
	return true;
}

unsigned blocklist_version(void)
{
	return version;
}

bool blocklist_has(const struct net_address *address)
{
	pthread_mutex_lock(&lock);
	const bool has = table && guard_table_blocks(table, address->bytes, address->family);
	pthread_mutex_unlock(&lock);
	return has;
}
