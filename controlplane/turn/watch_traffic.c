// SPDX-License-Identifier: BSD-3-Clause
// Turns the dataplane's readings of an allocation into events: rates, drops, and its end. See
// watch.h.
#include "controlplane/turn/private.h"
#include "controlplane/turn/watch.h"
#include "dataplane/api/drops.h"

#include <sodium.h>

#define REMEDY_REFRESH "if the call was not over, have the client send its Refresh in time"

struct drop_text {
	const char *reason, *cause, *remedy;
};

#define DROP_TEXT(name, cause, remedy) {#name, cause, remedy},
static const struct drop_text drop_texts[] = {STATS_DROPS(DROP_TEXT) FRONT_DROPS(DROP_TEXT)};
constexpr size_t REASON_SIZE = sizeof((struct api_watch_drop){}.reason);

static const struct drop_text ending_texts[FRONT_ENDINGS] = {
	[FRONT_ENDING_CLOSED] = {"connection_closed",
		"the client closed its connection, or the connection broke", nullptr},
	[FRONT_ENDING_SILENT] = {"expired", "its lifetime was over", REMEDY_REFRESH},
	[FRONT_ENDING_SLOW] = {"closed_slow",
		"relay-front closed its connection, which took no more data",
		"check whether the client has lost its network, or has stopped reading"},
	[FRONT_ENDING_TOO_BIG] = {"closed_too_big",
		"relay-front closed its connection at a message that was too big",
		"have the application send smaller packets"},
	[FRONT_ENDING_MALFORMED] = {"closed_malformed",
		"relay-front closed its connection at bytes that were no TURN message",
		REMEDY_CLIENT_FAULT},
	[FRONT_ENDING_BLOCKED] = {"closed_blocked",
		"relay-front closed its connection from a blocked address", nullptr},
	[FRONT_ENDING_STOPPED] = {"front_stopped", "relay-front stopped, and closed its connection",
		"if you did not stop or replace it, read \"journalctl -u relay-front\""},
};

static const struct drop_text *text_of(const char *reason)
{
	static const struct drop_text unknown = {"unknown", "of a reason of a later release",
		"restart relay-controlplane, so that both daemons are of one release"};

	for (size_t i = 0; i < sizeof(drop_texts) / sizeof(*drop_texts); i++)
		if (strncmp(reason, drop_texts[i].reason, REASON_SIZE) == 0)
			return &drop_texts[i];
	return &unknown;
}

void watch_report_drops(struct watch *watch, const struct watch_allocation *of, const char *reason,
	uint64_t packets, uint64_t now_ms)
{
	const struct drop_text *text = text_of(reason);
	const struct watch_event event = {.kind = of != nullptr ? WATCH_DROP : WATCH_NOTE,
		.at_ms = now_ms,
		.reason = text->reason,
		.remedy = text->remedy,
		.dropped = packets};

	watch_report(watch, of, event, "%sdropped %llu packet%s%s, because %s",
		of != nullptr ? "" : "nothing has come from the user, but the guard has ",
		(unsigned long long)packets, packets == 1 ? "" : "s",
		of != nullptr ? "" : " that may be theirs", text->cause);
}

static void report_drops(struct watch *watch, const struct watch_allocation *of,
	const struct api_watch_reading *reading, uint64_t now_ms)
{
	for (unsigned i = 0; i < API_WATCH_REASONS; i++) {
		const struct api_watch_drop *drop = &reading->drops[i];
		uint64_t before = 0;
		for (unsigned k = 0; k < API_WATCH_REASONS; k++)
			if (strncmp(of->last.drops[k].reason, drop->reason, REASON_SIZE) == 0)
				before = of->last.drops[k].packets;
		if (drop->packets > before)
			watch_report_drops(watch, of, drop->reason, drop->packets - before, now_ms);
	}
}

