// SPDX-License-Identifier: BSD-3-Clause
// The tables of a control plane that lacks ADMIN_SERVICE_TABLE, as one does that still runs after
// an upgrade. It answers with structs, and the services' own functions make the tables of them.
// No new table belongs here, because such a control plane does not have it.
#include "controlplane/relayctl/ask_table.h"

#include "controlplane/guard/tables.h"
#include "controlplane/mesh/tables.h"
#include "controlplane/onion/tables.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static int ask_peers(struct relayctl_client *client, struct admin_table *out)
{
	struct relayctl_list list = {0};
	int rc = relayctl_client_list(client, ADMIN_PEERS, sizeof(struct admin_peer), &list);

	mesh_table_peers(out);
	for (size_t i = 0; i < list.count; i++)
		mesh_table_peer(out, (const struct admin_peer *)list.items + i);
	free(list.items);
	return rc;
}

static int ask_mesh(struct relayctl_client *client, struct admin_table *out)
{
	struct admin_mesh mesh;
	int rc = relayctl_client_ask(client, ADMIN_MESH, NULL, 0, &mesh, sizeof(mesh));

	if (rc == 0)
		mesh_table_figures(out, &mesh);
	return rc;
}

static int ask_circuits(struct relayctl_client *client, struct admin_table *out)
{
	struct admin_circuits circuits;
	int rc = relayctl_client_ask(client, ADMIN_CIRCUITS, NULL, 0, &circuits, sizeof(circuits));

	if (rc == 0)
		onion_table_circuits(out, &circuits);
	return rc;
}

static int ask_guard(struct relayctl_client *client, struct admin_table *out)
{
	struct relayctl_list counters = {0}, rules = {0};
	struct guard_facts facts = {0};
	struct admin_status status;
	int rc = relayctl_client_list(client, ADMIN_STATS, sizeof(struct api_counter), &counters);

	if (rc == 0)
		rc = relayctl_client_list(client, ADMIN_GUARD_RULES, sizeof(*facts.rules), &rules);
	if (rc == 0)
		rc = relayctl_client_ask(
			client, ADMIN_GUARD_LIMITS, NULL, 0, &facts.limits, sizeof(facts.limits));
	if (rc == 0)
		rc = relayctl_client_ask(client, ADMIN_STATUS, NULL, 0, &status, sizeof(status));
	if (rc == 0) {
		for (size_t i = 0; i < counters.count; i++)
			guard_facts_count(&facts, (const struct api_counter *)counters.items + i);
		facts.registration = status.registration;
		facts.rules = rules.items;
		facts.rule_count = rules.count;
		guard_table_all(out, &facts);
	}
	free(counters.items);
	free(rules.items);
	return rc;
}

static const struct {
	const char *service, *verb;
	int (*ask)(struct relayctl_client *client, struct admin_table *out);
} tables[] = {
	{"mesh", "peers", ask_peers},
	{"mesh", "figures", ask_mesh},
	{"onion", "circuits", ask_circuits},
	{"guard", "show", ask_guard},
};

int relayctl_ask_older(const char *path, const struct admin_words *words, struct admin_table *out)
{
	for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
		if (strcmp(tables[i].service, words->service) != 0 ||
			strcmp(tables[i].verb, words->verb) != 0)
			continue;
		struct relayctl_client *client;
		int rc = relayctl_client_open(path, &client);
		if (rc < 0)
			return rc;
		rc = tables[i].ask(client, out);
		relayctl_client_close(client);
		return rc;
	}
	return -ENOENT;
}
