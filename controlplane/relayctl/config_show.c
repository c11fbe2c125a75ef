// SPDX-License-Identifier: BSD-3-Clause
// See config_show.h. Values are written as the file would have them; lists become arrays.

#include "controlplane/relayctl/config_show.h"

#include "controlplane/relayctl/print.h"
#include "lib/net/address_text.h"

#include <string.h>
#include <syslog.h>

enum { TEXT_SIZE = 512 };

static void set_text(json_t *section, const char *key, const char *value)
{
	json_object_set_new(section, key, json_string(value));
}

static void set_number(json_t *section, const char *key, unsigned value)
{
	json_object_set_new(section, key, json_integer(value));
}

static void set_yes_no(json_t *section, const char *key, bool value)
{
	set_text(section, key, value ? "yes" : "no");
}

static json_t *set_list(json_t *section, const char *key)
{
	json_t *list = json_array();

	json_object_set_new(section, key, list);
	return list;
}

static json_t *node(const struct config *config)
{
	json_t *section = json_object();

	set_text(section, "name", config->node.name);
	set_text(section, "region", config->node.region);
	set_text(section, "state", config->node.state);
	set_text(section, "run", config->node.run);
	set_text(section, "log",
		config->node.log == LOG_ERR       ? "error"
		: config->node.log == LOG_WARNING ? "warning"
		: config->node.log == LOG_INFO    ? "notice"
						  : "debug");
	return section;
}

static const char *port_text(const struct config_port *port, char text[static TEXT_SIZE])
{
	static const char *const types[] = {
		[CONFIG_PORT_AF_XDP] = "af_xdp",
		[CONFIG_PORT_AF_PACKET] = "af_packet",
		[CONFIG_PORT_TAP] = "tap",
		[CONFIG_PORT_MEMIF] = "memif",
		[CONFIG_PORT_RING] = "ring",
		[CONFIG_PORT_PCI] = "pci",
	};
	int length = snprintf(text, TEXT_SIZE, "%s:%s", types[port->type], port->target);

	if (port->type == CONFIG_PORT_MEMIF)
		length += snprintf(text + length, (size_t)(TEXT_SIZE - length), ",id=%u,role=%s",
			port->memif_id, port->memif_server ? "server" : "client");
	if (port->queues != 0)
		length += snprintf(
			text + length, (size_t)(TEXT_SIZE - length), ",queues=%u", port->queues);
	if (port->kernel[0] != 0)
		snprintf(text + length, (size_t)(TEXT_SIZE - length), ",kernel=%s", port->kernel);
	return text;
}

static json_t *dataplane(const struct config *config)
{
	static const char *const hugepages[] = {
		[CONFIG_HUGEPAGES_AUTO] = "auto",
		[CONFIG_HUGEPAGES_YES] = "yes",
		[CONFIG_HUGEPAGES_NO] = "no",
	};
	json_t *section = json_object(), *ports = set_list(section, "port");
	char text[TEXT_SIZE] = "";
	size_t length = 0;

	for (unsigned i = 0; i < config->dataplane.port_count; i++)
		json_array_append_new(
			ports, json_string(port_text(&config->dataplane.ports[i], text)));
	set_number(section, "workers", config->dataplane.workers);
	text[0] = 0;
	for (unsigned i = 0; i < config->dataplane.core_count && length < sizeof(text); i++)
		length += (size_t)snprintf(text + length, sizeof(text) - length, "%s%u",
			i > 0 ? "," : "", config->dataplane.cores[i]);
	set_text(section, "cores", text);
	set_text(section, "hugepages", hugepages[config->dataplane.hugepages]);
	set_number(section, "memory", config->dataplane.memory);
	set_number(section, "mappings", config->dataplane.mappings);
	set_number(section, "allocations", config->dataplane.allocations);
	set_number(section, "routes", config->dataplane.routes);
	set_text(section, "idle", config->dataplane.idle == CONFIG_IDLE_SLEEP ? "sleep" : "poll");
	set_number(section, "latency", config->dataplane.latency);
	set_yes_no(section, "real-time", config->dataplane.real_time);
	return section;
}

