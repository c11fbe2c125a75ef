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
	struct services_desk *desk;
	unsigned connection; // that asked
	uint32_t id;
};

static void client_closed(uv_handle_t *handle)
{
	struct services_desk *desk = handle->data;
	close(desk->fd);
	desk->fd = -1;
	desk->polls = desk->greeted = false;
}

void services_link_drop(struct services_desk *desk)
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
	push_keys_read(&desk->push_keys, push);
	if (push->enabled && (desk->hello.forwards & DESK_HELLO_PUSHES) &&
		!pushes_send_settings(desk->fd, push, &desk->push_keys, backlog)) {
		services_link_drop(desk);
		return;
	}
	fill_settings(desk, &settings);
	if (!pace_bridge_announce(&desk->pace) ||
		descriptors_send(desk->fd, &settings, sizeof(settings), &desk->handover, 1) != 0)
		services_link_drop(desk);
	sodium_memzero(&settings, sizeof(settings));
}

static void send_names(struct services_desk *desk)
{
	struct desk_names names;
	names_settings_fill(
		&names, desk->context->config, desk->context->key->secret, &desk->signer);
	if (send(desk->fd, &names, sizeof(names), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		services_link_drop(desk);
	sodium_memzero(&names, sizeof(names));
}

static bool send_message(void *context, const void *message, size_t size)
{
	const struct services_desk *desk = context;
	return send(desk->fd, message, size, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

static void send_rules(struct services_desk *desk)
{
	if (desk->hello.forwards & DESK_HELLO_RULES)
		rules_bridge_send(&desk->context->rules, desk->fd, &desk->rules);
}

static void send_site(struct services_desk *desk)
{
	const struct config *config = desk->context->config;
	struct desk_site site = {.type = DESK_SITE};
	snprintf(site.conf, sizeof(site.conf), "%s", config->store.rados.conf);
	snprintf(site.pool, sizeof(site.pool), "%s", config->store.rados.pool);
	for (unsigned i = config->address.listen_count;
		i-- > 0;) { // the first of each family stays
		const struct net_address *external = &config->address.external[i];
		const struct net_address *seen =
			external->family ? external : &config->address.listen[i];
		const enum config_role role = config_role_of(config, i);
		struct net_address *list = role == CONFIG_ROLE_OWN ? site.own : site.entrances;
		if (role != CONFIG_ROLE_HOME && !config->address.external_name[i][0])
			list[seen->family == NET_IPV6] = *seen;
	}
	if (!send_message(desk, &site,
		    desk->hello.forwards & DESK_HELLO_ENTRANCES ? sizeof(site) : DESK_SITE_SHORT))
		services_link_drop(desk);
}

bool services_link_is_too_old(const struct services_desk *desk)
{
	return desk->context->config->store.rados.pool[0] && desk->hello.version &&
	       !(desk->hello.forwards & DESK_HELLO_SITE);
}

void services_link_send_mesh(struct services_desk *desk)
{
	struct desk_mesh mesh = {.type = DESK_MESH, .drains = desk->drains};
	int fd = desk->bridge.socket ? -1 : parcel_bridge_open(&desk->bridge);
	sealed_key_make(&mesh.key, &desk->signer, desk->hello.valid_until);
	desk->keyed_ms = now_ms(desk);
	if (!desk->bridge.socket ||
		descriptors_send(desk->fd, &mesh, sizeof(mesh), &fd, fd >= 0) != 0)
		services_link_drop(desk);
	descriptors_close(&fd, 1);
	sodium_memzero(&mesh, sizeof(mesh));
}

// relay-services hangs up after DESK_OFF. If this side did, a reset could overtake the message.
void services_link_instruct(struct services_desk *desk)
{
	const uint32_t off = DESK_OFF;
	// Without the key, cookies and credit would have no secret.
	const bool serves =
		desk->handover >= 0 && desk->context->key && !services_link_is_too_old(desk);
	if (serves && desk->context->config->store.rados.pool[0])
		send_site(desk);
	if (serves && (desk->hello.forwards & DESK_KNOWS_NAMES))
		send_names(desk);
	if (serves && desk->hello.forwards && !desk->bridge.socket)
		services_link_send_mesh(desk);
	if (serves)
		send_settings(desk);
	else if (send(desk->fd, &off, sizeof(off), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		services_link_drop(desk);
}

static void spent(void *context, int result)
{
	struct spending *spending = context;
	struct services_desk *desk = spending->desk;
	const struct desk_spent_message answer = {
		.type = DESK_SPENT, .id = spending->id, .result = result};
	if (desk->connection == spending->connection && desk->fd >= 0 &&
		send(desk->fd, &answer, sizeof(answer), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		services_link_drop(desk);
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
	static_assert(offsetof(typeof(out), message) == sizeof(out.head), "in one piece");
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
		desk->rules = 0;
		desk->context->programs[SERVICE_PROGRAM_SERVICES].seen_ms = now_ms(desk);
		send_rules(desk);
		if (desk->hello.forwards & DESK_HELLO_PACES)
			desk->pace = (struct pace_bridge){.context = desk->context, .fd = desk->fd};
		tokens_site_link(desk->context->tokens, send_message, desk);
		services_link_instruct(desk);
	} else if (desk->greeted && size == sizeof(message.report) && message.type == DESK_REPORT) {
		send_rules(desk);
		desk->context->programs[SERVICE_PROGRAM_SERVICES] =
			(struct service_program){message.report.commit, now_ms(desk)};
		desk->report = message.report;
		desk->report.trouble[DESK_TROUBLE_SIZE - 1] = '\0';
	} else if (desk->greeted && size == sizeof(message.pushes) &&
		   message.type == DESK_PUSH_REPORT) {
		desk->pushes = message.pushes;
	} else if (desk->greeted && size == sizeof(message.sent) && message.type == DESK_SENT) {
		pace_bridge_forward_report(&desk->pace, &message.sent);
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
		services_link_drop(desk);
	}
}

void services_link_accept(uv_poll_t *poll, int status, int events)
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
		services_link_drop(desk);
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
