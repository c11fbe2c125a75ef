// SPDX-License-Identifier: BSD-3-Clause
// See mail_forward.h. A request is sealed once for each relay that has been greeted, from the last
// one to the first.
#include "endpoint/mail/mail_forward.h"

#include "lib/wire/native.h"
#include "lib/wire/sealed.h"
#include "lib/wire/services_forward.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
	FORWARD_AT = SERVICES_HEAD_SIZE, // in a buffer
	SEALED_AT = FORWARD_AT + SERVICES_FORWARD_SIZE,
	REPEATS_MAX = 4, // of one request, for a new credit or a new sealing key
	DETOURS_MAX = 2, // middle relays that do not reach the target
	PIECE_FIRST = 1 << 20,
	QUICK_MS = 3000,
	SLOW_MS = 8000,
};

struct mail_forward {
	struct mail_calls calls;
	struct mail_credit *credit;
	uint8_t own_key[MAIL_KEY_SIZE];
	struct hop {
		uint8_t relay_key[MAIL_KEY_SIZE], sealing_key[HPKE_KEY_SIZE];
		struct hpke_context context;
		struct sealed_answer answer;
	} hops[SERVICES_HOPS_MAX];
	unsigned hop_count, greeted, attempts;
	uint8_t ephemeral[HPKE_KEY_SIZE]; // of the greeting

	bool is_listed;
	uint8_t middles[SERVICES_MIDDLES_MAX][MAIL_KEY_SIZE]; // not tried yet
	unsigned middle_count, detours;
	enum forward_result middle_failure; // the one that tells most

	enum { ASKED_RELAYS, ASKED_NODE, ASKED_CREDIT, ASKED_FORWARD } asked;
	bool is_fresh; // nothing was forwarded on credit since the last node body
	unsigned repeats;
	struct mail_request posted; // no method: none
	uint64_t posted_ms;
	uint32_t piece;
	uint8_t *buffers[2];
};

// ---- requests ----

static void write_head(uint8_t *buffer, const char *method, const char *path, const char *header)
{
	const char *value = strchr(header, ' ');
	services_head_build(buffer, SERVICES_HEAD_SIZE,
		&(struct services_head){method, path, value != NULL ? value + 1 : ""});
}

// Makes the buffer a POST /v1/forward of the sealed bytes in it. Returns its size.
static size_t address_to(const struct mail_forward *f, unsigned hop, uint8_t *buffer, size_t size)
{
	const struct services_forward forward = {
		.credit = hop == 0 && f->greeted > 0 ? f->credit->bytes : NULL,
		.relay = f->hops[hop].relay_key,
		// An HTTPS route may end at a machine without trunks, or with a fault.
		.hops = f->hop_count == 1 && f->attempts == 1};
	write_head(buffer, "POST", "/v1/forward", "");
	services_forward_build(buffer + FORWARD_AT, SERVICES_FORWARD_SIZE, &forward);
	return SEALED_AT + size;
}

// Seals the next greeting, or the posted request. Returns false for a useless sealing key.
static bool seal(struct mail_forward *f, struct mail_request *request)
{
	uint8_t *buffer = f->buffers[f->greeted % 2];
	size_t size = SERVICES_HEAD_SIZE + f->posted.size;
	if (f->greeted < f->hop_count) {
		randombytes_buf(f->ephemeral, sizeof(f->ephemeral));
		crypto_scalarmult_base(buffer + SEALED_AT, f->ephemeral);
		size = address_to(f, f->greeted, buffer, SEALED_GREETING_SIZE);
	} else {
		write_head(buffer, f->posted.method, f->posted.path, f->posted.header);
		memcpy(buffer + SERVICES_HEAD_SIZE, f->posted.body, f->posted.size);
	}
	for (unsigned i = f->greeted; i-- > 0;) {
		if (sealed_request_seal(&f->hops[i].context, f->hops[i].sealing_key, buffer, size,
			    f->buffers[i % 2] + SEALED_AT) != 0)
			return false;
		buffer = f->buffers[i % 2];
		size = address_to(f, i, buffer, size + SEALED_REQUEST_OVERHEAD);
	}
	*request = (struct mail_request){.method = "POST",
		.path = "/v1/forward",
		.body = buffer + FORWARD_AT,
		.size = size - FORWARD_AT};
	return true;
}

