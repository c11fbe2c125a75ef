// SPDX-License-Identifier: BSD-3-Clause
// See trust.h.
#include "services/push/trust.h"

#include "lib/host/system_ca.h"

#include <sodium.h>

#include <string.h>
#include <sys/stat.h>

enum { CHAIN_MAX = 16 };

void push_trust_free(struct push_trust *trust)
{
	if (trust->list)
		gnutls_x509_trust_list_deinit(trust->list, 1);
	*trust = (struct push_trust){0};
}

static bool load(struct push_trust *trust, const char *own_file)
{
	const char *files[] = {system_ca_file(), own_file};
	int64_t stamps[2][3] = {0};
	struct stat there;
	for (unsigned i = 0; i < 2; i++)
		if (files[i] && access(files[i], R_OK) == 0 && stat(files[i], &there) == 0) {
			stamps[i][0] = (int64_t)there.st_ino;
			stamps[i][1] = there.st_ctim.tv_sec;
			stamps[i][2] = there.st_ctim.tv_nsec;
		}
	if (trust->list && memcmp(stamps, trust->stamps, sizeof(stamps)) == 0)
		return true;
	push_trust_free(trust);
	if (gnutls_x509_trust_list_init(&trust->list, 0) < 0)
		return false;
	if (!files[0])
		gnutls_x509_trust_list_add_system_trust(trust->list, 0, 0);
	for (unsigned i = 0; i < 2; i++) {
		const int rc = stamps[i][0] ? gnutls_x509_trust_list_add_trust_file(trust->list,
						      files[i], NULL, GNUTLS_X509_FMT_PEM, 0, 0)
					    : 0;
		// These errors may pass, so the next request tries again.
		if (rc != GNUTLS_E_FILE_ERROR && rc != GNUTLS_E_MEMORY_ERROR)
			memcpy(trust->stamps[i], stamps[i], sizeof(stamps[i]));
	}
	return true;
}

static bool verify_chain(const struct push_trust *trust, const gnutls_datum_t *sent, unsigned count,
	const char *host)
{
	char server[] = GNUTLS_KP_TLS_WWW_SERVER;
	gnutls_typed_vdata_st purpose = {GNUTLS_DT_KEY_PURPOSE_OID, (unsigned char *)server, 0};
	gnutls_x509_crt_t chain[CHAIN_MAX] = {0};
	unsigned status = 0;
	bool ok = count <= CHAIN_MAX;
	for (unsigned i = 0; ok && i < count; i++)
		ok = gnutls_x509_crt_init(&chain[i]) == 0 &&
		     gnutls_x509_crt_import(chain[i], &sent[i], GNUTLS_X509_FMT_DER) == 0;
	ok = ok && gnutls_x509_crt_check_hostname(chain[0], host) &&
	     gnutls_x509_trust_list_verify_crt2(trust->list, chain, count, &purpose, 1,
		     GNUTLS_PROFILE_TO_VFLAGS(GNUTLS_PROFILE_LOW), &status, NULL) == 0 &&
	     status == 0;
	for (unsigned i = 0; i < CHAIN_MAX && chain[i]; i++)
		gnutls_x509_crt_deinit(chain[i]);
	return ok;
}

static bool verify_session(
	struct push_trust *trust, const char *own_file, gnutls_session_t session, const char *host)
{
	unsigned count = 0;
	const gnutls_datum_t *sent = gnutls_certificate_get_peers(session, &count);
	struct push_proof proof = {.second = time(NULL)};
	crypto_generichash_state state;
	if (!sent || count == 0)
		return false;
	crypto_generichash_init(&state, NULL, 0, sizeof(proof.hash));
	crypto_generichash_update(&state, (const uint8_t *)host, strlen(host) + 1);
	crypto_generichash_update(&state, sent->data, sent->size);
	crypto_generichash_final(&state, proof.hash, sizeof(proof.hash));
	struct push_proof *known =
		&trust->proofs[proof.hash[0] % (sizeof(trust->proofs) / sizeof(proof))];
	if (known->second == proof.second &&
		memcmp(known->hash, proof.hash, sizeof(proof.hash)) == 0)
		return true;
	if (!load(trust, own_file) || !verify_chain(trust, sent, count, host))
		return false;
	*known = proof;
	return true;
}

// Strips the brackets of an IPv6 address, or the final dot of a name.
static const char *strip(char *host)
{
	const size_t length = strlen(host);
	if (length > 0 && (host[length - 1] == ']' || host[length - 1] == '.'))
		host[length - 1] = 0;
	return host + (host[0] == '[');
}

bool push_trust_verify(struct push_trust *trust, const char *own_file, CURL *curl)
{
	struct curl_tlssessioninfo *tls = NULL;
	char *text = NULL, *host = NULL;
	CURLU *url = curl_url();
	curl_easy_getinfo(curl, CURLINFO_TLS_SSL_PTR, &tls);
	curl_easy_getinfo(curl, CURLINFO_EFFECTIVE_URL, &text);
	const bool ok = tls && tls->backend == CURLSSLBACKEND_GNUTLS && tls->internals && url &&
			text && curl_url_set(url, CURLUPART_URL, text, 0) == CURLUE_OK &&
			curl_url_get(url, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
			verify_session(trust, own_file, tls->internals, strip(host));
	curl_free(host);
	curl_url_cleanup(url);
	return ok;
}
