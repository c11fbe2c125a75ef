// SPDX-License-Identifier: BSD-3-Clause
// The number of waiting pushes, in the store's folder. It tells the next process how many were lost
// with the backlog. The file has 4 bytes, little endian. If it cannot be written, only that report
// is wrong. The event loop's thread.
#pragma once

#include <uv.h>

// All zeros: closed.
struct disk_count {
	uv_loop_t *loop;
	uv_work_t work;
	int fd;
	uint32_t wanted, written; // belong to the pool's thread while is_writing
	bool is_writing;
};

// Returns the last number of the process before, or 0.
uint32_t disk_count_open(struct disk_count *count, uv_loop_t *loop, const char *folder);
// Has a thread write and sync the number. Call it every second.
void disk_count_update(struct disk_count *count, uint32_t number);
// Runs the loop until that thread is done.
void disk_count_settle(const struct disk_count *count);
// Writes the last number. Follows disk_count_settle.
void disk_count_close(struct disk_count *count, uint32_t number);
