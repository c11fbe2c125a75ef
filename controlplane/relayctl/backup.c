// SPDX-License-Identifier: BSD-3-Clause
// See backup.h.
#include "controlplane/relayctl/backup.h"

#include "controlplane/relayctl/backup_names.h"
#include "controlplane/relayctl/place.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { BLOCK = 1 << 16, HASH_SIZE = 64 };

static const char head[] = "# blindrelay backup 1\n";

const struct backup_kind backup_kinds[BACKUP_FILES] = {
	[BACKUP_KEY] = {"node.key",
		"the key that identifies the relay to clients and other relays"},
	[BACKUP_CERTIFICATE] = {"front.pem", "the certificate that the relay generated for itself"},
	[BACKUP_MESH] = {"mesh.book", "the list of other relays that this relay knows"},
	[BACKUP_RULES] = {"guard.rules", "the address rules of relayctl guard"},
	[BACKUP_USERS] = {"guard.users", "the blocked users and tenants"},
	[BACKUP_TOKENS] = {"tokens.mdb", "the token keys, and the list of spent tokens"},
	[BACKUP_NAMES] = {"names.mdb", "the names of users, encrypted"},
	[BACKUP_ACME] = {"acme.conf", "the names and the server for automatic certificates"},
	[BACKUP_ACME_ACCOUNT] = {"acme-account.key", "the key of the account at that server"},
	[BACKUP_ACME_CA] = {"acme-ca.pem", "the authority of that server's own certificate"},
	[BACKUP_CONFIG] = {"blindrelay.conf", "the configuration with its secrets"},
};

void backup_path(enum backup_file file, const struct config *config, const char *config_file,
	char out[static BACKUP_PATH_SIZE])
{
	char store[CONFIG_STORE_FOLDER_SIZE];
	const char *slash = strrchr(config_file, '/');

	config_store_folder(config, store);
	if (file == BACKUP_NAMES)
		snprintf(out, BACKUP_PATH_SIZE, "%s/" BACKUP_NAMES_PATH, store);
	else if (file == BACKUP_CONFIG)
		snprintf(out, BACKUP_PATH_SIZE, "%s", config_file);
	else if (file >= BACKUP_ACME)
		snprintf(out, BACKUP_PATH_SIZE, "%.*s%s",
			slash ? (int)(slash + 1 - config_file) : 0, config_file,
			backup_kinds[file].name);
	else
		snprintf(out, BACKUP_PATH_SIZE, "%s/%s", config->node.state,
			file == BACKUP_TOKENS ? "tokens/data.mdb" : backup_kinds[file].name);
}

int backup_sum(int fd, char *out)
{
	static uint8_t block[BLOCK];
	uint8_t hash[HASH_SIZE];
	crypto_generichash_state state;
	off_t at = 0;
	ssize_t size;

	crypto_generichash_init(&state, NULL, 0, sizeof(hash));
	while ((size = pread(fd, block, sizeof(block), at)) > 0) {
		crypto_generichash_update(&state, block, (size_t)size);
		at += size;
	}
	crypto_generichash_final(&state, hash, sizeof(hash));
	sodium_memzero(block, sizeof(block));
	sodium_bin2hex(out, BACKUP_SUM_SIZE, hash, sizeof(hash));
	return size < 0 ? -errno : 0;
}

int backup_copy(int from, int to, const volatile sig_atomic_t *stop)
{
	static uint8_t block[BLOCK];
	ssize_t size;
	int result = 0;

	while (result == 0 && !*stop && (size = read(from, block, sizeof(block))) != 0)
		result = size < 0 ? -errno : relayctl_write_whole(to, block, (size_t)size);
	sodium_memzero(block, sizeof(block));
	if (result == 0 && *stop)
		result = -EINTR;
	return result == 0 && fsync(to) != 0 ? -errno : result;
}

// ---- the list ----

static bool take_line(const char *line, char sums[static BACKUP_FILES][BACKUP_SUM_SIZE])
{
	char sum[BACKUP_SUM_SIZE], name[32], rest;

	if (sscanf(line, "%128[0-9a-f]  %31[a-z.-]%c", sum, name, &rest) != 3 || rest != '\n' ||
		strlen(sum) != BACKUP_SUM_SIZE - 1)
		return false;
	for (unsigned i = 0; i < BACKUP_FILES; i++)
		if (strcmp(name, backup_kinds[i].name) == 0) {
			memcpy(sums[i], sum, sizeof(sum));
			return true;
		}
	return false;
}

int backup_read_list(int folder, char sums[static BACKUP_FILES][BACKUP_SUM_SIZE])
{
	char line[256];
	int fd = openat(folder, BACKUP_LIST, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	FILE *file = fd < 0 ? NULL : fdopen(fd, "r");

	memset(sums, 0, (size_t)BACKUP_FILES * BACKUP_SUM_SIZE);
	if (!file)
		return -errno;
	bool good = fgets(line, sizeof(line), file) && strcmp(line, head) == 0;
	while (good && fgets(line, sizeof(line), file))
		good = take_line(line, sums);
	fclose(file);
	return good && sums[BACKUP_CONFIG][0] && sums[BACKUP_KEY][0] ? 0 : -EBADMSG;
}

int backup_write_list(int folder, char sums[static BACKUP_FILES][BACKUP_SUM_SIZE])
{
	static const char new_name[] = BACKUP_LIST ".new";
	int fd = openat(folder, new_name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	FILE *file = fd < 0 ? NULL : fdopen(fd, "w");

	if (!file)
		return -errno;
	fputs(head, file);
	for (unsigned i = 0; i < BACKUP_FILES; i++)
		if (sums[i][0])
			fprintf(file, "%s  %s\n", sums[i], backup_kinds[i].name);
	int result = fflush(file) != 0 || fsync(fd) != 0 ? -errno : 0;
	if (fclose(file) != 0 && result == 0)
		result = -errno;
	if (result == 0 &&
		(renameat(folder, new_name, folder, BACKUP_LIST) != 0 || fsync(folder) != 0))
		result = -errno;
	if (result != 0)
		unlinkat(folder, new_name, 0);
	return result;
}
