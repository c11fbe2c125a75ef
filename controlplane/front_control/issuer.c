// SPDX-License-Identifier: BSD-3-Clause
// See issuer.h. Keys are found by a keyed hash. So the time of a search tells nothing about a key,
// and hardly grows with the number of tenants.
#include "controlplane/front_control/issuer.h"

#include "controlplane/machine/ice_server.h"
#include "lib/rate/token_bucket.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

static_assert(CREDENTIAL_KEY_SIZE == CONFIG_API_KEY_SIZE, "keys are compared whole");
static_assert(CREDENTIAL_USER_SIZE > ICE_USER_MAX, "each usable name fits");

constexpr size_t KEYS_MAX = CONFIG_API_KEYS_MAX + CONFIG_TENANTS_MAX * CONFIG_TENANT_API_KEYS_MAX;
constexpr unsigned BURST_S = 10;
constexpr uint64_t URLS_MS = 10000; // a renewed certificate or the DNS may change them

struct api_key {
	uint8_t hash[crypto_generichash_BYTES]; // first, for compare_hashes
	const char *text;                       // in the configuration
	const struct config_tenant *tenant;     // nullptr: the key is the relay's own
	struct token_bucket bucket;
};

struct issuer {
	const struct config *config;
	uint8_t hash_key[crypto_generichash_KEYBYTES];
	struct api_key keys[KEYS_MAX]; // sorted by hash
	size_t count;
	json_t *urls, *uris; // for browsers, and for clients of the draft
	uint64_t urls_until_ms;
	uint64_t counters[ISSUER_COUNTER_COUNT];
};

static int compare_hashes(const void *a, const void *b)
{
	return memcmp(a, b, crypto_generichash_BYTES);
}

static void hash_text(const struct issuer *issuer, const char *text, uint8_t *hash)
{
	crypto_generichash(hash, crypto_generichash_BYTES, (const uint8_t *)text,
		CONFIG_API_KEY_SIZE, issuer->hash_key, sizeof(issuer->hash_key));
}

static void add_key(struct issuer *issuer, const char *text, const struct config_tenant *tenant)
{
	struct api_key *key = &issuer->keys[issuer->count++];
	*key = (struct api_key){.text = text, .tenant = tenant};
	hash_text(issuer, text, key->hash);
}

void issuer_reconfigure(struct issuer *issuer)
{
	const struct config *config = issuer->config;

	issuer->count = 0;
	issuer->urls_until_ms = 0;
	for (unsigned i = 0; i < config->credentials.api_key_count; i++)
		add_key(issuer, config->credentials.api_keys[i], nullptr);
	for (unsigned t = 0; t < config->turn.tenant_count; t++) {
		const struct config_tenant *tenant = &config->turn.tenants[t];
		for (unsigned i = 0; i < tenant->api_key_count; i++)
			add_key(issuer, tenant->api_keys[i], tenant);
	}
	qsort(issuer->keys, issuer->count, sizeof(*issuer->keys), compare_hashes);
}

struct issuer *issuer_create(const struct config *config)
{
	struct issuer *issuer = calloc(1, sizeof(*issuer));
	if (!issuer)
		return nullptr;
	issuer->config = config;
	crypto_generichash_keygen(issuer->hash_key);
	issuer_reconfigure(issuer);
	return issuer;
}

void issuer_free(struct issuer *issuer)
{
	if (!issuer)
		return;
	json_decref(issuer->urls);
	json_decref(issuer->uris);
	sodium_memzero(issuer->hash_key, sizeof(issuer->hash_key));
	free(issuer);
}

uint64_t issuer_counter(const struct issuer *issuer, enum issuer_counter counter)
{
	return issuer->counters[counter];
}

static struct api_key *find_key(struct issuer *issuer, const char *text)
{
	uint8_t hash[crypto_generichash_BYTES];

	hash_text(issuer, text, hash);
	struct api_key *key =
		bsearch(hash, issuer->keys, issuer->count, sizeof(*issuer->keys), compare_hashes);
	return key && sodium_memcmp(key->text, text, CONFIG_API_KEY_SIZE) == 0 ? key : nullptr;
}

