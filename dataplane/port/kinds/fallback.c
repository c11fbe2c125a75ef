// SPDX-License-Identifier: BSD-3-Clause
// See fallback.h.

#include "dataplane/port/kinds/fallback.h"

#include "dataplane/port/interface.h"
#include "dataplane/port/kinds/on_interface.h"
#include "lib/config/footprint.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>

// Reads the kernel's interface of a PCI device. Returns false if there is none.
static bool find_interface(const char *address, struct interface_facts *out)
{
	char pattern[96];
	glob_t paths = {0};
	snprintf(pattern, sizeof(pattern), "/sys/bus/pci/devices/%.32s/{,virtio*/}net/*", address);
	const bool found = glob(pattern, GLOB_BRACE, NULL, &paths) == 0 &&
			   interface_facts(strrchr(paths.gl_pathv[0], '/') + 1, out) == 0;
	globfree(&paths);
	return found;
}

bool fallback_is_bifurcated(const char *address)
{
	char pattern[96];
	glob_t paths = {0};
	snprintf(pattern, sizeof(pattern), "/sys/bus/pci/drivers/{mlx?_core,mana}/%.32s", address);
	const bool found = glob(pattern, GLOB_BRACE, NULL, &paths) == 0;
	globfree(&paths);
	return found;
}

// Writes why af_xdp would not start on a port. Leaves `out` alone if it would. If it starts
// `later`, the tables have taken all that they can use by then.
static void judge_xdp(const struct config *config, const struct interface_facts *facts,
	unsigned index, bool later, char out[static INTERFACE_TEXT_SIZE])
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
	else if (config->dataplane.memory < (later ? need.ample_mib : need.least_mib))
		snprintf(out, INTERFACE_TEXT_SIZE, "it needs [dataplane] memory = %u",
			need.ample_mib);
}

// Replaces the pci ports that have an interface and are not marked as bifurcated.
static void replace(struct config *config, const struct interface_facts *facts, bool later,
	char no_xdp[][INTERFACE_TEXT_SIZE])
{
	struct config_port *ports = config->dataplane.ports;
	bool replaced[CONFIG_PORTS_MAX] = {0};
	for (unsigned i = 0; i < config->dataplane.port_count; i++) {
		replaced[i] =
			ports[i].type == CONFIG_PORT_PCI && facts[i].index && !ports[i].bifurcated;
		if (!replaced[i])
			continue;
		ports[i] = (struct config_port){.type = CONFIG_PORT_AF_XDP};
		memcpy(ports[i].target, facts[i].name, sizeof(facts[i].name));
	}
	for (unsigned i = 0; i < config->dataplane.port_count; i++) {
		if (!replaced[i])
			continue;
		judge_xdp(config, facts, i, later, no_xdp[i]);
		if (no_xdp[i][0])
			ports[i].type = CONFIG_PORT_AF_PACKET;
	}
}

void fallback_choose(const struct config *configured, struct fallback *out)
{
	struct interface_facts facts[CONFIG_PORTS_MAX] = {0};
	struct config_port *ports = out->config.dataplane.ports;
	out->config = *configured;
	memset(out->no_xdp, 0, sizeof(out->no_xdp));
	for (unsigned i = 0; i < configured->dataplane.port_count; i++) {
		if (port_sits_on_interface(&ports[i])) {
			interface_facts(ports[i].target, &facts[i]); // port_check reports a failure
		} else if (ports[i].type == CONFIG_PORT_PCI &&
			   find_interface(ports[i].target, &facts[i]) &&
			   fallback_is_bifurcated(ports[i].target)) {
			ports[i].bifurcated = true;
			memcpy(ports[i].kernel, facts[i].name, sizeof(ports[i].kernel));
		}
	}
	replace(&out->config, facts, false, out->no_xdp);
	out->spare = out->config;
	for (unsigned i = 0; i < configured->dataplane.port_count; i++)
		out->spare.dataplane.ports[i].bifurcated = false;
	replace(&out->spare, facts, true, out->no_xdp);
}

bool fallback_find_late(const struct config_port *port, struct config_port *out)
{
	struct interface_facts facts;
	if (!find_interface(port->target, &facts))
		return false;
	*out = *port;
	out->bifurcated = true;
	memcpy(out->kernel, facts.name, sizeof(out->kernel));
	return true;
}

enum config_port_type fallback_late_type(const struct fallback *fallback)
{
	for (unsigned i = 0; i < fallback->spare.dataplane.port_count; i++)
		if (fallback->spare.dataplane.ports[i].type == CONFIG_PORT_AF_PACKET)
			return CONFIG_PORT_AF_PACKET;
	return CONFIG_PORT_AF_XDP;
}

struct config_port fallback_late_spare(
	const struct fallback *fallback, const struct config_port *late)
{
	struct config_port spare = {.type = fallback_late_type(fallback)};
	memcpy(spare.target, late->kernel, sizeof(late->kernel));
	return spare;
}

void fallback_add_late(struct fallback *fallback, unsigned index, const struct config_port *late)
{
	const struct config_port spare = fallback_late_spare(fallback, late);
	fallback->config.dataplane.ports[index] = *late;
	fallback->spare.dataplane.ports[index] = spare;
	if (spare.type == CONFIG_PORT_AF_PACKET)
		snprintf(fallback->no_xdp[index], INTERFACE_TEXT_SIZE,
			"the NIC was missing at the start, and another port needs af_packet");
}
