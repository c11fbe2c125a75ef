// SPDX-License-Identifier: BSD-3-Clause
// The interface between the control plane's main program (node.c) and its modules, which are called
// services. Each service defines its callbacks in a struct service, and is listed in SERVICES.
// README.md tells how to add one. All callbacks run on the event loop's thread. Each callback may
// be NULL, except `open`.
//
// Terms:
// - trunk: an encrypted link to another relay;
// - circuit: an onion-routed path through several relays;
// - admission token: an anonymous single-use ticket that lets a client use the relay;
// - guest: a client that arrives through a circuit, and so needs no admission token here;
// - forwarded request: a request that a client sends to another relay through its own relay;
// - site: several machines that act as one relay;
// - home address: a site's floating IP address, which one machine holds at a time;
// - relay-front: the daemon that accepts TCP and TLS connections;
// - relay-services: the daemon that stores offline messages. The service named `services` manages
//   the connection to it.
#pragma once

#include "front/api/site_probe_messages.h"
#include "dataplane/api/messages.h"
#include "lib/config/config.h"
#include "lib/net/port_set.h"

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
struct forward_sender;
struct secret_uses;
struct tenants;
struct tokens;
struct uv_loop_s;
struct warnings;

// Lists all services, in the order in which node.c opens and stops them. Their `connected`
// callbacks run in this order, too. The service named `tokens` checks admission tokens for other
// services, and must come before them.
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
	X(credentials)                                                                             \
	X(metrics)                                                                                 \
	X(site)                                                                                    \
	X(services)                                                                                \
	X(programs)                                                                                \
	X(machine)                                                                                 \
	X(busy_ports)                                                                              \
	X(secret)

enum { SERVICE_ERROR_SIZE = 512 };

// The functions that two services offer each other, so that a client can call a client of another
// relay. The registration service sets up the call. The mesh service carries the signalling between
// the relays. Each service sets its own members in `open`, and clears them in `free`.
struct service_calls {
	// Set by the mesh service. `reach` looks up the trunk to the relay whose id is `relay`. It
	// returns 0 and sets *trunk. If that relay is unreachable, it returns a
	// NATIVE_REFUSED_RELAY_* code.
	void *mesh;
	unsigned (*reach)(void *mesh, const uint8_t relay[16], struct api_trunk_name *trunk);
	// Set by the registration service, which sets up calls between clients. `take` handles a
	// call signalling message that another relay (`relay`) has sent through `trunk`.
	void *registration;
	void (*take)(void *registration, const uint8_t relay[16],
		const struct api_trunk_name *trunk, const uint8_t *message, size_t size);
};

// The functions that the onion service and the mesh service offer each other. The onion service
// runs the circuits, and the mesh service knows the other relays. Each service fills in its own
// members. To find the trunk to a relay, the onion service uses struct service_calls.
struct service_circuits {
	// The mesh service's state: the first argument of the next two functions, which that
	// service also sets.
	void *mesh;
	// Lists relays that can be part of a circuit. Writes each relay's signed self-description
	// (its descriptor) to `out`. Returns the bytes written, at most `room`. *count gets the
	// number of descriptors, and *own gets the flags of this relay's own descriptor.
	//
	// `point` selects the relays:
	// - a relay id: the relays from that id on, in the order of their ids;
	// - all zeros: only this relay;
	// - 64 zero bits, then a 1 bit: a random sample (onion_point_asks_sample).
	size_t (*records)(void *mesh, const uint8_t point[16], uint8_t *out, size_t room,
		unsigned *count, uint8_t *own);
	// Returns the milliseconds to add to this relay's clock to get the time that most other
	// relays have (mesh_core_clock).
	int64_t (*clock)(void *mesh);
	// Set by the onion service. `take` handles a circuit message that `relay` has sent through
	// `trunk`. `peer` is true if the operator has listed that relay as a peer in the
	// configuration.
	void *onion;
	void (*take)(void *onion, const uint8_t relay[16], bool peer,
		const struct api_trunk_name *trunk, const uint8_t *message, size_t size);
	// Gets this relay's public keys for boxes, which are onion-routed messages that need no
	// circuit. Returns false if this relay accepts no boxes.
	//
	// The key changes daily. `keys` gets the keys of two consecutive days, and *day gets the
	// first day (in days since 1970). That is normally today. It is yesterday if the caller
	// passes yesterday in *day, and yesterday's key still exists.
	bool (*box_keys)(void *onion, uint16_t *day, uint8_t keys[64]);
};

