// SPDX-License-Identifier: BSD-3-Clause
// store backup and store restore: what brings a relay back on another machine. Letters, files and
// prekeys are left out: without `chain` nobody can read them, and with it also expired ones could
// be read. Restored prekeys would be handed out twice.
#include "controlplane/relayctl/backup.h"
#include "controlplane/relayctl/backup_names.h"
#include "controlplane/relayctl/control_socket.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/place.h"
#include "controlplane/relayctl/relayctl.h"
#include "lib/log/advice.h"
#include "lib/log/shell_word.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <lmdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static volatile sig_atomic_t stopped; // by a signal

struct backup {
	const char *path;
	int folder; // descriptor
	bool made;  // the folder was not there
	const char *config_file;
	struct config *config;
	char sums[BACKUP_FILES][BACKUP_SUM_SIZE]; // empty: the file is not part of it
};

// For a folder of the user's. errno is that of the failure.
static const char *hint(void)
{
	return errno == ENOENT ? "; mount its disk, or name another folder" : "";
}

static void on_signal(int number)
{
	(void)number;
	stopped = 1;
}

static void catch_signals(void)
{
	static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
	const struct sigaction action = {.sa_handler = on_signal};

	for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
		sigaction(numbers[i], &action, NULL);
}

static int load_config(struct backup *backup, const char *file)
{
	char error[CONFIG_ERROR_SIZE];

	return config_load(file, &backup->config, error) == 0 ? RELAYCTL_OK
							      : relayctl_complain("%s", error);
}

static int list_files(const struct backup *backup)
{
	json_t *object = json_object(), *files = json_array();

	json_object_set_new(object, "folder", json_string(backup->path));
	for (unsigned i = 0; i < BACKUP_FILES; i++)
		if (backup->sums[i][0])
			json_array_append_new(files, json_string(backup_kinds[i].name));
	json_object_set_new(object, "files", files);
	return relayctl_json_answer(object);
}

// ---- backup ----

// What a new file system has, is no contents.
static bool is_empty(int folder)
{
	int copy = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *open = copy < 0 ? NULL : fdopendir(copy);
	bool empty = open != NULL;

	for (struct dirent *item; empty && (item = readdir(open));)
		empty = strcmp(item->d_name, ".") == 0 || strcmp(item->d_name, "..") == 0 ||
			strcmp(item->d_name, "lost+found") == 0;
	if (open)
		closedir(open);
	return empty;
}