// Gets a new credit before the old one runs out, because a refusal would waste a whole chunk.
// Returns MAIL_NOTHING if the next request is paid.
static enum mail_step pay(
	struct mail_forward *f, struct mail_request *request, enum forward_result *failure)
{
	const uint32_t kib = (uint32_t)(f->posted.size / 1024) + 2;
	enum mail_trouble trouble = MAIL_NO_TROUBLE;
	if (f->credit->is_held && f->credit->left_kib >= kib) {
		f->credit->left_kib -= kib;
		f->is_fresh = false;
		return MAIL_NOTHING;
	}
	f->credit->is_held = false;
	f->asked = f->is_fresh ? ASKED_CREDIT : ASKED_NODE;
	*request = (struct mail_request){.method = "GET", .path = "/v1/node"};
	const enum mail_step step =
		f->is_fresh ? mail_credit_buy(f->credit, &f->calls, request, &trouble) : MAIL_ASK;
	*failure = trouble == MAIL_TOKEN_WANTED ? FORWARD_OWN_TOKEN : FORWARD_OWN_REFUSES;
	return step;
}

enum mail_step mail_forward_next(
	struct mail_forward *f, struct mail_request *request, enum forward_result *failure)
{
	if (f->hop_count > 1 && !f->is_listed) {
		f->asked = ASKED_RELAYS;
		*request = (struct mail_request){.method = "GET", .path = "/v1/relays"};
		return MAIL_ASK;
	}
	if (f->greeted == f->hop_count && f->posted.method == NULL)
		return MAIL_NOTHING;
	const enum mail_step step = f->greeted > 0 ? pay(f, request, failure) : MAIL_NOTHING;
	if (step != MAIL_NOTHING)
		return step;
	f->asked = ASKED_FORWARD;
	*failure = FORWARD_FORGED;
	return seal(f, request) ? MAIL_ASK : MAIL_FAILED;
}

// ---- middle relays ----

static enum forward_result draw_middle(struct mail_forward *f)
{
	if (f->middle_count == 0 || f->detours == DETOURS_MAX)
		return f->middle_failure;
	uint8_t *drawn = f->middles[randombytes_uniform(f->middle_count)];
	memcpy(f->hops[0].relay_key, drawn, MAIL_KEY_SIZE);
	memmove(drawn, f->middles[--f->middle_count], MAIL_KEY_SIZE);
	f->greeted = 0;
	return FORWARD_GOES_ON;
}

static enum forward_result take_middles(struct mail_forward *f, const uint8_t *keys, size_t size)
{
	f->is_listed = true;
	f->middle_count = f->detours = 0;
	f->middle_failure = FORWARD_NO_MIDDLE;
	if (size > sizeof(f->middles))
		size = sizeof(f->middles);
	for (size_t at = 0; at + MAIL_KEY_SIZE <= size; at += MAIL_KEY_SIZE)
		if (memcmp(keys + at, f->own_key, SERVICES_RELAY_ID_SIZE) != 0 &&
			memcmp(keys + at, f->hops[1].relay_key, SERVICES_RELAY_ID_SIZE) != 0)
			memcpy(f->middles[f->middle_count++], keys + at, MAIL_KEY_SIZE);
	return draw_middle(f);
}

// Handles the failure of a hop. Another middle relay may do better.
static enum forward_result fail(struct mail_forward *f, unsigned hop, enum forward_result failure)
{
	if (f->hop_count == 1)
		return failure;
	if (hop == 1) {
		f->detours++;
		f->middle_failure = failure;
	} else if (f->detours == 0 && failure != FORWARD_NOT_SERVED) {
		f->middle_failure = failure == FORWARD_CLOCK ? failure : FORWARD_MIDDLE_FAILS;
	}
	return f->posted.method != NULL ? f->middle_failure : draw_middle(f);
}