static json_t *address(const struct config *config)
{
	json_t *section = json_object();
	json_t *listen = set_list(section, "listen"), *external = set_list(section, "external");
	char text[TEXT_SIZE], address[NET_ADDRESS_TEXT_SIZE], public[NET_ADDRESS_TEXT_SIZE];

	for (unsigned i = 0; i < config->address.listen_count; i++) {
		net_address_format(&config->address.listen[i], address);
		json_array_append_new(listen, json_string(address));
		if (config->address.external[i].family == NET_UNSPECIFIED)
			continue;
		net_address_format(&config->address.external[i], public);
		snprintf(text, sizeof(text), "%s/%s", public, address);
		json_array_append_new(external, json_string(text));
	}
	set_number(section, "port", config->address.port);
	set_number(section, "alternate-port", config->address.alternate_port);
	set_number(section, "stun-ports", config->address.stun_ports);
	snprintf(text, sizeof(text), "%u-%u", config->address.relay_first,
		config->address.relay_last);
	set_text(section, "relay-ports", text);
	return section;
}

static json_t *turn(const struct config *config)
{
	json_t *section = json_object(), *list;
	char text[RELAYCTL_TEXT_SIZE];

	set_text(section, "realm", config->turn.realm);
	set_text(section, "auth", relayctl_text_auth(config->turn.auth, text));
	list = set_list(section, "secret");
	for (unsigned i = 0; i < config->turn.secret_count; i++)
		json_array_append_new(list,
			json_pack("{s:I}", "bytes", (json_int_t)strlen(config->turn.secrets[i])));
	list = set_list(section, "user");
	for (unsigned i = 0; i < config->turn.user_count; i++) {
		const struct config_user *user = &config->turn.users[i];
		json_array_append_new(
			list, user->hashed ? json_pack("{s:s,s:b}", "name", user->name, "hashed", 1)
					   : json_pack("{s:s,s:I}", "name", user->name, "bytes",
						     (json_int_t)strlen(user->password)));
	}
	set_text(section, "channels", config->turn.channel_last == 0x7FFF ? "rfc5766" : "rfc8656");
	set_number(section, "max-lifetime", config->turn.max_lifetime);
	set_number(section, "quota", config->turn.quota);
	set_number(section, "prefix-quota", config->turn.prefix_quota);
	set_text(section, "default-family",
		config->turn.default_family == NET_IPV4   ? "ipv4"
		: config->turn.default_family == NET_IPV6 ? "ipv6"
							  : "auto");
	return section;
}

static void set_ranges(
	json_t *section, const char *key, const struct net_range *ranges, unsigned count)
{
	json_t *list = set_list(section, key);
	char text[TEXT_SIZE], first[NET_ADDRESS_TEXT_SIZE], last[NET_ADDRESS_TEXT_SIZE];

	for (unsigned i = 0; i < count; i++) {
		net_address_format(&ranges[i].first, first);
		net_address_format(&ranges[i].last, last);
		bool one = strcmp(first, last) == 0;
		snprintf(text, sizeof(text), "%s%s%s", first, one ? "" : "-", one ? "" : last);
		json_array_append_new(list, json_string(text));
	}
}

static json_t *peers(const struct config *config)
{
	json_t *section = json_object();

	set_ranges(section, "allow", config->peers.allow, config->peers.allow_count);
	set_ranges(section, "deny", config->peers.deny, config->peers.deny_count);
	return section;
}

static void set_prefixes(
	json_t *section, const char *key, const struct net_prefix *prefixes, unsigned count)
{
	json_t *list = set_list(section, key);
	char text[TEXT_SIZE], address[NET_ADDRESS_TEXT_SIZE];

	for (unsigned i = 0; i < count; i++) {
		snprintf(text, sizeof(text), "%s/%u",
			net_address_format(&prefixes[i].address, address), prefixes[i].length);
		json_array_append_new(list, json_string(text));
	}
}

