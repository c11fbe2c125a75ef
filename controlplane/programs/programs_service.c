// SPDX-License-Identifier: BSD-3-Clause
// Compares the commit of each running daemon with that of its installed file, and reports each
// difference. The files are those beside the path by which this program was started. The event
// loop's thread.
#include "controlplane/admin/warnings.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/service.h"
#include "lib/host/program_version.h"
#include "lib/log/advice.h"
#include "lib/metrics/metric.h"

#include <uv.h>

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/stat.h>

enum { GONE_MS = 3000 }; // without a sign of life

static const char *const names[SERVICE_PROGRAMS] = {
	[SERVICE_PROGRAM_DATAPLANE] = "relay-dataplane",
	[SERVICE_PROGRAM_CONTROLPLANE] = "relay-controlplane",
	[SERVICE_PROGRAM_FRONT] = "relay-front",
	[SERVICE_PROGRAM_SERVICES] = "relay-services",
};

struct installed {
	struct stat st; // when `commit` was read
	uint32_t commit;
};

struct programs {
	struct service_context *context;
	struct installed installed[SERVICE_PROGRAMS];
	uint64_t looked_ms;
};

static int open_programs(
	struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	(void)error;
	struct programs *programs = calloc(1, sizeof(*programs));
	if (!programs)
		return -ENOMEM;
	programs->context = context;
	*self = programs;
	return 0;
}

// Reads a daemon's file if it has changed. Unlike /proc/self/exe, AT_EXECFN keeps symbolic links,
// so it names the file that the next start would run.
static void read_installed(struct installed *installed, const char *name)
{
	const char *own = (const char *)getauxval(AT_EXECFN); // NOLINT(performance-no-int-to-ptr)
	const char *slash = own ? strrchr(own, '/') : NULL;
	const struct stat *before = &installed->st;
	char path[PATH_MAX];
	struct stat st;
	snprintf(path, sizeof(path), "%.*s%s", slash ? (int)(slash + 1 - own) : 0, slash ? own : "",
		name);
	if (stat(path, &st) != 0)
		*installed = (struct installed){0};
	else if (st.st_dev != before->st_dev || st.st_ino != before->st_ino ||
		 st.st_size != before->st_size ||
		 memcmp(&st.st_ctim, &before->st_ctim, sizeof(st.st_ctim)) != 0)
		*installed = (struct installed){st, program_version_read(name, path)};
}

static void look(void *self, uint64_t age_ms)
{
	struct programs *programs = self;
	struct service_context *context = programs->context;
	const uint64_t now = uv_now(context->loop);
	context->programs[SERVICE_PROGRAM_CONTROLPLANE] =
		(struct service_program){program_version_commit(), now};
	context->programs[SERVICE_PROGRAM_DATAPLANE] = (struct service_program){
		context->hello.commit, dataplane_link_up(context->link) ? now : 0};
	if (programs->looked_ms && now - programs->looked_ms < age_ms)
		return;
	programs->looked_ms = now;
	for (unsigned i = 0; i < SERVICE_PROGRAMS; i++)
		read_installed(&programs->installed[i], names[i]);
}

static bool is_outdated(const struct programs *programs, unsigned i)
{
	const struct service_program *running = &programs->context->programs[i];
	const uint32_t installed = programs->installed[i].commit;
	if (installed == 0 || running->seen_ms == 0 ||
		uv_now(programs->context->loop) - running->seen_ms >= GONE_MS)
		return false;
	// A daemon of release 0.4 tells no commit, but one of our own commit would.
	return running->commit ? running->commit != installed
			       : installed == program_version_commit();
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct programs *programs = self;
	for (unsigned i = 0; i < SERVICE_PROGRAMS; i++) {
		const uint32_t commit = programs->context->programs[i].commit;
		char running[24] = "another version";
		if (!is_outdated(programs, i))
			continue;
		if (commit)
			snprintf(running, sizeof(running), "commit %07x", commit);
		// told: the names and commits of our programs
		status_warn(warnings, "%s runs %s, but commit %07x is installed: %s%s", names[i],
			running, programs->installed[i].commit,
			ADVICE("run relay-upgrade --local ", "restart the container"),
			ADVICE(names[i], ""));
	}
}

static void write_series(const void *self, FILE *out)
{
	const struct metric m = metric_begin(out, METRIC_program_outdated);
	for (unsigned i = 0; i < SERVICE_PROGRAMS; i++)
		metric_value(m, is_outdated(self, i), names[i]);
}

const struct service programs_service = {
	.name = "programs",
	.what = "the comparison of programs",
	.open = open_programs,
	.free = free,
	.look = look,
	.warn = warn,
	.series = write_series,
};
