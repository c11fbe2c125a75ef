// SPDX-License-Identifier: BSD-3-Clause
// See tls_key.h.
#include "services/tls_key.h"

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <sodium.h>

#include <errno.h>
#include <time.h>

enum { DAY_S = 86400, VALID_S = 90 * DAY_S };

static int fill(gnutls_x509_crt_t certificate, gnutls_x509_privkey_t key, uint32_t now)
{
	static const char name[] = "relay";
	uint8_t serial[16];
	randombytes_buf(serial, sizeof(serial));
	serial[0] &= 0x7F; // a positive number
	return gnutls_x509_privkey_generate(
		       key, GNUTLS_PK_EC, GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0) ||
	       gnutls_x509_crt_set_version(certificate, 3) ||
	       gnutls_x509_crt_set_serial(certificate, serial, sizeof(serial)) ||
	       gnutls_x509_crt_set_activation_time(certificate, (time_t)now - DAY_S) ||
	       gnutls_x509_crt_set_expiration_time(
		       certificate, GNUTLS_X509_NO_WELL_DEFINED_EXPIRATION) ||
	       gnutls_x509_crt_set_dn_by_oid(
		       certificate, GNUTLS_OID_X520_COMMON_NAME, 0, name, sizeof(name) - 1) ||
	       gnutls_x509_crt_set_key(certificate, key) ||
	       gnutls_x509_crt_sign2(certificate, certificate, key, GNUTLS_DIG_SHA256, 0);
}

int tls_key_make(struct tls_key *out, uint32_t now)
{
	gnutls_x509_crt_t certificate = NULL;
	gnutls_x509_privkey_t key = NULL;
	size_t first = sizeof(out->certificate), second = sizeof(out->key);
	size_t third = sizeof(out->hash);
	*out = (struct tls_key){.valid_until = now + VALID_S};
	bool failed =
		gnutls_x509_crt_init(&certificate) || gnutls_x509_privkey_init(&key) ||
		fill(certificate, key, now) ||
		gnutls_x509_crt_export(
			certificate, GNUTLS_X509_FMT_PEM, out->certificate, &first) ||
		gnutls_x509_privkey_export(key, GNUTLS_X509_FMT_PEM, out->key, &second) ||
		gnutls_x509_crt_get_key_id(certificate, GNUTLS_KEYID_USE_SHA256, out->hash, &third);
	gnutls_x509_crt_deinit(certificate);
	gnutls_x509_privkey_deinit(key);
	return failed ? -EIO : 0;
}

bool tls_key_is_old(const struct tls_key *key, uint32_t now)
{
	return now + VALID_S / 2 > key->valid_until;
}
