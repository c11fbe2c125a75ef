// SPDX-License-Identifier: BSD-3-Clause
// Making and checking of stateless nonces; see nonce.h for the form.
#include "controlplane/turn/nonce.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

enum {
	COOKIE_WORD_LENGTH = 9, // "obMatJos2"
	FEATURES_LENGTH = 4,
	TIME_LENGTH = 3,
	HASH_LENGTH = 16,    // characters
	HASH_BYTES = 12,     // 96 bits
	TIME_MASK = 0x3FFFF, // 3 base64 digits; wraps after three days or more; keys last an hour
	LIFETIME_MINUTES = NONCE_LIFETIME_MS / 60000,
};
static_assert(COOKIE_WORD_LENGTH + FEATURES_LENGTH == NONCE_COOKIE_LENGTH, "RFC 8489 9.2");
static_assert(NONCE_COOKIE_LENGTH + TIME_LENGTH + HASH_LENGTH == NONCE_LENGTH, "form");

static const char cookie_word[] = "obMatJos2";

static char digit(uint32_t value)
{
	return "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"[value & 63];
}

static int digit_value(uint8_t c)
{
	if (c >= 'A' && c <= 'Z')
		return c - 'A';
	if (c >= 'a' && c <= 'z')
		return c - 'a' + 26;
	if (c >= '0' && c <= '9')
		return c - '0' + 52;
	return c == '+' ? 62 : c == '/' ? 63 : -1;
}

static void write_digits(char *out, uint32_t value, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		out[i] = digit(value >> (6 * (count - 1 - i)));
}

static bool read_digits(const uint8_t *text, unsigned count, uint32_t *value)
{
	*value = 0;
	for (unsigned i = 0; i < count; i++) {
		int v = digit_value(text[i]);
		if (v < 0)
			return false;
		*value = *value << 6 | (uint32_t)v;
	}
	return true;
}

void nonce_keys_init(struct nonce_keys *keys)
{
	*keys = (struct nonce_keys){0};
	randombytes_buf(keys->own.secret, sizeof(keys->own.secret));
}

static void derive(struct nonce_signer *signer, const uint8_t secret[static 32])
{
	static const uint8_t purpose[] = "nonces of TURN";
	crypto_generichash(
		signer->secret, sizeof(signer->secret), purpose, sizeof(purpose), secret, 32);
	signer->started = false;
}

void nonce_keys_share(struct nonce_keys *keys, const uint8_t secret[static 32])
{
	if (!sodium_is_zero(secret, 32))
		derive(&keys->own, secret);
}

void nonce_keys_wipe(struct nonce_keys *keys)
{
	sodium_memzero(keys, sizeof(*keys));
}

static void key_of_hour(const struct nonce_signer *signer, uint64_t hour, uint8_t key[static 32])
{
	crypto_generichash(key, 32, (const uint8_t *)&hour, sizeof(hour), signer->secret,
		sizeof(signer->secret));
}

static void advance(struct nonce_signer *signer, uint64_t now_ms)
{
	const uint64_t hour = now_ms / NONCE_LIFETIME_MS;
	if (signer->started && hour == signer->hour)
		return;
	for (unsigned i = 0; i < 2; i++)
		key_of_hour(signer, hour - i, signer->key[i]);
	signer->hour = hour;
	signer->started = true;
}

void nonce_keys_advance(struct nonce_keys *keys, uint64_t now_ms)
{
	advance(&keys->own, now_ms);
}

void nonce_keys_advance_site(struct nonce_keys *keys, const uint8_t *secret, uint64_t wall_s)
{
	if (secret == nullptr)
		return;
	if (!keys->site.started)
		derive(&keys->site, secret);
	keys->site_ms = wall_s * 1000;
	advance(&keys->site, keys->site_ms);
}

// text: the nonce's first characters, cookie and time.
static void sign(const uint8_t key[static 32], const void *text, const struct net_endpoint *client,
	const struct net_endpoint *server, char out[static HASH_LENGTH])
{
	struct {
		uint8_t text[NONCE_COOKIE_LENGTH + TIME_LENGTH];
		struct net_endpoint client, server;
	} input;
	static_assert(sizeof(input) == 16 + 2 * sizeof(struct net_endpoint), "no padding to hash");
	uint8_t hash[crypto_generichash_BYTES_MIN];
	memset(&input, 0, sizeof(input));
	memcpy(input.text, text, sizeof(input.text));
	// Member by member: reserved bytes of what came over the socket must not count.
	memcpy(input.client.address.bytes, client->address.bytes, 16);
	input.client.address.family = client->address.family;
	input.client.port = client->port;
	memcpy(input.server.address.bytes, server->address.bytes, 16);
	input.server.address.family = server->address.family;
	input.server.port = server->port;
	crypto_generichash(hash, sizeof(hash), (const uint8_t *)&input, sizeof(input), key, 32);
	for (unsigned i = 0; i < HASH_BYTES; i += 3)
		write_digits(out + i / 3 * 4,
			(uint32_t)hash[i] << 16 | (uint32_t)hash[i + 1] << 8 | hash[i + 2], 4);
	sodium_memzero(&input, sizeof(input));
	sodium_memzero(hash, sizeof(hash));
}

