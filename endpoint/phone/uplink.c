// SPDX-License-Identifier: BSD-3-Clause
// What the NATs in front of this host do to our first IPv4 socket. Learnt from a relay once for
// each network, when the first call or registration needs it, and again when a relay sees us
// elsewhere; and how often searches of many probes were for nothing there. In memory only.
#include "endpoint/phone/private.h"

#include <string.h>

enum { LEARN_AGAIN_MS = 10 * 60 * 1000 };

// Where a relay has answered us, but not at that IP address; NULL: nowhere. A card may name anybody
// as a relay: who has not answered is asked nothing here.
static const struct endpoint_transport *answering(
	const struct phone *phone, const struct endpoint_transport *but)
{
	for (unsigned i = 0; i < PHONE_CORES_MAX; i++) {
		const struct known_relay *relay = &phone->relays[i];
		const struct endpoint_transport *at = &relay->is.addresses[relay->answers_at];
		if (relay->core != NULL && relay->answers && at->family == 4 &&
			(but == NULL ||
				memcmp(at->address, but->address, sizeof(at->address)) != 0))
			return at;
	}
	return NULL;
}

static const struct endpoint_transport *first_ipv4(const struct phone_relay *relay)
{
	for (size_t i = 0; i < relay->address_count; i++)
		if (relay->addresses[i].family == 4)
			return &relay->addresses[i];
	return NULL;
}

// Our own one, whom we trust as a witness; else one that a call uses.
bool uplink_relay(const struct phone *phone, struct endpoint_transport *out)
{
	const struct endpoint_transport *found = NULL;

	if (phone->gate.borrows)
		return false;
	for (size_t i = 0; i < phone->config.relay_count && found == NULL; i++)
		found = first_ipv4(&phone->config.relays[i]);
	if (found == NULL)
		found = first_ipv4(&phone->config.witness);
	if (found == NULL)
		found = answering(phone, NULL);
	if (found != NULL)
		*out = *found;
	return found != NULL;
}

static void send(void *context, unsigned socket, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size)
{
	struct phone *phone = context;
	int base = bases_first(phone, 4);
	(void)socket;
	if (base >= 0)
		phone->output.send(phone->output.context, (unsigned)base, destination, data, size);
}

static void finish(struct phone *phone)
{
	struct uplink *uplink = &phone->uplink;
	struct behaviour is;

	discover_result(uplink->discover, &is);
	discover_free(uplink->discover);
	uplink->discover = NULL;
	uplink->known = is.mapped.family == 4;
	uplink->is = is;
	uplink->learnt_at = phone->now.monotonic_ms;
	searches_know(phone);
}

void uplink_learn(struct phone *phone)
{
	struct uplink *uplink = &phone->uplink;
	int base = bases_first(phone, 4);
	struct discover_config config = {
		.ports = DISCOVER_PORTS,
		.random = inside_random,
		.random_context = phone,
	};
	const struct discover_output output = {.context = phone, .send = send};

	if (phone->config.relay_only || phone->config.search == PHONE_SEARCH_OFF || base < 0 ||
		uplink->discover != NULL)
		return;
	if (uplink->known && phone->now.monotonic_ms < uplink->learnt_at + LEARN_AGAIN_MS)
		return;
	if (!uplink_relay(phone, &config.servers[0]))
		return;
	config.local_port = phone->bases[base].port;
	// A second address shows mappings that depend on the address: it may be another relay's.
	const struct endpoint_transport *second = answering(phone, &config.servers[0]);
	if (second != NULL)
		config.servers[1] = *second;
	if (discover_create(&uplink->discover, &config, &output) == 0)
		discover_tick(uplink->discover, phone->now.monotonic_ms);
}

void uplink_changed(struct phone *phone)
{
	struct uplink *uplink = &phone->uplink;
	bool wanted = uplink->known || uplink->discover != NULL;

	discover_free(uplink->discover);
	uplink->discover = NULL;
	uplink->known = false;
	searches_know(phone);
	if (wanted)
		uplink_learn(phone);
}

bool uplink_receive(struct phone *phone, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	struct uplink *uplink = &phone->uplink;

	if (uplink->discover == NULL || (int)base != bases_first(phone, 4) ||
		!discover_receive(uplink->discover, DISCOVER_MAPPING, source, data, size,
			phone->now.monotonic_ms))
		return false;
	if (discover_done(uplink->discover))
		finish(phone);
	return true;
}

void uplink_tick(struct phone *phone)
{
	struct uplink *uplink = &phone->uplink;

	if (uplink->discover == NULL)
		return;
	uplink->due = discover_tick(uplink->discover, phone->now.monotonic_ms);
	if (discover_done(uplink->discover))
		finish(phone);
}

uint64_t uplink_deadline(const struct phone *phone)
{
	return phone->uplink.discover != NULL ? phone->uplink.due : ENDPOINT_NEVER;
}

void uplink_end(struct phone *phone)
{
	discover_free(phone->uplink.discover);
	phone->uplink.discover = NULL;
}

// ---- what was for nothing ----

static struct uplink_memory *memory_of(struct phone *phone, bool make)
{
	struct uplink *uplink = &phone->uplink;

	for (unsigned i = 0; i < UPLINK_MEMORIES; i++)
		if (uplink->memories[i].used &&
			memcmp(uplink->memories[i].address, uplink->is.mapped.address, 4) == 0)
			return &uplink->memories[i];
	if (!make)
		return NULL;
	struct uplink_memory *memory = &uplink->memories[uplink->next++ % UPLINK_MEMORIES];
	*memory = (struct uplink_memory){.used = true};
	memcpy(memory->address, uplink->is.mapped.address, 4);
	return memory;
}

uint8_t uplink_failures(struct phone *phone)
{
	const struct uplink_memory *memory = memory_of(phone, false);
	return phone->uplink.known && memory != NULL ? memory->failures : 0;
}

void uplink_searched(struct phone *phone, bool found)
{
	if (!phone->uplink.known)
		return;
	struct uplink_memory *memory = memory_of(phone, true);
	if (found)
		memory->failures = 0;
	else if (memory->failures < UPLINK_FAILURES_MAX)
		memory->failures++;
}
