// SPDX-License-Identifier: BSD-3-Clause
// See app_roots.h.
#include "controlplane/relayctl/app_roots.h"

#include <gnutls/x509.h>

#include <string.h>
#include <time.h>

// The common names of the roots that libwebrtc's rtc_base/ssl_roots.h has in all three of its
// versions of October 2020, May 2023 and October 2026. The last is that of the fork webrtc-sdk.
// This machine's own roots do not count, because systems drop old roots that apps still have.
static const char *const names[] = {
	"COMODO ECC Certification Authority",
	"COMODO RSA Certification Authority",
	"DigiCert Assured ID Root G2",
	"DigiCert Assured ID Root G3",
	"DigiCert Global Root G2",
	"DigiCert Global Root G3",
	"DigiCert Trusted Root G4",
	"GlobalSign", // R3, R4, R5 and R6
	"Go Daddy Root Certificate Authority - G2",
	"GTS Root R1",
	"GTS Root R2",
	"GTS Root R3",
	"GTS Root R4",
	"Starfield Root Certificate Authority - G2",
	"USERTrust ECC Certification Authority",
	"USERTrust RSA Certification Authority",
};

static bool has_built_in_issuer(gnutls_x509_crt_t link, char issuer[static APP_ROOT_NAME_SIZE])
{
	size_t size = APP_ROOT_NAME_SIZE;

	if (gnutls_x509_crt_get_issuer_dn_by_oid(
		    link, GNUTLS_OID_X520_COMMON_NAME, 0, 0, issuer, &size) != 0)
		strcpy(issuer, "no name");
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (strcmp(issuer, names[i]) == 0)
			return true;
	return false;
}

// A chain may have further certificates, such as a cross-signed root that has expired.
static bool continues(gnutls_x509_crt_t last, gnutls_x509_crt_t next)
{
	return last == nullptr ||
	       (gnutls_x509_crt_check_issuer(last, next) &&
		       gnutls_x509_crt_get_expiration_time(next) > time(nullptr));
}

bool app_roots_accept(
	const gnutls_datum_t *chain, unsigned count, char root[static APP_ROOT_NAME_SIZE])
{
	gnutls_x509_crt_t last = nullptr, next;
	bool is_accepted = false;

	root[0] = 0;
	for (unsigned i = 0; i < count && !is_accepted && gnutls_x509_crt_init(&next) == 0; i++) {
		if (gnutls_x509_crt_import(next, &chain[i], GNUTLS_X509_FMT_DER) != 0 ||
			!continues(last, next)) {
			gnutls_x509_crt_deinit(next);
			continue;
		}
		gnutls_x509_crt_deinit(last);
		last = next;
		is_accepted = has_built_in_issuer(last, root);
	}
	gnutls_x509_crt_deinit(last);
	return is_accepted;
}
