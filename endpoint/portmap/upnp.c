// SPDX-License-Identifier: BSD-3-Clause
// See upnp.h.
#include "endpoint/portmap/upnp.h"

#include <miniupnpc/miniupnpc.h>
#include <miniupnpc/upnpcommands.h>
#include <miniupnpc/upnperrors.h>
#include <sodium.h>

#include <arpa/inet.h>

#include <stdio.h>
#include <string.h>

enum {
	PORTS_TRIED = 6,
	PORT_FIRST = 49152, // RFC 6335: dynamic ports
	// UPnP's errors, WANIPConnection:2
	INVALID_ARGUMENTS = 402,
	ACTION_FAILED = 501,
	CONFLICT = 718,
	ONLY_LASTING = 725,
	CONFLICT_WITH_OTHERS = 729,
	NO_GATEWAY = -1,
};

// why: NULL, none that the library knows.
static int failed(struct upnp_task *task, int error, const char *why)
{
	task->error = error;
	task->why = why != NULL ? why : "refused";
	return error;
}

static bool keep(char out[static UPNP_TEXT_MAX], const char *text)
{
	return text != NULL && text[0] != 0 &&
	       (size_t)snprintf(out, UPNP_TEXT_MAX, "%s", text) < UPNP_TEXT_MAX;
}

static int ask_address(struct upnp_task *task)
{
	char text[40] = "";
	struct in_addr address;

	int error = UPNP_GetExternalIPAddress(task->control, task->service, text);
	if (error != 0)
		return failed(task, error, strupnperror(error));
	if (inet_pton(AF_INET, text, &address) != 1 || address.s_addr == 0)
		return failed(task, NO_GATEWAY, "the router has no network connection");
	task->external.family = 4;
	memcpy(task->external.address, &address, 4);
	return 0;
}

// One of the router's connections, with its address outside.
static int try_connection(struct upnp_task *task, const struct UPNPUrls *urls, const char *service)
{
	if (!keep(task->control, urls->controlURL) || !keep(task->service, service))
		return failed(task, NO_GATEWAY, "the device does not answer like a UPnP gateway");
	return ask_address(task);
}

// Where it is to be asked, from its description. A router may have several connections (by IP and
// by PPP, a second line), of which only one may be in use.
static int describe(struct upnp_task *task)
{
	struct UPNPUrls urls = {0};
	struct IGDdatas data = {0};
	char own[64];

	if (task->control[0] != 0)
		return task->wish == UPNP_MAP ? ask_address(task) : 0;
	if (UPNP_GetIGDFromUrl(task->description, &urls, &data, own, sizeof(own)) != 1)
		return failed(task, NO_GATEWAY, "the device does not answer like a UPnP gateway");
	int error = try_connection(task, &urls, data.first.servicetype);
	FreeUPNPUrls(&urls);
	if (error != 0 && data.second.servicetype[0] != 0) {
		task->error = 0;
		task->why = NULL;
		data.first = data.second;
		GetUPNPUrls(&urls, &data, task->description, 0);
		error = try_connection(task, &urls, data.second.servicetype);
		FreeUPNPUrls(&urls);
	}
	if (error != 0)
		task->control[0] = 0;
	return error;
}

static int add(const struct upnp_task *task, uint16_t port, uint32_t lifetime_s)
{
	char outside[8], inside[8], client[INET_ADDRSTRLEN], lease[16];

	snprintf(outside, sizeof(outside), "%u", port);
	snprintf(inside, sizeof(inside), "%u", task->own.port);
	snprintf(lease, sizeof(lease), "%u", lifetime_s);
	inet_ntop(AF_INET, task->own.address, client, sizeof(client));
	return UPNP_AddPortMapping(task->control, task->service, outside, inside, client,
		"Blindrelay", "UDP", NULL, lease);
}

// Some gateways know no lifetimes, and not all of them say so by the right number.
static int add_somehow(struct upnp_task *task, uint16_t port)
{
	int error = add(task, port, task->lasting ? 0 : task->lifetime_s);

	if (task->lasting ||
		(error != ONLY_LASTING && error != INVALID_ARGUMENTS && error != ACTION_FAILED))
		return error;
	error = add(task, port, 0);
	task->lasting = error == 0 || error == CONFLICT;
	return error;
}

static void map(struct upnp_task *task)
{
	uint16_t port = task->external.port != 0 ? task->external.port : task->own.port;
	int error = CONFLICT;

	for (unsigned i = 0; i < PORTS_TRIED; i++) {
		error = add_somehow(task, port);
		if (error != CONFLICT && error != CONFLICT_WITH_OTHERS)
			break;
		// Another host has this port, so the next try is with another one.
		port = (uint16_t)(PORT_FIRST + randombytes_uniform(65536 - PORT_FIRST));
	}
	task->external.port = error == 0 ? port : 0;
	if (error != 0)
		failed(task, error, strupnperror(error));
}

void upnp_work(void *data)
{
	struct upnp_task *task = data;
	char port[8];

	task->error = 0;
	task->why = NULL;
	if (describe(task) != 0)
		return;
	if (task->wish == UPNP_MAP) {
		map(task);
		return;
	}
	snprintf(port, sizeof(port), "%u", task->external.port);
	task->error = UPNP_DeletePortMapping(task->control, task->service, port, "UDP", NULL);
	task->external.port = 0;
}
