// SPDX-License-Identifier: BSD-3-Clause
// Damage to a month of prekeys on disk: an input is a list of bytes that differ, mostly in those
// pages of LMDB's file that lead to others. Held: nothing crashes, also when more is written; each
// address gets its own bundle or none; and what is left afterwards is there again after a restart.
//
// topic: services
// inputs: 100
#include "services/store/local/prekey_month.h"
#include "services/store/local/records.h"
#include "tests/fuzz/demand.h"
#include "tests/fuzz/reproducible.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { OWNERS = 250, PAGE = 4096, MONTH = 700, LEADING_MAX = 64, CHANGE = 5 };

static const struct chain_keys keys = {.seal = {1}, .mark = {2}};
static char folder[64], records[96];
static uint8_t *image;
static size_t image_size;
static uint32_t leading[LEADING_MAX]; // pages that are no long values
static unsigned leading_count;

static void mark_of(const struct prekey_month *month, unsigned owner, uint8_t out[SEAL_MARK_SIZE])
{
	uint8_t address[32] = {(uint8_t)owner, (uint8_t)(owner >> 8)};
	prekey_month_mark(month, address, out);
}

static int put(struct prekey_month *month, unsigned owner, uint32_t version, unsigned items)
{
	static uint8_t bundle[SERVICES_BUNDLE_SIZE], item[2 * SERVICES_ITEM_SIZE];
	uint8_t mark[SEAL_MARK_SIZE];
	struct prekey_batch batch;
	memset(bundle, (int)owner, sizeof(bundle));
	memset(item, (int)owner, sizeof(item));
	mark_of(month, owner, mark);
	return prekey_batch_put(month, mark,
		&(struct prekey_batch_new){
			.version = version, .bundle = bundle, .items = item, .count = items},
		&batch);
}

// Whether the owner has a bundle. It is no other's.
static bool has_bundle(struct prekey_month *month, unsigned owner)
{
	static struct prekey_batch_taken taken;
	const struct prekey_batch_item none = {0};
	uint8_t mark[SEAL_MARK_SIZE];
	mark_of(month, owner, mark);
	if (prekey_batch_take(month, mark, &none, true, &taken) != 0)
		return false;
	DEMAND(taken.bundle[7] == (uint8_t)owner);
	DEMAND(taken.item.place == 0 || taken.bytes[7] == (uint8_t)owner);
	return true;
}

static void make_image(void)
{
	struct prekey_month month;
	struct stat st;
	DEMAND(prekey_month_open(&month, folder, MONTH, &keys, true) == 0);
	for (unsigned round = 1; round <= 3; round++) { // later ones free pages of earlier ones
		DEMAND(prekey_month_begin(&month, true) == 0);
		for (unsigned owner = 0; owner < OWNERS; owner += round)
			DEMAND(put(&month, owner, round, owner % 50 == 0) == 0);
		DEMAND(prekey_month_end(&month) == 0);
	}
	prekey_month_close(&month);
	int fd = open(records, O_RDONLY);
	DEMAND(fd >= 0 && fstat(fd, &st) == 0 && records_check(fd) == 0);
	image_size = (size_t)st.st_size;
	image = malloc(image_size);
	DEMAND(image && read(fd, image, image_size) == st.st_size);
	close(fd);
	for (uint32_t page = 0; page < image_size / PAGE; page++)
		if (image[page * PAGE + 10] != 4 && leading_count < LEADING_MAX)
			leading[leading_count++] = page;
}

static void remove_folder(void)
{
	prekey_months_remove(folder, MONTH, MONTH + 1);
	rmdir(folder);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	randombytes_set_implementation(&reproducible);
	snprintf(folder, sizeof(folder), "/dev/shm/brfuzz.%d", (int)getpid());
	snprintf(records, sizeof(records), "%s/%d/records", folder, MONTH);
	if (sodium_init() < 0 || mkdir(folder, 0700) != 0)
		return -1;
	atexit(remove_folder);
	make_image();
	return 0;
}

static void damage(const uint8_t *data, size_t size)
{
	static uint8_t *damaged;
	damaged = damaged ? damaged : malloc(image_size);
	DEMAND(damaged);
	memcpy(damaged, image, image_size);
	for (; size >= CHANGE; data += CHANGE, size -= CHANGE) {
		const uint32_t page = data[0] < 224 ? leading[data[0] % leading_count]
						    : (uint32_t)(data[1] % (image_size / PAGE));
		// Most of a page's structure is at its beginning.
		const unsigned at =
			data[0] % 2 ? data[2] : (data[2] | (unsigned)data[3] << 8) % PAGE;
		damaged[page * PAGE + at] ^= data[4];
	}
	int fd = open(records, O_WRONLY | O_TRUNC);
	DEMAND(fd >= 0);
	DEMAND(write(fd, damaged, image_size - size * PAGE) > 0);
	close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct prekey_month month;
	bool there[OWNERS];
	random_state = size;
	damage(data, size);
	for (unsigned run = 0; run < 2; run++) {
		int r = prekey_month_open(&month, folder, MONTH, &keys, true);
		if (r)
			fprintf(stderr, "open %d\n", r);
		DEMAND(r == 0);
		DEMAND(size > 0 || !month.mended);
		for (unsigned round = 0; round < 3; round++) {
			DEMAND(prekey_month_begin(&month, true) == 0);
			for (unsigned owner = round; owner < OWNERS; owner += 7) {
				const bool has = has_bundle(&month, owner);
				DEMAND(run == 0 || has == there[owner]);
				DEMAND(size > 0 || has);
				there[owner] = has;
			}
			for (unsigned owner = round; run == 0 && owner < OWNERS; owner += 35)
				there[owner] = put(&month, owner, 9, 1) == 0;
			DEMAND(prekey_month_end(&month) == 0);
		}
		prekey_month_close(&month);
	}
	return 0;
}
