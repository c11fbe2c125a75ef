// SPDX-License-Identifier: BSD-3-Clause
// Damage to what the store reads from Ceph: an input says for each value how it is changed, cut or
// lengthened. Held: nothing crashes; each letter, prekey, record and block that comes is the one
// that was written; and without damage all of them come.
//
// topic: services
// inputs: 300
// wrap: pool_open
// wrap: time
// wrap: clock_gettime
// wrap: uv_now
// wrap: uv_hrtime
#include "services/store/rados/private.h"
#include "lib/wire/services.h"
#include "tests/fuzz/demand.h"
#include "tests/fuzz/lying_pool.h"
#include "tests/fuzz/still_clock.h"

#include <sodium.h>

enum { EPOCH = 500000, MONTH = EPOCH / SERVICES_MONTH_EPOCHS, KINDS = 4 };

static char folder[] = "/dev/shm/brceph.XXXXXX";
static uv_loop_t loop;
static struct store *store;
static uint8_t bytes[2 * STORE_BLOCK_ROOM];
static const uint8_t address[32] = {1}, reader[SERVICES_SECRET_SIZE] = {2};
static bool is_answered;
static unsigned came, site_entries;

int __wrap_pool_open(
	struct pool *pool, const char *conf, const char *name, unsigned ms, char *error);
int __wrap_pool_open(
	struct pool *pool, const char *conf, const char *name, unsigned ms, char *error)
{
	(void)conf, (void)name, (void)ms, (void)error;
	*pool = (struct pool){.io = pool, .timeout_ms = 600000};
	return 0;
}

static void done(void *context, int result)
{
	(void)context, (void)result;
	is_answered = true;
}

static void await(int result)
{
	while (result == 0 && !is_answered)
		uv_run(&loop, UV_RUN_ONCE);
	is_answered = false;
}

static void pulled(
	void *context, int result, const struct store_found *found, unsigned count, bool more)
{
	(void)more;
	for (unsigned i = 0; i < count && result == 0; i++)
		DEMAND(memcmp(found[i].body, bytes, services_letter_size[found[i].size]) == 0);
	came += count == 1;
	done(context, result);
}

static void stored(void *context, int result, const struct store_prekey_batch *batch)
{
	DEMAND(batch->left <= SERVICES_ITEMS_MAX && batch->missed <= SERVICES_TAKES_MAX);
	DEMAND(!batch->bundle || memcmp(batch->bundle, bytes, SERVICES_BUNDLE_SIZE) == 0);
	DEMAND(!batch->item || memcmp(batch->item, bytes, SERVICES_ITEM_SIZE) == 0);
	came += batch->item != NULL;
	done(context, result);
}

static void got(void *context, int result, const struct store_record *record)
{
	DEMAND(result != 0 || (record->size == 99 && memcmp(record->data, bytes, 99) == 0));
	came += result == 0;
	done(context, result);
}

static void filed(void *context, const struct store_filed *answer)
{
	DEMAND(answer->result != 0 || answer->stored <= answer->size);
	done(context, answer->result);
}

static void use_letters(void)
{
	struct store_letter letters[] = {{address, 0, bytes}, {address, 1, bytes}};
	const struct store_queue queue = {EPOCH, address, (uint64_t)(EPOCH + 2) << 32 | 1};
	for (unsigned i = 0; i < 2; i++)
		await(store_put(store, &letters[i], 1, done, NULL));
	await(store_pull(store, &queue, 1, 9, SERVICES_PULLED_MAX, pulled, NULL));
}

static void use_prekeys_and_records(void)
{
	const struct store_prekeys_put put = {MONTH, address, 1, bytes, bytes, 1};
	const struct store_prekeys_take take = {MONTH, address, 1, true};
	const struct store_change change = {.key = {STORE_NAME}, .data = bytes, .size = 99};
	const struct control_token_change spend = {.kind = SITE_TOKEN_SPEND};
	await(store_prekeys_put(store, &put, stored, NULL));
	await(store_prekeys_take(store, &take, stored, NULL));
	await(store_swap(store, &change, 1, done, NULL));
	await(store_get(store, &change.key, got, NULL));
	await(site_token_change(store, &spend, done, NULL));
}

static void use_file(void)
{
	static uint8_t block[STORE_BLOCK_ROOM];
	struct services_chunk_path path = {.epoch = EPOCH};
	const struct services_chunk chunk = {.epoch = EPOCH,
		.id = path.id,
		.writer = path.secret,
		.readers = 1,
		.secrets = reader};
	struct store_file *file = NULL;
	await(store_file_announce(store, &chunk, filed, NULL));
	if (store_file_open(store, &path, true, &file) == 0) {
		store_file_write(file, memcpy(block, bytes, sizeof(block)));
		store_file_close(file);
	}
	memcpy(path.secret, reader, sizeof(reader));
	if (store_file_open(store, &path, false, &file) == 0) {
		const bool is_read = store_file_read(file, 0, block) == 0;
		DEMAND(!is_read || memcmp(block, bytes, SERVICES_BLOCK_SIZE) == 0);
		came += is_read;
		store_file_close(file);
	}
	await(store_file_release(store, &path, filed, NULL));
}

static void clean_up(void)
{
	char command[64];
	store_close(store);
	snprintf(command, sizeof(command), "rm -r %s", folder);
	DEMAND(system(command) == 0);
}

static void open_store(void)
{
	char error[STORE_ERROR_SIZE];
	DEMAND(sodium_init() >= 0 && mkdtemp(folder));
	const struct store_config config = {.folder = folder,
		.epochs = 5,
		.count = 9,
		.kib = 99,
		.blobs = 50,
		.rados_conf = "",
		.rados_pool = "",
		.epoch_seconds = 3600};
	randombytes_buf(bytes, sizeof(bytes));
	liar_install();
	uv_loop_init(&loop);
	DEMAND(store_open(&config, &loop, EPOCH, &store, error) == 0);
	site_entries = liar_count;
	atexit(clean_up);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct clocks clocks;
	if (!store)
		open_store();
	liar_input = data;
	liar_left = size;
	came = 0;
	use_letters();
	use_prekeys_and_records();
	use_file();
	DEMAND(came == KINDS || !sodium_is_zero(data, size));
	clocks = (struct clocks){.id = "fedcba9876543210"};
	DEMAND(clocks_exchange(&clocks, &((struct ceph_store *)store)->pool, 1) >= 0);
	const struct pool_space space = pool_space_parse((const char *)data, size, "pool", size);
	DEMAND(space.free <= space.bytes);
	liar_left = 0;
	for (unsigned i = 0; i < LETTER_SHARDS; i++)
		((struct ceph_store *)store)->splits[i] = SPLIT_NONE;
	liar_forget(site_entries);
	return 0;
}
