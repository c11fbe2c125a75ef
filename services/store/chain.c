// SPDX-License-Identifier: BSD-3-Clause
// See chain.h.
#include "services/store/chain.h"

#include "lib/crypto/blake3.h"
#include "lib/wire/services_prekeys.h"

#include <sodium.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { COPY_SIZE = CHAIN_FILE_SIZE / 2, CHECK_SIZE = 16 };

struct chain_copy {
	char form[8];
	uint32_t epoch;
	uint8_t secret[CHAIN_SECRET_SIZE];
	uint32_t month;
	uint8_t month_secret[CHAIN_SECRET_SIZE];
	uint8_t check[CHECK_SIZE]; // BLAKE2b of all before
};
static_assert(sizeof(struct chain_copy) == 96, "on disk");

static const char form[8] = "chain 1";

static void check_of(const struct chain_copy *copy, uint8_t out[static CHECK_SIZE])
{
	crypto_generichash(out, CHECK_SIZE, (const uint8_t *)copy,
		offsetof(struct chain_copy, check), NULL, 0);
}

// ---- keys ----

static void next_secret(uint8_t secret[static CHAIN_SECRET_SIZE])
{
	static const char context[] = "Blindrelay 2026-12 store chain";
	struct blake3 state;
	blake3_begin_derive(&state, context, sizeof(context) - 1);
	blake3_add(&state, secret, CHAIN_SECRET_SIZE);
	blake3_finish(&state, secret, CHAIN_SECRET_SIZE);
	blake3_wipe(&state);
}

void chain_move(struct chain *chain, uint32_t epoch)
{
	for (; chain->epoch < epoch; chain->epoch++)
		next_secret(chain->secret);
}

void chain_move_month(struct chain *chain, uint32_t month)
{
	for (; chain->month < month; chain->month++)
		next_secret(chain->month_secret);
}

static void derive(
	const char *context, const uint8_t secret[static CHAIN_SECRET_SIZE], struct chain_keys *out)
{
	static_assert(sizeof(*out) == 64, "no padding");
	struct blake3 state;
	blake3_begin_derive(&state, context, strlen(context));
	blake3_add(&state, secret, CHAIN_SECRET_SIZE);
	blake3_finish(&state, (uint8_t *)out, sizeof(*out));
	blake3_wipe(&state);
}

bool chain_keys_of(const struct chain *chain, uint32_t epoch, struct chain_keys *out)
{
	struct chain moved = *chain;
	if (epoch < chain->epoch)
		return false;
	chain_move(&moved, epoch);
	derive("Blindrelay 2026-12 store letters", moved.secret, out);
	sodium_memzero(&moved, sizeof(moved));
	return true;
}

bool chain_month_keys(const struct chain *chain, uint32_t month, struct chain_keys *out)
{
	struct chain moved = *chain;
	if (month < chain->month)
		return false;
	chain_move_month(&moved, month);
	derive("Blindrelay 2026-12 store prekeys", moved.month_secret, out);
	sodium_memzero(&moved, sizeof(moved));
	return true;
}

void chain_record_keys(const struct chain *chain, uint32_t month, struct chain_keys *out)
{
	struct chain moved = *chain;
	chain_move_month(&moved, month);
	derive("Blindrelay 2026-12 store records", moved.month_secret, out);
	sodium_memzero(&moved, sizeof(moved));
}

void chain_lasting_keys(const uint8_t secret[static CHAIN_SECRET_SIZE], struct chain_keys *out)
{
	derive("Blindrelay 2026-12 store lasting records", secret, out);
}

// ---- the file ----

