// SPDX-License-Identifier: BSD-3-Clause
// See check_prekeys.h. relay-services may write to the month at the same time.
#include "services/store/local/check_prekeys.h"

#include "services/store/local/prekey_record.h"
#include "services/store/local/records.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { TRIES = 3 }; // items that were replaced meanwhile are not there the next time

struct month {
	const struct chain_keys *keys;
	int items; // descriptor
	struct store_checked found;
};

static void check_record(void *context, const struct record_found *record)
{
	struct month *month = context;
	struct prekey_record batch;
	uint8_t bytes[SERVICES_BUNDLE_SIZE], item[SERVICES_ITEM_SIZE];
	if (record->key_size != SEAL_MARK_SIZE)
		return;
	month->found.bytes += record->value_size;
	if (!prekey_record_read(&batch, record->value, record->value_size) ||
		!seal_open(month->keys, record->key, PREKEY_BUNDLE, batch.bundle, sizeof(bytes),
			bytes)) {
		month->found.damaged_prekeys++;
		return;
	}
	month->found.bundles++;
	for (unsigned i = batch.taken; i < batch.count; i++) {
		const bool is_whole = prekey_batch_read_item(
			month->items, month->keys, record->key, &batch, i, item);
		month->found.items += is_whole;
		month->found.damaged_prekeys += !is_whole;
		month->found.bytes += PREKEY_ITEM_ROOM;
	}
}

static int read_month(int folder, const struct chain_keys *keys, struct store_checked *out)
{
	struct month month = {.keys = keys};
	const int records = openat(folder, "records", O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	month.items = openat(folder, "items", O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	int result = records < 0 || month.items < 0 ? -errno
						    : records_read(records, check_record, &month);
	if (result == -EBADMSG) { // an unknown number of them
		month.found.damaged_prekeys++;
		result = 0;
	}
	if (records >= 0)
		close(records);
	if (month.items >= 0)
		close(month.items);
	*out = month.found;
	return result;
}

int check_prekeys(
	int prekeys, uint32_t month, const struct chain_keys *keys, struct store_checked *total)
{
	struct store_checked found = {0};
	char name[16];
	snprintf(name, sizeof(name), "%u", month);
	const int folder = openat(prekeys, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	if (folder < 0)
		return errno == ENOENT ? 0 : -errno;
	int result = read_month(folder, keys, &found);
	for (unsigned i = 1; i < TRIES && result == 0 && found.damaged_prekeys; i++)
		result = read_month(folder, keys, &found);
	close(folder);
	total->bundles += found.bundles;
	total->items += found.items;
	total->damaged_prekeys += found.damaged_prekeys;
	total->bytes += found.bytes;
	return result == -ENOENT ? 0 : result; // the month is over, and its files are gone
}
