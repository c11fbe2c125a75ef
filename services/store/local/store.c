// SPDX-License-Identifier: BSD-3-Clause
// The store's folder: its format, its lock, and the parts that are in it.
#include "services/store/local/private.h"

#include "lib/log/advice.h"

#include <sodium.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

enum { SETTLE_MS = 600000 };

static const char format_line[] = STORE_FORMAT;

__attribute__((format(printf, 3, 4))) static int fail(
	char *error, int result, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(error, STORE_ERROR_SIZE, format, arguments);
	va_end(arguments);
	return result;
}

// ---- parts ----

static int insert(struct local_store *store, struct part *part)
{
	unsigned at = store->part_count;
	struct part **grown =
		at == PARTS_MAX ? NULL : realloc(store->parts, (at + 1) * sizeof(struct part *));
	if (!grown)
		return -ENOMEM;
	store->parts = grown;
	for (; at > 0 && (grown[at - 1]->epoch > part->epoch ||
				 (grown[at - 1]->epoch == part->epoch &&
					 grown[at - 1]->number > part->number));
		at--)
		grown[at] = grown[at - 1];
	grown[at] = part;
	store->part_count++;
	return 0;
}

static struct part *new_part(const struct local_store *store, uint32_t epoch, uint32_t number)
{
	struct part *part = calloc(1, sizeof(*part));
	if (!part)
		return NULL;
	part->epoch = epoch;
	part->number = number;
	part->listed = UINT32_MAX;
	part->folder = part->letters = part->entries = -1;
	if (chain_keys_of(&store->chain, epoch, &part->keys))
		return part;
	free(part);
	return NULL;
}

uint32_t store_behind(const struct local_store *store)
{
	const uint32_t behind = store->arrival - store->now;
	return behind < PART_BEHIND_MAX ? behind : PART_BEHIND_MAX;
}

struct part *store_part_add(struct local_store *store, uint32_t epoch)
{
	const struct part *last = store->part_count ? store->parts[store->part_count - 1] : NULL;
	const bool same = last && last->epoch == epoch;
	const uint32_t next = same ? last->number + 1 : 0;
	const uint32_t behind = store_behind(store) << PART_BEHIND_SHIFT;
	struct part *part = new_part(store, epoch, next > behind ? next : behind);
	if (!part)
		return NULL;
	part->made = store->now;
	part->floor = same ? last->highest : 0;
	if (epoch == store->opened && part->floor < store->first_number)
		part->floor = store->first_number;
	part->highest = part->floor;
	if (insert(store, part) == 0)
		return part;
	part_close(part);
	free(part);
	return NULL;
}

uint32_t store_part_delete(struct local_store *store, struct part *part, uint32_t at)
{
	store->counts.deleted++;
	part->left.letters--;
	if (part->state == PART_SORTED) {
		part->left.kib -= entry_kib(&part->index.entries[at]);
		part->gone_kib += entry_kib(&part->index.entries[at]);
		letter_index_delete(&part->index, at);
		return UINT32_MAX;
	}
	struct store_entry *entry = &part->table.entries[at];
	part->left.kib -= entry_kib(entry);
	part->gone_kib += entry_kib(entry);
	__atomic_store_n(&entry->place, entry->place | (uint32_t)ENTRY_GONE << ENTRY_PLACE_BITS,
		__ATOMIC_RELAXED);
	if (part->state == PART_SORTING) {
		if (part->deleted_count == part->deleted_room) {
			uint32_t room = part->deleted_room ? 2 * part->deleted_room : 64;
			uint32_t *grown = realloc(part->deleted, room * sizeof(*grown));
			if (!grown)
				return at; // it may come again after a restart
			part->deleted = grown;
			part->deleted_room = room;
		}
		part->deleted[part->deleted_count++] = at;
	}
	return at < part->listed ? at : UINT32_MAX;
}

// ---- opening ----

