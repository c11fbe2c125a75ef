// SPDX-License-Identifier: BSD-3-Clause
// The state that the files of services_control/ share. The event loop's thread.
#pragma once

#include "controlplane/front_control/pace_bridge.h"
#include "controlplane/service.h"
#include "services/api/messages.h"
#include "controlplane/services_control/forward_bridge.h"
#include "controlplane/services_control/pushes.h"
#include "lib/config/config.h"
#include "lib/wire/record.h"

#include <uv.h>

enum { PATIENCE_MS = 5000 }; // for relay-services to connect, and then to say hello

struct services_control {
	struct service_context *context;
	uv_poll_t listener, client;
	int listen, fd, handover, backlog; // -1: none
	bool polls;                        // `client` is in use, or being closed
	int listen_error;                  // errno of the last attempt to listen
	bool greeted, drains;
	unsigned connection; // how many there have been
	bool stopped;        // the program ends
	uid_t uid, front_uid;
	uint64_t missed_ms, connected_ms;
	// of the relay's key
	uint8_t relay_key[32], secret[32];
	struct record_signer signer;
	struct forward_bridge bridge;
	struct pace_bridge pace;
	uint64_t rules;    // the version that relay-services has
	uint64_t keyed_ms; // when the sealing key was made
	struct push_keys push_keys;
	struct control_push_report pushes;
	struct control_hello hello;
	struct services_report report; // zeros: none has come
	uint64_t told, busy; // devices that learned of a letter; notices that were dropped
};

// ---- services_link.c ----

// Accepts a connection of desk.sock, if its user may run relay-services.
void services_link_accept(uv_poll_t *poll, int status, int events);
void services_link_drop(struct services_control *control);
// Sends the settings, or CONTROL_OFF.
void services_link_instruct(struct services_control *control);
// Sends a new sealing key, and the socket for FORWARD messages if there is none.
void services_link_send_mesh(struct services_control *control);
// Returns true if relay-services lacks CONTROL_FEATURES. It then gets CONTROL_OFF.
bool services_link_is_too_old(const struct services_control *control);

// ---- services_status.c: members of struct service ----

extern const struct service_verb services_status_verbs[];
void services_status_counters(const void *self, struct admin_reply *reply);
void services_status_lines(const void *self, struct admin_reply *reply);
void services_status_health(const void *self, struct service_health *out);
void services_status_warn(const void *self, struct warnings *warnings);
