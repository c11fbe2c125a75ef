// SPDX-License-Identifier: BSD-3-Clause
// topic: net
// The names of a NIC's interrupts. Byte 0 is the number of channels, and each line is a name.
#include "lib/net/queue_interrupts.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct interface_interrupt items[16] = {};
	struct interface_interrupts all = {items, 1};
	size_t length = 0;
	for (size_t i = 1; i < size; i++)
		if (data[i] == '\n' && all.count < sizeof(items) / sizeof(*items)) {
			all.count++;
			length = 0;
		} else if (length + 1 < sizeof(items->name)) {
			items[all.count - 1].name[length++] = (char)data[i];
		}
	for (size_t i = 0; size > 0 && i < all.count; i++)
		if (queue_interrupts_queue(&all, i, "eth0", data[0] + 1u) !=
				QUEUE_INTERRUPTS_NONE &&
			!strpbrk(items[i].name, "0123456789"))
			abort();
	return 0;
}
