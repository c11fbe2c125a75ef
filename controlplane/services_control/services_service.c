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
#include "lib/host/listener.h"

#include <sodium.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	MODE = 0666, // any user may connect, and is then asked who it is
	NOBODY = 65534,
	SEALING_KEY_MS = 86400000,
};

// ---- the sockets ----

static int address_of(
	const struct services_desk *desk, const char *name, struct sockaddr_un *address)
{
	*address = (struct sockaddr_un){.sun_family = AF_UNIX};
	int length = snprintf(address->sun_path, sizeof(address->sun_path), "%s/%s",
		desk->context->config->node.run, name);
	return length < (int)sizeof(address->sun_path) ? 0 : -ENAMETOOLONG;
}

// Any user may connect; services_link_accept checks which one. Returns a descriptor or -errno.
static int make_socket(const struct services_desk *desk, const char *name)
{
	struct sockaddr_un address;
	if (address_of(desk, name, &address) < 0)
		return -ENAMETOOLONG;
	unlink(address.sun_path); // control.sock shows that no other control plane runs here
	return listener_open(address.sun_path, MODE);
}

static void remove_socket(const struct services_desk *desk, const char *name)
{
	struct sockaddr_un address;
	if (address_of(desk, name, &address) == 0)
		unlink(address.sun_path);
}

static uid_t uid_of(const char *name)
{
	const struct passwd *user = getpwnam(name);
	return user ? user->pw_uid : NOBODY;
}

static int start_listening(struct services_desk *desk)
{
	const int fd = make_socket(desk, "desk.sock");
	if (fd < 0)
		return fd;
	const int result = uv_poll_init(desk->context->loop, &desk->listener, fd);
	if (result < 0) {
		close(fd);
		return result;
	}
	desk->uid = uid_of("relay-services");
	desk->listen = fd;
	desk->listener.data = desk;
	return uv_poll_start(&desk->listener, UV_READABLE, services_link_accept);
}

static int open_handover(struct services_desk *desk)
{
	const int fd = make_socket(desk, "services.sock");
	if (fd < 0)
		return fd;
	desk->uid = uid_of("relay-services"); // the user may be newer than desk.sock
	desk->front_uid = uid_of("relay-front");
	desk->handover = fd;
	desk->missed_ms = now_ms(desk);
	return 0;
}

static void close_handover(struct services_desk *desk)
{
	if (desk->handover < 0)
		return;
	remove_socket(desk, "services.sock");
	close(desk->handover);
	desk->handover = -1;
}

// Opens the sockets that are wanted and missing. After a failure, the next tick tries again.
static void resume_listening(struct services_desk *desk)
{
	if (desk->stopped)
		return;
	desk->listen_error = desk->listen < 0 ? -start_listening(desk) : 0;
	if (!desk->listen_error && desk->context->config->services.enabled && desk->handover < 0)
		desk->listen_error = -open_handover(desk);
}

static void stop_listening(struct services_desk *desk)
{
	close_handover(desk);
	if (desk->listen < 0)
		return;
	remove_socket(desk, "desk.sock");
	uv_close((uv_handle_t *)&desk->listener, NULL);
	close(desk->listen);
	desk->listen = -1;
}

// ---- life ----

static void take_key(struct services_desk *desk)
{
	static const char context[] = "Blindrelay 2026-12 services secret";
	const struct node_key *key = desk->context->key;
	struct blake3 state;
	if (!key)
		return;
	memcpy(desk->relay_key, key->public_key, sizeof(desk->relay_key));
	record_signer_make(&desk->signer, key->secret);
	blake3_begin_derive(&state, context, sizeof(context) - 1);
	blake3_add(&state, key->secret, sizeof(key->secret));
	blake3_finish(&state, desk->secret, sizeof(desk->secret));
	blake3_wipe(&state);
	desk->context->services_secret = desk->secret;
}

static int open_desk(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	struct services_desk *desk = calloc(1, sizeof(*desk));
	if (!desk)
		return -ENOMEM;
	desk->context = context;
	desk->listen = desk->fd = desk->handover = -1;
	desk->backlog = pushes_open_backlog(context->config);
	take_key(desk);
	parcel_bridge_begin(&desk->bridge, context);
	*self = desk;
	(void)error; // status tells of a socket that is missing
	resume_listening(desk);
	return 0;
}

static void stop_desk(void *self)
{
	((struct services_desk *)self)->stopped = true;
	services_link_drop(self);
	stop_listening(self);
}

static void free_desk(void *self)
{
	struct services_desk *desk = self;
	desk->context->parcels.take = NULL;
	descriptors_close(&desk->backlog, 1);
	sodium_memzero(self, sizeof(struct services_desk));
	free(self);
}

static void commit(void *self)
{
	struct services_desk *desk = self;
	take_key(desk);
	pushes_clean_backlog(desk->backlog, desk->context->config);
	if (!desk->context->config->services.enabled)
		close_handover(desk);
	resume_listening(desk);
	if (desk->greeted)
		services_link_instruct(desk);
}

static void drain(void *self, bool on)
{
	struct services_desk *desk = self;
	const bool has_changed = desk->drains != on;
	desk->drains = on;
	if (has_changed && desk->bridge.socket)
		services_link_send_mesh(desk);
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	(void)restarted;
	drain(self, hello->draining);
}

// relay-services has a copy of services.sock, and gets the new one when it connects again.
static uint64_t tick(void *self)
{
	struct services_desk *desk = self;
	resume_listening(desk);
	if (desk->listen >= 0 && listener_renew(desk->listen, MODE) > 0)
		uv_poll_start(&desk->listener, UV_READABLE, services_link_accept);
	if (desk->handover >= 0 && listener_renew(desk->handover, MODE) > 0)
		services_link_drop(desk);
	if (desk->bridge.socket && now_ms(desk) >= desk->keyed_ms + SEALING_KEY_MS)
		services_link_send_mesh(desk);
	return LISTENER_LOOK_MS;
}

static const struct dataplane_layout answers[] = {
	DATAPLANE_ANSWER(API_BANDWIDTH_CHARGE, struct api_bandwidth_bytes),
	{0},
};

const struct service services_service = {
	.name = "services",
	.what = "the sockets of relay-services",
	.open = open_desk,
	.stop = stop_desk,
	.free = free_desk,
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
