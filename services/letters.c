// SPDX-License-Identifier: BSD-3-Clause
// Letters: who may leave some, who may fetch them, and what the store says to it.
#include "services/server.h"

#include "services/site_sync.h"
#include "services/store/site.h"
#include "services/wake/wake.h"
#include "lib/wire/native.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// ---- putting ----

void letters_check_put(const struct server *server, struct exchange *exchange)
{
	struct services_put put;
	if (services_put_parse(exchange->body, exchange->size, &put) != 0)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	else if (!credit_good(server, exchange, put.credit))
		server_refuse(server, exchange, 401, SERVICES_CREDIT_WANTED, 0);
}

// Returns the number of a source's share, which differs from queue to queue. All hidden senders are
// one source, because each of them can choose any middle relay.
static uint32_t share_of(const struct exchange *exchange, const uint8_t *address)
{
	struct {
		uint64_t source;
		uint8_t address[EPOCH_ADDRESS_SIZE];
	} input = {.source = exchange->hops > 1 ? UINT64_MAX : exchange->source};
	uint64_t hash;
	memcpy(input.address, address, sizeof(input.address));
	crypto_shorthash((uint8_t *)&hash, (const uint8_t *)&input, sizeof(input),
		exchange->server->share_key);
	sodium_memzero(&input, sizeof(input));
	return 1 + (uint32_t)(hash % STORE_SHARE_MAX);
}

// Returns a letter's byte of the answer. A client of release 0.3 would take a price for success.
static uint8_t result_of(const struct services_letter *sent, const struct store_letter *letter)
{
	if (letter->result != -EDQUOT)
		return letter->result == 0 ? SERVICES_STORED : SERVICES_ALREADY_THERE;
	return letter->price != 0 && sent->postage == SERVICES_PAYS_POSTAGE ? letter->price
									    : SERVICES_QUEUE_FULL;
}

// A request while the store has its letters.
struct putting {
	struct exchange *exchange;
	uint32_t kib;
	struct store_letter letters[];
};

static void put_done(void *context, int result)
{
	struct putting *putting = context;
	struct exchange *exchange = putting->exchange;
	struct server *server = exchange->server;
	struct services_put put;
	services_put_parse(exchange->body, exchange->size, &put);
	uint8_t *answer = result == 0 ? malloc(put.count) : NULL;
	for (unsigned i = 0; i < put.count; i++) {
		const struct store_letter *letter = &putting->letters[i];
		const bool is_new = result == 0 && letter->result == 0;
		// In Ceph, a write that has timed out may have stored the letter without a notice.
		if (is_new || (result == 0 && letter->result == -EEXIST &&
				      site_store_is_ceph(server->store))) {
			waiting_wake(server, letter->address);
			notices_add(server, letter->address);
			site_sync_tell(server, STORE_EVENT_LETTER, letter->address);
		}
		// After a crash, the sender repeats a stored letter that has caused no push.
		if (is_new || (result == 0 && letter->result == -EEXIST))
			wake_letter(server, &put.letters[i]);
		if (result == 0 && letter->result == -EDQUOT && letter->price != 0)
			server_count(server, SERVICES_COUNT_postage_wanted);
		if (answer)
			answer[i] = result_of(&put.letters[i], letter);
	}
	if (result != 0) {
		credit_refund(server, exchange, put.credit, putting->kib);
		// The store's folder may be gone. To the sender, that is a disk that fails.
		server_refuse_store(server, exchange, result == -ENOENT ? -EIO : result);
	} else {
		exchange_answer(exchange, answer ? 200 : 503, answer, answer ? put.count : 0);
	}
	free(putting);
}

void letters_run_put(struct server *server, struct exchange *exchange)
{
	struct services_put put;
	uint32_t kib = 0;
	services_put_parse(exchange->body, exchange->size, &put);
	for (unsigned i = 0; i < put.count; i++)
		kib += 1u << 2 * put.letters[i].size;
	if (!credit_take(server, exchange, put.credit, kib, ROOM_LETTERS))
		return;
	struct putting *putting = malloc(sizeof(*putting) + put.count * sizeof(*putting->letters));
	if (!putting) {
		server_refuse_store(server, exchange, -EAGAIN);
		return;
	}
	*putting = (struct putting){.exchange = exchange, .kib = kib};
	for (unsigned i = 0; i < put.count; i++)
		putting->letters[i] = (struct store_letter){.address = put.letters[i].address,
			.size = put.letters[i].size,
			.body = put.letters[i].bytes,
			.share = share_of(exchange, put.letters[i].address),
			.postage = services_postage_paid(&put.letters[i])};
	const int result = store_put(server->store, putting->letters, put.count, put_done, putting);
	if (result != 0)
		put_done(putting, result);
}

// ---- pulling ----

// The first error ends it: nothing is done for a request of which a part is not proven.
static unsigned judge(const struct server *server, const struct exchange *exchange,
	const struct services_pull *pull)
{
	struct services_proven proven = {0};
	services_proven_make(&proven, "POST /v1/letters/pull", server->settings.relay_key,
		exchange->body, (size_t)(pull->proofs - exchange->body));
	for (unsigned i = 0; i < pull->count; i++) {
		const struct services_queue *queue = &pull->queues[i];
		if (!epoch_address_owned_by(queue->address, queue->key))
			return NATIVE_REFUSED_KEY;
		if (!blinding_verify(pull->proofs + (size_t)i * BLINDING_SIGNATURE_SIZE,
			    proven.message, proven.size, queue->key))
			return NATIVE_REFUSED_SIGNATURE;
	}
	return 0;
}

