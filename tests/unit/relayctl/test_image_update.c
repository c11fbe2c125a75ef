// SPDX-License-Identifier: BSD-3-Clause
// The appliance's versions on plain files: a folder for the partition `esp`, a file for each root.
// An update is installed, tried, kept and taken back, and power fails after each single write. A
// kernel file here is a PE header with the two sections that count.
// wrap: write
// wrap: unlinkat
// wrap: renameat
// wrap: fsync
// wrap: syncfs
#include "controlplane/relayctl/image/image_update.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ROOT_SIZE = (2 << 20) + 1, KERNEL_SIZE = 1024 };

// ---- a disk whose power fails ----

// What was written since the last sync, and may be lost.
static struct late {
	enum { WRITE, UNLINK, RENAME } what;
	int fd;
	char *bytes, from[64], to[64];
	size_t size;
} late[32];
static unsigned late_count;
static int power = -1; // writes until it fails; -1: it does not
static bool loses;     // what was not synced yet

ssize_t __real_write(int fd, const void *bytes, size_t size);
int __real_unlinkat(int fd, const char *name, int flags);
int __real_renameat(int fd, const char *from, int to_fd, const char *to);
int __real_fsync(int fd);
int __real_syncfs(int fd);
ssize_t __wrap_write(int fd, const void *bytes, size_t size);
int __wrap_unlinkat(int fd, const char *name, int flags);
int __wrap_renameat(int fd, const char *from, int to_fd, const char *to);
int __wrap_fsync(int fd);
int __wrap_syncfs(int fd);

static void carry_out(const struct late *one)
{
	if (one->what == WRITE)
		assert_int_equal(__real_write(one->fd, one->bytes, one->size), one->size);
	else if (one->what == UNLINK)
		assert_int_equal(__real_unlinkat(one->fd, one->from, 0), 0);
	else
		assert_int_equal(__real_renameat(one->fd, one->from, one->fd, one->to), 0);
}

static void change(struct late one)
{
	if (power == 0)
		_exit(0);
	power -= power > 0;
	if (!loses) {
		carry_out(&one);
		return;
	}
	assert_true(late_count < 32);
	if (one.what == WRITE) {
		char *copy = malloc(one.size);
		memcpy(copy, one.bytes, one.size);
		one.bytes = copy;
	}
	late[late_count++] = one;
}

static void sync_all(void)
{
	for (unsigned i = 0; i < late_count; i++) {
		carry_out(&late[i]);
		if (late[i].what == WRITE)
			free(late[i].bytes);
	}
	late_count = 0;
}

ssize_t __wrap_write(int fd, const void *bytes, size_t size)
{
	if (power < 0)
		return __real_write(fd, bytes, size);
	change((struct late){.what = WRITE, .fd = fd, .bytes = (char *)bytes, .size = size});
	return (ssize_t)size;
}

int __wrap_unlinkat(int fd, const char *name, int flags)
{
	struct late one = {.what = UNLINK, .fd = fd};

	if (power < 0)
		return __real_unlinkat(fd, name, flags);
	snprintf(one.from, sizeof(one.from), "%s", name);
	change(one);
	return 0;
}

int __wrap_renameat(int fd, const char *from, int to_fd, const char *to)
{
	struct late one = {.what = RENAME, .fd = fd};

	if (power < 0)
		return __real_renameat(fd, from, to_fd, to);
	snprintf(one.from, sizeof(one.from), "%s", from);
	snprintf(one.to, sizeof(one.to), "%s", to);
	change(one);
	return 0;
}

int __wrap_fsync(int fd)
{
	sync_all();
	return __real_fsync(fd);
}

int __wrap_syncfs(int fd)
{
	sync_all();
	return __real_syncfs(fd);
}

// ---- an appliance ----

struct world {
	char folder[32], roots[2][64], update[64];
	struct image_place place;
	uint8_t secret[crypto_sign_SECRETKEYBYTES];
};

static void put_file(const char *path, const void *bytes, size_t size)
{
	FILE *file = fopen(path, "w");

	assert_non_null(file);
	assert_int_equal(fwrite(bytes, 1, size, file), size);
	assert_int_equal(fclose(file), 0);
}

// The same bytes for the same version. Its "hash" is that of the whole.
static void make_root(const char *version, uint8_t root[static ROOT_SIZE], char hash[static 65])
{
	uint8_t seed[randombytes_SEEDBYTES], bytes[32];

	crypto_generichash(seed, sizeof(seed), (const uint8_t *)version, strlen(version), NULL, 0);
	randombytes_buf_deterministic(root, ROOT_SIZE, seed);
	crypto_hash_sha256(bytes, root, ROOT_SIZE);
	sodium_bin2hex(hash, 65, bytes, sizeof(bytes));
}

