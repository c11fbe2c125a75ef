// SPDX-License-Identifier: BSD-3-Clause
// See port_fallback.h.

#include "dataplane/server/port_fallback.h"

#include "dataplane/port/kinds/fallback.h"
#include "dataplane/port/kinds/bifurcated.h"
#include "dataplane/port/kinds/on_interface.h"
#include "dataplane/server/late_nics.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/server/say.h"
#include "dataplane/server/host/sharing.h"

#include <stdio.h>
#include <string.h>

// A NIC's RDMA device comes back a little later than its link.
enum { REFUSALS_MAX = 5 };

struct reason {
	enum api_tap code; // 0: none
	char text[DATAPLANE_ERROR_SIZE];
};

void port_fallback_prepare(
	const struct dataplane *dataplane, struct port *port, const struct steer_config *config)
{
	const struct fallback *fallback = dataplane->fallback;
	if (port->inherits || !(port->config->bifurcated || late_nics_awaits(port)))
		return;
	const int result =
		port->config->bifurcated
			? port_bifurcated_prepare(
				  port, fallback->spare.dataplane.ports[port->index].type, config)
			: port_load_spare(port, fallback_late_type(fallback), config);
	if (result)
		dataplane_say(LOG_WARNING,
			"port %s: loading the steering program: %s; the port cannot fall back to "
			"af_xdp while the relay runs",
			port->name, strerror(-result));
}

bool port_fallback_has_spare(const struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->config->dataplane.port_count; p++)
		if (dataplane->config->dataplane.ports[p].bifurcated)
			return true;
	return false;
}

// The interface may have changed since the start, and its MTU may be too high for af_xdp now.
static bool spare_can_open(const struct dataplane *dataplane, const struct port *port)
{
	char error[PORT_ERROR_SIZE];
	return port->kept.program >= 0 &&
	       port_check(&dataplane->fallback->spare.dataplane.ports[port->index], error) == 0;
}

// All ports share their buffers. So another port's MTU may be too high for af_xdp, too.
static bool spare_suits_others(const struct dataplane *dataplane, const struct port *port)
{
	const struct footprint_port spare = {
		.type = dataplane->fallback->spare.dataplane.ports[port->index].type};
	return spare.type != CONFIG_PORT_AF_XDP ||
	       buffers_suit_xdp(ports_footprint_with(dataplane, port->index, &spare).room);
}

static void judge_sharing(const struct dataplane *dataplane, struct reason *out)
{
	// A datagram that a flow rule has taken has no way back to the kernel.
	if (sharing_wanted(dataplane->config) < STEER_UNALLOCATED_NAT)
		return;
	out->code = API_FALLBACK_SHARING;
	snprintf(out->text, sizeof(out->text),
		"the kernel needs the unallocated relayed ports, and a bifurcated port takes them "
		"all. If no container or NAT needs them, set [guard] unallocated = drop");
}

static void judge_port(
	const struct dataplane *dataplane, const struct port *port, struct reason *out)
{
	const struct port_steering *ways = &port->ways;
	if (ways->way[0] == API_STEERING_FAILED || ways->way[1] == API_STEERING_FAILED) {
		out->code = API_FALLBACK_STEERING;
		snprintf(out->text, sizeof(out->text),
			"port %s: the NIC does not steer as its flow rules say", port->name);
	} else if (ways->isolated.refusal[0]) {
		out->code = API_FALLBACK_FAILED;
		snprintf(out->text, sizeof(out->text), "port %s: the NIC refused a flow rule: %s",
			port->name, ways->isolated.refusal);
	} else if (dataplane->recovery.absences[port->index].refusals >= REFUSALS_MAX) {
		out->code = API_FALLBACK_FAILED;
		snprintf(out->text, sizeof(out->text),
			"port %s: DPDK cannot open the NIC since its %s", port->name,
			port->driver[0] ? "reset" : "arrival");
	}
}

void port_fallback_decide(struct dataplane *dataplane, unsigned index, uint8_t reason)
{
	const struct fallback *fallback = dataplane->fallback;
	const struct config_port *wanted = &fallback->config.dataplane.ports[index];
	const bool xdp = fallback->spare.dataplane.ports[index].type == CONFIG_PORT_AF_XDP;
	// told: the relay's own port
	dataplane_say(LOG_WARNING, "port pci:%s: falling back to %s:%s%s%s", wanted->target,
		xdp ? "af_xdp" : "af_packet", wanted->kernel,
		xdp ? "" : ". af_xdp would be faster, but: ", fallback->no_xdp[index]);
	dataplane->fallback_reasons[index] = reason;
}

bool port_fallback_apply(struct dataplane *dataplane, unsigned index)
{
	struct fallback *fallback = dataplane->fallback;
	if (!dataplane->fallback_reasons[index] ||
		!fallback->config.dataplane.ports[index].bifurcated)
		return false;
	fallback->config.dataplane.ports[index] = fallback->spare.dataplane.ports[index];
	return true;
}

bool port_fallback_judge(struct dataplane *dataplane, const struct port *port)
{
	struct reason reason = {0};
	if (!port->config->bifurcated || dataplane->fallback_reasons[port->index])
		return port->config->bifurcated;
	judge_sharing(dataplane, &reason);
	if (reason.code == 0)
		judge_port(dataplane, port, &reason);
	const uint8_t told = dataplane->fallback_refused[port->index];
	const bool refused = reason.code != 0 && (!spare_can_open(dataplane, port) ||
							 !spare_suits_others(dataplane, port));
	dataplane->fallback_refused[port->index] = refused ? reason.code : 0;
	if (reason.code == 0 || (refused && reason.code == told))
		return false;
	dataplane_say(LOG_WARNING, "%s", reason.text);
	if (refused) {
		dataplane_say(LOG_WARNING,
			"port %s: the fallback that was chosen at the start cannot open now, as "
			"after a higher MTU. Restart the dataplane to choose it again",
			port->name);
		return false;
	}
	port_fallback_decide(dataplane, port->index, reason.code);
	return true;
}

static void take_spare(struct dataplane *dataplane, uint8_t code, const char *text)
{
	dataplane_say(LOG_WARNING, "%s", text);
	for (unsigned p = 0; p < dataplane->config->dataplane.port_count; p++)
		if (dataplane->config->dataplane.ports[p].bifurcated &&
			!dataplane->fallback_reasons[p])
			port_fallback_decide(dataplane, p, code);
}

bool port_fallback_if_due(struct dataplane *dataplane)
{
	struct reason reason = {0};
	if (!port_fallback_has_spare(dataplane))
		return false;
	judge_sharing(dataplane, &reason);
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		if (port->config->bifurcated && !spare_can_open(dataplane, port))
			return false;
		if (port->config->bifurcated && reason.code == 0)
			judge_port(dataplane, port, &reason);
	}
	if (reason.code != 0)
		take_spare(dataplane, reason.code, reason.text);
	return reason.code != 0;
}

bool port_fallback_after_failure(struct dataplane *dataplane, const char *error)
{
	if (!port_fallback_has_spare(dataplane))
		return false;
	take_spare(dataplane, API_FALLBACK_FAILED, error);
	return true;
}

uint8_t port_fallback_any_reason(const struct dataplane *dataplane)
{
	for (unsigned p = 0; p < PORTS_MAX; p++)
		if (dataplane->fallback_reasons[p])
			return dataplane->fallback_reasons[p];
	return 0;
}

uint8_t port_fallback_reason(const struct dataplane *dataplane, const struct port *port)
{
	return port->away || port->config->bifurcated ? 0
						      : dataplane->fallback_reasons[port->index];
}
