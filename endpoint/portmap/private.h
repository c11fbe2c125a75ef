// SPDX-License-Identifier: BSD-3-Clause
// The inside of the folder: what its files share. One file, one job:
//
//     portmap.c      the face: which mapping counts, what is told, networks that were seen
//     asking.c       one router, from the first question until all handles are closed
//     way_pcp.c      pcp.c on sockets, and the router's announcements
//     way_natpmp.c   libnatpmp
//     way_upnp.c     ssdp.c on a socket, then upnp.c (libminiupnpc) in a thread
//     (endpoint/io/background.h) gateway.c      which router            router_clock.c   whether it
//     has started anew
//
// A way is one protocol. Each tells what it finds by asking_found, and maps only while it is wanted
// (asking_wants): a router that speaks two of them is asked by both, but is to hold one mapping.
//
// Another network has another asking; the old one closes its handles by itself, and frees itself
// behind them.
#pragma once

#include "endpoint/io/background.h"
#include "endpoint/io/core_io.h"
#include "endpoint/portmap/pcp.h"
#include "endpoint/portmap/portmap.h"
#include "endpoint/portmap/ssdp.h"
#include "endpoint/portmap/upnp.h"

#include <natpmp.h>
#include <uv.h>

enum {
	PORTMAP_LIFETIME_S = 3600,
	PORTMAP_SILENT_MS = 3000,      // then a protocol is not spoken there
	PORTMAP_REST_MS = 1800 * 1000, // until a refusal is doubted
	PORTMAP_RENEW_MIN_MS = 4000,
};

struct pcp_way {
	struct pcp core;
};

enum natpmp_step {
	NATPMP_OFF,     // there is no socket
	NATPMP_ADDRESS, // asked for the outside address
	NATPMP_MAPPING, // asked for the port
	NATPMP_WAITING, // until something is due
	NATPMP_RELEASING,
};

struct natpmp_way {
	natpmp_t library;
	uv_poll_t poll;
	enum natpmp_step step;
	bool open;
	bool granted, silent; // as it was told; silent: or refused
	struct router_clock clock;
	struct endpoint_transport external; // port: the last one given, to be given again
	uint64_t asked_at;                  // the last question
	uint64_t due;                       // NATPMP_WAITING
	uint64_t ends_at;                   // of the last mapping
};

enum upnp_step {
	UPNP_OFF,
	UPNP_SEARCHING,
	UPNP_WAITING, // there is a gateway; until something is due
	UPNP_WORKING, // a thread does
};

struct upnp_way {
	enum upnp_step step;
	unsigned searches;
	struct upnp_task task; // the last one, as it was done
	struct background *work;
	bool granted, refused; // as it was told
	bool mapped;           // there is something to give back
	uint64_t due;
};

// Numbers of core_io. NAT-PMP's belongs to its library.
enum asking_socket {
	ASKING_PCP,
	ASKING_ANNOUNCEMENTS,
	ASKING_SSDP,
};

struct asking {
	struct portmap *portmap; // NULL: nobody wants to know any more
	uv_loop_t *loop;
	struct core_io *io;
	struct endpoint_transport router, own; // own: with the port
	uint32_t lifetime_s;
	uint64_t began_at;
	bool giving_back;
	uint64_t give_up_at;           // while giving back
	bool given[PORTMAP_PROTOCOLS]; // back, or nothing to give
	void (*ended)(void *context);
	void *context;

	struct pcp_way pcp;
	struct natpmp_way natpmp;
	struct upnp_way upnp;
};

// ---- asking.c ----

// Begins with all ways. -ENOMEM.
int asking_begin(struct asking **out, struct portmap *portmap, uv_loop_t *loop,
	const struct endpoint_transport *router, const struct endpoint_transport *own,
	uint32_t lifetime_s);
// Nothing is told any more. give_back: mappings, for PORTMAP_CLOSE_MS at most. ended (NULL: nobody)
// comes from the loop.
void asking_end(struct asking *asking, bool give_back, void (*ended)(void *context), void *context);

// The mapping may be gone, or lead elsewhere: all ask again.
void asking_doubt(struct asking *asking);

uint64_t asking_now(const struct asking *asking);
// A way has a new deadline.
void asking_set_timer(struct asking *asking);
// What is known of a protocol now. external: NULL, nothing.
void asking_found(struct asking *asking, enum portmap_protocol protocol, enum portmap_answer answer,
	const char *why, const struct endpoint_transport *external);
// Whether a mapping by this protocol is to be made, or kept.
bool asking_wants(const struct asking *asking, enum portmap_protocol protocol);
// The way has nothing to give back any more.
void asking_gave_back(struct asking *asking, enum portmap_protocol protocol);
// Opens a socket that is bound to our address towards the router, or to a port of all addresses. 0
// or a negative errno.
[[nodiscard]] int asking_open(struct asking *asking, enum asking_socket socket, uint16_t port);

// ---- ways: begin, a datagram, what is due, its next time, giving back (true: nothing to wait
// for), closing what is not core_io's ----

void pcp_way_begin(struct asking *asking);
void pcp_way_receive(struct asking *asking, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);
// What routers tell all hosts.
void pcp_way_announced(struct asking *asking, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);
void pcp_way_tick(struct asking *asking);
bool pcp_way_give_back(struct asking *asking);

void natpmp_way_begin(struct asking *asking);
void natpmp_way_tick(struct asking *asking);
uint64_t natpmp_way_deadline(const struct asking *asking);
// Perhaps a mapping is wanted now.
void natpmp_way_consider(struct asking *asking);
// What was granted may be gone: it is made sure of soon.
void natpmp_way_doubt(struct asking *asking);
// The router has told its clock, unasked.
void natpmp_way_announced(struct asking *asking, uint32_t epoch_s);
bool natpmp_way_give_back(struct asking *asking);
void natpmp_way_close(struct asking *asking);

void upnp_way_begin(struct asking *asking);
void upnp_way_receive(struct asking *asking, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);
void upnp_way_tick(struct asking *asking);
uint64_t upnp_way_deadline(const struct asking *asking);
void upnp_way_consider(struct asking *asking);
void upnp_way_doubt(struct asking *asking);
bool upnp_way_give_back(struct asking *asking);
void upnp_way_close(struct asking *asking);

// ---- portmap.c ----

void portmap_found(struct portmap *portmap, enum portmap_protocol protocol,
	enum portmap_answer answer, const char *why, const struct endpoint_transport *external);
bool portmap_wants(const struct portmap *portmap, enum portmap_protocol protocol);
