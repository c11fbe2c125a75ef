// SPDX-License-Identifier: BSD-3-Clause
// <state>/mesh.book: the records of the relays that have been proven for the longest time, so that
// a restarted relay finds the mesh again without its seeds. It is public knowledge: other relays,
// and no client. The sandbox forbids to open files for writing, so the descriptor stays open, and
// the file is written in its place. Each record is signed; one that was cut off by a crash is left
// out.
#include "controlplane/mesh/service.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define FILE_NAME "mesh.book"

enum {
	FIRST_MS = 60000, // after the start
	EACH_MS = 600000,
};

static void read_file(struct mesh *mesh, const char *path)
{
	static uint8_t bytes[MESH_CORE_FILE_MAX];
	struct timespec wall;
	ssize_t size = pread(mesh->file.fd, bytes, sizeof(bytes), 0);
	if (size <= 0)
		return; // it is new
	clock_gettime(CLOCK_REALTIME, &wall);
	int result = mesh_core_read(mesh->core, bytes, (size_t)size, uv_now(mesh->context->loop),
		(uint64_t)wall.tv_sec * 1000);
	if (result == 0)
		return;
	snprintf(mesh->file.trouble, sizeof(mesh->file.trouble),
		result == -EPROTONOSUPPORT
			? "%s was written by a later version and is left unchanged; if you stay "
			  "with this version, remove it and restart relay-controlplane"
			: "%s is no address book of this relay and is left unchanged; remove it, "
			  "then restart relay-controlplane",
		path);
	mesh_file_close(mesh);
}

void mesh_file_open(struct mesh *mesh)
{
	const struct config *config = mesh->context->config;
	char path[CONFIG_PATH_SIZE + sizeof(FILE_NAME) + 1];
	mesh->file.fd = -1;
	if (config->federation.mode == CONFIG_FEDERATION_OFF || !mesh->has_key)
		return;
	snprintf(path, sizeof(path), "%s/" FILE_NAME, config->node.state);
	mesh->file.fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
	mesh->file.next_ms = uv_now(mesh->context->loop) + FIRST_MS;
	struct stat st;
	if (mesh->file.fd >= 0 && fstat(mesh->file.fd, &st) == 0 && S_ISREG(st.st_mode)) {
		read_file(mesh, path);
		return;
	}
	snprintf(mesh->file.trouble, sizeof(mesh->file.trouble),
		"cannot open %s: %s; give this user write access there, then restart "
		"relay-controlplane",
		path, mesh->file.fd >= 0 ? "it is not a regular file" : strerror(errno));
	mesh_file_close(mesh);
}

void mesh_file_tick(struct mesh *mesh, bool now)
{
	static uint8_t bytes[MESH_CORE_FILE_MAX];
	uint64_t now_ms = uv_now(mesh->context->loop);
	if (mesh->file.fd < 0 || (!now && now_ms < mesh->file.next_ms))
		return;
	mesh->file.next_ms = now_ms + EACH_MS;
	size_t size = mesh_core_write(mesh->core, bytes);
	ssize_t written = pwrite(mesh->file.fd, bytes, size, 0);
	if (written == (ssize_t)size && ftruncate(mesh->file.fd, written) == 0)
		mesh->file.trouble[0] = 0;
	else
		snprintf(mesh->file.trouble, sizeof(mesh->file.trouble),
			"cannot write " FILE_NAME " in [node] state: %s; check that disk",
			written < 0 ? strerror(errno) : "no space is left");
}

void mesh_file_close(struct mesh *mesh)
{
	if (mesh->file.fd >= 0)
		close(mesh->file.fd);
	mesh->file.fd = -1;
}
