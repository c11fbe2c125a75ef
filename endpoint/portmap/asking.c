// SPDX-License-Identifier: BSD-3-Clause
// One router, asked in three ways, from the first question until the last handle is closed.
#include "endpoint/portmap/private.h"
#include "lib/host/clock_ms.h"
#include "lib/net/number.h"

#include <errno.h>
#include <stdlib.h>

enum { LOOK_MS = 60 * 1000 };

uint64_t asking_now(const struct asking *asking)
{
	(void)asking;
	// The router's clock goes on while this machine sleeps.
	return clock_ms(CLOCK_BOOTTIME);
}

// ---- closing ----

static void on_closed(void *context)
{
	struct asking *asking = context;
	void (*ended)(void *context) = asking->ended;
	void *ended_context = asking->context;

	free(asking);
	if (ended != NULL)
		ended(ended_context);
}

static void close_all(struct asking *asking)
{
	if (core_io_closing(asking->io))
		return;
	core_io_close(asking->io, on_closed);
	natpmp_way_close(asking);
	upnp_way_close(asking);
}

// ---- time ----

// By the clock of core_io, which stands still while the machine sleeps: so it is looked at the
// router's again soon after.
static uint64_t next_deadline(const struct asking *asking)
{
	uint64_t now = asking_now(asking), at = pcp_deadline(&asking->pcp.core);

	at = number_min(at, natpmp_way_deadline(asking));
	at = number_min(at, upnp_way_deadline(asking));
	if (asking->giving_back)
		at = number_min(at, asking->give_up_at);
	if (at == ENDPOINT_NEVER)
		return ENDPOINT_NEVER;
	return core_io_now().monotonic_ms + (at > now ? number_min(at - now, LOOK_MS) : 0);
}

void asking_set_timer(struct asking *asking)
{
	core_io_deadline(asking->io, next_deadline(asking));
}

static uint64_t tick(void *context)
{
	struct asking *asking = context;

	if (asking->giving_back && asking_now(asking) >= asking->give_up_at) {
		close_all(asking);
		return ENDPOINT_NEVER;
	}
	pcp_way_tick(asking);
	natpmp_way_tick(asking);
	upnp_way_tick(asking);
	return next_deadline(asking);
}

// ---- sockets ----

static void receive(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	struct asking *asking = context;

	if (socket == ASKING_PCP)
		pcp_way_receive(asking, source, data, size);
	else if (socket == ASKING_ANNOUNCEMENTS)
		pcp_way_announced(asking, source, data, size);
	else
		upnp_way_receive(asking, source, data, size);
	asking_set_timer(asking);
}

int asking_open(struct asking *asking, enum asking_socket socket, uint16_t port)
{
	struct udp_socket_options options = {.family = 4, .from.port = port, .shared = port != 0};

	if (port == 0)
		memcpy(options.from.address, asking->own.address, 4);
	int number = core_io_open(asking->io, (int)socket, &options);
	return number < 0 ? number : 0;
}

static const struct core_io_calls calls = {.receive = receive, .tick = tick};

// ---- what ways tell ----

void asking_found(struct asking *asking, enum portmap_protocol protocol, enum portmap_answer answer,
	const char *why, const struct endpoint_transport *external)
{
	if (asking->portmap != NULL)
		portmap_found(asking->portmap, protocol, answer, why, external);
	if (asking->portmap == NULL)
		return;
	// Another one may be needed now, or not any more.
	natpmp_way_consider(asking);
	upnp_way_consider(asking);
}

bool asking_wants(const struct asking *asking, enum portmap_protocol protocol)
{
	return asking->portmap != NULL && portmap_wants(asking->portmap, protocol);
}

void asking_doubt(struct asking *asking)
{
	pcp_doubt(&asking->pcp.core, asking_now(asking));
	natpmp_way_doubt(asking);
	upnp_way_doubt(asking);
	asking_set_timer(asking);
}

// ---- beginning and end ----

int asking_begin(struct asking **out, struct portmap *portmap, uv_loop_t *loop,
	const struct endpoint_transport *router, const struct endpoint_transport *own,
	uint32_t lifetime_s)
{
	struct asking *asking = calloc(1, sizeof(*asking));

	*out = NULL;
	if (asking == NULL)
		return -ENOMEM;
	asking->io = core_io_create(loop, &calls, asking);
	if (asking->io == NULL) {
		free(asking);
		return -ENOMEM;
	}
	*out = asking;
	asking->portmap = portmap;
	asking->loop = loop;
	asking->router = *router;
	asking->own = *own;
	asking->lifetime_s = lifetime_s != 0 ? lifetime_s : PORTMAP_LIFETIME_S;
	asking->began_at = asking_now(asking);
	// PCP first: where a router speaks two of them, it is to have answered this one before it
	// is asked for a mapping by the other.
	pcp_way_begin(asking);
	natpmp_way_begin(asking);
	upnp_way_begin(asking);
	asking_set_timer(asking);
	return 0;
}

static void close_if_given(struct asking *asking)
{
	if (asking->giving_back && asking->given[PORTMAP_PCP] && asking->given[PORTMAP_NATPMP] &&
		asking->given[PORTMAP_UPNP])
		close_all(asking);
}

void asking_gave_back(struct asking *asking, enum portmap_protocol protocol)
{
	asking->given[protocol] = true;
	close_if_given(asking);
}

void asking_end(struct asking *asking, bool give_back, void (*ended)(void *context), void *context)
{
	asking->portmap = NULL;
	asking->ended = ended;
	asking->context = context;
	if (!give_back) {
		close_all(asking);
		return;
	}
	asking->give_up_at = asking_now(asking) + PORTMAP_CLOSE_MS;
	asking->given[PORTMAP_PCP] = pcp_way_give_back(asking);
	asking->given[PORTMAP_NATPMP] = natpmp_way_give_back(asking);
	asking->given[PORTMAP_UPNP] = upnp_way_give_back(asking);
	asking->giving_back = true;
	close_if_given(asking);
	asking_set_timer(asking);
}
