// SPDX-License-Identifier: BSD-3-Clause
// Loads a steering program without attaching it; see keep.h.

#include "ebpf/embed.h"
#include "ebpf/keep.h"
#include "ebpf/program.h"

#include <bpf/libbpf.h>
#include <errno.h>
#include <fcntl.h>

static int keep_loaded(struct bpf_object *object, const char *name,
	const struct steer_config *config, struct steer_handles *handles, struct steer_kept *kept)
{
	const struct bpf_program *program = bpf_object__find_program_by_name(object, name);
	struct steer_maps maps;
	int result = program ? steer_maps_open(bpf_program__fd(program), &maps) : -ENOENT;

	if (result)
		return result;
	result = steer_maps_fill(&maps, config);
	if (result == 0) {
		kept->program = fcntl(bpf_program__fd(program), F_DUPFD_CLOEXEC, 0);
		result = kept->program < 0 ? -errno : 0;
	}
	if (result == 0) {
		kept->sockets = maps.sockets;
		maps.sockets = -1;
		*handles = steer_maps_keep(&maps);
	}
	steer_maps_close(&maps);
	return result;
}

int steer_load_spare(bool xdp, const struct steer_config *config, struct steer_handles *handles,
	struct steer_kept *kept)
{
	const struct steer_prints prints = steer_prints_silence();
	struct bpf_object *object =
		xdp ? bpf_object__open_mem(steer_xdp_object, steer_xdp_object_length, NULL)
		    : bpf_object__open_mem(steer_tc_object, steer_tc_object_length, NULL);
	int result = object ? bpf_object__load(object) : -errno;

	if (result == 0)
		result = keep_loaded(
			object, xdp ? STEER_XDP_PROGRAM : STEER_TC_PROGRAM, config, handles, kept);
	bpf_object__close(object);
	steer_prints_restore(prints);
	return result;
}
