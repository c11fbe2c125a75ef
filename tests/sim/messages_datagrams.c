// SPDX-License-Identifier: BSD-3-Clause
// The host's datagrams (io/core_io.h and resolve.h), to the unit tests' model of a relay. A core
// has one IPv4 socket, no interface and no fallback to TLS.
//
// wrap: core_io_create
// wrap: core_io_close
// wrap: core_io_closing
// wrap: core_io_deadline
// wrap: core_io_open
// wrap: core_io_is_open
// wrap: core_io_port
// wrap: core_io_send
// wrap: endpoint_lookup_start
// wrap: endpoint_lookup_cancel
// wrap: interfaces_read
// wrap: relay_detour_begin
// wrap: socket_address_source
#include "tests/sim/messages_sim.h"

#include "endpoint/io/core_io.h"
#include "tests/unit/fixtures/endpoint_relay_receive.h"

#include <sys/queue.h>

struct core_io {
	struct timer timer;
	const struct core_io_calls *calls;
	void *context;
	void (*closed)(void *context);
	struct person *person;
	uint16_t port;
	struct endpoint_transport towards[RELAYS]; // the address by which it has reached each
	LIST_ENTRY(core_io) link;
};

// A datagram on its way to a client.
struct datagram {
	struct timer timer;
	uint16_t port;
	unsigned site;
	size_t size;
	uint8_t data[];
};

static LIST_HEAD(core_list, core_io) cores;
static struct relay relays[RELAYS];

// ---- the relays ----

static struct core_io *core_at(uint16_t port)
{
	struct core_io *io = LIST_FIRST(&cores);

	while (io != NULL && io->port != port)
		io = LIST_NEXT(io, link);
	return io;
}

static bool passes(const struct core_io *io)
{
	const struct program *run = &io->person->run;

	if (run->loses_confirmation && run->message->arrivals > 0)
		return false;
	return program_is_online(io->person) && !(run->loses_datagrams && one_in(3));
}

static void on_arrived(void *context)
{
	struct datagram *d = context;
	const struct core_io *io = core_at(d->port);

	if (io != NULL && passes(io))
		io->calls->receive(io->context, 0, &io->towards[d->site], d->data, d->size);
	free(d);
}

static void send_to_client(
	void *relay, const struct net_endpoint *to, const uint8_t *data, size_t size)
{
	const struct core_io *io = core_at(to->port);

	if (io == NULL)
		return;
	struct datagram *d = sim_allocate(sizeof(*d) + size);
	*d = (struct datagram){
		.port = to->port, .site = (unsigned)((struct relay *)relay - relays), .size = size};
	memcpy(d->data, data, size);
	timer_init(&d->timer, io->timer.host, d);
	timer_start(&d->timer, on_arrived, dice_between(&sim.dice, 10, 30));
}

void datagrams_prepare(const struct person *from, const struct person *to)
{
	for (unsigned i = 0; i < RELAYS; i++) {
		relay_begin(&relays[i]);
		memcpy(relays[i].secret, sim.relays[i].secret, MAIL_KEY_SIZE);
		memcpy(relays[i].public_key, sim.relays[i].key, MAIL_KEY_SIZE);
		relays[i].send = send_to_client;
		relays[i].context = &relays[i];
	}
	relays[from->number % RELAYS].trunk = &relays[to->number % RELAYS];
	relays[to->number % RELAYS].trunk = &relays[from->number % RELAYS];
}

static void pass_onion(const struct core_io *io, const struct onion *onion)
{
	static const uint8_t middle_relay[4] = {198, 18, 0, 1};
	const struct native_by_address box = {
		.address = onion->box_address, .payload = onion->data, .payload_size = onion->size};
	struct relay *end = &relays[onion->site];
	uint8_t out[2048];

	if (box.address == NULL)
		relay_receive(end,
			&(struct net_endpoint){
				.address = net_address_v4(middle_relay), .port = io->port},
			onion->data, onion->size);
	for (unsigned i = 0; box.address != NULL && i < RELAY_LEASES; i++)
		if (end->leases[i].live &&
			memcmp(end->leases[i].address, box.address, NATIVE_ADDRESS_SIZE) == 0)
			send_to_client(end, &end->leases[i].client, out,
				native_delivered_build(out, sizeof(out), &box));
}

static bool names_recipient(const uint8_t *data, size_t size)
{
	struct native_header header;

	return data[0] == NATIVE_FIRST_ADDRESS ||
	       (native_header_parse(data, size, &header) == 0 &&
		       (header.type == NATIVE_OPEN || header.type == NATIVE_OPEN_AT));
}

// ---- sockets ----

