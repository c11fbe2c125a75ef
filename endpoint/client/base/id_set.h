// SPDX-License-Identifier: BSD-3-Clause
// A set of ids of 16 bytes that grows as needed. One thread.
#pragma once

#include <stdint.h>

enum { ID_SET_ID_SIZE = 16 };

// Zeros: empty.
struct id_set {
	void *root;
};

bool id_set_has(const struct id_set *set, const uint8_t id[static ID_SET_ID_SIZE]);
// Adds the id, unless it is there or memory has run out.
void id_set_add(struct id_set *set, const uint8_t id[static ID_SET_ID_SIZE]);
void id_set_remove(struct id_set *set, const uint8_t id[static ID_SET_ID_SIZE]);
void id_set_clear(struct id_set *set);
