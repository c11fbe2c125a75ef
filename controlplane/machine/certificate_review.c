// SPDX-License-Identifier: BSD-3-Clause
// Judges a certificate as TLS clients do, and words the warnings. See certificates.h.
#include "controlplane/machine/certificates.h"

#include "controlplane/admin/warnings.h"
#include "lib/host/system_ca.h"

#include <arpa/inet.h>
#include <gnutls/x509.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define OID_TLS_FEATURE "1.3.6.1.5.5.7.1.24" // RFC 7633

enum {
	DAY_S = 86400,
	// The warning comes in the last sixth of the lifetime, because ACME clients renew at the
	// start of the last third or earlier. alerts.yml has the same numbers.
	NOTICE_PART = 6,
	NOTICE_MAX_S = 14 * DAY_S,
	LIFETIME_MAX_S = 825 * DAY_S,
	RSA_BITS_MIN = 2048,
	TIME_SIZE = 32,
	NAME_SIZE = CERTIFICATE_NAME_SIZE,
};

enum fault {
	FAULT_SELF_SIGNED,
	FAULT_ALONE,
	FAULT_UNTRUSTED,
	FAULT_NO_NAME,
	FAULT_KEY,
	FAULT_HASH,
	FAULT_PURPOSE,
	FAULT_AUTHORITY,
	FAULT_STAPLE,
	FAULT_LIFETIME,
	FAULT_COUNT,
};

static const char *const fault_texts[FAULT_COUNT] = {
	[FAULT_SELF_SIGNED] = "is self-signed, so browsers refuse it: get a certificate from a "
			      "certificate authority",
	[FAULT_ALONE] = "comes without its issuer's certificate, so clients may refuse it: "
			"configure the full chain (fullchain.pem), or add your own authority to "
			"this machine's trust store and run relayctl reload",
	[FAULT_UNTRUSTED] = "has no valid chain to an authority that this machine trusts, so "
			    "clients may refuse it: check the chain, or add your own authority to "
			    "this machine's trust store and run relayctl reload",
	[FAULT_NO_NAME] = "has no valid name in subjectAltName, so browsers refuse it: get a "
			  "certificate that lists the relay's name in that field",
	[FAULT_KEY] =
		"has a key that clients refuse: use P-256, P-384, or RSA with at least 2048 bits",
	[FAULT_HASH] = "has a signature with SHA-1 or MD5 in its chain, so clients refuse it: get "
		       "a new certificate",
	[FAULT_PURPOSE] = "is not for TLS servers, so clients refuse it: get a certificate that "
			  "allows serverAuth and digitalSignature",
	[FAULT_AUTHORITY] =
		"is a CA certificate (CA:TRUE), so Firefox refuses it: get a server certificate",
	[FAULT_STAPLE] = "requires OCSP stapling, which the relay does not support, so Firefox "
			 "refuses the certificate: get one without must-staple",
	[FAULT_LIFETIME] = "is valid for more than 825 days, so Apple's devices refuse it: get one "
			   "with a shorter lifetime",
};

static void note(struct certificate *certificate, enum fault fault, bool present)
{
	certificate->faults |= (unsigned)present << fault;
}

// ---- the server's certificate ----

// Finds the first valid name of a type in subjectAltName. Returns its length, or 0.
static size_t find_name(gnutls_x509_crt_t leaf, int wanted, char name[static NAME_SIZE])
{
	int type = 0;
	for (unsigned i = 0; type >= 0 || type == GNUTLS_E_SHORT_MEMORY_BUFFER; i++) {
		size_t size = NAME_SIZE;
		type = gnutls_x509_crt_get_subject_alt_name(leaf, i, name, &size, NULL);
		// RFC 9525 6.3: a wildcard is the whole first label.
		if (type == wanted && (type != GNUTLS_SAN_DNSNAME ||
					      !strchr(name + (strncmp(name, "*.", 2) == 0), '*')))
			return size;
	}
	return 0;
}

// Cleans a name for the log and the metrics, because the file's owner may be another user.
static void make_printable(char *name)
{
	for (char *c = name; *c; c++)
		if (*c < ' ' || *c > '~')
			*c = '?';
}