// The functions with which the registration service asks the onion service about guests. A guest is
// a client that reaches this relay through a circuit. It needs no admission token here, because the
// circuit's first relay has already admitted it.
struct service_guests {
	void *onion; // the onion service's state; NULL while that service is not open
	// Tells the onion service that this relay has admitted the client with the source address
	// `place`. If that client builds a circuit that starts here, the circuit's other relays
	// will accept it as a guest.
	void (*admit)(void *onion, const struct net_endpoint *place);
	// Returns true if the client with the source address `place` is a guest.
	bool (*is_guest)(void *onion, const struct net_endpoint *place);
	// Applies a rate limit when the guest with the source address `place` starts or joins a
	// call. All guests that arrive from the same neighbouring relay share one limit. Returns
	// false if the limit is exceeded.
	bool (*charge)(void *onion, const struct net_endpoint *place);
};

// The functions that pass forwarded requests between the trunks and the daemon relay-services. A
// forwarded request is one that a client sends to another relay through its own relay. On a trunk,
// the request and its answer travel in FORWARD messages.
//
// Two services each set their own members: `mesh` and `services`.
struct service_forwarding {
	// The mesh service's state: the first argument of the next two functions, which that
	// service also sets.
	void *mesh;
	// Looks up the trunk to `relay`. Returns 0, or a NATIVE_REFUSED_RELAY_* code if that relay
	// is unreachable.
	unsigned (*reach)(void *mesh, const uint8_t relay[16], struct api_trunk_name *trunk);
	// Picks up to `room` random relays that can be an intermediate hop of a forwarded request.
	// Writes their public keys to `keys`, and returns their number.
	unsigned (*middles)(void *mesh, uint8_t (*keys)[32], unsigned room);
	// Set by the service named `services`. `take` passes a message from another relay on to
	// relay-services. The message is part of a forwarded request or of its answer.
	void *services;
	void (*take)(void *services, const struct forward_sender *from, const uint8_t *message,
		size_t size);
};

// A certificate that the relay presents to TLS clients.
struct service_certificate {
	// The certificate's DNS name. If it has none: its common name, or else its IP address.
	char name[64];
	uint64_t expires_s; // the certificate's notAfter, in UNIX time
	uint64_t begins_s;  // the certificate's notBefore, in UNIX time
};

// The reasons why the relay would not serve a new client. Each reason is a static text for the
// answer to GET /ready, or NULL if it does not apply.
struct service_health {
	const char *calls; // set if TURN is broken
	const char *full;  // set if TURN works, but has no capacity left
	// Set if a feature other than TURN, such as TLS or offline messages, cannot serve new
	// clients.
	const char *others;
	// A bit mask of the components that are broken on this machine, such as 1 << SITE_TLS (enum
	// site_part). Other machines of the site may still offer them.
	unsigned broken;
	// The TCP port to which this machine connects to test its own TLS server (relay-front).
	// With 0, the test is skipped.
	uint16_t front_port;
	// The connections of relay-front: how many have an allocation, how many it can hold (0: it
	// is off), and the text for /ready that names this limit.
	struct {
		uint64_t used, most;
		const char *full;
	} connections;
	bool is_tight; // TURN has too little capacity left to spare some for the relay's own probe
	bool is_crowded;  // relay-front is near its limit of connections
	bool doubts_pool; // reads of some objects in the Ceph storage pool time out
	bool lacks_front; // relay-front is enabled in the configuration, but does not serve
	// The relay tests its health by sending requests to one of its own listen addresses. An
	// entry is true if the test must skip that address: either no interface has it, or the
	// relay's block list covers it.
	bool unprobed[CONFIG_LISTEN_MAX];
};

