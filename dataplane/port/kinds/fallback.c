// SPDX-License-Identifier: BSD-3-Clause
// See fallback.h.

#include "dataplane/port/kinds/fallback.h"

#include "dataplane/port/kind.h"
#include "dataplane/port/kinds/lag.h"
#include "dataplane/port/kinds/sysfs.h"
#include "lib/config/footprint.h"
#include "lib/host/interface.h"

#include <stdio.h>
#include <string.h>

// Reads the kernel's interface of a PCI device. Returns false if there is none.
static bool find_interface(const char *address, struct interface_facts *out)
{
	struct interface_facts link;
	return sysfs_interface(address, &link) && interface_facts(link.name, out) == 0;
}

bool fallback_is_bifurcated(const char *address)
{
	return sysfs_has("bus/pci/drivers/{mlx?_core,mana}", address, "");
}

// Writes why af_xdp would not start on a port. Leaves `out` alone if it would. `ample`: the least
// memory is not enough, because DPDK may have used some for the NIC before.
static void judge_xdp(const struct config *config, const struct interface_facts *facts,
	unsigned index, bool ample, char out[static INTERFACE_TEXT_SIZE])
{
	struct footprint_port ports[CONFIG_PORTS_MAX] = {0};
	for (unsigned i = 0; i < config->dataplane.port_count; i++)
		ports[i] = footprint_port_of(config, i, facts[i].index ? &facts[i] : NULL);
	const struct footprint need = footprint_of(config, ports);
	const struct interface_verdict verdict =
		interface_verdict(&facts[index], INTERFACE_AF_XDP, 0);
	const struct interface_verdict doubt = interface_predict_xdp(&facts[index]);
	if (verdict.judgement == INTERFACE_REFUSED)
		memcpy(out, verdict.text, INTERFACE_TEXT_SIZE);
	else if (doubt.judgement != INTERFACE_FINE)
		memcpy(out, doubt.text, INTERFACE_TEXT_SIZE);
	else if (!footprint_suits_xdp(need.room))
		snprintf(out, INTERFACE_TEXT_SIZE, "another port's MTU needs too large buffers");
	else if (config->dataplane.memory < (ample ? need.ample_mib : need.least_mib))
		snprintf(out, INTERFACE_TEXT_SIZE, "it needs [dataplane] memory = %u",
			need.ample_mib);
}

void fallback_choose(const struct config *configured, const struct fallback_reasons *reasons,
	struct fallback *out)
{
	struct interface_facts facts[CONFIG_PORTS_MAX] = {0};
	struct config_port *ports = out->config.dataplane.ports;
	out->config = *configured;
	out->configured = configured;
	out->reasons = *reasons;
	lag_arrange(&out->config, reasons->bifurcated == 0);
	memcpy(out->wanted, ports, sizeof(out->wanted));
	memset(out->no_xdp, 0, sizeof(out->no_xdp));
	memset(out->shares_nic, 0, sizeof(out->shares_nic));
	for (unsigned i = 0; i < out->config.dataplane.port_count; i++) {
		if (port_kind_of(&ports[i])->on_interface)
			interface_facts(ports[i].target, &facts[i]); // port_check reports a failure
		if (ports[i].type != CONFIG_PORT_PCI || !find_interface(ports[i].target, &facts[i]))
			continue;
		out->shares_nic[i] = fallback_is_bifurcated(ports[i].target);
		ports[i].bifurcated = out->shares_nic[i] && reasons->bifurcated == 0;
		if (ports[i].bifurcated) {
			const struct lag lag = lag_find(ports[i].target);
			strcpy(ports[i].kernel, lag.bond[0] ? lag.bond : facts[i].name);
			continue;
		}
		ports[i] = (struct config_port){.type = CONFIG_PORT_AF_XDP};
		memcpy(ports[i].target, facts[i].name, sizeof(facts[i].name));
	}
	for (unsigned i = 0; i < out->config.dataplane.port_count; i++) {
		if (ports[i].type != CONFIG_PORT_AF_XDP)
			continue;
		if (reasons->refuses_xdp[i])
			snprintf(out->no_xdp[i], INTERFACE_TEXT_SIZE,
				"the driver refuses XDP; a restart of relay-dataplane tries it "
				"again");
		else if (out->wanted[i].type == CONFIG_PORT_PCI)
			judge_xdp(&out->config, facts, i, out->shares_nic[i], out->no_xdp[i]);
		if (out->no_xdp[i][0])
			ports[i].type = CONFIG_PORT_AF_PACKET;
	}
}

bool fallback_describe(
	const struct fallback *fallback, unsigned index, char text[static PORT_ERROR_SIZE])
{
	const struct config_port *wanted = &fallback->wanted[index];
	const struct config_port *port = &fallback->config.dataplane.ports[index];
	char names[2][PORT_NAME_SIZE];
	port_name(wanted, names[0]);
	port_name(port, names[1]);
	snprintf(text, PORT_ERROR_SIZE, "port %s: %sfalling back to %s%s%s", names[0],
		fallback_code(fallback, index) ? "" : "the NIC is not bound to vfio-pci; ",
		names[1], fallback->no_xdp[index][0] ? ". af_xdp would be faster, but: " : "",
		fallback->no_xdp[index]);
	return port->type != wanted->type;
}

enum api_tap fallback_code(const struct fallback *fallback, unsigned index)
{
	const enum config_port_type wanted = fallback->wanted[index].type;
	if (wanted == fallback->config.dataplane.ports[index].type)
		return 0;
	if (wanted == CONFIG_PORT_AF_XDP)
		return API_FALLBACK_FAILED;
	return fallback->shares_nic[index] ? fallback->reasons.bifurcated : 0;
}

bool fallback_judge(const struct port *port, bool has_failed, bool shares_ports,
	struct fallback_reasons *reasons, char text[static PORT_ERROR_SIZE])
{
	const struct port_steering *ways = &port->ways;
	reasons->refuses_xdp[port->index] |= port->refused;
	if (!port->config->bifurcated)
		return port->refused;
	if (shares_ports) {
		// A datagram that a flow rule has taken has no way back to the kernel.
		reasons->bifurcated = API_FALLBACK_SHARING;
		snprintf(text, PORT_ERROR_SIZE,
			"the kernel needs the unallocated relayed ports, and a bifurcated port "
			"takes "
			"them all. If no container or NAT needs them, set [guard] unallocated = "
			"drop");
	} else if (ways->way[0] == API_STEERING_FAILED || ways->way[1] == API_STEERING_FAILED) {
		reasons->bifurcated = API_FALLBACK_STEERING;
		snprintf(text, PORT_ERROR_SIZE,
			"port %s: the NIC does not steer as its flow rules say", port->name);
	} else if (ways->isolated.refusal[0]) {
		reasons->bifurcated = API_FALLBACK_FAILED;
		snprintf(text, PORT_ERROR_SIZE, "port %s: the NIC refused a flow rule: %s",
			port->name, ways->isolated.refusal);
	} else if (has_failed) {
		reasons->bifurcated = API_FALLBACK_FAILED;
	}
	return reasons->bifurcated != 0;
}
