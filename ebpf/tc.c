// SPDX-License-Identifier: BSD-3-Clause
// The tc ingress program of an AF_PACKET port. A filter outlives the process that made it; the next
// start takes its place in one step, so the kernel never sees the relay's frames in between.
// clsact, not tcx: Debian 12's kernel has only the former. Main lcore.

#include "ebpf/load.h"
#include "ebpf/program.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <net/if.h>
#include <string.h>

// First of all: a filter before ours may end the walk and let the relay's frames reach the kernel.
// Ours ends it only for those, so the filters behind it go on working.
enum { PRIORITY = 1, HANDLE = 1 };

enum { FILTER_NONE, FILTER_OURS, FILTER_STALE };

// Returns what has our place, or an error. -EBUSY: a foreign program, whose name is in `foreign`.
static int filter_query(const struct bpf_tc_hook *hook, const struct steer_kept *kept,
	char foreign[static STEER_NAME_SIZE])
{
	LIBBPF_OPTS(bpf_tc_opts, opts, .handle = HANDLE, .priority = PRIORITY);
	int error = hook->ifindex ? bpf_tc_query(hook, &opts) : -ENODEV;

	memset(foreign, 0, STEER_NAME_SIZE);
	// The kernel says -EINVAL where there is no clsact, -ENOENT where it is empty.
	if (error == -ENOENT || error == -EINVAL)
		return FILTER_NONE;
	if (!error && opts.prog_id == kept->id)
		return FILTER_OURS;
	if (!error)
		error = steer_program_is(opts.prog_id, STEER_TC_PROGRAM, foreign);
	return error ? error : FILTER_STALE;
}

static int filter_attach(struct bpf_tc_hook *hook, int program, uint32_t flags)
{
	LIBBPF_OPTS(bpf_tc_opts, opts, .handle = HANDLE, .priority = PRIORITY, .flags = flags,
		.prog_fd = program);
	int result = bpf_tc_hook_create(hook);

	if (!result || result == -EEXIST)
		result = bpf_tc_attach(hook, &opts);
	return result ? result : 1;
}

int steer_tc_attach(
	const char *ifname, const struct steer_kept *kept, char foreign[static STEER_NAME_SIZE])
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)if_nametoindex(ifname),
		.attach_point = BPF_TC_INGRESS);
	const struct steer_prints prints = steer_prints_silence();
	int result = filter_query(&hook, kept, foreign);

	if (result == FILTER_OURS)
		result = 0;
	else if (result >= 0)
		result = filter_attach(
			&hook, kept->entry, result == FILTER_STALE ? BPF_TC_F_REPLACE : 0);
	steer_prints_restore(prints);
	return result;
}

void steer_tc_detach(const char *ifname, const struct steer_kept *kept)
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)if_nametoindex(ifname),
		.attach_point = BPF_TC_INGRESS);
	LIBBPF_OPTS(bpf_tc_opts, opts, .handle = HANDLE, .priority = PRIORITY);
	char foreign[STEER_NAME_SIZE];
	const struct steer_prints prints = steer_prints_silence();

	if (filter_query(&hook, kept, foreign) > FILTER_NONE)
		bpf_tc_detach(&hook, &opts);
	steer_prints_restore(prints);
}
