// SPDX-License-Identifier: BSD-3-Clause
// See tls_store.h. GnuTLS compares server names byte by byte, and in TLS 1.2 it prefers a key type
// to the right name. So it gets only the certificates for the client's name, and chooses the key
// type among them.
#include "front/tls_store.h"

#include "front/api/messages.h"

#include <gnutls/x509.h>

#include <argz.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

// Every key exchange is ephemeral, so a stolen key opens no recorded connection. RFC 8489 6.2.3
// demands DHE-RSA beside ECDHE-RSA. X25519 comes first because it takes the library the least time.
// Only AEAD ciphers are offered, because the CBC suites of TLS 1.2 are open to padding oracles.
#define PRIORITIES                                                                                 \
	"PERFORMANCE:%SERVER_PRECEDENCE:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-MAC-ALL:+AEAD:"       \
	"-KX-ALL:+ECDHE-ECDSA:+ECDHE-RSA:+DHE-RSA:-GROUP-ALL:+GROUP-X25519:"                       \
	"+GROUP-SECP256R1:+GROUP-SECP384R1:+GROUP-SECP521R1:+GROUP-FFDHE2048"

// How a certificate matches a name, the best first.
enum match : uint8_t { MATCH_EXACT, MATCH_WILDCARD, MATCH_COMMON_NAME, MATCH_NONE };

struct pair {
	gnutls_datum_t chain, key; // PEM, in one allocation
	char *names;               // argz(3): the DNS names of subjectAltName
	size_t names_size;
	char common_name[TLS_NAME_SIZE]; // only without DNS names
};

// The credentials for all server names with the same matches. The certificates' names bound the
// number of these, whatever names clients send.
struct choice {
	struct choice *next;
	enum match matches[FRONT_CERTIFICATES_MAX];
	gnutls_certificate_credentials_t credentials;
};

struct tls_store {
	gnutls_priority_t priorities;
	bool tls13_only;
	struct pair pairs[FRONT_CERTIFICATES_MAX];
	unsigned count;
	_Atomic unsigned users; // sessions of any thread
	pthread_mutex_t lock;
	struct choice *choices; // under the lock; each is made at its first use
};

// ---- filling ----

struct tls_store *tls_store_new(bool tls13_only)
{
	const char *priorities = tls13_only ? PRIORITIES ":-VERS-TLS1.2" : PRIORITIES;
	struct tls_store *store = calloc(1, sizeof(*store));
	if (!store || gnutls_priority_init(&store->priorities, priorities, NULL) != 0) {
		free(store);
		return NULL;
	}
	store->tls13_only = tls13_only;
	store->users = 1;
	pthread_mutex_init(&store->lock, NULL);
	return store;
}

static bool load(gnutls_certificate_credentials_t credentials, const struct pair *pair)
{
	return gnutls_certificate_set_x509_key_mem2(
		       credentials, &pair->chain, &pair->key, GNUTLS_X509_FMT_PEM, NULL, 0) >= 0;
}

static int read_names(struct pair *pair, gnutls_x509_crt_t leaf)
{
	char name[TLS_NAME_SIZE];
	size_t size;
	int type = 0;
	for (unsigned i = 0; type >= 0 || type == GNUTLS_E_SHORT_MEMORY_BUFFER; i++) {
		size = sizeof(name);
		type = gnutls_x509_crt_get_subject_alt_name(leaf, i, name, &size, NULL);
		if (type == GNUTLS_SAN_DNSNAME && argz_add(&pair->names, &pair->names_size, name))
			return -ENOMEM;
	}
	size = sizeof(pair->common_name);
	if (!pair->names)
		gnutls_x509_crt_get_dn_by_oid(
			leaf, GNUTLS_OID_X520_COMMON_NAME, 0, 0, pair->common_name, &size);
	return 0;
}

// Checks that the key is the certificate's, and notes the names.
static int examine(struct pair *pair)
{
	gnutls_certificate_credentials_t trial;
	gnutls_x509_crt_t leaf = NULL;
	if (gnutls_certificate_allocate_credentials(&trial) != 0)
		return -ENOMEM;
	int result = -EKEYREJECTED;
	if (load(trial, pair) && gnutls_x509_crt_init(&leaf) == 0 &&
		gnutls_x509_crt_import(leaf, &pair->chain, GNUTLS_X509_FMT_PEM) == 0)
		result = read_names(pair, leaf);
	gnutls_x509_crt_deinit(leaf);
	gnutls_certificate_free_credentials(trial);
	return result;
}

static void clear(struct pair *pair)
{
	explicit_bzero(pair->chain.data, (size_t)pair->chain.size + pair->key.size);
	free(pair->chain.data);
	free(pair->names);
}

