// SPDX-License-Identifier: BSD-3-Clause
// See vapid.h.
#include "services/push/vapid.h"

#include <sodium.h>

#include <string.h>

enum { LIFE_S = 12 * 3600, PERIOD_S = LIFE_S / 2 };

struct vapid_entry {
	uint8_t nonce[crypto_secretbox_NONCEBYTES];
	size_t size;
	uint8_t sealed[] __attribute__((counted_by(size)));
};

struct place {
	uint8_t key[crypto_secretbox_KEYBYTES];
	uint32_t slot;
};

static bool sign(char out[static VAPID_SIZE], const uint8_t *secret, const char *origin,
	const char *contact, time_t now)
{
	struct jwt_key key = {0};
	uint8_t point[P256_POINT_SIZE];
	char jwt[JWT_SIZE], text[88];
	memcpy(key.secret, secret, sizeof(key.secret));
	const bool ok =
		p256_multiply(point, key.secret, NULL) &&
		jwt_sign(jwt, &key, NULL,
			json_pack("{s:s,s:I,s:s*}", "aud", origin, "exp", (json_int_t)now + LIFE_S,
				"sub", contact[0] ? contact : NULL));
	jwt_key_free(&key);
	if (ok)
		snprintf(out, VAPID_SIZE, "vapid t=%s, k=%s", jwt,
			sodium_bin2base64(text, sizeof(text), point, sizeof(point),
				sodium_base64_VARIANT_URLSAFE_NO_PADDING));
	return ok;
}

// Hashes the period, too, so an old entry does not open.
static void locate(const struct vapid_cache *cache, struct place *out, const uint8_t *secret,
	const char *origin, time_t period)
{
	crypto_generichash_state hash;
	crypto_generichash_init(&hash, cache->key, sizeof(cache->key), sizeof(*out));
	crypto_generichash_update(&hash, secret, P256_SECRET_SIZE);
	crypto_generichash_update(&hash, (const uint8_t *)&period, sizeof(period));
	crypto_generichash_update(&hash, (const uint8_t *)origin, strlen(origin));
	crypto_generichash_final(&hash, (uint8_t *)out, sizeof(*out));
	out->slot %= VAPID_SLOTS;
}

static void keep(struct vapid_cache *cache, const struct place *place, const char *value)
{
	const size_t size = strlen(value) + 1;
	struct vapid_entry *entry = calloc(1, sizeof(*entry) + crypto_secretbox_MACBYTES + size);
	if (!entry)
		return;
	cache->nonce++;
	memcpy(entry->nonce, &cache->nonce, sizeof(cache->nonce));
	entry->size = crypto_secretbox_MACBYTES + size;
	crypto_secretbox_easy(
		entry->sealed, (const uint8_t *)value, size, entry->nonce, place->key);
	free(cache->slots[place->slot]);
	cache->slots[place->slot] = entry;
}

bool vapid_authorize(struct vapid_cache *cache, char out[static VAPID_SIZE],
	const uint8_t secret[static P256_SECRET_SIZE], const char *origin, const char *contact,
	time_t now)
{
	struct place place;
	if (cache->nonce == 0)
		randombytes_buf(cache->key, sizeof(cache->key));
	locate(cache, &place, secret, origin, now / PERIOD_S);
	const struct vapid_entry *entry = cache->slots[place.slot];
	const bool is_known = entry && crypto_secretbox_open_easy((uint8_t *)out, entry->sealed,
					       entry->size, entry->nonce, place.key) == 0;
	const bool is_new = !is_known && sign(out, secret, origin, contact, now);
	if (is_new)
		keep(cache, &place, out);
	sodium_memzero(&place, sizeof(place));
	return is_known || is_new;
}

void vapid_cache_free(struct vapid_cache *cache)
{
	for (size_t i = 0; i < VAPID_SLOTS; i++)
		free(cache->slots[i]);
}
