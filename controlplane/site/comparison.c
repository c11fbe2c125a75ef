// SPDX-License-Identifier: BSD-3-Clause
// See comparison.h.
#include "controlplane/site/comparison.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/warnings.h"
#include "lib/metrics/metric.h"
#include "lib/net/address_text.h"

#include <sodium.h>

#include <string.h>

enum {
	PATIENCE_MS = 5000,   // a command that runs on all machines at once causes no warning
	FORGOTTEN_MS = 60000, // without digests; a restart of that machine hides no difference
	MACHINES_NAMED = 4,   // in one warning
};

static const struct {
	const char *label, *what, *remedy;
} subjects[SITE_SUBJECTS] = {
	[SITE_KEY] = {"key", "another relay key",
		"copy node.key to the machine that lacks the site's key, and restart its "
		"relay-controlplane"},
	[SITE_CREDENTIALS] = {"credentials", "other credentials",
		"give all machines the same auth, secrets and users in [turn], and reload them"},
	[SITE_TENANTS] = {"tenants", "other tenants",
		"give all machines the same [turn] tenant lines and secrets, and reload them"},
	[SITE_BLOCKS] = {"blocks", "other blocks",
		"compare the output of \"relayctl guard\" on the machines, and add what is "
		"missing"},
};

void comparison_take(struct comparison *self, const struct service_context *context,
	const struct site_findings *findings, uint64_t now_ms, struct site_digests *own)
{
	if (!digests_update(&self->digests, context))
		return;
	digests_make(&self->digests, own);
	for (unsigned i = 0; i < findings->machine_count; i++) {
		struct compared_machine *machine = &self->machines[i];
		const struct site_digests *other = &findings->digests[i];
		if (!net_address_equal(&machine->address, &findings->machines[i].address))
			*machine =
				(struct compared_machine){.address = findings->machines[i].address};
		if (sodium_is_zero((const uint8_t *)other, sizeof(*other)))
			continue;
		const unsigned differing = digests_compare(&self->digests, other);
		machine->heard_ms = now_ms;
		for (unsigned subject = 0; subject < SITE_SUBJECTS; subject++)
			if (!(differing & 1u << subject))
				machine->since_ms[subject] = 0;
			else if (machine->since_ms[subject] == 0)
				machine->since_ms[subject] = now_ms;
	}
}

// ---- telling ----

static bool is_compared(const struct compared_machine *machine, uint64_t now_ms)
{
	return machine->heard_ms != 0 && now_ms - machine->heard_ms < FORGOTTEN_MS;
}

static bool differs(const struct compared_machine *machine, unsigned subject, uint64_t now_ms)
{
	return is_compared(machine, now_ms) && machine->since_ms[subject] != 0 &&
	       machine->heard_ms - machine->since_ms[subject] >= PATIENCE_MS;
}

void comparison_add_line(const struct comparison *self, uint64_t now_ms, struct admin_reply *reply)
{
	unsigned count = 0;
	for (unsigned i = 0; i < SITE_MACHINES_MAX; i++)
		count += is_compared(&self->machines[i], now_ms);
	if (count > 0)
		admin_reply_line(
			reply, "compared", "with %u of the addresses in [address] machine", count);
	else
		admin_reply_line(reply, "compared",
			"with no other machine; that needs [address] machine and [front]");
}

void comparison_warn(const struct comparison *self, uint64_t now_ms, struct warnings *warnings)
{
	for (unsigned subject = 0; subject < SITE_SUBJECTS; subject++) {
		char list[MACHINES_NAMED * (NET_ADDRESS_TEXT_SIZE + 2)] = "";
		char text[NET_ADDRESS_TEXT_SIZE];
		unsigned count = 0;
		for (unsigned i = 0; i < SITE_MACHINES_MAX; i++)
			if (differs(&self->machines[i], subject, now_ms) &&
				count++ < MACHINES_NAMED)
				snprintf(list + strlen(list), sizeof(list) - strlen(list), "%s%s",
					count > 1 ? ", " : "",
					net_address_format(&self->machines[i].address, text));
		if (count > 0)
			// told: addresses of [address] machine
			status_warn(warnings, "the site has %s at %s%s than on this machine: %s",
				subjects[subject].what, list,
				count > MACHINES_NAMED ? " and more" : "",
				subjects[subject].remedy);
	}
}

void comparison_write_series(const struct comparison *self, uint64_t now_ms, FILE *out)
{
	const struct metric m = metric_begin(out, METRIC_site_differs);
	for (unsigned subject = 0; subject < SITE_SUBJECTS; subject++) {
		bool any = false;
		for (unsigned i = 0; i < SITE_MACHINES_MAX; i++)
			any |= differs(&self->machines[i], subject, now_ms);
		metric_value(m, any, subjects[subject].label);
	}
}
