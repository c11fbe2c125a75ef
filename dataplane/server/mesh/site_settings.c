// SPDX-License-Identifier: BSD-3-Clause
// See site_settings.h.
#include "dataplane/server/mesh/site_settings.h"

#include "dataplane/server/dataplane.h"
#include "dataplane/table/ticks.h"
#include "dataplane/table/tsc.h"
#include "dataplane/worker/sockets.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <errno.h>

static_assert(API_SITE_MACHINES == SITE_MACHINES, "each machine has a slot");

static bool is_valid(const struct api_site *in, const struct node_addresses *addresses)
{
	if (in->count > API_SITE_MACHINES)
		return false;
	for (unsigned i = 0; i < in->count; i++) {
		const unsigned family = in->machines[i].family;
		const uint32_t source = in->source[family == NET_IPV6];
		if (source >= addresses->listen_count - addresses->shared_count ||
			addresses->listen[source].family != family)
			return false;
	}
	return true;
}

static void place(struct site_machines *site, unsigned slot, const struct api_site *in, unsigned i)
{
	site->list[slot] = in->machines[i];
	site->of_family[in->machines[i].family == NET_IPV6] |= 1u << slot;
	site->overflow |= (in->overflow >> i & 1) << slot;
}

// Returns the machine's slot, or SITE_MACHINES.
static unsigned slot_of(const struct site_machines *site, const struct net_address *machine)
{
	unsigned slot = 0;
	while (slot < SITE_MACHINES && !net_address_equal(&site->list[slot], machine))
		slot++;
	return slot;
}

// Leaves each known machine in its slot, and gives the free slots to the new ones.
static struct site_machines arrange(const struct site_machines *before, const struct api_site *in)
{
	struct site_machines site = {
		.clients = before->clients, .source = {in->source[0], in->source[1]}};
	for (unsigned i = 0; i < in->count; i++) {
		const unsigned slot = slot_of(before, &in->machines[i]);
		if (slot < SITE_MACHINES)
			place(&site, slot, in, i);
	}
	for (unsigned i = 0; i < in->count; i++)
		if (slot_of(&site, &in->machines[i]) == SITE_MACHINES)
			place(&site,
				(unsigned)__builtin_ctz(~(site.of_family[0] | site.of_family[1])),
				in, i);
	return site;
}

int site_settings_set(
	struct dataplane *dataplane, const struct api_site *in, const struct command_request *from)
{
	if (!is_valid(in, &publish_current(dataplane)->addresses))
		return -EINVAL;
	struct worker_settings *next = publish_next(dataplane);
	if (next == nullptr)
		return -EAGAIN;
	struct site_machines *site = &next->addresses.site;
	if (site->clients == nullptr && in->count == 0)
		return 0;
	if (site->clients == nullptr)
		site->clients =
			site_clients_create((uint64_t)dataplane->worker_count *
						    dataplane->config->dataplane.allocations,
				tsc_hz());
	if (site->clients == nullptr)
		return -ENOMEM;
	*site = arrange(site, in);
	publish_all(dataplane, from);
	return 1;
}

void site_settings_prepare_sockets(const struct dataplane *dataplane)
{
	const struct node_addresses *addresses = &publish_current(dataplane)->addresses;
	const uint16_t ports[] = {addresses->port, addresses->alternate_port};
	const int on = 1;
	for (unsigned own = addresses->listen_count - addresses->shared_count;
		own < addresses->listen_count; own++)
		for (unsigned w = 0; w < dataplane->worker_count; w++)
			for (unsigned i = 0; i < 1u + own_has_alternate(addresses); i++) {
				const struct udp_source *bound =
					dataplane->workers[w]->machine->sockets->bound;
				(void)setsockopt(bound[own << 16 | ports[i]].fd, IPPROTO_IP,
					IP_TRANSPARENT, &on, sizeof(on));
			}
}

void site_settings_tick(const struct dataplane *dataplane)
{
	struct site_clients *clients = publish_current(dataplane)->addresses.site.clients;
	if (clients != nullptr)
		site_clients_sweep(clients, ticks_of(tsc_now()));
}

void site_settings_close(struct dataplane *dataplane)
{
	struct worker_settings *slots = dataplane->publish.slots;
	site_clients_free(publish_current(dataplane)->addresses.site.clients);
	slots[0].addresses.site = slots[1].addresses.site = (struct site_machines){};
}