int __wrap_core_io_send(struct core_io *io, unsigned number,
	const struct endpoint_transport *destination, const void *data, size_t size, unsigned hops)
{
	const uint8_t address[4] = {203, 0, 113, (uint8_t)io->person->number};
	const struct net_endpoint from = {.address = net_address_v4(address), .port = io->port};
	const unsigned site = site_reach(destination);

	(void)number, (void)hops;
	io->towards[site] = *destination;
	for (unsigned i = 0; i < RELAYS; i++) {
		relays[i].now_ms = sim.now_ms;
		relays[i].wall_s = relay_clock(&sim.relays[i]);
	}
	relays[site].trunk_down = io->person->run.lacks_trunks;
	require(io->person->privacy != PRIVACY_HIDDEN || !names_recipient(data, size),
		"exposure: person %u is hidden, but names its recipient to a relay",
		io->person->number);
	if (!passes(io))
		return 0;
	if (*(const uint8_t *)data == CELL_FIRST)
		pass_onion(io, data);
	else
		relay_receive(&relays[site], &from, data, size);
	return 0;
}

static void on_deadline(void *context)
{
	struct core_io *io = context;
	const uint64_t at = io->calls->tick(io->context);

	core_io_deadline(io, at > sim.now_ms ? at : sim.now_ms + 1);
}

void __wrap_core_io_deadline(struct core_io *io, uint64_t at)
{
	timer_start_at(&io->timer, on_deadline, at);
}

struct core_io *__wrap_core_io_create(
	struct uv_loop_s *loop, const struct core_io_calls *calls, void *context)
{
	static unsigned count;
	struct core_io *io = sim_allocate(sizeof(*io));

	*io = (struct core_io){.calls = calls,
		.context = context,
		.person = sim.current,
		.port = (uint16_t)(1024 + count++ % 60000)};
	timer_init(&io->timer, host_of(loop), io);
	LIST_INSERT_HEAD(&cores, io, link);
	return io;
}

static void on_closed(void *context)
{
	struct core_io *io = context;

	io->closed(io->context);
	free(io);
}

void __wrap_core_io_close(struct core_io *io, void (*closed)(void *context))
{
	io->closed = closed;
	LIST_REMOVE(io, link);
	timer_close(&io->timer, on_closed);
}

bool __wrap_core_io_closing(const struct core_io *io)
{
	return io->timer.is_closed;
}

int __wrap_core_io_open(struct core_io *io, int number, const struct udp_socket_options *options)
{
	(void)io, (void)number;
	return options->family == 4 ? 0 : -EAFNOSUPPORT;
}

bool __wrap_core_io_is_open(const struct core_io *io, unsigned number)
{
	return number == 0 && !io->timer.is_closed;
}

uint16_t __wrap_core_io_port(const struct core_io *io, unsigned number)
{
	return number == 0 ? io->port : 0;
}

int __wrap_interfaces_read(void *interfaces)
{
	(void)interfaces;
	return -ENOSYS;
}

void *__wrap_relay_detour_begin(struct core_io *io, void (*told)(void), void *context)
{
	(void)io, (void)told, (void)context;
	return NULL;
}

struct endpoint_transport __wrap_socket_address_source(const struct endpoint_transport *destination)
{
	return (struct endpoint_transport){.family = destination->family};
}

// ---- lookups; no card has a host name ----

typedef void found_fn(
	void *context, const struct endpoint_transport *addresses, size_t count, const char *why);

struct endpoint_lookup {
	struct timer timer;
	struct endpoint_transport addresses[ENDPOINT_CONTACT_ADDRESSES_MAX];
	size_t count;
	found_fn *found;
	void *context;
};

static void on_found(void *context)
{
	struct endpoint_lookup *lookup = context;

	lookup->found(lookup->context, lookup->addresses, lookup->count, "");
	free(lookup);
}

int __wrap_endpoint_lookup_start(struct endpoint_lookup **out, struct uv_loop_s *loop,
	const struct endpoint_contact_relay *relay, found_fn *found, void *context)
{
	struct endpoint_lookup *lookup = *out = sim_allocate(sizeof(*lookup));

	*lookup = (struct endpoint_lookup){
		.count = relay->address_count, .found = found, .context = context};
	for (size_t i = 0; i < lookup->count; i++)
		lookup->addresses[i] = relay->addresses[i].transport;
	timer_init(&lookup->timer, host_of(loop), lookup);
	timer_start(&lookup->timer, on_found, 0);
	return 0;
}

void __wrap_endpoint_lookup_cancel(struct endpoint_lookup *lookup)
{
	if (lookup != NULL)
		timer_close(&lookup->timer, free);
}
