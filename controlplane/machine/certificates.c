// SPDX-License-Identifier: BSD-3-Clause
// See certificates.h.
#include "controlplane/machine/certificates.h"

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { KEY_ID_SIZE = 32 }; // SHA-256

__attribute__((format(printf, 3, 4))) static int fail(
	char *trouble, int result, const char *format, ...)
{
	va_list arguments;
	if (!trouble)
		return result;
	va_start(arguments, format);
	vsnprintf(trouble, CERTIFICATES_TEXT_SIZE, format, arguments);
	va_end(arguments);
	return result;
}

// ---- files ----

// 0 and the file's bytes, or -errno.
static int read_file(const char *path, char **out, size_t *length)
{
	struct stat st;
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	if (fd < 0)
		return -errno;
	int result = fstat(fd, &st) ? -errno : !S_ISREG(st.st_mode) ? -EINVAL : 0;
	if (result == 0 && (st.st_size <= 0 || st.st_size > CERTIFICATE_FILE_MAX))
		result = -EFBIG;
	char *text = result == 0 ? malloc((size_t)st.st_size) : NULL;
	if (result == 0 && !text)
		result = -ENOMEM;
	if (result == 0 && read(fd, text, (size_t)st.st_size) != st.st_size)
		result = -EIO;
	close(fd);
	if (result < 0) {
		free(text);
		return result;
	}
	*out = text;
	*length = (size_t)st.st_size;
	return 0;
}

void certificate_clear(struct certificate *certificate)
{
	if (certificate->key)
		sodium_memzero(certificate->key, certificate->key_length);
	free(certificate->chain);
	free(certificate->key);
	*certificate = (struct certificate){0};
}

void certificates_clear(struct certificates *certificates)
{
	while (certificates->count > 0)
		certificate_clear(&certificates->list[--certificates->count]);
}

int certificate_copy(const struct certificate *from, struct certificate *out)
{
	*out = (struct certificate){.chain = malloc(from->chain_length),
		.key = malloc(from->key_length),
		.chain_length = from->chain_length,
		.key_length = from->key_length,
		.paths = from->paths};
	if (!out->chain || !out->key) {
		certificate_clear(out);
		return -ENOMEM;
	}
	memcpy(out->chain, from->chain, from->chain_length);
	memcpy(out->key, from->key, from->key_length);
	return 0;
}

static bool texts_equal(const char *a, size_t a_length, const char *b, size_t b_length)
{
	return a_length == b_length && sodium_memcmp(a, b, a_length) == 0;
}

bool certificate_equal(const struct certificate *a, const struct certificate *b)
{
	return texts_equal(a->chain, a->chain_length, b->chain, b->chain_length) &&
	       texts_equal(a->key, a->key_length, b->key, b->key_length);
}

bool certificates_equal(const struct certificates *a, const struct certificates *b)
{
	for (unsigned i = 0; i < a->count && a->count == b->count; i++)
		if (!certificate_equal(&a->list[i], &b->list[i]))
			return false;
	return a->count == b->count;
}

// Whether the key is the first certificate's.
static bool belong_together(const struct certificate *c)
{
	gnutls_certificate_credentials_t credentials;
	const gnutls_datum_t chain = {(void *)c->chain, (unsigned)c->chain_length};
	const gnutls_datum_t key = {(void *)c->key, (unsigned)c->key_length};
	if (gnutls_certificate_allocate_credentials(&credentials) != 0)
		return false;
	int result = gnutls_certificate_set_x509_key_mem2(
		credentials, &chain, &key, GNUTLS_X509_FMT_PEM, NULL, 0);
	gnutls_certificate_free_credentials(credentials);
	return result >= 0;
}

static bool has_word(const char *text, size_t length, const char *word)
{
	return text && memmem(text, length, word, strlen(word)) != NULL;
}

