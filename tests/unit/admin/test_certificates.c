// SPDX-License-Identifier: BSD-3-Clause
// The certificates that [front] names: which pairs of files are taken, what is said of the others,
// and when status warns of their time.
#include "controlplane/admin/warnings.h"
#include "controlplane/machine/certificates.h"

#include <gnutls/x509.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { DAY_S = 86400 };

static char folder[] = "/tmp/certificates.XXXXXX";
static gnutls_x509_privkey_t keys[2];
static gnutls_x509_crt_t list[2]; // of relay.lab, and of the authority that vouches for it

static const char *path(const char *name)
{
	static char paths[4][64];
	static unsigned next;
	char *out = paths[next++ % 4];
	snprintf(out, sizeof(paths[0]), "%s/%s", folder, name);
	return out;
}

static void append(const char *name, const gnutls_datum_t *data)
{
	FILE *file = fopen(path(name), "a");
	assert_non_null(file);
	assert_int_equal(fwrite(data->data, 1, data->size, file), data->size);
	assert_int_equal(fclose(file), 0);
	gnutls_free(data->data);
}

static void write_certificate(const char *name, unsigned which, gnutls_x509_crt_fmt_t format)
{
	gnutls_datum_t data;
	assert_int_equal(gnutls_x509_crt_export2(list[which], format, &data), 0);
	append(name, &data);
}

static void write_key(
	const char *name, unsigned which, gnutls_x509_crt_fmt_t format, const char *password)
{
	gnutls_datum_t data;
	assert_int_equal(gnutls_x509_privkey_export2_pkcs8(keys[which], format, password,
				 password ? GNUTLS_PKCS_PBES2_AES_256 : GNUTLS_PKCS_PLAIN, &data),
		0);
	append(name, &data);
}

static void make(unsigned which, const char *name)
{
	assert_int_equal(gnutls_x509_privkey_init(&keys[which]), 0);
	assert_int_equal(gnutls_x509_privkey_generate(keys[which], GNUTLS_PK_EC,
				 GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0),
		0);
	assert_int_equal(gnutls_x509_crt_init(&list[which]), 0);
	gnutls_x509_crt_set_version(list[which], 3);
	gnutls_x509_crt_set_serial(list[which], "\x01", 1);
	gnutls_x509_crt_set_activation_time(list[which], 1000 * DAY_S);
	gnutls_x509_crt_set_expiration_time(list[which], 1090 * DAY_S);
	gnutls_x509_crt_set_dn_by_oid(
		list[which], GNUTLS_OID_X520_COMMON_NAME, 0, name, (unsigned)strlen(name));
	gnutls_x509_crt_set_key(list[which], keys[which]);
}

static int begin(void **state)
{
	(void)state;
	assert_non_null(mkdtemp(folder));
	make(0, "relay.lab");
	make(1, "authority");
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(
			gnutls_x509_crt_sign2(list[i], list[1], keys[1], GNUTLS_DIG_SHA256, 0), 0);
	write_certificate("chain.pem", 0, GNUTLS_X509_FMT_PEM);
	write_certificate("chain.pem", 1, GNUTLS_X509_FMT_PEM);
	write_certificate("turned.pem", 1, GNUTLS_X509_FMT_PEM);
	write_certificate("turned.pem", 0, GNUTLS_X509_FMT_PEM);
	write_certificate("one.der", 0, GNUTLS_X509_FMT_DER);
	write_key("relay.key", 0, GNUTLS_X509_FMT_PEM, NULL);
	write_key("other.key", 1, GNUTLS_X509_FMT_PEM, NULL);
	write_key("locked.key", 0, GNUTLS_X509_FMT_PEM, "secret");
	write_key("key.der", 0, GNUTLS_X509_FMT_DER, NULL);
	return 0;
}

static int end(void **state)
{
	static const char *const names[] = {"chain.pem", "turned.pem", "one.der", "relay.key",
		"other.key", "locked.key", "key.der"};
	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		unlink(path(names[i]));
	for (unsigned i = 0; i < 2; i++) {
		gnutls_x509_crt_deinit(list[i]);
		gnutls_x509_privkey_deinit(keys[i]);
	}
	return rmdir(folder);
}

// What is wrong with the pair; empty: it is taken.
static const char *trouble(const char *chain, const char *key)
{
	static char text[CERTIFICATES_TEXT_SIZE];
	struct certificates certificates;
	struct config *config = calloc(1, sizeof(*config));
	assert_non_null(config);
	config->front.certificate_count = 1;
	strcpy(config->front.certificates[0].chain, path(chain));
	strcpy(config->front.certificates[0].key, path(key));
	text[0] = 0;
	int result = certificates_read(config, &certificates, text);
	assert_int_equal(certificates.count, result == 0);
	assert_int_equal(text[0] == 0, result == 0);
	certificates_clear(&certificates);
	free(config);
	return text;
}

static void assert_says(const char *text, const char *words)
{
	if (!strstr(text, words))
		fail_msg("\"%s\" does not say \"%s\"", text, words);
}

static void test_a_pair_that_cannot_serve_is_explained(void **state)
{
	(void)state;
	assert_string_equal(trouble("chain.pem", "relay.key"), "");
	assert_says(trouble("turned.pem", "relay.key"), "relay.key belongs to certificate 2 in");
	assert_says(trouble("chain.pem", "locked.key"), "locked.key has a password");
	assert_says(trouble("chain.pem", "key.der"), "key.der has no key in PEM");
	assert_says(trouble("one.der", "relay.key"), "one.der has no certificate in PEM");
	assert_says(trouble("relay.key", "chain.pem"), "name the chain first, then the key");
	assert_says(trouble("chain.pem", "chain.pem"), "holds a certificate and no key");
	write_certificate("alone.pem", 0, GNUTLS_X509_FMT_PEM);
	assert_says(trouble("alone.pem", "other.key"), "other.key does not belong to");
	assert_says(trouble("alone.pem", "other.key"), "name the key that");
	unlink(path("alone.pem"));
	assert_says(trouble("none.pem", "relay.key"), "cannot read");
}

// The warning at a time, in days.
static void assert_warns(uint64_t day, int priority, const char *words)
{
	struct certificate one = {0};
	struct warnings warnings = {0};
	gnutls_datum_t data;
	assert_int_equal(gnutls_x509_crt_export2(list[0], GNUTLS_X509_FMT_PEM, &data), 0);
	one.chain = (char *)data.data;
	one.chain_length = data.size;
	certificates_review(&one, 1);
	one.faults = 0; // system/test_front_certificates has those
	gnutls_free(data.data);
	certificate_warn(&one, day * DAY_S, &warnings);
	assert_int_equal(warnings.count, words ? 1 : 0);
	if (words) {
		assert_int_equal(warnings.list[0].priority, priority);
		assert_says(warnings.list[0].text, "the certificate for relay.lab");
		assert_says(warnings.list[0].text, words);
	}
	warnings_clear(&warnings);
}

static void test_status_warns_of_its_time(void **state)
{
	(void)state;
	assert_warns(999, LOG_ERR, "is not valid before 1972-09-27 00:00 UTC");
	assert_warns(1000, 0, NULL);
	assert_warns(1076, 0, NULL);
	assert_warns(1077, LOG_WARNING, "expires soon (1972-12-26 00:00 UTC)");
	assert_warns(1090, LOG_ERR, "has expired (1972-12-26 00:00 UTC)");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_pair_that_cannot_serve_is_explained),
		cmocka_unit_test(test_status_warns_of_its_time),
	};
	return cmocka_run_group_tests(tests, begin, end);
}