// ---- answers ----

static enum forward_result take_node(struct mail_forward *f, const uint8_t *body, size_t size)
{
	struct services_node node;
	if (services_node_parse(body, size, &node) != 0)
		return FORWARD_OWN_REFUSES;
	mail_credit_take_node(f->credit, &node);
	f->is_fresh = true;
	return FORWARD_GOES_ON;
}

static enum forward_result failure_of(unsigned reason)
{
	switch (reason) {
	case NATIVE_REFUSED_RELAY_UNKNOWN:
		return FORWARD_UNKNOWN;
	case NATIVE_REFUSED_BUSY:
		return FORWARD_BUSY;
	case SERVICES_NOT_SERVED:
		return FORWARD_NOT_SERVED;
	case SERVICES_OLD_RELEASE:
		return FORWARD_OLD;
	default:
		return FORWARD_SILENT;
	}
}

// Handles an error of the relay before this hop.
static enum forward_result take_error(
	struct mail_forward *f, unsigned hop, unsigned status, const uint8_t *body, size_t size)
{
	struct services_error error = {0};
	if (size < SERVICES_ERROR_SIZE || services_error_parse(body, size, &error) != 0)
		error = (struct services_error){0};
	if (status == 502 && error.reason == SERVICES_CONFLICT && f->repeats++ < REPEATS_MAX) {
		f->greeted = hop; // it has a new sealing key
		return FORWARD_GOES_ON;
	}
	if (status == 502)
		return fail(f, hop, failure_of(error.reason));
	if (hop > 0)
		return fail(f, 0, FORWARD_BUSY);
	if (status == 401 && error.node != NULL && f->repeats++ < REPEATS_MAX) {
		f->credit->is_held = false;
		return take_node(f, error.node, SERVICES_NODE_SIZE);
	}
	if (status == 429 && f->posted.method != NULL) // mail_answer reads how long to wait
		return FORWARD_ANSWERED;
	if (status == 429 || status == 503 || status == 504)
		return FORWARD_OWN_BUSY;
	if (status == 403 && f->credit->admission == NATIVE_ADMISSION_TOKEN)
		return f->credit->repeats_token ? FORWARD_OWN_BUSY : FORWARD_OWN_TOKEN;
	return status == 404 ? FORWARD_OWN_OLD : FORWARD_OWN_REFUSES;
}

static enum forward_result take_greeting(
	struct mail_forward *f, uint32_t now, const uint8_t **body, size_t *size)
{
	struct hop *hop = &f->hops[f->greeted];
	struct sealed_certificate certificate;
	struct services_node node;
	if (*size < sizeof(certificate))
		return fail(f, f->greeted, FORWARD_FORGED);
	memcpy(&certificate, *body, sizeof(certificate));
	const int result = sealed_certificate_check(&certificate, hop->relay_key, now);
	if (result != 0 || sealed_context_make(&hop->context, f->ephemeral, certificate.key) != 0 ||
		sealed_answer_open(&hop->context, *body + sizeof(certificate),
			*size - sizeof(certificate), &hop->answer) != 0 ||
		services_node_parse(hop->answer.body, hop->answer.size, &node) != 0)
		return fail(f, f->greeted, result == -ETIME ? FORWARD_CLOCK : FORWARD_FORGED);
	memcpy(hop->sealing_key, certificate.key, sizeof(hop->sealing_key));
	*body = hop->answer.body;
	*size = hop->answer.size;
	return ++f->greeted == f->hop_count && f->posted.method == NULL ? FORWARD_READY
									: FORWARD_GOES_ON;
}

static enum forward_result open_layers(
	struct mail_forward *f, uint32_t now, unsigned *status, const uint8_t **body, size_t *size)
{
	for (unsigned i = 0; i < f->hop_count; i++) {
		struct hop *hop = &f->hops[i];
		if (*status != 200)
			return take_error(f, i, *status, *body, *size);
		if (i == f->greeted)
			return take_greeting(f, now, body, size);
		if (sealed_answer_open(&hop->context, *body, *size, &hop->answer) != 0)
			return fail(f, i, FORWARD_FORGED);
		*status = hop->answer.status;
		*body = hop->answer.body;
		*size = hop->answer.size;
	}
	return FORWARD_ANSWERED;
}

