// SPDX-License-Identifier: BSD-3-Clause
// Decides which of the old file's lines about the machine stay; see setup.h. A line stays while it
// fits the machine, unless the command asks for another value, or setup itself has chosen it.
#include "controlplane/relayctl/setup/setup.h"

#include "controlplane/machine/firewall.h"
#include "lib/net/address_text.h"
#include "lib/net/special_ranges.h"

#include <string.h>

#define SEPARATORS " \t,=\"'"

// Removes a line with the reason that setup gave for it. The operator's comments stay.
static void vacate(struct draft_line *line)
{
	for (char *at = line->comment; *at != 0;) {
		const size_t hint = proposal_hint_length(at);
		const size_t length = hint ? hint : strcspn(at, "\n") + 1;
		if (hint || proposal_is_reason(at, length))
			memmove(at, at + length, strlen(at + length) + 1);
		else
			at += length;
	}
	draft_vacate(line);
}

// ---- addresses ----

// One address of a listen line, with the words that follow it.
struct listen {
	struct net_address address;
	char *begin, *end;
	bool is_shared; // an entrance or a home address
};

// Reads the next address from item->end on. Returns false if there is none.
static bool next_listen(struct listen *item)
{
	char word[CONFIG_HOST_SIZE] = "", *at = item->end;
	struct net_address address;

	*item = (struct listen){0};
	while (at += strspn(at, SEPARATORS), *at != 0 && *at != '#' && *at != ';') {
		const bool is_external = strcmp(word, "external") == 0, has_bracket = *at == '[';
		snprintf(word, sizeof(word), "%.*s",
			(int)strcspn(at + has_bracket, SEPARATORS "]/"), at + has_bracket);
		if (!is_external && net_address_parse(word, &address) == 0) {
			if (item->begin != NULL)
				break;
			*item = (struct listen){.address = address, .begin = at};
		}
		item->is_shared |=
			strcasecmp(word, "entrance") == 0 || strcasecmp(word, "home") == 0;
		at += strcspn(at, SEPARATORS);
	}
	item->end = at;
	return item->begin != NULL;
}

// Keeps a site's address out of the proposal: it is on this machine only for the moment.
static void hide_shared(struct setup *setup, const struct net_address *address)
{
	struct coturn_addresses *named = &setup->named;

	for (size_t i = 0; i < setup->machine.address_count; i++)
		if (net_address_equal(&setup->machine.addresses[i].address, address))
			setup->machine.addresses[i].lasting = false;
	for (unsigned i = 0; i < named->count; i++)
		if (net_address_equal(&named->listen[i], address)) {
			named->listen[i] = named->listen[--named->count];
			memmove(named->external[i], named->external[named->count],
				CONFIG_HOST_SIZE);
			named->any[address->family == NET_IPV6] |= named->count == 0;
		}
}

// Counts of the old file's own addresses.
struct census {
	unsigned all, here, loopback;
};

static void count_addresses(
	struct setup *setup, const struct draft_line *line, struct census *census)
{
	for (struct listen item = {.end = line->text}; next_listen(&item);) {
		if (item.is_shared) {
			hide_shared(setup, &item.address);
			continue;
		}
		census->all++;
		census->here += machine_find_address(&setup->machine, &item.address) != NULL;
		census->loopback += special_range_loopback(&item.address);
	}
}

static void remove_own_addresses(struct draft_line *line)
{
	bool has_shared = false;

	for (struct listen item = {.end = line->text}; next_listen(&item);) {
		has_shared |= item.is_shared;
		if (!item.is_shared)
			item.end = memmove(item.begin, item.end, strlen(item.end) + 1);
	}
	if (!has_shared)
		vacate(line);
}

static void renew_addresses(struct draft *kept)
{
	for (size_t i = 0; i < kept->count; i++)
		if (draft_sets(&kept->lines[i], "address", "listen"))
			remove_own_addresses(&kept->lines[i]);
	draft_remove(kept, "address", "external");
	if (!draft_has(kept, "address", "listen"))
		return;
	// The proposal's addresses need a vacancy beside those of the site.
	draft_add(kept, 0, "address", "listen", NULL, "-");
	draft_vacate(&kept->lines[kept->count - 1]);
}

// ---- ports and sizes ----

static bool has_reason(const struct draft *kept, const char *reason)
{
	for (size_t i = 0; i < kept->count; i++)
		if (draft_sets(&kept->lines[i], "dataplane", "port") &&
			strstr(kept->lines[i].comment, reason) != NULL)
			return true;
	return false;
}

// Tells if setup has chosen ports that bypass a rule of today's firewall.
static bool must_obey_firewall(const struct setup *setup)
{
	const struct firewall_subject subject = firewall_subject_of(&setup->machine, setup->old);
	const struct firewall_finding finding = firewall_judge(&setup->machine, &subject);

	return firewall_needs_sockets(&finding) && has_reason(&setup->kept, PROPOSAL_FASTEST);
}

