// SPDX-License-Identifier: BSD-3-Clause
// Finds the partitions beside the one that the running root is on, by /sys.

#include "controlplane/relayctl/image/image_place.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define ESP   "/run/blindrelay-esp"
#define STATE "/state/image"

int image_place_parse(const char *cmdline, struct image_place *out)
{
	static const char word[] = "relay.key=";
	char patience[12] = "";
	size_t size;

	*out = (struct image_place){.patience_s = 300};
	if (!image_value(cmdline, "relay.root", out->running, sizeof(out->running)))
		return -ENOTTY;
	image_value(cmdline, "relay.oldest", out->oldest, sizeof(out->oldest));
	if (image_value(cmdline, "relay.patience", patience, sizeof(patience)))
		out->patience_s = (unsigned)strtoul(patience, NULL, 10);
	for (const char *at = cmdline; (at = strstr(at, word)) != NULL;) {
		at += strlen(word);
		if (out->key_count == IMAGE_KEYS_MAX)
			break;
		if (sodium_hex2bin(out->keys[out->key_count], IMAGE_KEY_SIZE, at,
			    strcspn(at, " \n"), NULL, &size, NULL) != 0 ||
			size != IMAGE_KEY_SIZE)
			return -EINVAL;
		out->key_count++;
	}
	return 0;
}

// The text of a small file; empty if there is none.
static void read_text(const char *path, char *text, size_t size)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? 0 : read(fd, text, size - 1);

	text[n > 0 ? n : 0] = 0;
	if (fd >= 0)
		close(fd);
}

// The partition that the running root is on, as a folder of /sys: beneath the device-mapper device
// that checks it.
static int find_root(char path[static PATH_MAX])
{
	char slaves[64], link[PATH_MAX];
	struct stat root;

	if (stat("/", &root) < 0)
		return -errno;
	snprintf(slaves, sizeof(slaves), "/sys/dev/block/%u:%u/slaves", major(root.st_dev),
		minor(root.st_dev));
	DIR *folder = opendir(slaves);
	if (folder == NULL)
		return -ENOTTY;
	int rc = -ENOTTY;
	for (struct dirent *one; (one = readdir(folder)) != NULL;)
		if (one->d_name[0] != '.') {
			snprintf(link, sizeof(link), "%s/%s", slaves, one->d_name);
			rc = realpath(link, path) == NULL ? -errno : 0;
		}
	closedir(folder);
	return rc;
}

// The devices of esp and of the other root, among the partitions of the disk that has `root`.
static int find_partitions(const char *root, char esp[static PATH_MAX], char other[static PATH_MAX])
{
	char disk[PATH_MAX + 4], path[PATH_MAX + 300], text[1024], label[64], device[64];

	snprintf(disk, sizeof(disk), "%s/..", root);
	DIR *folder = opendir(disk);
	if (folder == NULL)
		return -errno;
	esp[0] = other[0] = 0;
	for (struct dirent *one; (one = readdir(folder)) != NULL;) {
		if (one->d_name[0] == '.')
			continue;
		snprintf(path, sizeof(path), "%s/%s/uevent", disk, one->d_name);
		read_text(path, text, sizeof(text));
		if (!image_value(text, "PARTNAME", label, sizeof(label)) ||
			!image_value(text, "DEVNAME", device, sizeof(device)))
			continue;
		if (strcmp(label, "esp") == 0)
			snprintf(esp, PATH_MAX, "/dev/%s", device);
		else if (strncmp(label, "root-", 5) == 0 &&
			 strcmp(one->d_name, strrchr(root, '/') + 1) != 0)
			snprintf(other, PATH_MAX, "/dev/%s", device);
	}
	closedir(folder);
	return esp[0] != 0 && other[0] != 0 ? 0 : -ENOTTY;
}

int image_place_find(struct image_place *out)
{
	char cmdline[4096], root[PATH_MAX], esp[PATH_MAX];

	read_text("/proc/cmdline", cmdline, sizeof(cmdline));
	int rc = image_place_parse(cmdline, out);
	if (rc == 0)
		rc = find_root(root);
	if (rc == 0)
		rc = find_partitions(root, esp, out->other);
	if (rc < 0)
		return rc;
	snprintf(out->folder, sizeof(out->folder), ESP "/EFI/Linux");
	snprintf(out->state, sizeof(out->state), STATE);
	// In a mount namespace of its own: the kernel unmounts it when this process ends.
	if ((mkdir(ESP, 0700) < 0 && errno != EEXIST) || unshare(CLONE_NEWNS) < 0 ||
		mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
		mount(esp, ESP, "vfat", MS_NOSUID | MS_NODEV | MS_NOEXEC, "umask=077") < 0 ||
		(mkdir(STATE, 0700) < 0 && errno != EEXIST))
		return -errno;
	return 0;
}
