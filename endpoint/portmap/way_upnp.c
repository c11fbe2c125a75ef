// SPDX-License-Identifier: BSD-3-Clause
// UPnP: searches on the loop, and only where a gateway has answered begins a thread that talks to
// it. The router itself is preferred; another host is taken for the gateway when the router stays
// silent.
#include "endpoint/portmap/private.h"

static const uint16_t search_waits[] = {400, 1000, 1600}; // PORTMAP_SILENT_MS altogether
enum { SEARCHES = sizeof(search_waits) / sizeof(search_waits[0]) };

// ---- the thread ----

static void on_done(void *context, const void *data);

static void work(struct asking *asking, enum upnp_wish wish)
{
	struct upnp_way *way = &asking->upnp;

	way->task.wish = wish;
	way->task.own = asking->own;
	way->task.lifetime_s = asking->lifetime_s;
	way->work = background_start(
		asking->loop, &way->task, sizeof(way->task), upnp_work, on_done, asking);
	way->step = way->work != NULL ? UPNP_WORKING : UPNP_WAITING;
	way->due = asking_now(asking) + PORTMAP_REST_MS;
}

static void mapped(struct asking *asking)
{
	struct upnp_way *way = &asking->upnp;
	uint64_t lifetime_ms = (uint64_t)asking->lifetime_s * 1000;

	way->granted = way->mapped = true;
	way->due =
		asking_now(asking) + lifetime_ms / 2; // a lasting one as well: routers start anew
	asking_found(asking, PORTMAP_UPNP, PORTMAP_GRANTED, NULL, &way->task.external);
}

static void on_done(void *context, const void *data)
{
	struct asking *asking = context;
	struct upnp_way *way = &asking->upnp;

	memcpy(&way->task, data, sizeof(way->task));
	way->work = NULL;
	way->step = UPNP_WAITING;
	if (asking->giving_back) {
		if (way->task.wish == UPNP_MAP && way->task.error == 0)
			work(asking, UPNP_UNMAP); // it was under way
		if (way->work == NULL)
			asking_gave_back(asking, PORTMAP_UPNP);
		return;
	}
	if (way->task.error == 0) {
		mapped(asking);
	} else {
		way->granted = way->mapped = false;
		way->refused = true;
		way->task.control[0] = 0; // it may be another one by then
		asking_found(asking, PORTMAP_UPNP, PORTMAP_DENIED, way->task.why, NULL);
	}
	asking_set_timer(asking);
}

void upnp_way_consider(struct asking *asking)
{
	struct upnp_way *way = &asking->upnp;

	if (way->step == UPNP_WAITING && !way->granted && !way->refused &&
		asking_wants(asking, PORTMAP_UPNP))
		work(asking, UPNP_MAP);
}

// ---- the search ----

static void found(struct asking *asking)
{
	asking->upnp.step = UPNP_WAITING;
	asking->upnp.due = ENDPOINT_NEVER;
	core_io_close_socket(asking->io, ASKING_SSDP);
	if (asking_wants(asking, PORTMAP_UPNP))
		work(asking, UPNP_MAP);
	else
		asking_found(asking, PORTMAP_UPNP, PORTMAP_SPOKEN, NULL, NULL);
}

void upnp_way_receive(struct asking *asking, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	struct upnp_way *way = &asking->upnp;
	char url[SSDP_URL_MAX];

	if (way->step != UPNP_SEARCHING || ssdp_read(source, data, size, url) != 0)
		return;
	bool router = memcmp(source->address, asking->router.address, 4) == 0;
	if (router || way->task.description[0] == 0)
		memcpy(way->task.description, url, sizeof(url));
	if (router)
		found(asking);
}

static void search(struct asking *asking)
{
	struct upnp_way *way = &asking->upnp;
	struct endpoint_transport to[] = {asking->router, ssdp_group};

	to[0].port = SSDP_PORT;
	for (unsigned i = 0; i < 2; i++)
		core_io_send(asking->io, ASKING_SSDP, &to[i], ssdp_search, strlen(ssdp_search), 0);
	way->due = asking_now(asking) + search_waits[way->searches++];
}

// ---- time ----

uint64_t upnp_way_deadline(const struct asking *asking)
{
	const struct upnp_way *way = &asking->upnp;
	bool waits = way->step == UPNP_SEARCHING || way->step == UPNP_WAITING;

	return waits && !asking->giving_back ? way->due : ENDPOINT_NEVER;
}

void upnp_way_tick(struct asking *asking)
{
	struct upnp_way *way = &asking->upnp;

	if (upnp_way_deadline(asking) > asking_now(asking))
		return;
	if (way->step == UPNP_SEARCHING && way->task.description[0] != 0) {
		found(asking);
	} else if (way->step == UPNP_SEARCHING && way->searches < SEARCHES) {
		search(asking);
	} else if (way->step == UPNP_SEARCHING) {
		way->step = UPNP_OFF;
		core_io_close_socket(asking->io, ASKING_SSDP);
		asking_found(asking, PORTMAP_UPNP, PORTMAP_SILENT, "no answer", NULL);
	} else if (asking_wants(asking, PORTMAP_UPNP)) {
		work(asking, UPNP_MAP);
	} else { // what there is ends by itself, or when it is given back
		way->granted = way->refused = false;
		way->due = ENDPOINT_NEVER;
		asking_found(asking, PORTMAP_UPNP, PORTMAP_SPOKEN, NULL, NULL);
	}
}

void upnp_way_doubt(struct asking *asking)
{
	struct upnp_way *way = &asking->upnp;

	if (way->step == UPNP_WAITING && way->granted)
		way->due = asking_now(asking);
}

// ---- beginning and end ----

void upnp_way_begin(struct asking *asking)
{
	struct in_addr own;

	if (asking_open(asking, ASKING_SSDP, 0) != 0)
		return;
	// Needs no route for groups.
	memcpy(&own, asking->own.address, sizeof(own));
	setsockopt(core_io_descriptor(asking->io, ASKING_SSDP), IPPROTO_IP, IP_MULTICAST_IF, &own,
		sizeof(own));
	asking->upnp.step = UPNP_SEARCHING;
	search(asking);
}

bool upnp_way_give_back(struct asking *asking)
{
	struct upnp_way *way = &asking->upnp;

	if (way->step == UPNP_WORKING)
		return false;
	if (!way->mapped)
		return true;
	work(asking, UPNP_UNMAP);
	return way->work == NULL;
}

void upnp_way_close(struct asking *asking)
{
	struct upnp_way *way = &asking->upnp;

	if (way->work != NULL)
		background_abandon(way->work);
	way->work = NULL;
}
