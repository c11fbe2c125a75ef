// SPDX-License-Identifier: BSD-3-Clause
// See keep.h.

#include "ebpf/keep.h"

#include "ebpf/program.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <linux/if_link.h>
#include <net/if.h>
#include <unistd.h>

int steer_keep(const char *ifname, struct steer_kept *kept)
{
	struct steer_prints prints = steer_prints_silence();
	struct steer_maps maps;

	*kept = STEER_KEPT_NONE;
	int program = steer_program_open(ifname);
	int result = program < 0 ? program : steer_maps_open(program, &maps);
	if (result == 0) {
		*kept = (struct steer_kept){program, maps.sockets};
		maps.sockets = -1;
		steer_maps_close(&maps);
		result = kept->sockets < 0 ? -ENOENT : 0;
	} else if (program >= 0) {
		close(program);
	}
	steer_prints_restore(prints);
	return result;
}

void steer_kept_close(struct steer_kept *kept)
{
	if (kept->program >= 0)
		close(kept->program);
	if (kept->sockets >= 0)
		close(kept->sockets);
	*kept = STEER_KEPT_NONE;
}

int steer_attach_kept(
	const char *ifname, const struct steer_kept *kept, const int *sockets, unsigned count)
{
	struct steer_prints prints = steer_prints_silence();
	int ifindex = (int)if_nametoindex(ifname);
	int result = ifindex ? 0 : -ENODEV;

	// The sockets first: until they are there, the program would pass all to the kernel.
	for (uint32_t queue = 0; queue < count && result == 0; queue++)
		result = bpf_map_update_elem(kept->sockets, &queue, &sockets[queue], BPF_ANY);
	if (result == 0)
		result = bpf_xdp_attach(ifindex, kept->program, 0, NULL);
	steer_prints_restore(prints);
	return result;
}

bool steer_is_missing(const char *ifname)
{
	LIBBPF_OPTS(bpf_xdp_query_opts, opts);
	const int ifindex = (int)if_nametoindex(ifname);
	return ifindex && bpf_xdp_query(ifindex, 0, &opts) == 0 &&
	       opts.attach_mode == XDP_ATTACHED_NONE;
}

void steer_detach_kept(const char *ifname, const struct steer_kept *kept)
{
	static const uint32_t modes[] = {XDP_FLAGS_DRV_MODE, XDP_FLAGS_SKB_MODE};
	const struct steer_prints prints = steer_prints_silence();
	const int ifindex = (int)if_nametoindex(ifname);
	// The kernel refuses if another program is there.
	LIBBPF_OPTS(bpf_xdp_attach_opts, opts, .old_prog_fd = kept->program);
	for (unsigned i = 0; ifindex && kept->program >= 0 && i < 2; i++)
		bpf_xdp_detach(ifindex, modes[i], &opts);
	steer_prints_restore(prints);
}
