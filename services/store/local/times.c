// SPDX-License-Identifier: BSD-3-Clause
// Keeps the times of files from telling when a client came. An inode's change time can only be set
// to the present. So a sweep sets all times of all files to the present, used or not. It runs on a
// thread of the pool. spares.h covers the time of birth.
#include "services/store/local/private.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

// The pause between two sweeps grows with the files, so that a large store is not kept busy.
enum { PAUSE_LEAST_MS = 10000, PAUSE_EACH_MS = 20, PAUSE_MOST_MS = 3600000 };

// Touches a file or folder, and `depth` levels within it. Returns how many were touched.
static uint64_t touch(int parent, const char *name, unsigned depth)
{
	// The time of an unfinished chunk tells when to delete it.
	const bool enters = depth > 0 && strcmp(name, "unfinished") != 0;
	const int fd =
		enters ? openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW) : -1;
	DIR *folder = fd < 0 ? NULL : fdopendir(fd);
	uint64_t count = 1;
	if (folder) {
		for (const struct dirent *item; (item = readdir(folder));)
			if (item->d_name[0] != '.')
				count += touch(fd, item->d_name, depth - 1);
		closedir(folder);
	} else if (fd >= 0) {
		close(fd);
	}
	utimensat(parent, name, NULL, AT_SYMLINK_NOFOLLOW);
	return count;
}

uint64_t store_times_sweep(const struct local_store *store)
{
	return touch(store->folder, "letters", 2) + touch(store->folder, "blobs", 2) +
	       touch(store->folder, "piles", 2) + touch(store->folder, "spare", 0) +
	       touch(store->folder, "records", 2) + touch(store->folder, ".", 0);
}

static void sweep(struct pool_job *job)
{
	struct local_store *store = job->store;
	if (store->times.refills)
		spares_refill(&store->spares);
	store->times.touched = store_times_sweep(store);
}

static void swept(struct pool_job *job)
{
	struct store_times *times = &job->store->times;
	const uint64_t pause = PAUSE_LEAST_MS + times->touched * PAUSE_EACH_MS;
	times->due_ms = uv_now(job->store->loop) + (pause < PAUSE_MOST_MS ? pause : PAUSE_MOST_MS);
	times->running = false;
}

void store_times_tick(struct local_store *store)
{
	struct store_times *times = &store->times;
	const bool refills = times->epoch != store->now;
	if (times->running || store->closing || (!refills && uv_now(store->loop) < times->due_ms))
		return;
	*times = (struct store_times){.job = {.run = sweep, .ran = swept},
		.epoch = store->now,
		.refills = refills,
		.running = true};
	files_start(store, &times->job);
}
