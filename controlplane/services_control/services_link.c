// SPDX-License-Identifier: BSD-3-Clause
// The connection to relay-services: sends its settings and keys, and handles its messages.
#include "controlplane/services_control/private.h"

#include "lib/host/descriptors.h"
#include "controlplane/front_control/rules_bridge.h"
#include "controlplane/identity/node_key.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/services_control/names_settings.h"
#include "controlplane/tokens/site_tokens.h"
#include "lib/wire/native.h"
#include "lib/wire/services.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { DIFFICULTY = 18 }; // of puzzles: some 100 ms of a processor

// A token that is being spent.
struct spending {
	struct services_control *control;
	unsigned connection; // that asked
	uint32_t id;
};

static void client_closed(uv_handle_t *handle)
{
	struct services_control *control = handle->data;
	close(control->fd);
	control->fd = -1;
	control->polls = control->greeted = false;
}

void services_link_drop(struct services_control *control)
{
	forward_bridge_close(&control->bridge);
	control->pace = (struct pace_bridge){0};
	if (!control->polls || uv_is_closing((uv_handle_t *)&control->client))
		return;
	control->report = (struct services_report){0};
	control->pushes = (struct control_push_report){0};
	control->missed_ms = uv_now(control->context->loop);
	uv_close((uv_handle_t *)&control->client, client_closed);
	// Last, because its callbacks may come here again.
	tokens_site_link(control->context->tokens, NULL, NULL);
}

