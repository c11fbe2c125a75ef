// SPDX-License-Identifier: BSD-3-Clause
// See prekey_record.h.
#include "services/store/local/prekey_record.h"

#include <string.h>
#include <unistd.h>

bool prekey_record_read(struct prekey_record *out, const void *value, size_t size)
{
	if (size != sizeof(*out))
		return false;
	memcpy(out, value, sizeof(*out));
	return out->count <= SERVICES_ITEMS_MAX && out->taken <= out->count;
}

off_t prekey_batch_position(uint32_t place, unsigned number)
{
	return (off_t)(place - 1) * BATCH_PLACE_SIZE + (off_t)number * PREKEY_ITEM_ROOM;
}

bool prekey_batch_read_item(int items, const struct chain_keys *keys,
	const uint8_t mark[static SEAL_MARK_SIZE], const struct prekey_record *record,
	unsigned number, uint8_t out[static SERVICES_ITEM_SIZE])
{
	uint8_t sealed[PREKEY_ITEM_ROOM];
	return record->place != 0 &&
	       pread(items, sealed, sizeof(sealed), prekey_batch_position(record->place, number)) ==
		       sizeof(sealed) &&
	       seal_open(keys, mark, number, sealed, SERVICES_ITEM_SIZE, out);
}
