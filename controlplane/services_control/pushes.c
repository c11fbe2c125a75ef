// SPDX-License-Identifier: BSD-3-Clause
// See pushes.h.
#include "controlplane/services_control/pushes.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/counters.h"
#include "controlplane/admin/warnings.h"
#include "lib/host/descriptors.h"
#include "lib/config/config.h"
#include "lib/wire/push_errors.h"

#include <sodium.h>

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/vfs.h>

#define NAME(name) #name,
static const char *const providers[PUSH_PLATFORMS] = COUNTER_PUSH_PROVIDERS;
static const char *const results[] = {PUSH_RESULTS(NAME)};
static const char *const wakes[] = {WAKE_COUNTERS(NAME)};

int pushes_open_backlog(const struct config *config)
{
	char path[PATH_MAX];
	struct statfs folder;
	int fd = -1;
	snprintf(path, sizeof(path), "%s/pushes", config->node.run);
	if (statfs(config->node.run, &folder) == 0 && folder.f_type == TMPFS_MAGIC)
		fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	pushes_clean_backlog(fd, config);
	return fd >= 0 ? fd : memfd_create("pushes", MFD_CLOEXEC);
}

void pushes_clean_backlog(int backlog, const struct config *config)
{
	if (backlog >= 0 && !(config->services.enabled && config->push.enabled))
		(void)!ftruncate(backlog, 0);
}

bool pushes_send_settings(
	int fd, const struct config_push *config, const struct push_keys *keys, int backlog)
{
	struct control_push message = {.type = CONTROL_PUSH, .config = *config};
	static_assert(sizeof(message.keys[0].text) == sizeof(keys->list[0].text), "copied whole");
	for (unsigned i = 0; i < PUSH_APPS; i++) {
		message.keys[i].error =
			keys->list[i].state == PUSH_KEY_KEPT ? 0 : keys->list[i].error;
		memcpy(message.keys[i].text, keys->list[i].text, sizeof(message.keys[i].text));
	}
	const bool is_sent =
		descriptors_send(fd, &message, sizeof(message), &backlog, backlog >= 0) == 0;
	sodium_memzero(&message, sizeof(message));
	return is_sent;
}

static void tell_provider(
	const struct control_push_report *report, unsigned row, struct admin_reply *reply)
{
	char text[(PUSH_RESULT_COUNT + 2) * 40];
	size_t at = 0;
	for (unsigned i = 0; i < PUSH_RESULT_COUNT; i++)
		at += (size_t)snprintf(text + at, sizeof(text) - at, "%" PRIu64 " %s, ",
			report->results[row][i], results[i]);
	at += (size_t)snprintf(
		text + at, sizeof(text) - at, "%" PRIu64 " waiting", report->waiting[row]);
	if (report->paused_s[row] > 0)
		snprintf(text + at, sizeof(text) - at, "; resumes in %" PRIu32 " s",
			report->paused_s[row]);
	admin_reply_line(reply, providers[row], "%s", text);
}

void pushes_tell(const struct config *config, const struct control_push_report *report,
	struct admin_reply *reply)
{
	const uint64_t *counted = report->wakes;
	if (!config->services.enabled || !config->push.enabled) {
		admin_reply_line(reply, "push",
			"is switched off: set enabled = yes in [services] and [push], then run "
			"relayctl reload");
		return;
	}
	if (!report->type) {
		admin_reply_line(reply, "relay-services",
			"has not reported yet: if this stays so, restart it");
		return;
	}
	for (unsigned row = 0; row < PUSH_PLATFORMS; row++)
		tell_provider(report, row, reply);
	admin_reply_line(reply, "wakes",
		"%" PRIu64 " waiting, %" PRIu64 " merged, %" PRIu64 " followed by a pull, %" PRIu64
		" abandoned, %" PRIu64 " limited, %" PRIu64 " full",
		counted[WAKE_waiting], counted[WAKE_merged], counted[WAKE_followed],
		counted[WAKE_abandoned], counted[WAKE_limited], counted[WAKE_full]);
}

static size_t error_number(const struct services_wake_reason *reason)
{
	return push_error_number(reason->name, sizeof(reason->name));
}

void pushes_count(const struct control_push_report *report, struct admin_reply *reply)
{
	for (unsigned row = 0; row < PUSH_PLATFORMS; row++)
		for (unsigned i = 0; i < PUSH_RESULT_COUNT; i++)
			admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, report->results[row][i],
				COUNTER_PUSH_PREFIX "%s_%s", providers[row], results[i]);
	for (unsigned row = 0; row < PUSH_PLATFORMS; row++) {
		const struct services_wake_reason *reason = &report->troubles[row].reason;
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, reason->status,
			COUNTER_PUSH_ERROR_STATUS, providers[row]);
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, error_number(reason),
			COUNTER_PUSH_ERROR_NAME, providers[row]);
	}
	for (unsigned i = 0; i < WAKE_COUNTER_COUNT; i++)
		admin_reply_counter(
			reply, ADMIN_COUNTER_SERVICE, report->wakes[i], "wakes_%s", wakes[i]);
}

// Any client can cause this warning. So it is not logged, and has no text from the server.
static void warn_of_web(struct services_wake_reason reason, struct warnings *warnings)
{
	char text[SERVICES_REASON_TEXT_SIZE];
	if (error_number(&reason) == 0)
		reason.name[0] = 0;
	if (services_wake_reason_is_set(&reason))
		status_warn_priority(warnings, LOG_INFO,
			"pushes to a Web Push server that a client has named fail: %s: if users "
			"miss pushes, check %s",
			services_wake_reason_format(&reason, text),
			strcmp(reason.name, PUSH_BAD_CONTACT) == 0
				? "[push] contact and this machine's clock"
			: reason.status == 0 ? "DNS, the firewall, and [push] allow, deny and ca"
					     : "the counts of relayctl push");
}

void pushes_warn(const struct config *config, const struct control_push_report *report,
	struct warnings *warnings)
{
	if (!config->push.enabled)
		return;
	if (!config->services.enabled)
		status_warn_priority(warnings, LOG_WARNING,
			"[push] has no effect without relay-services: set [services] enabled = "
			"yes, then run relayctl reload");
	for (unsigned row = 0; row < PUSH_PLATFORMS; row++)
		if (report->troubles[row].text[0])
			status_warn_priority(warnings, LOG_WARNING, "devices are not woken: %.*s",
				PUSH_TROUBLE_SIZE, report->troubles[row].text);
	warn_of_web(report->troubles[SERVICES_WEB_PUSH - 1].reason, warnings);
}
