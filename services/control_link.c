// SPDX-License-Identifier: BSD-3-Clause
// See control_link.h.
#include "services/control_link.h"

#include "services/handover.h"
#include "edge/blocklist.h"
#include "edge/pacer.h"
#include "services/tls_key.h"
#include "services/wake/backlog.h"
#include "lib/host/program_version.h"

#include <sodium.h>
#include <uv.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <stdatomic.h>

enum { AGAIN_MS = 200, SPENDS_MAX = 1024, BATCH = 64 };

struct spend {
	struct spend *next;
	uint32_t id;
	desk_spent spent;
	void *context;
};

struct desk {
	uv_loop_t *loop;
	uv_timer_t again;
	uv_poll_t poll;
	int fd; // -1: not connected
	bool refused;
	struct sockaddr_un address;
	const struct tls_key *tls;
	struct desk_output output;
	struct desk_settings settings; // of last time
	struct handover handover;
	struct desk_names names;
	struct desk_push push, next_push;   // the latter waits for its settings
	struct desk_site site, next_site;   // the same
	int backlog;                        // -1: none
	struct spend *spends, **spends_end; // in the order of their answers
	unsigned spend_count;
	uint32_t last_id;
	unsigned handles;      // that are not closed
	struct desk_mail mail; // of this turn of the loop
	uv_prepare_t prepare;
	uv_poll_t *mesh; // of mesh_fd; NULL: there is no socket for parcels
	int mesh_fd;
	struct sealed_key key;
	atomic_bool drains;
	struct pacer pacer;
	uv_timer_t pace;
	bool is_paced; // this connection has brought DESK_PACE, so it takes DESK_SENT
};

// ---- tokens ----

static void end_spend(struct desk *desk, struct spend **link, int result)
{
	struct spend ended = **link;
	free(*link);
	*link = ended.next;
	if (!ended.next)
		desk->spends_end = link;
	desk->spend_count--;
	ended.spent(ended.context, result);
}

void desk_cancel(struct desk *desk)
{
	while (desk->spends)
		end_spend(desk, &desk->spends, -ECANCELED);
}

void desk_spend(struct desk *desk, const uint8_t covered[static DESK_COVERED_SIZE],
	const uint8_t mac[static 32], desk_spent spent, void *context)
{
	struct desk_spend message = {.type = DESK_SPEND, .id = ++desk->last_id};
	struct spend *spend = desk->spend_count < SPENDS_MAX ? malloc(sizeof(*spend)) : NULL;
	memcpy(message.covered, covered, sizeof(message.covered));
	memcpy(message.mac, mac, sizeof(message.mac));
	if (!spend || !desk_is_up(desk) ||
		send(desk->fd, &message, sizeof(message), MSG_DONTWAIT | MSG_NOSIGNAL) < 0) {
		free(spend);
		spent(context, -EAGAIN);
		return;
	}
	*spend = (struct spend){NULL, message.id, spent, context};
	*(desk->spends ? desk->spends_end : &desk->spends) = spend;
	desk->spends_end = &spend->next;
	desk->spend_count++;
}

static void take_spent(struct desk *desk, const struct desk_spent_message *message)
{
	for (struct spend **link = &desk->spends; *link; link = &(*link)->next)
		if ((*link)->id == message->id) {
			end_spend(desk, link, message->result);
			return;
		}
}

// ---- letters ----

static void send_mail(struct desk *desk)
{
	desk->mail.type = DESK_MAIL;
	if (desk->fd >= 0)
		send(desk->fd, &desk->mail, sizeof(desk->mail), MSG_DONTWAIT | MSG_NOSIGNAL);
	sodium_memzero(&desk->mail, sizeof(desk->mail));
}

void desk_mail(struct desk *desk, const uint8_t address[static 32])
{
	memcpy(desk->mail.addresses[desk->mail.count++], address, 32);
	if (desk->mail.count == DESK_MAIL_COUNT)
		send_mail(desk);
}

static void on_prepare(uv_prepare_t *prepare)
{
	struct desk *desk = prepare->data;
	if (desk->mail.count > 0)
		send_mail(desk);
}

// ---- parcels ----

static void disconnect(struct desk *desk);

const struct sealed_key *desk_sealing_key(const struct desk *desk)
{
	return desk->mesh ? &desk->key : NULL;
}