int chain_store(const struct chain *chain)
{
	uint8_t page[COPY_SIZE] = {0};
	struct chain_copy copy = {.epoch = chain->epoch, .month = chain->month};
	int result = 0;
	memcpy(copy.form, form, sizeof(form));
	memcpy(copy.secret, chain->secret, sizeof(copy.secret));
	memcpy(copy.month_secret, chain->month_secret, sizeof(copy.month_secret));
	check_of(&copy, copy.check);
	memcpy(page, &copy, sizeof(copy));
	for (unsigned i = 0; i < 2 && result == 0; i++)
		if (pwrite(chain->fd, page, sizeof(page), i * COPY_SIZE) != sizeof(page) ||
			fdatasync(chain->fd) != 0)
			result = errno ? -errno : -EIO;
	sodium_memzero(page, sizeof(page));
	sodium_memzero(&copy, sizeof(copy));
	return result;
}

// Takes the copy that has moved on further. The other one may be what a torn write has left.
int chain_parse(struct chain *chain, const uint8_t *bytes, size_t size)
{
	struct chain_copy copy;
	uint8_t check[CHECK_SIZE];
	unsigned whole = 0;
	for (size_t at = 0; at < CHAIN_FILE_SIZE && at + sizeof(copy) <= size; at += COPY_SIZE) {
		memcpy(&copy, bytes + at, sizeof(copy));
		check_of(&copy, check);
		if (memcmp(copy.form, form, sizeof(form)) != 0 ||
			sodium_memcmp(check, copy.check, sizeof(check)) != 0)
			continue;
		if (whole++ > 0 && copy.epoch <= chain->epoch)
			continue;
		chain->epoch = copy.epoch;
		memcpy(chain->secret, copy.secret, sizeof(copy.secret));
		chain->month = copy.month;
		memcpy(chain->month_secret, copy.month_secret, sizeof(copy.month_secret));
	}
	sodium_memzero(&copy, sizeof(copy));
	return whole > 0 ? 0 : -EBADMSG;
}

// Reads each copy by itself, because one may lie on a bad sector.
static int load(struct chain *chain)
{
	uint8_t bytes[CHAIN_FILE_SIZE] = {0};
	for (size_t at = 0; at < sizeof(bytes); at += COPY_SIZE)
		(void)!pread(chain->fd, bytes + at, sizeof(struct chain_copy), (off_t)at);
	const int result = chain_parse(chain, bytes, sizeof(bytes));
	sodium_memzero(bytes, sizeof(bytes));
	return result;
}

int chain_create(struct chain *chain, int folder)
{
	static const char name[] = "chain.new";
	chain->fd = openat(folder, name, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (chain->fd < 0)
		return -errno;
	int result = chain_store(chain);
	if (result == 0 && (renameat(folder, name, folder, "chain") != 0 || fsync(folder) != 0))
		result = -errno;
	return result;
}

static int make(struct chain *chain, int folder, uint32_t epoch)
{
	chain->epoch = epoch;
	chain->month = services_month(epoch);
	randombytes_buf(chain->secret, sizeof(chain->secret));
	randombytes_buf(chain->month_secret, sizeof(chain->month_secret));
	return chain_create(chain, folder);
}

int chain_open(struct chain *chain, int folder, uint32_t epoch, bool is_new)
{
	*chain = (struct chain){.fd = openat(folder, "chain", O_RDWR | O_CLOEXEC | O_NOFOLLOW)};
	int result = chain->fd >= 0 ? load(chain) : -errno;
	if (result == 0 && chain->month == 0) // it was never used
		chain->month = services_month(epoch);
	if (result == 0) // both copies are the same again afterwards
		result = chain_store(chain);
	if (result == -ENOENT && is_new)
		result = make(chain, folder, epoch);
	if (result != 0)
		chain_close(chain);
	return result;
}

int chain_open_readonly(struct chain *chain, int folder)
{
	*chain = (struct chain){.fd = openat(folder, "chain", O_RDONLY | O_CLOEXEC | O_NOFOLLOW)};
	int result = chain->fd >= 0 ? load(chain) : -errno;
	if (result != 0)
		chain_close(chain);
	return result;
}

void chain_close(struct chain *chain)
{
	if (chain->fd >= 0)
		close(chain->fd);
	sodium_memzero(chain, sizeof(*chain));
	chain->fd = -1;
}
