// SPDX-License-Identifier: BSD-3-Clause
// See listen_ports.h.
#include "dataplane/server/host/listen_ports.h"

#include "dataplane/port/kernel_socket.h"
#include "dataplane/port/kind.h"
#include "dataplane/port/udp_holds.h"
#include "dataplane/server/say.h"
#include "lib/log/advice.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

int listen_ports_explain(
	const struct net_endpoint *at, int result, char error[static DATAPLANE_ERROR_SIZE])
{
	const char *family = at->address.family == NET_IPV4 ? "IPv4" : "IPv6";
	const char *advice = "check [address] listen";

	if (result == -EADDRINUSE) {
		snprintf(error, DATAPLANE_ERROR_SIZE,
			"cannot listen on UDP port %u (%s), because another program has it: find "
			"it "
			"with \"ss -aunp sport = :%u\" and stop it %s, or change the port in "
			"[address]",
			at->port, family, at->port,
			ADVICE("(Debian's coturn: systemctl disable --now coturn)", "on the host"));
		return result;
	}
	if (result == -EACCES)
		advice = "use ports above 1023, or grant CAP_NET_BIND_SERVICE";
	else if (result == -EMFILE)
		advice = "raise the limit of open files (ulimit -Hn)";
	snprintf(error, DATAPLANE_ERROR_SIZE, "cannot listen on UDP port %u (%s): %s; %s", at->port,
		family, strerror(-result), advice);
	return result;
}

// The workers bind with SO_REUSEPORT, which would silently share the port with another server of
// the same user.
static int probe(const struct net_endpoint *at)
{
	const int fd = kernel_socket_open(at, 0, nullptr, 0);
	return fd < 0 ? fd : close(fd);
}

bool listen_ports_may_be_taken(const struct config *config, const struct restart_outlook *outlook)
{
	return !port_kind_of(config->dataplane.ports)->by_sockets &&
	       (outlook->keeper_hangs || (outlook->server.port == config->address.port &&
						 probe(&outlook->server) == -EADDRINUSE));
}

int listen_ports_take(
	const struct config *config, bool may_be_taken, char error[static DATAPLANE_ERROR_SIZE])
{
	const bool by_sockets = port_kind_of(config->dataplane.ports)->by_sockets;
	struct node_addresses addresses = {};
	char unheld[DATAPLANE_ERROR_SIZE] = "";

	dataplane_take_addresses(&addresses, config);
	for (unsigned port = 1; port <= UINT16_MAX; port++)
		for (unsigned own = 0; own < addresses.listen_count &&
				       own_port_listens(&addresses, (uint16_t)port);
			own++) {
			const struct net_endpoint at = {
				.address = addresses.listen[own], .port = (uint16_t)port};
			const int result = by_sockets ? probe(&at) : udp_holds_pin(own, &at);
			const bool goes_on = result == -EADDRINUSE
						     ? may_be_taken
						     : result == -EACCES && !by_sockets;
			if (result && !goes_on)
				return listen_ports_explain(&at, result, error);
			if (result && !unheld[0])
				listen_ports_explain(&at, result, unheld);
		}
	if (unheld[0])
		dataplane_say(LOG_WARNING, "serving without holding all listen ports: %s", unheld);
	return 0;
}
