// SPDX-License-Identifier: BSD-3-Clause
// relay-services as a service of the control plane: it gets its settings here, the relay's
// signature over its TLS key, and tokens spent; and it tells how it does. The socket on which
// relay-front hands over connections is made here, because the folder is root's. desk.sock also
// exists without [services], because a relay-services that outlives a restart has to learn that it
// is off.
#include "controlplane/admin/admin.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/identity/node_key.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/service.h"
#include "controlplane/services/messages.h"
#include "controlplane/services_desk/lines.h"
#include "controlplane/services_desk/names_settings.h"
#include "controlplane/front_desk/pace_bridge.h"
#include "controlplane/services_desk/pushes.h"
#include "controlplane/tokens/site_tokens.h"
#include "lib/crypto/blake3.h"
#include "lib/wire/native.h"
#include "lib/wire/record.h"
#include "lib/wire/services.h"
#include "lib/host/listener.h"
#include "controlplane/services_desk/parcel_bridge.h"
#include "controlplane/front/descriptors.h"

#include <sodium.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	PATIENCE_MS = 5000, // for relay-services to connect, and then to say hello
	MODE = 0666,        // any user may connect, and is then asked who it is
	NOBODY = 65534,
	SEALING_KEY_MS = 86400000,
	DIFFICULTY = 18, // of puzzles: some 100 ms of a processor
};

static const char *const counter_names[] = {
#define COUNTER_NAME(name) #name,
	DESK_COUNTERS(COUNTER_NAME)
#undef COUNTER_NAME
};

struct services_desk {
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
	struct parcel_bridge bridge;
	struct pace_bridge pace;
	uint64_t keyed_ms; // when the sealing key was made
	struct desk_push_report pushes;
	struct desk_hello hello;
	struct desk_report report; // zeros: none has come
	uint64_t told, busy;       // devices that learned of a letter; notices that were dropped
};

// A token that is being spent.
struct spending {
	struct services_desk *desk;
	unsigned connection; // that asked
	uint32_t id;
};

static uint64_t now_ms(const struct services_desk *desk)
{
	return uv_now(desk->context->loop);
}

// ---- relay-services ----

static void client_closed(uv_handle_t *handle)
{
	struct services_desk *desk = handle->data;
	close(desk->fd);
	desk->fd = -1;
	desk->polls = desk->greeted = false;
}

static void drop_client(struct services_desk *desk)
{
	parcel_bridge_close(&desk->bridge);
	desk->pace = (struct pace_bridge){0};
	if (!desk->polls || uv_is_closing((uv_handle_t *)&desk->client))
		return;
	desk->report = (struct desk_report){0};
	desk->pushes = (struct desk_push_report){0};
	desk->missed_ms = now_ms(desk);
	uv_close((uv_handle_t *)&desk->client, client_closed);
	// Last, because its callbacks may come here again.
	tokens_site_link(desk->context->tokens, NULL, NULL);
}

static void fill_settings(const struct services_desk *desk, struct desk_settings *out)
{
	const struct config *config = desk->context->config;
	*out = (struct desk_settings){
		.type = DESK_SETTINGS,
		.version = DESK_VERSION,
		.front_uid = desk->front_uid,
		.admission = config->registration.admission,
		.difficulty =
			config->registration.admission == CONFIG_ADMISSION_POW ? DIFFICULTY : 0,
		.epoch_seconds = config->registration.epoch,
		.days = config->letters.days,
		.count = config->letters.count,
		.kib = config->letters.kib,
		.reserve = config->store.reserve,
		.blobs = config->store.blobs,
		.source_mib = config->services.source_mib,
		.listen = config->services.listen,
	};
	static_assert((int)CONFIG_STORE_FOLDER_SIZE <= (int)DESK_FOLDER_SIZE, "it fits");
	config_store_folder(config, out->folder);
	memcpy(out->relay_key, desk->relay_key, sizeof(out->relay_key));
	memcpy(out->secret, desk->secret, sizeof(out->secret));
	memcpy(out->signer, desk->signer.key, sizeof(out->signer));
	services_key_sign(
		out->signature, desk->hello.tls_key, desk->hello.valid_until, &desk->signer);
}