static void add_section(uint8_t *kernel, unsigned index, const char *name, const char *text)
{
	uint8_t *header = kernel + 0x40 + 24 + 40 * index;
	const unsigned at = 256 + 256 * index;

	memcpy(header, name, strlen(name));
	header[8] = (uint8_t)strlen(text);
	header[20] = (uint8_t)at;
	header[21] = (uint8_t)(at >> 8);
	memcpy(kernel + at, text, strlen(text));
}

static void make_kernel(const char *version, const char *hash, uint8_t kernel[static KERNEL_SIZE])
{
	char text[200];

	memset(kernel, 0, KERNEL_SIZE);
	kernel[0x3c] = 0x40;
	memcpy(kernel + 0x40, "PE", 2);
	kernel[0x40 + 6] = 2;
	snprintf(text, sizeof(text), "PRETTY_NAME=\"Blindrelay\"\nVERSION_ID=%s\n", version);
	add_section(kernel, 0, ".osrel", text);
	snprintf(text, sizeof(text), "quiet relay.root=%s", hash);
	add_section(kernel, 1, ".cmdline", text);
}

static void make_update(const struct world *world, const char *version)
{
	static uint8_t root[ROOT_SIZE];
	uint8_t kernel[KERNEL_SIZE], hash[32], signature[crypto_sign_BYTES];
	char digits[65], kernel_digits[65], text[600], end[129];

	make_root(version, root, digits);
	make_kernel(version, digits, kernel);
	crypto_hash_sha256(hash, kernel, sizeof(kernel));
	sodium_bin2hex(kernel_digits, sizeof(kernel_digits), hash, sizeof(hash));
	snprintf(text, sizeof(text),
		"blindrelay update 1\nmachine x86_64\nversion %s\nroot %d %s\nkernel %d %s\n",
		version, ROOT_SIZE, digits, KERNEL_SIZE, kernel_digits);
	crypto_sign_detached(signature, NULL, (const uint8_t *)text, strlen(text), world->secret);
	sodium_bin2hex(end, sizeof(end), signature, sizeof(signature));
	FILE *file = fopen(world->update, "w");
	assert_non_null(file);
	fprintf(file, "%ssignature %s\n", text, end);
	fwrite(root, 1, sizeof(root), file);
	fwrite(kernel, 1, sizeof(kernel), file);
	assert_int_equal(fclose(file), 0);
}

// Which root has the whole of this version; its kernel file has to be whole, too.
static int find_whole(
	const struct world *world, const struct image_entry *entry, char hash[static 65])
{
	static uint8_t root[ROOT_SIZE], expected[ROOT_SIZE];
	uint8_t kernel[KERNEL_SIZE], expected_kernel[KERNEL_SIZE];
	char path[PATH_MAX + 64];
	int found = -1;

	snprintf(path, sizeof(path), "%s/%s", world->place.folder, entry->name);
	FILE *file = fopen(path, "r");
	assert_int_equal(fread(kernel, 1, sizeof(kernel), file), sizeof(kernel));
	fclose(file);
	make_root(entry->version, expected, hash);
	make_kernel(entry->version, hash, expected_kernel);
	assert_memory_equal(kernel, expected_kernel, sizeof(kernel));
	for (int i = 0; i < 2; i++) {
		file = fopen(world->roots[i], "r");
		if (fread(root, 1, sizeof(root), file) == sizeof(root) &&
			memcmp(root, expected, sizeof(root)) == 0)
			found = i;
		fclose(file);
	}
	assert_true(found >= 0);
	return found;
}

// Starts the version that systemd-boot would start. Each that it could start is whole.
static void start(struct world *world, char version[static IMAGE_VERSION_SIZE])
{
	char hash[65];
	struct image_entries entries;

	assert_int_equal(image_entries_read(world->place.folder, &entries), 0);
	assert_true(entries.count > 0);
	for (unsigned i = entries.count; i-- > 0;) {
		const int root = find_whole(world, &entries.list[i], hash);
		snprintf(world->place.other, sizeof(world->place.other), "%s", world->roots[!root]);
	}
	const struct image_entry *first = &entries.list[0];
	snprintf(world->place.running, sizeof(world->place.running), "%s", hash);
	memcpy(version, first->version, IMAGE_VERSION_SIZE);
	// A try is counted before the kernel runs.
	if (first->tries > 0)
		image_entry_rename(
			world->place.folder, first->name, first->number, first->tries - 1);
}