void letters_check_pull(const struct server *server, struct exchange *exchange)
{
	struct services_pull pull;
	if (services_pull_parse(exchange->body, exchange->size, &pull) != 0) {
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
		return;
	}
	if (!credit_cookie_good(server, pull.cookie)) {
		server_refuse(server, exchange, 401, SERVICES_CREDIT_WANTED, 0);
		return;
	}
	unsigned reason = judge(server, exchange, &pull);
	if (reason)
		server_refuse(server, exchange, 403, reason, 0);
}

static void answer_pull(
	struct exchange *exchange, const struct store_found *found, unsigned count, bool more)
{
	static struct services_pulled pulled; // of the loop's thread
	size_t room = 4;
	pulled.count = (uint16_t)count;
	pulled.more = more;
	for (unsigned i = 0; i < count; i++) {
		pulled.letters[i] = (struct services_pulled_letter){
			.queue = (uint16_t)found[i].queue,
			.size = found[i].size,
			.number = found[i].number,
			.bytes = found[i].body,
		};
		room += 12u + services_letter_size[found[i].size];
	}
	uint8_t *body = malloc(room);
	exchange_answer(exchange, body ? 200 : 503, body,
		body ? services_pulled_build(body, room, &pulled) : 0);
}

// Keeps the machine that has stored these letters from sending a push for them.
static void tell_pulled(struct exchange *exchange, const struct store_found *found, unsigned count)
{
	struct services_pull pull;
	if (count == 0 || !exchange->server->wake)
		return;
	services_pull_parse(exchange->body, exchange->size, &pull);
	for (unsigned i = 0; i < count; i++)
		if (i == 0 || found[i].queue != found[i - 1].queue)
			site_sync_tell(exchange->server, STORE_EVENT_PULLED,
				pull.queues[found[i].queue].address);
}

// Names the queues that cannot be read, so that the client can pull the others. The answer is an
// error, because a client of release 0.3 takes an answer without letters for the end of all queues.
static void refuse_silent(
	struct exchange *exchange, const struct store_found *found, unsigned count)
{
	enum { SIZE = SERVICES_ERROR_SIZE + SERVICES_SILENT_SIZE, RETRY_MS = 1000 };
	uint8_t silent[SERVICES_SILENT_SIZE] = {0}, *body = malloc(SIZE);
	const struct services_error error = {
		.reason = NATIVE_REFUSED_BUSY, .detail = RETRY_MS, .silent = silent};
	for (unsigned i = 0; i < count; i++)
		silent[found[i].queue / 8] |= (uint8_t)(1u << found[i].queue % 8);
	server_count(exchange->server, SERVICES_COUNT_refused_disk);
	exchange->retry_ms = RETRY_MS;
	exchange_answer(exchange, 429, body, body ? services_error_build(body, SIZE, &error) : 0);
}

static void letters_pulled(
	void *context, int result, const struct store_found *found, unsigned count, bool more)
{
	struct exchange *exchange = context;
	if (result == 0 && count == 0 && !more && exchange->wait &&
		waiting_handle_empty_pull(exchange))
		return;
	waiting_remove(exchange);
	if (result == -EAGAIN && count > 0) {
		refuse_silent(exchange, found, count);
		return;
	}
	if (result != 0) {
		server_refuse_store(exchange->server, exchange, result);
		return;
	}
	server_count(exchange->server,
		count > 0 ? SERVICES_COUNT_pulls_found : SERVICES_COUNT_pulls_empty);
	tell_pulled(exchange, found, count);
	answer_pull(exchange, found, count, more);
}

int letters_pull(struct server *server, struct exchange *exchange)
{
	struct services_pull pull;
	struct store_queue queues[SERVICES_PULL_COUNT];
	services_pull_parse(exchange->body, exchange->size, &pull);
	for (unsigned i = 0; i < pull.count; i++)
		queues[i] = (struct store_queue){.epoch = pull.queues[i].epoch,
			.address = pull.queues[i].address,
			.seen = pull.queues[i].seen};
	return store_pull(server->store, queues, pull.count, pull.most,
		SERVICES_PULLED_MAX - 4 - 12 * STORE_PULL_MOST, letters_pulled, exchange);
}

void letters_run_pull(struct server *server, struct exchange *exchange)
{
	struct services_pull pull;
	services_pull_parse(exchange->body, exchange->size, &pull);
	if (pull.wait && !waiting_add(server, exchange, &pull)) {
		server_count(server, SERVICES_COUNT_waiting_full);
		server_refuse(server, exchange, 429, NATIVE_REFUSED_BUSY, 10000);
		return;
	}
	wake_pulled(server, &pull);
	int result = letters_pull(server, exchange);
	if (result != 0)
		letters_pulled(exchange, result, NULL, 0, false);
}
