// SPDX-License-Identifier: BSD-3-Clause
// See lan.h.
#include "endpoint/lan/lan.h"

#include "endpoint/core/transport.h"

#include <sodium.h>

#include <string.h>

enum {
	HALF_NONCE = LAN_NONCE_SIZE / 2,
	// The charge for one datagram, and for each contact that it is compared with.
	DATAGRAM_US = 1000,
	CONTACT_US = 5,
	WORK_DEPTH_US = 3000000,
};

bool lan_path_is_local(const struct lan_path *path)
{
	return transport_same_host(&path->local, &path->remote);
}

void lan_begin(struct lan *lan)
{
	randombytes_buf(lan->secret, sizeof(lan->secret));
}

// Computes the second half of a SEEK's nonce, so that no nonce has to be stored.
static void mark_of(const struct lan *lan, const uint8_t *nonce, uint8_t *out)
{
	uint8_t hash[crypto_shorthash_BYTES];

	crypto_shorthash(hash, nonce, HALF_NONCE, lan->secret);
	memcpy(out, hash, HALF_NONCE);
}

// ---- out ----

static void seek_page(const struct lan *lan, const struct lan_path *path, size_t first)
{
	uint8_t nonce[LAN_NONCE_SIZE], all[LAN_SEEK_TAGS * LAN_TAG_SIZE], digest[LAN_DIGEST_SIZE];
	uint8_t tags[LAN_ROLES][LAN_TAG_SIZE], bytes[LAN_DATAGRAM_MAX];
	const struct lan_message message = {
		.type = LAN_SEEK, .nonce = nonce, .tags = all, .tag_count = LAN_SEEK_TAGS};
	const size_t turn = randombytes_uniform(LAN_SEEK_TAGS); // hides a contact's rank from it

	randombytes_buf(all, sizeof(all));
	randombytes_buf(nonce, HALF_NONCE);
	mark_of(lan, nonce, nonce + HALF_NONCE);
	lan_digest(&message, &path->local, &path->remote, digest);
	for (size_t i = first; i < first + LAN_SEEK_TAGS && i < lan->contact_count; i++) {
		lan_tags(lan->contacts[i].pair_key, lan->identity_key, digest, tags);
		memcpy(all + (i + turn) % LAN_SEEK_TAGS * LAN_TAG_SIZE, tags[0], LAN_TAG_SIZE);
	}
	lan->output.send(lan->output.context, path, bytes, lan_build(&message, bytes));
}

void lan_seek(const struct lan *lan, const struct endpoint_transport *local)
{
	for (size_t first = 0; first < lan->contact_count; first += LAN_SEEK_TAGS)
		seek_page(lan, &(struct lan_path){.local = *local}, first);
}

// Builds a message with a fresh nonce and one tag. Returns its size.
static size_t build_tagged(const struct lan *lan, const uint8_t *pair_key,
	const struct lan_path *path, struct lan_message message,
	uint8_t out[static LAN_DATAGRAM_MAX])
{
	uint8_t nonce[LAN_NONCE_SIZE], digest[LAN_DIGEST_SIZE], tags[LAN_ROLES][LAN_TAG_SIZE];

	randombytes_buf(nonce, sizeof(nonce));
	message.nonce = nonce;
	lan_digest(&message, &path->local, &path->remote, digest);
	lan_tags(pair_key, lan->identity_key, digest, tags);
	message.tags = tags[lan->role];
	message.tag_count = 1;
	return lan_build(&message, out);
}

void lan_setup(const struct lan *lan, const uint8_t *identity_key, const struct lan_path *path,
	uint16_t phone_port, const uint8_t *part, size_t size)
{
	const struct lan_message message = {
		.type = LAN_SETUP, .port = phone_port, .body = part, .body_size = size};
	uint8_t bytes[LAN_DATAGRAM_MAX];

	for (size_t i = 0; i < lan->contact_count; i++)
		if (memcmp(lan->contacts[i].identity_key, identity_key, ENDPOINT_KEY_SIZE) == 0)
			lan->output.send(lan->output.context, path, bytes,
				build_tagged(lan, lan->contacts[i].pair_key, path, message, bytes));
}

uint64_t lan_tick(struct lan *lan, uint64_t now_ms)
{
	uint64_t next = ENDPOINT_NEVER;

	for (size_t i = lan->answer_count; i-- > 0;) {
		struct lan_answer *answer = &lan->answers[i];
		if (answer->due_ms > now_ms) {
			next = answer->due_ms < next ? answer->due_ms : next;
			continue;
		}
		lan->output.send(
			lan->output.context, &answer->path, answer->bytes, sizeof(answer->bytes));
		*answer = lan->answers[--lan->answer_count];
	}
	return next;
}

// ---- in ----

