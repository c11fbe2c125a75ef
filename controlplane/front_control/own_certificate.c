// SPDX-License-Identifier: BSD-3-Clause
// See own_certificate.h.
#include "controlplane/front_control/own_certificate.h"

#include "lib/file/file.h"

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { DAY_S = 86400, SERIAL_SIZE = 16 };

static int fill(
	gnutls_x509_crt_t certificate, gnutls_x509_privkey_t key, const struct config *config)
{
	uint8_t serial[SERIAL_SIZE];
	const time_t now = time(NULL);
	randombytes_buf(serial, sizeof(serial));
	serial[0] &= 0x7F; // a positive number
	if (gnutls_x509_crt_set_version(certificate, 3) != 0 ||
		gnutls_x509_crt_set_serial(certificate, serial, sizeof(serial)) != 0 ||
		gnutls_x509_crt_set_activation_time(certificate, now - DAY_S) != 0 ||
		gnutls_x509_crt_set_expiration_time(
			certificate, GNUTLS_X509_NO_WELL_DEFINED_EXPIRATION) != 0 ||
		gnutls_x509_crt_set_dn_by_oid(certificate, GNUTLS_OID_X520_COMMON_NAME, 0,
			config->node.name, (unsigned)strlen(config->node.name)) != 0 ||
		gnutls_x509_crt_set_key(certificate, key) != 0)
		return -EIO;
	for (unsigned i = 0; i < config->address.listen_count; i++) {
		if (config_role_of(config, i) == CONFIG_ROLE_UNLISTED)
			continue;
		const struct net_address *external = &config->address.external[i];
		const struct net_address *told =
			external->family ? external : &config->address.listen[i];
		gnutls_x509_crt_set_subject_alt_name(certificate, GNUTLS_SAN_IPADDRESS, told->bytes,
			told->family == NET_IPV4 ? 4 : 16, GNUTLS_FSAN_APPEND);
	}
	return gnutls_x509_crt_sign2(certificate, certificate, key, GNUTLS_DIG_SHA256, 0) ? -EIO
											  : 0;
}

// Both in one text, in which each reader finds its part.
static int make(const struct config *config, char text[static OWN_CERTIFICATE_MAX], size_t *length)
{
	gnutls_x509_crt_t certificate = NULL;
	gnutls_x509_privkey_t key = NULL;
	size_t first = OWN_CERTIFICATE_MAX, second = 0;
	int result = -ENOMEM;
	if (gnutls_x509_crt_init(&certificate) == 0 && gnutls_x509_privkey_init(&key) == 0 &&
		gnutls_x509_privkey_generate(key, GNUTLS_PK_EC,
			GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0) == 0)
		result = fill(certificate, key, config);
	if (result == 0 &&
		gnutls_x509_crt_export(certificate, GNUTLS_X509_FMT_PEM, text, &first) == 0) {
		second = OWN_CERTIFICATE_MAX - first;
		if (gnutls_x509_privkey_export(key, GNUTLS_X509_FMT_PEM, text + first, &second) !=
			0)
			result = -EIO;
	}
	*length = first + second;
	gnutls_x509_crt_deinit(certificate);
	gnutls_x509_privkey_deinit(key);
	return result;
}

static char *copy_of(const char *text, size_t length)
{
	char *copy = malloc(length);
	if (copy)
		memcpy(copy, text, length);
	return copy;
}

int certificate_own(
	const struct config *config, struct own_certificate *made, struct certificate *out)
{
	char path[CONFIG_PATH_SIZE + 16];
	snprintf(path, sizeof(path), "%s/front.pem", config->node.state);
	if (certificate_read(path, path, out, NULL) == 0)
		return 0;
	if (made->length == 0) {
		size_t length = 0;
		int result = make(config, made->text, &length);
		if (result < 0)
			return result;
		made->length = length;
		(void)file_replace(path, made->text, length, 0600);
	}
	out->chain = copy_of(made->text, made->length);
	out->key = copy_of(made->text, made->length);
	out->chain_length = out->key_length = made->length;
	if (out->chain && out->key)
		return 0;
	certificate_clear(out);
	return -ENOMEM;
}