static void send_settings(struct services_desk *desk)
{
	struct desk_settings settings;
	const struct config_push *push = &desk->context->config->push;
	const int backlog = desk->hello.forwards & DESK_HELLO_BACKLOG ? desk->backlog : -1;
	if (push->enabled && (desk->hello.forwards & DESK_HELLO_PUSHES) &&
		!pushes_send_settings(desk->fd, push, backlog)) {
		drop_client(desk);
		return;
	}
	fill_settings(desk, &settings);
	if (!pace_bridge_announce(&desk->pace) ||
		descriptors_send(desk->fd, &settings, sizeof(settings), &desk->handover, 1) != 0)
		drop_client(desk);
	sodium_memzero(&settings, sizeof(settings));
}

static void send_names(struct services_desk *desk)
{
	struct desk_names names;
	names_settings_fill(
		&names, desk->context->config, desk->context->key->secret, &desk->signer);
	if (send(desk->fd, &names, sizeof(names), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		drop_client(desk);
	sodium_memzero(&names, sizeof(names));
}

static bool send_message(void *context, const void *message, size_t size)
{
	const struct services_desk *desk = context;
	return send(desk->fd, message, size, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

static void send_site(struct services_desk *desk)
{
	const struct config *config = desk->context->config;
	struct desk_site site = {.type = DESK_SITE};
	snprintf(site.conf, sizeof(site.conf), "%s", config->store.rados.conf);
	snprintf(site.pool, sizeof(site.pool), "%s", config->store.rados.pool);
	if (!send_message(desk, &site, sizeof(site)))
		drop_client(desk);
}

// Returns true if relay-services is of a release that would serve a local store in place of Ceph.
static bool is_too_old(const struct services_desk *desk)
{
	return desk->context->config->store.rados.pool[0] && desk->hello.version &&
	       !(desk->hello.forwards & DESK_HELLO_SITE);
}

// Sends a new sealing key, and the socket for parcels if there is none.
static void send_mesh(struct services_desk *desk)
{
	struct desk_mesh mesh = {.type = DESK_MESH, .drains = desk->drains};
	int fd = desk->bridge.socket ? -1 : parcel_bridge_open(&desk->bridge);
	sealed_key_make(&mesh.key, &desk->signer, desk->hello.valid_until);
	desk->keyed_ms = now_ms(desk);
	if (!desk->bridge.socket ||
		descriptors_send(desk->fd, &mesh, sizeof(mesh), &fd, fd >= 0) != 0)
		drop_client(desk);
	descriptors_close(&fd, 1);
	sodium_memzero(&mesh, sizeof(mesh));
}

// Sends the settings, or DESK_OFF. relay-services hangs up after that one. If this side did, a
// reset could overtake the message.
static void instruct(struct services_desk *desk)
{
	const uint32_t off = DESK_OFF;
	// Without the key, cookies and credit would have no secret.
	const bool serves = desk->handover >= 0 && desk->context->key && !is_too_old(desk);
	if (serves && desk->context->config->store.rados.pool[0])
		send_site(desk);
	if (serves && (desk->hello.forwards & DESK_KNOWS_NAMES))
		send_names(desk);
	if (serves && desk->hello.forwards && !desk->bridge.socket)
		send_mesh(desk);
	if (serves)
		send_settings(desk);
	else if (send(desk->fd, &off, sizeof(off), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		drop_client(desk);
}

static void spent(void *context, int result)
{
	struct spending *spending = context;
	struct services_desk *desk = spending->desk;
	const struct desk_spent_message answer = {
		.type = DESK_SPENT, .id = spending->id, .result = result};
	if (desk->connection == spending->connection && desk->fd >= 0 &&
		send(desk->fd, &answer, sizeof(answer), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		drop_client(desk);
	free(spending);
}

static void spend(struct services_desk *desk, const struct desk_spend *message)
{
	uint8_t body[DESK_COVERED_SIZE + 32];
	struct services_purchase purchase;
	struct spending *spending = malloc(sizeof(*spending));
	int result = desk->context->tokens ? -EBADMSG : -EAGAIN;
	if (!spending)
		return; // relay-services repeats it with its next request
	*spending = (struct spending){desk, desk->connection, message->id};
	memcpy(body, message->covered, DESK_COVERED_SIZE);
	memcpy(body + DESK_COVERED_SIZE, message->mac, 32);
	if (desk->context->tokens && services_purchase_parse(body, sizeof(body), &purchase) == 0) {
		const struct native_token token = {
			.key_id = purchase.key_id, .nonce = purchase.nonce, .mac = purchase.mac};
		result = tokens_redeem(
			desk->context->tokens, &token, body, DESK_COVERED_SIZE, spent, spending);
	}
	if (result != 0)
		spent(spending, result);
}

static void delivered(void *context, const struct dataplane_answer *answer)
{
	struct services_desk *desk = context;
	struct api_native_delivered to;
	if (answer->result != 0 || answer->size != sizeof(to))
		return; // -ENOENT: none is online
	memcpy(&to, answer->payload, sizeof(to));
	desk->told += to.devices;
}

// It says nothing about the letter, nor who has sent it.
static void tell_devices(struct services_desk *desk, const uint8_t address[static 32])
{
	struct {
		struct api_native_deliver head;
		uint8_t message[NATIVE_HEADER_SIZE + NATIVE_ADDRESS_SIZE];
	} out = {.head = {.length = sizeof(out.message)}};
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	const struct native_mail mail = {.transaction = transaction, .address = address};
	static_assert(offsetof(__typeof__(out), message) == sizeof(out.head), "in one piece");
	randombytes_buf(transaction, sizeof(transaction));
	memcpy(out.head.address, address, sizeof(out.head.address));
	native_mail_build(out.message, sizeof(out.message), &mail);
	// What clients ask for goes before.
	if (dataplane_link_request_bulk(desk->context->link, API_NATIVE_DELIVER, &out,
		    sizeof(out.head) + sizeof(out.message), delivered, desk) == 0)
		desk->busy++;
	sodium_memzero(&out, sizeof(out));
}

union desk_message {
	uint32_t type;
	struct desk_mail mail;
	struct desk_push_report pushes;
	struct desk_hello hello;
	struct desk_spend spend;
	struct desk_sent sent;
	struct desk_report report;
	struct desk_token_keys keys;
	struct desk_token_changed changed;
};

static void on_message(uv_poll_t *poll, int status, int events)
{
	struct services_desk *desk = poll->data;
	union desk_message message = {0};
	(void)events;
	ssize_t size = status < 0 ? 0 : recv(desk->fd, &message, sizeof(message), MSG_DONTWAIT);
	if (size < 0 && errno == EAGAIN)
		return;
	if (size == sizeof(message.hello) && message.type == DESK_HELLO &&
		message.hello.version == DESK_VERSION) {
		desk->hello = message.hello;
		desk->greeted = true;
		if (desk->hello.forwards & DESK_HELLO_PACES)
			desk->pace = (struct pace_bridge){.context = desk->context, .fd = desk->fd};
		tokens_site_link(desk->context->tokens, send_message, desk);
		instruct(desk);
	} else if (desk->greeted && size == sizeof(message.report) && message.type == DESK_REPORT) {
		desk->report = message.report;
		desk->report.trouble[DESK_TROUBLE_SIZE - 1] = '\0';
	} else if (desk->greeted && size == sizeof(message.pushes) &&
		   message.type == DESK_PUSH_REPORT) {
		desk->pushes = message.pushes;
	} else if (desk->greeted && size == sizeof(message.sent) && message.type == DESK_SENT) {
		pace_bridge_take(&desk->pace, &message.sent);
	} else if (desk->greeted && size == sizeof(message.spend) && message.type == DESK_SPEND) {
		spend(desk, &message.spend);
	} else if (desk->greeted && size == sizeof(message.keys) &&
		   message.type == DESK_TOKEN_KEYS) {
		tokens_site_take_keys(desk->context->tokens, &message.keys);
		sodium_memzero(&message, sizeof(message));
	} else if (desk->greeted && size == sizeof(message.changed) &&
		   message.type == DESK_TOKEN_CHANGED) {
		tokens_site_take_answer(desk->context->tokens, &message.changed);
	} else if (desk->greeted && size == sizeof(message.mail) && message.type == DESK_MAIL &&
		   message.mail.count <= DESK_MAIL_COUNT) {
		for (unsigned i = 0; i < message.mail.count; i++)
			tell_devices(desk, message.mail.addresses[i]);
		sodium_memzero(&message, sizeof(message));
	} else {
		drop_client(desk);
	}
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
	struct services_desk *desk = poll->data;
	struct ucred peer;
	socklen_t size = sizeof(peer);
	(void)status, (void)events;
	int fd = accept4(desk->listen, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd < 0)
		return;
	// Another program may have connected in its place.
	if (!desk->greeted && now_ms(desk) >= desk->connected_ms + PATIENCE_MS)
		drop_client(desk);
	// It tries again until the one before it has gone.
	if (desk->polls || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 ||
		(peer.uid != desk->uid && peer.uid != 0 && peer.uid != geteuid()) ||
		uv_poll_init(poll->loop, &desk->client, fd) != 0) {
		close(fd);
		return;
	}
	desk->fd = fd;
	desk->connection++;
	desk->connected_ms = now_ms(desk);
	desk->polls = true;
	desk->client.data = desk;
	uv_poll_start(&desk->client, UV_READABLE, on_message);
}

// ---- the sockets ----

static int address_of(
	const struct services_desk *desk, const char *name, struct sockaddr_un *address)
{
	*address = (struct sockaddr_un){.sun_family = AF_UNIX};
	int length = snprintf(address->sun_path, sizeof(address->sun_path), "%s/%s",
		desk->context->config->node.run, name);
	return length < (int)sizeof(address->sun_path) ? 0 : -ENAMETOOLONG;
}

// Any user may connect; on_connection then checks which one it is. A descriptor or -errno.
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
	return uv_poll_start(&desk->listener, UV_READABLE, on_connection);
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
	drop_client(self);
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
		instruct(desk);
}

static void drain(void *self, bool on)
{
	struct services_desk *desk = self;
	const bool has_changed = desk->drains != on;
	desk->drains = on;
	if (has_changed && desk->bridge.socket)
		send_mesh(desk);
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	(void)restarted;
	drain(self, hello->draining);
}

// ---- telling ----

static void counters(const void *self, struct admin_reply *reply)
{
	const struct services_desk *desk = self;
	for (unsigned i = 0; i < DESK_COUNTER_COUNT && desk->handover >= 0; i++)
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, desk->report.counters[i], "%s",
			counter_names[i]);
	if (desk->handover >= 0) {
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, desk->told, "devices_told");
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, desk->busy, "notices_dropped");
		admin_reply_counter(
			reply, ADMIN_COUNTER_SERVICE, desk->pace.charged.bytes, "paced_bytes");
		admin_reply_counter(
			reply, ADMIN_COUNTER_SERVICE, desk->pace.charged.waits, "paced_waits");
		pushes_count(&desk->pushes, reply);
	}
}

// NULL: relay-services is switched off.
static const struct desk_report *report_of(const struct services_desk *desk)
{
	return desk->context->config->services.enabled ? &desk->report : NULL;
}

static void queue(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	(void)request;
	services_tell_queue(report_of(self), reply);
	admin_reply_end(reply, 0);
}

static void tell_names(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct services_desk *desk = self;
	(void)request;
	services_tell_names(report_of(desk), desk->context->config, reply);
	admin_reply_end(reply, 0);
}

static void push(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct services_desk *desk = self;
	(void)request;
	pushes_tell(desk->context->config, &desk->pushes, reply);
	admin_reply_end(reply, 0);
}

static void store(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct services_desk *desk = self;
	(void)request;
	services_tell_store(report_of(desk), desk->context->config, reply);
	admin_reply_end(reply, 0);
}

static const struct service_verb verbs[] = {
	{.name = "queue",
		.help = "letters that are waiting, stored, fetched and refused",
		.run = queue},
	{.name = "names", .help = "how many names there are, and their changes", .run = tell_names},
	{.name = "push", .help = "pushes that wake devices, by provider and result", .run = push},
	{.name = "store", .help = "the disk space of letters and files", .run = store},
	{0},
};

static void lines(const void *self, struct admin_reply *reply)
{
	const struct services_desk *desk = self;
	const uint64_t *counted = desk->report.counters;
	char room[SERVICES_ROOM_SIZE];
	if (desk->report.version)
		admin_reply_line(reply, "letters",
			"%llu letters wait to be fetched, %s; clients that wait for a letter: %llu",
			(unsigned long long)counted[DESK_COUNT_letters],
			services_room_text(counted[DESK_COUNT_letter_bytes], room),
			(unsigned long long)counted[DESK_COUNT_waiting]);
}

static void health(const void *self, struct service_health *out)
{
	const struct services_desk *desk = self;
	const struct config *config = desk->context->config;
	if (!config->services.enabled)
		return;
	if (!config->front.enabled && config->services.listen.port == 0)
		out->others = "relay-services has no TCP port";
	else if (!desk->report.version)
		out->others = "relay-services does not answer";
	else if (desk->report.trouble[0] || desk->listen_error || !desk->context->key)
		out->others = "relay-services takes no letters";
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct services_desk *desk = self;
	const struct config *config = desk->context->config;
	pushes_warn(config, &desk->pushes, warnings);
	if (!config->services.enabled)
		return;
	if (!config->front.enabled && config->services.listen.port == 0)
		status_tell(warnings, LOG_ERR,
			"clients cannot send or fetch letters, because clients connect through "
			"relay-front: set [front] enabled = yes, then run relayctl reload");
	if (!desk->context->key)
		status_tell(warnings, LOG_ERR, "letters are not accepted: %s",
			desk->context->key_trouble);
	else if (desk->listen_error)
		status_tell(warnings, LOG_ERR,
			"letters are not accepted, because desk.sock or services.sock cannot be "
			"made in %s: %s; check that folder",
			config->node.run, strerror(desk->listen_error));
	else if (is_too_old(desk))
		status_tell(warnings, LOG_ERR,
			"letters are not accepted, because relay-services is too old for [store] "
			"rados: update the package blindrelay-services");
	else if (desk->report.trouble[0])
		status_tell(
			warnings, LOG_ERR, "letters are not accepted: %s", desk->report.trouble);
	else if (!desk->report.version && now_ms(desk) - desk->missed_ms >= PATIENCE_MS)
		status_tell(warnings, LOG_ERR,
			"letters are not accepted, because relay-services does not run: run "
			"systemctl start relay-services (package blindrelay-services)");
	if (config->node.bandwidth && desk->report.version && !desk->pace.context)
		status_warn(warnings, "relay-services is too old for [node] bandwidth: update the "
				      "package blindrelay-services");
	if (desk->report.counters[DESK_COUNT_mended])
		status_tell(warnings, LOG_WARNING,
			"files in [store] folder were damaged and have been rebuilt from the "
			"intact data: check the disk (smartctl -a), then run relayctl store check");
	if (desk->report.counters[DESK_COUNT_clock_jumped])
		status_tell(warnings, LOG_WARNING,
			"the clock differs by more than a day from the time that relay-services "
			"last saw: if the clock is wrong, correct it within ten minutes, because "
			"it decides when letters expire");
}

// relay-services has a copy of services.sock, and gets the new one when it connects again.
static uint64_t tick(void *self)
{
	struct services_desk *desk = self;
	resume_listening(desk);
	if (desk->listen >= 0 && listener_renew(desk->listen, MODE) > 0)
		uv_poll_start(&desk->listener, UV_READABLE, on_connection);
	if (desk->handover >= 0 && listener_renew(desk->handover, MODE) > 0)
		drop_client(desk);
	if (desk->bridge.socket && now_ms(desk) >= desk->keyed_ms + SEALING_KEY_MS)
		send_mesh(desk);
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
	.verbs = verbs,
	.counters = counters,
	.lines = lines,
	.warn = warn,
	.health = health,
};
