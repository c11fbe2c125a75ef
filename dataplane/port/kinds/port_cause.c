// SPDX-License-Identifier: BSD-3-Clause
// See port_cause.h.

#include "dataplane/port/kinds/port_cause.h"

#include <inttypes.h>
#include <stdio.h>

// The XDP program asks for the coarse clock, which BPF has since then. Kernels of distributions may
// have it earlier, so a version alone refuses nothing.
enum { OLDEST_MAJOR = 5, OLDEST_MINOR = 11 };

static bool too_old(const char *release)
{
	int major, minor;

	return sscanf(release, "%d.%d", &major, &minor) == 2 &&
	       (major < OLDEST_MAJOR || (major == OLDEST_MAJOR && minor < OLDEST_MINOR));
}

bool port_cause(const struct port_circumstances *circumstances, char *out, size_t size)
{
	// Registered memory counts against the limit of the user, of whom other processes may have
	// used some already.
	if (!circumstances->may_lock && circumstances->lock_limit < UINT64_MAX) {
		snprintf(out, size,
			"CAP_IPC_LOCK is missing, and af_xdp locks %" PRIu64
			" MiB of memory while RLIMIT_MEMLOCK allows %" PRIu64
			" KiB; add the capability (docker run --cap-add IPC_LOCK) or raise the "
			"limit "
			"(--ulimit memlock=-1)",
			circumstances->locked_bytes >> 20, circumstances->lock_limit >> 10);
		return true;
	}
	if (too_old(circumstances->release)) {
		snprintf(out, size,
			"Linux %s cannot load the XDP program: af_xdp needs %d.%d or later; set "
			"port = "
			"af_packet, or install a newer kernel",
			circumstances->release, OLDEST_MAJOR, OLDEST_MINOR);
		return true;
	}
	return false;
}
