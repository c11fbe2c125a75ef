// SPDX-License-Identifier: BSD-3-Clause
// See pool.h.
#include "services/store/rados/pool.h"

#include "lib/text/decode.h"
#include "services/store/rados/transaction.h"
#include "lib/file/file.h"

#include <jansson.h>
#include <sodium.h>

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

enum { TIMEOUT_MS = 2000, REMOVED_AT_ONCE = 64, MOST_KEYS = 200000, CONF_SIZE = 64 << 10 };

int pool_fail(char error[static STORE_ERROR_SIZE], int result, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(error, STORE_ERROR_SIZE, format, arguments);
	va_end(arguments);
	return result;
}

int pool_explain(char error[static STORE_ERROR_SIZE], int result)
{
	if (result == -EAGAIN)
		return pool_fail(error, result,
			"Ceph does not answer: run ceph status, and check the network to its "
			"monitors and OSDs");
	if (result == -ENOSPC)
		return pool_fail(
			error, result, "the Ceph pool is full: add OSDs, or raise its quota");
	if (result == -EACCES)
		return pool_fail(error, result,
			"Ceph denies client.blindrelay access to the pool: give it the caps mon "
			"'allow r' and osd 'allow rw pool=POOL'");
	return pool_fail(error, result,
		"the Ceph pool fails (%s): run ceph health detail, and check that the pool is a "
		"replicated one; then restart relay-services",
		strerror(-result));
}

// ---- connecting ----

// Sets the time-outs, without which an operation waits for as long as its OSD is away. The
// operator's own value stays.
static void configure(struct pool *pool, unsigned least_ms)
{
	static const char *const timeouts[] = {
		"rados_osd_op_timeout", "rados_mon_op_timeout", "client_mount_timeout"};
	// The throttles would block a thread without a time-out. Jobs limit the operations instead.
	static const char *const fixed[][2] = {{"log_file", ""}, {"admin_socket", ""},
		{"log_to_stderr", "false"}, {"err_to_stderr", "false"},
		{"objecter_inflight_ops", "1000000"}, {"objecter_inflight_op_bytes", "4G"}};
	char text[32] = "";
	librados.conf_get(pool->cluster, timeouts[0], text, sizeof(text));
	const double own = strtod(text, NULL) * 1000;
	pool->timeout_ms = own >= 1000 && own <= 3600000 ? (unsigned)own : TIMEOUT_MS;
	if (pool->timeout_ms < least_ms)
		pool->timeout_ms = least_ms;
	snprintf(text, sizeof(text), "%u", pool->timeout_ms / 1000);
	for (size_t i = 0; i < sizeof(timeouts) / sizeof(*timeouts); i++)
		librados.conf_set(pool->cluster, timeouts[i], text);
	for (size_t i = 0; i < sizeof(fixed) / sizeof(*fixed); i++)
		librados.conf_set(pool->cluster, fixed[i][0], fixed[i][1]);
	pool->most_keys =
		librados.conf_get(pool->cluster, "osd_deep_scrub_large_omap_object_key_threshold",
			text, sizeof(text)) == 0
			? strtoull(text, NULL, 10)
			: MOST_KEYS;
}

// Returns a descriptor of a copy that librados can parse, or a negative errno. librados aborts at
// bytes beyond ASCII, and refuses a last line without its end.
static int plain_copy(const char *conf)
{
	char text[CONF_SIZE + 1];
	size_t size = 0, kept = 0;
	int result = file_read(conf, text, CONF_SIZE, &size);
	struct text given = text_decode(text, result == 0 ? size : 0, TEXT_UTF8_OR_UTF16);
	if (given.at == nullptr)
		result = -ENOMEM;
	for (size_t i = 0; result == 0 && i < given.size; i++)
		if ((unsigned char)given.at[i] < 0x80)
			text[kept++] = given.at[i];
	text_free(&given);
	text[kept++] = '\n';
	const int fd = result == 0 ? memfd_create("ceph.conf", MFD_CLOEXEC) : -1;
	if (result == 0 && (fd < 0 || write(fd, text, kept) != (ssize_t)kept))
		result = -ENOMEM;
	sodium_memzero(text, sizeof(text));
	if (result != 0 && fd >= 0)
		close(fd);
	return result != 0 ? result : fd;
}