static int open_new_folder(struct backup *backup)
{
	backup->made = mkdir(backup->path, 0700) == 0;
	if (!backup->made && errno != EEXIST)
		return relayctl_complain(
			"cannot create %s: %s%s", backup->path, strerror(errno), hint());
	backup->folder = open(backup->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (backup->folder < 0)
		return relayctl_complain("cannot open %s: %s", backup->path, strerror(errno));
	if (!is_empty(backup->folder))
		return relayctl_complain("%s is not empty: choose an empty folder, or a new "
					 "folder, which relayctl then creates",
			backup->path);
	return RELAYCTL_OK;
}

// The control plane may write at the same time: LMDB copies one moment of it.
static int copy_tokens(const char *path, int to)
{
	char folder[BACKUP_PATH_SIZE];
	MDB_env *env = NULL;

	snprintf(folder, sizeof(folder), "%s", path);
	int code = mdb_env_create(&env);
	if (code == 0)
		code = mdb_env_open(env, dirname(folder), MDB_RDONLY | MDB_NOTLS, 0600);
	if (code == 0)
		code = mdb_env_copyfd2(env, to, MDB_CP_COMPACT);
	if (env)
		mdb_env_close(env);
	if (code == 0 && fsync(to) != 0)
		code = errno;
	return code > 0 ? -code : code ? -EIO : 0;
}

static int save_file(struct backup *backup, enum backup_file file, const char *path)
{
	const int from = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	struct stat st = {0};

	if (from < 0)
		return -errno;
	const int to = openat(backup->folder, backup_kinds[file].name,
		O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
	int result = to < 0 ? -errno : fstat(to, &st) != 0 ? -errno : 0;
	if (result == 0 && (st.st_mode & 077) != 0)
		result = -EPERM; // such as FAT
	if (result == 0 && file == BACKUP_NAMES)
		result = backup_names_save(from, backup->path, backup_kinds[file].name);
	else if (result == 0)
		result = file == BACKUP_TOKENS ? copy_tokens(path, to)
					       : backup_copy(from, to, &stopped);
	if (result == 0)
		result = backup_sum(to, backup->sums[file]);
	if (to >= 0)
		close(to);
	close(from);
	return result == 0 && stopped ? -EINTR : result;
}

static int explain_save(const struct backup *backup, const char *path, int result)
{
	if (result == -EINTR)
		return relayctl_complain(
			"the backup was interrupted, and its files were removed from %s",
			backup->path);
	if (result == -ENOSPC || result == -EDQUOT)
		return relayctl_complain("the disk of %s is full, so the incomplete backup was "
					 "removed: choose a folder on another disk",
			backup->path);
	if (result == -EPERM)
		return relayctl_complain(
			"other users could read the files in %s, and a backup contains secrets: "
			"mount its file system with umask=077, or name another folder",
			backup->path);
	return relayctl_complain("cannot copy %s to %s: %s", path, backup->path, strerror(-result));
}

// Tells if a file is a journal without blocks. Earlier releases can restore a backup without it.
static bool is_empty_journal(enum backup_file file, const char *path)
{
	struct stat there;

	return (file == BACKUP_RULES || file == BACKUP_USERS) && stat(path, &there) == 0 &&
	       there.st_size == 0;
}

static int save_all(struct backup *backup)
{
	char path[BACKUP_PATH_SIZE];
	int result = 0;

	for (unsigned i = 0; i < BACKUP_FILES; i++) {
		backup_path(i, backup->config, backup->config_file, path);
		result = is_empty_journal(i, path) ? 0 : save_file(backup, i, path);
		if (result == -ENOENT && i == BACKUP_KEY)
			return relayctl_complain("%s is missing: the relay creates its key at its "
						 "first start, so there is nothing to back up yet",
				path);
		if (result != 0 && result != -ENOENT)
			return explain_save(backup, path, result);
	}
	result = backup_write_list(backup->folder, backup->sums);
	return result ? explain_save(backup, BACKUP_LIST, result) : RELAYCTL_OK;
}

static void remove_all(const struct backup *backup)
{
	for (unsigned i = 0; i < BACKUP_FILES; i++)
		unlinkat(backup->folder, backup_kinds[i].name, 0);
	if (backup->made)
		rmdir(backup->path);
}

static void remind_of_secret(const char *verb, const char *file)
{
	if (file[0] != 0)
		printf("%s this secret-file yourself, because the backup does not contain it: %s\n",
			verb, file);
}

static bool comes_by_acme(const struct backup *backup, const char *chain)
{
	const char *slash = strrchr(chain, '/');

	return backup->sums[BACKUP_ACME][0] && strcmp(slash ? slash + 1 : chain, "acme.pem") == 0;
}

// Lists the secret files that the configuration names, which no backup holds.
static void remind_of_files(const char *verb, const struct backup *backup)
{
	const struct config *config = backup->config;

	remind_of_secret(verb, config->turn.secret_file);
	if (config->turn.user_file[0] != 0)
		printf("%s this user-file yourself, because the backup does not contain it: %s\n",
			verb, config->turn.user_file);
	for (unsigned i = 0; i < config->turn.tenant_count; i++)
		remind_of_secret(verb, config->turn.tenants[i].secret_file);
	for (unsigned i = 0; i < config->front.certificate_count; i++)
		if (comes_by_acme(backup, config->front.certificates[i].chain))
			puts("The backup does not contain acme.pem. A restored relay orders a new "
			     "certificate at its start.");
		else
			printf("%s this certificate yourself, because the backup does not contain "
			       "it: %s, %s\n",
				verb, config->front.certificates[i].chain,
				config->front.certificates[i].key);
}

static int tell_backup(const struct backup *backup, bool json)
{
	if (json)
		return list_files(backup);
	printf("%s now contains:\n", backup->path);
	for (unsigned i = 0; i < BACKUP_FILES; i++)
		if (backup->sums[i][0])
			printf("  %-16s %s\n", backup_kinds[i].name, backup_kinds[i].what);
	puts("These files are secret: anybody who has them can impersonate this relay.\n"
	     "\n"
	     "The backup contains no letters (offline messages), files or prekeys of offline "
	     "users,\n"
	     "because a copy of the storage keys would also decrypt expired data.\n"
	     "Use RAID or Ceph if this data must survive a disk failure.");
	if (backup->config->store.rados.pool[0])
		puts("It contains no names or tokens either, because they are in Ceph.");
	remind_of_files("Keep", backup);
	return RELAYCTL_OK;
}

int relayctl_store_backup(const struct relayctl_options *options)
{
	struct backup backup = {.path = options->operand,
		.folder = -1,
		.config_file = options->file ? options->file : RELAYCTL_CONFIG_FILE};

	catch_signals();
	int code = load_config(&backup, backup.config_file);
	if (code == RELAYCTL_OK)
		code = open_new_folder(&backup);
	if (code == RELAYCTL_OK) {
		code = save_all(&backup);
		if (code != RELAYCTL_OK)
			remove_all(&backup);
	}
	if (code == RELAYCTL_OK)
		code = tell_backup(&backup, options->json);
	if (backup.folder >= 0)
		close(backup.folder);
	config_free(backup.config);
	return code;
}

// ---- restore ----

// Everything in it has to be as it was written.
static int check_backup(struct backup *backup)
{
	char sum[BACKUP_SUM_SIZE], path[PATH_MAX];
	int result = backup_read_list(backup->folder, backup->sums);

	if (result == -ENOENT)
		return relayctl_complain(
			"%s is not a complete backup: the file " BACKUP_LIST
			", which is written last, is missing; restore from another backup",
			backup->path);
	if (result != 0)
		return relayctl_complain("%s/" BACKUP_LIST
					 " is damaged, or was written by a later release: restore "
					 "from another backup, or update blindrelay",
			backup->path);
	for (unsigned i = 0; i < BACKUP_FILES; i++) {
		if (!backup->sums[i][0])
			continue;
		int fd = openat(
			backup->folder, backup_kinds[i].name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
		result = fd < 0 ? -errno : backup_sum(fd, sum);
		if (fd >= 0)
			close(fd);
		if (result != 0 || strcmp(sum, backup->sums[i]) != 0)
			return relayctl_complain(
				"%s/%s is not what was saved: restore from another backup",
				backup->path, backup_kinds[i].name);
	}
	snprintf(path, sizeof(path), "%s/%s", backup->path, backup_kinds[BACKUP_CONFIG].name);
	return load_config(backup, path);
}

static int check_stopped(const struct backup *backup)
{
	char path[BACKUP_PATH_SIZE];
	struct relayctl_client *client;

	snprintf(path, sizeof(path), "%s/control.sock", backup->config->node.run);
	if (relayctl_client_open(path, &client) == 0)
		relayctl_client_close(client);
	else if (!backup->sums[BACKUP_NAMES][0] || !backup_names_in_use(backup->config))
		return RELAYCTL_OK;
	return relayctl_complain(
		"the relay is running and would keep using its old keys; stop it first: %s",
		ADVICE("systemctl stop relay-controlplane relay-front relay-services",
			"run this command in a new container with the same volume"));
}

// Whether the machine has the same file already.
static bool is_there(const struct backup *backup, enum backup_file file, const char *path)
{
	char sum[BACKUP_SUM_SIZE];
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	const bool same =
		fd >= 0 && backup_sum(fd, sum) == 0 && strcmp(sum, backup->sums[file]) == 0;

	if (fd >= 0)
		close(fd);
	return same;
}

static int check_places(const struct backup *backup, bool replace)
{
	char path[BACKUP_PATH_SIZE];
	int code = RELAYCTL_OK;

	for (unsigned i = 0; i < BACKUP_FILES; i++) {
		backup_path(i, backup->config, backup->config_file, path);
		if (!replace && backup->sums[i][0] && access(path, F_OK) == 0 &&
			!is_there(backup, i, path))
			code = relayctl_complain(
				"%s already exists and differs from the backup", path);
	}
	return code == RELAYCTL_OK
		       ? code
		       : relayctl_complain("nothing was changed: add --replace to restore the "
					   "saved files and keep each existing file as FILE.old");
}

static int put_file(
	const struct backup *backup, enum backup_file file, const char *path, bool replace)
{
	char folder[PATH_MAX], written[PATH_MAX];

	snprintf(folder, sizeof(folder), "%s", path);
	const char *parent = dirname(folder);
	if (mkdir(parent, file >= BACKUP_ACME ? 0755 : 0700) != 0 && errno != EEXIST)
		return -errno;
	if (snprintf(written, sizeof(written), "%s/.restore.XXXXXX", parent) >=
		(int)sizeof(written))
		return -ENAMETOOLONG;
	const int from =
		openat(backup->folder, backup_kinds[file].name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	const int to = from < 0 ? -1 : mkostemp(written, O_CLOEXEC); // mode 0600
	int result = to < 0 ? -errno : backup_copy(from, to, &stopped);
	if (result == 0)
		result = relayctl_put_in_place(written, path, replace);
	if (to >= 0) {
		unlink(written);
		close(to);
	}
	if (from >= 0)
		close(from);
	return result;
}

static int put_names(const struct backup *backup, const char *path, bool replace)
{
	int result = backup_names_hand_over(backup->config);

	if (result == 0)
		result = put_file(backup, BACKUP_NAMES, path, replace);
	return result ? result : backup_names_hand_over(backup->config);
}

static int put_all(const struct backup *backup, bool replace, bool json)
{
	char path[BACKUP_PATH_SIZE];

	mkdir(backup->config->node.state, 0700); // also the parent of `tokens`
	for (unsigned i = 0; i < BACKUP_FILES; i++) {
		backup_path(i, backup->config, backup->config_file, path);
		if (!backup->sums[i][0] || is_there(backup, i, path))
			continue;
		const int result = i == BACKUP_NAMES ? put_names(backup, path, replace)
						     : put_file(backup, i, path, replace);
		if (result != 0)
			return relayctl_complain(
				"cannot write %s: %s; the relay is only partly restored: fix this "
				"error, then repeat this command",
				path, strerror(-result));
		if (!json)
			printf("%s: %s\n", path, backup_kinds[i].what);
	}
	return RELAYCTL_OK;
}

static int tell_restored(const struct backup *backup, bool json)
{
	if (json)
		return list_files(backup);
	remind_of_files("Supply", backup);
	printf("\n"
	       "Next:\n"
	       "  relayctl config check %s    # checks that the configuration fits this machine\n"
	       "  %s\n",
		SHELL_PATH(backup->config_file),
		ADVICE("systemctl start relay-dataplane relay-controlplane",
			"# Start the relay's container."));
	if (backup->config->store.rados.pool[0])
		puts("  relayctl store join CHAIN    # with the file `chain` of another machine");
	else if (backup->sums[BACKUP_TOKENS][0])
		puts("Tokens that were spent since the backup can be spent again. To prevent this, "
		     "run\n"
		     "\"relayctl token rotate\" twice, and issue new tokens.");
	return RELAYCTL_OK;
}

int relayctl_store_restore(const struct relayctl_options *options)
{
	const char *file = options->file ? options->file : RELAYCTL_CONFIG_FILE;
	char place[PATH_MAX];
	struct backup backup = {
		.path = options->operand, .config_file = relayctl_place_of(file, place)};

	if (backup.config_file == NULL)
		return relayctl_complain(
			"%s is not a regular file: name another file with --file", file);
	catch_signals();
	backup.folder = open(backup.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (backup.folder < 0)
		return relayctl_complain(
			"cannot open %s: %s%s", backup.path, strerror(errno), hint());
	int code = check_backup(&backup);
	if (code == RELAYCTL_OK)
		code = check_stopped(&backup);
	if (code == RELAYCTL_OK)
		code = check_places(&backup, options->replace);
	if (code == RELAYCTL_OK)
		code = put_all(&backup, options->replace, options->json);
	if (code == RELAYCTL_OK)
		code = tell_restored(&backup, options->json);
	close(backup.folder);
	config_free(backup.config);
	return code;
}