static int open_folder(struct local_store *store, const char *path, char *error)
{
	if (mkdir(path, 0700) != 0 && errno != EEXIST)
		return fail(error, -errno,
			"cannot make %s ([store] folder): %s; create it with write access for the "
			"user relay-services%s",
			path, strerror(errno), ADVICE_READ_ONLY(errno, "relay-services"));
	store->folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	store->format = store->folder < 0 ? -1
					  : openat(store->folder, "format",
						    O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (store->format < 0)
		return fail(error, -errno,
			"cannot open %s ([store] folder): %s; give the user relay-services write "
			"access%s",
			path, strerror(errno), ADVICE_READ_ONLY(errno, "relay-services"));
	if (flock(store->format, LOCK_EX | LOCK_NB) != 0)
		return fail(error, -EBUSY,
			"%s is in use by another relay-services; stop that process, or set [store] "
			"folder to another folder",
			path);
	return 0;
}

// Sets is_new: there was no store.
static int check_format(struct local_store *store, const char *path, bool *is_new, char *error)
{
	char line[64] = "";
	ssize_t size = pread(store->format, line, sizeof(line) - 1, 0);
	if (size == sizeof(format_line) - 1 && strcmp(line, format_line) == 0)
		return 0;
	if (strcmp(line, STORE_FORMAT_CEPH) == 0)
		return fail(error, -EREMOTE,
			"the store in %s has been moved to Ceph: set [store] rados and restart "
			"relay-controlplane, or empty that folder to begin a new local store",
			path);
	// A crash may have kept it from being written whole.
	*is_new = size >= 0 && size < (ssize_t)sizeof(format_line) &&
		  (memcmp(line, format_line, (size_t)size) == 0 ||
			  sodium_is_zero((const uint8_t *)line, (size_t)size));
	if (!*is_new)
		return fail(error, -EPROTONOSUPPORT,
			"%s is in another format, which this release cannot read (%.40s); start "
			"the release that wrote it, or set [store] folder to another folder",
			path, size > 0 ? line : strerror(errno));
	return 0;
}

// Last, so that a store without it is known to be without letters.
static int write_format(struct local_store *store)
{
	const ssize_t size = sizeof(format_line) - 1;
	if (pwrite(store->format, format_line, (size_t)size, 0) != size ||
		fsync(store->format) != 0 || fsync(store->folder) != 0)
		return errno ? -errno : -ENOSPC;
	return 0;
}

static int load_part(struct local_store *store, uint32_t epoch, uint32_t number)
{
	struct part *part = epoch >= store->chain.epoch ? new_part(store, epoch, number) : NULL;
	int result = part ? part_load(part, store->letters) : -ENOENT;
	if (result == 0)
		result = insert(store, part);
	if (result == 0) {
		store->counts.mended += part->mended;
		return 0;
	}
	if (part)
		part_close(part);
	free(part);
	// It has expired, or no letter was ever written to it.
	if (result == -ENOENT)
		part_remove(epoch, number, store->letters);
	return result == -ENOENT ? 0 : result;
}

// The highest number that a part has given may be lost, with its entries in a power cut, or in a
// damaged index. Each of its letters, which take a KiB at least, got the next one at most.
static void raise_numbers(struct local_store *store)
{
	uint32_t epoch = 0, before = 0;
	for (unsigned i = 0; i < store->part_count; i++) {
		struct part *part = store->parts[i];
		const uint32_t most = (part->epoch == epoch ? before : 0) + part->end;
		part->highest = part->highest > most ? part->highest : most;
		epoch = part->epoch;
		before = part->highest;
	}
}

static int load_parts(struct local_store *store, const char *path, char *error)
{
	int copy = dup(store->letters), result = 0;
	DIR *folder = copy < 0 ? NULL : fdopendir(copy);
	if (!folder)
		return fail(error, -errno, "cannot read %s/letters: %s", path, strerror(errno));
	for (struct dirent *item; result == 0 && (item = readdir(folder));) {
		unsigned epoch, number;
		char rest;
		if (sscanf(item->d_name, "%u.%u%c", &epoch, &number, &rest) != 2)
			continue;
		result = load_part(store, epoch, number);
		if (result != 0)
			fail(error, result,
				"cannot read %s/letters/%s: %s; if the disk is healthy, move that "
				"folder away (its letters will be lost)",
				path, item->d_name, strerror(-result));
	}
	closedir(folder);
	raise_numbers(store);
	return result;
}

static int open_letters(struct local_store *store, const char *path, bool is_new, char *error)
{
	int result = chain_open(&store->chain, store->folder, store->now, is_new);
	if (result != 0)
		return fail(error, result,
			"cannot read %s/chain: %s; without it letters cannot be read: restore it, "
			"or set [store] folder to another folder",
			path, strerror(-result));
	if (mkdirat(store->folder, "letters", 0700) != 0 && errno != EEXIST)
		return fail(error, -errno, "cannot make %s/letters: %s", path, strerror(errno));
	store->letters =
		openat(store->folder, "letters", O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	if (store->letters < 0)
		return fail(error, -errno, "cannot open %s/letters: %s", path, strerror(errno));
	result = is_new ? write_format(store) : load_parts(store, path, error);
	if (is_new && result != 0)
		return fail(error, result, "cannot write %s/format: %s", path, strerror(-result));
	return result;
}

static void on_prepare(uv_prepare_t *prepare)
{
	store_group_send(prepare->data);
	prekey_batches_send(prepare->data);
	record_tables_send(prepare->data);
}

static void close_fd(int fd)
{
	if (fd >= 0)
		close(fd);
}

static void free_store(struct local_store *store)
{
	for (unsigned i = 0; i < store->part_count; i++) {
		part_close(store->parts[i]);
		free(store->parts[i]);
	}
	free(store->parts);
	store_group_close(store);
	prekey_batches_close(store);
	record_tables_close(store);
	files_close(store);
	chain_close(&store->chain);
	close_fd(store->spares.folder);
	close_fd(store->letters);
	close_fd(store->folder);
	close_fd(store->format);
	free(store);
}

// Above those that another store has given in this epoch, if the disk was replaced or restored:
// owners delete up to the number that they have seen. It grows faster than a queue may.
static uint32_t number_from_clock(void)
{
	enum { SECONDS = 1 << 20, EACH = 1 << 10 };
	return (uint32_t)time(NULL) % SECONDS * EACH;
}

// A clock that is far from where it was is not believed at once: what it would delete is gone.
static void look_at_clock(struct local_store *store, uint32_t epoch, uint32_t known)
{
	const uint32_t far = store_day(store);
	if (epoch > known + far || epoch + far < known)
		store->settled_ms = uv_now(store->loop) + SETTLE_MS;
	store->now = epoch;
	if (epoch > store->arrival)
		store->arrival = epoch;
}

int local_open(const struct store_config *config, struct uv_loop_s *loop, uint32_t epoch,
	struct store **out, char error[static STORE_ERROR_SIZE])
{
	struct local_store *store = calloc(1, sizeof(*store));
	bool is_new = false;
	if (!store)
		return fail(error, -ENOMEM, "out of memory");
	store->base.backend = &local_backend;
	store->loop = loop;
	store->config = *config;
	store->folder = store->letters = store->format = store->chain.fd = -1;
	store->files.folder = store->spares.folder = -1;
	pthread_mutex_init(&store->files.lock, NULL);
	pthread_mutex_init(&store->files.writers_lock, NULL);
	store->now = epoch;
	int result = open_folder(store, config->folder, error);
	if (result == 0)
		result = check_format(store, config->folder, &is_new, error);
	if (result == 0)
		result = open_letters(store, config->folder, is_new, error);
	if (result == 0 && (result = files_open(store)) != 0)
		fail(error, result, "cannot open %s/blobs: %s", config->folder, strerror(-result));
	if (result == 0 &&
		(store_group_open(store) != 0 || prekey_batches_open(store, config->folder) != 0 ||
			record_tables_open(store, config->folder) != 0))
		result = fail(error, -ENOMEM, "out of memory");
	if (result != 0) {
		free_store(store);
		return result;
	}
	store->config.folder = NULL;
	spares_open(&store->spares, store->folder, config->spares);
	store->times.epoch = epoch;
	store->arrival =
		store->part_count ? store->parts[store->part_count - 1]->epoch : store->chain.epoch;
	const uint32_t newest = files_newest(&store->files);
	const uint32_t known = store->part_count ? store->arrival : epoch;
	look_at_clock(
		store, epoch, newest && (newest > known || !store->part_count) ? newest : known);
	store->opened = store->arrival;
	store->first_number = number_from_clock();
	uv_prepare_init(loop, &store->prepare);
	store->prepare.data = store;
	uv_prepare_start(&store->prepare, on_prepare);
	*out = &store->base;
	return 0;
}

static void on_closed(uv_handle_t *handle)
{
	free_store(handle->data);
}

void local_settle(struct store *base)
{
	struct local_store *store = (struct local_store *)base;
	store->closing = true;
	store_group_send(store);
	prekey_batches_send(store);
	record_tables_send(store);
	while (store->busy > 0) {
		uv_run(store->loop, UV_RUN_ONCE);
		store_group_send(store);
		prekey_batches_send(store);
		record_tables_send(store);
	}
}

void local_close(struct store *base)
{
	struct local_store *store = (struct local_store *)base;
	local_settle(base);
	store_times_sweep(store);
	uv_prepare_stop(&store->prepare);
	uv_close((uv_handle_t *)&store->prepare, on_closed);
	uv_run(store->loop, UV_RUN_NOWAIT);
}

void local_tick(struct store *base, uint32_t epoch)
{
	struct local_store *store = (struct local_store *)base;
	look_at_clock(store, epoch, store->now);
	store_clean(store);
	files_tick(store);
	store_times_tick(store);
	store->tables.sweep_due = true;
}

void local_count_days(
	const struct store *base, uint32_t epoch_seconds, struct store_day out[static STORE_DAYS])
{
	const struct local_store *store = (const struct local_store *)base;
	enum { DAY_S = 86400 };
	const uint64_t today = (uint64_t)store->now * epoch_seconds / DAY_S;
	memset(out, 0, STORE_DAYS * sizeof(*out));
	for (unsigned i = 0; i < store->part_count; i++) {
		const struct part *part = store->parts[i];
		const uint64_t day = (uint64_t)part->epoch * epoch_seconds / DAY_S;
		const uint64_t ago = day < today ? today - day : 0;
		struct store_day *at = &out[ago < STORE_DAYS ? ago : STORE_DAYS - 1];
		at->letters += part->left.letters;
		at->kib += part->left.kib;
	}
}

// Returns the bytes that a part's letters take on the disk. Deleted ones take theirs until the
// cleaner has freed it.
static uint64_t part_used(const struct part *part)
{
	struct stat st;
	if (part->state == PART_SORTED && fstat(part->letters, &st) == 0)
		return (uint64_t)st.st_blocks * S_BLKSIZE;
	return ((uint64_t)part->left.kib + part->gone_kib) * 1024;
}

// Returns the bytes that prekeys and records take on the disk.
static uint64_t months_used(const struct local_store *store)
{
	const uint32_t last = services_month(store->now) + STORE_MONTHS_AHEAD;
	uint64_t used = prekey_month_used(store->tables.folder, STORE_LASTING);
	for (uint32_t month = prekey_oldest_month(store); month <= last; month++)
		used += prekey_month_used(store->prekeys.folder, month) +
			prekey_month_used(store->tables.folder, month);
	return used;
}

struct store_counts local_counts(struct store *base)
{
	struct local_store *store = (struct local_store *)base;
	struct store_counts counts = store->counts;
	struct statvfs disk;
	counts.usable = store_usable(store);
	counts.full = counts.usable == 0;
	counts.clock_jumped = uv_now(store->loop) < store->settled_ms;
	files_add_counts(&store->files, &counts);
	if (fstatvfs(store->folder, &disk) == 0) {
		counts.disk_free = (uint64_t)disk.f_bavail * disk.f_frsize;
		counts.disk_bytes = (uint64_t)disk.f_blocks * disk.f_frsize;
	}
	counts.used = counts.chunk_bytes + months_used(store);
	for (unsigned i = 0; i < store->part_count; i++) {
		counts.used += part_used(store->parts[i]);
		counts.letters += store->parts[i]->left.letters;
		counts.bytes += (uint64_t)store->parts[i]->left.kib * 1024;
	}
	return counts;
}

const struct store_backend local_backend = {STORE_FUNCTIONS(STORE_ENTRY, local)};
