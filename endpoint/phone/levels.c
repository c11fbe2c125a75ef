// SPDX-License-Identifier: BSD-3-Clause
// Voice between two phones that know levels: what its frames carry besides the program's packet,
// what they tell of the network, and which level is used (endpoint/quality).
//
// The program encodes, and may be older than this library. Then its packets stay as they are, and
// the library sends copies of them where frames are lost.
#include "endpoint/phone/private.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum {
	ABLE_VERSION = 1,
	ABLE_SIZE = 6,
	REPORT_OLD_MS = 1000, // after that it says nothing about now
	OWN_SIZES = 2 * 2,    // in front of packets that are of no level
	IP_UDP_SIZE = 28,
	PAUSE_MS = 50,
	PAUSE_MAX_MS = 1000, // what is longer is silence
};

// ---- what both know ----

// The highest level that we want, in both directions.
static unsigned wanted(const struct phone *phone)
{
	if (search_metered(phone) && phone->level_max > LEVELS_METERED)
		return LEVELS_METERED;
	return phone->level_max;
}

// Cells of a circuit and slots have one size, whatever is in them.
static bool has_one_size(const struct talk *talk)
{
	return talk->phone->hidden || talk->phone->slots.asks || talk->covered;
}

static void run(struct talk *talk)
{
	struct levels *levels = &talk->levels;
	const uint64_t now = talk->phone->now.monotonic_ms;

	if (levels->running || talk->state != TALK_TALKING || (levels->able & ABLE_LEVELS) == 0 ||
		has_one_size(talk))
		return;
	levels->running = true;
	levels->step_at = now;
	levels->path = PATHS_NONE;
	law_start(&levels->law, LEVELS_START, now);
}

static void tell(struct talk *talk)
{
	const struct law *law = &talk->levels.law;
	const struct level level = levels_get(law->level);

	if (talk->levels.follows && talk->state == TALK_TALKING)
		inside_tell(talk->phone, &(struct phone_event){
						 .type = PHONE_LEVEL,
						 .call = talk->id,
						 .level = {.number = law->level,
							 .ms = level.ms,
							 .bytes = level.bytes,
							 .copies = law->copies},
					 });
}

void levels_begin(struct talk *talk)
{
	const struct phone *phone = talk->phone;
	const uint8_t body[ABLE_SIZE] = {ABLE_VERSION,
		[4] = ABLE_LEVELS | (phone->levels ? ABLE_LONG : 0), [5] = LEVELS - 1};

	talk->levels.follows = phone->levels;
	if (!has_one_size(talk))
		words_say(talk, WORD_ABLE, body, sizeof(body));
	run(talk);
}

void levels_able(struct talk *talk, const uint8_t *body, size_t size)
{
	if (size < ABLE_SIZE || body[0] < ABLE_VERSION || talk->levels.able != 0)
		return;
	talk->levels.able = (uint32_t)body[1] << 24 | (uint32_t)body[2] << 16 |
			    (uint32_t)body[3] << 8 | body[4];
	run(talk);
}

// ---- out ----

static const struct sent_packet *copy_of(
	const struct levels *levels, unsigned level, uint32_t number, unsigned numbers)
{
	const unsigned distance = levels_copy_distance(level == LEVELS_OWN ? LEVELS_START : level);

	for (unsigned i = 0; i < LEVELS_KEPT && levels->law.copies; i++) {
		const struct sent_packet *sent = &levels->sent[i];
		if (sent->used && sent->level == level &&
			sent->number == number - distance * numbers)
			return sent;
	}
	return NULL;
}

static void keep(
	struct levels *levels, unsigned level, uint32_t number, const uint8_t *packet, size_t size)
{
	struct sent_packet *sent = &levels->sent[levels->next];

	levels->next = (levels->next + 1) % LEVELS_KEPT;
	sent->used = size > 0 && size <= sizeof(sent->data);
	if (!sent->used)
		return;
	sent->level = (uint8_t)level;
	sent->number = number;
	sent->size = (uint16_t)size;
	memcpy(sent->data, packet, size);
}

// What a pause of the program has held up leaves at once, and makes a queue that ends by itself.
static void watch_pauses(struct levels *levels, unsigned ms, uint64_t now)
{
	const uint64_t late = now - levels->written_at;

	levels->written_at = now;
	if (late >= ms + PAUSE_MS && late < PAUSE_MAX_MS)
		levels->others += (unsigned)(late - ms) *
				  (levels_rate(levels->law.level, levels->law.copies) / 1000);
}