static void fill_settings(const struct services_control *control, struct services_settings *out)
{
	const struct config *config = control->context->config;
	*out = (struct services_settings){
		.type = CONTROL_SETTINGS,
		.version = CONTROL_VERSION,
		.front_uid = control->front_uid,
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
	static_assert((int)CONFIG_STORE_FOLDER_SIZE <= (int)CONTROL_FOLDER_SIZE, "it fits");
	config_store_folder(config, out->folder);
	memcpy(out->relay_key, control->relay_key, sizeof(out->relay_key));
	memcpy(out->secret, control->secret, sizeof(out->secret));
	memcpy(out->signer, control->signer.key, sizeof(out->signer));
	services_key_sign(out->signature, control->hello.tls_key, control->hello.valid_until,
		&control->signer);
}

static void send_settings(struct services_control *control)
{
	struct services_settings settings;
	const struct config_push *push = &control->context->config->push;
	push_keys_read(&control->push_keys, push);
	if (push->enabled &&
		!pushes_send_settings(control->fd, push, &control->push_keys, control->backlog)) {
		services_link_drop(control);
		return;
	}
	fill_settings(control, &settings);
	if (!pace_bridge_announce(&control->pace) ||
		descriptors_send(control->fd, &settings, sizeof(settings), &control->handover, 1) !=
			0)
		services_link_drop(control);
	sodium_memzero(&settings, sizeof(settings));
}

static void send_store(struct services_control *control)
{
	const struct control_store store = {
		.type = CONTROL_STORE, .size_mib = control->context->config->store.size_mib};
	if (send(control->fd, &store, sizeof(store), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		services_link_drop(control);
}

static void send_names(struct services_control *control)
{
	struct control_names names;
	names_settings_fill(
		&names, control->context->config, control->context->key->secret, &control->signer);
	if (send(control->fd, &names, sizeof(names), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		services_link_drop(control);
	sodium_memzero(&names, sizeof(names));
}

static bool send_message(void *context, const void *message, size_t size)
{
	const struct services_control *control = context;
	return send(control->fd, message, size, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

static void send_rules(struct services_control *control)
{
	if (!services_link_is_too_old(control))
		rules_bridge_send(&control->context->rules, control->fd, &control->rules);
}

static void send_site(struct services_control *control)
{
	const struct config *config = control->context->config;
	struct control_site site = {.type = CONTROL_SITE};
	snprintf(site.conf, sizeof(site.conf), "%s", config->store.rados.conf);
	snprintf(site.pool, sizeof(site.pool), "%s", config->store.rados.pool);
	for (unsigned i = config->address.listen_count;
		i-- > 0;) { // the first of each family stays
		const struct net_address *external = &config->address.external[i];
		const struct net_address *seen =
			external->family ? external : &config->address.listen[i];
		const enum config_role role = config_role_of(config, i);
		struct net_address *list = role == CONFIG_ROLE_OWN ? site.own : site.entrances;
		if (role != CONFIG_ROLE_HOME && role != CONFIG_ROLE_UNLISTED &&
			!config->address.external_name[i][0])
			list[seen->family == NET_IPV6] = *seen;
	}
	if (!send_message(control, &site, sizeof(site)))
		services_link_drop(control);
}

bool services_link_is_too_old(const struct services_control *control)
{
	return control->hello.version &&
	       (control->hello.features & CONTROL_FEATURES) != CONTROL_FEATURES;
}

void services_link_send_mesh(struct services_control *control)
{
	struct control_mesh mesh = {.type = CONTROL_MESH, .drains = control->drains};
	int fd = control->bridge.socket ? -1 : forward_bridge_open(&control->bridge);
	sealed_key_make(&mesh.key, &control->signer, control->hello.valid_until);
	control->keyed_ms = uv_now(control->context->loop);
	if (!control->bridge.socket ||
		descriptors_send(control->fd, &mesh, sizeof(mesh), &fd, fd >= 0) != 0)
		services_link_drop(control);
	descriptors_close(&fd, 1);
	sodium_memzero(&mesh, sizeof(mesh));
}

// relay-services hangs up after CONTROL_OFF. If this side did, a reset could overtake the message.
void services_link_instruct(struct services_control *control)
{
	const uint32_t off = CONTROL_OFF;
	// Without the key, cookies and credit would have no secret.
	const bool serves = control->handover >= 0 && control->context->key &&
			    !services_link_is_too_old(control);
	if (serves && control->context->config->store.rados.pool[0])
		send_site(control);
	if (serves)
		send_names(control);
	if (serves && control->context->config->store.size_mib != 0)
		send_store(control);
	if (serves && !control->bridge.socket)
		services_link_send_mesh(control);
	if (serves)
		send_settings(control);
	else if (send(control->fd, &off, sizeof(off), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		services_link_drop(control);
}

static void spent(void *context, int result)
{
	struct spending *spending = context;
	struct services_control *control = spending->control;
	const struct control_spent_message answer = {
		.type = CONTROL_SPENT, .id = spending->id, .result = result};
	if (control->connection == spending->connection && control->fd >= 0 &&
		send(control->fd, &answer, sizeof(answer), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		services_link_drop(control);
	free(spending);
}

static void spend(struct services_control *control, const struct control_spend *message)
{
	uint8_t body[CONTROL_COVERED_SIZE + 32];
	struct services_purchase purchase;
	struct spending *spending = malloc(sizeof(*spending));
	int result = control->context->tokens ? -EBADMSG : -EAGAIN;
	if (!spending)
		return; // relay-services repeats it with its next request
	*spending = (struct spending){control, control->connection, message->id};
	memcpy(body, message->covered, CONTROL_COVERED_SIZE);
	memcpy(body + CONTROL_COVERED_SIZE, message->mac, 32);
	if (control->context->tokens &&
		services_purchase_parse(body, sizeof(body), &purchase) == 0) {
		const struct native_token token = {
			.key_id = purchase.key_id, .nonce = purchase.nonce, .mac = purchase.mac};
		result = tokens_redeem(control->context->tokens, &token, body, CONTROL_COVERED_SIZE,
			spent, spending);
	}
	if (result != 0)
		spent(spending, result);
}

static void delivered(void *context, const struct dataplane_answer *answer)
{
	struct services_control *control = context;
	struct api_native_delivered to;
	if (answer->result != 0 || answer->size != sizeof(to))
		return; // -ENOENT: none is online
	memcpy(&to, answer->payload, sizeof(to));
	control->told += to.devices;
}

// It says nothing about the letter, nor who has sent it.
static void tell_devices(struct services_control *control, const uint8_t address[static 32])
{
	struct {
		struct api_native_deliver head;
		uint8_t message[NATIVE_HEADER_SIZE + NATIVE_ADDRESS_SIZE];
	} out = {.head = {.length = sizeof(out.message)}};
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	const struct native_mail mail = {.transaction = transaction, .address = address};
	static_assert(offsetof(typeof(out), message) == sizeof(out.head), "in one piece");
	randombytes_buf(transaction, sizeof(transaction));
	memcpy(out.head.address, address, sizeof(out.head.address));
	native_mail_build(out.message, sizeof(out.message), &mail);
	// What clients ask for goes before.
	if (dataplane_link_request_bulk(control->context->link, API_NATIVE_DELIVER, &out,
		    sizeof(out.head) + sizeof(out.message), delivered, control) == 0)
		control->busy++;
	sodium_memzero(&out, sizeof(out));
}

union control_message {
	uint32_t type;
	struct control_mail mail;
	struct control_push_report pushes;
	struct control_hello hello;
	struct control_spend spend;
	struct control_sent sent;
	struct services_report report;
	struct control_token_keys keys;
	struct control_token_changed changed;
};

static void on_message(uv_poll_t *poll, int status, int events)
{
	struct services_control *control = poll->data;
	union control_message message = {0};
	(void)events;
	ssize_t size = status < 0 ? 0 : recv(control->fd, &message, sizeof(message), MSG_DONTWAIT);
	if (size < 0 && errno == EAGAIN)
		return;
	if (size == sizeof(message.hello) && message.type == CONTROL_HELLO &&
		message.hello.version == CONTROL_VERSION) {
		control->hello = message.hello;
		control->greeted = true;
		control->rules = 0;
		control->context->programs[SERVICE_PROGRAM_SERVICES].seen_ms =
			uv_now(control->context->loop);
		send_rules(control);
		control->pace =
			(struct pace_bridge){.context = control->context, .fd = control->fd};
		tokens_site_link(control->context->tokens, send_message, control);
		services_link_instruct(control);
	} else if (control->greeted && size == sizeof(message.report) &&
		   message.type == CONTROL_REPORT) {
		send_rules(control);
		control->context->programs[SERVICE_PROGRAM_SERVICES] = (struct service_program){
			message.report.commit, uv_now(control->context->loop)};
		control->report = message.report;
		control->report.trouble[CONTROL_TROUBLE_SIZE - 1] = '\0';
	} else if (control->greeted && size == sizeof(message.pushes) &&
		   message.type == CONTROL_PUSH_REPORT) {
		control->pushes = message.pushes;
	} else if (control->greeted && size == sizeof(message.sent) &&
		   message.type == CONTROL_SENT) {
		pace_bridge_forward_report(&control->pace, &message.sent);
	} else if (control->greeted && size == sizeof(message.spend) &&
		   message.type == CONTROL_SPEND) {
		spend(control, &message.spend);
	} else if (control->greeted && size == sizeof(message.keys) &&
		   message.type == CONTROL_TOKEN_KEYS) {
		tokens_site_take_keys(control->context->tokens, &message.keys);
		sodium_memzero(&message, sizeof(message));
	} else if (control->greeted && size == sizeof(message.changed) &&
		   message.type == CONTROL_TOKEN_CHANGED) {
		tokens_site_take_answer(control->context->tokens, &message.changed);
	} else if (control->greeted && size == sizeof(message.mail) &&
		   message.type == CONTROL_MAIL && message.mail.count <= CONTROL_MAIL_COUNT) {
		for (unsigned i = 0; i < message.mail.count; i++)
			tell_devices(control, message.mail.addresses[i]);
		sodium_memzero(&message, sizeof(message));
	} else {
		services_link_drop(control);
	}
}

void services_link_accept(uv_poll_t *poll, int status, int events)
{
	struct services_control *control = poll->data;
	struct ucred peer;
	socklen_t size = sizeof(peer);
	(void)status, (void)events;
	int fd = accept4(control->listen, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd < 0)
		return;
	// Another program may have connected in its place.
	if (!control->greeted &&
		uv_now(control->context->loop) >= control->connected_ms + PATIENCE_MS)
		services_link_drop(control);
	// It tries again until the one before it has gone.
	if (control->polls || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 ||
		(peer.uid != control->uid && peer.uid != 0 && peer.uid != geteuid()) ||
		uv_poll_init(poll->loop, &control->client, fd) != 0) {
		close(fd);
		return;
	}
	control->fd = fd;
	control->connection++;
	control->connected_ms = uv_now(control->context->loop);
	control->polls = true;
	control->client.data = control;
	uv_poll_start(&control->client, UV_READABLE, on_message);
}
