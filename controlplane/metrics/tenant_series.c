// SPDX-License-Identifier: BSD-3-Clause
// See tenant_series.h. A tenant's name has no character that a label would have to escape.
#include "controlplane/metrics/tenant_series.h"

#include "controlplane/turn/tenants.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

static const struct {
	const char *name, *labels, *type, *help; // without a type: the family of the row above
} rows[] = {
	{"relayed_bytes_total", ",direction=\"to_peer\"", "counter", "Payload of each tenant."},
	{"relayed_bytes_total", ",direction=\"to_client\"", NULL, NULL},
	{"allocations", "", "gauge", "Live allocations of each tenant."},
	{"refused_allocations_total", "", "counter",
		"Allocations refused because of a tenant's quota."},
	{"dropped_packets_total", "", "counter", "A tenant's packets above a bandwidth limit."},
};
enum { ROWS = sizeof(rows) / sizeof(*rows) };

static void write_row(const struct tenants *tenants, unsigned row, FILE *out)
{
	if (rows[row].type)
		fprintf(out, "# HELP blindrelay_tenant_%s %s\n# TYPE blindrelay_tenant_%s %s\n",
			rows[row].name, rows[row].help, rows[row].name, rows[row].type);
	for (const struct tenant *t = tenants->list; t < tenants->list + API_TENANTS_MAX; t++) {
		const uint64_t values[ROWS] = {t->sums.bytes[API_TO_PEER],
			t->sums.bytes[API_TO_CLIENT], t->allocations, t->refused, t->sums.dropped};
		if (tenant_is_shown(t))
			fprintf(out, "blindrelay_tenant_%s{tenant=\"%s\"%s} %" PRIu64 "\n",
				rows[row].name, t->name, rows[row].labels, values[row]);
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
	for (unsigned row = 0; row < ROWS; row++)
		write_row(tenants, row, out);
	const int copy = fflush(out) == 0 && !ferror(out) ? dup(fd) : -1;
	fclose(out);
	return copy;
}
