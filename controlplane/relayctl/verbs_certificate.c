// SPDX-License-Identifier: BSD-3-Clause
// `relayctl certificate renew`. The script acme-certificate does the work. It runs as a child, so
// that relayctl can write the action's line with its result.
#include "controlplane/relayctl/relayctl.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define SCRIPT "/../share/blindrelay/acme-certificate"

int relayctl_certificate_renew(const struct relayctl_options *options)
{
	char self[PATH_MAX], script[PATH_MAX + sizeof(SCRIPT)];
	int status;

	if (realpath("/proc/self/exe", self) == NULL)
		return relayctl_complain("cannot read /proc/self/exe: %s", strerror(errno));
	snprintf(script, sizeof(script), "%s" SCRIPT, dirname(self));
	const pid_t child = fork();
	if (child == 0) {
		execl(script, script, "renew",
			options->file != NULL ? options->file : RELAYCTL_CONFIG_FILE, (char *)NULL);
		_exit(relayctl_complain(
			"cannot run %s: %s; install the relay", script, strerror(errno)));
	}
	if (child < 0 || waitpid(child, &status, 0) < 0)
		return relayctl_complain("cannot run %s: %s", script, strerror(errno));
	return status == 0 ? RELAYCTL_OK : RELAYCTL_FAILED;
}