size_t levels_write(struct talk *talk, unsigned paths, uint32_t number, const uint8_t *packet,
	size_t size, uint8_t *out)
{
	struct levels *levels = &talk->levels;
	const uint64_t now = talk->phone->now.monotonic_ms;
	const unsigned ms = levels_packet_ms(packet, size);

	if (!levels->running)
		return 0;
	watch_pauses(levels, ms, now);
	const unsigned level = levels_find(ms, size);
	const unsigned numbers = level == LEVELS_OWN ? 1 : ms / LEVELS_FRAME_MS;
	const struct sent_packet *copy = copy_of(levels, level, number, numbers);
	size_t filling = law_padding_bytes(&levels->law, now);
	const size_t room = FRAME_VOICE_MAX - REPORT_SIZE - OWN_SIZES - size;
	struct report report = {
		.wanted = (uint8_t)wanted(talk->phone),
		.level = (uint8_t)level,
		.missing = meter_missing(&levels->meter),
		.queue = meter_queue(&levels->meter, now),
		.loudness = REPORT_UNKNOWN,
	};
	struct report_part older = {0};

	if (copy != NULL && copy->size <= room) {
		report.copy = (uint8_t)((number - copy->number) / numbers);
		older = (struct report_part){copy->data, copy->size};
	}
	if (filling > room - older.size)
		filling = room - older.size;
	size_t whole =
		report_write(&report, (struct report_part){packet, size}, older, filling, out);
	levels->others += ((unsigned)__builtin_popcount(paths) - 1) * 8U *
			  (LEVELS_OVERHEAD + (unsigned)(size + older.size + filling));
	keep(levels, level, number, packet, size);
	paths_frames(&talk->paths, numbers * LEVELS_FRAME_MS, 0);
	return whole;
}

// ---- in ----

static void tell_voice(
	struct talk *talk, const struct frame *frame, uint32_t number, struct report_part part)
{
	uint8_t data[FRAME_VOICE_PREFIX + FRAME_VOICE_MAX];

	if (talk->state != TALK_TALKING)
		return;
	for (unsigned i = 0; i < FRAME_VOICE_PREFIX; i++)
		data[i] = (uint8_t)(number >> (24 - 8 * i));
	if (part.size > 0)
		memcpy(data + FRAME_VOICE_PREFIX, part.data, part.size);
	inside_tell(talk->phone, &(struct phone_event){
					 .type = PHONE_VOICE,
					 .call = talk->id,
					 .data = data,
					 .size = FRAME_VOICE_PREFIX + part.size,
					 .path = {.number = frame->header.path},
				 });
	sodium_memzero(data, FRAME_VOICE_PREFIX + part.size);
}

void levels_heard(struct talk *talk, const struct frame *frame)
{
	struct levels *levels = &talk->levels;
	const uint64_t now = talk->phone->now.monotonic_ms;
	const uint32_t number = frame->voice.number;
	struct report report;
	struct report_part packet, copy;

	if (report_read(frame->voice.data, frame->voice.size, &report, &packet, &copy) != 0) {
		inside_count(talk->phone, PHONE_COUNTER_ignored_frame);
		return;
	}
	const unsigned ms =
		report.level == LEVELS_OWN ? LEVELS_FRAME_MS : levels_get(report.level).ms;
	const unsigned numbers = ms / LEVELS_FRAME_MS;

	levels->report = report;
	levels->reported_at = now;
	paths_frames(&talk->paths, 0, ms);
	meter_heard(&levels->meter,
		&(struct meter_frame){
			.path = frame->header.path,
			.number = number,
			.numbers = (uint8_t)numbers,
			.size = (uint16_t)(packet.size + copy.size),
			.clock_ms = frame->header.clock_ms,
		},
		now);
	// The copy of a packet that has come as well shows the program how late copies are.
	if (report.copy != 0)
		tell_voice(talk, frame, number - report.copy * numbers, copy);
	tell_voice(talk, frame, number, packet);
}

// ---- rising together ----

static void consent(struct talk *talk, bool yes)
{
	uint8_t body[AGREE_CONSENT_SIZE];

	agree_consent(&talk->levels.agree, yes, body);
	words_say(talk, WORD_CONSENT, body, sizeof(body));
}

static void cancel(struct talk *talk)
{
	uint8_t body[AGREE_CONSENT_SIZE];

	agree_cancel(&talk->levels.agree, body);
	words_say(talk, WORD_CONSENT, body, sizeof(body));
}