static void assert_starts(struct world *world, const char *expected)
{
	char version[IMAGE_VERSION_SIZE];

	start(world, version);
	assert_string_equal(version, expected);
}

static int install(struct world *world)
{
	char version[IMAGE_VERSION_SIZE], error[IMAGE_ERROR_SIZE];
	int rc = image_install(&world->place, world->update, IMAGE_SERVICE_GOOD, version, error);

	if (rc < 0)
		assert_true(strlen(error) > 10);
	return rc;
}

static int set_up(void **state)
{
	static uint8_t root[ROOT_SIZE];
	uint8_t kernel[KERNEL_SIZE];
	char hash[65], path[PATH_MAX + 64];
	struct world *world = calloc(1, sizeof(*world));

	strcpy(world->folder, "/tmp/relay-image-XXXXXX");
	assert_non_null(mkdtemp(world->folder));
	snprintf(world->update, sizeof(world->update), "%s/update", world->folder);
	snprintf(world->roots[0], sizeof(world->roots[0]), "%s/root-a", world->folder);
	snprintf(world->roots[1], sizeof(world->roots[1]), "%s/root-b", world->folder);
	struct image_place *place = &world->place;
	snprintf(place->folder, sizeof(place->folder), "%s/esp", world->folder);
	snprintf(place->state, sizeof(place->state), "%s/state", world->folder);
	assert_int_equal(mkdir(place->folder, 0700) | mkdir(place->state, 0700), 0);
	strcpy(place->oldest, "0.2.0");
	crypto_sign_keypair(place->keys[0], world->secret);
	place->key_count = 1;
	make_root("0.2.0+7", root, hash);
	make_kernel("0.2.0+7", hash, kernel);
	put_file(world->roots[0], root, sizeof(root));
	put_file(world->roots[1], root, 0);
	assert_int_equal(truncate(world->roots[1], ROOT_SIZE + 4096), 0);
	snprintf(path, sizeof(path), "%s/blindrelay_1.efi", place->folder);
	put_file(path, kernel, sizeof(kernel));
	assert_starts(world, "0.2.0+7");
	*state = world;
	return 0;
}

static int tear_down(void **state)
{
	struct world *world = *state;
	char command[100];

	snprintf(command, sizeof(command), "rm -r '%s'", world->folder);
	assert_int_equal(system(command), 0);
	free(world);
	return 0;
}

// ---- what happens ----

static void test_update_stays(void **state)
{
	struct world *world = *state;
	enum image_service wanted;

	make_update(world, "0.2.0+8");
	assert_int_equal(install(world), 0);
	assert_starts(world, "0.2.0+8");
	assert_int_equal(image_on_trial(&world->place, &wanted), 1);
	assert_int_equal(wanted, IMAGE_SERVICE_GOOD);
	make_update(world, "0.2.0+9");
	assert_int_equal(install(world), -EBUSY);
	assert_int_equal(image_judge(&world->place, true), 0);
	assert_int_equal(image_on_trial(&world->place, &wanted), 0);
	for (int i = 0; i < 5; i++)
		assert_starts(world, "0.2.0+8");
	// The next update goes where the first version was.
	assert_int_equal(install(world), 0);
	assert_starts(world, "0.2.0+9");
}

static void test_update_fails(void **state)
{
	struct world *world = *state;

	make_update(world, "0.2.0+8");
	assert_int_equal(install(world), 0);
	// It hangs three times.
	for (int i = 0; i < IMAGE_TRIES; i++)
		assert_starts(world, "0.2.0+8");
	assert_starts(world, "0.2.0+7");
	// It starts, and the relay does not serve.
	make_update(world, "0.2.0+9");
	assert_int_equal(install(world), 0);
	assert_starts(world, "0.2.0+9");
	assert_int_equal(image_judge(&world->place, false), 0);
	for (int i = 0; i < 5; i++)
		assert_starts(world, "0.2.0+7");
}

static void test_previous(void **state)
{
	struct world *world = *state;
	char version[IMAGE_VERSION_SIZE], error[IMAGE_ERROR_SIZE];

	assert_int_equal(image_return(&world->place, IMAGE_SERVICE_NONE, version, error), -ENOENT);
	make_update(world, "0.2.0+8");
	assert_int_equal(install(world), 0);
	assert_starts(world, "0.2.0+8");
	assert_int_equal(image_judge(&world->place, true), 0);
	assert_int_equal(image_return(&world->place, IMAGE_SERVICE_NONE, version, error), 0);
	assert_string_equal(version, "0.2.0+7");
	assert_starts(world, "0.2.0+7");
	assert_int_equal(image_judge(&world->place, true), 0);
	assert_starts(world, "0.2.0+7");
}