static int read_conf(struct pool *pool, const char *conf, char *error)
{
	char monitors[8] = "", path[32];
	const int copy = plain_copy(conf);
	if (copy < 0)
		return pool_fail(error, copy,
			"cannot read %s ([store] rados): %s; the file must be readable by the user "
			"relay-services, and have at most 64 KiB",
			conf, strerror(-copy));
	snprintf(path, sizeof(path), "/proc/self/fd/%d", copy);
	const int result = librados.conf_read_file(pool->cluster, path);
	close(copy);
	if (result != 0)
		return pool_fail(error, result,
			"%s is not a configuration file of Ceph: write one with ceph config "
			"generate-minimal-conf",
			conf);
	// Without monitors, librados would search for them in DNS, with no time-out of ours.
	if (librados.conf_get(pool->cluster, "mon_host", monitors, sizeof(monitors)) == 0 &&
		!monitors[0])
		return pool_fail(error, -EINVAL,
			"%s names no monitor: set mon_host in its section [global]", conf);
	return 0;
}

static int connect_to(struct pool *pool, const char *conf, const char *name, char *error)
{
	int result = librados.connect(pool->cluster);
	if (result == -ETIMEDOUT)
		return pool_explain(error, -EAGAIN);
	if (result != 0)
		return pool_fail(error, result,
			"cannot log in to Ceph as client.blindrelay (%s): check mon_host and the "
			"key in %s; if that file names a keyring, the user relay-services must be "
			"able to read it",
			strerror(-result), conf);
	rados_ioctx_t io;
	result = librados.ioctx_create(pool->cluster, name, &io);
	if (result == -ENOENT)
		return pool_fail(error, result,
			"Ceph has no pool \"%s\": create it, or correct [store] rados and restart "
			"relay-controlplane",
			name);
	if (result != 0)
		return pool_explain(error, transaction_error(result));
	librados.ioctx_set_namespace(io, POOL_NAMESPACE);
	pool->io = io;
	pool->is_blocklisted = false;
	return 0;
}

int pool_open(struct pool *pool, const char *conf, const char *name, unsigned least_ms,
	char error[static STORE_ERROR_SIZE])
{
	const char *missing = librados_load();
	if (missing)
		return pool_fail(error, -ELIBACC,
			"[store] rados needs Ceph's library (%.200s): run apt install librados2",
			missing);
	int result = librados.create(&pool->cluster, "blindrelay");
	if (result != 0)
		return pool_explain(error, result);
	result = read_conf(pool, conf, error);
	if (result == 0) {
		configure(pool, least_ms);
		result = connect_to(pool, conf, name, error);
	}
	if (result != 0)
		pool_close(pool);
	return result;
}

void pool_close(struct pool *pool)
{
	if (pool->cluster)
		librados.shutdown(pool->cluster);
	// Notifications in flight use the context without a reference, until the shutdown is over.
	if (pool->io)
		librados.ioctx_destroy(pool->io);
	pool->io = pool->cluster = NULL;
}

bool pool_enter(struct pool *pool)
{
	pool->users++;
	return !pool->is_blocklisted;
}

void pool_leave(struct pool *pool)
{
	pool->users--;
}

// ---- space ----

static uint64_t number_of(const json_t *stats, const char *name)
{
	const json_int_t number = json_integer_value(json_object_get(stats, name));
	return number > 0 ? (uint64_t)number : 0;
}

