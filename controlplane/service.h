// SPDX-License-Identifier: BSD-3-Clause
// A service of the control plane: a table of functions that node.c walks. Each is a folder with one
// such table, named after it, and one line in SERVICES. README.md has the recipe. All functions are
// called on the event loop's thread; any of them may be NULL, but open.
#pragma once

#include "dataplane/api/messages.h"
#include "lib/config/config.h"
#include "lib/net/port_set.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct admin_reply;
struct admin_request;
struct admin_status;
struct dataplane_event;
struct dataplane_layout;
struct dataplane_link;
struct node_key;
struct parcel_sender;
struct tenants;
struct tokens;
struct uv_loop_s;
struct warnings;

// In the order in which they are opened, connected and stopped: the store comes first.
#define SERVICES(X)                                                                                \
	X(dataplane)                                                                               \
	X(tokens)                                                                                  \
	X(external)                                                                                \
	X(turn)                                                                                    \
	X(routing)                                                                                 \
	X(guard)                                                                                   \
	X(registration)                                                                            \
	X(mesh)                                                                                    \
	X(onion)                                                                                   \
	X(front)                                                                                   \
	X(metrics)                                                                                 \
	X(site)                                                                                    \
	X(services)                                                                                \
	X(machine)                                                                                 \
	X(busy_ports)

enum { SERVICE_ERROR_SIZE = 512 };

// Calls between clients of different relays: `registration` makes them, `mesh` carries what the
// relays say to each other. Each fills in its half when it is opened, and wipes it when it is
// freed.
struct service_calls {
	// Of mesh: whether messages reach a relay, as registration_output.reach tells.
	void *mesh;
	unsigned (*reach)(void *mesh, const uint8_t relay[16], struct api_trunk_name *trunk);
	// Of registration: a message about a call, which that relay has sent by this trunk.
	void *registration;
	void (*take)(void *registration, const uint8_t relay[16],
		const struct api_trunk_name *trunk, const uint8_t *message, size_t size);
};

// Circuits: `onion` makes them, `mesh` knows the other relays. Each fills in its half as above;
// relays are reached by service_calls.reach.
struct service_circuits {
	// Of mesh: puts records of relays for circuits, from that id on (zeros: our own record),
	// one behind the other as far as there is room. Returns their size. own: our flags.
	void *mesh;
	size_t (*records)(void *mesh, const uint8_t point[16], uint8_t *out, size_t room,
		unsigned *count, uint8_t *own);
	// What to add to our clock, as mesh_core_clock.
	int64_t (*clock)(void *mesh);
	// Of onion: a message about circuits, which that relay has sent by this trunk. peer: the
	// configuration names it.
	void *onion;
	void (*take)(void *onion, const uint8_t relay[16], bool peer,
		const struct api_trunk_name *trunk, const uint8_t *message, size_t size);
	// The keys for boxes that our record tells, as onion_core_box_keys.
	bool (*box_keys)(void *onion, uint16_t *day, uint8_t keys[64]);
};

// Token admission for circuits: `onion` fills this in, and `registration` calls it. onion/onion.h
// describes the functions.
struct service_guests {
	void *onion; // NULL: the service is not open
	void (*admit)(void *onion, const struct net_endpoint *place);
	bool (*is_guest)(void *onion, const struct net_endpoint *place);
	bool (*charge)(void *onion, const struct net_endpoint *place);
};

// Forwarded requests: `services` passes them between relay-services and the trunks of `mesh`. Each
// fills in its half as above.
struct service_parcels {
	// Of mesh: mesh_core_reach_parcels and mesh_core_middles.
	void *mesh;
	unsigned (*reach)(void *mesh, const uint8_t relay[16], struct api_trunk_name *trunk);
	unsigned (*middles)(void *mesh, uint8_t (*keys)[32], unsigned room);
	// Of services: mesh_output.parcel.
	void *services;
	void (*take)(void *services, const struct parcel_sender *from, const uint8_t *message,
		size_t size);
};

// A certificate that clients by TLS are shown.
struct service_certificate {
	char name[64];      // that it is for, as the operator's authority wrote it
	uint64_t expires_s; // UNIX time
	uint64_t begins_s;  // the same
};

// Why a new client would not be served. The reasons are static texts for /ready; NULL: none.
struct service_health {
	const char *calls;                // TURN is broken
	const char *full;                 // TURN works, but has no room
	const char *others;               // another configured service serves no client
	bool lacks_front;                 // [front] is enabled, and no relay-front serves
	bool unprobed[CONFIG_LISTEN_MAX]; // this machine cannot reach that listen address
};

// Where the site's home address is.
enum service_home {
	SERVICE_HOME_NONE,    // none is configured
	SERVICE_HOME_UNKNOWN, // the host's addresses have not been read yet
	SERVICE_HOME_HERE,
	SERVICE_HOME_ELSEWHERE, // this machine is a standby
};

// What a service gets. It is the same one from open to free, and its members change meanwhile.
struct service_context {
	struct uv_loop_s *loop;        // uv_now(loop) is the clock
	struct dataplane_link *link;   // NULL during open
	struct tokens *tokens;         // the store of spent tokens; NULL: there is none
	const struct config *config;   // in force; always the same address (config_view.h)
	struct api_hello_answer hello; // of the last connection, without its secret
	// The relay's key, or NULL and the reason. A commit may bring the key. It never changes
	// then.
	const struct node_key *key;
	const char *key_trouble;
	struct service_calls calls;
	struct service_circuits circuits;
	struct service_parcels parcels;
	struct service_guests guests;
	const struct tenants *tenants; // of turn
	// Of turn: adds the ports of allocations. Returns false while they are not known.
	bool (*add_held_ports)(const void *turn, struct port_set *ports);
	const void *turn;
	// Of front: those in use.
	struct service_certificate certificates[CONFIG_CERTIFICATES_MAX];
	unsigned certificate_count;
	struct busy_ports busy_ports; // of busy_ports: what the kernel uses at our addresses
	enum service_home home;       // is set before `addresses` is called
	// Of metrics: why this machine must not have a site's shared addresses; NULL: it may.
	const char *unfit;
	// The relay's own client, by which relay-front probes it; empty until a dataplane has
	// connected. They come from its secret, so a restart of ours changes nothing.
	char probe_user[33], probe_password[33];