// Names the certificate by its DNS name, else by its common name, else by its address.
static void review_names(struct certificate *certificate, gnutls_x509_crt_t leaf)
{
	char name[NAME_SIZE] = "", address[NAME_SIZE];
	size_t size = sizeof(name);
	const size_t address_size = find_name(leaf, GNUTLS_SAN_IPADDRESS, address);
	const bool has_dns_name = find_name(leaf, GNUTLS_SAN_DNSNAME, name) > 0;
	if (!has_dns_name && gnutls_x509_crt_get_dn_by_oid(
				     leaf, GNUTLS_OID_X520_COMMON_NAME, 0, 0, name, &size) != 0) {
		name[0] = '\0';
		if (address_size == 4 || address_size == 16)
			inet_ntop(address_size == 4 ? AF_INET : AF_INET6, address, name,
				sizeof(name));
	}
	snprintf(certificate->facts.name, sizeof(certificate->facts.name), "%.63s", name);
	make_printable(certificate->facts.name);
	note(certificate, FAULT_NO_NAME, !has_dns_name && address_size == 0);
}

static bool has_common_key(gnutls_x509_crt_t leaf)
{
	unsigned bits = 0;
	const int algorithm = gnutls_x509_crt_get_pk_algorithm(leaf, &bits);
	return algorithm == GNUTLS_PK_RSA
		       ? bits >= RSA_BITS_MIN
		       : algorithm == GNUTLS_PK_ECDSA && (bits == 256 || bits == 384);
}

static bool is_for_servers(gnutls_x509_crt_t leaf)
{
	unsigned usage;
	return gnutls_x509_crt_check_key_purpose(
		       leaf, GNUTLS_KP_TLS_WWW_SERVER, GNUTLS_KP_FLAG_DISALLOW_ANY) &&
	       (gnutls_x509_crt_get_key_usage(leaf, &usage, NULL) < 0 ||
		       (usage & GNUTLS_KEY_DIGITAL_SIGNATURE));
}

static bool demands_stapling(gnutls_x509_crt_t leaf)
{
	size_t size = 0;
	return gnutls_x509_crt_get_extension_by_oid(leaf, OID_TLS_FEATURE, 0, NULL, &size, NULL) !=
	       GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
}

static void review_leaf(struct certificate *certificate, gnutls_x509_crt_t leaf)
{
	struct service_certificate *facts = &certificate->facts;
	facts->begins_s = (uint64_t)gnutls_x509_crt_get_activation_time(leaf);
	facts->expires_s = (uint64_t)gnutls_x509_crt_get_expiration_time(leaf);
	review_names(certificate, leaf);
	note(certificate, FAULT_KEY, !has_common_key(leaf));
	note(certificate, FAULT_PURPOSE, !is_for_servers(leaf));
	note(certificate, FAULT_AUTHORITY, gnutls_x509_crt_get_ca_status(leaf, NULL) > 0);
	note(certificate, FAULT_STAPLE, demands_stapling(leaf));
	note(certificate, FAULT_LIFETIME, facts->expires_s > facts->begins_s + LIFETIME_MAX_S);
}

// ---- the chain ----

gnutls_x509_trust_list_t certificates_load_trust(void)
{
	const char *file = getenv("SSL_CERT_FILE");
	if (!file)
		file = system_ca_file();
	gnutls_x509_trust_list_t trust;
	if (gnutls_x509_trust_list_init(&trust, 0) != 0)
		return NULL;
	const int count = file ? gnutls_x509_trust_list_add_trust_file(
					 trust, file, NULL, GNUTLS_X509_FMT_PEM, 0, 0)
			       : gnutls_x509_trust_list_add_system_trust(trust, 0, 0);
	if (count > 0)
		return trust;
	gnutls_x509_trust_list_deinit(trust, 1);
	return NULL;
}

// Ignores times and weak hashes, because those have their own warnings.
static bool is_trusted(gnutls_x509_trust_list_t trust, gnutls_x509_crt_t *chain, unsigned length)
{
	const unsigned flags = GNUTLS_VERIFY_DISABLE_TIME_CHECKS | GNUTLS_VERIFY_ALLOW_BROKEN;
	unsigned status;
	return trust &&
	       gnutls_x509_trust_list_verify_crt(trust, chain, length, flags, &status, NULL) == 0 &&
	       status == 0;
}