void desk_send_parcel(
	const struct desk *desk, const uint8_t *relay, const struct trunk_parcel *parcel)
{
	struct desk_parcel out = {.type = DESK_PARCEL};
	const size_t size = trunk_parcel_build(out.message, sizeof(out.message), parcel);
	memcpy(out.other.relay, relay, sizeof(out.other.relay));
	if (desk->mesh)
		send(desk->mesh_fd, &out, DESK_PARCEL_HEAD + size, MSG_DONTWAIT | MSG_NOSIGNAL);
}

bool desk_drains(const struct desk *desk)
{
	return desk->drains;
}

void desk_ask_middles(const struct desk *desk)
{
	const uint32_t type = DESK_MIDDLES;
	if (desk->mesh)
		send(desk->mesh_fd, &type, sizeof(type), MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void on_mesh(uv_poll_t *poll, int status, int events)
{
	struct desk *desk = poll->data;
	union {
		struct desk_parcel parcel;
		struct desk_middles middles;
	} in;
	(void)events;
	for (unsigned i = 0; i < BATCH && desk->mesh; i++) {
		const ssize_t size =
			status < 0 ? 0 : recv(desk->mesh_fd, &in, sizeof(in), MSG_DONTWAIT);
		if (size < 0 && errno == EAGAIN)
			return;
		if (size > DESK_PARCEL_HEAD && in.parcel.type == DESK_PARCEL)
			desk->output.parcel(desk->output.context, &in.parcel.other,
				in.parcel.message, (size_t)size - DESK_PARCEL_HEAD);
		else if (size == sizeof(in.middles) && in.middles.type == DESK_MIDDLES &&
			 in.middles.count <= SERVICES_MIDDLES_MAX)
			desk->output.middles(desk->output.context, &in.middles);
		else
			disconnect(desk);
	}
}

static void mesh_closed(uv_handle_t *handle)
{
	((struct desk *)handle->data)->handles--;
	free(handle);
}

static void close_mesh(struct desk *desk)
{
	if (!desk->mesh)
		return;
	uv_close((uv_handle_t *)desk->mesh, mesh_closed);
	close(desk->mesh_fd);
	desk->mesh = NULL;
}

// Takes the descriptor. -1: the socket stays.
static void take_mesh(struct desk *desk, const struct desk_mesh *mesh, int fd)
{
	desk->key = mesh->key;
	desk->drains = mesh->drains != 0;
	if (fd < 0)
		return;
	close_mesh(desk);
	uv_poll_t *poll = malloc(sizeof(*poll));
	if (!poll || uv_poll_init(desk->loop, poll, fd) != 0) {
		free(poll);
		close(fd);
		disconnect(desk);
		return;
	}
	desk->mesh = poll;
	desk->mesh_fd = fd;
	desk->handles++;
	poll->data = desk;
	uv_poll_start(poll, UV_READABLE, on_mesh);
}

// ---- bandwidth ----

struct pacer *desk_pacer(struct desk *desk)
{
	return &desk->pacer;
}

static void on_pace(uv_timer_t *timer)
{
	struct desk *desk = timer->data;
	const struct desk_sent sent = pacer_tick(&desk->pacer);
	if (desk->is_paced)
		desk_send(desk, &sent, sizeof(sent));
}

static void take_pace(struct desk *desk, const struct desk_pace *pace)
{
	desk->is_paced = pace->rate != 0;
	pacer_set(&desk->pacer, pace);
	if (!desk->is_paced)
		uv_timer_stop(&desk->pace);
	else if (!uv_is_active((uv_handle_t *)&desk->pace))
		uv_timer_start(&desk->pace, on_pace, 0, 1000 / DESK_PACE_TICKS);
}

// ---- the connection ----

static void disconnected(uv_handle_t *handle)
{
	struct desk *desk = handle->data;
	close(desk->fd);
	desk->fd = -1;
	desk->handles--;
}

static void disconnect(struct desk *desk)
{
	if (!desk_is_up(desk))
		return;
	desk->is_paced = false;
	desk_cancel(desk);
	close_mesh(desk);
	sodium_memzero(&desk->key, sizeof(desk->key));
	sodium_memzero(&desk->next_push, sizeof(desk->next_push));
	desk->next_site = (struct desk_site){0};
	uv_close((uv_handle_t *)&desk->poll, disconnected);
}

static void take_settings(struct desk *desk, const struct desk_settings *settings, int listener)
{
	if (settings->version != DESK_VERSION || listener < 0) {
		if (listener >= 0)
			close(listener);
		disconnect(desk);
		return;
	}
	handover_listen(&desk->handover, listener, settings->front_uid);
	desk->refused = false;
	if (!desk->is_paced)
		take_pace(desk, &(struct desk_pace){0});
	const bool pushes_alike = memcmp(&desk->push, &desk->next_push, sizeof(desk->push)) == 0;
	desk->push = desk->next_push;
	sodium_memzero(&desk->next_push, sizeof(desk->next_push));
	if (!desk->push.config.enabled)
		backlog_move(&desk->backlog, -1);
	const bool site_alike = memcmp(&desk->site, &desk->next_site, sizeof(desk->site)) == 0;
	desk->site = desk->next_site;
	desk->next_site = (struct desk_site){0};
	if (pushes_alike && site_alike &&
		memcmp(settings, &desk->settings, sizeof(*settings)) == 0) {
		desk->output.same_settings(desk->output.context);
		return;
	}
	desk->settings = *settings;
	desk->output.settings(desk->output.context, settings);
}

static void take_names(struct desk *desk, const struct desk_names *names)
{
	if (sodium_memcmp(names, &desk->names, sizeof(*names)) != 0)
		desk->settings.type = 0; // the settings that follow count as changed
	desk->names = *names;
}

const struct desk_names *desk_names(const struct desk *desk)
{
	return &desk->names;
}

union desk_message {
	uint32_t type;
	struct desk_settings settings;
	struct desk_names names;
	struct desk_push push;
	struct desk_spent_message spent;
	struct desk_mesh mesh;
	struct desk_pace pace;
	struct desk_site site;
	struct desk_token_change change;
	struct desk_token_keys keys;
};

static void on_message(uv_poll_t *poll, int status, int events)
{
	struct desk *desk = poll->data;
	union desk_message message;
	int passed;
	(void)events;
	ssize_t size =
		status < 0 ? 0 : handover_receive(desk->fd, &message, sizeof(message), &passed);
	if (size == -EAGAIN)
		return;
	if (size == sizeof(message.settings) && message.type == DESK_SETTINGS) {
		take_settings(desk, &message.settings, passed);
	} else if (size == sizeof(message.mesh) && message.type == DESK_MESH) {
		take_mesh(desk, &message.mesh, passed);
	} else if (size == sizeof(message.spent) && message.type == DESK_SPENT) {
		take_spent(desk, &message.spent);
	} else if (size == sizeof(message.pace) && message.type == DESK_PACE) {
		take_pace(desk, &message.pace);
	} else if (size == sizeof(message.names) && message.type == DESK_NAMES) {
		take_names(desk, &message.names);
	} else if (size == sizeof(message.push) && message.type == DESK_PUSH) {
		desk->next_push = message.push;
		if (passed >= 0)
			backlog_move(&desk->backlog, passed);
	} else if ((size == sizeof(message.site) || size == DESK_SITE_SHORT) &&
		   message.type == DESK_SITE) {
		memcpy(&desk->next_site, &message.site, (size_t)size);
		desk->next_site.conf[SITE_NAME_SIZE - 1] =
			desk->next_site.pool[SITE_NAME_SIZE - 1] = '\0';
	} else if (size == sizeof(message.change) && message.type == DESK_TOKEN_CHANGE) {
		desk->output.token_change(desk->output.context, &message.change);
	} else if (size == sizeof(message.keys) && message.type == DESK_TOKEN_KEYS) {
		desk->output.token_keys(desk->output.context, &message.keys);
	} else if (size == sizeof(message.type) && message.type == DESK_RULES) {
		if (!blocklist_load(passed))
			disconnect(desk);
	} else if (size == sizeof(message.type) && message.type == DESK_OFF) {
		const struct desk_report last = {
			.type = DESK_REPORT, .commit = program_version_commit()};
		desk_send_report(desk, &last);
		sodium_memzero(&desk->settings, sizeof(desk->settings));
		disconnect(desk);
		backlog_move(&desk->backlog, -1);
		handover_close(&desk->handover); // relay-front keeps its HTTP clients again
		desk->output.settings(desk->output.context, NULL);
	} else {
		desk->refused = !desk->settings.version;
		disconnect(desk);
	}
	sodium_memzero(&message, size > 0 ? (size_t)size : 0);
}

static void connect_again(uv_timer_t *timer)
{
	struct desk *desk = timer->data;
	struct desk_hello hello = {.type = DESK_HELLO,
		.version = DESK_VERSION,
		.valid_until = desk->tls->valid_until,
		.forwards = 1 | DESK_KNOWS_NAMES | DESK_HELLO_PUSHES | DESK_HELLO_SITE |
			    DESK_HELLO_ENTRANCES | DESK_HELLO_PACES | DESK_HELLO_BACKLOG |
			    DESK_HELLO_RULES};
	if (desk->fd >= 0)
		return;
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return;
	memcpy(hello.tls_key, desk->tls->hash, sizeof(hello.tls_key));
	if (connect(fd, (const struct sockaddr *)&desk->address, sizeof(desk->address)) != 0 ||
		send(fd, &hello, sizeof(hello), MSG_NOSIGNAL) != sizeof(hello) ||
		uv_poll_init(desk->loop, &desk->poll, fd) != 0) {
		desk->refused = false;
		close(fd);
		return;
	}
	desk->fd = fd;
	desk->handles++;
	desk->poll.data = desk;
	uv_poll_start(&desk->poll, UV_READABLE, on_message);
}

bool desk_is_up(const struct desk *desk)
{
	return desk->fd >= 0 && !uv_is_closing((const uv_handle_t *)&desk->poll);
}

void desk_reconnect(struct desk *desk)
{
	disconnect(desk);
}

bool desk_is_refused(const struct desk *desk)
{
	return desk->refused;
}

void desk_send_report(struct desk *desk, const struct desk_report *report)
{
	if (desk->fd >= 0 &&
		send(desk->fd, report, sizeof(*report), MSG_DONTWAIT | MSG_NOSIGNAL) < 0 &&
		errno != EAGAIN)
		disconnect(desk);
}

void desk_send(const struct desk *desk, const void *message, size_t size)
{
	if (desk_is_up(desk))
		send(desk->fd, message, size, MSG_DONTWAIT | MSG_NOSIGNAL);
}

const struct desk_site *desk_site_settings(const struct desk *desk)
{
	return &desk->site;
}

const struct desk_push *desk_push_settings(const struct desk *desk)
{
	return &desk->push;
}

int desk_backlog(const struct desk *desk)
{
	return desk->backlog;
}

// ---- life ----

int desk_open(struct uv_loop_s *loop, const char *run, const struct tls_key *tls,
	const struct desk_output *output, struct desk **out)
{
	struct desk *desk = calloc(1, sizeof(*desk));
	if (!desk)
		return -ENOMEM;
	desk->loop = loop;
	desk->fd = desk->backlog = -1;
	desk->tls = tls;
	desk->output = *output;
	desk->address.sun_family = AF_UNIX;
	if (snprintf(desk->address.sun_path, sizeof(desk->address.sun_path), "%s/desk.sock", run) >=
		(int)sizeof(desk->address.sun_path)) {
		free(desk);
		return -ENAMETOOLONG;
	}
	handover_open(&desk->handover, loop, output->connection, output->context);
	uv_timer_init(loop, &desk->again);
	desk->again.data = desk;
	uv_prepare_init(loop, &desk->prepare);
	desk->prepare.data = desk;
	uv_prepare_start(&desk->prepare, on_prepare);
	pacer_open(&desk->pacer);
	uv_timer_init(loop, &desk->pace);
	desk->pace.data = desk;
	desk->handles = 3;
	uv_timer_start(&desk->again, connect_again, 0, AGAIN_MS);
	*out = desk;
	return 0;
}

static void handle_closed(uv_handle_t *handle)
{
	((struct desk *)handle->data)->handles--;
}

void desk_close(struct desk *desk)
{
	disconnect(desk);
	uv_close((uv_handle_t *)&desk->again, handle_closed);
	uv_close((uv_handle_t *)&desk->pace, handle_closed);
	uv_close((uv_handle_t *)&desk->prepare, handle_closed);
	handover_close(&desk->handover);
	while (desk->handles > 0 || desk->handover.handles > 0)
		uv_run(desk->loop, UV_RUN_ONCE);
	if (desk->backlog >= 0)
		close(desk->backlog);
	pacer_close(&desk->pacer);
	sodium_memzero(desk, sizeof(*desk));
	free(desk);
}
