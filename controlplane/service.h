// SPDX-License-Identifier: BSD-3-Clause
// A service of the control plane is a table of callbacks that node.c calls. Each service has a
// folder, a table named after it, and one line in SERVICES. README.md tells how to add one. All
// callbacks run on the event loop's thread. Each may be NULL, except open.
#pragma once

#include "controlplane/front/site_probe_messages.h"
#include "dataplane/api/messages.h"
#include "lib/config/config.h"
#include "lib/net/port_set.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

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

// The services, in the order in which they are opened, connected and stopped. The token store
// precedes its users.
#define SERVICES(X)                                                                                \
	X(dataplane)                                                                               \
	X(keeper)                                                                                  \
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

// The interface between two services for calls between clients of different relays. `registration`
// sets up the calls, and `mesh` carries their messages between the relays. Each service fills in
// its own members when it is opened, and clears them when it is freed.
struct service_calls {
	// Set by the mesh service. `reach` returns 0 and sets *trunk if messages can reach a relay.
	// Otherwise it returns the reason, NATIVE_REFUSED_RELAY_*. See registration_output.reach.
	void *mesh;
	unsigned (*reach)(void *mesh, const uint8_t relay[16], struct api_trunk_name *trunk);
	// Set by the registration service. `take` handles a call message that `relay` has sent
	// through this trunk (the encrypted link between two relays).
	void *registration;
	void (*take)(void *registration, const uint8_t relay[16],
		const struct api_trunk_name *trunk, const uint8_t *message, size_t size);
};

// The interface between two services for onion circuits. `onion` builds the circuits, and `mesh`
// knows the other relays. Each service fills in its own members. Messages reach relays through
// service_calls.reach.
struct service_circuits {
	// Set by the mesh service. `records` writes the signed records of relays that serve
	// circuits, as many as fit into `room` bytes. It starts at the relay id `point`; an id of
	// zeros asks for this relay's own record. It returns the bytes written, and sets *own to
	// this relay's record flags.
	void *mesh;
	size_t (*records)(void *mesh, const uint8_t point[16], uint8_t *out, size_t room,
		unsigned *count, uint8_t *own);
	// Returns the milliseconds to add to this relay's clock to get the mesh's time
	// (mesh_core_clock).
	int64_t (*clock)(void *mesh);
	// Set by the onion service. `take` handles a circuit message that `relay` has sent through
	// this trunk. `peer` is true if the configuration names that relay.
	void *onion;
	void (*take)(void *onion, const uint8_t relay[16], bool peer,
		const struct api_trunk_name *trunk, const uint8_t *message, size_t size);
	// Writes the public keys for boxes (single onion messages) of *day and the next day, for
	// this relay's record. Returns false if the relay serves no boxes. See onion_core_box_keys.
	bool (*box_keys)(void *onion, uint16_t *day, uint8_t keys[64]);
};

// The functions by which `registration` admits clients of onion circuits when tokens are required.
// `onion` fills them in, and onion/onion.h describes them. `place` is the address under which this
// relay sees the client.
struct service_guests {
	void *onion; // NULL while the onion service is not open
	void (*admit)(void *onion, const struct net_endpoint *place);
	bool (*is_guest)(void *onion, const struct net_endpoint *place);
	bool (*charge)(void *onion, const struct net_endpoint *place);
};

// The interface between two services for parcels, which are requests and answers that one relay
// forwards to another. `services` passes them between relay-services and the trunks of `mesh`. Each
// service fills in its own members.
struct service_parcels {
	// Set by the mesh service. `reach` finds the trunk to a relay (mesh_core_reach_parcels).
	// `middles` draws the keys of possible middle relays (mesh_core_middles).
	void *mesh;
	unsigned (*reach)(void *mesh, const uint8_t relay[16], struct api_trunk_name *trunk);
	unsigned (*middles)(void *mesh, uint8_t (*keys)[32], unsigned room);
	// Set by the service `services`. `take` handles a parcel from another relay
	// (mesh_output.parcel).
	void *services;
	void (*take)(void *services, const struct parcel_sender *from, const uint8_t *message,
		size_t size);
};

// A certificate that the relay presents to TLS clients.
struct service_certificate {
	char name[64];      // the certified name, as the operator's CA wrote it
	uint64_t expires_s; // UNIX time
	uint64_t begins_s;  // UNIX time
};

