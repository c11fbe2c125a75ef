// SPDX-License-Identifier: BSD-3-Clause
// See tenant_series.h.
#include "controlplane/metrics/tenant_series.h"

#include "controlplane/turn/tenants.h"
#include "lib/metrics/metric.h"

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

static const struct {
	enum metric_name name;
	const char *direction;
} rows[] = {
	{METRIC_tenant_relayed_bytes_total, "to_peer"},
	{METRIC_tenant_relayed_bytes_total, "to_client"},
	{METRIC_tenant_allocations, nullptr},
	{METRIC_tenant_refused_allocations_total, nullptr},
	{METRIC_tenant_dropped_packets_total, nullptr},
};
enum { ROWS = sizeof(rows) / sizeof(*rows) };

static void write_rows(const struct tenants *tenants, FILE *out)
{
	const struct tenant *const end = tenants->list + API_TENANTS_MAX;
	struct metric m = {};
	for (unsigned row = 0; row < ROWS; row++) {
		if (row == 0 || rows[row].name != m.name)
			m = metric_begin(out, rows[row].name);
		for (const struct tenant *t = tenants->list; t < end; t++) {
			const uint64_t values[ROWS] = {t->sums.bytes[API_TO_PEER],
				t->sums.bytes[API_TO_CLIENT], t->allocations, t->refused,
				t->sums.dropped};
			if (tenant_is_shown(t))
				metric_value(m, values[row], t->name, rows[row].direction);
		}
	}
}

int tenant_series_open(const struct tenants *tenants)
{
	// Numbers are given out from the first one on.
	if (!tenants || tenants->list[API_TENANT_FIRST].name[0] == 0)
		return -1;
	const int fd = memfd_create("tenants", MFD_CLOEXEC);
	if (fd < 0)
		return -1;
	FILE *out = fdopen(fd, "w");
	if (!out) {
		close(fd);
		return -1;
	}
	write_rows(tenants, out);
	const int copy = fflush(out) == 0 && !ferror(out) ? dup(fd) : -1;
	fclose(out);
	return copy;
}
