// SPDX-License-Identifier: BSD-3-Clause
// See layout.h.
#include "services/store/rados/layout.h"

#include "lib/wire/services.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>

enum { HEX_SIZE = 2 * SEAL_MARK_SIZE + 1 };

static const char *hex(const uint8_t mark[static SEAL_MARK_SIZE], char out[static HEX_SIZE])
{
	return sodium_bin2hex(out, HEX_SIZE, mark, SEAL_MARK_SIZE);
}

// shards: a power of two.
static unsigned shard_of(const uint8_t *mark, unsigned shards)
{
	return (unsigned)(mark[2] << 16 | mark[0] << 8 | mark[1]) % shards;
}

// ---- the object `site` ----

static const struct {
	const char *key;
	size_t size;
} values[SITE_VALUES] = {
	[SITE_FACTS] = {"facts", sizeof(struct site_facts)},
	[SITE_PROGRESS] = {"progress", sizeof(struct site_progress)},
	[SITE_TALLY] = {"tally", sizeof(struct tally)},
	[SITE_TOKENS] = {"tokens", sizeof(struct site_token_keys)},
	[SITE_LISTING] = {"listing", sizeof(struct site_listing)},
	[SITE_WIDE_MONTH] = {"wide", sizeof(uint32_t)},
};
static const uint8_t site_mark[SEAL_MARK_SIZE] = SITE_OBJECT;

// Release 0.3 checks the format only at its start, but stops serving when `progress` is missing.
static const char split_progress[] = "progress.2";

bool layout_has_format(const struct transaction *site, const char *format)
{
	const struct transaction_value value = transaction_value(site, "format");
	return value.size > 0 && value.size == strlen(format) &&
	       memcmp(value.bytes, format, value.size) == 0;
}

static const char *key_of(const struct transaction *site, enum site_value which)
{
	return which == SITE_PROGRESS && layout_has_format(site, LAYOUT_FORMAT_SPLIT)
		       ? split_progress
		       : values[which].key;
}

void layout_want_site(struct transaction *transaction)
{
	transaction_begin(transaction, SITE_OBJECT);
	transaction_want(transaction, "format");
	transaction_want(transaction, split_progress);
	for (unsigned i = 0; i < SITE_VALUES; i++)
		transaction_want(transaction, values[i].key);
}

void layout_want_spare(struct transaction *transaction)
{
	transaction_begin(transaction, SPARE SITE_OBJECT);
	transaction_want(transaction, "format");
	transaction_want(transaction, values[SITE_FACTS].key);
	transaction_want(transaction, values[SITE_TOKENS].key);
	transaction_want(transaction, values[SITE_WIDE_MONTH].key);
}

int layout_site_value(const struct transaction *transaction, const struct chain_keys *lasting,
	enum site_value which, void *out)
{
	const struct transaction_value value =
		transaction_value(transaction, key_of(transaction, which));
	const size_t size = values[which].size;
	memset(out, 0, size);
	if (value.size == 0)
		return -ENOENT;
	return value.size == size + SEAL_SIZE &&
			       seal_open(lasting, site_mark, which, value.bytes, size, out)
		       ? 0
		       : -EBADMSG;
}

void layout_keep_site_value(struct transaction *transaction, enum site_value which)
{
	transaction_keep(transaction, key_of(transaction, which));
}

void layout_set_site_value(struct transaction *transaction, const struct chain_keys *lasting,
	enum site_value which, const void *value)
{
	uint8_t sealed[sizeof(struct tally) + SEAL_SIZE]; // the largest
	seal_bytes(lasting, site_mark, which, value, values[which].size, sealed);
	transaction_set(
		transaction, key_of(transaction, which), sealed, values[which].size + SEAL_SIZE);
}

void layout_allow_splits(struct transaction *site, const struct chain_keys *lasting,
	const struct site_progress *progress)
{
	uint8_t sealed[sizeof(*progress) + SEAL_SIZE];
	seal_bytes(lasting, site_mark, SITE_PROGRESS, (const uint8_t *)progress, sizeof(*progress),
		sealed);
	layout_keep_site_value(site, SITE_PROGRESS);
	transaction_set(site, "format", LAYOUT_FORMAT_SPLIT, strlen(LAYOUT_FORMAT_SPLIT));
	transaction_set(site, values[SITE_PROGRESS].key, NULL, 0);
	transaction_set(site, split_progress, sealed, sizeof(sealed));
	// All machines have a month to read this before any may write a record of that month.
	const uint32_t wide_month = services_month(progress->now) + STORE_MONTHS_AHEAD + 2;
	layout_set_site_value(site, lasting, SITE_WIDE_MONTH, &wide_month);
}

