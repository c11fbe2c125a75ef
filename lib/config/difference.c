// SPDX-License-Identifier: BSD-3-Clause
// See difference.h. The row of a key tells where its value lies and how to walk it.

#include "lib/config/difference.h"

#include "lib/config/feed.h"
#include "lib/config/schema.h"

#include <sodium.h>

#include <assert.h>

struct config_feed {
	crypto_generichash_state state;
};

void config_feed_bytes(struct config_feed *feed, const void *data, size_t size)
{
	crypto_generichash_update(&feed->state, data, size);
}

void config_feed_text(struct config_feed *feed, const char *text, size_t size)
{
	const size_t length = strnlen(text, size);

	config_feed_bytes(feed, &length, sizeof(length));
	config_feed_bytes(feed, text, length);
}

unsigned config_feed_count(struct config_feed *feed, unsigned count, unsigned most)
{
	count = count < most ? count : most;
	config_feed_bytes(feed, &count, sizeof(count));
	return count;
}

static void walk(
	const struct config_key *row, const struct config *config, struct config_feed *feed)
{
	const void *value = config_part_in(config, row->value);

	if (row->walk != NULL) {
		row->walk(config, feed);
	} else if (row->type == CONFIG_TYPE_WORD || row->type == CONFIG_TYPE_PATH) {
		config_feed_text(feed, value, row->value.size);
	} else if (row->count.size != 0) {
		const unsigned count =
			config_feed_count(feed, config_list_length(row, config), row->most);
		config_feed_bytes(feed, value, count * row->item_size);
	} else {
		config_feed_bytes(feed, value, row->value.size);
	}
}

void config_key_digest(unsigned key, const struct config *config, const uint8_t secret[static 16],
	uint8_t out[static CONFIG_DIGEST_SIZE])
{
	struct config_feed feed;

	static_assert(CONFIG_DIGEST_SIZE >= crypto_generichash_BYTES_MIN, "BLAKE2b's least");
	crypto_generichash_init(&feed.state, secret, 16, CONFIG_DIGEST_SIZE);
	walk(config_key_row(key), config, &feed);
	crypto_generichash_final(&feed.state, out, CONFIG_DIGEST_SIZE);
	sodium_memzero(&feed, sizeof(feed));
}

bool config_key_differs(unsigned key, const struct config *a, const struct config *b)
{
	uint8_t secret[16], left[CONFIG_DIGEST_SIZE], right[CONFIG_DIGEST_SIZE];

	randombytes_buf(secret, sizeof(secret));
	config_key_digest(key, a, secret, left);
	config_key_digest(key, b, secret, right);
	return sodium_memcmp(left, right, sizeof(left)) != 0;
}

static void copy_part(struct config *to, const struct config *from, const struct config_part *part)
{
	memcpy((uint8_t *)to + part->offset, (const uint8_t *)from + part->offset, part->size);
}

// External addresses belong to listen addresses by their place. Before `to` gets the listen
// addresses of `from`, each external address moves to the place where its listen address will be.
// A listen address that `to` does not have keeps the external address of `from`.
static void move_external(struct config *to, const struct config *from)
{
	struct net_address moved[CONFIG_LISTEN_MAX];
	char names[CONFIG_LISTEN_MAX][CONFIG_HOST_SIZE];

	memcpy(names, from->address.external_name, sizeof(names));
	memcpy(moved, from->address.external, sizeof(moved));
	for (unsigned i = 0; i < from->address.listen_count; i++)
		for (unsigned k = 0; k < to->address.listen_count; k++)
			if (net_address_equal(&from->address.listen[i], &to->address.listen[k])) {
				moved[i] = to->address.external[k];
				memcpy(names[i], to->address.external_name[k], sizeof(names[i]));
			}
	memcpy(to->address.external_name, names, sizeof(names));
	memcpy(to->address.external, moved, sizeof(moved));
}

void config_key_copy(unsigned key, struct config *to, const struct config *from)
{
	const struct config_key *row = config_key_row(key);

	assert(key != CONFIG_KEY(turn.users) && key != CONFIG_KEY(turn.tenants));
	if (key == CONFIG_KEY(address.listen))
		move_external(to, from);
	copy_part(to, from, &row->value);
	copy_part(to, from, &row->count);
}