int tls_store_add(struct tls_store *store, const char *chain, size_t chain_length, const char *key,
	size_t key_length)
{
	uint8_t *pem =
		store->count < FRONT_CERTIFICATES_MAX ? malloc(chain_length + key_length) : NULL;
	if (!pem)
		return -ENOMEM;
	struct pair pair = {.chain = {pem, (unsigned)chain_length},
		.key = {pem + chain_length, (unsigned)key_length}};
	memcpy(pair.chain.data, chain, chain_length);
	memcpy(pair.key.data, key, key_length);
	const int result = examine(&pair);
	if (result == 0)
		store->pairs[store->count++] = pair;
	else
		clear(&pair);
	return result;
}

// ---- sharing ----

struct tls_store *tls_store_hold(struct tls_store *store)
{
	if (store)
		atomic_fetch_add(&store->users, 1);
	return store;
}

void tls_store_release(struct tls_store *store)
{
	if (!store || atomic_fetch_sub(&store->users, 1) > 1)
		return;
	while (store->choices) {
		struct choice *choice = store->choices;
		store->choices = choice->next;
		gnutls_certificate_free_credentials(choice->credentials);
		free(choice);
	}
	for (unsigned i = 0; i < store->count; i++)
		clear(&store->pairs[i]);
	gnutls_priority_deinit(store->priorities);
	pthread_mutex_destroy(&store->lock);
	free(store);
}

gnutls_priority_t tls_store_priorities(const struct tls_store *store)
{
	return store->priorities;
}

bool tls_store_allows(const struct tls_store *store, gnutls_protocol_t version)
{
	return !store->tls13_only || version == GNUTLS_TLS1_3;
}

// ---- choosing ----

// A wildcard is the whole first label, and stands for exactly one label.
static enum match match(const struct pair *pair, const char *name)
{
	const char *parent = name[0] != '.' ? strchr(name, '.') : NULL;
	enum match found = name[0] && strcasecmp(pair->common_name, name) == 0 ? MATCH_COMMON_NAME
									       : MATCH_NONE;
	for (const char *own = pair->names; own;
		own = argz_next(pair->names, pair->names_size, own)) {
		if (strcasecmp(own, name) == 0)
			return MATCH_EXACT;
		if (parent && own[0] == '*' && strcasecmp(own + 1, parent) == 0)
			found = MATCH_WILDCARD;
	}
	return found;
}

// Returns true if a certificate matches. RFC 9525 forbids the common name, but some SIP clients
// still accept it. So it counts only if no DNS name matches.
static bool match_all(const struct tls_store *store, const char *name, uint8_t *matches)
{
	uint8_t best = MATCH_NONE;
	for (unsigned i = 0; i < store->count; i++) {
		matches[i] = (uint8_t)match(&store->pairs[i], name);
		best = matches[i] < best ? matches[i] : best;
	}
	for (unsigned i = 0; i < store->count; i++)
		if (matches[i] == MATCH_COMMON_NAME && best < MATCH_COMMON_NAME)
			matches[i] = MATCH_NONE;
	return best != MATCH_NONE;
}

static struct choice *add_choice(struct tls_store *store, const uint8_t *matches)
{
	struct choice *choice = calloc(1, sizeof(*choice));
	if (!choice || gnutls_certificate_allocate_credentials(&choice->credentials) != 0) {
		free(choice);
		return NULL;
	}
	// For DHE with a client that names no group of RFC 7919.
	bool good = gnutls_certificate_set_known_dh_params(
			    choice->credentials, GNUTLS_SEC_PARAM_MEDIUM) == 0;
	for (unsigned rank = 0; rank < MATCH_NONE; rank++)
		for (unsigned i = 0; good && i < store->count; i++)
			if (matches[i] == rank)
				good = load(choice->credentials, &store->pairs[i]);
	if (!good) {
		gnutls_certificate_free_credentials(choice->credentials);
		free(choice);
		return NULL;
	}
	memcpy(choice->matches, matches, store->count);
	choice->next = store->choices;
	store->choices = choice;
	return choice;
}

gnutls_certificate_credentials_t tls_store_choose(struct tls_store *store, const char *name)
{
	const struct pair *first = &store->pairs[0];
	uint8_t matches[FRONT_CERTIFICATES_MAX] = {0};
	if (!match_all(store, name, matches)) {
		match_all(store, first->names ? first->names : first->common_name, matches);
		matches[0] = MATCH_EXACT;
	}
	pthread_mutex_lock(&store->lock);
	const struct choice *choice = store->choices;
	while (choice && memcmp(choice->matches, matches, store->count) != 0)
		choice = choice->next;
	if (!choice)
		choice = add_choice(store, matches);
	pthread_mutex_unlock(&store->lock);
	return choice ? choice->credentials : NULL;
}
