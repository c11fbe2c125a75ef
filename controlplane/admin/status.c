// SPDX-License-Identifier: BSD-3-Clause
// The answers of status.h. Each question that the dataplane has to answer is a small struct on the
// heap between request and last answer.
#include "controlplane/admin/status.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/verbs.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/link/dataplane_link.h"
#include "lib/host/clock_ms.h"
#include "lib/wire/stun_ports.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FACTS_MS = 500 }; // how old what is told of the machine may be

struct question {
	struct status_sources *sources;
	struct admin_reply *reply;
};

static int ask(struct status_sources *sources, struct admin_reply *reply, enum api_type type,
	dataplane_callback callback)
{
	struct dataplane_link *link = sources->context->link;
	struct question *question = calloc(1, sizeof(*question));
	if (!question)
		return -ENOMEM;
	*question = (struct question){sources, reply};
	if (dataplane_link_request(link, type, NULL, 0, callback, question))
		return 0;
	free(question);
	return dataplane_link_up(link) ? -EBUSY : -ENOTCONN;
}

static void finish(struct question *question, int result)
{
	admin_reply_end(question->reply, result);
	free(question);
}

// ---- ports, workers: every item as it came ----

static void forward(void *context, const struct dataplane_answer *answer)
{
	struct question *question = context;
	if (answer->last)
		finish(question, answer->result);
	else
		admin_reply_item(question->reply, answer->payload, answer->size);
}

static void ports(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	int rc = ask(self, reply, API_PORTS, forward);
	(void)request;
	if (rc)
		admin_reply_end(reply, rc);
}

// The last release's dataplane would close the connection at API_PORT_DETAILS.
static void port_details(void *self, const struct admin_request *, struct admin_reply *reply)
{
	const struct status_sources *sources = self;
	const char *version = sources->context->hello.program_version;
	const int rc = strverscmp(version, API_PORT_DETAILS_RELEASE) >= 0
			       ? ask(self, reply, API_PORT_DETAILS, forward)
			       : -EOPNOTSUPP;
	if (rc)
		admin_reply_end(reply, rc);
}

static void workers(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	int rc = ask(self, reply, API_WORKERS, forward);
	(void)request;
	if (rc)
		admin_reply_end(reply, rc);
}

// ---- stats ----

static void stats_answered(void *context, const struct dataplane_answer *answer)
{
	struct question *question = context;
	const struct status_sources *sources = question->sources;
	if (!answer->last) {
		admin_reply_item(question->reply, answer->payload, answer->size);
		return;
	}
	for (size_t i = 0; !answer->result && i < sources->count; i++) {
		const struct service *service = sources->places[i].service;
		admin_reply_of(question->reply, service->name);
		if (service->counters)
			service->counters(sources->places[i].self, question->reply);
	}
	finish(question, answer->result);
}

static void stats(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	int rc = ask(self, reply, API_COUNTERS, stats_answered);
	(void)request;
	if (rc)
		admin_reply_end(reply, rc);
}

// ---- versions, warnings ----

static void versions(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct status_sources *sources = self;
	struct admin_versions item = {0};
	(void)request;
	snprintf(item.controlplane, sizeof(item.controlplane), "%s", VERSION);
	if (dataplane_link_up(sources->context->link))
		snprintf(item.dataplane, sizeof(item.dataplane), "%s",
			sources->context->hello.program_version);
	admin_reply_item(reply, &item, sizeof(item));
	admin_reply_end(reply, 0);
}

static void look(const struct status_sources *sources, uint64_t age_ms)
{
	for (size_t i = 0; i < sources->count; i++)
		if (sources->places[i].service->look)
			sources->places[i].service->look(sources->places[i].self, age_ms);
}

void status_gather(const struct status_sources *sources, uint64_t age_ms, struct warnings *warnings)
{
	look(sources, age_ms);
	for (size_t i = 0; i < sources->count; i++)
		if (sources->places[i].service->warn)
			sources->places[i].service->warn(sources->places[i].self, warnings);
}

static void list_warnings(
	void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct warnings list = {0};
	(void)request;
	status_gather(self, FACTS_MS, &list);
	for (unsigned i = 0; i < list.count; i++)
		admin_reply_item(reply, &list.list[i], sizeof(list.list[i]));
	warnings_clear(&list);
	admin_reply_end(reply, 0);
}

// ---- status ----

