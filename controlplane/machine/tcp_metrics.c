// SPDX-License-Identifier: BSD-3-Clause
// The cache of tcp_metrics.h.
#include "controlplane/machine/tcp_metrics.h"

#include "controlplane/machine/generic_netlink.h"
#include "lib/log/advice.h"
#include "lib/net/special_ranges.h"

#include <linux/tcp_metrics.h>
#include <stdio.h>

static bool serves_other_hosts(const struct config *config)
{
	bool serves = config->services.enabled && config->services.listen.port &&
		      !special_range_loopback(&config->services.listen.address);
	if (!config->front.enabled)
		return serves;
	for (unsigned i = 0; i < config->address.listen_count; i++)
		serves |= !special_range_loopback(&config->address.listen[i]);
	for (unsigned i = 0; i < config->front.listen_count; i++)
		serves |= !special_range_loopback(&config->front.listen[i].address);
	return serves;
}

static bool is_saving(void)
{
	FILE *file = fopen("/proc/sys/net/ipv4/tcp_no_metrics_save", "re");
	if (!file)
		return false;
	const bool saves = fgetc(file) == '0';
	fclose(file);
	return saves;
}

static int note_entry(const struct nlmsghdr *message, void *found)
{
	(void)message;
	*(bool *)found = true;
	return MNL_CB_STOP;
}

static bool has_entries(void)
{
	bool found = false;
	generic_netlink_ask(
		TCP_METRICS_GENL_NAME, TCP_METRICS_CMD_GET, NLM_F_DUMP, note_entry, &found);
	return found;
}

// Without an address, the command deletes all entries of the network namespace.
static int delete_entries(void)
{
	return generic_netlink_ask(
		TCP_METRICS_GENL_NAME, TCP_METRICS_CMD_DEL, NLM_F_ACK, NULL, NULL);
}

enum tcp_metrics_state tcp_metrics_flush(const struct config *config)
{
	if (!serves_other_hosts(config))
		return TCP_METRICS_HARMLESS;
	if (is_saving())
		return TCP_METRICS_SAVED;
	return has_entries() && delete_entries() < 0 ? TCP_METRICS_LEFT : TCP_METRICS_HARMLESS;
}

void tcp_metrics_warn(enum tcp_metrics_state state, struct warnings *warnings)
{
	if (state == TCP_METRICS_SAVED)
		status_warn(warnings,
			"the kernel keeps the address and time of each TCP and TLS client (ip "
			"tcp_metrics): run \"sysctl -w net.ipv4.tcp_no_metrics_save=1\"%s",
			ADVICE(", and add that setting to /etc/sysctl.d",
				" on the host, or pass that setting with --sysctl if the container "
				"has its own network"));
	if (state == TCP_METRICS_LEFT)
		status_warn(warnings,
			"the kernel still lists earlier TCP connections, and relay-controlplane "
			"lacks CAP_NET_ADMIN to delete them: run \"ip tcp_metrics flush\" as "
			"root%s; if they return, update the kernel",
			ADVICE("", " in the container's network"));
}
