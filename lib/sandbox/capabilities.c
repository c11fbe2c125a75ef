// SPDX-License-Identifier: BSD-3-Clause
// Drops capabilities, and reads them back from the kernel. A thread can change only its own sets,
// and DPDK and libuv start threads that run no code of ours. So a signal handler does it there,
// with plain system calls, because those are async-signal-safe.
#include "lib/sandbox/private.h"

#include <sys/prctl.h>
#include <sys/single_threaded.h>
#include <sys/syscall.h>

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

enum { PAUSE_US = 2000, ROUNDS = 15000 }; // a thread gets at least 30 s

struct sets {
	uint64_t effective, permitted, inheritable;
};

static _Atomic uint64_t threads_keep; // main thread: w, signal handler: ro

// Reads the sets of a thread; 0 is the caller.
static int read_sets(pid_t thread, struct sets *out)
{
	struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, thread};
	struct __user_cap_data_struct data[2] = {0};
	const int result = syscall(SYS_capget, &header, data) ? -errno : 0;
	out->effective = (uint64_t)data[1].effective << 32 | data[0].effective;
	out->permitted = (uint64_t)data[1].permitted << 32 | data[0].permitted;
	out->inheritable = (uint64_t)data[1].inheritable << 32 | data[0].inheritable;
	return result;
}

// Returns -EPERM if the thread has more than it should keep.
static int verify(pid_t thread, uint64_t keep)
{
	struct sets sets;
	const int result = read_sets(thread, &sets);
	return (sets.permitted & ~keep) || sets.inheritable ? -EPERM : result;
}

bool sandbox_has_capability(unsigned capability)
{
	struct sets sets;
	return read_sets(0, &sets) == 0 && (sets.effective & SANDBOX_BIT(capability));
}

int sandbox_limit_self(uint64_t keep)
{
	struct sets sets;
	const int result = read_sets(0, &sets);
	if (result)
		return result;
	// Without CAP_SETPCAP the bounding set stays. It matters only to execve, which is
	// forbidden.
	if (sets.effective & SANDBOX_BIT(CAP_SETPCAP))
		for (long capability = 0; prctl(PR_CAPBSET_READ, capability) >= 0; capability++)
			if (prctl(PR_CAPBSET_DROP, capability) != 0)
				return -errno;
	// Asking for an absent capability would fail the whole call.
	keep &= sets.permitted;
	const uint32_t low = (uint32_t)keep, high = (uint32_t)(keep >> 32);
	struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
	// An empty inheritable set also empties the ambient one.
	const struct __user_cap_data_struct data[2] = {{low, low, 0}, {high, high, 0}};
	// Only the outcome counts: a process that has nothing to drop may be refused the call.
	syscall(SYS_capset, &header, data);
	return verify(0, keep);
}

static void on_signal(int number)
{
	const int saved = errno;
	(void)number;
	(void)sandbox_limit_self(threads_keep);
	errno = saved;
}

// Signals each other thread that still has too much. Returns their number, or a negative errno.
static int signal_threads(void)
{
	DIR *tasks = opendir("/proc/self/task");
	if (!tasks)
		return -errno;
	int left = 0;
	bool found_self = false; // if not, this /proc counts in another PID namespace
	for (const struct dirent *task; left >= 0 && (task = readdir(tasks));) {
		const pid_t thread = (pid_t)strtol(task->d_name, NULL, 10);
		if (thread == gettid())
			found_self = true;
		else if (thread > 0 && verify(thread, threads_keep) != 0)
			left = tgkill(getpid(), thread, SIGURG) == 0 || errno == ESRCH ? left + 1
										       : -errno;
	}
	closedir(tasks);
	return found_self ? left : -ESRCH;
}

int sandbox_limit_threads(uint64_t keep)
{
	const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
	struct sigaction before;
	if (__libc_single_threaded)
		return 0;
	threads_keep = keep;
	if (sigaction(SIGURG, &action, &before) != 0)
		return -errno;
	int left = signal_threads();
	for (unsigned round = 0; left > 0 && round < ROUNDS; round++) {
		usleep(PAUSE_US);
		left = signal_threads();
	}
	sigaction(SIGURG, &before, NULL);
	return left > 0 ? -ETIMEDOUT : left;
}