static bool is_hourly(unsigned lifetime_s)
{
	return lifetime_s == 0 || lifetime_s >= NONCE_LIFETIME_MS / 1000;
}

// Counts seconds. Hourly nonces count minutes, so that those of release 0.4 survive an upgrade.
static uint32_t time_of(unsigned lifetime_s, uint64_t now_ms)
{
	return (uint32_t)(now_ms / (is_hourly(lifetime_s) ? 60000 : 1000)) & TIME_MASK;
}

void nonce_make(const struct nonce_keys *keys, unsigned lifetime_s, uint32_t features,
	const struct net_endpoint *client, const struct net_endpoint *server, uint64_t now_ms,
	char out[static NONCE_LENGTH])
{
	const bool by_site = keys->site.started;
	memcpy(out, cookie_word, COOKIE_WORD_LENGTH);
	write_digits(out + COOKIE_WORD_LENGTH, features, FEATURES_LENGTH);
	write_digits(out + NONCE_COOKIE_LENGTH,
		time_of(lifetime_s, by_site ? keys->site_ms : now_ms), TIME_LENGTH);
	sign((by_site ? &keys->site : &keys->own)->key[0], out, client, server,
		out + NONCE_COOKIE_LENGTH + TIME_LENGTH);
}

static bool is_signed_by(const uint8_t key[static 32], const uint8_t nonce[static NONCE_LENGTH],
	const struct net_endpoint *client, const struct net_endpoint *server)
{
	char expected[HASH_LENGTH];
	sign(key, nonce, client, server, expected);
	const bool same = sodium_memcmp(expected, nonce + NONCE_COOKIE_LENGTH + TIME_LENGTH,
				  HASH_LENGTH) == 0;
	sodium_memzero(expected, sizeof(expected));
	return same;
}

static bool is_valid(const struct nonce_signer *signer, unsigned lifetime_s, const uint8_t *nonce,
	size_t length, const struct net_endpoint *client, const struct net_endpoint *server,
	uint64_t now_ms)
{
	uint32_t made;
	if (length != NONCE_LENGTH || memcmp(nonce, cookie_word, COOKIE_WORD_LENGTH) != 0 ||
		!read_digits(nonce + NONCE_COOKIE_LENGTH, TIME_LENGTH, &made))
		return false;
	// An hourly nonce ends up to a minute late, and any other up to a second. None ends early,
	// because some clients end their call at a 438.
	const uint32_t age = (time_of(lifetime_s, now_ms) - made) & TIME_MASK;
	if (age <= (is_hourly(lifetime_s) ? LIFETIME_MINUTES : lifetime_s))
		// Which key signed is no secret: it follows from the time.
		return is_signed_by(signer->key[0], nonce, client, server) ||
		       is_signed_by(signer->key[1], nonce, client, server);
	if (lifetime_s != NONCE_ANY_AGE)
		return false;
	uint8_t key[32];
	key_of_hour(signer, (now_ms / 60000 - age) / LIFETIME_MINUTES, key);
	const bool valid = is_signed_by(key, nonce, client, server);
	sodium_memzero(key, sizeof(key));
	return valid;
}

bool nonce_valid(const struct nonce_keys *keys, unsigned lifetime_s, const uint8_t *nonce,
	size_t length, const struct net_endpoint *client, const struct net_endpoint *server,
	uint64_t now_ms)
{
	return (keys->site.started && is_valid(&keys->site, lifetime_s, nonce, length, client,
					      server, keys->site_ms)) ||
	       is_valid(&keys->own, lifetime_s, nonce, length, client, server, now_ms);
}

uint32_t nonce_features(const uint8_t *nonce, size_t length)
{
	uint32_t features;
	if (length < NONCE_COOKIE_LENGTH || memcmp(nonce, cookie_word, COOKIE_WORD_LENGTH) != 0 ||
		!read_digits(nonce + COOKIE_WORD_LENGTH, FEATURES_LENGTH, &features))
		return 0;
	return features;
}
