// SPDX-License-Identifier: BSD-3-Clause
// A thief has the store and all keys of the relay, and so reads each record as the store does. A
// push token opens only if the thief also knows one of its addresses, as a contact does.
#include "services/wake/private.h"
#include "lib/crypto/blake3.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <ftw.h>

enum { NONCE = crypto_secretbox_NONCEBYTES, KEY = crypto_secretbox_KEYBYTES };

#define DEVICE "the-token-of-a-device"

static char folder[] = "/tmp/stolen-tokens-XXXXXX";
static struct server server = {.settings.epoch_seconds = 86400};
static uint8_t secret[KEY], address[SERVICES_OWNED_SIZE], id[KEY];
static struct value {
	uint8_t bytes[STORE_RECORD_MAX];
	size_t size;
} values[2]; // under the address, and under the id
static unsigned files;

static void on_stored(void *context, int result)
{
	(void)context;
	assert_int_equal(result, 0);
}

static void on_read(void *context, int result, const struct store_record *record)
{
	struct value *value = context;
	assert_int_equal(result, 0);
	value->size = record->size;
	memcpy(value->bytes, record->data, record->size);
}

static void steal(uint8_t kind, uint32_t month, const uint8_t *name, struct value *out)
{
	struct store_key key = {.kind = kind, .month = month};
	memcpy(key.id, name, KEY);
	assert_int_equal(store_get(server.store, &key, on_read, out), 0);
	while (out->size == 0)
		uv_run(server.loop, UV_RUN_ONCE);
}

static bool opens(const struct value *value, const uint8_t *key, uint8_t *out)
{
	return crypto_secretbox_open_easy(
		       out, value->bytes + NONCE, value->size - NONCE, value->bytes, key) == 0;
}

// Searches for the token, and tries the bytes at each offset as a key.
static void search(const uint8_t *bytes, size_t size)
{
	uint8_t plain[STORE_RECORD_MAX];
	assert_null(memmem(bytes, size, DEVICE, strlen(DEVICE)));
	assert_null(memmem(bytes, size, secret, KEY));
	for (size_t at = 0; at + KEY <= size; at++)
		assert_false(opens(&values[0], bytes + at, plain) ||
			     opens(&values[1], bytes + at, plain));
}

static int search_file(const char *path, const struct stat *status, int type)
{
	static uint8_t bytes[1 << 20];
	FILE *file = type == FTW_F ? fopen(path, "r") : NULL;
	if (file == NULL)
		return 0;
	const size_t size = fread(bytes, 1, sizeof(bytes), file);
	fclose(file);
	assert_int_equal(size, status->st_size);
	search(bytes, size);
	files++;
	return 0;
}

static void test_thief(void **state)
{
	const struct store_config config = {.folder = folder, .epochs = 1, .count = 1, .kib = 16};
	const uint32_t epoch = server_epoch(&server);
	const struct services_wake_put put = {.secret = secret,
		.owned = address,
		.count = 1,
		.month = services_month(epoch),
		.token = {.platform = SERVICES_FCM, .app = "app", .device = DEVICE}};
	uint8_t inner[STORE_RECORD_MAX], token[STORE_RECORD_MAX] = {0};
	char error[STORE_ERROR_SIZE];
	(void)state;
	randombytes_buf(secret, sizeof(secret));
	randombytes_buf(address, sizeof(address));
	randombytes_buf(server.settings.secret, sizeof(server.settings.secret));
	blake3_hash(secret, sizeof(secret), id);
	server.loop = uv_default_loop();
	assert_int_equal(store_open(&config, server.loop, epoch, &server.store, error), 0);
	assert_int_equal(directory_put(&server, &put, on_stored, NULL), 0);
	steal(STORE_WAKE_ADDRESS, put.month, address, &values[0]);
	steal(STORE_WAKE_TOKEN, put.month, id, &values[1]);
	store_settle(server.store);
	store_close(server.store);
	uv_run(server.loop, UV_RUN_DEFAULT);

	search((const uint8_t *)values, sizeof(values));
	search(server.settings.secret, sizeof(server.settings.secret));
	assert_int_equal(ftw(folder, search_file, 8), 0);
	assert_true(files >= 3);
	assert_true(opens(&values[0], address, inner) && opens(&values[1], inner, token));
	assert_non_null(memmem(token, sizeof(token), DEVICE, strlen(DEVICE)));
}

static int remove_one(const char *path, const struct stat *status, int type, struct FTW *walk)
{
	(void)status, (void)type, (void)walk;
	return remove(path);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_thief)};
	if (sodium_init() < 0 || mkdtemp(folder) == NULL)
		return 1;
	const int failed = cmocka_run_group_tests(tests, NULL, NULL);
	return nftw(folder, remove_one, 8, FTW_DEPTH | FTW_PHYS) != 0 || failed != 0;
}
