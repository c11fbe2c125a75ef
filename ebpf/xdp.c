// SPDX-License-Identifier: BSD-3-Clause
// The XDP program on an interface: ours, a dead predecessor's, a living relay's, or a foreign one.
// See load.h. Main lcore.

#include "ebpf/load.h"
#include "ebpf/program.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <linux/if_link.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <xdp/libxdp.h>

// Names a program in libxdp's dispatcher, if libxdp finds one in the BPF file system.
static void name_component(int ifindex, char foreign[static STEER_NAME_SIZE])
{
	struct xdp_multiprog *dispatcher = xdp_multiprog__get_from_ifindex(ifindex);

	if (libxdp_get_error(dispatcher))
		return;
	const struct xdp_program *first = xdp_multiprog__next_prog(nullptr, dispatcher);
	if (first && xdp_program__name(first))
		snprintf(foreign, STEER_NAME_SIZE, "%s", xdp_program__name(first));
	xdp_multiprog__close(dispatcher);
}

// Returns a descriptor of an attached program if a dead dataplane has left it, or else an error.
static int open_stale(int ifindex, uint32_t id, char foreign[static STEER_NAME_SIZE])
{
	int result = steer_program_is(id, STEER_XDP_PROGRAM, foreign);

	if (strcmp(foreign, "xdp_dispatcher") == 0)
		name_component(ifindex, foreign);
	const int program = result ? result : bpf_prog_get_fd_by_id(id);
	if (program < 0)
		return program;
	const int sockets = steer_map_find(program, STEER_SOCKETS_MAP);
	result = sockets < 0 ? sockets : steer_sockets_alive(sockets);
	if (sockets >= 0)
		close(sockets);
	if (result == 0 || result == -ENOENT)
		return program;
	close(program);
	return result == 1 ? -EADDRINUSE : result;
}

// Puts `program` in the place of the attached one, or with -1 removes that. The kernel refuses if
// another program has come meanwhile.
static int replace(int ifindex, uint32_t mode, int attached, int program)
{
	LIBBPF_OPTS(bpf_xdp_attach_opts, opts, .old_prog_fd = attached);
	return bpf_xdp_attach(ifindex, program, mode, &opts);
}

// Deals with the program of one mode. Returns as `settle` does.
static int settle_mode(int ifindex, uint32_t mode, uint32_t id, const struct steer_kept *kept,
	bool stays, char foreign[static STEER_NAME_SIZE])
{
	if (id == kept->id)
		return stays ? 1 : replace(ifindex, mode, kept->entry, -1);
	const int stale = open_stale(ifindex, id, foreign);
	if (stale < 0)
		return stale == -ENOENT ? 0 : stale; // it has gone meanwhile
	// Without a mode, the kernel takes the best one. It refuses if the stale program has
	// another.
	const int result = stays && replace(ifindex, 0, stale, kept->entry) == 0
				   ? 1
				   : replace(ifindex, mode, stale, -1);
	close(stale);
	return result;
}

// Leaves the interface without a program, or, if ours `stays`, perhaps with ours. Returns 1 if ours
// is attached, 0 if none is, or an error.
static int settle(int ifindex, const struct steer_kept *kept, bool stays,
	char foreign[static STEER_NAME_SIZE])
{
	static const uint32_t modes[] = {XDP_FLAGS_DRV_MODE, XDP_FLAGS_SKB_MODE, XDP_FLAGS_HW_MODE};
	const struct steer_prints prints = steer_prints_silence();
	LIBBPF_OPTS(bpf_xdp_query_opts, opts);
	int result = ifindex ? bpf_xdp_query(ifindex, 0, &opts) : -ENODEV;
	const uint32_t ids[] = {opts.drv_prog_id, opts.skb_prog_id, opts.hw_prog_id};

	memset(foreign, 0, STEER_NAME_SIZE);
	for (size_t i = 0; result >= 0 && i < sizeof(ids) / sizeof(*ids); i++)
		if (ids[i])
			result = settle_mode(ifindex, modes[i], ids[i], kept, stays, foreign);
	steer_prints_restore(prints);
	return result;
}

int steer_take_over(
	const char *ifname, const struct steer_kept *kept, char foreign[static STEER_NAME_SIZE])
{
	const int result = settle((int)if_nametoindex(ifname), kept, true, foreign);
	return result < 0 ? result : 0;
}

static thread_local char refusal[160];

// libbpf gives the kernel's extended acknowledgement only to its print hook.
static int note_refusal(enum libbpf_print_level, const char *format, va_list arguments)
{
	if (strstr(format, "Kernel error message: %s"))
		snprintf(refusal, sizeof(refusal), "%s", va_arg(arguments, const char *));
	return 0;
}

const char *steer_refusal(void)
{
	return refusal;
}

int steer_attach(
	const char *ifname, const struct steer_kept *kept, char foreign[static STEER_NAME_SIZE])
{
	const int ifindex = (int)if_nametoindex(ifname);
	int result = settle(ifindex, kept, true, foreign);

	if (result)
		return result < 0 ? result : 0;
	const struct steer_prints prints = steer_prints_silence();
	refusal[0] = '\0';
	libbpf_set_print(note_refusal);
	result = bpf_xdp_attach(ifindex, kept->entry, XDP_FLAGS_UPDATE_IF_NOEXIST, nullptr);
	steer_prints_restore(prints);
	return result ? result : 1;
}

void steer_detach(const char *ifname, const struct steer_kept *kept)
{
	char foreign[STEER_NAME_SIZE];
	settle((int)if_nametoindex(ifname), kept, false, foreign);
}
