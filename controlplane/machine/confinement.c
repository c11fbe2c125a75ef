// SPDX-License-Identifier: BSD-3-Clause
// See confinement.h.
#include "controlplane/machine/confinement.h"

#include "lib/log/advice.h"
#include "lib/sandbox/sandbox.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static unsigned long first_unprivileged_port(void)
{
	char text[16] = "";
	FILE *file = fopen("/proc/sys/net/ipv4/ip_unprivileged_port_start", "re");

	if (file == NULL)
		return 0;
	const bool is_read = fgets(text, sizeof(text), file) != NULL;
	fclose(file);
	return is_read ? strtoul(text, NULL, 10) : 0;
}

// Without BPF, an af_packet port also binds a socket to each UDP port.
static void check_low_port(const struct config *config, struct warnings *warnings)
{
	const bool binds = config->dataplane.ports[0].type == CONFIG_PORT_SOCKET ||
			   !sandbox_has_capability(CAP_BPF);
	const unsigned alternate = config->address.alternate_port;
	const unsigned lowest = alternate != 0 && alternate < config->address.port
					? alternate
					: config->address.port;

	if (binds && lowest < first_unprivileged_port() &&
		!sandbox_has_capability(CAP_NET_BIND_SERVICE))
		status_warn_priority(warnings, LOG_ERR,
			"the dataplane cannot start, because this container may not open UDP port "
			"%u: run it as root with NET_BIND_SERVICE (Helm: fullSpeed), or set sysctl "
			"net.ipv4.ip_unprivileged_port_start=%u",
			lowest, lowest);
}

static bool is_below(const char *path, const char *folder)
{
	const size_t length = strlen(folder);

	return strncmp(path, folder, length) == 0 && path[length] == '/';
}

// A server makes its socket, so it needs a writable folder. A client only needs to see the socket.
static void check_memif(const struct config_port *port, const char *run, struct warnings *warnings)
{
	static const char *const hidden[] = {"/home", "/root", "/run/user", "/tmp", "/var/tmp"};
	bool usable = !port->memif_server || is_below(port->target, "/run");

	for (size_t i = 0; i < sizeof(hidden) / sizeof(*hidden); i++)
		usable &= !is_below(port->target, hidden[i]);
	if (!usable && !is_below(port->target, run))
		// told: paths of the configuration
		status_warn(warnings,
			"port memif:%s: the systemd unit of relay-dataplane cannot use this "
			"folder: move the socket to %s, or add BindPaths= for the folder with "
			"\"systemctl edit relay-dataplane\"",
			port->target, run);
}

void confinement_warn(const struct config *config, struct warnings *warnings)
{
	if (advice_in_container()) {
		check_low_port(config, warnings);
		return;
	}
	for (unsigned i = 0; i < config->dataplane.port_count; i++)
		if (config->dataplane.ports[i].type == CONFIG_PORT_MEMIF)
			check_memif(&config->dataplane.ports[i], config->node.run, warnings);
}
