// SPDX-License-Identifier: BSD-3-Clause
// See netcheck_view.h: for people, short; netcheck_json.c is for programs.
#include "endpoint/relaycall/netcheck_view.h"

#include "endpoint/relaycall/output.h"

#include "lib/net/address_text.h"
#include "endpoint/io/relay_names.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

// Of an IPv4 packet with the longest message (NATIVE_MESSAGE_MAX).
enum { WHOLE_MTU = 1260 };

static void row(const char *name, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void row(const char *name, const char *format, ...)
{
	va_list list;
	printf("%-16s", name);
	va_start(list, format);
	vprintf(format, list);
	va_end(list);
	putchar('\n');
}

static void print_ports(const struct behaviour *b)
{
	const char *first =
		b->allocation == BEHAVIOUR_PRESERVING ? "the local port first, then " : "";
	if (b->step != 0)
		row("  new ports", "%sin sequence, each %+d from the previous port (last seen: %u)",
			first, b->step, b->mapped.port);
	else if (b->high != 0)
		row("  new ports", "%sany port from about %u to %u", first, b->low, b->high);
	else
		row("  new ports", "%s",
			b->allocation == BEHAVIOUR_PRESERVING
				? "the same as the local port, if that is free"
				: "without a pattern");
}

static void print_nat(const struct netcheck_family *family)
{
	static const char *const mapping[] = {
		[BEHAVIOUR_UNKNOWN] = "not known",
		[BEHAVIOUR_ENDPOINT_INDEPENDENT] = "the same outside port for all destinations",
		[BEHAVIOUR_ADDRESS_DEPENDENT] =
			"a different outside port for each destination address",
		[BEHAVIOUR_ADDRESS_AND_PORT_DEPENDENT] =
			"a different outside port for each destination address and port",
	};
	static const char *const filtering[] = {
		[BEHAVIOUR_UNKNOWN] = "not known",
		[BEHAVIOUR_ENDPOINT_INDEPENDENT] = "lets everybody in",
		[BEHAVIOUR_ADDRESS_DEPENDENT] =
			"lets in only addresses that this host has sent to, from any port",
		[BEHAVIOUR_ADDRESS_AND_PORT_DEPENDENT] =
			"lets in only the addresses and ports that this host has sent to",
	};
	const struct behaviour *b = &family->behaviour;
	if (family->nat == NETCHECK_YES) {
		row("  mapping", "%s", mapping[b->mapping]);
		print_ports(b);
	}
	row("  filtering", "%s", filtering[b->filtering]);
	if (family->hairpin != NETCHECK_UNKNOWN)
		row("  hairpin", "%s", family->hairpin == NETCHECK_YES ? "yes" : "no");
	if (family->mtu > 0)
		row("  MTU", "packets of %u bytes reach the relay%s", family->mtu,
			family->mtu < WHOLE_MTU ? "; calls and files are cut into smaller pieces"
						: "");
	else if (family->too_narrow)
		row("  MTU", "packets of 576 bytes do not reach the relay");
}

static void print_family(const struct netcheck_family *family, const char *name)
{
	char own[64], mapped[64];
	static const char *const ways[] = {
		[NETCHECK_UNSEEN] = "no answer",
		[NETCHECK_DROPPED] = "UDP does not get through",
		[NETCHECK_REFUSED] = "UDP is refused",
		[NETCHECK_ABSENT] = "UDP reaches the host, but no relay runs there",
	};
	if (family->own.family == 0) {
		row(name, "none");
		return;
	}
	relay_names_format(&family->own, own, sizeof(own));
	if (family->relay != NETCHECK_OPEN) {
		row(name, "%s, %s", own,
			family->asked ? ways[family->relay]
				      : "not tested: the relay has no address of this family");
		return;
	}
	relay_names_format(&family->behaviour.mapped, mapped, sizeof(mapped));
	if (family->nat == NETCHECK_YES)
		row(name, "%s, outside %s", own, mapped);
	else
		row(name, "%s, no NAT", own);
	print_nat(family);
}

static const char *relay_text(const struct relaymap_entry *entry, char *text, size_t size)
{
	char address[64];
	relay_names_format(&entry->relay.addresses[entry->answers ? entry->fastest : 0], address,
		sizeof(address));
	if (entry->relay.name[0] == 0)
		snprintf(text, size, "%s", address);
	else
		snprintf(text, size, "%s (%s%s%s)", address, entry->relay.name,
			entry->relay.region[0] ? ", " : "", entry->relay.region);
	return text;
}

static void print_relays(const struct netcheck_report *report)
{
	char text[256];
	const struct netcheck_result *result = &report->result;
	char why[RELAY_STREAM_WORDS_SIZE];

	if (result->tls.reached == NETCHECK_YES)
		row("relay", "%s, %u ms by TLS on port %u%s: UDP is blocked", report->relay,
			result->rtt_ms, result->tls.port,
			result->tls.by_proxy ? ", through the proxy" : "");
	else if (result->relay.family != 0)
		row("relay", "%s, %u ms", report->relay, result->rtt_ms);
	else if (result->tls.reached == NETCHECK_NO)
		row("relay", "%s, no answer by UDP, and %s", report->relay,
			relay_stream_words(&result->tls.failure, why));
	else
		row("relay", "%s, no answer", report->relay);
	if (report->result.other_relays != NETCHECK_UNKNOWN)
		row("  other relays", "%s",
			report->result.other_relays == NETCHECK_YES
				? "this relay forwards calls to other relays"
				: "this relay has no link to other relays, so you call their users "
				  "by connecting to those relays yourself");
	for (size_t i = 0; i < report->relay_count && report->relay_count > 1; i++) {
		const struct relaymap_entry *entry = &report->relays[i];
		relay_text(entry, text, sizeof(text));
		if (entry->answers)
			row("", "%s, %u ms%s", text, entry->rtt_ms,
				entry->chosen ? ": the best choice" : "");
		else
			row("", "%s, no answer", text);
	}
}

static void print_router(const struct portmap_status *router)
{
	char address[NET_ADDRESS_TEXT_SIZE], spoken[64] = "";
	const struct net_address found = net_address_v4(router->router.address);
	const char *does = "opens no ports on request";
	if (router->router.family == 0)
		return;
	for (unsigned i = 0; i < PORTMAP_PROTOCOLS; i++) {
		size_t used = strlen(spoken);
		if (router->protocols[i].answer <= PORTMAP_SILENT)
			continue;
		snprintf(spoken + used, sizeof(spoken) - used, "%s%s", used > 0 ? ", " : " by ",
			portmap_protocol_text((enum portmap_protocol)i));
		does = "refuses to open ports";
	}
	if (router->external.family != 0)
		does = "opens ports on request";
	row("router", "%s %s%s", net_address_format(&found, address), does, spoken);
}

static void print_lifetime(const struct lifetime_result *lifetime)
{
	if (!lifetime->known)
		row("silence",
			"not known: the relay cannot measure how long an idle NAT mapping lasts");
	else if (lifetime->less_than_s > 0)
		row("silence", "a NAT mapping survives %u s without traffic, but not %u s",
			lifetime->at_least_s, lifetime->less_than_s);
	else
		row("silence", "a NAT mapping survives %u s without traffic", lifetime->at_least_s);
}

enum netcheck_answer netcheck_double_nat(const struct netcheck_report *report)
{
	const struct netcheck_result *result = &report->result;
	const struct endpoint_transport *seen = &result->families[0].behaviour.mapped;
	for (unsigned i = 0; i < PORTMAP_PROTOCOLS; i++) {
		const struct endpoint_transport *external = &report->router.protocols[i].external;
		if (external->family != 0 && seen->family != 0)
			return portmap_is_double_nat(external, seen) ? NETCHECK_YES : NETCHECK_NO;
	}
	return result->double_nat;
}

struct netcheck_outlook netcheck_report_outlook(const struct netcheck_report *report)
{
	return netcheck_outlook(&report->result,
		report->router.external.family != 0 && netcheck_double_nat(report) != NETCHECK_YES);
}

const char *netcheck_prefix_text(const struct netcheck_result *result, char *text, size_t size)
{
	char address[NET_ADDRESS_TEXT_SIZE];
	struct net_address prefix = net_address_v6(result->nat64.address);
	snprintf(text, size, "%s/%u", net_address_format(&prefix, address), result->nat64_length);
	return text;
}

void netcheck_print(const struct netcheck_report *report)
{
	const struct netcheck_result *result = &report->result;
	const struct netcheck_outlook outlook = netcheck_report_outlook(report);
	char prefix[64];

	print_relays(report);
	print_family(&result->families[0], "IPv4");
	if (netcheck_double_nat(report) == NETCHECK_YES)
		row("  double NAT",
			"yes, there is a second NAT between the router and the Internet");
	if (result->elsewhere == NETCHECK_DROPPED || result->elsewhere == NETCHECK_REFUSED)
		row("  others", "UDP to hosts other than the relay %s",
			result->elsewhere == NETCHECK_REFUSED ? "is refused" : "does not get out");
	print_family(&result->families[1], "IPv6");
	if (result->nat64_length > 0)
		row("NAT64", "%s", netcheck_prefix_text(result, prefix, sizeof(prefix)));
	print_router(&report->router);
	if (report->patient)
		print_lifetime(&report->lifetime);
	printf("\n%s\n", netcheck_sentence(&outlook));
}
