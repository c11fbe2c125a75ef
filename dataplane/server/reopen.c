// SPDX-License-Identifier: BSD-3-Clause
// See reopen.h. Mappings, routes and rules stay where they are. All that refers to a packet buffer
// or to a port's program is let go and made anew.

#include "dataplane/server/reopen.h"

#include "dataplane/port/kinds/on_interface.h"
#include "dataplane/server/host/exception.h"
#include "dataplane/server/host/host.h"
#include "dataplane/server/port_fallback.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/server/say.h"
#include "dataplane/port/kinds/xdp_hold.h"
#include "lib/sandbox/watchdog.h"
#include "dataplane/table/held.h"
#include "dataplane/table/mappings.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
	ATTEMPTS = 5,
	PAUSE_MS = 100,
	HOLD_WAITS = 10, // failed calls of xdp_hold_wait, for all ports together
};

bool reopen_is_possible(const struct config *config)
{
	for (unsigned p = 0; p < config->dataplane.port_count; p++)
		if (!port_sits_on_interface(&config->dataplane.ports[p]) &&
			config->dataplane.ports[p].type != CONFIG_PORT_PCI)
			return false;
	return true;
}

static bool wait_for_kernel(struct xdp_hold holds[static PORTS_MAX])
{
	unsigned waits = 0;
	for (unsigned p = 0; p < PORTS_MAX; p++)
		while (!xdp_hold_wait(&holds[p])) {
			watchdog_feed();
			if (++waits == HOLD_WAITS)
				return false;
		}
	return true;
}

// Everything that refers to a packet buffer, and the ports. Their steering programs go on, and are
// kept in `earlier`. Returns false, and frees no buffer, if the kernel does not return them.
static bool let_go(struct dataplane *dataplane, struct port earlier[static PORTS_MAX])
{
	struct xdp_hold holds[PORTS_MAX] = {0};
	for (unsigned p = 0; p < PORTS_MAX; p++)
		if (dataplane->ports[p].made)
			holds[p] = xdp_hold_of(&dataplane->ports[p]);
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct worker *worker = dataplane->workers[w];
		machine_drain(worker->machine);
		held_drop(worker->mappings->held);
		memset(&worker->machine->launder, 0, sizeof(worker->machine->launder));
	}
	for (unsigned p = 0; p < dataplane->port_count; p++)
		port_inherit(&earlier[p], &dataplane->ports[p]);
	ports_close(dataplane);
	memset(dataplane->ports, 0, sizeof(dataplane->ports));
	dataplane->port_count = 0;
	if (!wait_for_kernel(holds))
		return false;
	buffers_free(&dataplane->buffers);
	return true;
}

static int open_all(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	int result = ports_make(dataplane, error);
	if (result == 0)
		result = ports_start(dataplane, error);
	for (unsigned p = 0; result == 0 && p < dataplane->port_count; p++)
		result =
			exception_renew_mac(&dataplane->ports[p], dataplane->earlier[p].mac, error);
	if (result == 0 && dataplane->host)
		result = host_filter(dataplane->host);
	if (result == 0)
		result = ports_share(dataplane, error);
	return result;
}

// A port that comes or has changed may need more buffers than fit. The others then go on without
// it.
static void leave_out_newcomers(
	const struct dataplane *dataplane, struct port *earlier, const char *error)
{
	const unsigned count = dataplane->config->dataplane.port_count;
	bool is_new[PORTS_MAX], others = false;
	for (unsigned p = 0; p < count; p++) {
		is_new[p] = port_sits_on_interface(&dataplane->config->dataplane.ports[p]) &&
			    (earlier[p].away || port_kernel_has_changed(&earlier[p], true));
		others |= !is_new[p];
	}
	for (unsigned p = 0; others && p < count; p++) {
		earlier[p].left_out = is_new[p];
		if (is_new[p])
			dataplane_say(LOG_WARNING, "port %s: %s. Serving without this port",
				earlier[p].name, error);
	}
}

int dataplane_reopen(struct dataplane *dataplane, char error[static DATAPLANE_ERROR_SIZE])
{
	static struct port earlier[PORTS_MAX];
	int result = -EAGAIN;
	error[0] = '\0';
	dataplane_stop(dataplane);
	memcpy(earlier, dataplane->ports, sizeof(earlier));
	for (unsigned p = 0; p < PORTS_MAX; p++)
		earlier[p].left_out = false;
	dataplane->earlier = earlier;
	// Live mappings are worth more than one attempt: memory may be short for a moment only, and
	// an interface that was just made may still change.
	for (unsigned attempt = 0; result != 0 && attempt < ATTEMPTS; attempt++) {
		watchdog_feed();
		if (attempt > 0)
			usleep(PAUSE_MS * 1000);
		if (attempt == ATTEMPTS / 2)
			leave_out_newcomers(dataplane, earlier, error);
		if (attempt == ATTEMPTS / 2 + 1)
			port_fallback_after_failure(dataplane, error);
		if (!let_go(dataplane, earlier)) {
			snprintf(error, DATAPLANE_ERROR_SIZE,
				"the kernel does not return the packet buffers of an af_xdp port; "
				"\"dmesg\" may say why");
			result = -EBUSY;
			break;
		}
		result = open_all(dataplane, error);
	}
	dataplane->earlier = NULL;
	return result ? result : dataplane_launch(dataplane, error);
}