// Ends the posted request, and adapts the size of the next piece to its time.
static void end_post(struct mail_forward *f, uint64_t took_ms)
{
	if (took_ms < QUICK_MS && f->posted.size >= f->piece && f->piece < SERVICES_CHUNK_MAX)
		f->piece *= 2;
	if (took_ms > SLOW_MS && f->posted.size > SERVICES_BLOCK_SIZE)
		f->piece = f->piece / 4 > SERVICES_BLOCK_SIZE ? f->piece / 4 : SERVICES_BLOCK_SIZE;
	f->posted = (struct mail_request){0};
	f->repeats = 0;
}

enum forward_result mail_forward_answer(struct mail_forward *f, uint32_t now, uint64_t now_ms,
	unsigned *status, const uint8_t **body, size_t *size)
{
	if (f->asked == ASKED_CREDIT)
		mail_credit_bought(f->credit, *status, *body, *size);
	if (*status != 200 || f->asked == ASKED_FORWARD) {
		const enum forward_result result = open_layers(f, now, status, body, size);
		if (result == FORWARD_ANSWERED)
			end_post(f, now_ms - f->posted_ms);
		return result;
	}
	if (f->asked == ASKED_RELAYS)
		return take_middles(f, *body, *size);
	if (f->asked == ASKED_NODE)
		return take_node(f, *body, *size);
	return f->credit->is_held && f->repeats++ < REPEATS_MAX ? FORWARD_GOES_ON
								: FORWARD_OWN_REFUSES;
}

// ---- beginning and end ----

void mail_forward_begin(struct mail_forward *f, const uint8_t node[static SERVICES_NODE_SIZE],
	const uint8_t own_key[static MAIL_KEY_SIZE])
{
	memcpy(f->own_key, own_key, MAIL_KEY_SIZE);
	f->greeted = 0;
	f->is_listed = false;
	f->attempts++;
	end_post(f, UINT64_MAX);
	(void)take_node(f, node, SERVICES_NODE_SIZE);
}

void mail_forward_post(struct mail_forward *f, const struct mail_request *request, uint64_t now_ms)
{
	f->posted = *request;
	f->posted_ms = now_ms;
}

bool mail_forward_is_posted(const struct mail_forward *f)
{
	return f->posted.method != NULL;
}

enum forward_result mail_forward_timeout_result(const struct mail_forward *f)
{
	if (f->asked != ASKED_FORWARD)
		return FORWARD_OWN_BUSY;
	return f->greeted + 1 < f->hop_count && f->detours == 0 ? FORWARD_MIDDLE_FAILS
								: FORWARD_SILENT;
}

uint32_t mail_forward_piece_size(const struct mail_forward *f)
{
	return f->piece;
}

struct mail_forward *mail_forward_create(const uint8_t target[static MAIL_KEY_SIZE], bool hidden,
	struct mail_credit *credit, const struct mail_calls *calls)
{
	struct mail_forward *f = calloc(1, sizeof(*f));
	if (f == NULL)
		return NULL;
	f->calls = *calls;
	f->credit = credit;
	f->hop_count = hidden ? 2 : 1;
	f->piece = PIECE_FIRST;
	memcpy(f->hops[f->hop_count - 1].relay_key, target, MAIL_KEY_SIZE);
	for (unsigned i = 0; i < 2; i++)
		f->buffers[i] = malloc(FORWARD_AT + SERVICES_FORWARD_MAX);
	if (f->buffers[0] != NULL && f->buffers[1] != NULL)
		return f;
	mail_forward_free(f);
	return NULL;
}

void mail_forward_free(struct mail_forward *f)
{
	if (f == NULL)
		return;
	free(f->buffers[0]);
	free(f->buffers[1]);
	sodium_memzero(f, sizeof(*f));
	free(f);
}
