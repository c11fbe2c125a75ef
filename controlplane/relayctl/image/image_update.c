// SPDX-License-Identifier: BSD-3-Clause
// Installing, returning, and the trial of a new version. Only the order of the writes keeps a
// machine alive whose power fails: the kernel file of the other version goes before its root is
// overwritten, and the new one gets its name when all of it is on the disk.

#include "controlplane/relayctl/image/image_update.h"

#include "controlplane/relayctl/place.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

// No name that systemd-boot looks at.
static const char unfinished[] = "new";

static void explain(char error[static IMAGE_ERROR_SIZE], const char *format, ...)
	__attribute__((format(printf, 2, 3)));

static void explain(char error[static IMAGE_ERROR_SIZE], const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(error, IMAGE_ERROR_SIZE, format, arguments);
	va_end(arguments);
}

// Says why in error. The value is rc.
#define REFUSE(error, rc, ...) (explain(error, __VA_ARGS__), (rc))

// ---- small files of the state ----

static void read_word(const struct image_place *place, const char *name, char *word, size_t size)
{
	char path[PATH_MAX + 16];

	snprintf(path, sizeof(path), "%s/%s", place->state, name);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	const ssize_t n = fd < 0 ? 0 : read(fd, word, size - 1);
	word[n > 0 ? n : 0] = 0;
	word[strcspn(word, "\n")] = 0;
	if (fd >= 0)
		close(fd);
}

