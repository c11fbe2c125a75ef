// SPDX-License-Identifier: BSD-3-Clause
// See file_users.h.
#include "controlplane/turn/file_users.h"

#include "lib/config/config.h"
#include "lib/file/stamp.h"

#include <uv.h>

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LOOK_NS = 1000000000 };

struct file_users {
	uv_thread_t thread;
	bool runs; // the thread was started; event loop only
	// Of the file at the last reading; 0: read it again. The thread only, once it runs.
	uint64_t stamp;
	uv_mutex_t lock; // guards the members below
	uv_cond_t wake;
	char path[CONFIG_PATH_SIZE];          // empty: no file; event loop writes
	bool stops;                           // event loop writes
	struct user_table table;              // thread writes
	char trouble[USER_FILE_TROUBLE_SIZE]; // of the last reading; thread writes
	bool is_outdated;                     // the table is from an earlier reading; thread writes
	struct user_table bridged;            // event loop fills, thread clears
	bool is_bridge_new;                   // no look has begun since it was filled; both write
};

static void look(struct file_users *users, const char *path)
{
	struct user_table next = {0};
	char trouble[USER_FILE_TROUBLE_SIZE] = "";
	bool is_young = false;
	const uint64_t stamp = file_stamp(path, &is_young);

	if (stamp != 0 && stamp == users->stamp)
		return;
	const int result = path[0] != 0 ? user_file_read(path, &next, trouble) : 0;
	users->stamp =
		is_young || result == -EAGAIN || result == -EIO || result == -ENOMEM ? 0 : stamp;
	uv_mutex_lock(&users->lock);
	const bool has_grown = !users->table.is_whole && next.count >= users->table.count;
	users->is_outdated = path[0] != 0 && (result < 0 || !(next.is_whole || has_grown));
	if (!users->is_outdated) {
		const struct user_table earlier = users->table;
		users->table = next;
		next = earlier;
	}
	memcpy(users->trouble, trouble, sizeof(trouble));
	uv_mutex_unlock(&users->lock);
	user_table_clear(&next);
}

static void watch(void *context)
{
	struct file_users *users = context;
	char path[CONFIG_PATH_SIZE];
	sigset_t all;

	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, NULL);
	uv_mutex_lock(&users->lock);
	while (!users->stops) {
		memcpy(path, users->path, sizeof(path));
		users->is_bridge_new = false;
		uv_mutex_unlock(&users->lock);
		look(users, path);
		uv_mutex_lock(&users->lock);
		if (users->is_bridge_new)
			continue;
		user_table_clear(&users->bridged);
		if (!users->stops && strcmp(path, users->path) == 0)
			uv_cond_timedwait(&users->wake, &users->lock, LOOK_NS);
	}
	uv_mutex_unlock(&users->lock);
}

struct file_users *file_users_open(const char *path)
{
	struct file_users *users = calloc(1, sizeof(*users));

	if (users == NULL || uv_mutex_init(&users->lock) != 0)
		goto free_users;
	if (uv_cond_init(&users->wake) != 0)
		goto destroy_lock;
	snprintf(users->path, sizeof(users->path), "%s", path);
	look(users, path);
	return users;
destroy_lock:
	uv_mutex_destroy(&users->lock);
free_users:
	free(users);
	return NULL;
}

void file_users_close(struct file_users *users)
{
	uv_mutex_lock(&users->lock);
	users->stops = true;
	uv_cond_signal(&users->wake);
	uv_mutex_unlock(&users->lock);
	if (users->runs)
		uv_thread_join(&users->thread);
	user_table_clear(&users->table);
	user_table_clear(&users->bridged);
	uv_cond_destroy(&users->wake);
	uv_mutex_destroy(&users->lock);
	free(users);
}

void file_users_follow(struct file_users *users, const char *path)
{
	if (strcmp(users->path, path) != 0) {
		uv_mutex_lock(&users->lock);
		snprintf(users->path, sizeof(users->path), "%s", path);
		uv_cond_signal(&users->wake);
		uv_mutex_unlock(&users->lock);
	}
	if (!users->runs && path[0] != 0)
		users->runs = uv_thread_create(&users->thread, watch, users) == 0;
}

void file_users_bridge(struct file_users *users, struct user_table *dropped)
{
	if (users->runs && dropped->count > 0) {
		uv_mutex_lock(&users->lock);
		const struct user_table earlier = users->bridged;
		users->bridged = *dropped;
		*dropped = earlier;
		users->is_bridge_new = true;
		uv_cond_signal(&users->wake);
		uv_mutex_unlock(&users->lock);
	}
	user_table_clear(dropped);
}

bool file_users_find(struct file_users *users, const char *name, size_t length,
	uint8_t key[static USER_KEY_SIZE])
{
	uv_mutex_lock(&users->lock);
	const bool found = user_table_find(&users->bridged, name, length, key) ||
			   user_table_find(&users->table, name, length, key);
	uv_mutex_unlock(&users->lock);
	return found;
}

size_t file_users_count(struct file_users *users)
{
	uv_mutex_lock(&users->lock);
	const size_t count = users->table.count > 0 ? users->table.count : users->bridged.count;
	uv_mutex_unlock(&users->lock);
	return count;
}

void file_users_warn(struct file_users *users, struct warnings *warnings)
{
	uv_mutex_lock(&users->lock);
	if (users->path[0] != 0 && users->trouble[0] != 0)
		status_warn(warnings, "[turn] user-file %s: %s%s", users->path, users->trouble,
			users->is_outdated && users->table.count > 0
				? "; the earlier users stay in force"
				: "");
	uv_mutex_unlock(&users->lock);
}
