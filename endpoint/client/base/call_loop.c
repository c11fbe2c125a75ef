// SPDX-License-Identifier: BSD-3-Clause
// See call_loop.h.
#include "endpoint/client/base/private.h"

#include "lib/file/inbox.h"

#include <errno.h>
#include <string.h>

bool call_loop_allow(struct br *br, bool may_nest)
{
	const bool before = br->calls.may_nest;

	br->calls.may_nest = may_nest;
	return before;
}

int call_loop_wait(struct br *br, int (*work)(void *data), void *data)
{
	struct call_loop *calls = &br->calls;
	const bool was_nested = calls->is_nested;

	if (!was_nested && (calls->talks == 0 || !calls->may_nest))
		return work != NULL ? work(data) : 0;
	calls->is_nested = true;
	br->depth++;
	const int result = host_run_beside_calls(br->base.host, work, data);
	br->depth--;
	calls->is_nested = was_nested;
	return result;
}

void call_loop_yield(void *br)
{
	(void)call_loop_wait(br, NULL, NULL);
}

static int keep_file(void *file)
{
	return inbox_keep(file);
}

int call_loop_keep(struct br *br, struct inbox *file)
{
	return call_loop_wait(br, keep_file, file);
}

// ---- the storage ----

struct request {
	struct file_storage *files;
	const char *name;
	const void *data;
	size_t size;
	int lock;
};

static struct br *client_of(void *files)
{
	return (struct br *)((char *)files - offsetof(struct br, files));
}

static int write_file(void *request)
{
	const struct request *r = request;
	return r->files->storage.write(r->files, r->name, r->data, r->size);
}

static int lock_file(void *request)
{
	const struct request *r = request;
	return r->files->storage.lock(r->files, r->name);
}

// Waits for the disk too, because the last close of a replaced file frees its blocks.
static int unlock_file(void *request)
{
	const struct request *r = request;

	r->files->storage.unlock(r->files, r->lock);
	return 0;
}

static int write_record(void *files, const char *name, const void *data, size_t size)
{
	return call_loop_wait(
		client_of(files), write_file, &(struct request){files, name, data, size, -1});
}

// Returns the lock's place in call_loop.locks.
static int lock_record(void *files, const char *name)
{
	struct br *br = client_of(files);
	struct call_loop_lock *locks = br->calls.locks;
	int at = -ENOLCK;

	for (int i = 0; i < CALL_LOOP_LOCKS; i++)
		if (locks[i].name == NULL)
			at = i;
		else if (strcmp(locks[i].name, name) == 0)
			return -EDEADLK;
	if (at < 0)
		return at;
	locks[at].name = name;
	locks[at].number =
		call_loop_wait(br, lock_file, &(struct request){.files = files, .name = name});
	if (locks[at].number >= 0)
		return at;
	locks[at].name = NULL;
	return locks[at].number;
}

static void unlock_record(void *files, int at)
{
	struct br *br = client_of(files);
	struct call_loop_lock *lock = &br->calls.locks[at];

	lock->name = NULL;
	(void)call_loop_wait(
		br, unlock_file, &(struct request){.files = files, .lock = lock->number});
}

struct br_storage call_loop_storage(struct br *br)
{
	struct br_storage storage = br->files.storage;

	storage.write = write_record;
	storage.lock = lock_record;
	storage.unlock = unlock_record;
	return storage;
}
