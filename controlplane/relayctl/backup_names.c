// SPDX-License-Identifier: BSD-3-Clause
// See backup_names.h.
#include "controlplane/relayctl/backup_names.h"

#include "services/store/local/prekey_repair.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

int backup_names_save(int from, const char *folder, const char *name)
{
	char path[PATH_MAX];
	bool damaged = false;

	if (snprintf(path, sizeof(path), "%s/%s", folder, name) >= (int)sizeof(path))
		return -ENAMETOOLONG;
	const int result = prekey_records_copy(from, path, &damaged);
	if (damaged)
		fputs("relayctl: the file of user names is damaged, so this backup lacks some "
		      "names: keep the earlier backup, and check the disk (smartctl -a)\n",
			stderr);
	return result;
}

bool backup_names_in_use(const struct config *config)
{
	char folder[CONFIG_STORE_FOLDER_SIZE], path[PATH_MAX];

	config_store_folder(config, folder);
	snprintf(path, sizeof(path), "%s/format", folder);
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0)
		return false;
	const bool is_locked = flock(fd, LOCK_SH | LOCK_NB) != 0;
	close(fd);
	return is_locked;
}

// Follows no link, because root works in a folder of another user.
static int hand_over(const char *folder, const char *name, bool is_folder, const struct stat *store)
{
	char path[PATH_MAX];
	struct stat there;

	snprintf(path, sizeof(path), "%s/%s", folder, name);
	if (is_folder && mkdir(path, 0700) != 0 && errno != EEXIST)
		return -errno;
	if (lstat(path, &there) != 0)
		return errno == ENOENT ? 0 : -errno;
	if (S_ISLNK(there.st_mode))
		return -ELOOP;
	return lchown(path, store->st_uid, store->st_gid) != 0 ? -errno : 0;
}

int backup_names_make_folder(const struct config *config, struct stat *out)
{
	const struct passwd *user = geteuid() == 0 ? getpwnam("relay-services") : NULL;
	char folder[CONFIG_STORE_FOLDER_SIZE];

	config_store_folder(config, folder);
	if (mkdir(folder, 0700) == 0 && user && chown(folder, user->pw_uid, user->pw_gid) != 0)
		return -errno;
	return stat(folder, out) != 0 ? -errno : 0;
}

int backup_names_hand_over(const struct config *config)
{
	char folder[CONFIG_STORE_FOLDER_SIZE];
	struct stat store = {0};

	config_store_folder(config, folder);
	int result = backup_names_make_folder(config, &store);
	if (result == 0)
		result = hand_over(folder, "records", true, &store);
	if (result == 0)
		result = hand_over(folder, "records/0", true, &store);
	return result ? result : hand_over(folder, BACKUP_NAMES_PATH, false, &store);
}