// The reasons why the relay would not serve a new client. Each reason is a static text for /ready,
// or NULL if it does not apply.
struct service_health {
	const char *calls;  // set if TURN is broken
	const char *full;   // set if TURN works, but has no capacity left
	const char *others; // set if another configured service serves no client
	// The broken functions, as a bit set of enum site_part. Another machine of the site may
	// still offer them.
	unsigned broken;
	uint16_t front_port; // relay-front's TCP port to probe, or 0
	bool is_crowded;     // [front] connections are nearly used up
	bool doubts_pool;    // requests to a part of the Ceph pool time out
	bool lacks_front;    // [front] is enabled, and no relay-front serves
	// True for each listen address that this machine cannot reach, and so cannot probe.
	bool unprobed[CONFIG_LISTEN_MAX];
};

// The rules in force that block or allow source addresses.
struct service_rules {
	const struct api_guard_rule *list;
	unsigned count;
	uint64_t version; // starts at 1, and grows with each change
};

// Returns true if the rule with the longest prefix that matches the address blocks it.
bool service_rules_block(const struct service_rules *rules, const struct net_address *address);

// Tells which machine holds the site's home address: the floating address for the native protocol
// and the mesh.
enum service_home {
	SERVICE_HOME_NONE,    // no home address is configured
	SERVICE_HOME_UNKNOWN, // the host's addresses have not been read yet
	SERVICE_HOME_HERE,
	SERVICE_HOME_ELSEWHERE, // this machine is a standby
};

// The state that services share. Its address is fixed from open to free, but its members change.
struct service_context {
	struct uv_loop_s *loop;      // uv_now(loop) is the clock
	struct dataplane_link *link; // the link to the dataplane; NULL while services are opened
	struct tokens *tokens;       // the store of spent tokens; NULL: there is none
	// The configuration in force. The pointer never changes (config_view.h).
	const struct config *config;
	// The dataplane's answer to hello on the latest connection, without its secret.
	struct api_hello_answer hello;
	// The relay's key. If it is NULL, key_trouble says why, and a reload may still supply the
	// key. Once set, the key never changes.
	const struct node_key *key;
	const char *key_trouble;
	struct service_calls calls;
	struct service_circuits circuits;
	struct service_parcels parcels;
	struct service_guests guests;
	struct service_rules rules;    // set by the guard service
	const struct tenants *tenants; // set by the turn service
	// Set by the turn service. Adds the relayed ports of live allocations to `ports`. Returns
	// false while they are not known.
	bool (*add_held_ports)(const void *turn, struct port_set *ports);
	const void *turn;
	// The certificates in use. Set by the front service.
	struct service_certificate certificates[CONFIG_CERTIFICATES_MAX];
	unsigned certificate_count;
	// The ports that the kernel uses at the relay's addresses. Set by the busy_ports service.
	struct busy_ports busy_ports;
	enum service_home home; // updated before the `addresses` callbacks run
	// Why this machine must not hold a site's shared addresses, or NULL if it may hold them.
	// Set by the metrics service.
	const char *unfit;
	// The machines to which new TURN clients are redirected while this machine is full. The
	// list is empty at other times. Set by the site service.
	struct config_machines overflow;
	// Set by the site service. Handles relay-front's probe results, and writes the next probe
	// plan.
	void (*take_findings)(void *site, const struct site_findings *in, struct site_plan *out);
	// Set by the site service. Writes that service's Prometheus series to `out`.
	void (*write_site_series)(const void *site, FILE *out);
	void *site;
	// The key that authenticates credits (upload allowances), or NULL. Set by the service
	// `services`.
	const uint8_t *services_secret;
	// The credentials with which relay-front probes the relay; empty until a dataplane has
	// connected. They derive from its secret, so they survive a control plane restart.
	char probe_user[33], probe_password[33];

	// ---- functions and results for node.c, which runs the services ----
	void *node;
	// A `prepare` callback sets this if a key's files have the same paths but new contents. It
	// is the number of that configuration key (lib/config/keys.h), or -1 if there is none.
	int renewed_key;
	// A `prepare` callback adds non-fatal faults of the new configuration here, with
	// status_warn.
	struct warnings *remarks;
	// A service calls this when the result of its `ready` callback has become true.
	void (*is_ready)(void *node);
	// Reports that the host's addresses have changed.
	void (*has_addresses)(void *node, const struct net_address *addresses, size_t count);
	// Changes config->address.external[index]. Returns false if the caller has to try again
	// later.
	bool (*set_external)(void *node, unsigned index, const struct net_address *address);
	// Runs an admin request inside the process, as if relayctl had sent it. `take` gets the
	// answer (admin_server_ask).
	int (*ask)(void *node, uint32_t type,
		void (*take)(void *context, const void *item, uint32_t size, int result),
		void *context);
	// Calls the `health` callback of each service.
	void (*ask_health)(const void *node, struct service_health *health);
	// Returns true if the dataplane was started with the same values in this section of the
	// configuration as the control plane has.
	bool (*started_alike)(const void *node, const char *section);
};

