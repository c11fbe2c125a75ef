// SPDX-License-Identifier: BSD-3-Clause
// See records.h. Section numbers are those of RFC 8446.
#include "front/records.h"

#include <sodium.h>

#include <endian.h>
#include <errno.h>
#include <string.h>

enum {
	HEADER = 5,
	TAG = 16,
	NONCE = 12,
	TYPE_ALERT = 21,
	TYPE_HANDSHAKE = 22,
	TYPE_DATA = 23,
	UPDATE_REQUESTED = 1,
};

// Its type, three bytes of length, and update_not_requested.
static const uint8_t key_update[RECORDS_KEY_UPDATE] = {GNUTLS_HANDSHAKE_KEY_UPDATE, 0, 0, 1, 0};

// ---- keys ----

static size_t secret_size(const struct records *records)
{
	return records->is_aes256 ? 48 : 32;
}

// HKDF-Expand-Label with an empty context (7.1). The label includes its prefix.
static bool expand(const struct records *records, uint8_t *secret, const char *label, uint8_t *out,
	size_t size)
{
	const size_t length = strlen(label);
	uint8_t info[32] = {0, (uint8_t)size, (uint8_t)length};
	memcpy(info + 3, label, length + 1); // the terminator is the context's length
	return gnutls_hkdf_expand(records->is_aes256 ? GNUTLS_MAC_SHA384 : GNUTLS_MAC_SHA256,
		       &(gnutls_datum_t){secret, (unsigned)secret_size(records)},
		       &(gnutls_datum_t){info, (unsigned)length + 4}, out, size) == 0;
}

static void forget(struct records_key *key)
{
	if (key->cipher)
		gnutls_aead_cipher_deinit(key->cipher);
	sodium_memzero(key, sizeof(*key));
}

// Makes the key and IV of a secret (7.3). After a failure, key->cipher is NULL.
static bool derive(const struct records *records, uint8_t *secret, struct records_key *key)
{
	uint8_t bytes[32];
	const gnutls_datum_t datum = {bytes, records->is_aes256 ? 32 : 16};
	const gnutls_cipher_algorithm_t algorithm =
		records->is_aes256 ? GNUTLS_CIPHER_AES_256_GCM : GNUTLS_CIPHER_AES_128_GCM;
	gnutls_aead_cipher_hd_t cipher;
	if (expand(records, secret, "tls13 key", bytes, datum.size) &&
		expand(records, secret, "tls13 iv", key->iv, NONCE) &&
		gnutls_aead_cipher_init(&cipher, algorithm, &datum) == 0)
		key->cipher = cipher;
	sodium_memzero(bytes, sizeof(bytes));
	return key->cipher != NULL;
}

// Replaces a secret and its key by the next ones (7.2).
static bool update(const struct records *records, uint8_t *secret, struct records_key *key)
{
	uint8_t next[RECORDS_SECRET_MAX] = {0};
	const bool made = expand(records, secret, "tls13 traffic upd", next, secret_size(records));
	memcpy(secret, next, sizeof(next));
	sodium_memzero(next, sizeof(next));
	forget(key);
	return made && derive(records, secret, key);
}

// Writes the nonce of the next record (5.3), and counts that record.
static void take_nonce(struct records_key *key, uint8_t nonce[static NONCE])
{
	uint64_t low;
	memcpy(&low, key->iv + 4, sizeof(low));
	low ^= htobe64(key->sequence++);
	memcpy(nonce, key->iv, 4);
	memcpy(nonce + 4, &low, sizeof(low));
}

int records_begin(struct records *records, gnutls_cipher_algorithm_t cipher)
{
	if (cipher != GNUTLS_CIPHER_AES_128_GCM && cipher != GNUTLS_CIPHER_AES_256_GCM)
		return -ENOTSUP;
	records->is_aes256 = cipher == GNUTLS_CIPHER_AES_256_GCM;
	const bool derived = derive(records, records->in_secret, &records->in) &&
			     derive(records, records->out_secret, &records->out);
	return derived ? 0 : -ENOMEM;
}

void records_end(struct records *records)
{
	forget(&records->in);
	forget(&records->out);
	sodium_memzero(records, sizeof(*records));
}

// ---- in ----

static int refuse(struct records *records, gnutls_alert_description_t alert)
{
	records->alert = (uint8_t)alert;
	return -EPROTO;
}

// Every alert ends the session, whatever its level (6). But close_notify follows user_canceled.
static int take_alert(struct records *records, const uint8_t *content, size_t length)
{
	if (length != 2)
		return refuse(records, GNUTLS_A_DECODE_ERROR);
	if (content[1] == GNUTLS_A_USER_CANCELED)
		return 0;
	return content[1] == GNUTLS_A_CLOSE_NOTIFY ? -ESHUTDOWN : -ECONNRESET;
}

