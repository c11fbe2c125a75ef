// SPDX-License-Identifier: BSD-3-Clause
// See id_set.h.
#include "endpoint/client/base/id_set.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

static int compare(const void *a, const void *b)
{
	return memcmp(a, b, ID_SET_ID_SIZE);
}

bool id_set_has(const struct id_set *set, const uint8_t id[static ID_SET_ID_SIZE])
{
	return tfind(id, &set->root, compare) != NULL;
}

void id_set_add(struct id_set *set, const uint8_t id[static ID_SET_ID_SIZE])
{
	void *copy = id_set_has(set, id) ? NULL : malloc(ID_SET_ID_SIZE);

	if (copy == NULL)
		return;
	memcpy(copy, id, ID_SET_ID_SIZE);
	if (tsearch(copy, &set->root, compare) == NULL)
		free(copy);
}

void id_set_remove(struct id_set *set, const uint8_t id[static ID_SET_ID_SIZE])
{
	void **node = tfind(id, &set->root, compare);

	if (node == NULL)
		return;
	void *copy = *node;
	tdelete(id, &set->root, compare);
	free(copy);
}

void id_set_clear(struct id_set *set)
{
	tdestroy(set->root, free);
	set->root = NULL;
}