// ---- letters ----

struct letter_shard layout_letter_shard(
	const struct chain_keys *lasting, const uint8_t address[static 32])
{
	uint8_t hash[crypto_shorthash_BYTES];
	crypto_shorthash(hash, address, 32, lasting->digest);
	return (struct letter_shard){
		shard_of(hash, LETTER_SHARDS), shard_of(hash + 2, LETTER_CHILDREN)};
}

void layout_letters(struct transaction *transaction, struct letter_shard shard, bool of_child)
{
	if (of_child)
		transaction_begin(transaction, "letters.%u.%u", shard.parent, shard.child);
	else
		transaction_begin(transaction, "letters.%u", shard.parent);
}

void layout_moved_letters(struct transaction *transaction, const struct letter_place *place)
{
	transaction_begin(transaction, "letters.%u", shard_of(place->mark, LETTER_SHARDS));
}

const char *layout_letter_key(char kind, const struct letter_place *place, uint32_t counter,
	char out[static TRANSACTION_KEY_SIZE])
{
	char mark[HEX_SIZE], number[9] = "";
	if (kind == LETTER_BODY)
		snprintf(number, sizeof(number), "%08x", counter);
	snprintf(out, TRANSACTION_KEY_SIZE, "%c%08x%c%s%s", kind, place->epoch,
		place->is_moved ? 'm' : '.', hex(place->mark, mark), number);
	return out;
}

void layout_set_letter(struct transaction *transaction, const struct chain_keys *keys,
	const struct letter_place *place, struct head_entry entry, const uint8_t *body)
{
	uint8_t sealed[SERVICES_LETTER_MAX + SEAL_SIZE];
	char key[TRANSACTION_KEY_SIZE];
	const size_t size = services_letter_size[entry.size];
	seal_bytes(keys, place->mark, entry.counter, body, size, sealed);
	transaction_set(transaction, layout_letter_key(LETTER_BODY, place, entry.counter, key),
		sealed, size + SEAL_SIZE);
}

// ---- prekeys, records and tokens ----

void layout_prekey_batch(
	struct transaction *transaction, uint32_t month, const uint8_t mark[static SEAL_MARK_SIZE])
{
	char text[HEX_SIZE];
	transaction_begin(transaction, "pile.%u.%s", month, hex(mark, text));
}

void layout_record(struct transaction *transaction, uint32_t month, uint32_t wide_month,
	const uint8_t mark[static SEAL_MARK_SIZE], char key[static TRANSACTION_KEY_SIZE])
{
	const bool is_wide = wide_month != 0 && month >= wide_month;
	transaction_begin(transaction, "records.%u.%u", month,
		shard_of(mark,
			month == STORE_LASTING ? LASTING_SHARDS : (1u + is_wide) * MONTH_SHARDS));
	hex(mark, key);
}

void layout_token(struct transaction *transaction, uint32_t key_id, const uint8_t tag[static 16],
	char key[static TRANSACTION_KEY_SIZE])
{
	transaction_begin(transaction, "tokens.%08x.%u", key_id, shard_of(tag, TOKEN_SHARDS));
	hex(tag, key);
}

// ---- chunks ----

void layout_chunk(
	struct transaction *transaction, uint32_t epoch, const uint8_t mark[static CHUNK_MARK_SIZE])
{
	char text[HEX_SIZE];
	transaction_begin(transaction, "chunk.%08x.%s", epoch, hex(mark, text));
}

void layout_list_chunk(struct transaction *transaction, uint32_t epoch,
	const uint8_t mark[static CHUNK_MARK_SIZE], bool is_listed)
{
	struct transaction chunk;
	layout_chunk(&chunk, epoch, mark);
	transaction_begin(transaction, "chunks.%u", shard_of(mark, LETTER_SHARDS));
	transaction_set(transaction, chunk.name, "1", is_listed);
}
