// SPDX-License-Identifier: BSD-3-Clause
// Loads a port's steering program, see load.h. Main lcore.

#include "ebpf/load.h"

#include "ebpf/embed.h"
#include "ebpf/program.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

// Copies a descriptor of libbpf, which may be a negative errno, into *copy.
static int keep(int fd, int *copy)
{
	if (fd < 0)
		return fd;
	*copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	return *copy < 0 ? -errno : 0;
}

static int keep_program(const struct bpf_object *object, const char *name, int *copy)
{
	return keep(bpf_program__fd(bpf_object__find_program_by_name(object, name)), copy);
}

static int keep_xdp(const struct bpf_object *object, struct steer_kept *kept)
{
	const uint32_t slot = STEER_SLOT_MAIN;
	int result = keep_program(object, STEER_MAIN_PROGRAM, &kept->program);

	if (result == 0)
		result = keep(
			bpf_object__find_map_fd_by_name(object, STEER_SLOTS_MAP), &kept->slots);
	if (result == 0)
		result = keep(
			bpf_object__find_map_fd_by_name(object, STEER_SOCKETS_MAP), &kept->sockets);
	if (result == 0)
		result = bpf_map_update_elem(kept->slots, &slot, &kept->program, BPF_ANY);
	// Another dataplane looks for sockets there, to tell if this one lives.
	return result ? result : bpf_prog_bind_map(kept->entry, kept->sockets, nullptr);
}

static int keep_programs(const struct bpf_object *object, bool xdp, struct steer_kept *kept)
{
	struct bpf_prog_info info = {};
	uint32_t size = sizeof(info);
	int result = keep_program(object, xdp ? STEER_XDP_PROGRAM : STEER_TC_PROGRAM, &kept->entry);

	if (result == 0)
		result = bpf_obj_get_info_by_fd(kept->entry, &info, &size);
	if (result)
		return result;
	kept->id = info.id;
	return xdp ? keep_xdp(object, kept) : keep(kept->entry, &kept->program);
}

static int configure(int program, const struct steer_config *config, struct steer_handles *handles)
{
	struct steer_maps maps;
	int result = steer_maps_open(program, &maps);

	if (result == 0)
		result = steer_maps_fill(&maps, config);
	if (result == 0)
		*handles = steer_maps_keep(&maps);
	steer_maps_close(&maps);
	return result;
}

int steer_load(bool xdp, const struct steer_config *config, struct steer_handles *handles,
	struct steer_kept *kept)
{
	const struct steer_prints prints = steer_prints_silence();
	struct bpf_object *object =
		xdp ? bpf_object__open_mem(steer_xdp_object, steer_xdp_object_length, nullptr)
		    : bpf_object__open_mem(steer_tc_object, steer_tc_object_length, nullptr);
	int result = object ? bpf_object__load(object) : -errno;

	*kept = STEER_KEPT_NONE;
	*handles = STEER_HANDLES_NONE;
	if (result == 0)
		result = keep_programs(object, xdp, kept);
	if (result == 0)
		result = configure(kept->program, config, handles);
	if (result)
		steer_kept_close(kept);
	bpf_object__close(object);
	steer_prints_restore(prints);
	return result;
}

void steer_kept_close(struct steer_kept *kept)
{
	const int descriptors[] = {kept->entry, kept->program, kept->slots, kept->sockets};

	for (size_t i = 0; i < sizeof(descriptors) / sizeof(*descriptors); i++)
		if (descriptors[i] >= 0)
			close(descriptors[i]);
	*kept = STEER_KEPT_NONE;
}

int steer_add_socket(const struct steer_kept *kept, uint32_t queue, int socket)
{
	return bpf_map_update_elem(kept->sockets, &queue, &socket, BPF_ANY);
}