static void propose(struct talk *talk)
{
	struct levels *levels = &talk->levels;
	uint8_t body[AGREE_PROPOSE_SIZE];

	if (agree_propose(&levels->agree, levels->law.level + 1U, paths_control_rtt(&talk->paths),
		    talk->phone->now.monotonic_ms, body))
		words_say(talk, WORD_PROPOSE, body, sizeof(body));
}

void levels_proposed(struct talk *talk, const uint8_t *body, size_t size)
{
	struct levels *levels = &talk->levels;
	const uint64_t now = talk->phone->now.monotonic_ms;
	const uint16_t way_ms = (uint16_t)(paths_control_rtt(&talk->paths) / 2);
	uint16_t clock;
	unsigned level;

	if (!levels->running || !meter_clock(&levels->meter, &clock))
		return;
	uint64_t at =
		agree_proposed(&levels->agree, body, size, (uint16_t)(clock - way_ms), now, &level);
	if (at == 0)
		return;
	const unsigned queue = meter_queue(&levels->meter, now);
	// A queue on its way here is nothing to add to.
	const bool yes = queue == REPORT_UNKNOWN || queue * REPORT_QUEUE_UNIT < LAW_CALM_QUEUE_MS;
	consent(talk, yes);
	if (yes && levels->law.level < level && law_could_rise(&levels->law))
		law_rise(&levels->law, at);
}

void levels_answered(struct talk *talk, const uint8_t *body, size_t size)
{
	struct levels *levels = &talk->levels;
	const uint64_t now = talk->phone->now.monotonic_ms;

	uint64_t at = agree_answered(&levels->agree, body, size, now);
	if (at == UINT64_MAX && levels->law.rise_at != 0)
		law_cancel_rise(&levels->law, now);
	else if (at != 0 && at != UINT64_MAX)
		law_rise(&levels->law, at);
}

// ---- time ----

static enum phone_quality_why why(enum law_change change)
{
	static const enum phone_quality_why is[] = {
		[LAW_QUEUED] = PHONE_QUALITY_NARROW,
		[LAW_DROPPED] = PHONE_QUALITY_NARROW,
		[LAW_LOSSY] = PHONE_QUALITY_LOSS,
		[LAW_CLEAN] = PHONE_QUALITY_NO_LOSS,
		[LAW_ROSE] = PHONE_QUALITY_WIDE,
		[LAW_ASKED] = PHONE_QUALITY_ASKED,
	};
	return is[change];
}

static struct law_input input(const struct talk *talk)
{
	const struct levels *levels = &talk->levels;
	const uint64_t now = talk->phone->now.monotonic_ms;
	struct law_input in = {
		.queue_ms = LAW_QUEUE_UNKNOWN,
		.highest = wanted(talk->phone),
		.rtt_ms = paths_control_rtt(&talk->paths),
		.others = levels->others,
	};

	if (levels->reported_at != 0 && now < levels->reported_at + REPORT_OLD_MS) {
		in.missing = levels->report.missing;
		if (levels->report.queue != REPORT_UNKNOWN)
			in.queue_ms = levels->report.queue * REPORT_QUEUE_UNIT;
	}
	if (levels->reported_at != 0 && levels->report.wanted < in.highest)
		in.highest = levels->report.wanted;
	judging_instead(talk, &in);
	// Programs that know nothing of levels send packets of 20 ms, or want them.
	if (!levels->follows || (levels->able & ABLE_LONG) == 0)
		in.lowest = LEVELS_START;
	if (!levels->follows || in.highest < in.lowest)
		in.highest = in.lowest;
	return in;
}

bool levels_narrow(const struct talk *talk)
{
	return talk->levels.running && talk->levels.follows &&
	       law_is_too_much(&talk->levels.law, UINT32_MAX);
}

bool levels_have_room(const struct talk *talk)
{
	const struct levels *levels = &talk->levels;
	const unsigned highest = levels->report.wanted < wanted(talk->phone) ? levels->report.wanted
									     : wanted(talk->phone);

	if (!levels->running || levels->reported_at == 0)
		return true;
	// Programs that follow no levels stay at theirs.
	return (!levels->follows || levels->law.level >= highest) &&
	       ((levels->able & ABLE_LONG) == 0 || levels->report.level >= highest);
}

void levels_other(struct talk *talk, size_t size)
{
	talk->levels.others += 8U * (IP_UDP_SIZE + (unsigned)size);
}

