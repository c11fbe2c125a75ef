// SPDX-License-Identifier: BSD-3-Clause
// See hpke.h. Names as in RFC 9180.
#include "lib/crypto/hpke.h"

#include "lib/crypto/hkdf.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { HASH = 32, INFO_MAX = 256, LABELLED_MAX = 2 + 7 + 10 + 16 + INFO_MAX };

// KEM 0x0020; the whole suite: KEM 0x0020, KDF 0x0001, AEAD 0x0002.
static const struct hpke_text kem = {"KEM\0\x20", 5}, suite = {"HPKE\0\x20\0\x01\0\x02", 10};

struct labelled {
	uint8_t bytes[LABELLED_MAX];
	size_t size;
};

static void add(struct labelled *l, const void *bytes, size_t size)
{
	if (size > 0)
		memcpy(l->bytes + l->size, bytes, size);
	l->size += size;
}

static void begin(struct labelled *l, struct hpke_text id, const char *label)
{
	add(l, "HPKE-v1", 7);
	add(l, id.bytes, id.size);
	add(l, label, strlen(label));
}

static void labelled_extract(struct hpke_text id, struct hpke_text salt, const char *label,
	struct hpke_text input, uint8_t out[static HASH])
{
	struct labelled l = {.size = 0};
	begin(&l, id, label);
	add(&l, input.bytes, input.size);
	hkdf_extract(HKDF_SHA256, salt.bytes, salt.size, l.bytes, l.size, out);
	sodium_memzero(&l, sizeof(l));
}

static void labelled_expand(struct hpke_text id, const uint8_t key[static HASH], const char *label,
	struct hpke_text info, uint8_t *out, size_t size)
{
	struct labelled l = {.size = 0};
	const uint8_t length[2] = {(uint8_t)(size >> 8), (uint8_t)size};
	add(&l, length, sizeof(length));
	begin(&l, id, label);
	add(&l, info.bytes, info.size);
	hkdf_expand(HKDF_SHA256, key, HASH, l.bytes, l.size, out, size);
}

struct keys {
	uint8_t key[AES256GCM_KEY_SIZE], nonce[AES256GCM_NONCE_SIZE];
	uint8_t *exported; // set by the caller; NULL: not wanted
};

// ExtractAndExpand, then KeySchedule in base mode.
static int schedule(struct keys *keys, const uint8_t secret[static HPKE_KEY_SIZE],
	const uint8_t theirs[static HPKE_KEY_SIZE], const uint8_t *encapsulated,
	const uint8_t *receiver, struct hpke_text info)
{
	const struct hpke_text none = {NULL, 0};
	uint8_t dh[HPKE_KEY_SIZE], prk[HASH], shared[HASH], context[1 + 2 * HASH] = {0},
									    both[2 * HPKE_KEY_SIZE];
	if (info.size > INFO_MAX || crypto_scalarmult(dh, secret, theirs) != 0)
		return -EINVAL;
	memcpy(both, encapsulated, HPKE_KEY_SIZE);
	memcpy(both + HPKE_KEY_SIZE, receiver, HPKE_KEY_SIZE);
	labelled_extract(kem, none, "eae_prk", (struct hpke_text){dh, sizeof(dh)}, prk);
	labelled_expand(
		kem, prk, "shared_secret", (struct hpke_text){both, sizeof(both)}, shared, HASH);
	labelled_extract(suite, none, "psk_id_hash", none, context + 1);
	labelled_extract(suite, none, "info_hash", info, context + 1 + HASH);
	labelled_extract(suite, (struct hpke_text){shared, HASH}, "secret", none, prk);
	const struct hpke_text all = {context, sizeof(context)};
	labelled_expand(suite, prk, "key", all, keys->key, sizeof(keys->key));
	labelled_expand(suite, prk, "base_nonce", all, keys->nonce, sizeof(keys->nonce));
	if (keys->exported) {
		labelled_expand(suite, prk, "exp", all, shared, HASH);
		labelled_expand(suite, shared, "sec", none, keys->exported, HPKE_KEY_SIZE);
	}
	sodium_memzero(dh, sizeof(dh));
	sodium_memzero(prk, sizeof(prk));
	sodium_memzero(shared, sizeof(shared));
	return 0;
}

int hpke_sender_begin(struct hpke_sender *sender, const uint8_t ephemeral[static HPKE_KEY_SIZE],
	const uint8_t public_key[static HPKE_KEY_SIZE], struct hpke_text info,
	uint8_t encapsulated[static HPKE_KEY_SIZE])
{
	struct keys keys = {.exported = NULL};
	crypto_scalarmult_base(encapsulated, ephemeral);
	int result = schedule(&keys, ephemeral, public_key, encapsulated, public_key, info);
	if (result == 0)
		result = aes256gcm_begin(&sender->cipher, keys.key);
	if (result == 0)
		memcpy(sender->nonce, keys.nonce, sizeof(sender->nonce));
	sodium_memzero(&keys, sizeof(keys));
	return result;
}

void hpke_sender_seal(const struct hpke_sender *sender, struct hpke_text aad,
	struct hpke_text plain, uint8_t *out)
{
	aes256gcm_seal(
		&sender->cipher, sender->nonce, aad.bytes, aad.size, plain.bytes, plain.size, out);
}

void hpke_sender_end(struct hpke_sender *sender)
{
	aes256gcm_end(&sender->cipher);
	sodium_memzero(sender, sizeof(*sender));
}

int hpke_open(const uint8_t secret_key[static HPKE_KEY_SIZE],
	const uint8_t public_key[static HPKE_KEY_SIZE],
	const uint8_t encapsulated[static HPKE_KEY_SIZE], struct hpke_text info,
	struct hpke_text aad, struct hpke_text sealed, uint8_t *out)
{
	struct aes256gcm cipher;
	struct keys keys = {.exported = NULL};
	int result = schedule(&keys, secret_key, encapsulated, encapsulated, public_key, info);
	if (result == 0)
		result = aes256gcm_begin(&cipher, keys.key);
	if (result == 0) {
		result = aes256gcm_open(
			&cipher, keys.nonce, aad.bytes, aad.size, sealed.bytes, sealed.size, out);
		aes256gcm_end(&cipher);
	}
	sodium_memzero(&keys, sizeof(keys));
	return result;
}

int hpke_context_make(struct hpke_context *out, const uint8_t secret[static HPKE_KEY_SIZE],
	const uint8_t theirs[static HPKE_KEY_SIZE], bool sends, struct hpke_text info)
{
	struct keys keys = {.exported = out->exported};
	uint8_t own[HPKE_KEY_SIZE];
	crypto_scalarmult_base(own, secret);
	const int result =
		schedule(&keys, secret, theirs, sends ? own : theirs, sends ? theirs : own, info);
	memcpy(out->key, keys.key, sizeof(out->key));
	memcpy(out->nonce, keys.nonce, sizeof(out->nonce));
	sodium_memzero(&keys, sizeof(keys));
	return result;
}
