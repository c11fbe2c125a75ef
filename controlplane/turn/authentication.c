// SPDX-License-Identifier: BSD-3-Clause
// RFC 8489 9.2.4, step by step; see authentication.h.
#include "controlplane/turn/authentication.h"
#include "controlplane/turn/rest_name.h"
#include "controlplane/turn/secret_filter.h"
#include "lib/config/user_file.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

// Name and password as clients send and use them: prepared with OpaqueString (RFC
// 8489 14.3, 9.2.2).
struct authentication_user {
	struct config_user user;
	size_t name_length;
	uint8_t hash[STUN_USERHASH_LENGTH];
	struct stun_key md5, sha256; // made once; empty, so never right, where GnuTLS refuses
};

// Each entry: algorithm, length of parameters (0). RFC 8489 18.5.
const uint8_t authentication_algorithms[8] = {
	0, STUN_PASSWORD_SHA256, 0, 0, 0, STUN_PASSWORD_MD5, 0, 0};

static int compare_names(const char *a, size_t a_length, const char *b, size_t b_length)
{
	int order = memcmp(a, b, a_length < b_length ? a_length : b_length);
	return order != 0 ? order : (a_length > b_length) - (a_length < b_length);
}

static int by_name(const void *a, const void *b)
{
	const struct authentication_user *left = a, *right = b;
	return compare_names(
		left->user.name, left->name_length, right->user.name, right->name_length);
}

static int compare_hash(const void *hash, const void *element)
{
	const struct authentication_user *const *user = element;
	return memcmp(hash, (*user)->hash, STUN_USERHASH_LENGTH);
}

static int by_hash(const void *a, const void *b)
{
	const struct authentication_user *const *left = a;
	return compare_hash((*left)->hash, b);
}

// OpaqueString (RFC 8265 4.2) of a configured value. What that profile refuses, or what grows out
// of its room, stays as it was written: only a client that sends the same bytes can use it.
static void prepare(const char *text, char *out, size_t size)
{
	gnutls_datum_t prepared = {0};
	int error = gnutls_utf8_password_normalize(
		(const unsigned char *)text, (unsigned)strlen(text), &prepared, 0);
	const char *from = error == 0 && prepared.size < size ? (const char *)prepared.data : text;
	size_t length = strnlen(from, size - 1);
	memcpy(out, from, length);
	out[length] = 0;
	if (error == 0) {
		sodium_memzero(prepared.data, prepared.size);
		gnutls_free(prepared.data);
	}
}

// Of a password that is known as its MD5 key only no SHA-256 key can be made.
static void make_keys(struct authentication_user *entry, const char *realm)
{
	const char *password = entry->user.password;
	if (entry->user.hashed) {
		entry->md5.length = sizeof(entry->user.key);
		memcpy(entry->md5.bytes, entry->user.key, sizeof(entry->user.key));
		return;
	}
	stun_key_long_term(STUN_PASSWORD_MD5, entry->user.name, entry->name_length, realm, password,
		strlen(password), &entry->md5);
	stun_key_long_term(STUN_PASSWORD_SHA256, entry->user.name, entry->name_length, realm,
		password, strlen(password), &entry->sha256);
}

static int prepare_secrets(struct authentication *authentication, const struct config *config)
{
	const size_t most = (size_t)config->turn.tenant_count * CONFIG_TENANT_SECRETS_MAX;
	if (most == 0)
		return 0;
	authentication->secrets = calloc(most, sizeof(*authentication->secrets));
	authentication->secret_owners = calloc(most, sizeof(*authentication->secret_owners));
	if (authentication->secrets == NULL || authentication->secret_owners == NULL)
		return -ENOMEM;
	for (uint16_t place = 0; place < config->turn.tenant_count; place++)
		for (unsigned i = 0; i < config->turn.tenants[place].secret_count; i++) {
			secret_filter_prepare(config->turn.tenants[place].secrets[i],
				&authentication->secrets[authentication->secret_count]);
			authentication->secret_owners[authentication->secret_count++] = place;
		}
	return 0;
}

