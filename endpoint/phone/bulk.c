// SPDX-License-Identifier: BSD-3-Clause
// Streams of a call (phone_streams.h): a QUIC connection on the call's own paths. It is made when
// the first stream is offered, and at the other end by its first packet.
#include "endpoint/phone/burst.h"
#include "endpoint/phone/phone_streams.h"
#include "endpoint/phone/private.h"
#include "endpoint/quic/streams.h"

#include <sodium.h>

#include <errno.h>

enum { NS_A_MS = 1000000, TICK_MS = 2, TURNS_MAX = 256, CARRIED_MS = 100 };

// A stream's id for the user: the call's, and QUIC's own.
static uint64_t id_of(const struct talk *talk, int64_t stream)
{
	return talk->id << 32 | (uint32_t)stream;
}

static struct talk *talk_of(struct phone *phone, uint64_t id)
{
	struct talk *talk = talk_find(phone, id >> 32);
	return talk != NULL && talk->streams != NULL ? talk : NULL;
}

static int64_t stream_of(uint64_t id)
{
	return (int64_t)(id & UINT32_MAX);
}

static void tell(struct talk *talk, enum phone_event_type type, struct phone_event event)
{
	event.type = type;
	event.call = talk->id;
	inside_tell(talk->phone, &event);
}

// ---- what the streams want ----

// Tells whether the streams' own packets show that a path works. A file fills its line, where the
// call's frames then get lost. One lost frame makes a path count as not alive.
static bool carries(const struct talk *talk, unsigned path, uint32_t rtt_ms)
{
	return path == talk->streams_way && talk->streams_carried_ms != 0 &&
	       talk->phone->now.monotonic_ms - talk->streams_carried_ms <= CARRIED_MS + rtt_ms;
}

// The best direct path that is alive, else a relay's leg; PHONE_PATHS: none.
static unsigned way(const struct talk *talk)
{
	uint64_t now = talk->phone->now.monotonic_ms;
	unsigned best = PHONE_PATHS, least = UINT32_MAX;
	for (unsigned path = PHONE_DIRECT; path < PHONE_PATHS; path++) {
		struct paths_status status = paths_status(&talk->paths, path, now);
		const bool works = status.alive || carries(talk, path, status.rtt_ms);
		if (status.usable && works && status.rtt_ms < least) {
			best = path;
			least = status.rtt_ms;
		}
	}
	// On the LAN no leg bridges the time until a direct path is confirmed.
	const unsigned spare = talk->lan.phone.family != 0 ? PHONE_PATHS : PHONE_DIRECT;
	for (unsigned path = 0; path < spare && best == PHONE_PATHS; path++)
		if (paths_status(&talk->paths, path, now).usable)
			best = path;
	return best;
}

// 0: it is no direct one.
static uint32_t pair_of(const struct talk *talk, unsigned path)
{
	return path >= PHONE_DIRECT && path < PHONE_PATHS ? talk->direct[path - PHONE_DIRECT] : 0;
}

static void on_send(void *context, const uint8_t *data, size_t size)
{
	struct talk *talk = context;
	const struct phone *phone = talk->phone;
	const unsigned path = talk->streams_way;
	if (path == PHONE_PATHS)
		return;
	const bool tries = size > QUIC_PACKET_SURE && phone->whole != NULL &&
			   quic_is_mtu_probe(streams_connection(talk->streams), size);
	if (tries)
		phone->whole(phone->output.context, true);
	if (path >= PHONE_DIRECT)
		pairs_send(talk, path, data, size);
	else if (talk->legs[path].state == LEG_OPEN)
		(void)endpoint_send(talk->legs[path].relay->core, talk->legs[path].call, data, size,
			talk->phone->now);
	talk->info.path[path].sent++;
	if (tries)
		phone->whole(phone->output.context, false);
}

static void on_open(void *context)
{
	tell(context, PHONE_STREAM_ROOM, (struct phone_event){0});
}

// Freed when nothing of it is on the stack any more; the next stream makes another one.
static void on_over(void *context, enum quic_end why)
{
	struct talk *talk = context;
	(void)why;
	talk->streams_over = true;
}