// Tells if the ports stay. Passes the operator's port type and interfaces on to the proposal.
static bool follow_ports(struct setup *setup, bool has_moved)
{
	const struct config *old = setup->old;
	struct proposal_wish *wish = &setup->wish;
	bool fit = !has_moved && wish->interface_count == 0, is_fallback = false;
	size_t count = 0;

	if (wish->cards || old->dataplane.port_count == 0)
		return false;
	if (old->dataplane.ports[0].type == CONFIG_PORT_SOCKET) {
		if (!has_reason(&setup->kept, PROPOSAL_SOCKETS))
			wish->fastest = MACHINE_MAY_SOCKET;
		return wish->fastest == MACHINE_MAY_SOCKET;
	}
	for (unsigned i = 0; i < old->dataplane.port_count; i++) {
		const struct config_port *port = &old->dataplane.ports[i];
		const bool is_packet = port->type == CONFIG_PORT_AF_PACKET;
		if (!is_packet && port->type != CONFIG_PORT_AF_XDP)
			continue;
		if (is_packet && has_reason(&setup->kept, PROPOSAL_NO_XDP))
			is_fallback = true;
		else if (is_packet)
			wish->fastest = MACHINE_MAY_PACKET;
		is_fallback |=
			setup->machine.rights > (is_packet ? MACHINE_MAY_PACKET : MACHINE_MAY_XDP);
		is_fallback |= !is_packet && must_obey_firewall(setup);
		fit &= machine_find(&setup->machine, port->target) != NULL;
		setup->interfaces[count++] = port->target;
	}
	if (fit) {
		wish->interfaces = setup->interfaces;
		wish->interface_count = count;
	}
	return fit && !is_fallback;
}

static bool is_size(const struct draft_line *line)
{
	return draft_sets(line, "dataplane", "workers") || draft_sets(line, "dataplane", "cores") ||
	       draft_sets(line, "dataplane", "memory");
}

// Tells if a line that setup has written depends on the sizes, and so is rewritten with them.
static bool follows_sizes(const struct setup *setup, const struct draft_line *line)
{
	if (draft_sets(line, "dataplane", "hugepages")) // its comment depends on `cores` and `port`
		return setup->old->dataplane.hugepages == CONFIG_AUTO &&
		       (setup->machine.topology.numa ||
			       strstr(line->comment, PROPOSAL_NO_HUGEPAGES) != NULL);
	return draft_sets(line, "front", "threads");
}

static void keep_nics(struct setup *setup)
{
	struct proposal_wish *wish = &setup->wish;

	for (unsigned i = 0; i < setup->old->dataplane.port_count; i++) {
		const struct config_port *port = &setup->old->dataplane.ports[i];
		if (port->type == CONFIG_PORT_PCI)
			wish->kept_nics[wish->kept_nic_count++] = (struct placement_nic){
				port->target, machine_read_pci_node(port->target), true};
	}
}

static void renew_dataplane(struct setup *setup, bool has_moved)
{
	const bool keeps_ports = follow_ports(setup, has_moved);
	// The proposal cannot size ports that it does not make.
	const bool can_size =
		setup->wish.interface_count > 0 || setup->wish.fastest == MACHINE_MAY_SOCKET;

	for (size_t i = 0; i < setup->kept.count; i++) {
		struct draft_line *line = &setup->kept.lines[i];
		const bool is_proposed = proposal_is_reason(line->comment, strlen(line->comment));
		if (is_size(line) ? (is_proposed ? can_size || !keeps_ports
						 : has_moved && !keeps_ports)
				  : draft_sets(line, "dataplane", "port") && !keeps_ports)
			vacate(line);
		if (is_proposed && follows_sizes(setup, line))
			vacate(line);
	}
	setup->wish.keeps_ports = keeps_ports;
	if (keeps_ports)
		keep_nics(setup);
	if (draft_has(&setup->kept, "dataplane", "workers") ||
		draft_has(&setup->kept, "dataplane", "cores"))
		setup->wish.workers = setup->old->dataplane.workers;
}

void relayctl_setup_fit(struct setup *setup)
{
	struct census census = {0};
	struct proposal_wish *wish = &setup->wish;

	wish->named = setup->named.listen;
	wish->named_count = setup->named.count;
	if (setup->old == NULL)
		return;
	for (size_t i = 0; i < setup->kept.count; i++)
		if (draft_sets(&setup->kept.lines[i], "address", "listen"))
			count_addresses(setup, &setup->kept.lines[i], &census);
	const bool names_none =
		setup->named.count == 0 && wish->external[0][0] == 0 && wish->external[1][0] == 0;
	const bool keeps_addresses =
		census.all > 0 && census.here == census.all && wish->interface_count == 0 &&
		setup->options->external_count == 0 && (names_none || setup->same_addresses);
	renew_dataplane(setup, census.all > 0 && census.here == 0);
	if (census.all > 0 && census.here == 0 && setup->named.relay_count == 0)
		draft_remove(&setup->kept, "address", "relay"); // of the other machine
	if (!keeps_addresses) {
		renew_addresses(&setup->kept);
		return;
	}
	setup->declined[0] = setup->declined[1] = true;
	wish->external[0][0] = wish->external[1][0] = 0;
	if (census.loopback == census.all) {
		setup->interfaces[0] = "lo";
		wish->interfaces = setup->interfaces;
		wish->interface_count = 1;
	}
}
