// SPDX-License-Identifier: BSD-3-Clause
// NAT-PMP (RFC 6886) by libnatpmp, whose socket does not block: first the outside address, then, if
// a mapping is wanted, the port. A renewal is both again, so a new address is noticed, and so is by
// the clock in each answer that the router has started anew.
//
// The library repeats a question after 250 ms, 500 ms, 1 s ... and wants to be called for that.
#include "endpoint/portmap/private.h"

#include <errno.h>

static const char *error_text(int error)
{
	switch (error) {
	case NATPMP_ERR_NOTAUTHORIZED:
		return "not authorized";
	case NATPMP_ERR_NETWORKFAILURE:
		return "the router has no network connection";
	case NATPMP_ERR_OUTOFRESOURCES:
		return "the router has no resources for another mapping";
	case NATPMP_ERR_UNSUPPORTEDOPCODE:
		return "the router offers no port mapping";
	case NATPMP_ERR_UNSUPPORTEDVERSION:
		return "the router uses another protocol version";
	default:
		return "no answer";
	}
}

static bool is_refusal(int error)
{
	return error == NATPMP_ERR_NOTAUTHORIZED || error == NATPMP_ERR_NETWORKFAILURE ||
	       error == NATPMP_ERR_OUTOFRESOURCES || error == NATPMP_ERR_UNSUPPORTEDOPCODE ||
	       error == NATPMP_ERR_UNDEFINEDERROR;
}

static void on_readable(uv_poll_t *poll, int status, int events);

// Only while there is a question: the library reads nothing otherwise, and the loop would turn.
static void listen_for(struct asking *asking, enum natpmp_step step)
{
	struct natpmp_way *way = &asking->natpmp;

	way->step = step;
	if (step == NATPMP_WAITING)
		uv_poll_stop(&way->poll);
	else
		uv_poll_start(&way->poll, UV_READABLE, on_readable);
}

static void ask_address(struct asking *asking)
{
	sendpublicaddressrequest(&asking->natpmp.library); // and again, if it could not be sent
	asking->natpmp.asked_at = asking_now(asking);
	listen_for(asking, NATPMP_ADDRESS);
}

static void ask_port(struct asking *asking, uint32_t lifetime_s)
{
	const struct natpmp_way *way = &asking->natpmp;
	uint16_t wanted = way->external.port != 0 ? way->external.port : asking->own.port;

	sendnewportmappingrequest(&asking->natpmp.library, NATPMP_PROTOCOL_UDP, asking->own.port,
		lifetime_s != 0 ? wanted : 0, lifetime_s);
	asking->natpmp.asked_at = asking_now(asking);
	listen_for(asking, lifetime_s != 0 ? NATPMP_MAPPING : NATPMP_RELEASING);
}

static void rest(struct asking *asking, uint64_t ms)
{
	asking->natpmp.due = asking_now(asking) + ms;
	listen_for(asking, NATPMP_WAITING);
}

static void lose(struct asking *asking, int error)
{
	struct natpmp_way *way = &asking->natpmp;

	way->granted = false;
	way->silent = true;
	rest(asking, PORTMAP_REST_MS);
	asking_found(asking, PORTMAP_NATPMP, is_refusal(error) ? PORTMAP_DENIED : PORTMAP_SILENT,
		error_text(error), NULL);
	// The port is closed, and it is PCP's as well.
	if (error == NATPMP_ERR_NOGATEWAYSUPPORT && asking->pcp.core.state == PCP_ASKING)
		asking_found(asking, PORTMAP_PCP, PORTMAP_SILENT, error_text(error), NULL);
}

// ---- answers ----

static void address_told(struct asking *asking, const natpmpresp_t *answer)
{
	struct natpmp_way *way = &asking->natpmp;

	way->silent = false;
	way->external.family = 4;
	memcpy(way->external.address, &answer->pnu.publicaddress.addr, 4);
	if (asking_wants(asking, PORTMAP_NATPMP)) {
		ask_port(asking, asking->lifetime_s);
		return;
	}
	struct endpoint_transport address = way->external;
	address.port = 0;
	way->granted = false; // what there is ends by itself
	rest(asking, PORTMAP_REST_MS);
	asking_found(asking, PORTMAP_NATPMP, PORTMAP_SPOKEN, NULL, &address);
}

static void port_told(struct asking *asking, const natpmpresp_t *answer)
{
	struct natpmp_way *way = &asking->natpmp;
	uint64_t lifetime_ms = (uint64_t)answer->pnu.newportmapping.lifetime * 1000;

	if (lifetime_ms == 0 || answer->pnu.newportmapping.mappedpublicport == 0) {
		lose(asking, NATPMP_ERR_UNDEFINEDERROR);
		return;
	}
	way->external.port = answer->pnu.newportmapping.mappedpublicport;
	way->ends_at = asking_now(asking) + lifetime_ms;
	way->granted = true;
	rest(asking, lifetime_ms / 2);
	asking_found(asking, PORTMAP_NATPMP, PORTMAP_GRANTED, NULL, &way->external);
}

static void failed(struct asking *asking, int error)
{
	struct natpmp_way *way = &asking->natpmp;
	uint64_t now = asking_now(asking);

	// A mapping lives on, though the router has not answered now.
	if (way->granted && !is_refusal(error) && way->ends_at > now + PORTMAP_RENEW_MIN_MS)
		rest(asking, (way->ends_at - now) / 2);
	else
		lose(asking, error);
}

