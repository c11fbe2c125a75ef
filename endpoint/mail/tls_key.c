// SPDX-License-Identifier: BSD-3-Clause
// See tls_key.h.
#include "endpoint/mail/tls_key.h"

#include "lib/crypto/blake3.h"

#include <gnutls/abstract.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>

#include <string.h>

static bool parse(const gnutls_datum_t *der, uint8_t out[static TLS_KEY_SIZE])
{
	gnutls_x509_crt_t certificate = NULL;
	size_t size = TLS_KEY_SIZE;

	if (gnutls_x509_crt_init(&certificate) != 0)
		return false;
	const bool read =
		gnutls_x509_crt_import(certificate, der, GNUTLS_X509_FMT_DER) == 0 &&
		gnutls_x509_crt_get_key_id(certificate, GNUTLS_KEYID_USE_SHA256, out, &size) == 0;
	gnutls_x509_crt_deinit(certificate);
	return read && size == TLS_KEY_SIZE;
}

bool tls_key_read(void *session, struct tls_key_cache *cache, uint8_t out[static TLS_KEY_SIZE])
{
	struct tls_key_cache now = *cache;
	unsigned count = 0;

	if (session == NULL)
		return false;
	const gnutls_datum_t *list = gnutls_certificate_get_peers(session, &count);
	if (list == NULL || count == 0)
		return false;
	blake3_hash(list->data, list->size, now.certificate_hash);
	if (memcmp(&now, cache, sizeof(now)) != 0 && !parse(list, now.key))
		return false;
	*cache = now;
	memcpy(out, now.key, TLS_KEY_SIZE);
	return true;
}