int authentication_init(struct authentication *authentication, const struct config *config)
{
	*authentication = (struct authentication){.config = config};
	nonce_keys_init(&authentication->nonces);
	authentication->only_md5 =
		!config->turn.security_features || config->turn.user_file[0] != 0;
	if (prepare_secrets(authentication, config) != 0) {
		authentication_free(authentication);
		return -ENOMEM;
	}
	if ((config->turn.auth & CONFIG_AUTH_STATIC) == 0 || config->turn.user_count == 0)
		return 0;
	authentication->users = calloc(config->turn.user_count, sizeof(*authentication->users));
	authentication->by_hash = calloc(config->turn.user_count, sizeof(void *));
	if (authentication->users == NULL || authentication->by_hash == NULL) {
		authentication_free(authentication);
		return -ENOMEM;
	}
	authentication->user_count = config->turn.user_count;
	for (unsigned i = 0; i < config->turn.user_count; i++) {
		struct authentication_user *entry = &authentication->users[i];
		authentication->by_hash[i] = entry;
		entry->user = config->turn.users[i];
		prepare(config->turn.users[i].name, entry->user.name, sizeof(entry->user.name));
		prepare(config->turn.users[i].password, entry->user.password,
			sizeof(entry->user.password));
		entry->name_length = strlen(entry->user.name);
		stun_userhash(
			entry->user.name, entry->name_length, config->turn.realm, entry->hash);
		make_keys(entry, config->turn.realm);
		authentication->only_md5 |= entry->user.hashed;
	}
	qsort(authentication->users, authentication->user_count, sizeof(*authentication->users),
		by_name);
	qsort(authentication->by_hash, authentication->user_count, sizeof(void *), by_hash);
	return 0;
}

void authentication_free(struct authentication *authentication)
{
	if (authentication->users != NULL)
		sodium_memzero(authentication->users,
			authentication->user_count * sizeof(*authentication->users));
	if (authentication->secrets != NULL)
		sodium_memzero(authentication->secrets,
			authentication->secret_count * sizeof(*authentication->secrets));
	free(authentication->users);
	free(authentication->by_hash);
	free(authentication->secrets);
	free(authentication->secret_owners);
	nonce_keys_wipe(&authentication->nonces);
	authentication->users = NULL;
	authentication->by_hash = NULL;
	authentication->secrets = NULL;
	authentication->secret_owners = NULL;
	authentication->user_count = authentication->secret_count = 0;
}

uint32_t authentication_features(const struct authentication *authentication, bool algorithms)
{
	const struct config *config = authentication->config;
	uint32_t features = algorithms ? NONCE_PASSWORD_ALGORITHMS : 0;
	if (config->turn.security_features && authentication->user_count > 0 &&
		config->turn.user_file[0] == 0 &&
		(config->turn.auth & (CONFIG_AUTH_REST | CONFIG_AUTH_TOKEN)) == 0)
		features |= NONCE_USERNAME_ANONYMITY;
	return features;
}

