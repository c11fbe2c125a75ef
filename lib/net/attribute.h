// SPDX-License-Identifier: BSD-3-Clause
// Reads rtnetlink's attributes about interfaces, with bounds and at any alignment.
#pragma once

#include "lib/net/interface_verdict.h"

#include <linux/rtnetlink.h>

#include <stddef.h>
#include <string.h>

struct attribute {
	uint16_t type;
	const uint8_t *data;
	size_t length;
};

// Takes the next attribute off *position. false: there is none.
static inline bool attribute_take(const uint8_t **position, size_t *left, struct attribute *out)
{
	struct rtattr header;

	if (*left < sizeof(header))
		return false;
	memcpy(&header, *position, sizeof(header));
	if (header.rta_len < sizeof(header) || header.rta_len > *left)
		return false;
	out->type = header.rta_type & (uint16_t)NLA_TYPE_MASK;
	out->data = *position + RTA_LENGTH(0);
	out->length = header.rta_len - RTA_LENGTH(0);
	size_t step = RTA_ALIGN(header.rta_len);
	step = step > *left ? *left : step;
	*position += step;
	*left -= step;
	return true;
}

static inline void attribute_name(
	const struct attribute *attribute, char out[static INTERFACE_NAME_SIZE])
{
	size_t length = strnlen((const char *)attribute->data, attribute->length);

	if (length >= INTERFACE_NAME_SIZE)
		length = INTERFACE_NAME_SIZE - 1;
	memcpy(out, attribute->data, length);
	out[length] = '\0';
}

static inline uint32_t attribute_number(const struct attribute *attribute)
{
	uint32_t number = 0;

	if (attribute->length >= sizeof(number))
		memcpy(&number, attribute->data, sizeof(number));
	return number;
}

// Returns the attribute of this type in a list, or an empty one.
static inline struct attribute attribute_find(struct attribute list, uint16_t type)
{
	struct attribute attribute;

	while (attribute_take(&list.data, &list.length, &attribute))
		if (attribute.type == type)
			return attribute;
	return (struct attribute){.data = list.data};
}