static void review_link(struct certificate *certificate, gnutls_x509_crt_t link)
{
	struct service_certificate *facts = &certificate->facts;
	const uint64_t begins_s = (uint64_t)gnutls_x509_crt_get_activation_time(link);
	const uint64_t expires_s = (uint64_t)gnutls_x509_crt_get_expiration_time(link);
	const gnutls_digest_algorithm_t hash = gnutls_sign_get_hash_algorithm(
		(gnutls_sign_algorithm_t)gnutls_x509_crt_get_signature_algorithm(link));
	if (begins_s > facts->begins_s)
		facts->begins_s = begins_s;
	if (expires_s < facts->expires_s) {
		facts->expires_s = expires_s;
		certificate->issuer_ends_first = true;
	}
	// Clients do not check a root's signature.
	if (!gnutls_x509_crt_check_issuer(link, link))
		note(certificate, FAULT_HASH, hash == GNUTLS_DIG_SHA1 || hash == GNUTLS_DIG_MD5);
}

// Stops at the first trusted authority, as clients do: an expired cross-signature behind it does no
// harm.
static void review_chain(struct certificate *certificate, gnutls_x509_crt_t *chain, unsigned length,
	gnutls_x509_trust_list_t trust)
{
	for (unsigned i = 0; i < length; i++) {
		review_link(certificate, chain[i]);
		if (is_trusted(trust, chain, i + 1))
			return;
	}
	if (gnutls_x509_crt_check_issuer(chain[0], chain[0]))
		certificate->faults = 1u << FAULT_SELF_SIGNED; // it has to be replaced anyway
	else if (length == 1)
		note(certificate, FAULT_ALONE, true);
	else
		note(certificate, FAULT_UNTRUSTED, trust != NULL);
}

static void review(struct certificate *certificate, gnutls_x509_trust_list_t trust)
{
	const gnutls_datum_t pem = {
		(void *)certificate->chain, (unsigned)certificate->chain_length};
	gnutls_x509_crt_t *chain;
	unsigned length;
	if (gnutls_x509_crt_list_import2(&chain, &length, &pem, GNUTLS_X509_FMT_PEM, 0) < 0)
		return;
	review_leaf(certificate, chain[0]);
	review_chain(certificate, chain, length, trust);
	for (unsigned i = 0; i < length; i++)
		gnutls_x509_crt_deinit(chain[i]);
	gnutls_free(chain);
}

void certificates_review(struct certificate *list, unsigned count)
{
	gnutls_x509_trust_list_t trust =
		count > 0 && list[0].line != CERTIFICATE_OWN ? certificates_load_trust() : NULL;
	for (unsigned i = 0; i < count; i++)
		review(&list[i], trust);
	if (trust)
		gnutls_x509_trust_list_deinit(trust, 1);
}

// ---- names after a renewal ----

// Returns the first certificate of the chain, or NULL.
static gnutls_x509_crt_t import_leaf(const struct certificate *certificate)
{
	const gnutls_datum_t pem = {
		(void *)certificate->chain, (unsigned)certificate->chain_length};
	gnutls_x509_crt_t leaf;
	if (gnutls_x509_crt_init(&leaf) != 0)
		return NULL;
	if (gnutls_x509_crt_import(leaf, &pem, GNUTLS_X509_FMT_PEM) == 0)
		return leaf;
	gnutls_x509_crt_deinit(leaf);
	return NULL;
}

static void check_name(struct certificate *next, gnutls_x509_crt_t leaf, const char *name)
{
	if (name[0] && !next->lost_name[0] && !gnutls_x509_crt_check_hostname(leaf, name))
		snprintf(next->lost_name, sizeof(next->lost_name), "%s", name);
}

