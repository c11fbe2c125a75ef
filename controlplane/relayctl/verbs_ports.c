// SPDX-License-Identifier: BSD-3-Clause
// ports: the ports with their counters, and the details that their drivers report.

#include "controlplane/relayctl/control_socket.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/print.h"
#include "controlplane/relayctl/relayctl.h"
#include "controlplane/relayctl/table.h"

#include <errno.h>
#include <stdlib.h>

static const struct {
	const char *label, *key;
} kinds[] = {
	[API_DETAIL_DPDK] = {"version", "dpdk_version"},
	[API_DETAIL_FIRMWARE] = {"firmware", "firmware"},
	[API_DETAIL_ZERO_COPY] = {"zero copy", "zero_copy"},
	[API_DETAIL_RX_BURST] = {"RX burst mode", "rx_burst_mode"},
	[API_DETAIL_TX_BURST] = {"TX burst mode", "tx_burst_mode"},
};
static_assert(sizeof(kinds) / sizeof(*kinds) == API_DETAIL_COUNTER);

// Keeps the details of known kinds, with text that is safe to print.
static void clean_details(struct relayctl_list *list)
{
	struct api_port_detail *details = list->items;
	size_t kept = 0;
	for (size_t i = 0; i < list->count; i++) {
		relayctl_clean_text(details[i].text, sizeof(details[i].text));
		if (details[i].kind >= API_DETAIL_DPDK && details[i].kind <= API_DETAIL_COUNTER)
			details[kept++] = details[i];
	}
	list->count = kept;
}

static void print_details(const struct api_port_detail *details, size_t count)
{
	struct relayctl_table *table = relayctl_table_create("rll", "PORT|DETAIL|VALUE");
	char number[RELAYCTL_TEXT_SIZE];

	for (size_t i = 0; i < count; i++) {
		const struct api_port_detail *detail = &details[i];
		const char *label = detail->text, *value = detail->text;
		if (detail->kind == API_DETAIL_COUNTER)
			value = relayctl_text_count(detail->value, number);
		else
			label = kinds[detail->kind].label;
		if (detail->kind == API_DETAIL_ZERO_COPY)
			value = detail->value ? "yes" : "no";
		relayctl_table_cell(table, "%u", detail->port);
		relayctl_table_cell(table, "%s", label);
		relayctl_table_cell(table, "%s", value);
	}
	putchar('\n');
	relayctl_table_print(table, stdout);
}

static void add_details(
	json_t *object, uint16_t port, const struct api_port_detail *details, size_t count)
{
	json_t *counters = json_object();

	for (unsigned kind = API_DETAIL_DPDK; kind < API_DETAIL_COUNTER; kind++)
		json_object_set_new(object, kinds[kind].key, json_null());
	for (size_t i = 0; i < count; i++) {
		const struct api_port_detail *detail = &details[i];
		if (detail->port != port)
			continue;
		if (detail->kind == API_DETAIL_COUNTER)
			json_object_set_new(
				counters, detail->text, json_integer((json_int_t)detail->value));
		else if (detail->kind == API_DETAIL_ZERO_COPY)
			json_object_set_new(
				object, kinds[detail->kind].key, json_boolean(detail->value));
		else
			json_object_set_new(
				object, kinds[detail->kind].key, json_string(detail->text));
	}
	json_object_set_new(object, "extended_counters", counters);
}

static int fetch(
	struct relayctl_client *client, struct relayctl_list *ports, struct relayctl_list *details)
{
	int rc = relayctl_client_list(client, ADMIN_PORTS, sizeof(struct api_port), ports);
	if (rc < 0)
		return rc;
	rc = relayctl_client_list(
		client, ADMIN_PORT_DETAILS, sizeof(struct api_port_detail), details);
	// During an update, the dataplane or the control plane may not know the request.
	return rc == -EOPNOTSUPP || rc == -EPROTO ? 0 : rc;
}

int relayctl_ports(const struct relayctl_options *options)
{
	struct relayctl_list ports = {}, details = {};
	struct relayctl_client *client;
	int rc = relayctl_client_open(options->socket, &client);

	if (rc < 0)
		return relayctl_client_explain(options->socket, nullptr, rc);
	rc = fetch(client, &ports, &details);
	relayctl_client_close(client);
	relayctl_clean_ports(ports.items, ports.count);
	clean_details(&details);
	if (rc < 0) {
		rc = relayctl_client_explain(options->socket, "ports", rc);
	} else if (options->json) {
		const struct api_port *each = ports.items;
		json_t *list = relayctl_json_ports(each, ports.count);
		for (size_t i = 0; i < ports.count; i++)
			add_details(json_array_get(list, i), each[i].port, details.items,
				details.count);
		rc = relayctl_json_answer(list);
	} else {
		relayctl_print_ports(ports.items, ports.count, stdout);
		if (details.count > 0)
			print_details(details.items, details.count);
	}
	free(ports.items);
	free(details.items);
	return rc;
}