// What waits in a queue is no sign of a dead path.
static void tell_paths(struct talk *talk, const struct law_input *in)
{
	const struct levels *levels = &talk->levels;
	const unsigned heard = meter_queue(&levels->meter, talk->phone->now.monotonic_ms);
	const uint32_t rate = levels_rate(levels->law.level, levels->law.copies);

	paths_queues(&talk->paths, in->queue_ms == LAW_QUEUE_UNKNOWN ? 0 : in->queue_ms,
		heard == REPORT_UNKNOWN ? 0 : heard * REPORT_QUEUE_UNIT,
		law_is_too_much(&levels->law, 2 * rate));
	paths_spare(&talk->paths, !levels_have_room(talk), talk->phone->now.monotonic_ms);
}

void levels_tick(struct talk *talk)
{
	struct levels *levels = &talk->levels;
	const uint64_t now = talk->phone->now.monotonic_ms;

	if (!levels->running || talk->state != TALK_TALKING ||
		!inside_due(talk->phone, levels->step_at))
		return;
	levels->step_at = now + LAW_EVERY_MS;
	if (paths_main(&talk->paths) != levels->path) {
		const unsigned old = levels->path;
		levels->path = paths_main(&talk->paths);
		law_moved(&levels->law, paths_is_direct(old) && paths_is_direct(levels->path), now);
	}
	const struct law_input in = input(talk);
	tell_paths(talk, &in);
	levels->others = 0;
	const bool rising = levels->law.rise_at != 0;
	const enum law_change change = law_step(&levels->law, &in, now);
	const bool first = !levels->told;
	levels->told = true;
	if (levels->law.ready)
		propose(talk);
	else if (rising && levels->law.rise_at == 0 && change != LAW_ROSE)
		cancel(talk);
	// Both ends rise at that time, not at the next step of each.
	if (levels->law.rise_at > now && levels->law.rise_at < levels->step_at)
		levels->step_at = levels->law.rise_at;
	if (change != LAW_SAME) {
		levels->why = why(change);
		judging_changed(talk);
	}
	if (judging_tick(talk, &in) || change != LAW_SAME || first)
		tell(talk);
}

uint64_t levels_deadline(const struct talk *talk)
{
	return talk->levels.running && talk->state == TALK_TALKING ? talk->levels.step_at
								   : ENDPOINT_NEVER;
}

// ---- for the program ----

int phone_set(struct phone *phone, enum phone_setting setting, uint32_t value)
{
	if (setting == PHONE_SETTING_LEVELS && value <= 1)
		phone->levels = value != 0;
	else if (setting == PHONE_SETTING_LEVEL_MAX && value <= PHONE_LEVEL_MAX)
		phone->level_max = (uint8_t)value;
	else if (setting == PHONE_SETTING_QUIC && value <= 1)
		phone->voice_by_quic = value != 0;
	else if (setting == PHONE_SETTING_PROVE_ADDRESS && value <= 1)
		phone->proves_address = value != 0;
	else
		return -EINVAL;
	return 0;
}

int phone_quality(const struct phone *phone, uint64_t call, struct phone_quality *out, size_t size)
{
	const struct talk *talk = talk_find((struct phone *)(uintptr_t)phone, call);

	if (size == 0 || size > sizeof(*out))
		return -EINVAL;
	if (talk == NULL)
		return -ENOENT;
	const struct levels *levels = &talk->levels;
	const unsigned number = levels->running ? levels->law.level : LEVELS_START;
	const struct level level = levels_get(number);
	const struct judge *judge = &levels->judging.judge;
	const struct phone_quality quality = {
		.level = (uint8_t)number,
		.copies = levels->law.copies,
		.ms = level.ms,
		.bytes = level.bytes,
		.rate = levels_rate(number, levels->law.copies),
		.why = levels->why,
		.loss_percent = levels->report.missing * 100 / REPORT_WHOLE,
		.queue_ms = levels->reported_at == 0 || levels->report.queue == REPORT_UNKNOWN
				    ? 0
				    : levels->report.queue * REPORT_QUEUE_UNIT,
		.adapts = levels->running,
		.where = levels->judging.where,
		.where_percent = levels->judging.percent,
		.uplink_percent = judge_up_missing(judge) * 100 / REPORT_WHOLE,
		.downlink_percent = judge_down_missing(judge) * 100 / REPORT_WHOLE,
		.uplink_queue_ms = judge->up.queue_ms,
		.downlink_queue_ms = judge->down.queue_ms,
	};
	memcpy(out, &quality, size);
	return 0;
}