static void fill_configured(const struct status_sources *sources, struct admin_status *status)
{
	const struct config *config = sources->context->config;
	snprintf(status->name, sizeof(status->name), "%s", config->node.name);
	snprintf(status->region, sizeof(status->region), "%s", config->node.region);
	snprintf(status->realm, sizeof(status->realm), "%s", config->turn.realm);
	snprintf(status->controlplane_version, sizeof(status->controlplane_version), "%s", VERSION);
	status->controlplane_uptime_ms = clock_ms(CLOCK_MONOTONIC) - sources->started_ms;
	status->auth = config->turn.enabled ? config->turn.auth : 0;
	status->port = config->address.port;
	status->alternate_port = config->address.alternate_port;
	if (config->address.stun_ports) {
		status->stun_first = (uint16_t)stun_ports_first(config->address.port);
		status->stun_last =
			(uint16_t)stun_ports_last(config->address.port, config->address.stun_ports);
	}
	status->relay_first = config->address.relay_first;
	status->relay_last = config->address.relay_last;
	status->listen_count = 0;
	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (config_role_of(config, i) != CONFIG_ROLE_UNLISTED)
			status->listen[status->listen_count++] = config->address.listen[i];
	status->state = ADMIN_STATE_UNREACHABLE;
	status->drain_left_ms = ADMIN_NO_DEADLINE;
}

static void fill_gauges(const struct status_sources *sources, const struct api_gauges *gauges,
	struct admin_status *status)
{
	status->state = gauges->draining ? ADMIN_STATE_DRAINING : ADMIN_STATE_SERVING;
	status->drain_left_ms = gauges->drain_left_ms;
	snprintf(status->dataplane_version, sizeof(status->dataplane_version), "%s",
		sources->context->hello.program_version);
	status->dataplane_uptime_ms = gauges->uptime_ms;
	status->allocations = gauges->allocations;
	status->to_peer_packets = gauges->relayed_to_peer_packets;
	status->to_peer_bytes = gauges->relayed_to_peer_bytes;
	status->to_client_packets = gauges->relayed_to_client_packets;
	status->to_client_bytes = gauges->relayed_to_client_bytes;
	status->drops = gauges->drops;
	status->mbufs_free = gauges->mbufs_free;
	status->mbufs_total = gauges->mbufs_total;
	status->workers = sources->context->hello.workers;
	status->ports = sources->context->hello.ports;
	status->hugepages = gauges->hugepages;
}

static void tell_status(const struct status_sources *sources, const struct api_gauges *gauges,
	struct admin_reply *reply)
{
	struct admin_status status = {0};
	fill_configured(sources, &status);
	if (gauges)
		fill_gauges(sources, gauges, &status);
	for (size_t i = 0; i < sources->count; i++)
		if (sources->places[i].service->status)
			sources->places[i].service->status(
				sources->places[i].self, gauges, &status);
	admin_reply_item(reply, &status, sizeof(status));
	admin_reply_end(reply, 0);
}

static void gauges_answered(void *context, const struct dataplane_answer *answer)
{
	struct question *question = context;
	struct api_gauges gauges;
	bool answered = answer->result == 0 && answer->size == sizeof(gauges);
	if (answered)
		memcpy(&gauges, answer->payload, sizeof(gauges));
	tell_status(question->sources, answered ? &gauges : NULL, question->reply);
	free(question);
}

static void status(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct status_sources *sources = self;
	(void)request;
	// What the dataplane is asked for here is answered before the gauges.
	look(sources, FACTS_MS);
	for (size_t i = 0; i < sources->count; i++)
		if (sources->places[i].service->before_status)
			sources->places[i].service->before_status(sources->places[i].self);
	if (ask(self, reply, API_GAUGES, gauges_answered))
		tell_status(self, NULL, reply);
}

static const struct service_verb verbs[] = {
	{.type = ADMIN_STATUS, .run = status},
	{.type = ADMIN_WARNINGS, .run = list_warnings},
	{.type = ADMIN_VERSIONS, .run = versions},
	{.type = ADMIN_STATS, .run = stats},
	{.type = ADMIN_PORTS, .run = ports},
	{.type = ADMIN_PORT_DETAILS, .run = port_details},
	{.type = ADMIN_WORKERS, .run = workers},
	{0},
};

const struct service status_service = {.name = "status", .verbs = verbs};