// A relayctl command (a verb). `run` must cause exactly one admin_reply_end (admin/admin.h), at
// once or later.
struct service_verb {
	// The enum admin_type of a request that has its own layout in admin/messages.h. It is 0 for
	// a command of the form `relayctl service NAME VERB [ARGUMENT]`, which is answered with
	// lines or a table. Such a reply must not end with -ENOENT, which tells relayctl that there
	// is no such verb.
	uint32_t type;
	const char *name; // if type is 0: the word VERB on the command line
	// If type is 0: the help text. With NULL, `relayctl service` does not list the verb.
	const char *help;
	// If type is 0: the verb answers with admin_reply_table instead of admin_reply_line.
	bool is_table;
	// If type is 0: only root and the control plane's own user may run the verb.
	bool privileged;
	void (*run)(void *self, const struct admin_request *request, struct admin_reply *reply);
};

struct service {
	const char *name; // one word; names the service in relayctl, and prefixes its counters
	const char *what; // describes the service in the message "cannot open WHAT"
	// True if `open` maps a file that exceeds the limit on locked memory.
	bool maps_file;

	// ---- start, stop and periodic work ----
	// Creates *self, which all other callbacks get. Returns 0, or a negative errno and
	// optionally a complete one-line message in error. The service may keep `context`.
	int (*open)(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE]);
	// `stop` closes the service's libuv handles at shutdown. The dataplane link closes after
	// all services, and then answers pending requests with -ENOTCONN. `free` runs after the
	// loop has ended.
	void (*stop)(void *self);
	void (*free)(void *self);
	// Does periodic work. Returns the milliseconds until the next call.
	uint64_t (*tick)(void *self);

	// ---- the dataplane ----
	// Reports that a dataplane has answered hello. `restarted` is true if it is a different
	// dataplane process than before. If the link refuses a request here, call
	// dataplane_link_restart.
	void (*connected)(void *self, const struct api_hello_answer *hello, bool restarted);
	void (*disconnected)(void *self);
	// Returns true once the service and the dataplane have exchanged all state needed to serve.
	// Called only while connected.
	bool (*ready)(const void *self);
	// Tables of the dataplane events that the service handles, and of the answers to its
	// requests (link/dataplane_message.h). Several services may handle the same event. Answers
	// that several services use are listed in admin/dataplane_service.c.
	const struct dataplane_event *events;
	const struct dataplane_layout *answers;
	// Reports that the link accepts bulk requests again (dataplane_link_request_bulk).
	void (*room)(void *self);
	void (*drain)(void *self, bool on);

	// ---- the host and the configuration ----
	void (*addresses)(void *self, const struct net_address *addresses, size_t count);
	// These three callbacks reload the configuration in two steps. `prepare` allocates all
	// memory and changes nothing. It returns 0, or a negative errno and one line in `error`.
	// Each successful `prepare` is followed by `commit`, which cannot fail, or by `abandon`.
	// context->config has the new values during `prepare` and from `commit` on, and the old
	// values in between. To see what has changed, a service keeps its own copy of a value.
	int (*prepare)(void *self, char error[SERVICE_ERROR_SIZE]);
	void (*commit)(void *self);
	void (*abandon)(void *self);

	// ---- reports for relayctl, which must not identify a client ----
	const struct service_verb *verbs; // ends with an entry whose run is NULL
	// Calls admin_reply_counter for each counter of `relayctl stats`.
	void (*counters)(const void *self, struct admin_reply *reply);
	// Fills the service's part of `relayctl status`. gauges is NULL without a dataplane.
	void (*status)(const void *self, const struct api_gauges *gauges, struct admin_status *out);
	// Adds status lines with admin_reply_line, if the service has no part in admin_status.
	void (*lines)(const void *self, struct admin_reply *reply);
	// Refreshes the facts on which `warn` relies, if they are older than age_ms. If a fact
	// needs a request, its answer is available only to a later call of `warn`.
	void (*look)(void *self, uint64_t age_ms);
	// Runs before each status report. The dataplane answers requests made here before warn is
	// called.
	void (*before_status)(void *self);
	// Calls status_warn (admin/warnings.h) for each current warning.
	void (*warn)(const void *self, struct warnings *warnings);
	// Sets a reason in *health if the service is configured but serves no new client. Must be
	// cheap.
	void (*health)(const void *self, struct service_health *health);
};

#define SERVICE_DECLARE(name) extern const struct service name##_service;
SERVICES(SERVICE_DECLARE)
#define SERVICE_NUMBER(name) SERVICE_##name,
enum { SERVICES(SERVICE_NUMBER) SERVICE_COUNT };

// An open service: its callbacks, and the state that they get as `self`.
struct service_place {
	const struct service *service;
	void *self;
};
