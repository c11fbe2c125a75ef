// SPDX-License-Identifier: BSD-3-Clause
// relay-services as a service of the control plane: its sockets and its life cycle. The socket on
// which relay-front hands over connections is made here, because the folder is root's. desk.sock
// also exists without [services], because a relay-services that outlives a restart has to learn
// that it is off.
#include "controlplane/services_control/private.h"

#include "lib/host/descriptors.h"
#include "controlplane/identity/node_key.h"
#include "controlplane/link/dataplane_link.h"
#include "lib/crypto/blake3.h"
#include "lib/host/daemon_user.h"
#include "lib/host/listener.h"

#include <sodium.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	MODE = 0666, // any user may connect, and is then asked who it is
	SEALING_KEY_MS = 86400000,
};

// ---- the sockets ----

// Any user may connect; services_link_accept checks which one. Returns a descriptor or -errno.
static int make_socket(const struct services_control *control, const char *name)
{
	// control.sock shows that no other control plane runs here.
	return listener_replace(control->context->config->node.run, name, MODE);
}

static int start_listening(struct services_control *control)
{
	const int fd = make_socket(control, "desk.sock");
	if (fd < 0)
		return fd;
	const int result = uv_poll_init(control->context->loop, &control->listener, fd);
	if (result < 0) {
		close(fd);
		return result;
	}
	control->uid = daemon_user_id("relay-services");
	control->listen = fd;
	control->listener.data = control;
	return uv_poll_start(&control->listener, UV_READABLE, services_link_accept);
}

static int open_handover(struct services_control *control)
{
	const int fd = make_socket(control, "services.sock");
	if (fd < 0)
		return fd;
	control->uid = daemon_user_id("relay-services"); // the user may be newer than desk.sock
	control->front_uid = daemon_user_id("relay-front");
	control->handover = fd;
	control->missed_ms = uv_now(control->context->loop);
	return 0;
}

static void close_handover(struct services_control *control)
{
	if (control->handover < 0)
		return;
	listener_remove(control->context->config->node.run, "services.sock");
	close(control->handover);
	control->handover = -1;
}

// Opens the sockets that are wanted and missing. After a failure, the next tick tries again.
static void resume_listening(struct services_control *control)
{
	if (control->stopped)
		return;
	control->listen_error = control->listen < 0 ? -start_listening(control) : 0;
	if (!control->listen_error && control->context->config->services.enabled &&
		control->handover < 0)
		control->listen_error = -open_handover(control);
}

static void stop_listening(struct services_control *control)
{
	close_handover(control);
	if (control->listen < 0)
		return;
	listener_remove(control->context->config->node.run, "desk.sock");
	uv_close((uv_handle_t *)&control->listener, NULL);
	close(control->listen);
	control->listen = -1;
}

// ---- life ----

static void take_key(struct services_control *control)
{
	static const char context[] = "Blindrelay 2026-12 services secret";
	const struct node_key *key = control->context->key;
	struct blake3 state;
	if (!key)
		return;
	memcpy(control->relay_key, key->public_key, sizeof(control->relay_key));
	record_signer_make(&control->signer, key->secret);
	blake3_begin_derive(&state, context, sizeof(context) - 1);
	blake3_add(&state, key->secret, sizeof(key->secret));
	blake3_finish(&state, control->secret, sizeof(control->secret));
	blake3_wipe(&state);
	control->context->services_secret = control->secret;
}

static int open_control(
	struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	struct services_control *control = calloc(1, sizeof(*control));
	if (!control)
		return -ENOMEM;
	control->context = context;
	control->listen = control->fd = control->handover = -1;
	control->backlog = pushes_open_backlog(context->config);
	take_key(control);
	forward_bridge_begin(&control->bridge, context);
	*self = control;
	(void)error; // status tells of a socket that is missing
	resume_listening(control);
	return 0;
}

static void stop_control(void *self)
{
	((struct services_control *)self)->stopped = true;
	services_link_drop(self);
	stop_listening(self);
}

static void free_control(void *self)
{
	struct services_control *control = self;
	control->context->forwarding.take = NULL;
	descriptors_close(&control->backlog, 1);
	sodium_memzero(self, sizeof(struct services_control));
	free(self);
}

static void commit(void *self)
{
	struct services_control *control = self;
	take_key(control);
	pushes_clean_backlog(control->backlog, control->context->config);
	if (!control->context->config->services.enabled)
		close_handover(control);
	resume_listening(control);
	if (control->greeted)
		services_link_instruct(control);
}

static void drain(void *self, bool on)
{
	struct services_control *control = self;
	const bool has_changed = control->drains != on;
	control->drains = on;
	if (has_changed && control->bridge.socket)
		services_link_send_mesh(control);
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	(void)restarted;
	drain(self, hello->draining);
}

// relay-services has a copy of services.sock, and gets the new one when it connects again.
static uint64_t tick(void *self)
{
	struct services_control *control = self;
	resume_listening(control);
	if (control->listen >= 0 && listener_renew(control->listen, MODE) > 0)
		uv_poll_start(&control->listener, UV_READABLE, services_link_accept);
	if (control->handover >= 0 && listener_renew(control->handover, MODE) > 0)
		services_link_drop(control);
	if (control->bridge.socket &&
		uv_now(control->context->loop) >= control->keyed_ms + SEALING_KEY_MS)
		services_link_send_mesh(control);
	return LISTENER_LOOK_MS;
}

static const struct dataplane_layout answers[] = {
	DATAPLANE_ANSWER(API_BANDWIDTH_CHARGE, struct api_bandwidth_bytes),
	{0},
};

const struct service services_service = {
	.name = "services",
	.what = "the sockets of relay-services",
	.open = open_control,
	.stop = stop_control,
	.free = free_control,
	.tick = tick,
	.connected = connected,
	.answers = answers,
	.drain = drain,
	.commit = commit,
	.verbs = services_status_verbs,
	.counters = services_status_counters,
	.lines = services_status_lines,
	.warn = services_status_warn,
	.health = services_status_health,
};