// The rules in force that block or allow source addresses.
struct service_rules {
	const struct api_guard_rule *list;
	unsigned count;
	uint64_t version; // starts at 1, and grows each time the list of rules changes
};

// Returns true if the rule with the longest prefix that matches the address blocks it.
bool service_rules_block(const struct service_rules *rules, const struct net_address *address);

// Tells whether this machine holds the site's floating IP address, called the home address. Only
// one machine holds it at a time. That machine serves the trunks, and the clients that use the
// relay's own protocol instead of TURN.
enum service_home {
	SERVICE_HOME_NONE, // no home address is configured
	// The host's IP addresses have not been read yet, so it may or may not hold the home
	// address.
	SERVICE_HOME_UNKNOWN,
	SERVICE_HOME_HERE,
	SERVICE_HOME_ELSEWHERE, // this machine does not hold the home address: it is a standby
};

// The four daemons.
enum {
	SERVICE_PROGRAM_DATAPLANE,
	SERVICE_PROGRAM_CONTROLPLANE,
	SERVICE_PROGRAM_FRONT,
	SERVICE_PROGRAM_SERVICES,
	SERVICE_PROGRAMS
};

// What a running daemon has said of itself.
struct service_program {
	uint32_t commit;  // lib/host/program_version.h
	uint64_t seen_ms; // when it was last known to run, by uv_now; 0: never
};

// The state that all services share. A service may keep the pointer from its `open` to its `free`
// callback, but the members change meanwhile.
struct service_context {
	struct uv_loop_s *loop; // the libuv event loop; services read the time with uv_now(loop)
	// The connection to the dataplane. Still NULL when the `open` callbacks run.
	struct dataplane_link *link;
	struct tokens *tokens; // checks admission tokens and remembers the used ones; may be NULL
	// The configuration in force. The pointer never changes (config_view.h).
	const struct config *config;
	// True from a refused reload of the configuration until one succeeds.
	bool reload_failed;
	// The dataplane's description of itself (version, number of workers and so on), from the
	// latest connection to it. The member `secret` is left out of this copy.
	struct api_hello_answer hello;
	// The services `metrics` and `services` set the entries of relay-front and relay-services.
	struct service_program programs[SERVICE_PROGRAMS];
	// The X25519 key pair that identifies this relay. Once set, it never changes. While it is
	// NULL, key_trouble says why, and a configuration reload may still supply it.
	const struct node_key *key;
	const char *key_trouble;
	struct service_calls calls;
	struct service_circuits circuits;
	struct service_forwarding forwarding;
	struct service_guests guests;
	// The rules that block or allow source addresses. Set by the guard service.
	struct service_rules rules;
	// The operator's customers, each with its own TURN secrets and limits. Set by the turn
	// service.
	const struct tenants *tenants;
	// When each TURN secret was last used. Set by the secret service.
	struct secret_uses *secret_uses;
	// Set by the turn service. Adds the relayed ports of live allocations to `ports`. Returns
	// false while they are not known.
	bool (*add_held_ports)(const void *turn, struct port_set *ports);
	// Set by the turn service. Calls `take` for each user or tenant that relayctl has blocked.
	// One of the two names may be empty. The version grows with each change.
	void (*list_blocked_users)(const void *turn,
		void (*take)(void *context, const char *tenant, const char *user), void *context);
	uint64_t blocked_users_version;
	const void *turn;
	// The TLS certificates that relay-front presents to clients. Set by the front service.
	struct service_certificate certificates[CONFIG_CERTIFICATES_MAX];
	unsigned certificate_count;
	// The number of threads in the relay-front that serves, or 0. Set by the front service.
	unsigned front_threads;
	// The UDP ports that the host's own sockets or its NAT use at the relay's addresses. TURN
	// allocations avoid them. Set by the busy_ports service.
	struct busy_ports busy_ports;
	// Whether this machine holds the home address. When the host's IP addresses change, this is
	// updated before the services' `addresses` callbacks run.
	enum service_home home;
	// NULL if this machine is healthy enough to receive traffic for the IP addresses that the
	// site's machines share. Otherwise a text that names the fault. Set by the metrics service.
	const char *unfit;
	bool drains; // the relay is draining; set by the metrics service, only in a site
	// True if a next dataplane is expected to restore the calls. Set by the keeper service.
	bool keeps_calls;
	// The machines to which new TURN clients are redirected while this machine is full. The
	// list is empty at other times. Set by the site service.
	struct config_machines overflow;
	// relay-front tests whether the site's TURN, TLS and offline messages work. This function
	// passes its results (`in`) to the site service. `out` gets the targets to test next. Set
	// by the site service.
	void (*take_findings)(void *site, const struct site_findings *in, struct site_plan *out);
	void *site;
	// The MAC key that protects credits against forgery, or NULL. A credit is a ticket from
	// relay-services that lets a client upload a certain amount. Set by the service named
	// `services`.
	const uint8_t *services_secret;
	// The TURN credentials with which relay-front probes the relay. They are empty until a
	// dataplane has connected. They derive from the dataplane's secret, so they stay the same
	// if the control plane restarts.
	char probe_user[33], probe_password[33];