struct pool_space pool_space_parse(
	const char *json, size_t size, const char *name, uint64_t letter_bytes)
{
	struct pool_space space = {0};
	json_t *answer = json_loadb(json, size, 0, NULL), *pool;
	size_t i;
	json_array_foreach(json_object_get(answer, "pools"), i, pool)
	{
		const char *own = json_string_value(json_object_get(pool, "name"));
		const json_t *stats = json_object_get(pool, "stats");
		if (!own || strcmp(own, name) != 0)
			continue;
		const uint64_t omap = number_of(stats, "stored_omap");
		const uint64_t stored = number_of(stats, "stored") +
					(letter_bytes > omap ? letter_bytes - omap : 0);
		const uint64_t quota = number_of(stats, "quota_bytes");
		space.bytes = stored + number_of(stats, "max_avail");
		if (quota > 0 && quota < space.bytes)
			space.bytes = quota;
		space.free = space.bytes > stored ? space.bytes - stored : 0;
	}
	json_decref(answer);
	return space;
}

int pool_space(struct pool *pool, const char *name, uint64_t letter_bytes, struct pool_space *out)
{
	const char *command = "{\"prefix\": \"df\", \"detail\": \"detail\", \"format\": \"json\"}";
	char *json = NULL, *status = NULL;
	size_t size = 0, status_size = 0;
	const int result = librados.mon_command(
		pool->cluster, &command, 1, NULL, 0, &json, &size, &status, &status_size);
	if (result == 0)
		*out = pool_space_parse(json, size, name, letter_bytes);
	librados.buffer_free(json);
	librados.buffer_free(status);
	return transaction_error(result);
}

// ---- listing ----

// Lists one page, and moves the cursor behind it.
static int remove_page(struct pool *pool, rados_object_list_cursor *at,
	rados_object_list_cursor end, bool (*goes)(const void *context, const char *name),
	const void *context)
{
	rados_object_list_item items[REMOVED_AT_ONCE] = {0};
	struct transaction transactions[REMOVED_AT_ONCE];
	unsigned count = 0;
	const int listed =
		librados.object_list(pool->io, *at, end, REMOVED_AT_ONCE, NULL, 0, items, at);
	if (listed < 0)
		return transaction_error(listed);
	for (int i = 0; i < listed; i++) {
		transaction_begin(
			&transactions[count], "%.*s", (int)items[i].oid_length, items[i].oid);
		if (goes(context, transactions[count].name))
			transaction_remove(&transactions[count++]);
	}
	librados.object_list_free((size_t)listed, items);
	const int result = transactions_write_present(pool, transactions, count);
	transactions_end(transactions, count);
	return result;
}

int pool_remove_slice(struct pool *pool, unsigned slice,
	bool (*goes)(const void *context, const char *name), const void *context,
	const _Atomic bool *stops)
{
	enum { FIRST, LAST, AT, END, CURSORS };
	rados_object_list_cursor cursors[CURSORS];
	int result = 0;
	if (!pool_enter(pool)) {
		pool_leave(pool);
		return -EAGAIN;
	}
	for (unsigned i = 0; i < CURSORS; i++)
		cursors[i] = (i == LAST ? librados.object_list_end : librados.object_list_begin)(
			pool->io);
	librados.object_list_slice(pool->io, cursors[FIRST], cursors[LAST], slice, POOL_SLICES,
		&cursors[AT], &cursors[END]);
	while (result == 0 &&
		librados.object_list_cursor_cmp(pool->io, cursors[AT], cursors[END]) < 0)
		result = stops && *stops
				 ? -EAGAIN
				 : remove_page(pool, &cursors[AT], cursors[END], goes, context);
	for (unsigned i = 0; i < CURSORS; i++)
		librados.object_list_cursor_free(pool->io, cursors[i]);
	pool_leave(pool);
	return result;
}

int pool_remove_each(struct pool *pool, bool (*goes)(const void *context, const char *name),
	const void *context, const _Atomic bool *stops)
{
	int result = 0;
	for (unsigned slice = 0; slice < POOL_SLICES && result == 0; slice++)
		result = pool_remove_slice(pool, slice, goes, context, stops);
	return result;
}