static void on_offered(void *context, int64_t stream, const struct streams_thing *thing)
{
	struct talk *talk = context;
	struct phone_thing shown = {
		.kind = (enum phone_thing_kind)thing->kind, .size = thing->size};
	memcpy(shown.id, thing->id, sizeof(shown.id));
	memcpy(shown.name, thing->name, sizeof(shown.name));
	tell(talk, PHONE_STREAM_OFFERED,
		(struct phone_event){.stream = {.id = id_of(talk, stream), .thing = &shown}});
}

static void on_data(
	void *context, int64_t stream, uint64_t offset, const uint8_t *data, size_t size)
{
	struct talk *talk = context;
	tell(talk, PHONE_STREAM_DATA,
		(struct phone_event){.data = data,
			.size = size,
			.stream = {.id = id_of(talk, stream), .offset = offset}});
}

static void on_whole(void *context, int64_t stream, const uint8_t hash[STREAMS_HASH_SIZE])
{
	struct talk *talk = context;
	tell(talk, PHONE_STREAM_WHOLE,
		(struct phone_event){.data = hash,
			.size = STREAMS_HASH_SIZE,
			.stream = {.id = id_of(talk, stream)}});
}

static void on_room(void *context, int64_t stream)
{
	struct talk *talk = context;
	tell(talk, PHONE_STREAM_ROOM, (struct phone_event){.stream = {.id = id_of(talk, stream)}});
}

static void on_ended(void *context, int64_t stream, enum streams_result result,
	enum streams_answer answer, const uint8_t hash[STREAMS_HASH_SIZE])
{
	struct talk *talk = context;
	tell(talk, PHONE_STREAM_ENDED,
		(struct phone_event){.data = hash,
			.size = STREAMS_HASH_SIZE,
			.stream = {.id = id_of(talk, stream),
				.result = (uint8_t)result,
				.answer = (uint8_t)answer}});
}

// ---- voice ----

static void on_datagram(void *context, const uint8_t *data, size_t size)
{
	struct talk *talk = context;
	talk->voice_by_quic = true; // ours as well
	media_from_quic(talk, talk->streams_from, data, size);
}

bool bulk_voice(struct talk *talk, unsigned path, const uint8_t *data, size_t size)
{
	return talk->voice_by_quic && talk->streams != NULL && path == way(talk) &&
	       quic_datagram(streams_connection(talk->streams), data, size) == 0;
}

// ---- its life ----

static uint64_t now_ns(struct talk *talk)
{
	uint64_t now = talk->phone->now_ns;
	if (talk->streams_at < now)
		talk->streams_at = now;
	return talk->streams_at;
}

static void export_id(const struct talk *talk, uint8_t id[static QUIC_ID_SIZE])
{
	envelope_export(&talk->session, "quic id", id, QUIC_ID_SIZE);
}

static int begin(struct talk *talk)
{
	const struct phone *phone = talk->phone;
	struct quic_config config = {
		.client = talk->caller,
		.random = phone->config.random,
		.random_context = phone->config.random_context,
	};
	const struct streams_output output = {talk, on_send, on_open, on_over, on_offered, on_data,
		on_whole, on_room, on_ended, on_datagram};
	const unsigned path = talk->streams_way = way(talk);
	talk->streams_pair = pair_of(talk, path);
	config.direct = talk->streams_pair != 0 && phone->whole != NULL;
	if (path < PHONE_PATHS)
		config.rtt_ms = paths_status(&talk->paths, path, phone->now.monotonic_ms).rtt_ms;
	config.signing = phone->signing;
	memcpy(config.peer, talk->identity_key, sizeof(config.peer));
	envelope_export(&talk->session, "quic", config.secret, sizeof(config.secret));
	export_id(talk, config.id);
	int result = streams_begin(&talk->streams, &config, &output, now_ns(talk));
	sodium_memzero(&config, sizeof(config));
	return result;
}

