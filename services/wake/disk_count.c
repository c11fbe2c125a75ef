// SPDX-License-Identifier: BSD-3-Clause
// See disk_count.h.
#include "services/wake/disk_count.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

uint32_t disk_count_open(struct disk_count *count, uv_loop_t *loop, const char *folder)
{
	char path[PATH_MAX];
	uint32_t number;
	snprintf(path, sizeof(path), "%s/push-count", folder);
	const int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return 0;
	if (read(fd, &number, sizeof(number)) != sizeof(number))
		number = 0;
	*count = (struct disk_count){.loop = loop, .work.data = count, .fd = fd, .written = number};
	return number;
}

static void write_number(uv_work_t *work)
{
	struct disk_count *count = work->data;
	const uint32_t number = count->wanted;
	futimens(count->fd, NULL); // or the file's times would tell when the last letter came
	if (number != count->written &&
		pwrite(count->fd, &number, sizeof(number), 0) == sizeof(number) &&
		fdatasync(count->fd) == 0)
		count->written = number;
}

static void on_written(uv_work_t *work, int status)
{
	(void)status;
	((struct disk_count *)work->data)->is_writing = false;
}

void disk_count_update(struct disk_count *count, uint32_t number)
{
	if (!count->loop || count->is_writing)
		return;
	count->wanted = number;
	count->is_writing = true;
	uv_queue_work(count->loop, &count->work, write_number, on_written);
}

void disk_count_settle(const struct disk_count *count)
{
	while (count->is_writing)
		uv_run(count->loop, UV_RUN_ONCE);
}

void disk_count_close(struct disk_count *count, uint32_t number)
{
	if (!count->loop)
		return;
	count->wanted = number;
	write_number(&count->work);
	close(count->fd);
	*count = (struct disk_count){0};
}
