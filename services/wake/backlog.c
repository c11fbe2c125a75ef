// SPDX-License-Identifier: BSD-3-Clause
// See backlog.h.
#include "services/wake/backlog.h"

#include "lib/file/file.h"

#include <sodium.h>

#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

static void write_slots(int fd, uint32_t first, const uint8_t *addresses, size_t count)
{
	(void)!pwrite(fd, addresses, count * EPOCH_ADDRESS_SIZE, (off_t)first * EPOCH_ADDRESS_SIZE);
}

uint32_t backlog_add(
	struct backlog *backlog, int fd, const uint8_t address[static EPOCH_ADDRESS_SIZE])
{
	const uint32_t slot = backlog->free_count > 0 ? backlog->free[--backlog->free_count]
						      : backlog->slot_count++;
	write_slots(fd, slot, address, 1);
	return slot;
}

void backlog_remove(struct backlog *backlog, int fd, uint32_t slot)
{
	static const uint8_t zeros[EPOCH_ADDRESS_SIZE];
	write_slots(fd, slot, zeros, 1);
	backlog->free[backlog->free_count++] = slot;
}

// Empties the file. Returns the number of its slots, and their copy for sodium_free. New pages then
// count for this process, whose unit forbids swap.
static size_t take_slots(int fd, uint8_t **slots)
{
	struct stat status;
	const size_t size = fstat(fd, &status) == 0 ? (size_t)status.st_size : 0;
	const size_t count = MIN(size / EPOCH_ADDRESS_SIZE, BACKLOG_SLOTS);
	*slots = count > 0 ? sodium_allocarray(count, EPOCH_ADDRESS_SIZE) : NULL;
	const bool is_read = *slots && file_read_at(fd, 0, *slots, count * EPOCH_ADDRESS_SIZE);
	(void)!ftruncate(fd, 0);
	return is_read ? count : 0;
}

bool backlog_drain(int fd, void (*take)(void *context, const uint8_t *address), void *context)
{
	uint8_t *slots;
	const size_t count = take_slots(fd, &slots);
	for (size_t i = 0; i < count; i++)
		if (!sodium_is_zero(slots + i * EPOCH_ADDRESS_SIZE, EPOCH_ADDRESS_SIZE))
			take(context, slots + i * EPOCH_ADDRESS_SIZE);
	sodium_free(slots);
	return count > 0;
}

// Both descriptors may name the same file.
void backlog_move(int *fd, int next)
{
	if (*fd >= 0) {
		uint8_t *slots;
		const size_t count = take_slots(*fd, &slots);
		if (count > 0)
			write_slots(next, 0, slots, count);
		sodium_free(slots);
		close(*fd);
	}
	*fd = next;
}