static void test_no_way_back(void **state)
{
	struct world *world = *state;

	make_update(world, "0.3.0");
	assert_int_equal(install(world), 0);
	assert_starts(world, "0.3.0");
	strcpy(world->place.oldest, "0.2.9");
	assert_int_equal(image_judge(&world->place, true), 0);
	// An image that names no such version does not change it.
	strcpy(world->place.oldest, "0.2.0");
	make_update(world, "0.2.8");
	assert_int_equal(install(world), -EPERM);
	char version[IMAGE_VERSION_SIZE], error[IMAGE_ERROR_SIZE];
	assert_int_equal(image_return(&world->place, IMAGE_SERVICE_GOOD, version, error), -EPERM);
	make_update(world, "0.2.10");
	assert_int_equal(install(world), 0);
	assert_starts(world, "0.2.10");
}

static void test_forbid_older(void **state)
{
	struct world *world = *state;
	char version[IMAGE_VERSION_SIZE], error[IMAGE_ERROR_SIZE];

	make_update(world, "0.2.0+10");
	assert_int_equal(install(world), 0);
	// A newer version stays on the disk.
	assert_int_equal(image_forbid_older(&world->place, error), 0);
	assert_starts(world, "0.2.0+10");
	// A version on trial needs its fallback.
	assert_int_equal(image_forbid_older(&world->place, error), -EBUSY);
	assert_int_equal(image_judge(&world->place, true), 0);
	assert_int_equal(image_forbid_older(&world->place, error), 0);
	assert_int_equal(image_return(&world->place, IMAGE_SERVICE_GOOD, version, error), -ENOENT);
	assert_starts(world, "0.2.0+10");
	assert_int_equal(image_judge(&world->place, true), 0);
	make_update(world, "0.2.0+9");
	assert_int_equal(install(world), -EPERM);
	make_update(world, "0.2.0+11");
	assert_int_equal(install(world), 0);
}

static void test_refused(void **state)
{
	struct world *world = *state;
	static uint8_t bytes[ROOT_SIZE + KERNEL_SIZE + IMAGE_HEAD_SIZE];

	make_update(world, "0.2.0+8");
	FILE *file = fopen(world->update, "r");
	const size_t size = fread(bytes, 1, sizeof(bytes), file);
	fclose(file);
	// Each byte of the lines, and some of what follows.
	const size_t places[] = {
		600, 1 << 20, size - KERNEL_SIZE - 1, size - KERNEL_SIZE, size - 1};
	const size_t head =
		(size_t)((uint8_t *)memmem(bytes, size, "signature ", 10) - bytes) + 139;
	for (size_t i = 0; i < head + 5; i++) {
		const size_t at = i < head ? i : places[i - head];
		struct image_file out;
		bytes[at] ^= 1;
		// The whole file only for the last ones, which takes its time.
		if (i < head)
			assert_int_not_equal(image_file_parse(bytes, IMAGE_HEAD_SIZE,
						     world->place.keys, 1, &out),
				0);
		else {
			put_file(world->update, bytes, size);
			assert_int_equal(install(world), -EBADMSG);
		}
		bytes[at] ^= 1;
	}
	put_file(world->update, bytes, size - 1);
	assert_int_equal(install(world), -EBADMSG);
	put_file(world->update, bytes, 100);
	assert_int_equal(install(world), -EKEYREJECTED);
	put_file(world->update, "PK\3\4", 4);
	assert_int_equal(install(world), -ENOMSG);
	put_file(world->update, "blindrelay update 2\n", 20);
	assert_int_equal(install(world), -EPROTONOSUPPORT);
	put_file(world->update, bytes, size);
	world->place.keys[0][0] ^= 1;
	assert_int_equal(install(world), -EKEYREJECTED);
	world->place.key_count = 0;
	assert_int_equal(install(world), -ENOKEY);
	world->place.keys[0][0] ^= 1;
	world->place.key_count = 1;
	make_update(world, "0.1.9");
	assert_int_equal(install(world), -EPERM);
	make_update(world, "0.2.0+7");
	assert_int_equal(install(world), -EALREADY);
	make_update(world, "0.2.0+8");
	assert_int_equal(truncate(world->place.other, 4096), 0);
	assert_int_equal(install(world), -EFBIG);
	assert_starts(world, "0.2.0+7");
}

// With power for `writes` writes, in a process that ends with it. True: it was enough.
static bool install_until(struct world *world, int writes, bool loses_late)
{
	int status;
	pid_t child = fork();

	if (child == 0) {
		power = writes;
		loses = loses_late;
		_exit(install(world) == 0 ? 1 : 2);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status) && WEXITSTATUS(status) < 2);
	return WEXITSTATUS(status) == 1;
}

