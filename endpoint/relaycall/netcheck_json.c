// SPDX-License-Identifier: BSD-3-Clause
// What relaycall netcheck prints with -j: one object, every field there, null where nothing is
// known.
#include "endpoint/relaycall/netcheck_view.h"
#include "endpoint/relaycall/output.h"

#include "lib/net/address_text.h"
#include "endpoint/io/relay_names.h"

#include <jansson.h>

static json_t *answer(enum netcheck_answer answer)
{
	return answer == NETCHECK_UNKNOWN ? json_null() : json_boolean(answer == NETCHECK_YES);
}

static json_t *way(enum netcheck_way way)
{
	static const char *const names[] = {[NETCHECK_OPEN] = "open",
		[NETCHECK_DROPPED] = "dropped",
		[NETCHECK_REFUSED] = "refused",
		[NETCHECK_ABSENT] = "open"};
	return way == NETCHECK_UNSEEN ? json_null() : json_string(names[way]);
}

static json_t *transport(const struct endpoint_transport *transport)
{
	char text[64];
	return transport->family == 0
		       ? json_null()
		       : json_string(relay_names_format(transport, text, sizeof(text)));
}

static json_t *dependence(uint8_t value)
{
	return value == BEHAVIOUR_UNKNOWN
		       ? json_null()
		       : json_string(behaviour_dependence_name((enum behaviour_dependence)value));
}

// 0: not known.
static json_t *number(int value)
{
	return value == 0 ? json_null() : json_integer(value);
}

static json_t *family_json(const struct netcheck_family *family)
{
	const struct behaviour *b = &family->behaviour;
	if (family->own.family == 0)
		return json_null();
	json_t *allocation = b->allocation == BEHAVIOUR_NO_PATTERN
				     ? json_null()
				     : json_string(behaviour_allocation_name(
					       (enum behaviour_allocation)b->allocation));
	return json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "address",
		transport(&family->own), "udp", way(family->relay), "mapped", transport(&b->mapped),
		"nat", answer(family->nat), "mapping", dependence(b->mapping), "filtering",
		dependence(b->filtering), "allocation", allocation, "step", number(b->step), "low",
		number(b->low), "high", number(b->high), "hairpin", answer(family->hairpin), "mtu",
		number(family->mtu));
}

static json_t *lifetime_json(const struct lifetime_result *lifetime)
{
	if (!lifetime->known)
		return json_null();
	return json_pack("{s:i,s:o}", "at_least_s", lifetime->at_least_s, "less_than_s",
		number(lifetime->less_than_s));
}

// What it was told to be called; null: nobody has.
static json_t *word(const char *text)
{
	return text[0] == 0 ? json_null() : json_string(text);
}

static json_t *relays_json(const struct netcheck_report *report)
{
	static const char *const sources[] = {
		[RELAYMAP_OWN] = "own", [RELAYMAP_CARD] = "card", [RELAYMAP_TOLD] = "told"};
	json_t *relays = json_array();
	for (size_t i = 0; i < report->relay_count; i++) {
		const struct relaymap_entry *entry = &report->relays[i];
		const struct endpoint_transport *address =
			&entry->relay.addresses[entry->answers ? entry->fastest : 0];
		json_array_append_new(relays,
			json_pack("{s:o,s:o,s:o,s:o,s:b,s:s}", "name", word(entry->relay.name),
				"region", word(entry->relay.region), "address", transport(address),
				"rtt_ms",
				entry->answers ? json_integer(entry->rtt_ms) : json_null(),
				"chosen", entry->chosen, "source", sources[entry->source]));
	}
	return relays;
}

static json_t *router_json(const struct portmap_status *router)
{
	static const char *const names[] = {"pcp", "nat_pmp", "upnp"};
	static const char *const answers[] = {[PORTMAP_DENIED] = "denied",
		[PORTMAP_SPOKEN] = "spoken",
		[PORTMAP_GRANTED] = "granted"};
	char text[NET_ADDRESS_TEXT_SIZE];
	const struct net_address address = net_address_v4(router->router.address);
	if (router->router.family == 0)
		return json_null();
	json_t *object = json_pack("{s:s,s:o}", "router", net_address_format(&address, text),
		"external", transport(&router->external));
	for (unsigned i = 0; i < PORTMAP_PROTOCOLS; i++) {
		enum portmap_answer found = router->protocols[i].answer;
		json_object_set_new(object, names[i],
			found <= PORTMAP_SILENT ? json_null() : json_string(answers[found]));
	}
	return object;
}

void netcheck_print_json(const struct netcheck_report *report)
{
	const struct netcheck_result *result = &report->result;
	const struct netcheck_outlook outlook = netcheck_report_outlook(report);
	char prefix[64];

	json_t *relay = json_pack("{s:s,s:o,s:o,s:o,s:o,s:o}", "name", report->relay, "by",
		result->relay.family == 0
			? json_null()
			: json_string(result->tls.reached == NETCHECK_YES ? "tls" : "udp"),
		"tls_port", number(result->tls.port), "address", transport(&result->relay),
		"rtt_ms", result->relay.family != 0 ? json_integer(result->rtt_ms) : json_null(),
		"reaches_others", answer(result->other_relays));
	json_t *nat64 = result->nat64_length == 0
				? json_null()
				: json_string(netcheck_prefix_text(result, prefix, sizeof(prefix)));
	output_json(json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:s,s:s}", "relay", relay,
		"relays", relays_json(report), "ipv4", family_json(&result->families[0]), "ipv6",
		family_json(&result->families[1]), "udp_elsewhere", way(result->elsewhere),
		"double_nat", answer(netcheck_double_nat(report)), "port_mapping",
		router_json(&report->router), "nat64", nat64, "binding_lifetime",
		lifetime_json(&report->lifetime), "calls", netcheck_calls_name(outlook.calls),
		"sentence", netcheck_sentence(&outlook)));
}