	// ---- functions and results for node.c, which runs the services ----
	void *node;
	// Makes a configuration reload report a setting as changed although its value is the same.
	// A service uses this if the file that the setting names has changed, such as a
	// certificate. Its `prepare` callback stores the setting's index (from config_key_find)
	// here. -1 means none.
	int renewed_key;
	// Warnings about the new configuration that do not stop a reload. A service adds them in
	// its `prepare` callback, with status_warn.
	struct warnings *remarks;
	// A service calls this to tell node.c that it has finished synchronising with the
	// dataplane, so that its callback `ready` now returns true.
	void (*is_ready)(void *node);
	// The routing service calls this to give node.c the host's new list of IP addresses.
	void (*has_addresses)(void *node, const struct net_address *addresses, size_t count);
	// Sets the public (NAT) address of the listen address `index` in the running configuration.
	// Returns false if a reload is running, or if the dataplane cannot be told now. The caller
	// then tries again later.
	bool (*set_external)(void *node, unsigned index, const struct net_address *address);
	// Lets a service run a relayctl command itself. `type` selects the command (enum
	// admin_type). The callback `take` gets each record of the answer as `item`. Its last call
	// has a NULL `item` and the command's result. Returns 0, or a negative errno without
	// calling `take`.
	int (*ask)(void *node, uint32_t type,
		void (*take)(void *context, const void *item, uint32_t size, int result),
		void *context);
	// Calls the `health` callback of each service.
	void (*ask_health)(const void *node, struct service_health *health);
	// Calls the `series` callback of each service.
	void (*write_series)(const void *node, FILE *out);
	// Returns true if the dataplane runs with the current settings of this configuration
	// section. Returns false if it needs a restart to apply them.
	bool (*started_alike)(const void *node, const char *section);
};

// A relayctl command, also called a verb. There are two kinds:
// - A typed command has its own request message in admin/messages.h.
// - A generic command is run as `relayctl service NAME VERB [ARGUMENT]`. It replies with text or a
//   table. It must not fail with -ENOENT, which relayctl reports as an unknown verb.
//
// `run` must cause exactly one admin_reply_end (admin/admin.h), at once or later.
struct service_verb {
	// The type of the command's request message (enum admin_type). 0 for a command that is run
	// as `relayctl service NAME VERB`.
	uint32_t type;
	const char *name; // the word VERB in `relayctl service NAME VERB`; only if type is 0
	// The help text that `relayctl service` shows for this command. With NULL, the command is
	// not listed. Used only if type is 0.
	const char *help;
	// True if this command answers with a table (admin_reply_table) instead of lines of text
	// (admin_reply_line). Used only if type is 0.
	bool is_table;
	// True if only root and the control plane's own user may run this command. Used only if
	// type is 0.
	bool privileged;
	void (*run)(void *self, const struct admin_request *request, struct admin_reply *reply);
};

