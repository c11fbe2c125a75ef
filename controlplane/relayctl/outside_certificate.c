// SPDX-License-Identifier: BSD-3-Clause
// The check of the certificate that the relay presents. See outside.h.
#include "controlplane/relayctl/outside.h"

#include "controlplane/machine/certificates.h"
#include "controlplane/relayctl/app_roots.h"
#include "lib/net/address_text.h"

#include <string.h>
#include <time.h>

#define CHECK "certificate"

// Writes the first host name of the certificate, if it has one.
static void read_name(gnutls_x509_crt_t leaf, char name[static CERTIFICATE_NAME_SIZE])
{
	for (unsigned i = 0;; i++) {
		size_t size = CERTIFICATE_NAME_SIZE;
		const int type = gnutls_x509_crt_get_subject_alt_name(leaf, i, name, &size, NULL);
		if (type == GNUTLS_SAN_DNSNAME)
			return;
		if (type < 0)
			break;
	}
	strcpy(name, "no host name");
}

static void judge(const struct outside *test, gnutls_x509_crt_t leaf, unsigned status)
{
	const time_t end = gnutls_x509_crt_get_expiration_time(leaf);
	const char *host = test->server.host;
	char name[CERTIFICATE_NAME_SIZE], until[32] = "";
	struct tm utc;

	read_name(leaf, name);
	if (gmtime_r(&end, &utc) != NULL)
		strftime(until, sizeof(until), "%Y-%m-%d", &utc);
	if ((status & GNUTLS_CERT_SIGNER_NOT_FOUND) && gnutls_x509_crt_check_issuer(leaf, leaf))
		outside_tell(test, CHECK, "self_signed",
			"it is self-signed, so browsers refuse it: set [front] certificate");
	else if (status & GNUTLS_CERT_UNEXPECTED_OWNER)
		outside_tell(test, CHECK, "wrong_name",
			"it is for %s, not for %s: use a name of the certificate, or get one for "
			"this "
			"name",
			name, host);
	else if (status & (GNUTLS_CERT_EXPIRED | GNUTLS_CERT_NOT_ACTIVATED))
		outside_tell(test, CHECK, "expired",
			"it or its issuer %s: renew it, or correct this machine's clock",
			status & GNUTLS_CERT_EXPIRED ? "has expired" : "is not valid yet");
	else if (status != 0)
		outside_tell(test, CHECK, "untrusted",
			"this machine does not trust it: give [front] certificate the full chain, "
			"or "
			"name your own authority here with SSL_CERT_FILE");
	else
		outside_tell(test, CHECK, NULL, "it is valid for %s until %s", host, until);
}

static void check_apps(const struct outside *test, const gnutls_datum_t *chain, unsigned count)
{
	char root[APP_ROOT_NAME_SIZE];
	struct net_address address;

	// libwebrtc compares the URL's host only with the certificate's DNS names.
	if (net_address_parse(test->server.host, &address) == 0)
		outside_tell(test, OUTSIDE_CHECK_APPS, "address_not_in_apps",
			"libwebrtc accepts no certificate for an IP address, so apps with it "
			"cannot use this URL: if you serve such apps, give them a host name");
	else if (app_roots_accept(chain, count, root))
		outside_tell(test, OUTSIDE_CHECK_APPS, nullptr,
			"libwebrtc has the chain's root (%s)", root);
	else
		outside_tell(test, OUTSIDE_CHECK_APPS, "root_not_in_apps",
			"many builds of libwebrtc lack the chain's root (%s), so apps with them "
			"cannot use TLS: if you serve such apps, get a certificate from Google "
			"Trust Services or ZeroSSL",
			root);
}

void outside_check_certificate(const struct outside *test)
{
	gnutls_session_t session = test->link.session;
	gnutls_x509_trust_list_t trust = certificates_load_trust();
	unsigned count = 0, status = 0;
	const gnutls_datum_t *chain = gnutls_certificate_get_peers(session, &count);
	gnutls_x509_crt_t leaf = NULL;

	// The credentials take the list over.
	if (trust != NULL)
		gnutls_certificate_set_trust_list(test->link.credentials, trust, 0);
	if (count > 0 && gnutls_x509_crt_init(&leaf) == 0 &&
		gnutls_x509_crt_import(leaf, chain, GNUTLS_X509_FMT_DER) == 0 &&
		gnutls_certificate_verify_peers3(session, test->server.host, &status) == 0) {
		judge(test, leaf, status);
		if (status == 0)
			check_apps(test, chain, count);
	} else {
		outside_tell(test, CHECK, "untrusted",
			"it cannot be read: run \"relayctl config check\" on the relay");
	}
	gnutls_x509_crt_deinit(leaf);
}
