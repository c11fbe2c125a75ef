// SPDX-License-Identifier: BSD-3-Clause
// Shows the reports of relay-services to the operator: counters, commands, health and warnings.
#include "controlplane/services_control/private.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/services_control/lines.h"
#include "lib/log/advice.h"

#include <string.h>

static const char *const counter_names[] = {
#define COUNTER_NAME(name) #name,
	SERVICES_COUNTERS(COUNTER_NAME)
#undef COUNTER_NAME
};

void services_status_counters(const void *self, struct admin_reply *reply)
{
	const struct services_control *control = self;
	for (unsigned i = 0; i < SERVICES_COUNTER_COUNT && control->handover >= 0; i++)
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, control->report.counters[i], "%s",
			counter_names[i]);
	if (control->handover >= 0) {
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, control->told, "devices_told");
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, control->busy, "notices_dropped");
		admin_reply_counter(
			reply, ADMIN_COUNTER_SERVICE, control->pace.charged.bytes, "paced_bytes");
		admin_reply_counter(
			reply, ADMIN_COUNTER_SERVICE, control->pace.charged.waits, "paced_waits");
		pushes_count(&control->pushes, reply);
	}
}

// NULL: relay-services is switched off.
static const struct services_report *report_of(const struct services_control *control)
{
	return control->context->config->services.enabled ? &control->report : NULL;
}

static void queue(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	(void)request;
	services_tell_queue(report_of(self), reply);
	admin_reply_end(reply, 0);
}

static void tell_names(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct services_control *control = self;
	(void)request;
	services_tell_names(report_of(control), control->context->config, reply);
	admin_reply_end(reply, 0);
}

static void push(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct services_control *control = self;
	(void)request;
	pushes_tell(control->context->config, &control->pushes, reply);
	admin_reply_end(reply, 0);
}

static void store(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct services_control *control = self;
	(void)request;
	services_tell_store(report_of(control), control->context->config, reply);
	admin_reply_end(reply, 0);
}

const struct service_verb services_status_verbs[] = {
	{.name = "queue",
		.help = "letters that are waiting, stored, fetched and refused",
		.run = queue},
	{.name = "names", .help = "how many names there are, and their changes", .run = tell_names},
	{.name = "push", .help = "pushes that wake devices, by provider and result", .run = push},
	{.name = "store", .help = "the disk space of letters and files", .run = store},
	{0},
};

void services_status_lines(const void *self, struct admin_reply *reply)
{
	const struct services_control *control = self;
	const uint64_t *counted = control->report.counters;
	char room[SERVICES_ROOM_SIZE];
	if (control->report.version)
		admin_reply_line(reply, "letters",
			"%llu letters wait to be fetched, %s; clients that wait for a letter: %llu",
			(unsigned long long)counted[SERVICES_COUNT_letters],
			services_room_text(counted[SERVICES_COUNT_letter_bytes], room),
			(unsigned long long)counted[SERVICES_COUNT_waiting]);
}

void services_status_health(const void *self, struct service_health *out)
{
	const struct services_control *control = self;
	const struct config *config = control->context->config;
	if (!config->services.enabled)
		return;
	const bool has_fault = control->report.trouble[0] &&
			       !(control->report.store_works && config_is_open_beside_turn(config));
	out->doubts_pool = control->report.counters[SERVICES_COUNT_silent_parts] != 0;
	if (!config->front.enabled && config->services.listen.port == 0)
		out->others = "relay-services has no TCP port";
	else if (!control->report.version)
		out->others = "relay-services does not answer";
	else if (has_fault || control->listen_error || !control->context->key)
		out->others = "relay-services takes no letters";
	else if (!control->report.trouble[0])
		return;
	out->broken |= 1u << SITE_LETTERS;
}

void services_status_warn(const void *self, struct warnings *warnings)
{
	const struct services_control *control = self;
	const struct config *config = control->context->config;
	push_keys_warn(&control->push_keys, true, warnings);
	pushes_warn(config, &control->pushes, warnings);
	if (!config->services.enabled)
		return;
	if (!config->front.enabled && config->services.listen.port == 0)
		status_warn_priority(warnings, LOG_ERR,
			"clients cannot send or fetch letters, because clients connect through "
			"relay-front: set [front] enabled = yes, then run relayctl reload");
	if (!control->context->key)
		status_warn_priority(warnings, LOG_ERR, "letters are not accepted: %s",
			control->context->key_trouble);
	else if (control->listen_error)
		status_warn_priority(warnings, LOG_ERR,
			"letters are not accepted, because desk.sock or services.sock cannot be "
			"made in %s: %s; check that folder",
			config->node.run, strerror(control->listen_error));
	else if (services_link_is_too_old(control))
		status_warn_priority(warnings, LOG_ERR,
			"letters are not accepted, because relay-services is older than 0.5.0: "
			"update the package blindrelay-services, and restart relay-services");
	else if (control->report.trouble[0])
		status_warn_priority(
			warnings, LOG_ERR, "letters are not accepted: %s", control->report.trouble);
	else if (!control->report.version &&
		 uv_now(control->context->loop) - control->missed_ms >= PATIENCE_MS)
		status_warn_priority(warnings, LOG_ERR,
			"letters are not accepted, because relay-services does not run: %s",
			ADVICE_OR_LOG("run systemctl start relay-services (package "
				      "blindrelay-services)"));
	if (control->report.counters[SERVICES_COUNT_silent_parts] && !control->report.trouble[0])
		status_warn(warnings, "a part of the Ceph pool does not answer, so some letters "
				      "are delayed: run ceph health detail");
	if (control->report.counters[SERVICES_COUNT_mended])
		status_warn_priority(warnings, LOG_WARNING,
			"files in [store] folder were damaged and have been rebuilt from the "
			"intact data: check the disk (smartctl -a), and run relayctl store check; "
			"a restart of relay-services ends this warning");
	if (control->report.counters[SERVICES_COUNT_clock_jumped])
		status_warn_priority(warnings, LOG_WARNING,
			"the clock differs by more than a day from the time that relay-services "
			"last saw: if the clock is wrong, correct it within ten minutes, because "
			"it decides when letters expire");
}
