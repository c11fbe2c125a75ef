// SPDX-License-Identifier: BSD-3-Clause
// The control plane's rooms wired together: what the dataplane's link, the clock and relayctl tell
// goes to the services (service.h), one after the other. Keeps nothing that a restart would miss:
// the dataplane tells it again. One thread (the event loop's).
#pragma once

#include "controlplane/admin/admin.h"
#include "controlplane/admin/status.h"
#include "controlplane/config_drift.h"
#include "controlplane/config_view.h"
#include "controlplane/identity/node_key.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/reload.h"
#include "controlplane/service.h"

// What may interest whoever looks at the log; never about a client.
enum node_news {
	NODE_WAITING,             // not connected; dataplane_service_trouble tells why
	NODE_CONNECTED,           // node->context.hello is fresh
	NODE_DATAPLANE_RESTARTED, // another instance than before
	NODE_SERVING,             // every service is ready
};

struct node {
	uv_loop_t *loop;
	struct config *config; // what is in force; owned, replaced by reload, hidden from services
	void (*news)(struct node *node, enum node_news news);
	// The configuration was read again; not told of a mere check.
	void (*reloaded)(struct node *node, const struct reload_report *report);

	struct config_view view;
	struct node_key key;
	char key_trouble[NODE_KEY_TEXT_SIZE];
	struct service_context context;
	// Those that are open: the node's own verbs, the status, then the services.
	struct service_place places[2 + SERVICE_COUNT];
	size_t place_count;
	struct status_sources desk;
	struct admin_server *admin;
	uv_timer_t tick;
	struct node_tick {
		uint64_t last_ms, due_ms;
	} ticks[2 + SERVICE_COUNT]; // of each place
	struct reload reload;
	struct config_drift drift;
	bool started;
	bool was_connected;
	char start_error[SERVICE_ERROR_SIZE]; // one line; empty: none
};

// Opens sockets and the files it needs and starts everything on loop; node is the caller's, zeroed
// but for config, reload.file, news and reloaded. 0, or a negative errno after naming what failed
// in *what (static text), or telling the whole in node->start_error.
int node_start(struct node *node, uv_loop_t *loop, const char **what);
// Closes all; the loop ends by itself when the last handle is closed. node_free then.
void node_stop(struct node *node);
// The configuration too.
void node_free(struct node *node);

// The state of a service that is open.
void *node_self(const struct node *node, const struct service *service);

// Reads the configuration file again. What comes of it goes to node->reloaded, and to done first
// (NULL: nobody waits).
void node_reload(struct node *node, bool check, reload_done done, void *context);

// Another configuration in two steps, see service.h. prepare: 0, or a negative errno and one line.
int node_prepare(struct node *node, const struct config *next, char error[SERVICE_ERROR_SIZE]);
void node_abandon(struct node *node);
// Takes next over, and frees the earlier one.
void node_commit(struct node *node, struct config *next);