static const struct authentication_user *user_by_name(
	const struct authentication *authentication, const char *name, size_t length)
{
	unsigned low = 0, high = authentication->user_count;
	while (low < high) {
		unsigned middle = low + (high - low) / 2;
		const struct authentication_user *entry = &authentication->users[middle];
		int order = compare_names(name, length, entry->user.name, entry->name_length);
		if (order == 0)
			return entry;
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return NULL;
}

int authentication_dropped_users(const struct authentication *earlier,
	const struct authentication *next, struct user_table *out)
{
	const int result = user_table_init(out, earlier->user_count);
	for (unsigned i = 0; result == 0 && i < earlier->user_count; i++) {
		const struct authentication_user *entry = &earlier->users[i];
		if (entry->md5.length == USER_KEY_SIZE &&
			user_by_name(next, entry->user.name, entry->name_length) == NULL)
			user_table_add(out, entry->user.name, entry->name_length, entry->md5.bytes);
	}
	return result;
}

static const struct authentication_user *user_by_hash(const struct authentication *authentication,
	const uint8_t hash[static STUN_USERHASH_LENGTH])
{
	if (authentication->user_count == 0)
		return NULL;
	const struct authentication_user *const *found = bsearch(hash, authentication->by_hash,
		authentication->user_count, sizeof(void *), compare_hash);
	return found ? *found : NULL;
}

// The "password algorithms" checks of 9.2.4. 0, and the algorithm for the key, or -EBADMSG.
// *negotiated: the request named one.
static int choose_algorithm(const struct stun_message *m, uint32_t features,
	enum stun_password_algorithm *algorithm, bool *negotiated)
{
	struct stun_attribute list, chosen;
	bool has_list = stun_find(m, STUN_PASSWORD_ALGORITHMS, &list);
	bool has_chosen = stun_find(m, STUN_PASSWORD_ALGORITHM, &chosen);
	*algorithm = STUN_PASSWORD_MD5;
	*negotiated = false;
	if (!has_chosen && (!has_list || (features & NONCE_PASSWORD_ALGORITHMS) == 0))
		return 0;
	// An algorithm is chosen from the list that came with the nonce. A nonce without the
	// feature came without a list, so there was nothing to choose from.
	if ((features & NONCE_PASSWORD_ALGORITHMS) == 0 || !has_list || !has_chosen)
		return -EBADMSG;
	if (list.length != sizeof(authentication_algorithms) ||
		memcmp(list.value, authentication_algorithms, list.length) != 0)
		return -EBADMSG;
	if (chosen.length != 4 || chosen.value[2] != 0 || chosen.value[3] != 0)
		return -EBADMSG;
	unsigned number = (unsigned)chosen.value[0] << 8 | chosen.value[1];
	if (number != STUN_PASSWORD_SHA256 && number != STUN_PASSWORD_MD5)
		return -EBADMSG;
	*algorithm = (enum stun_password_algorithm)number;
	*negotiated = true;
	return 0;
}

// SHA-256 is checked where both are present (9.2.4).
static bool integrity_holds(const struct stun_message *m, const struct stun_key *key)
{
	if (m->integrity_sha256_offset != 0)
		return stun_verify_integrity_sha256(m, key) == 0;
	return stun_verify_integrity(m, key) == 0;
}

struct attempt {
	const struct stun_message *message;
	const char *realm;
	enum stun_password_algorithm algorithm;
	const char *name;
	size_t name_length;
};

static bool try_password(const struct attempt *attempt, const char *password, struct stun_key *key)
{
	if (stun_key_long_term(attempt->algorithm, attempt->name, attempt->name_length,
		    attempt->realm, password, strlen(password), key) != 0)
		return false;
	if (integrity_holds(attempt->message, key))
		return true;
	stun_key_wipe(key);
	return false;
}

static bool try_secrets(const char (*secrets)[CONFIG_SECRET_SIZE], unsigned count,
	const struct attempt *attempt, struct authentication_result *result)
{
	bool found = false;
	for (unsigned i = 0; i < count && !found; i++) {
		char password[29];
		stun_rest_password(secrets[i], attempt->name, attempt->name_length, password);
		found = try_password(attempt, password, &result->key);
		result->secret = i;
		sodium_memzero(password, sizeof(password));
	}
	return found;
}

struct tenant_attempt {
	const struct authentication *authentication;
	const struct attempt *attempt;
	struct authentication_result *result;
};

static bool try_tenant(const struct tenant_attempt *of, const struct config_tenant *tenant)
{
	if (tenant == NULL ||
		!try_secrets(tenant->secrets, tenant->secret_count, of->attempt, of->result))
		return false;
	of->result->tenant = tenant;
	return true;
}

static struct filter_request request_of(const struct attempt *attempt)
{
	return (struct filter_request){
		attempt->message, attempt->realm, attempt->name, attempt->name_length};
}

// The filter knows no SHA-256, which few clients use.
static bool suits_filter(const struct attempt *attempt)
{
	return attempt->algorithm == STUN_PASSWORD_MD5 &&
	       attempt->message->integrity_sha256_offset == 0;
}

static int try_group(void *context, const uint16_t *numbers, unsigned count)
{
	static_assert((int)TENANT_SEARCH_GROUP == WIDE_COUNT, "the filter takes a group at once");
	const struct tenant_attempt *of = context;
	const struct authentication *authentication = of->authentication;
	const struct config_tenant *tenants = authentication->config->turn.tenants;
	const struct filter_request request = request_of(of->attempt);
	const unsigned candidates =
		suits_filter(of->attempt)
			? secret_filter_run(&request, authentication->secrets, numbers, count)
			: ~0u;
	for (unsigned n = 0; n < count; n++)
		if (candidates >> n & 1 &&
			try_tenant(of, &tenants[authentication->secret_owners[numbers[n]]]))
			return (int)n;
	return -1;
}

static int search_tenants(struct tenant_attempt *of, const struct authentication_input *input)
{
	const struct filter_request request = request_of(of->attempt);
	const struct tenant_query query = {.try_group = try_group,
		.context = of,
		// One secret alone takes about as long as a group in the filter.
		.blocks = secret_filter_blocks(&request) *
			  (suits_filter(of->attempt) ? 1 : WIDE_COUNT),
		.prefix_tag = input->prefix_tag};
	return tenant_search_run(
		input->tenant_search, of->authentication->secret_count, &query, input->now_ms);
}

// Returns the tenant of a user "NAME@TENANT", or NULL.
static const struct config_tenant *named_tenant(
	const struct config *config, const struct rest_name *rest)
{
	const char *at = memrchr(rest->user, '@', rest->user_length);
	return at ? config_tenant_find(
			    config, at + 1, (size_t)(rest->user + rest->user_length - at - 1))
		  : NULL;
}

// Tries the likely secrets, then searches all tenants. Only a client that receives at its source
// may cause a search, so that needs a fresh nonce.
static bool try_rest(struct tenant_attempt *of, const struct authentication_input *input,
	const struct rest_name *rest, bool fresh)
{
	const struct config *config = of->authentication->config;

	if (try_tenant(of, input->allocation_tenant) ||
		try_secrets(
			config->turn.secrets, config->turn.secret_count, of->attempt, of->result))
		return true;
	if (config->turn.tenant_count == 0)
		return false;
	if (!fresh) {
		of->result->error = 438;
		return false;
	}
	if (try_tenant(of, named_tenant(config, rest)))
		return true;
	const int found = search_tenants(of, input);
	of->result->search_rationed = found == -EAGAIN;
	if (of->result->search_rationed)
		of->result->error = AUTHENTICATION_LATER;
	return found >= 0;
}

// The key of a token's user; false with result->error told otherwise.
static bool token_user_key(const struct authentication_input *input,
	struct authentication_result *result, uint8_t key[static TOKEN_KEY_SIZE])
{
	struct authentication_tokens *tokens = input->tokens;
	const struct turn_tokens *checks = &tokens->output->tokens;
	// A key that is retired goes on serving what was bought with it.
	bool retired = input->own_allocation;
	if (!checks->known(tokens->output->context, result->key_id, retired))
		return false;
	if (token_keys_find(&tokens->keys, result->key_id, result->nonce, key))
		return true;
	if (!token_keys_ration(&tokens->keys, retired, input->prefix_tag, input->now_ms)) {
		result->error = AUTHENTICATION_LATER;
		return false;
	}
	result->evaluated = true;
	const int rc =
		checks->key(tokens->output->context, result->key_id, result->nonce, retired, key);
	if (rc == -EAGAIN)
		result->error = AUTHENTICATION_LATER;
	return rc == 0;
}

static bool identify_token(const struct authentication_input *input, const struct attempt *attempt,
	struct authentication_result *result)
{
	uint8_t key[TOKEN_KEY_SIZE];
	char password[TOKEN_PASSWORD_LENGTH + 1];
	bool holds = false;
	if (token_user_key(input, result, key)) {
		result->failure = AUTHENTICATION_WRONG_PASSWORD;
		token_password(password, key);
		holds = try_password(attempt, password, &result->key);
		if (holds)
			token_keys_keep(&input->tokens->keys, result->key_id, result->nonce, key);
	}
	sodium_memzero(key, sizeof(key));
	sodium_memzero(password, sizeof(password));
	result->by_token = holds;
	return holds;
}

// Finds whose the request is and whether the integrity holds under their password. fresh: the nonce
// is good.
static bool identify(const struct authentication *authentication,
	const struct authentication_input *input, bool fresh, struct attempt *attempt,
	struct authentication_result *result)
{
	const struct config *config = authentication->config;
	const struct authentication_user *user = NULL;
	struct stun_attribute a;
	if (stun_find(input->message, STUN_USERNAME, &a)) {
		attempt->name = (const char *)a.value;
		attempt->name_length = a.length;
		user = user_by_name(authentication, attempt->name, attempt->name_length);
	} else if (stun_find(input->message, STUN_USERHASH, &a) &&
		   a.length == STUN_USERHASH_LENGTH) {
		user = user_by_hash(authentication, a.value);
	}
	if (user == NULL && attempt->name == NULL)
		return false;
	if (user != NULL) {
		result->failure = AUTHENTICATION_WRONG_PASSWORD;
		result->is_shared = true;
		attempt->name = user->user.name;
		attempt->name_length = user->name_length;
		const struct stun_key *key =
			attempt->algorithm == STUN_PASSWORD_MD5 ? &user->md5 : &user->sha256;
		if (!integrity_holds(attempt->message, key))
			return false;
		result->key = *key;
		return true;
	}
	const struct turn_output *output = input->tokens->output;
	if (output->own_user && output->own_user[0] &&
		compare_names(attempt->name, attempt->name_length, output->own_user,
			strlen(output->own_user)) == 0) {
		result->failure = AUTHENTICATION_WRONG_PASSWORD;
		result->is_probe = true;
		return try_password(attempt, output->own_password, &result->key);
	}
	if (config->turn.user_file[0] != 0 && output->find_user != NULL &&
		output->find_user(
			output->context, attempt->name, attempt->name_length, result->key.bytes)) {
		result->failure = AUTHENTICATION_WRONG_PASSWORD;
		result->key.length = USER_KEY_SIZE;
		return attempt->algorithm == STUN_PASSWORD_MD5 &&
		       integrity_holds(attempt->message, &result->key);
	}
	if ((config->turn.auth & CONFIG_AUTH_TOKEN) != 0 && input->tokens->output->tokens.key &&
		token_username_parse(
			attempt->name, attempt->name_length, &result->key_id, result->nonce) == 0) {
		if (fresh)
			return identify_token(input, attempt, result);
		result->error = 438;
		return false;
	}
	struct rest_name rest;
	if ((config->turn.auth & CONFIG_AUTH_REST) == 0 ||
		!rest_name_parse(attempt->name, attempt->name_length, input->wall_s, &rest))
		return false;
	result->failure = AUTHENTICATION_WRONG_PASSWORD;
	if (!try_rest(
		    &(struct tenant_attempt){authentication, attempt, result}, input, &rest, fresh))
		return false;
	result->rest_user = rest.user;
	result->rest_user_length = rest.user_length;
	result->is_shared = rest.user_length == attempt->name_length;
	result->expiry_s = rest.expiry;
	return true;
}

void authentication_check(const struct authentication *authentication,
	const struct authentication_input *input, struct authentication_result *result)
{
	const struct stun_message *m = input->message;
	struct stun_attribute name, realm, nonce;
	*result = (struct authentication_result){.error = 401};
	if (m->integrity_offset == 0 && m->integrity_sha256_offset == 0)
		return;
	if ((!stun_find(m, STUN_USERNAME, &name) && !stun_find(m, STUN_USERHASH, &name)) ||
		!stun_find(m, STUN_REALM, &realm) || !stun_find(m, STUN_NONCE, &nonce)) {
		result->error = 400;
		return;
	}
	struct attempt attempt = {.message = m, .realm = authentication->config->turn.realm};
	bool negotiated;
	if (choose_algorithm(m, nonce_features(nonce.value, nonce.length), &attempt.algorithm,
		    &negotiated) != 0) {
		result->error = 400;
		return;
	}
	result->failure = AUTHENTICATION_UNKNOWN_NAME;
	unsigned lifetime_s = authentication->config->turn.nonce_lifetime;
	if (lifetime_s == 0 && input->has_allocation)
		lifetime_s = NONCE_ANY_AGE;
	bool fresh = nonce_valid(&authentication->nonces, lifetime_s, nonce.value, nonce.length,
		input->client, input->server, input->now_ms);
	if (!identify(authentication, input, fresh, &attempt, result)) {
		// A reload may have withdrawn SHA-256 keys or USERHASH. Clients learn that from a
		// 438, while a 401 ends their call.
		if (result->error == 401 && input->has_allocation &&
			(nonce_features(nonce.value, nonce.length) &
				~authentication_features(
					authentication, !authentication->only_md5)))
			result->error = 438;
		return;
	}
	result->name = attempt.name;
	result->name_length = attempt.name_length;
	// 9.2.4, last paragraph: SHA-256 once an algorithm was negotiated, else as the request.
	result->integrity = negotiated || m->integrity_offset == 0 ? AUTHENTICATION_SHA256
								   : AUTHENTICATION_SHA1;
	// The probe gives its allocations back with one request, and does not wait for a 438.
	const bool keeps_nonce = input->has_allocation && result->is_probe;
	result->error = fresh || keeps_nonce ? 0 : 438;
}