// Compares whole words, which takes constant time.
static bool has_tag(const struct lan_message *message, const uint8_t *tag)
{
	uint64_t wanted, other;
	bool found = false;

	memcpy(&wanted, tag, sizeof(wanted));
	for (size_t i = 0; i < message->tag_count; i++) {
		memcpy(&other, message->tags + i * LAN_TAG_SIZE, sizeof(other));
		found |= other == wanted;
	}
	return found;
}

// Returns the contact that has sent the message, or NULL. Always tries all of them.
static const struct lan_contact *recognise(const struct lan *lan, const struct lan_path *path,
	const struct lan_message *message, enum lan_role *role)
{
	uint8_t digest[LAN_DIGEST_SIZE], tags[LAN_ROLES][LAN_TAG_SIZE];
	const struct lan_contact *found = NULL;

	lan_digest(message, &path->remote, &path->local, digest);
	for (size_t i = 0; i < lan->contact_count; i++) {
		lan_tags(lan->contacts[i].pair_key, lan->contacts[i].identity_key, digest, tags);
		for (enum lan_role one = 0; one < LAN_ROLES; one++)
			if (has_tag(message, tags[one])) {
				found = &lan->contacts[i];
				*role = one;
			}
	}
	return found;
}

static void queue_answer(struct lan *lan, const struct lan_contact *contact,
	const struct lan_path *path, const uint8_t *nonce, uint64_t now_ms)
{
	const struct lan_message message = {
		.type = LAN_HERE, .body = nonce, .body_size = LAN_NONCE_SIZE};
	uint8_t random_key[ENDPOINT_KEY_SIZE], bytes[LAN_DATAGRAM_MAX];

	if (lan->answer_count == LAN_ANSWERS_MAX)
		return;
	struct lan_answer *answer = &lan->answers[lan->answer_count++];
	randombytes_buf(random_key, sizeof(random_key));
	(void)build_tagged(
		lan, contact != NULL ? contact->pair_key : random_key, path, message, bytes);
	memcpy(answer->bytes, bytes, sizeof(answer->bytes));
	answer->path = *path;
	answer->due_ms = now_ms + LAN_ANSWER_LEAST_MS +
			 randombytes_uniform(LAN_ANSWER_MOST_MS - LAN_ANSWER_LEAST_MS);
}

static bool is_expected(const struct lan *lan, const struct lan_message *message, bool multicast)
{
	uint8_t mark[HALF_NONCE];

	// A SEEK to our own address may come from the Internet.
	if (message->type == LAN_SEEK)
		return multicast && lan->listens;
	if (message->type == LAN_SETUP)
		return !multicast;
	mark_of(lan, message->body, mark);
	return sodium_memcmp(mark, message->body + HALF_NONCE, sizeof(mark)) == 0;
}

// A host without a firewall gets each HERE twice; see lan_sockets.h.
static bool is_duplicate(
	struct lan *lan, const struct lan_path *path, const struct lan_message *message)
{
	uint8_t digest[LAN_DIGEST_SIZE];
	uint64_t id;

	if (message->type != LAN_HERE)
		return false;
	lan_digest(message, &path->remote, &path->local, digest);
	memcpy(&id, digest, sizeof(id));
	const bool known = lan->heard[id % LAN_ANSWERS_MAX] == id;
	lan->heard[id % LAN_ANSWERS_MAX] = id;
	return known;
}

static bool is_affordable(struct lan *lan, const struct endpoint_transport *host, uint64_t now_ms)
{
	uint8_t hash[crypto_shorthash_BYTES];

	crypto_shorthash(hash, host->address, host->family == 4 ? 4 : 16, lan->secret);
	return token_bucket_take_one(
		       &lan->hosts[hash[0]], now_ms, 1000000 / LAN_HOST_RATE, LAN_HOST_BURST) &&
	       token_bucket_take(&lan->work, now_ms * 1000,
		       DATAGRAM_US + CONTACT_US * lan->contact_count, WORK_DEPTH_US);
}

void lan_receive(struct lan *lan, const struct lan_path *path, bool multicast, const uint8_t *data,
	size_t size, uint64_t now_ms)
{
	const struct lan_output *out = &lan->output;
	enum lan_role role = LAN_ROLES;
	struct lan_message message;

	if (!lan_parse(data, size, &message) || !is_expected(lan, &message, multicast) ||
		is_duplicate(lan, path, &message) || !is_affordable(lan, &path->remote, now_ms) ||
		(lan->listens && !out->refresh(out->context)))
		return;
	const struct lan_contact *contact = recognise(lan, path, &message, &role);
	if (message.type == LAN_SEEK)
		queue_answer(lan, contact, path, message.nonce, now_ms);
	else if (message.type == LAN_HERE)
		out->found(out->context, contact, role, path);
	else if (contact != NULL && role == lan->role)
		out->setup(out->context, contact, path, &message);
}
