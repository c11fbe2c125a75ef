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
	control_spent spent;
	void *context;
};

struct control_link {
	uv_loop_t *loop;
	uv_timer_t again;
	uv_poll_t poll;
	int fd; // -1: not connected
	bool refused;
	struct sockaddr_un address;
	const struct tls_key *tls;
	struct control_output output;
	struct services_settings settings;  // of last time
	uint32_t store_mib, next_store_mib; // the latter waits for its settings
	struct handover handover;
	struct control_names names;
	struct control_push push, next_push; // the latter waits for its settings
	struct control_site site, next_site; // the same
	int backlog;                         // -1: none
	struct spend *spends, **spends_end;  // in the order of their answers
	unsigned spend_count;
	uint32_t last_id;
	unsigned handles;         // that are not closed
	struct control_mail mail; // of this turn of the loop
	uv_prepare_t prepare;
	uv_poll_t *mesh; // of mesh_fd; NULL: there is no socket for FORWARD messages
	int mesh_fd;
	struct sealed_key key;
	atomic_bool drains;
	struct pacer pacer;
	uv_timer_t pace;
	bool is_paced; // this connection has brought CONTROL_PACE, so it takes CONTROL_SENT
};

// ---- tokens ----

static void end_spend(struct control_link *control, struct spend **link, int result)
{
	struct spend ended = **link;
	free(*link);
	*link = ended.next;
	if (!ended.next)
		control->spends_end = link;
	control->spend_count--;
	ended.spent(ended.context, result);
}

void control_link_cancel(struct control_link *control)
{
	while (control->spends)
		end_spend(control, &control->spends, -ECANCELED);
}

void control_link_spend(struct control_link *control,
	const uint8_t covered[static CONTROL_COVERED_SIZE], const uint8_t mac[static 32],
	control_spent spent, void *context)
{
	struct control_spend message = {.type = CONTROL_SPEND, .id = ++control->last_id};
	struct spend *spend = control->spend_count < SPENDS_MAX ? malloc(sizeof(*spend)) : NULL;
	memcpy(message.covered, covered, sizeof(message.covered));
	memcpy(message.mac, mac, sizeof(message.mac));
	if (!spend || !control_link_is_up(control) ||
		send(control->fd, &message, sizeof(message), MSG_DONTWAIT | MSG_NOSIGNAL) < 0) {
		free(spend);
		spent(context, -EAGAIN);
		return;
	}
	*spend = (struct spend){NULL, message.id, spent, context};
	*(control->spends ? control->spends_end : &control->spends) = spend;
	control->spends_end = &spend->next;
	control->spend_count++;
}

static void take_spent(struct control_link *control, const struct control_spent_message *message)
{
	for (struct spend **link = &control->spends; *link; link = &(*link)->next)
		if ((*link)->id == message->id) {
			end_spend(control, link, message->result);
			return;
		}
}

// ---- letters ----

static void send_mail(struct control_link *control)
{
	control->mail.type = CONTROL_MAIL;
	if (control->fd >= 0)
		send(control->fd, &control->mail, sizeof(control->mail),
			MSG_DONTWAIT | MSG_NOSIGNAL);
	sodium_memzero(&control->mail, sizeof(control->mail));
}

void control_link_mail(struct control_link *control, const uint8_t address[static 32])
{
	memcpy(control->mail.addresses[control->mail.count++], address, 32);
	if (control->mail.count == CONTROL_MAIL_COUNT)
		send_mail(control);
}

static void on_prepare(uv_prepare_t *prepare)
{
	struct control_link *control = prepare->data;
	if (control->mail.count > 0)
		send_mail(control);
}

// ---- FORWARD messages ----

static void disconnect(struct control_link *control);

const struct sealed_key *control_link_sealing_key(const struct control_link *control)
{
	return control->mesh ? &control->key : NULL;
}

void control_link_send_forward(const struct control_link *control, const uint8_t *relay,
	const struct trunk_forward *forward)
{
	struct control_forward out = {.type = CONTROL_FORWARD};
	const size_t size = trunk_forward_build(out.message, sizeof(out.message), forward);
	memcpy(out.other.relay, relay, sizeof(out.other.relay));
	if (control->mesh)
		send(control->mesh_fd, &out, CONTROL_FORWARD_HEAD + size,
			MSG_DONTWAIT | MSG_NOSIGNAL);
}