static int write_word(const struct image_place *place, const char *name, const char *word)
{
	char path[PATH_MAX + 16], written[PATH_MAX + 32];

	snprintf(path, sizeof(path), "%s/%s", place->state, name);
	snprintf(written, sizeof(written), "%s.new", path);
	int fd = open(written, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	int rc = relayctl_write_whole(fd, word, strlen(word));
	if (rc == 0 && (fsync(fd) < 0 || rename(written, path) < 0 || syncfs(fd) < 0))
		rc = -errno;
	close(fd);
	return rc;
}

static int write_wanted(const struct image_place *place, enum image_service service)
{
	const char word[] = {(char)('0' + service), '\n', 0};

	return write_word(place, "wanted", word);
}

void image_oldest(const struct image_place *place, char version[static IMAGE_VERSION_SIZE])
{
	read_word(place, "oldest", version, IMAGE_VERSION_SIZE);
	if (strverscmp(version, place->oldest) < 0)
		memcpy(version, place->oldest, IMAGE_VERSION_SIZE);
}

// ---- parts of an update ----

// Hashes `part` of a file, and copies it to `to` unless that is -1. 0, -errno, or -EBADMSG: it is
// not what was signed.
static int pass_on(int from, const struct image_part *part, int to)
{
	static uint8_t buffer[1 << 20];
	uint8_t hash[IMAGE_HASH_SIZE];
	crypto_hash_sha256_state state;
	int rc = 0;

	crypto_hash_sha256_init(&state);
	for (uint64_t done = 0; done < part->size && rc == 0;) {
		const uint64_t left = part->size - done;
		const ssize_t n = pread(from, buffer, left < sizeof(buffer) ? left : sizeof(buffer),
			(off_t)(part->begin + done));
		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return n < 0 ? -errno : -EBADMSG;
		crypto_hash_sha256_update(&state, buffer, (size_t)n);
		rc = to < 0 ? 0 : relayctl_write_whole(to, buffer, (size_t)n);
		done += (uint64_t)n;
	}
	crypto_hash_sha256_final(&state, hash);
	return rc < 0 ? rc : memcmp(hash, part->hash, sizeof(hash)) == 0 ? 0 : -EBADMSG;
}

// Writes a part at the beginning of `to` and reads it back from the disk.
static int put(int from, const struct image_part *part, int to)
{
	struct image_part written = *part;
	int rc = pass_on(from, part, to);

	written.begin = 0;
	if (rc == 0 && fsync(to) < 0)
		rc = -errno;
	// Without this, it would be read from memory.
	if (rc == 0)
		rc = -posix_fadvise(to, 0, 0, POSIX_FADV_DONTNEED);
	return rc < 0 ? rc : pass_on(to, &written, -1);
}

// ---- installing ----

struct change {
	const struct image_place *place;
	struct image_entries entries;
	const struct image_entry *running;
	int lock;
};

// Reads what is there, and keeps other processes from changing it until end_change.
static int begin_change(
	const struct image_place *place, struct change *change, char error[static IMAGE_ERROR_SIZE])
{
	*change = (struct change){.place = place, .lock = -1};
	int rc = image_entries_read(place->folder, &change->entries);
	if (rc < 0)
		return REFUSE(error, rc, "cannot read %s: %s", place->folder, strerror(-rc));
	change->running = image_entries_find(&change->entries, place->running);
	if (change->running == NULL)
		return REFUSE(error, -ENOENT,
			"the EFI partition (esp) lacks the kernel file of the running version, so "
			"an update could not be rolled back; write the image to the disk again");
	if (change->running->tries != IMAGE_KEPT)
		return REFUSE(error, -EBUSY,
			"version %s is still on trial after this boot; try again when \"relayctl "
			"image\" no longer shows \"on trial\"",
			change->running->version);
	change->lock = open(place->state, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (change->lock < 0)
		return REFUSE(error, -errno, "cannot open %s: %s", place->state, strerror(errno));
	if (flock(change->lock, LOCK_EX | LOCK_NB) < 0)
		return REFUSE(error, -EBUSY,
			"another \"relayctl image\" command is running; wait until it has "
			"finished");
	return 0;
}

static void end_change(const struct change *change)
{
	if (change->lock >= 0)
		close(change->lock);
}

static int check_version(
	const struct change *change, const char *version, char error[static IMAGE_ERROR_SIZE])
{
	char oldest[IMAGE_VERSION_SIZE];

	image_oldest(change->place, oldest);
	if (strverscmp(version, oldest) < 0)
		return REFUSE(error, -EPERM,
			"%s is no longer allowed on this machine; install %s or a later version",
			version, oldest);
	if (strcmp(version, change->running->version) == 0)
		return REFUSE(error, -EALREADY, "version %s is already running", version);
	return 0;
}

// Reads and checks everything before the first write.
static int check_update(const struct change *change, int fd, const char *path,
	struct image_file *file, char error[static IMAGE_ERROR_SIZE])
{
	char head[IMAGE_HEAD_SIZE];
	struct stat facts;
	const struct image_place *place = change->place;

	if (place->key_count == 0)
		return REFUSE(error, -ENOKEY,
			"this image was built without a signing key and accepts no updates; build "
			"an image with `make image KEY=...` and write it to the disk");
	const ssize_t n = pread(fd, head, sizeof(head), 0);
	if (n < 0 || fstat(fd, &facts) < 0)
		return REFUSE(error, -errno, "cannot read %s: %s", path, strerror(errno));
	int rc = image_file_parse(head, (size_t)n, place->keys, place->key_count, file);
	if (rc == -ENOMSG)
		return REFUSE(error, rc,
			"%s is not an appliance update; `make image KEY=...` creates the update "
			"file VERSION.update",
			path);
	if (rc == -EPROTONOSUPPORT)
		return REFUSE(error, rc,
			"%s has a newer format than version %s can read; install an intermediate "
			"version first",
			path, change->running->version);
	if (rc == -EKEYREJECTED)
		return REFUSE(error, rc,
			"%s is altered, or not signed with a key that this image accepts; nothing "
			"was written",
			path);
	if (rc == -EXDEV)
		return REFUSE(error, rc, "%s is for a different CPU architecture", path);
	if (rc < 0)
		return REFUSE(error, rc, "%s is signed but damaged; build the update again", path);
	rc = check_version(change, file->version, error);
	if (rc < 0)
		return rc;
	if ((uint64_t)facts.st_size != file->kernel.begin + file->kernel.size)
		return REFUSE(error, -EBADMSG, "%s is incomplete; copy it again", path);
	if (pass_on(fd, &file->root, -1) < 0 || pass_on(fd, &file->kernel, -1) < 0)
		return REFUSE(error, -EBADMSG, "%s is altered; nothing was written", path);
	return 0;
}

static int remove_others(const struct change *change, int folder, bool only_older)
{
	for (unsigned i = 0; i < change->entries.count; i++) {
		const struct image_entry *entry = &change->entries.list[i];
		const bool older = strverscmp(entry->version, change->running->version) < 0;
		if (entry != change->running && (older || !only_older) &&
			unlinkat(folder, entry->name, 0) < 0)
			return -errno;
	}
	return syncfs(folder) < 0 ? -errno : 0;
}

static int write_root(const struct image_place *place, int from, const struct image_part *root)
{
	// O_EXCL: a device that is in use is refused.
	int to = open(place->other, O_RDWR | O_EXCL | O_CLOEXEC);

	if (to < 0)
		return -errno;
	const off_t room = lseek(to, 0, SEEK_END);
	int rc = room < 0 ? -errno : (uint64_t)room < root->size ? -EFBIG : 0;
	if (rc == 0)
		rc = lseek(to, 0, SEEK_SET) < 0 ? -errno : put(from, root, to);
	close(to);
	return rc;
}

static int write_kernel(int folder, int from, const struct image_part *kernel)
{
	int to = openat(folder, unfinished, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	if (to < 0)
		return -errno;
	int rc = put(from, kernel, to);
	close(to);
	return rc;
}

static int write_update(const struct change *change, int from, const struct image_file *file,
	char error[static IMAGE_ERROR_SIZE])
{
	const struct image_place *place = change->place;
	int folder = open(place->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (folder < 0)
		return REFUSE(error, -errno, "cannot open %s: %s", place->folder, strerror(errno));
	const char *what = "remove the other version";
	// From here to the end of image_install, only the running version can start.
	int rc = remove_others(change, folder, false);
	if (rc == 0) {
		what = "write the root partition";
		rc = write_root(place, from, &file->root);
	}
	if (rc == 0) {
		what = "write the kernel file";
		rc = write_kernel(folder, from, &file->kernel);
	}
	if (rc == 0)
		rc = image_entry_rename(
			place->folder, unfinished, change->running->number + 1, IMAGE_TRIES);
	close(folder);
	if (rc < 0)
		return REFUSE(error, rc,
			"cannot %s: %s; version %s keeps running and is also used at the next boot",
			what,
			rc == -EBADMSG
				? "the data read back from the disk differs from the data written"
				: strerror(-rc),
			change->running->version);
	return 0;
}

int image_install(const struct image_place *place, const char *path, enum image_service service,
	char version[static IMAGE_VERSION_SIZE], char error[static IMAGE_ERROR_SIZE])
{
	struct change change;
	struct image_file file = {0};
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return REFUSE(error, -errno, "cannot read %s: %s", path, strerror(errno));
	int rc = begin_change(place, &change, error);
	if (rc == 0)
		rc = check_update(&change, fd, path, &file, error);
	if (rc == 0 && (rc = write_wanted(place, service)) < 0)
		rc = REFUSE(error, rc, "cannot write to %s: %s", place->state, strerror(-rc));
	if (rc == 0)
		rc = write_update(&change, fd, &file, error);
	if (rc == 0)
		memcpy(version, file.version, sizeof(file.version));
	end_change(&change);
	close(fd);
	return rc;
}

// ---- the version that is there already ----

static int start_other(const struct change *change, enum image_service service,
	char version[static IMAGE_VERSION_SIZE], char error[static IMAGE_ERROR_SIZE])
{
	const struct image_place *place = change->place;
	const struct image_entry *other = NULL;
	unsigned highest = 0;

	for (unsigned i = 0; i < change->entries.count; i++) {
		const struct image_entry *entry = &change->entries.list[i];
		highest = entry->number > highest ? entry->number : highest;
		if (entry != change->running && other == NULL)
			other = entry;
	}
	if (other == NULL)
		return REFUSE(error, -ENOENT, "there is no other version on this disk");
	int rc = check_version(change, other->version, error);
	if (rc < 0)
		return rc;
	rc = write_wanted(place, service);
	if (rc == 0)
		rc = image_entry_rename(place->folder, other->name, highest + 1, IMAGE_TRIES);
	if (rc < 0)
		return REFUSE(error, rc, "cannot write to the disk: %s", strerror(-rc));
	memcpy(version, other->version, sizeof(other->version));
	return 0;
}

int image_return(const struct image_place *place, enum image_service service,
	char version[static IMAGE_VERSION_SIZE], char error[static IMAGE_ERROR_SIZE])
{
	struct change change;
	int rc = begin_change(place, &change, error);

	if (rc == 0)
		rc = start_other(&change, service, version, error);
	end_change(&change);
	return rc;
}

static int forbid_older(const struct change *change)
{
	const struct image_place *place = change->place;
	char oldest[IMAGE_VERSION_SIZE];
	int folder = open(place->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (folder < 0)
		return -errno;
	int rc = remove_others(change, folder, true);
	close(folder);
	image_oldest(place, oldest);
	if (rc == 0 && strverscmp(oldest, change->running->version) < 0)
		rc = write_word(place, "oldest", change->running->version);
	return rc;
}

int image_forbid_older(const struct image_place *place, char error[static IMAGE_ERROR_SIZE])
{
	struct change change;
	int rc = begin_change(place, &change, error);

	if (rc == 0 && (rc = forbid_older(&change)) < 0)
		explain(error, "cannot write to the disk: %s", strerror(-rc));
	end_change(&change);
	return rc;
}

// ---- the trial ----

int image_on_trial(const struct image_place *place, enum image_service *wanted)
{
	struct image_entries entries;
	char word[4];
	int rc = image_entries_read(place->folder, &entries);

	if (rc < 0)
		return rc;
	const struct image_entry *running = image_entries_find(&entries, place->running);
	read_word(place, "wanted", word, sizeof(word));
	*wanted = word[0] == '0'   ? IMAGE_SERVICE_NONE
		  : word[0] == '1' ? IMAGE_SERVICE_ERRORS
				   : IMAGE_SERVICE_GOOD;
	return running != NULL && running->tries != IMAGE_KEPT;
}

int image_judge(const struct image_place *place, bool stays)
{
	struct image_entries entries;
	char oldest[IMAGE_VERSION_SIZE], known[IMAGE_VERSION_SIZE];
	int rc = image_entries_read(place->folder, &entries);
	const struct image_entry *running =
		rc < 0 ? NULL : image_entries_find(&entries, place->running);

	if (running == NULL)
		return rc;
	if (!stays) {
		// The first of the others is the next to start.
		const struct image_entry *next = &entries.list[running == &entries.list[0]];
		if (entries.count < 2 || next->tries == 0)
			return -ENOENT;
		return image_entry_rename(place->folder, running->name, running->number, 0);
	}
	if (running->tries != IMAGE_KEPT)
		rc = image_entry_rename(place->folder, running->name, running->number, IMAGE_KEPT);
	image_oldest(place, oldest);
	read_word(place, "oldest", known, sizeof(known));
	if (rc == 0 && strcmp(oldest, known) != 0)
		rc = write_word(place, "oldest", oldest);
	return rc;
}