void bulk_receive(struct talk *talk, int path, const uint8_t *data, size_t size)
{
	uint8_t id[QUIC_ID_SIZE];
	if (!talk->has_session || talk->state != TALK_TALKING)
		return;
	if (talk->streams == NULL) {
		export_id(talk, id);
		if (talk->caller || !talk->phone->has_streams ||
			!quic_is_first_packet(data, size, id) || begin(talk) != 0) {
			inside_count(talk->phone, PHONE_COUNTER_ignored_envelope);
			return;
		}
	}
	talk->streams_from = path;
	quic_receive(streams_connection(talk->streams), data, size, now_ns(talk));
	talk->streams_heard = true;
}

// Calls to one peer share a pair. Each connection ignores what is not for its ids. Where there is
// none yet, only a long header can begin one (RFC 9000 17.2).
void bulk_from_base(struct phone *phone, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	bool known = false;

	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		if (talk == NULL || !talk->has_session || talk->agent == NULL ||
			(talk->streams == NULL && (data[0] & 0x80) == 0) ||
			agent_pair_of(talk->agent, base, source) == 0)
			continue;
		known = true;
		bulk_receive(talk, pairs_path_of(talk, base, source), data, size);
	}
	if (!known)
		inside_count(phone, PHONE_COUNTER_ignored_source);
}

// Whether somebody talks on the same line.
static bool somebody_talks(const struct phone *phone)
{
	bool talks = phone->yields;
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++)
		talks |= phone->talks[i] != NULL && phone->talks[i]->state == TALK_TALKING &&
			 !phone->talks[i]->quiet;
	return talks;
}

void phone_yield(struct phone *phone, bool yields)
{
	phone->yields = yields;
}

// Once: if the peer takes none, voice travels as usual.
static void begin_for_voice(struct talk *talk)
{
	if (!talk->phone->voice_by_quic || talk->voice_by_quic || !talk->caller || talk->quiet ||
		talk->covered || !talk->phone->has_streams || talk->state != TALK_TALKING ||
		way(talk) == PHONE_PATHS)
		return;
	talk->voice_by_quic = true;
	if (talk->streams == NULL)
		(void)begin(talk);
}

static void choose_way(struct talk *talk)
{
	struct quic_connection *connection = streams_connection(talk->streams);
	const unsigned path = way(talk);
	const uint32_t pair = pair_of(talk, path);
	if (path != talk->streams_way || pair != talk->streams_pair) { // another line
		talk->streams_way = path;
		talk->streams_pair = pair;
		talk->streams_carried_ms = 0;
		quic_moved(connection, pair != 0 && talk->phone->whole != NULL);
		quic_yield(connection, false, now_ns(talk));
	}
	quic_yield(connection, somebody_talks(talk->phone), now_ns(talk));
}

// After something has come, what is due now leaves. Acknowledgements are due a little later, with
// the next tick: then one is enough for all that came until there, and the sender knows that a
// round trip takes as long. By a tick also leaves what is due before another one can come.
void bulk_settle(struct talk *talk)
{
	begin_for_voice(talk);
	if (talk->streams == NULL)
		return;
	choose_way(talk);
	const unsigned tick_ms = somebody_talks(talk->phone) ? 1 : TICK_MS;
	uint64_t at = now_ns(talk), end = at + (talk->streams_heard ? 1 : tick_ms * NS_A_MS);
	for (unsigned turn = 0; turn < TURNS_MAX && at < end && !talk->streams_over; turn++) {
		talk->streams_at = at > talk->streams_at ? at : talk->streams_at;
		at = quic_tick(streams_connection(talk->streams), talk->streams_at);
	}
	// A full line may lose the call's own frames.
	if (quic_heard(streams_connection(talk->streams))) {
		talk->proven_at = talk->phone->now.monotonic_ms;
		if (talk->streams_from == (int)talk->streams_way)
			talk->streams_carried_ms = talk->proven_at;
	}
	talk->streams_due = at == QUIC_NEVER ? ENDPOINT_NEVER : at / NS_A_MS;
	if (talk->streams_heard && talk->streams_due <= talk->phone->now.monotonic_ms)
		talk->streams_due = talk->phone->now.monotonic_ms + tick_ms;
	talk->streams_heard = false;
	if (talk->streams_over)
		bulk_end(talk);
}

uint64_t bulk_deadline(const struct talk *talk)
{
	return talk->streams != NULL ? talk->streams_due : ENDPOINT_NEVER;
}