// An idle allocation gets one event, not one each second.
static void report_traffic(struct watch *watch, struct watch_allocation *of,
	const struct api_watch_reading *reading, uint64_t now_ms)
{
	struct watch_traffic traffic = {.interval_ms = reading->elapsed_ms - of->last.elapsed_ms,
		.remaining_ms = reading->remaining_ms,
		.permissions = reading->permissions,
		.channels = reading->channels};
	const double seconds = traffic.interval_ms > 0 ? (double)traffic.interval_ms / 1000 : 1;
	double packet_rate[API_DIRECTIONS], kbit_rate[API_DIRECTIONS];

	for (unsigned d = 0; d < API_DIRECTIONS; d++) {
		traffic.packets[d] = reading->packets[d] - of->last.packets[d];
		traffic.bytes[d] = reading->bytes[d] - of->last.bytes[d];
		packet_rate[d] = (double)traffic.packets[d] / seconds;
		kbit_rate[d] = (double)traffic.bytes[d] * 8 / 1000 / seconds;
	}
	const bool was_idle = of->is_idle;
	of->is_idle = traffic.packets[API_TO_PEER] == 0 && traffic.packets[API_TO_CLIENT] == 0;
	if (of->is_idle && (was_idle || reading->remaining_ms == 0))
		return;
	watch_report(watch, of,
		(struct watch_event){.kind = WATCH_TRAFFIC, .at_ms = now_ms, .traffic = traffic},
		"sends %.0f packets/s, %.1f kbit/s; receives %.0f packets/s, %.1f kbit/s; "
		"permissions %u, channels %u, %u s left",
		packet_rate[API_TO_PEER], kbit_rate[API_TO_PEER], packet_rate[API_TO_CLIENT],
		kbit_rate[API_TO_CLIENT], traffic.permissions, traffic.channels,
		traffic.remaining_ms / 1000);
}

static void report_end(struct watch *watch, const struct watch_allocation *of, uint64_t now_ms)
{
	struct watch_event event = {.kind = WATCH_END, .at_ms = now_ms, .reason = "ended"};
	const char *cause = "the relay ended it: by a block, a drain, a reload or a restart";

	if (of->is_deleted) {
		event.reason = "deleted";
		cause = "the client deleted it";
	} else if (of->last.ending != FRONT_ENDING_NONE && of->last.ending < FRONT_ENDINGS) {
		const struct drop_text *text = &ending_texts[of->last.ending];
		event.reason = text->reason;
		event.remedy = text->remedy;
		cause = text->cause;
	} else if (of->until_ms == 0) {
		watch_report(watch, of, event, "the allocation has ended");
		return;
	} else if (now_ms + WATCH_READING_MS >= of->until_ms) {
		event.reason = "expired";
		event.remedy = REMEDY_REFRESH;
		cause = "its lifetime was over";
	} else if (of->transport != API_ALLOCATION_BY_UDP) {
		cause = "its connection closed, or the relay ended it";
	}
	watch_report(watch, of, event, "the allocation has ended, because %s", cause);
}

void watch_take_reading(const struct turn_core *core, struct watch *watch,
	struct watch_allocation *of, const struct api_watch_reading *reading, uint64_t now_ms)
{
	if (reading != nullptr) {
		watch_guard_report_blocks(watch, of, reading, now_ms);
		// The first reading is only the baseline, because another watch may have begun the
		// count. A later count has begun at 0.
		if (of->has_reading && reading->began != of->last.began)
			of->last = (struct api_watch_reading){};
		if (of->has_reading && reading->elapsed_ms > 0) {
			report_traffic(watch, of, reading, now_ms);
			report_drops(watch, of, reading, now_ms);
		}
		of->last = *reading;
		of->has_reading = true;
		// The allocation lived at this reading, so the next one has its last packets.
		if (reading->remaining_ms != 0) {
			of->until_ms = now_ms + reading->remaining_ms;
			return;
		}
	}
	if (core->ready && id_table_find(&core->allocations, of->id) == nullptr) {
		report_end(watch, of, now_ms);
		sodium_memzero(of, sizeof(*of));
	}
}
