// SPDX-License-Identifier: BSD-3-Clause
// The records of waking, for each month:
//
//     hourly address -> id of the registration (the hash of its secret)
//     id             -> size of the token 2, token, zeros; or one plain byte: the token is gone
//     hash of the id -> size of a failed push's reason 1, reason, zeros
//
// Each value is sealed with its id as the key, and the store keeps only marks of ids. So the disk
// and all keys of the relay open no token without one of its addresses.
#include "services/wake/private.h"

#include "lib/crypto/blake3.h"
#include "lib/crypto/derive.h"

enum {
	HEAD = 2,
	PADDING = 512,
	NONCE = crypto_secretbox_NONCEBYTES,
	SEAL = NONCE + crypto_secretbox_MACBYTES,
};

// Writes size + SEAL bytes, and makes them the value of the change. The nonce is a keyed hash of
// month and content, so the store can see that a record is unchanged.
static void seal(struct store_change *change, uint8_t *out, const uint8_t *plain, size_t size)
{
	DERIVE(out, NONCE, "Blindrelay 2027-01 wake nonce",
		{change->key.id, sizeof(change->key.id)},
		{&change->key.month, sizeof(change->key.month)}, {plain, size});
	crypto_secretbox_easy(out + NONCE, plain, size, out, change->key.id);
	change->expected = STORE_ANY_VERSION;
	change->data = out;
	change->size = size + SEAL;
}

static bool unseal(
	const struct store_key *key, const struct store_record *record, uint8_t *out, size_t room)
{
	return record->size > SEAL && record->size <= room + SEAL &&
	       crypto_secretbox_open_easy(
		       out, record->data + NONCE, record->size - NONCE, record->data, key->id) == 0;
}

static uint32_t month_now(const struct server *server)
{
	return services_month(server_epoch(server));
}

static struct store_key token_key(uint32_t month, const uint8_t *secret)
{
	struct store_key key = {.kind = STORE_WAKE_TOKEN, .month = month};
	blake3_hash(secret, SERVICES_KEY_SIZE, key.id);
	return key;
}

static struct store_key reason_key(struct store_key token)
{
	struct store_key key = token;
	DERIVE(key.id, sizeof(key.id), "Blindrelay 2027-01 wake reason",
		{token.id, sizeof(token.id)});
	return key;
}

// ---- reading ----

static void get(struct wake_search *search, store_got got)
{
	const int result = store_get(search->server->store, &search->key, got, search);
	if (result != 0)
		search->found(search->context, result, NULL);
}

static int read_token(
	const struct store_key *key, const struct store_record *record, struct services_token *out)
{
	uint8_t plain[HEAD + SERVICES_TOKEN_MAX] = {0};
	if (!unseal(key, record, plain, sizeof(plain)))
		return record->size == 1 ? -EKEYREVOKED : -EBADMSG;
	const size_t size = (size_t)plain[0] << 8 | plain[1];
	const int result = size <= SERVICES_TOKEN_MAX
				   ? services_token_parse(plain + HEAD, size, out)
				   : -EBADMSG;
	sodium_memzero(plain, sizeof(plain));
	return result;
}

static void got_token(void *context, int result, const struct store_record *record)
{
	struct wake_search *search = context;
	struct services_token token;
	search->version = record->version;
	if (result == 0)
		result = read_token(&search->key, record, &token);
	search->found(search->context, result == -EBADMSG ? -ENOENT : result,
		result == 0 ? &token : NULL);
	sodium_memzero(&token, sizeof(token));
}

static void got_address(void *context, int result, const struct store_record *record)
{
	struct wake_search *search = context;
	uint8_t id[sizeof(search->key.id)] = {0};
	if (!unseal(&search->key, record, id, sizeof(id))) {
		search->found(search->context, result == 0 || result == -EBADMSG ? -ENOENT : result,
			NULL);
		return;
	}
	search->key.kind = STORE_WAKE_TOKEN;
	memcpy(search->key.id, id, sizeof(id));
	get(search, got_token);
}

void directory_find_address(struct wake_search *search, const uint8_t *address)
{
	directory_find_in_month(search, address, month_now(search->server));
}

void directory_find_in_month(struct wake_search *search, const uint8_t *address, uint32_t month)
{
	search->key = (struct store_key){.kind = STORE_WAKE_ADDRESS, .month = month};
	memcpy(search->key.id, address, EPOCH_ADDRESS_SIZE);
	get(search, got_address);
}