// KeyUpdate is the only handshake message that a client may still send (4.6.3). It may come in
// fragments, and must end with its record (5.1).
static int take_handshake(struct records *records, const uint8_t *content, size_t length)
{
	for (; length > 0 && records->update_at < RECORDS_KEY_UPDATE - 1; content++, length--) {
		if (*content != key_update[records->update_at])
			return refuse(records, records->update_at == 0 ? GNUTLS_A_UNEXPECTED_MESSAGE
								       : GNUTLS_A_DECODE_ERROR);
		records->update_at++;
	}
	if (length == 0)
		return 0;
	if (length > 1)
		return refuse(records, GNUTLS_A_UNEXPECTED_MESSAGE);
	if (*content > UPDATE_REQUESTED)
		return refuse(records, GNUTLS_A_ILLEGAL_PARAMETER);
	records->update_at = 0;
	records->empty += RECORDS_UPDATE_COST;
	records->owes_update |= *content == UPDATE_REQUESTED;
	return update(records, records->in_secret, &records->in)
		       ? 0
		       : refuse(records, GNUTLS_A_INTERNAL_ERROR);
}

// Opens a record with `size` bytes behind its header. Returns the bytes of application data, or an
// error of records_open.
static ssize_t open_one(struct records *records, const uint8_t *record, size_t size, uint8_t *out)
{
	uint8_t nonce[NONCE];
	size_t length = size - TAG;
	take_nonce(&records->in, nonce);
	if (gnutls_aead_cipher_decrypt(records->in.cipher, nonce, NONCE, record, HEADER, TAG,
		    record + HEADER, size, out, &length) != 0)
		return refuse(records, GNUTLS_A_BAD_RECORD_MAC);
	uint8_t type = 0;
	while (type == 0 && length > 0) // zeros pad a record (5.4)
		type = out[--length];
	if (type == TYPE_HANDSHAKE && length > 0)
		return take_handshake(records, out, length);
	if (type == TYPE_DATA && records->update_at == 0)
		return (ssize_t)length;
	if (type == TYPE_ALERT && length > 0 && records->update_at == 0)
		return take_alert(records, out, length);
	return refuse(records, GNUTLS_A_UNEXPECTED_MESSAGE);
}

int records_open(struct records *records, const uint8_t *in, size_t size, uint8_t *out,
	struct records_progress *progress)
{
	*progress = (struct records_progress){0};
	while (size - progress->used >= HEADER) {
		const uint8_t *record = in + progress->used;
		const size_t sealed = (size_t)(record[3] << 8 | record[4]);
		if (record[0] != TYPE_DATA)
			return refuse(records, GNUTLS_A_UNEXPECTED_MESSAGE);
		if (sealed > RECORDS_CONTENT_MAX + 1 + TAG) // padding counts too (5.4)
			return refuse(records, GNUTLS_A_RECORD_OVERFLOW);
		if (sealed < TAG)
			return refuse(records, GNUTLS_A_BAD_RECORD_MAC);
		if (size - progress->used < HEADER + sealed)
			break;
		uint8_t *content = out + progress->opened;
		const ssize_t length = open_one(records, record, sealed, content);
		const size_t data = length > 0 ? (size_t)length : 0;
		memset(content + data, 0, sealed - TAG - data);
		if (length < 0)
			return (int)length;
		if (length == 0 && ++records->empty > RECORDS_EMPTY_MAX)
			return refuse(records, GNUTLS_A_UNEXPECTED_MESSAGE);
		progress->used += HEADER + sealed;
		progress->opened += data;
	}
	return 0;
}

// ---- out ----

static ssize_t seal(
	struct records_key *key, uint8_t type, const uint8_t *content, size_t length, uint8_t *out)
{
	size_t sealed = length + 1 + TAG;
	const uint8_t header[HEADER] = {TYPE_DATA, 3, 3, (uint8_t)(sealed >> 8), (uint8_t)sealed};
	uint8_t nonce[NONCE], *inner = out + HEADER;
	if (!key->cipher)
		return -EPROTO;
	memcpy(out, header, HEADER);
	memcpy(inner, content, length);
	inner[length] = type;
	take_nonce(key, nonce);
	if (gnutls_aead_cipher_encrypt(key->cipher, nonce, NONCE, header, HEADER, TAG, inner,
		    length + 1, inner, &sealed) == 0)
		return (ssize_t)(HEADER + sealed);
	sodium_memzero(inner, length);
	forget(key);
	return -EPROTO;
}

ssize_t records_seal(struct records *records, const uint8_t *bytes, size_t length, uint8_t *out)
{
	ssize_t before = 0;
	if (records->owes_update || records->out.sequence >= RECORDS_OF_KEY - 1) {
		before = seal(&records->out, TYPE_HANDSHAKE, key_update, sizeof(key_update), out);
		if (before < 0 || !update(records, records->out_secret, &records->out))
			return -EPROTO;
		records->owes_update = false;
	}
	const ssize_t size = seal(&records->out, TYPE_DATA, bytes, length, out + before);
	return size < 0 ? size : before + size;
}

ssize_t records_seal_alert(struct records *records, uint8_t alert, uint8_t *out)
{
	const uint8_t content[] = {
		alert == GNUTLS_A_CLOSE_NOTIFY ? GNUTLS_AL_WARNING : GNUTLS_AL_FATAL, alert};
	return seal(&records->out, TYPE_ALERT, content, sizeof(content), out);
}
