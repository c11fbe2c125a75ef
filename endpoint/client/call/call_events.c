// SPDX-License-Identifier: BSD-3-Clause
// See call_events.h.
#include "endpoint/client/call/call_events.h"

#include "endpoint/client/call_steps.h"
#include "endpoint/client/call_words.h"
#include "endpoint/client/call/quality_words.h"
#include "endpoint/io/relay_names.h"

#include <jansson.h>

#include <stdio.h>
#include <string.h>

enum {
	RELAY_AFTER_MS = 800, // the phone's own
};

void call_event(struct operation *op, const struct call_record *record, enum br_event_type type,
	const char *what, json_t *more, const char *description)
{
	json_t *fields = json_pack("{s:s,s:s,s:o}", "event", what, "name", record->name, "peer",
		event_key(record->identity_key));

	json_object_update_new(fields, more);
	operation_emit(op, (struct br_event){.type = type,
				   .id = record->id,
				   .fields = fields,
				   .description = description});
}

// Appends a line with the addresses of a direct path.
static void add_addresses(const struct phone_path_info *path, char text[static OPERATION_TEXT_SIZE])
{
	const size_t at = strlen(text), left = OPERATION_TEXT_SIZE - at;
	char local[64], remote[64];

	relay_names_format(&path->remote, remote, sizeof(remote));
	if (path->local.port == 0) // not seen by the peer yet
		snprintf(text + at, left, "\n      to %s", remote);
	else
		snprintf(text + at, left, "\n      from %s to %s, %u ms round trip",
			call_words_local(path, local, sizeof(local)), remote, path->round_trip_ms);
}

void call_event_path(struct operation *op, const struct call_record *record)
{
	char line[OPERATION_TEXT_SIZE], old[CALL_WORDS_PATHS_SIZE], new[CALL_WORDS_PATHS_SIZE];

	if (record->change_count == 0 || record->change_count > CALL_RECORD_CHANGES_MAX)
		return;
	uint64_t at = record->changes[record->change_count - 1].ms;
	uint8_t before = record->changes[record->change_count - 1].before;
	uint8_t now = record->changes[record->change_count - 1].now;
	enum phone_path_why why = record->changes[record->change_count - 1].why;
	uint64_t since = record->answered_ms == 0 ? 0 : at - record->answered_ms;
	json_t *more = json_pack("{s:s,s:s,s:s,s:I}", "before", call_words_paths(before, old),
		"now", call_words_paths(now, new), "why", call_words_why(why), "ms_since_answer",
		(json_int_t)since);
	const unsigned after_ms = op->settings.relay_after_ms != UINT32_MAX
					  ? op->settings.relay_after_ms
					  : RELAY_AFTER_MS;
	// Before that time the relay is taken because one side wants no direct path.
	if (why == PHONE_PATH_ENGAGED &&
		(op->settings.relay_only || (op->flags & BR_HIDDEN) != 0 || since < after_ms))
		why = PHONE_PATH_FIRST;
	call_words_change(before, now, why, since, line);
	for (unsigned i = 2; op->settings.verbose && i < PHONE_PATHS; i++)
		if ((now >> i & 1) != 0 && record->info.path[i].remote.family != 0)
			add_addresses(&record->info.path[i], line);
	call_event(op, record, BR_CALL, "path", more, line);
}

void call_event_step(struct operation *op, const struct call_record *record, enum phone_step step)
{
	char line[CALL_STEPS_LINE_SIZE];

	json_t *more = call_steps_one(&record->info, step, record->start_ms);
	call_event(op, record, BR_CALL, "step", more,
		op->settings.verbose ? call_steps_line(&record->info, step, line) : NULL);
}

void call_event_quality(
	struct operation *op, const struct call_record *record, const struct phone_quality *quality)
{
	char line[QUALITY_WORDS_SIZE];

	json_t *more = json_pack("{s:i,s:b,s:i,s:i,s:i,s:s,s:s,s:i,s:i}", "level",
		(int)quality->level, "copies", quality->copies, "packet_ms", (int)quality->ms,
		"packet_bytes", (int)quality->bytes, "rate", (int)quality->rate, "why",
		quality_words_why(quality->why), "where", quality_words_where(quality->where),
		"loss_percent", (int)quality->loss_percent, "queue_ms", (int)quality->queue_ms);
	call_event(op, record, BR_CALL, "quality", more,
		quality->why != PHONE_QUALITY_START ? quality_words_line(quality, line) : NULL);
}

static unsigned round_trip(const struct call_record *record)
{
	for (unsigned i = PHONE_PATHS; i-- > 0;) // the direct one first
		if ((record->info.paths >> i & 1) != 0 && record->info.path[i].round_trip_ms > 0)
			return record->info.path[i].round_trip_ms;
	return 0;
}

void call_event_status(struct operation *op, const struct call_record *record, uint64_t now_ms)
{
	char paths[CALL_WORDS_PATHS_SIZE], line[160];
	const struct voice_statistics *v = &record->voice;
	unsigned seconds = (unsigned)((now_ms - record->answered_ms) / 1000);
	const bool muted = operation_is_muted(op);

	call_words_paths(record->info.paths, paths);
	json_t *more = json_pack("{s:i,s:s,s:i,s:i,s:f,s:i,s:I,s:I,s:I,s:b}", "seconds",
		(int)seconds, "paths", paths, "round_trip_ms", (int)round_trip(record),
		"loss_percent", (int)v->loss_percent, "jitter_ms", v->jitter_ms, "buffer_delay_ms",
		(int)v->buffer_delay_ms, "sent", (json_int_t)record->sent, "received",
		(json_int_t)v->received, "lost", (json_int_t)v->lost, "muted", muted);
	snprintf(line, sizeof(line),
		"%u:%02u  %s%s  round trip %u ms  loss %u %%  jitter %.0f ms  delay %u ms",
		seconds / 60, seconds % 60, muted ? "muted  " : "", paths, round_trip(record),
		v->loss_percent, v->jitter_ms, v->buffer_delay_ms);
	call_event(op, record, BR_CALL, "status", more, line);
}
