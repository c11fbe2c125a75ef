// SPDX-License-Identifier: BSD-3-Clause
// See privileges.h.

#include "dataplane/server/privileges.h"

#include "dataplane/port/kind.h"
#include "dataplane/worker/real_time.h"

#include <rte_memory.h>

#include <sys/mman.h>
#include <sys/resource.h>

#include <errno.h>
#include <sched.h>
#include <stddef.h>

#ifndef MCL_ONFAULT
#define MCL_ONFAULT 4
#endif

#if SANDBOX_SANITIZED
// DPDK's AF_XDP driver never frees the program it loaded; only whole call stacks tell that it did.
const char *__lsan_default_suppressions(void);
const char *__lsan_default_suppressions(void)
{
	return "leak:librte_net_af_xdp\n";
}

const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
	return "fast_unwind_on_malloc=0:print_suppressions=0";
}
#endif

static const char *missing_for_programs(void)
{
	static const struct {
		unsigned capability;
		const char *name;
	} needed[] = {
		{CAP_NET_ADMIN, "CAP_NET_ADMIN"}, // interfaces, TAPs, attaching programs
		{CAP_NET_RAW, "CAP_NET_RAW"},     // AF_XDP and AF_PACKET sockets
		{CAP_BPF, "CAP_BPF"},             // loading programs
		{CAP_SYS_ADMIN, "CAP_SYS_ADMIN"}, // finding a program's maps by id
	};
	for (size_t i = 0; i < sizeof(needed) / sizeof(*needed); i++)
		if (!sandbox_has_capability(needed[i].capability))
			return needed[i].name;
	return NULL;
}

static bool without_programs, by_sockets;

const char *privileges_missing(const struct config *config)
{
	by_sockets = port_kind_of(config->dataplane.ports)->by_sockets;
	const char *missing = by_sockets ? NULL : missing_for_programs();
	without_programs = missing != NULL;
	for (unsigned i = 0; i < config->dataplane.port_count; i++)
		if (!missing || !port_kind_of(&config->dataplane.ports[i])->without_bpf)
			return missing;
	if (!sandbox_has_capability(CAP_NET_RAW))
		return "CAP_NET_RAW";
	return sandbox_has_capability(CAP_CHOWN) ? NULL : missing;
}

bool privileges_without_programs(void)
{
	return without_programs;
}

// Raising the limit takes CAP_SYS_RESOURCE. Where that is missing, workers keep CAP_SYS_NICE
// instead.
static bool workers_keep_nice;

static bool raise_priority_limit(void)
{
	struct rlimit limit;
	if (getrlimit(RLIMIT_RTPRIO, &limit) != 0)
		return false;
	if (limit.rlim_cur >= REAL_TIME_PRIORITY)
		return true;
	limit.rlim_cur = REAL_TIME_PRIORITY;
	if (limit.rlim_max < REAL_TIME_PRIORITY)
		limit.rlim_max = REAL_TIME_PRIORITY;
	return setrlimit(RLIMIT_RTPRIO, &limit) == 0;
}

int privileges_real_time(void)
{
	if (sched_getscheduler(0) != SCHED_OTHER)
		return 0;
	workers_keep_nice = !raise_priority_limit() && sandbox_has_capability(CAP_SYS_NICE);
	// A control group, or a filter of system calls, may refuse it all the same.
	const struct sched_param lowest = {.sched_priority = REAL_TIME_PRIORITY}, none = {0};
	if (sched_setscheduler(0, SCHED_FIFO, &lowest) != 0)
		return -errno;
	return sched_setscheduler(0, SCHED_OTHER, &none) ? -errno : 0;
}

static int exclude_from_dumps(const struct rte_memseg_list *list, const struct rte_memseg *first,
	size_t size, void *argument)
{
	(void)list;
	(void)argument;
	madvise(first->addr, size, MADV_DONTDUMP);
	return 0;
}

int privileges_lock_memory(void)
{
	// In whole stretches: without hugepages there are tens of thousands of segments.
	rte_memseg_contig_walk(exclude_from_dumps, NULL);
	// Pages are locked when they are first touched: locking the whole of DPDK's address space
	// at once would take all of it.
	return mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) ? -errno : 0;
}

int privileges_drop(char error[static SANDBOX_ERROR_SIZE])
{
	// Later memory is locked too, such as that of a memif peer, and may exceed RLIMIT_MEMLOCK.
	const uint64_t lock = SANDBOX_BIT(CAP_IPC_LOCK);
	// Taking a port down and opening it again (ports/recovery.h) needs its socket and its
	// programs.
	const uint64_t ports =
		SANDBOX_BIT(CAP_NET_ADMIN) | SANDBOX_BIT(CAP_NET_RAW) | SANDBOX_BIT(CAP_BPF);
	const struct sandbox sandbox = {
		.capabilities = lock | (by_sockets ? 0 : ports),
		.thread_capabilities = lock | (workers_keep_nice ? SANDBOX_BIT(CAP_SYS_NICE) : 0),
		.files = SANDBOX_FILES_EXISTING,
		.network = true,
		.bpf = !by_sockets,
	};
	return sandbox_enter(&sandbox, error);
}