static json_t *guard(const struct config *config)
{
	json_t *section = json_object();

	set_prefixes(section, "block", config->guard.block, config->guard.block_count);
	set_prefixes(section, "allow", config->guard.allow, config->guard.allow_count);
	set_number(section, "reply-bytes", config->guard.reply_bytes);
	set_number(section, "punts", config->guard.punts);
	set_number(section, "punts-with-allocation", config->guard.punts_with_allocation);
	set_number(section, "punts-total", config->guard.punts_total);
	set_number(section, "new-allocations", config->guard.new_allocations);
	static const char *const unallocated[] = {"auto", "kernel", "drop"};
	json_object_set_new(
		section, "unallocated", json_string(unallocated[config->guard.unallocated]));
	return section;
}

static json_t *registration(const struct config *config)
{
	json_t *section = json_object();

	set_yes_no(section, "enabled", config->registration.enabled);
	set_text(section, "admission", relayctl_text_admission(config->registration.admission));
	set_number(section, "lease", config->registration.lease);
	set_number(section, "keepalive", config->registration.keepalive);
	set_number(section, "epoch", config->registration.epoch);
	set_number(section, "leases", config->registration.leases);
	set_number(section, "handles", config->registration.handles);
	set_number(section, "sender-bytes", config->registration.sender_bytes);
	set_number(section, "address-bytes", config->registration.address_bytes);
	set_number(section, "new-leases", config->registration.new_leases);
	set_number(section, "puzzle-above", config->registration.puzzle_above);
	return section;
}

static json_t *tokens(const struct config *config)
{
	json_t *section = json_object();

	set_yes_no(section, "issue", config->tokens.issue);
	set_number(section, "spent", config->tokens.spent);
	return section;
}

static json_t *relays(const struct config *config)
{
	json_t *section = json_object(), *list = set_list(section, "relay");
	char text[TEXT_SIZE], key[RELAYCTL_KEY_TEXT_SIZE], place[NET_ENDPOINT_TEXT_SIZE];

	for (unsigned i = 0; i < config->relays.count; i++) {
		const struct config_relay *relay = &config->relays.list[i];
		int length = snprintf(text, sizeof(text), "%s %s %s", relay->name,
			relay->region[0] != 0 ? relay->region : "-",
			relayctl_text_key(relay->key, key));
		for (unsigned k = 0; k < relay->address_count; k++)
			length += snprintf(text + length, sizeof(text) - (size_t)length, " %s",
				net_endpoint_format(&relay->addresses[k], place));
		json_array_append_new(list, json_string(text));
	}
	return section;
}

static void add_relays(json_t *list, const struct config_peer *relays, unsigned count)
{
	char text[TEXT_SIZE], key[RELAYCTL_KEY_TEXT_SIZE], place[NET_ENDPOINT_TEXT_SIZE];

	for (unsigned i = 0; i < count; i++) {
		int length =
			snprintf(text, sizeof(text), "%s", relayctl_text_key(relays[i].key, key));
		for (unsigned k = 0; k < relays[i].address_count; k++)
			length += snprintf(text + length, sizeof(text) - (size_t)length, " %s",
				net_endpoint_format(&relays[i].addresses[k], place));
		json_array_append_new(list, json_string(text));
	}
}

static json_t *federation(const struct config *config)
{
	static const char *const modes[] = {"off", "closed", "open"};
	json_t *section = json_object();
	char key[RELAYCTL_KEY_TEXT_SIZE];

	set_text(section, "mode", modes[config->federation.mode]);
	add_relays(
		set_list(section, "peer"), config->federation.peers, config->federation.peer_count);
	add_relays(
		set_list(section, "seed"), config->federation.seeds, config->federation.seed_count);
	json_t *refused = set_list(section, "refuse");
	for (unsigned i = 0; i < config->federation.refuse_count; i++)
		json_array_append_new(
			refused, json_string(relayctl_text_key(config->federation.refuse[i], key)));
	set_number(section, "trunks", config->federation.trunks);
	set_number(section, "trunk-bytes", config->federation.trunk_bytes);
	set_yes_no(section, "anchor", config->federation.anchor);
	set_number(section, "reservations", config->federation.reservations);
	set_number(section, "transit-bytes", config->federation.transit_bytes);
	set_yes_no(section, "private", config->federation.private_addresses);
	set_text(section, "operator", config->federation.operator_word);
	return section;
}

static json_t *onion(const struct config *config)
{
	json_t *section = json_object();

	set_number(section, "circuits", config->onion.circuits);
	set_number(section, "creations", config->onion.creations);
	set_number(section, "boxes", config->onion.boxes);
	set_number(section, "delay", config->onion.delay);
	return section;
}