bool control_link_drains(const struct control_link *control)
{
	return control->drains;
}

void control_link_ask_middles(const struct control_link *control)
{
	const uint32_t type = CONTROL_MIDDLES;
	if (control->mesh)
		send(control->mesh_fd, &type, sizeof(type), MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void on_mesh(uv_poll_t *poll, int status, int events)
{
	struct control_link *control = poll->data;
	union {
		struct control_forward forward;
		struct control_middles middles;
	} in;
	(void)events;
	for (unsigned i = 0; i < BATCH && control->mesh; i++) {
		const ssize_t size =
			status < 0 ? 0 : recv(control->mesh_fd, &in, sizeof(in), MSG_DONTWAIT);
		if (size < 0 && errno == EAGAIN)
			return;
		if (size > CONTROL_FORWARD_HEAD && in.forward.type == CONTROL_FORWARD)
			control->output.forward(control->output.context, &in.forward.other,
				in.forward.message, (size_t)size - CONTROL_FORWARD_HEAD);
		else if (size == sizeof(in.middles) && in.middles.type == CONTROL_MIDDLES &&
			 in.middles.count <= SERVICES_MIDDLES_MAX)
			control->output.middles(control->output.context, &in.middles);
		else
			disconnect(control);
	}
}

static void mesh_closed(uv_handle_t *handle)
{
	((struct control_link *)handle->data)->handles--;
	free(handle);
}

static void close_mesh(struct control_link *control)
{
	if (!control->mesh)
		return;
	uv_close((uv_handle_t *)control->mesh, mesh_closed);
	close(control->mesh_fd);
	control->mesh = NULL;
}

// Takes the descriptor. -1: the socket stays.
static void take_mesh(struct control_link *control, const struct control_mesh *mesh, int fd)
{
	control->key = mesh->key;
	control->drains = mesh->drains != 0;
	if (fd < 0)
		return;
	close_mesh(control);
	uv_poll_t *poll = malloc(sizeof(*poll));
	if (!poll || uv_poll_init(control->loop, poll, fd) != 0) {
		free(poll);
		close(fd);
		disconnect(control);
		return;
	}
	control->mesh = poll;
	control->mesh_fd = fd;
	control->handles++;
	poll->data = control;
	uv_poll_start(poll, UV_READABLE, on_mesh);
}

// ---- bandwidth ----

struct pacer *control_link_pacer(struct control_link *control)
{
	return &control->pacer;
}

static void on_pace(uv_timer_t *timer)
{
	struct control_link *control = timer->data;
	const struct control_sent sent = pacer_tick(&control->pacer);
	if (control->is_paced)
		control_link_send(control, &sent, sizeof(sent));
}

static void take_pace(struct control_link *control, const struct control_pace *pace)
{
	control->is_paced = pace->rate != 0;
	pacer_set(&control->pacer, pace);
	if (!control->is_paced)
		uv_timer_stop(&control->pace);
	else if (!uv_is_active((uv_handle_t *)&control->pace))
		uv_timer_start(&control->pace, on_pace, 0, 1000 / CONTROL_PACE_TICKS);
}

// ---- the connection ----

static void disconnected(uv_handle_t *handle)
{
	struct control_link *control = handle->data;
	close(control->fd);
	control->fd = -1;
	control->handles--;
}

static void disconnect(struct control_link *control)
{
	if (!control_link_is_up(control))
		return;
	control->is_paced = false;
	control_link_cancel(control);
	close_mesh(control);
	sodium_memzero(&control->key, sizeof(control->key));
	sodium_memzero(&control->next_push, sizeof(control->next_push));
	control->next_site = (struct control_site){0};
	uv_close((uv_handle_t *)&control->poll, disconnected);
}

static void take_settings(
	struct control_link *control, const struct services_settings *settings, int listener)
{
	if (settings->version != CONTROL_VERSION || listener < 0) {
		if (listener >= 0)
			close(listener);
		disconnect(control);
		return;
	}
	handover_listen(&control->handover, listener, settings->front_uid);
	control->refused = false;
	if (!control->is_paced)
		take_pace(control, &(struct control_pace){0});
	const bool pushes_alike =
		memcmp(&control->push, &control->next_push, sizeof(control->push)) == 0;
	control->push = control->next_push;
	sodium_memzero(&control->next_push, sizeof(control->next_push));
	if (!control->push.config.enabled)
		backlog_move(&control->backlog, -1);
	const bool site_alike =
		memcmp(&control->site, &control->next_site, sizeof(control->site)) == 0;
	control->site = control->next_site;
	control->next_site = (struct control_site){0};
	const bool store_alike = control->store_mib == control->next_store_mib;
	control->store_mib = control->next_store_mib;
	control->next_store_mib = 0;
	if (pushes_alike && site_alike && store_alike &&
		memcmp(settings, &control->settings, sizeof(*settings)) == 0) {
		control->output.same_settings(control->output.context);
		return;
	}
	control->settings = *settings;
	control->output.settings(control->output.context, settings);
}

static void take_names(struct control_link *control, const struct control_names *names)
{
	if (sodium_memcmp(names, &control->names, sizeof(*names)) != 0)
		control->settings.type = 0; // the settings that follow count as changed
	control->names = *names;
}

const struct control_names *control_link_names(const struct control_link *control)
{
	return &control->names;
}

uint32_t control_link_store_mib(const struct control_link *control)
{
	return control->store_mib;
}

union control_message {
	uint32_t type;
	struct services_settings settings;
	struct control_names names;
	struct control_store store;
	struct control_push push;
	struct control_spent_message spent;
	struct control_mesh mesh;
	struct control_pace pace;
	struct control_site site;
	struct control_token_change change;
	struct control_token_keys keys;
};

static void on_message(uv_poll_t *poll, int status, int events)
{
	struct control_link *control = poll->data;
	union control_message message;
	int passed;
	(void)events;
	ssize_t size =
		status < 0 ? 0 : handover_receive(control->fd, &message, sizeof(message), &passed);
	if (size == -EAGAIN)
		return;
	if (size == sizeof(message.settings) && message.type == CONTROL_SETTINGS) {
		take_settings(control, &message.settings, passed);
	} else if (size == sizeof(message.mesh) && message.type == CONTROL_MESH) {
		take_mesh(control, &message.mesh, passed);
	} else if (size == sizeof(message.spent) && message.type == CONTROL_SPENT) {
		take_spent(control, &message.spent);
	} else if (size == sizeof(message.pace) && message.type == CONTROL_PACE) {
		take_pace(control, &message.pace);
	} else if (size == sizeof(message.names) && message.type == CONTROL_NAMES) {
		take_names(control, &message.names);
	} else if (size == sizeof(message.store) && message.type == CONTROL_STORE) {
		control->next_store_mib = message.store.size_mib;
	} else if (size == sizeof(message.push) && message.type == CONTROL_PUSH) {
		control->next_push = message.push;
		if (passed >= 0)
			backlog_move(&control->backlog, passed);
	} else if (size == sizeof(message.site) && message.type == CONTROL_SITE) {
		control->next_site = message.site;
		control->next_site.conf[SITE_NAME_SIZE - 1] =
			control->next_site.pool[SITE_NAME_SIZE - 1] = '\0';
	} else if (size == sizeof(message.change) && message.type == CONTROL_TOKEN_CHANGE) {
		control->output.token_change(control->output.context, &message.change);
	} else if (size == sizeof(message.keys) && message.type == CONTROL_TOKEN_KEYS) {
		control->output.token_keys(control->output.context, &message.keys);
	} else if (size == sizeof(message.type) && message.type == CONTROL_RULES) {
		if (!blocklist_load(passed))
			disconnect(control);
	} else if (size == sizeof(message.type) && message.type == CONTROL_OFF) {
		const struct services_report last = {
			.type = CONTROL_REPORT, .commit = program_version_commit()};
		control_link_send_report(control, &last);
		sodium_memzero(&control->settings, sizeof(control->settings));
		disconnect(control);
		backlog_move(&control->backlog, -1);
		handover_close(&control->handover); // relay-front keeps its HTTP clients again
		control->output.settings(control->output.context, NULL);
	} else {
		control->refused = !control->settings.version;
		disconnect(control);
	}
	sodium_memzero(&message, size > 0 ? (size_t)size : 0);
}

static void connect_again(uv_timer_t *timer)
{
	struct control_link *control = timer->data;
	struct control_hello hello = {.type = CONTROL_HELLO,
		.version = CONTROL_VERSION,
		.valid_until = control->tls->valid_until,
		.features = CONTROL_FEATURES};
	if (control->fd >= 0)
		return;
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return;
	memcpy(hello.tls_key, control->tls->hash, sizeof(hello.tls_key));
	if (connect(fd, (const struct sockaddr *)&control->address, sizeof(control->address)) !=
			0 ||
		send(fd, &hello, sizeof(hello), MSG_NOSIGNAL) != sizeof(hello) ||
		uv_poll_init(control->loop, &control->poll, fd) != 0) {
		control->refused = false;
		close(fd);
		return;
	}
	control->fd = fd;
	control->handles++;
	control->poll.data = control;
	uv_poll_start(&control->poll, UV_READABLE, on_message);
}

bool control_link_is_up(const struct control_link *control)
{
	return control->fd >= 0 && !uv_is_closing((const uv_handle_t *)&control->poll);
}

void control_link_reconnect(struct control_link *control)
{
	disconnect(control);
}

bool control_link_is_refused(const struct control_link *control)
{
	return control->refused;
}

void control_link_send_report(struct control_link *control, const struct services_report *report)
{
	if (control->fd >= 0 &&
		send(control->fd, report, sizeof(*report), MSG_DONTWAIT | MSG_NOSIGNAL) < 0 &&
		errno != EAGAIN)
		disconnect(control);
}

void control_link_send(const struct control_link *control, const void *message, size_t size)
{
	if (control_link_is_up(control))
		send(control->fd, message, size, MSG_DONTWAIT | MSG_NOSIGNAL);
}

const struct control_site *control_link_site_settings(const struct control_link *control)
{
	return &control->site;
}

const struct control_push *control_link_push_settings(const struct control_link *control)
{
	return &control->push;
}

int control_link_backlog(const struct control_link *control)
{
	return control->backlog;
}

// ---- life ----

int control_link_open(struct uv_loop_s *loop, const char *run, const struct tls_key *tls,
	const struct control_output *output, struct control_link **out)
{
	struct control_link *control = calloc(1, sizeof(*control));
	if (!control)
		return -ENOMEM;
	control->loop = loop;
	control->fd = control->backlog = -1;
	control->tls = tls;
	control->output = *output;
	control->address.sun_family = AF_UNIX;
	if (snprintf(control->address.sun_path, sizeof(control->address.sun_path), "%s/desk.sock",
		    run) >= (int)sizeof(control->address.sun_path)) {
		free(control);
		return -ENAMETOOLONG;
	}
	handover_open(&control->handover, loop, output->connection, output->context);
	uv_timer_init(loop, &control->again);
	control->again.data = control;
	uv_prepare_init(loop, &control->prepare);
	control->prepare.data = control;
	uv_prepare_start(&control->prepare, on_prepare);
	pacer_open(&control->pacer);
	uv_timer_init(loop, &control->pace);
	control->pace.data = control;
	control->handles = 3;
	uv_timer_start(&control->again, connect_again, 0, AGAIN_MS);
	*out = control;
	return 0;
}

static void handle_closed(uv_handle_t *handle)
{
	((struct control_link *)handle->data)->handles--;
}

void control_link_close(struct control_link *control)
{
	disconnect(control);
	uv_close((uv_handle_t *)&control->again, handle_closed);
	uv_close((uv_handle_t *)&control->pace, handle_closed);
	uv_close((uv_handle_t *)&control->prepare, handle_closed);
	handover_close(&control->handover);
	while (control->handles > 0 || control->handover.handles > 0)
		uv_run(control->loop, UV_RUN_ONCE);
	if (control->backlog >= 0)
		close(control->backlog);
	pacer_close(&control->pacer);
	sodium_memzero(control, sizeof(*control));
	free(control);
}
