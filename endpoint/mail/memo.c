// SPDX-License-Identifier: BSD-3-Clause
// See memo.h.
#include "endpoint/mail/memo.h"

#include <sodium.h>

#include <assert.h>

bool memo_get(const struct memo *memo, const struct memo_name *name, void *value, size_t size)
{
	for (unsigned i = 0; memo != NULL && i < memo->count; i++) {
		if (crypto_verify_32(memo->entries[i].name.bytes, name->bytes) != 0)
			continue;
		if (size > 0)
			memcpy(value, memo->entries[i].value, size);
		return true;
	}
	return false;
}

void memo_put(struct memo *memo, const struct memo_name *name, const void *value, size_t size)
{
	assert(size <= MEMO_VALUE_MAX);
	if (memo == NULL)
		return;
	struct memo_entry *entry = &memo->entries[memo->next];
	*entry = (struct memo_entry){.name = *name};
	if (size > 0)
		memcpy(entry->value, value, size);
	memo->next = (memo->next + 1) % MEMO_ENTRIES;
	if (memo->count < MEMO_ENTRIES)
		memo->count++;
}