static json_t *front(const struct config *config)
{
	json_t *section = json_object();
	char ports[32] = "", pair[2 * CONFIG_PATH_SIZE], metrics[NET_ENDPOINT_TEXT_SIZE];
	int length = 0;

	set_yes_no(section, "enabled", config->front.enabled);
	for (unsigned i = 0; i < CONFIG_FRONT_PORTS_MAX && config->front.ports[i]; i++)
		length += snprintf(ports + length, sizeof(ports) - (size_t)length, "%s%u",
			i ? " " : "", config->front.ports[i]);
	set_text(section, "port", ports);
	json_t *certificates = set_list(section, "certificate");
	for (unsigned i = 0; i < config->front.certificate_count; i++) {
		const struct config_certificate *certificate = &config->front.certificates[i];
		snprintf(pair, sizeof(pair), "%s %s", certificate->chain, certificate->key);
		json_array_append_new(certificates, json_string(pair));
	}
	set_text(section, "metrics",
		config->front.metrics.port ? net_endpoint_format(&config->front.metrics, metrics)
					   : "no");
	set_number(section, "connections", config->front.connections);
	set_number(section, "prefix-connections", config->front.prefix_connections);
	set_number(section, "linger", config->front.linger);
	set_number(section, "threads", config->front.threads);
	return section;
}

static json_t *services(const struct config *config)
{
	json_t *section = json_object();
	char place[NET_ENDPOINT_TEXT_SIZE] = "";

	if (config->services.listen.port != 0)
		net_endpoint_format(&config->services.listen, place);
	set_yes_no(section, "enabled", config->services.enabled);
	set_text(section, "listen", place);
	set_number(section, "source-mib", config->services.source_mib);
	return section;
}

static json_t *store(const struct config *config)
{
	json_t *section = json_object();
	char folder[CONFIG_STORE_FOLDER_SIZE];

	config_store_folder(config, folder);
	set_text(section, "folder", folder);
	set_number(section, "reserve", config->store.reserve);
	set_number(section, "blobs", config->store.blobs);
	return section;
}

static json_t *letters(const struct config *config)
{
	json_t *section = json_object();

	set_number(section, "days", config->letters.days);
	set_number(section, "count", config->letters.count);
	set_number(section, "kib", config->letters.kib);
	return section;
}

json_t *config_show_json(const struct config *config)
{
	return json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "node",
		node(config), "dataplane", dataplane(config), "address", address(config), "turn",
		turn(config), "peers", peers(config), "guard", guard(config), "registration",
		registration(config), "tokens", tokens(config), "relays", relays(config),
		"federation", federation(config), "onion", onion(config), "front", front(config),
		"services", services(config), "store", store(config), "letters", letters(config));
}

// ---- as a file ----

static void print_value(const char *key, json_t *value, FILE *out)
{
	json_t *bytes = json_object_get(value, "bytes"), *name = json_object_get(value, "name");

	if (json_is_integer(value)) {
		fprintf(out, "%s = %lld\n", key, (long long)json_integer_value(value));
	} else if (json_is_string(value)) {
		if (*json_string_value(value) != 0)
			fprintf(out, "%s = %s\n", key, json_string_value(value));
	} else {
		// A comment: as a value it would be taken for the secret itself.
		fprintf(out, "# %s = ", key);
		if (name != NULL)
			fprintf(out, "%s:", json_string_value(name));
		if (bytes != NULL)
			fprintf(out, "(not shown, %lld bytes)\n",
				(long long)json_integer_value(bytes));
		else
			fputs("(not shown, hashed)\n", out);
	}
}

void config_show_print(json_t *shown, FILE *out)
{
	const char *section, *key;
	json_t *keys, *value, *item;
	size_t index;

	json_object_foreach(shown, section, keys)
	{
		fprintf(out, "%s[%s]\n", keys == json_object_get(shown, "node") ? "" : "\n",
			section);
		json_object_foreach(keys, key, value) if (json_is_array(value))
			json_array_foreach(value, index, item) print_value(key, item, out);
		else print_value(key, value, out);
	}
}
