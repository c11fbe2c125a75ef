// SPDX-License-Identifier: BSD-3-Clause
// What of the configuration in force does not fit the machine, or nothing at all: warnings while
// the relay runs. Each check also removes past clients from the kernel's tables.
#include "controlplane/machine/checks.h"
#include "controlplane/machine/client_tables.h"
#include "controlplane/machine/firewall_watch.h"
#include "controlplane/machine/tcp_metrics.h"
#include "controlplane/machine/xtables.h"
#include "controlplane/service.h"
#include "lib/host/clock_ms.h"

#include <errno.h>
#include <stdlib.h>
#include <uv.h>

enum { OF_CONFIG_MAX = 10 };

struct machine_seen {
	struct service_context *context;
	struct machine machine; // empty at first
	enum tcp_metrics_state tcp_metrics;
	struct client_tables client_tables;
	struct firewall_watch firewall;
	uint64_t read_ms;
};

static int open_state(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	(void)error;
	struct machine_seen *seen = calloc(1, sizeof(*seen));
	if (!seen)
		return -ENOMEM;
	seen->context = context;
	xtables_open();
	*self = seen;
	return 0;
}

static void stop(void *self)
{
	const struct machine_seen *seen = self;
	client_tables_end_time_wait(seen->context->config);
}

static void free_state(void *self)
{
	struct machine_seen *seen = self;
	firewall_watch_end(&seen->firewall);
	machine_forget(&seen->machine);
	free(seen);
}

static void look(void *self, uint64_t age_ms)
{
	struct machine_seen *seen = self;
	uint64_t now = clock_ms(CLOCK_MONOTONIC);
	if (seen->machine.interface_count && now - seen->read_ms < age_ms)
		return;
	machine_forget(&seen->machine);
	// A socket port shares nothing behind the kernel's back, and obeys the firewall.
	const bool bypasses = seen->context->config->dataplane.ports[0].type != CONFIG_PORT_SOCKET;
	machine_read(&seen->machine, bypasses);
	if (bypasses)
		firewall_watch_look(&seen->firewall, &seen->machine, seen->context->config, now);
	seen->tcp_metrics = tcp_metrics_flush(seen->context->config);
	client_tables_check(&seen->client_tables, seen->context->config);
	seen->read_ms = now;
}

static void warn_of_file(const struct config *config, struct warnings *warnings)
{
	char text[CONFIG_WARNING_SIZE];
	unsigned i = 0;
	for (; i < OF_CONFIG_MAX && config_warning_for_log(config, i, text); i++)
		status_warn(warnings, "%s", text);
	if (i == OF_CONFIG_MAX && config_warning_for_log(config, i, text))
		status_warn(warnings, "the configuration causes more warnings: \"relayctl config "
				      "check FILE\" lists all of them");
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct machine_seen *seen = self;
	if (seen->machine.interface_count)
		machine_check(&seen->machine, seen->context->config, warnings);
	firewall_warn(&seen->firewall.finding, warnings);
	tcp_metrics_warn(seen->tcp_metrics, warnings);
	client_tables_warn(&seen->client_tables, warnings);
	warn_of_file(seen->context->config, warnings);
}

static int prepare(void *self, char error[SERVICE_ERROR_SIZE])
{
	const struct machine_seen *seen = self;
	(void)error;
	warn_of_file(seen->context->config, seen->context->remarks);
	return 0;
}

const struct service machine_service = {
	.name = "machine",
	.what = "the state of the machine",
	.open = open_state,
	.stop = stop,
	.free = free_state,
	.prepare = prepare,
	.look = look,
	.warn = warn,
};