void certificate_compare_names(const struct certificate *old, struct certificate *next)
{
	gnutls_x509_crt_t before = import_leaf(old), leaf = import_leaf(next);
	int type = before && leaf ? 0 : -1;
	if (leaf)
		check_name(next, leaf, old->lost_name);
	for (unsigned i = 0; type >= 0 || type == GNUTLS_E_SHORT_MEMORY_BUFFER; i++) {
		char name[NAME_SIZE], text[INET6_ADDRSTRLEN];
		size_t size = sizeof(name);
		type = gnutls_x509_crt_get_subject_alt_name(before, i, name, &size, NULL);
		if (type == GNUTLS_SAN_DNSNAME && gnutls_x509_crt_check_hostname(before, name))
			check_name(next, leaf, name);
		else if (type == GNUTLS_SAN_IPADDRESS && (size == 4 || size == 16))
			check_name(next, leaf,
				inet_ntop(
					size == 4 ? AF_INET : AF_INET6, name, text, sizeof(text)));
	}
	make_printable(next->lost_name);
	gnutls_x509_crt_deinit(before);
	gnutls_x509_crt_deinit(leaf);
}

// ---- warnings ----

static void warn_of_time(
	const struct certificate *certificate, uint64_t now_s, struct warnings *warnings)
{
	const uint64_t begins_s = certificate->facts.begins_s,
		       expires_s = certificate->facts.expires_s;
	const uint64_t notice_s = (expires_s - begins_s) / NOTICE_PART;
	const char *name = certificate->facts.name;
	const char *which = certificate->issuer_ends_first ? "an issuer of the" : "the";
	const time_t time = (time_t)(now_s < begins_s && now_s < expires_s ? begins_s : expires_s);
	char when[TIME_SIZE];
	struct tm utc;

	strftime(when, sizeof(when), "%Y-%m-%d %H:%M UTC", gmtime_r(&time, &utc));
	if (now_s >= expires_s)
		status_warn_priority(warnings, LOG_ERR,
			"%s certificate for %s has expired (%s), so browsers refuse TLS to the "
			"relay: renew the certificate",
			which, name, when);
	else if (now_s < begins_s)
		status_warn_priority(warnings, LOG_ERR,
			"the certificate for %s is not valid before %s, so browsers refuse TLS to "
			"the relay: check this machine's clock (\"date\")",
			name, when);
	else if (expires_s - now_s < (notice_s < NOTICE_MAX_S ? notice_s : NOTICE_MAX_S))
		status_warn(warnings, "%s certificate for %s expires soon (%s): renew it", which,
			name, when);
}

void certificate_warn(
	const struct certificate *certificate, uint64_t now_s, struct warnings *warnings)
{
	if (certificate->line == CERTIFICATE_OWN)
		return;
	warn_of_time(certificate, now_s, warnings);
	if (certificate->lost_name[0])
		status_warn(warnings,
			"the renewed certificate for %s is not valid for %.100s, although the "
			"previous certificate was: get a certificate with that name, or run "
			"\"relayctl reload\" if no client needs the name",
			certificate->facts.name, certificate->lost_name);
	for (unsigned fault = 0; fault < FAULT_COUNT; fault++)
		if (certificate->faults & 1u << fault)
			status_warn(warnings, "the certificate for %s %s", certificate->facts.name,
				fault_texts[fault]);
}

static bool is_served(const struct certificates *certificates, unsigned line)
{
	for (unsigned i = 0; i < certificates->count; i++)
		if (certificates->list[i].line == line)
			return true;
	return false;
}

unsigned certificates_missing(const struct certificates *certificates)
{
	unsigned count = 0;
	for (unsigned line = 0; line < CONFIG_CERTIFICATES_MAX; line++)
		count += certificates->troubles[line][0] && !is_served(certificates, line);
	return count;
}

void certificates_warn(
	const struct certificates *certificates, uint64_t now_s, struct warnings *warnings)
{
	for (unsigned i = 0; i < certificates->count; i++)
		certificate_warn(&certificates->list[i], now_s, warnings);
	for (unsigned line = 0; line < CONFIG_CERTIFICATES_MAX; line++) {
		const bool served = is_served(certificates, line);
		if (certificates->troubles[line][0])
			status_warn_priority(warnings, served ? LOG_WARNING : LOG_ERR,
				"[front] certificate: %s%s", certificates->troubles[line],
				served ? "; the earlier certificate stays in use" : "");
	}
}
