// SPDX-License-Identifier: BSD-3-Clause
// See sandbox.h.
#include "lib/sandbox/private.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

static bool may_lock_later;

static int fail(char *error, int result, const char *step, const char *needed)
{
	snprintf(error, SANDBOX_ERROR_SIZE,
		"cannot enter the sandbox: %s: %s; allow %s in the unit or container", step,
		strerror(-result), needed);
	return result;
}

int sandbox_begin(char error[static SANDBOX_ERROR_SIZE])
{
	const struct rlimit none = {0, 0};
	struct rlimit files;
	sigset_t urgent; // threads inherit the mask of the process that started the daemon
	sigemptyset(&urgent);
	sigaddset(&urgent, SIGURG);
	sigprocmask(SIG_UNBLOCK, &urgent, NULL);
	if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		setrlimit(RLIMIT_NOFILE, &files);
	}
	// LeakSanitizer traces its own process at exit.
	if (setrlimit(RLIMIT_CORE, &none) != 0 ||
		prctl(PR_SET_DUMPABLE, (long)SANDBOX_SANITIZED) != 0)
		return fail(error, -errno, "forbidding core dumps", "prlimit64(2) and prctl(2)");
	return 0;
}

int sandbox_enter(const struct sandbox *sandbox, char error[static SANDBOX_ERROR_SIZE])
{
	int result = sandbox_limit_self(sandbox->capabilities);
	if (result)
		return fail(error, result, "dropping capabilities", "capset(2) and prctl(2)");
	result = sandbox_limit_threads(sandbox->thread_capabilities);
	if (result)
		return fail(
			error, result, "dropping capabilities of threads", "/proc and tgkill(2)");
	result = sandbox_filter_calls(sandbox);
	return result ? fail(error, result, "filtering system calls", "seccomp(2) and prctl(2)")
		      : 0;
}

void sandbox_lock_memory(void)
{
	const struct rlimit unlimited = {RLIM_INFINITY, RLIM_INFINITY};
	may_lock_later = setrlimit(RLIMIT_MEMLOCK, &unlimited) == 0;
	mlockall(MCL_CURRENT | (may_lock_later ? MCL_FUTURE : 0) | MCL_ONFAULT);
}

// Without MCL_FUTURE the kernel forgets an earlier one; without MCL_CURRENT what is mapped stays as
// it is.
void sandbox_lock_new_memory(bool on)
{
	if (may_lock_later)
		mlockall((on ? MCL_FUTURE : MCL_CURRENT) | MCL_ONFAULT);
}