// Returns nullptr if TURN is off, or if the owner's file of secrets could not be read.
static const char *secret_of(const struct config *config, const struct config_tenant *tenant)
{
	if (!config->turn.enabled)
		return nullptr;
	if (tenant)
		return tenant->secret_count > 0 ? tenant->secrets[0] : nullptr;
	return config->turn.secret_count > 0 ? config->turn.secrets[0] : nullptr;
}

// The draft's list gets no IPv6 address, because Janus 1.1 cannot parse one, and then crashes.
static void renew_urls(struct issuer *issuer, uint64_t now_ms)
{
	json_decref(issuer->urls);
	json_decref(issuer->uris);
	issuer->urls = ice_server_urls(issuer->config);
	issuer->uris = json_array();
	issuer->urls_until_ms = now_ms + URLS_MS;
	for (size_t i = 0; i < json_array_size(issuer->urls); i++) {
		json_t *url = json_array_get(issuer->urls, i);
		if (!strchr(json_string_value(url), '['))
			json_array_append(issuer->uris, url);
	}
}

// Writes the members of the draft, and beside them those of an RTCConfiguration.
static bool write_body(struct issuer *issuer, const struct ice_credential *credential,
	uint64_t now_ms, char body[static CREDENTIAL_BODY_SIZE])
{
	if (now_ms >= issuer->urls_until_ms)
		renew_urls(issuer, now_ms);
	json_t *object = json_pack("{ss ss sI sO s[o]}", "username", credential->name, "password",
		credential->password, "ttl", (json_int_t)issuer->config->credentials.lifetime,
		"uris", issuer->uris, "iceServers",
		ice_server_make(json_incref(issuer->urls), credential));
	const size_t room = CREDENTIAL_BODY_SIZE - sizeof("\n");
	const size_t length = json_dumpb(object, body, room, JSON_COMPACT);

	json_decref(object);
	if (length == 0 || length > room)
		return false;
	memcpy(body + length, "\n", sizeof("\n"));
	return true;
}

static enum issuer_counter issue(struct issuer *issuer, const struct credential_request *request,
	uint64_t now_ms, uint64_t wall_s, char body[static CREDENTIAL_BODY_SIZE])
{
	const struct config *config = issuer->config;
	const unsigned rate = config->credentials.rate;
	struct api_key *key = find_key(issuer, request->key);
	struct ice_credential credential;

	if (!key)
		return ISSUER_COUNTER_wrong_keys;
	const char *secret = secret_of(config, key->tenant);
	if (!secret)
		return ISSUER_COUNTER_unavailable;
	if (!token_bucket_take_one(&key->bucket, now_ms, 1000000 / rate, BURST_S * rate))
		return ISSUER_COUNTER_over_rate;
	if (request->user[sizeof(request->user) - 1] != 0 ||
		!ice_credential_make(
			secret, request->user, wall_s + config->credentials.lifetime, &credential))
		return ISSUER_COUNTER_bad_names;
	const bool is_written = write_body(issuer, &credential, now_ms, body);
	sodium_memzero(&credential, sizeof(credential));
	return is_written ? ISSUER_COUNTER_issued : ISSUER_COUNTER_unavailable;
}

size_t issuer_answer(struct issuer *issuer, const struct credential_request *request,
	uint64_t now_ms, uint64_t wall_s, struct credential_answer *answer)
{
	static const struct {
		uint32_t status;
		const char *text;
	} results[] = {
		[ISSUER_COUNTER_issued] = {200, nullptr},
		[ISSUER_COUNTER_wrong_keys] = {403,
			"the API key is missing or wrong; send it as key"},
		[ISSUER_COUNTER_over_rate] = {429,
			"this API key has exceeded [credentials] rate; try again later"},
		[ISSUER_COUNTER_bad_names] = {400, ICE_USER_EXPECTED},
		[ISSUER_COUNTER_unavailable] = {503,
			"TURN is off, or its secret is not usable; see relayctl status"},
	};
	const enum issuer_counter result = issue(issuer, request, now_ms, wall_s, answer->body);

	issuer->counters[result]++;
	answer->type = CREDENTIAL_ANSWER;
	answer->id = request->id;
	answer->status = results[result].status;
	if (results[result].text)
		snprintf(answer->body, sizeof(answer->body), "%s\n", results[result].text);
	return offsetof(struct credential_answer, body) + strlen(answer->body);
}