// The place in the chain, from 1, of the certificate that the key belongs to. 0: none; -1: the
// chain cannot be read; -2: the key cannot.
static int place_of_key(const struct certificate *c)
{
	const gnutls_datum_t chain = {(void *)c->chain, (unsigned)c->chain_length};
	const gnutls_datum_t text = {(void *)c->key, (unsigned)c->key_length};
	unsigned char of_key[KEY_ID_SIZE], id[KEY_ID_SIZE];
	gnutls_x509_privkey_t key;
	gnutls_x509_crt_t *list;
	unsigned count;
	int place = 0;

	if (gnutls_x509_crt_list_import2(&list, &count, &chain, GNUTLS_X509_FMT_PEM, 0) < 0)
		return -1;
	size_t size = sizeof(of_key);
	if (gnutls_x509_privkey_init(&key) != 0)
		key = NULL;
	if (!key || gnutls_x509_privkey_import(key, &text, GNUTLS_X509_FMT_PEM) != 0 ||
		gnutls_x509_privkey_get_key_id(key, GNUTLS_KEYID_USE_SHA256, of_key, &size) != 0)
		place = -2;
	for (unsigned i = 0; i < count; i++) {
		size = sizeof(id);
		if (place == 0 &&
			gnutls_x509_crt_get_key_id(list[i], GNUTLS_KEYID_USE_SHA256, id, &size) ==
				0 &&
			memcmp(id, of_key, sizeof(id)) == 0)
			place = (int)i + 1;
		gnutls_x509_crt_deinit(list[i]);
	}
	gnutls_free(list);
	gnutls_x509_privkey_deinit(key);
	return place;
}

// Why the two cannot serve, and what to do.
static int refuse(const char *chain, const char *key, const struct certificate *c, char *trouble)
{
	const int place = place_of_key(c);

	if (place == -1 && has_word(c->chain, c->chain_length, "PRIVATE KEY-----") &&
		!has_word(c->chain, c->chain_length, "CERTIFICATE-----"))
		return fail(trouble, -EKEYREJECTED,
			"%s holds a key and no certificate; name the chain first, then the key",
			chain);
	if (place == -2 && has_word(c->key, c->key_length, "CERTIFICATE-----") &&
		!has_word(c->key, c->key_length, "PRIVATE KEY-----"))
		return fail(trouble, -EKEYREJECTED,
			"%s holds a certificate and no key; name the chain first, then the key",
			key);
	if (place == -1)
		return fail(trouble, -EKEYREJECTED,
			"%s has no certificate in PEM format; \"openssl x509 -inform der\" "
			"converts DER to PEM",
			chain);
	if (place == -2 && has_word(c->key, c->key_length, "ENCRYPTED"))
		return fail(trouble, -EKEYREJECTED,
			"the key %s has a password; put it into [front] key-password", key);
	if (place == -2)
		return fail(trouble, -EKEYREJECTED,
			"%s has no key in PEM format; \"openssl pkey -inform der\" converts DER to "
			"PEM",
			key);
	if (place > 1)
		return fail(trouble, -EKEYREJECTED,
			"the key %s belongs to certificate %d in %s; put that certificate first, "
			"followed by its issuers",
			key, place, chain);
	return fail(trouble, -EKEYREJECTED,
		"the key %s does not belong to the certificate %s; name the key that the "
		"certificate was made for",
		key, chain);
}

bool certificate_file_is_hidden(const char *file)
{
	char resolved[PATH_MAX];
	const char *path = realpath(file, resolved) ? resolved : file;
	return strncmp(path, "/home/", 6) == 0 || strncmp(path, "/root/", 6) == 0;
}

int certificate_load(const char *chain, const char *key, struct certificate *out, char *trouble)
{
	const char *file = chain;
	*out = (struct certificate){0};
	snprintf(out->paths.chain, sizeof(out->paths.chain), "%s", chain);
	snprintf(out->paths.key, sizeof(out->paths.key), "%s", key);
	int result = read_file(file, &out->chain, &out->chain_length);
	if (result == 0) {
		file = key;
		result = read_file(file, &out->key, &out->key_length);
	}
	if (result == -EFBIG)
		fail(trouble, result, "%s is empty or larger than %d bytes", file,
			CERTIFICATE_FILE_MAX);
	else if ((result == -EACCES || result == -ENOENT) && certificate_file_is_hidden(file))
		fail(trouble, result,
			"cannot read %s: %s; systemd hides /home and /root from "
			"relay-controlplane: move the file to another folder",
			file, strerror(-result));
	else if (result == -EACCES)
		fail(trouble, result,
			"cannot read %s: %s; give relay-controlplane CAP_DAC_READ_SEARCH, as its "
			"systemd unit does, or let its user read the file",
			file, strerror(-result));
	else if (result < 0)
		fail(trouble, result, "cannot read %s: %s; expected a PEM file", file,
			strerror(-result));
	if (result < 0)
		certificate_clear(out);
	return result;
}

