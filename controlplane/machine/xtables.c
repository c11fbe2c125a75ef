// SPDX-License-Identifier: BSD-3-Clause
// Copies the tables from the kernel; see xtables.h.
#include "controlplane/machine/xtables.h"

#include "controlplane/machine/ruleset.h"

#include <errno.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/netfilter_ipv6/ip6_tables.h>

static_assert(IPT_SO_GET_INFO == IP6T_SO_GET_INFO && IPT_SO_GET_ENTRIES == IP6T_SO_GET_ENTRIES);
static_assert(sizeof(struct ipt_getinfo) == sizeof(struct ip6t_getinfo) &&
	      sizeof(struct ipt_get_entries) == sizeof(struct ip6t_get_entries));

static struct source {
	int domain, level;
	const char *protocol; // exists if a socket needs no further module
	const char *names;
	int fd;
} sources[] = {{AF_INET, IPPROTO_IP, "/proc/net/udp", "/proc/net/ip_tables_names", -1},
	{AF_INET6, IPPROTO_IPV6, "/proc/net/udp6", "/proc/net/ip6_tables_names", -1}};

static void open_source(struct source *source)
{
	if (source->fd >= 0 || access(source->protocol, F_OK) != 0)
		return;
	source->fd = socket(source->domain, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	// Linux reports ENOTCONN, but still refuses each later send.
	if (source->fd >= 0)
		shutdown(source->fd, SHUT_RDWR);
}

void xtables_open(void)
{
	open_source(&sources[0]);
	open_source(&sources[1]);
}

// Returns -EAGAIN if the table has changed between the two requests.
static int read_table(
	const struct source *source, struct xtables_table table, mnl_cb_t each, void *context)
{
	socklen_t size = sizeof(table.info);

	if (getsockopt(source->fd, source->level, IPT_SO_GET_INFO, &table.info, &size) != 0)
		return -errno;
	if (table.info.num_entries > RULESET_ITEMS_MAX ||
		ckd_add(&size, sizeof(struct ipt_get_entries), table.info.size))
		return -E2BIG;
	struct ipt_get_entries *copy = calloc(1, size);
	if (!copy)
		return -ENOMEM;
	memcpy(copy->name, table.info.name, sizeof(copy->name));
	copy->size = table.info.size;
	table.entries = (const uint8_t *)copy->entrytable;
	const int result = getsockopt(source->fd, source->level, IPT_SO_GET_ENTRIES, copy, &size)
				   ? -errno
				   : xtables_translate(&table, each, context);
	free(copy);
	return result;
}

int xtables_read(uint8_t family, mnl_cb_t each, void *context)
{
	struct source *source = &sources[family == NFPROTO_IPV6];
	struct xtables_table table = {.family = family};
	// A request for a table that is not in this list would load its module and create it.
	FILE *names = fopen(source->names, "re");
	int result = 0;

	if (!names)
		return 0;
	static_assert(sizeof(table.info.name) == 32);
	while (result == 0 && fscanf(names, "%31s", table.info.name) == 1) {
		open_source(source);
		result = -EAGAIN;
		for (unsigned try = 0; result == -EAGAIN && try < RULESET_TRIES; try++)
			result = read_table(source, table, each, context);
	}
	fclose(names);
	return result;
}
