// SPDX-License-Identifier: BSD-3-Clause
// Looks verbs up in the services' tables; see service_verbs.h. Verbs and lines without a message of
// their own are answered in text or as tables, so that relayctl need not know them.
#include "controlplane/admin/service_verbs.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/verbs.h"

#include <errno.h>
#include <string.h>

static void tell_lines(const struct service_place *places, size_t count, struct admin_reply *reply)
{
	for (size_t i = 0; i < count; i++) {
		admin_reply_of(reply, places[i].service->name);
		if (places[i].service->lines)
			places[i].service->lines(places[i].self, reply);
	}
	admin_reply_end(reply, 0);
}

static void tell_verbs(const struct service_place *places, size_t count, struct admin_reply *reply)
{
	for (size_t i = 0; i < count; i++) {
		const struct service_verb *verb = places[i].service->verbs;
		admin_reply_of(reply, places[i].service->name);
		for (; verb && verb->run; verb++)
			if (!verb->type && verb->help)
				admin_reply_line(reply, verb->name, "%s", verb->help);
	}
	admin_reply_end(reply, 0);
}

static bool is_meant(const struct service *service, const struct service_verb *verb,
	const struct admin_request *request)
{
	if (verb->type)
		return verb->type == request->type;
	return request->type == (verb->is_table ? ADMIN_SERVICE_TABLE : ADMIN_SERVICE_RUN) &&
	       strcmp(service->name, request->words.service) == 0 &&
	       strcmp(verb->name, request->words.verb) == 0;
}

void service_verbs_run(const struct service_place *places, size_t count,
	const struct admin_request *request, struct admin_reply *reply)
{
	if (request->type == ADMIN_SERVICE_LINES) {
		tell_lines(places, count, reply);
		return;
	}
	if (request->type == ADMIN_SERVICE_VERBS) {
		tell_verbs(places, count, reply);
		return;
	}
	for (size_t i = 0; i < count; i++) {
		const struct service *service = places[i].service;
		const struct service_verb *verb = service->verbs;
		while (verb && verb->run && !is_meant(service, verb, request))
			verb++;
		if (!verb || !verb->run)
			continue;
		admin_reply_of(reply, service->name);
		// Verbs with a message of their own have passed admin_session_judge.
		if (!verb->type && verb->privileged && !request->privileged)
			admin_reply_end(reply, -EPERM);
		else
			verb->run(places[i].self, request, reply);
		return;
	}
	const bool by_name =
		request->type == ADMIN_SERVICE_RUN || request->type == ADMIN_SERVICE_TABLE;
	admin_reply_end(reply, by_name ? -ENOENT : -EOPNOTSUPP);
}