// Reads an answer, or lets the library repeat the question when it is time.
static void go_on(struct asking *asking)
{
	struct natpmp_way *way = &asking->natpmp;
	natpmpresp_t answer;

	int result = readnatpmpresponseorretry(&way->library, &answer);
	if (result == NATPMP_TRYAGAIN || result == NATPMP_ERR_WRONGPACKETSOURCE)
		return;
	if (way->step == NATPMP_RELEASING) {
		listen_for(asking, NATPMP_WAITING);
		way->due = ENDPOINT_NEVER;
		asking_gave_back(asking, PORTMAP_NATPMP);
		return;
	}
	if (result != 0) {
		failed(asking, result);
		return;
	}
	(void)router_clock_note(&way->clock, answer.epoch, asking_now(asking));
	if (way->step == NATPMP_ADDRESS && answer.type == NATPMP_RESPTYPE_PUBLICADDRESS)
		address_told(asking, &answer);
	else if (way->step == NATPMP_MAPPING && answer.type == NATPMP_RESPTYPE_UDPPORTMAPPING)
		port_told(asking, &answer);
	else // late, to the question before
		ask_address(asking);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
	struct asking *asking = poll->data;

	(void)status, (void)events;
	go_on(asking);
	asking_set_timer(asking);
}

// ---- time ----

static uint64_t retry_at(const struct asking *asking)
{
	natpmp_t library = asking->natpmp.library;
	struct timeval left;

	if (getnatpmprequesttimeout(&library, &left) != 0)
		return ENDPOINT_NEVER;
	int64_t ms = (int64_t)left.tv_sec * 1000 + left.tv_usec / 1000 + 1;
	return asking_now(asking) + (ms > 0 ? (uint64_t)ms : 0);
}

// Returns when to report that the router does not speak NAT-PMP.
static uint64_t silent_at(const struct natpmp_way *way)
{
	const bool unknown = way->step == NATPMP_ADDRESS && !way->granted && !way->silent;

	return unknown ? way->asked_at + PORTMAP_SILENT_MS : ENDPOINT_NEVER;
}

uint64_t natpmp_way_deadline(const struct asking *asking)
{
	const struct natpmp_way *way = &asking->natpmp;

	if (way->step == NATPMP_OFF)
		return ENDPOINT_NEVER;
	if (way->step == NATPMP_WAITING)
		return way->due;
	uint64_t at = retry_at(asking);
	return silent_at(way) < at ? silent_at(way) : at;
}

void natpmp_way_tick(struct asking *asking)
{
	struct natpmp_way *way = &asking->natpmp;

	if (natpmp_way_deadline(asking) > asking_now(asking))
		return;
	if (way->step == NATPMP_WAITING) {
		ask_address(asking);
		return;
	}
	go_on(asking);
	if (asking_now(asking) >= silent_at(way)) {
		way->silent = true; // it is asked on for two minutes
		asking_found(asking, PORTMAP_NATPMP, PORTMAP_SILENT, "no answer", NULL);
	}
}

void natpmp_way_consider(struct asking *asking)
{
	struct natpmp_way *way = &asking->natpmp;

	if (way->step == NATPMP_WAITING && !way->granted && !way->silent &&
		asking_wants(asking, PORTMAP_NATPMP))
		ask_address(asking);
}

void natpmp_way_doubt(struct asking *asking)
{
	struct natpmp_way *way = &asking->natpmp;

	// At once, but whoever goes on to raise doubts has us not ask without end.
	if (way->step == NATPMP_WAITING)
		way->due = way->asked_at + PORTMAP_RENEW_MIN_MS;
}

void natpmp_way_announced(struct asking *asking, uint32_t epoch_s)
{
	if (router_clock_note(&asking->natpmp.clock, epoch_s, asking_now(asking)))
		natpmp_way_doubt(asking);
}

// ---- beginning and end ----

void natpmp_way_begin(struct asking *asking)
{
	struct natpmp_way *way = &asking->natpmp;
	in_addr_t router;

	memcpy(&router, asking->router.address, sizeof(router));
	if (initnatpmp(&way->library, 1, router) != 0)
		return;
	if (uv_poll_init(asking->loop, &way->poll, way->library.s) != 0) {
		closenatpmp(&way->library);
		return;
	}
	way->poll.data = asking;
	way->open = true;
	core_io_hold(asking->io);
	ask_address(asking);
}

bool natpmp_way_give_back(struct asking *asking)
{
	struct natpmp_way *way = &asking->natpmp;

	if (way->step == NATPMP_OFF)
		return true;
	if (way->ends_at <= asking_now(asking) && way->step != NATPMP_MAPPING) {
		way->due = ENDPOINT_NEVER;
		listen_for(asking, NATPMP_WAITING);
		return true;
	}
	ask_port(asking, 0);
	return false;
}

static void on_closed(uv_handle_t *handle)
{
	struct asking *asking = handle->data;

	closenatpmp(&asking->natpmp.library);
	core_io_release(asking->io);
}

void natpmp_way_close(struct asking *asking)
{
	if (asking->natpmp.open)
		uv_close((uv_handle_t *)&asking->natpmp.poll, on_closed);
}