	// ---- what a service may tell the node ----
	void *node;
	// Set by prepare: the key (lib/config/keys.h) that names the same files as before,
	// while they have other contents. -1: none.
	int renewed_key;
	// For prepare: what is wrong with the next configuration and does not keep it from being
	// taken over; status_warn for each.
	struct warnings *remarks;
	// ready() has become true.
	void (*is_ready)(void *node);
	// The host's addresses have changed.
	void (*has_addresses)(void *node, const struct net_address *addresses, size_t count);
	// Changes config->address.external[index]. Returns false if the caller has to try again
	// later.
	bool (*set_external)(void *node, unsigned index, const struct net_address *address);
	// Asks what relayctl may ask (admin_server_ask).
	int (*ask)(void *node, uint32_t type,
		void (*take)(void *context, const void *item, uint32_t size, int result),
		void *context);
	// Calls health of each service.
	void (*ask_health)(const void *node, struct service_health *health);
	// Whether the dataplane was started with our values of a section of the configuration.
	bool (*started_alike)(const void *node, const char *section);
};

// A question of relayctl. run leads to exactly one admin_reply_end (admin/admin.h), at once or
// later.
struct service_verb {
	// enum admin_type, for a question with a layout of its own in admin/messages.h. 0: one of
	// `relayctl service NAME VERB [ARGUMENT]`, answered with lines or a table. It may not end
	// with -ENOENT, which tells relayctl that there is no such verb.
	uint32_t type;
	const char *name; // of type 0
	const char *help; // of type 0; NULL: `relayctl service` does not list it
	bool is_table;    // of type 0: answered with admin_reply_table, not with admin_reply_line
	bool privileged;  // of type 0: only for root and the control plane's own user
	void (*run)(void *self, const struct admin_request *request, struct admin_reply *reply);
};

struct service {
	const char *name; // a word: for relayctl, and before its counters
	const char *what; // for people: "cannot open WHAT"
	// Opening maps a file that is larger than what may be locked in memory.
	bool maps_file;

	// ---- life ----
	// Makes *self, which all others get. 0, or a negative errno and perhaps one line in error
	// that tells the whole. context may be kept.
	int (*open)(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE]);
	// The program stops: closes its handles. The link is closed after all services, so requests
	// in flight are answered with -ENOTCONN then. When the loop has ended, memory is freed.
	void (*stop)(void *self);
	void (*free)(void *self);
	// Returns ms until it wants to be called again.
	uint64_t (*tick)(void *self);

	// ---- the dataplane ----
	// One has answered hello; restarted: it is another instance than before. Where a request is
	// not taken: dataplane_link_restart.
	void (*connected)(void *self, const struct api_hello_answer *hello, bool restarted);
	void (*disconnected)(void *self);
	// Whether all has been exchanged that serving needs. Called between both of the above.
	bool (*ready)(const void *self);
	// The events that the service takes, and the answers that it asks for, as rows of
	// link/dataplane_message.h. Several services may take the same event. Answers that several
	// ask for stand in admin/dataplane_service.c.
	const struct dataplane_event *events;
	const struct dataplane_layout *answers;
	// There is room for requests that can wait (dataplane_link_request_bulk).
	void (*room)(void *self);
	void (*drain)(void *self, bool on);

	// ---- the host and the configuration ----
	void (*addresses)(void *self, const struct net_address *addresses, size_t count);
	// Take over another configuration in two steps. prepare takes all memory and changes
	// nothing: 0, or a negative errno and one line in error. Each prepare with 0 is followed by
	// commit, which cannot fail, or by abandon. context->config has the new values during
	// prepare and from commit on, and the old ones in between. To see what has changed, a
	// service keeps its own copy of a value.
	int (*prepare)(void *self, char error[SERVICE_ERROR_SIZE]);
	void (*commit)(void *self);
	void (*abandon)(void *self);

	// ---- relayctl: nothing that names a client ----
	const struct service_verb *verbs; // ended by one without run
	// For `relayctl stats`: admin_reply_counter for each.
	void (*counters)(const void *self, struct admin_reply *reply);
	// For `relayctl status`: fills its part; gauges NULL: there is no dataplane to ask.
	void (*status)(const void *self, const struct api_gauges *gauges, struct admin_status *out);
	// The same without a part of its own there: admin_reply_line for each.
	void (*lines)(const void *self, struct admin_reply *reply);
	// Facts for warn are wanted that are not older than age_ms. What has to be asked for first
	// is there for the next warn.
	void (*look)(void *self, uint64_t age_ms);
	// Precedes each status. The dataplane answers requests made here before warn is called.
	void (*before_status)(void *self);
	// status_warn (admin/warnings.h) for each.
	void (*warn)(const void *self, struct warnings *warnings);
	// Sets a reason if the service is configured and serves no new client. Must be cheap.
	void (*health)(const void *self, struct service_health *health);
};

#define SERVICE_DECLARE(name) extern const struct service name##_service;
SERVICES(SERVICE_DECLARE)
#define SERVICE_NUMBER(name) SERVICE_##name,
enum { SERVICES(SERVICE_NUMBER) SERVICE_COUNT };

// One that is open.
struct service_place {
	const struct service *service;
	void *self;
};
