// SPDX-License-Identifier: BSD-3-Clause
// See lines.h.
#include "controlplane/services_control/lines.h"

#include "controlplane/admin/admin.h"
#include "lib/config/config.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define COUNTED(name) (report->counters[SERVICES_COUNT_##name])

const char *services_room_text(uint64_t bytes, char text[static SERVICES_ROOM_SIZE])
{
	static const char *const units[] = {"KiB", "MiB", "GiB", "TiB", "PiB"};
	unsigned unit = 0;
	uint64_t amount = bytes >> 10;
	while (amount >= 10240 && unit < 4) {
		amount >>= 10;
		unit++;
	}
	snprintf(text, SERVICES_ROOM_SIZE, "%" PRIu64 " %s", amount, units[unit]);
	return text;
}

// False: there is nothing to tell but that.
static bool is_there(const struct services_report *report, struct admin_reply *reply)
{
	if (!report)
		admin_reply_line(reply, "relay-services",
			"is switched off: set [services] enabled = yes, then run relayctl reload");
	else if (!report->version)
		admin_reply_line(reply, "relay-services",
			"is not running, or is still starting: run relayctl status in five seconds "
			"to see what to do");
	return report && report->version != 0;
}

// Those that wait, by the day on which they came.
static void tell_days(const struct services_report *report, struct admin_reply *reply)
{
	enum { DAY_S = 86400 };
	const time_t now = time(NULL);
	char room[SERVICES_ROOM_SIZE];
	for (unsigned i = 0; i < CONTROL_DAYS; i++) {
		const time_t then = now - (time_t)i * DAY_S;
		struct tm utc;
		char day[16];
		if (report->days[i].letters == 0)
			continue;
		strftime(day, sizeof(day), "%Y-%m-%d", gmtime_r(&then, &utc));
		admin_reply_line(reply, day, "%" PRIu32 " letters, %s", report->days[i].letters,
			services_room_text((uint64_t)report->days[i].kib << 10, room));
	}
}

void services_tell_queue(const struct services_report *report, struct admin_reply *reply)
{
	if (!is_there(report, reply))
		return;
	const uint64_t groups = COUNTED(groups), over_limit = COUNTED(refused_source);
	char room[SERVICES_ROOM_SIZE];
	admin_reply_line(reply, "waiting", "%" PRIu64 " letters, %s", COUNTED(letters),
		services_room_text(COUNTED(letter_bytes), room));
	admin_reply_line(reply, "stored", "%" PRIu64 ", and %" PRIu64 " duplicates",
		COUNTED(stored), COUNTED(repeated));
	admin_reply_line(reply, "fetched", "%" PRIu64 " letters were deleted by their owners",
		COUNTED(deleted));
	admin_reply_line(reply, "expired", "%" PRIu64, COUNTED(expired));
	admin_reply_line(reply, "refused",
		"%" PRIu64 " queue full, %" PRIu64 " share of a queue full, %" PRIu64
		" source over its limit, %" PRIu64 " disk, %" PRIu64 " credit, %" PRIu64
		" proof, %" PRIu64 " malformed",
		COUNTED(queue_full) - COUNTED(postage_wanted), COUNTED(postage_wanted), over_limit,
		COUNTED(refused_disk), COUNTED(refused_credit), COUNTED(refused_proof),
		COUNTED(refused_malformed));
	admin_reply_line(reply, "synced",
		"%" PRIu64 " times, %.1f letters each, in %.1f ms; the slowest in %.1f ms", groups,
		groups ? (double)COUNTED(stored) / (double)groups : 0,
		groups ? (double)COUNTED(sync_us) / (double)groups / 1000 : 0,
		(double)COUNTED(longest_sync_us) / 1000);
	tell_days(report, reply);
}

void services_tell_names(const struct services_report *report, const struct config *config,
	struct admin_reply *reply)
{
	if (!is_there(report, reply))
		return;
	admin_reply_line(reply, "names", "%" PRIu64 "%s", COUNTED(names),
		config->names.enabled ? "" : ", not served: set [names] enabled = yes");
	admin_reply_line(reply, "changes",
		"%" PRIu64 " claimed, %" PRIu64 " renewed, %" PRIu64 " transferred, %" PRIu64
		" released",
		COUNTED(names_claimed), COUNTED(names_renewed), COUNTED(names_transferred),
		COUNTED(names_released));
	admin_reply_line(reply, "lookups",
		"%" PRIu64 " answered, %" PRIu64 " over the limit [names] asks",
		COUNTED(names_asked), COUNTED(names_limited));
	admin_reply_line(reply, "policy", "signed transfer%s",
		config->names.last_writer_count ? ", except for the app ids of [names] last-writer"
						: "");
}

void services_tell_store(const struct services_report *report, const struct config *config,
	struct admin_reply *reply)
{
	char room[SERVICES_ROOM_SIZE], all[SERVICES_ROOM_SIZE];
	if (!is_there(report, reply))
		return;
	if (config->store.rados.pool[0])
		admin_reply_line(reply, "Ceph", "pool %s; machines that use it now: %" PRIu64,
			config->store.rados.pool, COUNTED(machines));
	admin_reply_line(reply, "letters", "%s", services_room_text(COUNTED(letter_bytes), room));
	admin_reply_line(reply, "files", "%s in %" PRIu64 " chunks",
		services_room_text(COUNTED(chunk_bytes), room), COUNTED(chunks));
	if (config->store.rados.pool[0] && COUNTED(disk_bytes) == 0)
		admin_reply_line(reply, "free", "unknown: Ceph reports it while a ceph-mgr runs");
	else
		admin_reply_line(reply, "free", "%s of %s",
			services_room_text(COUNTED(disk_free), room),
			services_room_text(COUNTED(disk_bytes), all));
	admin_reply_line(reply, "state", "%s",
		report->trouble[0] ? report->trouble
		: COUNTED(silent_parts) > 0
			? "takes letters, but a part of the pool does not answer"
			: "takes letters");
}