void directory_find_secret(struct wake_search *search, const uint8_t *secret)
{
	search->key = token_key(month_now(search->server), secret);
	get(search, got_token);
}

// ---- writing ----

// Ignores a failed write, because the next failed push repeats it.
static void ignore(void *context, int result)
{
	(void)context, (void)result;
}

void directory_revoke(const struct wake_search *search)
{
	static const uint8_t gone[1] = {0};
	struct store_change changes[2] = {{.key = search->key,
		.expected = search->version,
		.data = gone,
		.size = sizeof(gone)}};
	changes[1] = changes[0];
	changes[1].key.month++;
	changes[1].expected = STORE_ANY_VERSION;
	(void)store_swap(search->server->store, changes, 2, ignore, NULL);
}

int directory_put(
	struct server *server, const struct services_wake_put *put, store_done done, void *context)
{
	struct store_change changes[1 + SERVICES_WAKE_COUNT] = {0};
	uint8_t record[HEAD + SERVICES_TOKEN_MAX] = {0};
	uint8_t sealed[SEAL + sizeof(record)], ids[SERVICES_WAKE_COUNT][SEAL + SERVICES_KEY_SIZE];
	const size_t size = services_token_build(record + HEAD, SERVICES_TOKEN_MAX, &put->token);
	static_assert(
		SERVICES_TOKEN_MAX % PADDING == 0 && sizeof(sealed) <= STORE_RECORD_MAX, "it fits");
	record[0] = (uint8_t)(size >> 8);
	record[1] = (uint8_t)size;
	changes[0].key = token_key(put->month, put->secret);
	seal(&changes[0], sealed, record, HEAD + (size + PADDING - 1) / PADDING * PADDING);
	for (size_t i = 0; i < put->count; i++) {
		struct store_change *change = &changes[1 + i];
		change->key = (struct store_key){.kind = STORE_WAKE_ADDRESS, .month = put->month};
		memcpy(change->key.id, put->owned + i * SERVICES_OWNED_SIZE, EPOCH_ADDRESS_SIZE);
		seal(change, ids[i], changes[0].key.id, SERVICES_KEY_SIZE);
	}
	const int result = store_swap(server->store, changes, 1u + put->count, done, context);
	sodium_memzero(record, sizeof(record));
	sodium_memzero(changes, sizeof(changes));
	return result;
}

int directory_remove(struct server *server, const uint8_t *secret, store_done done, void *context)
{
	const uint32_t month = month_now(server);
	const struct store_change changes[] = {
		{.key = token_key(month, secret), .expected = STORE_ANY_VERSION},
		{.key = token_key(month + 1, secret), .expected = STORE_ANY_VERSION},
		{.key = reason_key(token_key(month, secret)), .expected = STORE_ANY_VERSION},
	};
	return store_swap(server->store, changes, 3, done, context);
}

// ---- reasons ----

void directory_put_reason(
	const struct wake_search *search, const struct services_wake_reason *reason)
{
	struct store_change change = {
		.key = reason_key(search->key), .expected = STORE_ANY_VERSION};
	uint8_t plain[1 + SERVICES_REASON_MAX] = {0}, sealed[SEAL + sizeof(plain)];
	if (reason) {
		plain[0] =
			(uint8_t)services_wake_reason_build(plain + 1, SERVICES_REASON_MAX, reason);
		seal(&change, sealed, plain, sizeof(plain));
	}
	(void)store_swap(search->server->store, &change, 1, ignore, NULL);
}

static void got_reason(void *context, int result, const struct store_record *record)
{
	struct wake_search *search = context;
	const struct store_change deletion = {.key = search->key, .expected = record->version};
	uint8_t plain[1 + SERVICES_REASON_MAX] = {0};
	struct services_wake_reason reason;
	if (unseal(&search->key, record, plain, sizeof(plain)) && plain[0] <= SERVICES_REASON_MAX &&
		services_wake_reason_parse(plain + 1, plain[0], &reason) == 0) {
		search->reason = reason;
		(void)store_swap(search->server->store, &deletion, 1, ignore, NULL);
	}
	search->found(search->context, result, NULL);
}

void directory_take_reason(struct wake_search *search, const uint8_t *secret)
{
	search->key = reason_key(token_key(month_now(search->server), secret));
	get(search, got_reason);
}