// Replaces the key by its plain text. Returns false if the password does not open it.
static bool open_key(struct certificate *c, const char *password)
{
	const gnutls_datum_t text = {(void *)c->key, (unsigned)c->key_length};
	gnutls_datum_t plain = {0};
	gnutls_x509_privkey_t key;

	if (gnutls_x509_privkey_init(&key) != 0)
		return false;
	const bool is_open =
		gnutls_x509_privkey_import2(key, &text, GNUTLS_X509_FMT_PEM, password, 0) == 0 &&
		gnutls_x509_privkey_export2_pkcs8(
			key, GNUTLS_X509_FMT_PEM, NULL, GNUTLS_PKCS_PLAIN, &plain) == 0;
	gnutls_x509_privkey_deinit(key);
	if (!is_open)
		return false;
	char *copy = malloc(plain.size);
	if (copy != NULL) {
		free(c->key);
		memcpy(copy, plain.data, plain.size);
		c->key = copy;
		c->key_length = plain.size;
	}
	sodium_memzero(plain.data, plain.size);
	gnutls_free(plain.data);
	return copy != NULL;
}

int certificate_decrypt(struct certificate *loaded, const char *password, char *trouble)
{
	if (password[0] == 0 || !has_word(loaded->key, loaded->key_length, "ENCRYPTED") ||
		open_key(loaded, password))
		return 0;
	fail(trouble, -EKEYREJECTED,
		"[front] key-password does not open the key %s; correct the password, or remove "
		"the encryption with \"openssl pkey\"",
		loaded->paths.key);
	certificate_clear(loaded);
	return -EKEYREJECTED;
}

static unsigned count_in_chain(const struct certificate *c, const char *word)
{
	unsigned count = 0;
	for (const char *at = c->chain;
		at &&
		(at = memmem(at, c->chain_length - (size_t)(at - c->chain), word, strlen(word)));
		at++)
		count++;
	return count;
}

int certificate_check(const char *chain, const char *key, struct certificate *loaded, char *trouble)
{
	int result = 0;
	// This comes first, because GnuTLS 3.7 leaks memory when it reads such a chain.
	if (count_in_chain(loaded, "-----BEGIN") > count_in_chain(loaded, "-----END"))
		result = fail(trouble, -EKEYREJECTED,
			"%s is incomplete; write the whole file again", chain);
	else if (!belong_together(loaded))
		result = refuse(chain, key, loaded, trouble);
	if (result < 0)
		certificate_clear(loaded);
	return result;
}

int certificate_read(const char *chain, const char *key, struct certificate *out, char *trouble)
{
	const int result = certificate_load(chain, key, out, trouble);
	return result < 0 ? result : certificate_check(chain, key, out, trouble);
}

int certificates_read(const struct config *config, struct certificates *out,
	char trouble[static CERTIFICATES_TEXT_SIZE])
{
	int result = 0;
	*out = (struct certificates){0};
	for (unsigned i = 0; i < config->front.certificate_count; i++) {
		const struct config_certificate *from = &config->front.certificates[i];
		struct certificate *next = &out->list[out->count];
		int its = certificate_load(from->chain, from->key, next, out->troubles[i]);
		if (its == 0)
			its = certificate_decrypt(
				next, config->front.key_password, out->troubles[i]);
		if (its == 0)
			its = certificate_check(from->chain, from->key, next, out->troubles[i]);
		if (its == 0) {
			out->list[out->count++].line = i;
		} else if (result == 0) {
			memcpy(trouble, out->troubles[i], CERTIFICATES_TEXT_SIZE);
			result = its;
		}
	}
	certificates_review(out->list, out->count);
	return result;
}