static void test_power_cuts(void **state)
{
	struct world *world = *state;
	char version[IMAGE_VERSION_SIZE];
	unsigned old = 0;

	// So that there are two versions, one of which has to go.
	make_update(world, "0.2.0+8");
	assert_int_equal(install(world), 0);
	assert_starts(world, "0.2.0+8");
	assert_int_equal(image_judge(&world->place, true), 0);
	make_update(world, "0.2.0+9");
	for (int i = 0; i < 2; i++) {
		int writes = 0;
		while (!install_until(world, writes, i == 1)) {
			start(world, version);
			old += strcmp(version, "0.2.0+8") == 0;
			writes++;
		}
		assert_true(writes > 5);
		assert_int_equal(old, writes);
		old = 0;
		assert_starts(world, "0.2.0+9");
		// Back to where the first round began.
		assert_int_equal(image_judge(&world->place, false), 0);
		assert_starts(world, "0.2.0+8");
	}
}

static void test_names(void **state)
{
	struct world *world = *state;
	struct image_entries entries;
	static const char *const names[] = {"blindrelay_9+0-3.efi", "blindrelay_10+2-1.efi",
		"blindrelay_2.EFI", "blindrelay_11+3.efi.bak", "other_12.efi", "blindrelay_.efi",
		"blindrelay_13+.efi", "new"};
	char path[PATH_MAX + 64];

	for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		snprintf(path, sizeof(path), "%s/%s", world->place.folder, names[i]);
		put_file(path, "x", 1);
	}
	assert_int_equal(image_entries_read(world->place.folder, &entries), 0);
	assert_int_equal(entries.count, 4);
	assert_string_equal(entries.list[0].name, names[1]);
	assert_int_equal(entries.list[0].tries, 2);
	assert_string_equal(entries.list[1].name, names[2]);
	assert_string_equal(entries.list[2].name, "blindrelay_1.efi");
	assert_string_equal(entries.list[3].name, names[0]);
}

static void test_command_line(void **state)
{
	(void)state;
	struct image_place place;
	static const char key[] =
		"00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";
	char line[400];

	assert_int_equal(image_place_parse("root=/dev/sda1 quiet", &place), -ENOTTY);
	snprintf(line, sizeof(line),
		"relay.root=ab relay.key=%s quiet relay.key=%s relay.oldest=0.2 relay.patience=9\n",
		key, key);
	assert_int_equal(image_place_parse(line, &place), 0);
	assert_int_equal(place.key_count, 2);
	assert_int_equal(place.keys[1][31], 0xff);
	assert_string_equal(place.running, "ab");
	assert_string_equal(place.oldest, "0.2");
	assert_int_equal(place.patience_s, 9);
	assert_int_equal(image_place_parse("relay.root=ab relay.key=0011", &place), -EINVAL);
}

static size_t read_released(const char *name, void *out, size_t room)
{
	char path[128];

	snprintf(path, sizeof(path), "tests/compat/0.2.0-24132ca/image/%s", name);
	FILE *file = fopen(path, "r");
	assert_non_null(file);
	const size_t size = fread(out, 1, room, file);
	fclose(file);
	return size;
}

static void test_released_formats(void **state)
{
	struct image_place *place = &((struct world *)*state)->place;
	char bytes[IMAGE_HEAD_SIZE], oldest[IMAGE_VERSION_SIZE];
	struct image_file update;
	enum image_service wanted;

	assert_int_equal(read_released("key", place->keys[0], IMAGE_KEY_SIZE), IMAGE_KEY_SIZE);
	const size_t size = read_released("update", bytes, sizeof(bytes));
	assert_int_equal(image_file_parse(bytes, size, place->keys, 1, &update), 0);
	assert_string_equal(update.version, "0.2.0+20261227.062501.24132ca");
	assert_memory_equal(bytes + update.root.begin, "root\n", 5);
	assert_memory_equal(bytes + update.kernel.begin, "kernel\n", 7);

	strcpy(place->state, "tests/compat/0.2.0-24132ca/image");
	strcpy(place->oldest, "0.1.0");
	image_oldest(place, oldest);
	assert_string_equal(oldest, "0.2.0");
	assert_int_equal(image_on_trial(place, &wanted), 0);
	assert_int_equal(wanted, IMAGE_SERVICE_ERRORS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_update_stays, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_update_fails, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_previous, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_no_way_back, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_forbid_older, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_refused, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_power_cuts, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_names, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_released_formats, set_up, tear_down),
		cmocka_unit_test(test_command_line),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