void bulk_end(struct talk *talk)
{
	struct streams *streams = talk->streams;
	if (streams == NULL)
		return;
	if (!talk->streams_over)
		quic_close(streams_connection(streams), now_ns(talk));
	talk->streams = NULL;
	talk->streams_over = false;
	talk->streams_carried_ms = 0;
	streams_free(streams);
}

// ---- the user's wishes ----

void phone_take(struct phone *phone, unsigned what, const uint8_t identity_seed[ENDPOINT_KEY_SIZE])
{
	blinding_secret_expand(&phone->signing, identity_seed);
	phone->has_streams = true;
	phone->takes_no_voice = (what & PHONE_TAKE_VOICE) == 0;
	phone->takes_streams = (what & PHONE_TAKE_STREAMS) != 0;
}

int phone_stream_offer(struct phone *phone, uint64_t call, const struct phone_thing *thing,
	uint64_t *stream, struct endpoint_time now)
{
	struct streams_thing said = {.kind = (enum streams_kind)thing->kind, .size = thing->size};
	int64_t id;
	int result = 0;
	memcpy(said.id, thing->id, sizeof(said.id));
	memcpy(said.name, thing->name, sizeof(said.name));
	inside_enter(phone, now);
	struct talk *talk = talk_find(phone, call);
	if (talk == NULL)
		result = -ENOENT;
	else if (phone->hidden || !phone->has_streams)
		result = -EOPNOTSUPP;
	else if (talk->state != TALK_TALKING)
		result = -ENOTCONN;
	else if (talk->streams == NULL)
		result = begin(talk);
	if (result == 0)
		result = streams_offer(talk->streams, &said, &id);
	if (result == 0)
		*stream = id_of(talk, id);
	inside_leave(phone);
	return result;
}

uint64_t phone_stream_next(struct phone *phone, uint64_t stream)
{
	struct talk *talk = talk_of(phone, stream);
	return talk != NULL ? streams_next(talk->streams, stream_of(stream)) : UINT64_MAX;
}

size_t phone_stream_write(struct phone *phone, uint64_t stream, const void *data, size_t size,
	struct endpoint_time now)
{
	size_t taken = 0;
	inside_enter(phone, now);
	struct talk *talk = talk_of(phone, stream);
	if (talk != NULL)
		taken = streams_write(talk->streams, stream_of(stream), data, size);
	inside_leave(phone);
	return taken;
}

void phone_stream_have(struct phone *phone, uint64_t stream, const void *data, size_t size)
{
	struct talk *talk = talk_of(phone, stream);
	if (talk != NULL)
		streams_have(talk->streams, stream_of(stream), data, size);
}

void phone_stream_answer(struct phone *phone, uint64_t stream, enum phone_stream_answer answer,
	struct endpoint_time now)
{
	inside_enter(phone, now);
	struct talk *talk = talk_of(phone, stream);
	if (talk != NULL)
		streams_answer(talk->streams, stream_of(stream), (enum streams_answer)answer);
	inside_leave(phone);
}

void phone_stream_keep(struct phone *phone, uint64_t stream, bool kept, struct endpoint_time now)
{
	inside_enter(phone, now);
	struct talk *talk = talk_of(phone, stream);
	if (talk != NULL)
		streams_keep(talk->streams, stream_of(stream), kept);
	inside_leave(phone);
}

static void end_stream(
	struct phone *phone, uint64_t stream, struct endpoint_time now, typeof(streams_stop) *end)
{
	inside_enter(phone, now);
	struct talk *talk = talk_of(phone, stream);
	if (talk != NULL)
		end(talk->streams, stream_of(stream));
	inside_leave(phone);
}

void phone_stream_stop(struct phone *phone, uint64_t stream, struct endpoint_time now)
{
	end_stream(phone, stream, now, streams_stop);
}

void phone_stream_retract(struct phone *phone, uint64_t stream, struct endpoint_time now)
{
	end_stream(phone, stream, now, streams_retract);
}

uint8_t *phone_stream_message_id(struct phone *phone, uint64_t stream)
{
	struct talk *talk = talk_of(phone, stream);
	return talk != NULL ? streams_message_id(talk->streams, stream_of(stream)) : NULL;
}