struct service {
	const char *name; // one word; names the service in relayctl, and prefixes its counters
	const char *what; // describes the service in the message "cannot open WHAT"
	// True if `open` maps a file that is too large to keep in RAM. node.c normally locks all
	// new memory against swapping, but not while this service opens.
	bool maps_file;

	// ---- start, stop and periodic work ----
	// Creates *self, which all other callbacks get. Returns 0, or a negative errno and
	// optionally a complete one-line message in error. The service may keep `context`.
	int (*open)(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE]);
	// At shutdown, `stop` closes the service's libuv handles. Requests to the dataplane that
	// are still pending fail with -ENOTCONN after all services have stopped. `free` runs last,
	// after the event loop has ended.
	void (*stop)(void *self);
	void (*free)(void *self);
	// Does periodic work. Returns the milliseconds until the next call.
	uint64_t (*tick)(void *self);

	// ---- the dataplane ----
	// Reports that the connection to a dataplane is established. `restarted` is true if it is a
	// different dataplane process than before. If the service cannot queue a request in this
	// callback, it must call dataplane_link_restart.
	void (*connected)(void *self, const struct api_hello_answer *hello, bool restarted);
	void (*disconnected)(void *self);
	// Returns true once the service and the dataplane have exchanged all state needed to serve.
	// Called only while a dataplane is connected.
	bool (*ready)(const void *self);
	// The events from the dataplane that the service handles, each with its handler. Several
	// services may handle the same event.
	const struct dataplane_event *events;
	// A table of the requests that the service sends to the dataplane, with the expected size
	// of each answer. A request that several services send is listed in
	// admin/dataplane_service.c instead.
	const struct dataplane_layout *answers;
	// Reports that the queue to the dataplane has space again. The service may now retry the
	// low-priority requests that dataplane_link_request_bulk has refused.
	void (*room)(void *self);
	void (*drain)(void *self, bool on);

	// ---- the host and the configuration ----
	void (*addresses)(void *self, const struct net_address *addresses, size_t count);
	// A reload of the configuration is a two-phase commit.
	// - `prepare` allocates all that the new configuration needs, but applies nothing. It
	//   returns 0, or a negative errno and a one-line message in `error`.
	// - After a successful `prepare`, either `commit` applies the change or `abandon` drops it.
	//   `commit` cannot fail.
	//
	// context->config shows the new values during `prepare`, then the old ones again until
	// `commit`. To detect a change, a service must keep its own copy of the old value.
	int (*prepare)(void *self, char error[SERVICE_ERROR_SIZE]);
	void (*commit)(void *self);
	void (*abandon)(void *self);

	// ---- reports for relayctl, which must not identify a client ----
	// The service's relayctl commands. The array ends with an entry whose `run` is NULL.
	const struct service_verb *verbs;
	// Calls admin_reply_counter for each counter of `relayctl stats`.
	void (*counters)(const void *self, struct admin_reply *reply);
	// Fills in the service's part of `relayctl status`. `gauges` holds the dataplane's current
	// figures, and is NULL if no dataplane is connected.
	void (*status)(const void *self, const struct api_gauges *gauges, struct admin_status *out);
	// Adds lines to `relayctl status` with admin_reply_line. It is for a service that has no
	// members in struct admin_status.
	void (*lines)(const void *self, struct admin_reply *reply);
	// Repeats the checks from which the service derives its warnings for the operator, if their
	// results are older than age_ms. It must only start a slow check, and not wait for it. The
	// callback `warn` reports the result later.
	void (*look)(void *self, uint64_t age_ms);
	// Runs before each `relayctl status` report. If the service sends requests to the dataplane
	// here, their answers arrive before the callback `warn` runs.
	void (*before_status)(void *self);
	// Calls status_warn (admin/warnings.h) for each current warning.
	void (*warn)(const void *self, struct warnings *warnings);
	// Writes series for Prometheus that cannot be derived from counters or from the status.
	void (*series)(const void *self, FILE *out);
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
