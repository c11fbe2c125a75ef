// SPDX-License-Identifier: BSD-3-Clause
// See config_drift.h.
#include "controlplane/config_drift.h"

#include "controlplane/node.h"
#include "lib/file/stamp.h"
#include "lib/metrics/metric.h"

#include <string.h>

enum { KEYS_NAMED = 6 }; // in one warning

// ---- looking ----

// Leaves out systemd's credentials, which cannot change while the unit runs.
static uint64_t stamp_secrets(const struct config *config, bool *is_young)
{
	uint64_t sum = 0;
	if (config->turn.secret_file[0] == '/')
		sum += file_stamp(config->turn.secret_file, is_young);
	for (unsigned i = 0; i < config->turn.tenant_count; i++)
		if (config->turn.tenants[i].secret_file[0] == '/')
			sum += file_stamp(config->turn.tenants[i].secret_file, is_young);
	return sum;
}

void config_drift_look(struct node *node, uint64_t age_ms)
{
	struct config_drift *drift = &node->drift;
	const uint64_t now_ms = uv_now(node->loop);
	const bool is_due = !drift->is_current || now_ms - drift->looked_ms >= age_ms;
	bool is_young = false;
	const uint64_t file = file_stamp(node->reload.file, &is_young);
	const uint64_t secrets =
		is_due ? stamp_secrets(node->config, &is_young) : drift->secrets_stamp;
	if (is_due)
		drift->looked_ms = now_ms;
	// The cause of a refusal may be a file of secrets that only the new configuration names.
	if (drift->is_current && file == drift->file_stamp && secrets == drift->secrets_stamp &&
		!(is_due && drift->report.error[0]))
		return;
	reload_compare(node, &drift->report);
	drift->file_stamp = file;
	drift->secrets_stamp = secrets;
	drift->is_current = !is_young;
}

// ---- telling ----

// Names the keys that need exactly these restarts. Returns false if there is none.
static bool name_keys(const struct reload_report *report, unsigned restart, char *text, size_t size)
{
	unsigned count = 0;
	text[0] = '\0';
	for (unsigned i = 0; i < report->count; i++) {
		const unsigned key = report->changes[i].key;
		if (report->changes[i].restart == restart && count++ < KEYS_NAMED)
			snprintf(text + strlen(text), size - strlen(text), "%s[%s] %s",
				count > 1 ? ", " : "", config_key_section(key),
				config_key_name(key));
	}
	if (count > KEYS_NAMED)
		snprintf(text + strlen(text), size - strlen(text), " and %u more",
			count - KEYS_NAMED);
	return count > 0;
}

void config_drift_warn(const struct node *node, struct warnings *warnings)
{
	static const struct {
		unsigned restart;
		const char *remedy;
	} remedies[] = {
		{0, "run \"relayctl reload\""},
		{CONFIG_RESTART_DATAPLANE, "restart relay-dataplane"},
		{CONFIG_RESTART_CONTROLPLANE, "restart relay-controlplane"},
		{CONFIG_RESTART_BOTH,
			"drain the relay, then restart relay-dataplane and relay-controlplane"},
		{CONFIG_RESTART_FRONT, "run \"relayctl reload\", then replace relay-front"},
	};
	const struct reload_report *report = &node->drift.report;
	char keys[256];
	// After a refused reload, reload_warn names the mistake.
	if (report->error[0] && !node->context.reload_failed)
		status_warn(warnings,
			"the configuration file cannot be used: correct it before the next reload "
			"or restart: %s",
			report->error);
	for (size_t i = 0; i < sizeof(remedies) / sizeof(*remedies); i++)
		if (name_keys(report, remedies[i].restart, keys, sizeof(keys)))
			status_warn(warnings,
				"the configuration differs from the settings in force in %s: %s",
				keys, remedies[i].remedy);
}

void config_drift_write_series(const struct node *node, FILE *out)
{
	const struct reload_report *report = &node->drift.report;
	const unsigned threads = node->context.front_threads;
	unsigned reloads = 0, restarts = 0;
	// A reload takes [front] threads over, but only the next relay-front runs with it.
	bool awaits_front = threads != 0 && threads != node->config->front.threads;
	for (unsigned i = 0; i < report->count; i++) {
		const unsigned restart = report->changes[i].restart;
		reloads += restart == 0;
		restarts += (restart & CONFIG_RESTART_BOTH) != 0;
		awaits_front |= restart == CONFIG_RESTART_FRONT;
	}
	const struct metric m = metric_begin(out, METRIC_config_pending);
	metric_value(m, reloads, "reload");
	metric_value(m, restarts + awaits_front, "restart");
	metric_single(out, METRIC_config_invalid, report->error[0] != '\0');
}
