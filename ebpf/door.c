// SPDX-License-Identifier: BSD-3-Clause
// See door.h. The program is held by a link: when its last descriptor is closed, the kernel
// takes it out of its place.

#include "ebpf/door.h"

#include "ebpf/embed.h"
#include "ebpf/program.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <sodium.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

static int program_of(const struct bpf_object *object, const char *name)
{
	struct bpf_program *program = bpf_object__find_program_by_name(object, name);

	return program ? bpf_program__fd(program) : -ENOENT;
}

// The object closes its own descriptors. fd: or an error, which is returned.
static int copy_of(int fd)
{
	if (fd < 0)
		return fd;
	int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	return copy < 0 ? -errno : copy;
}

static int map_of(const struct bpf_object *object, const char *name)
{
	return copy_of(bpf_object__find_map_fd_by_name(object, name));
}

static int filter_by(const struct bpf_object *object, const char *name, int socket)
{
	int filter = program_of(object, name);

	if (filter < 0)
		return filter;
	return setsockopt(socket, SOL_SOCKET, SO_ATTACH_BPF, &filter, sizeof(filter)) ? -errno : 0;
}

static int socket_put(const struct bpf_object *object, uint32_t key, int fd)
{
	int map = bpf_object__find_map_fd_by_name(object, STEER_DOOR_MAP);
	uint64_t value = (uint64_t)fd;

	if (map < 0)
		return map;
	int result = filter_by(object, STEER_WIRE_PROGRAM, fd);
	return result ? result : bpf_map_update_elem(map, &key, &value, BPF_ANY);
}

// Makes the socket useless to the process that will hold it: it neither receives nor sends.
static int sink_put(const struct bpf_object *object, int fd)
{
	struct sock_filter drop = BPF_STMT(BPF_RET | BPF_K, 0);
	const struct sock_fprog filter = {1, &drop};
	const int on = 1, result = socket_put(object, STEER_DOOR_SINK, fd);

	if (result)
		return result;
	shutdown(fd, SHUT_RDWR); // reports ENOTCONN, but takes effect
	if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) ||
		setsockopt(fd, SOL_SOCKET, SO_LOCK_FILTER, &on, sizeof(on)))
		return -errno;
	return 0;
}

static int attach(const struct bpf_object *object)
{
	int program = program_of(object, STEER_DOOR_PROGRAM);

	if (program < 0)
		return program;
	int network = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	if (network < 0)
		return -errno;
	int link = bpf_link_create(program, network, BPF_SK_LOOKUP, NULL);
	close(network);
	return link;
}

static int map_workers(const struct bpf_object *object, struct steer_door *door, unsigned count)
{
	void *memory = mmap(NULL, sizeof(*door->workers), PROT_READ | PROT_WRITE, MAP_SHARED,
		bpf_object__find_map_fd_by_name(object, STEER_WORKERS_MAP), 0);

	if (memory == MAP_FAILED)
		return -errno;
	door->workers = memory;
	door->workers->count = count;
	randombytes_buf(door->workers->key, sizeof(door->workers->key));
	return 0;
}

static int object_open(const struct bpf_object *object, struct steer_door *door, const int *sockets,
	unsigned workers, const struct steer_config *config)
{
	struct steer_maps maps = {
		.settings = map_of(object, STEER_SETTINGS_MAP),
		.addresses = map_of(object, STEER_ADDRESSES_MAP),
		.counters = map_of(object, STEER_COUNTERS_MAP),
		.ports = map_of(object, STEER_PORTS_MAP),
	};
	int result = maps.settings < 0 || maps.addresses < 0 || maps.counters < 0 ? -ENOENT : 0;

	if (!result)
		result = steer_maps_fill(&maps, config);
	if (!result)
		result = map_workers(object, door, workers);
	for (uint32_t i = 0; !result && i <= workers; i++)
		result = socket_put(object, i, sockets[i]);
	if (!result)
		result = sink_put(object, door->sink);
	if (!result)
		result = door->one = copy_of(program_of(object, STEER_ONE_PROGRAM));
	if (result >= 0)
		result = door->link = attach(object);
	if (result >= 0)
		door->steering = steer_maps_keep(&maps);
	steer_maps_close(&maps);
	return result < 0 ? result : 0;
}

void steer_door_close(struct steer_door *door)
{
	if (door->link >= 0)
		close(door->link);
	if (door->sink >= 0)
		close(door->sink);
	if (door->one >= 0)
		close(door->one);
	if (door->workers)
		munmap(door->workers, sizeof(*door->workers));
	steer_handles_close(&door->steering);
}

int steer_door_open(struct steer_door *door, const int *sockets, unsigned workers,
	const struct steer_config *config)
{
	struct steer_prints prints = steer_prints_silence();
	struct bpf_object *object =
		bpf_object__open_mem(steer_lookup_object, steer_lookup_object_length, NULL);
	int result = object ? bpf_object__load(object) : -errno;
	if (!result)
		result = object_open(object, door, sockets, workers, config);
	bpf_object__close(object);
	steer_prints_restore(prints);
	return result;
}
