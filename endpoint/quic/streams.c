// SPDX-License-Identifier: BSD-3-Clause
// See streams.h. streams_sender.c and streams_receiver.c have the two ends of a stream.
#include "endpoint/quic/streams_private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct thing *thing_find(struct streams *streams, int64_t id)
{
	for (unsigned i = 0; i < QUIC_STREAMS_MAX; i++)
		if (streams->things[i].state != FREE && streams->things[i].id == id)
			return &streams->things[i];
	return NULL;
}

struct thing *thing_add(struct streams *streams, int64_t id, bool sender)
{
	for (unsigned i = 0; i < QUIC_STREAMS_MAX; i++) {
		struct thing *thing = &streams->things[i];
		if (thing->state != FREE)
			continue;
		*thing = (struct thing){
			.state = sender ? OFFERED : HEADING, .sender = sender, .id = id};
		blake3_begin(&thing->hash);
		return thing;
	}
	return NULL;
}

// ---- hashing ----

void thing_hash_gathered(struct thing *thing)
{
	if (thing->gathered_size > 0)
		blake3_add(&thing->hash, thing->gathered, thing->gathered_size);
	thing->gathered_size = 0;
}

// Copies at most as much as completes a batch. Returns how much that is.
static size_t gather(struct thing *thing, const uint8_t *data, size_t size)
{
	if (thing->gathered == NULL)
		thing->gathered = malloc(GATHERED);
	if (thing->gathered == NULL) { // it takes longer, and is the same
		blake3_add(&thing->hash, data, size);
		return size;
	}
	size_t part = HASH_BATCH - thing->gathered_size % HASH_BATCH;
	part = part < size ? part : size;
	memcpy(thing->gathered + thing->gathered_size, data, part);
	thing->gathered_size += part;
	if (thing->gathered_size % HASH_BATCH == 0)
		thing_hash_gathered(thing);
	return part;
}

void thing_hash_add(struct thing *thing, const uint8_t *data, size_t size)
{
	while (size > 0) {
		size_t part = thing->gathered_size == 0 ? size - size % HASH_BATCH : 0;
		if (part > 0)
			blake3_add(&thing->hash, data, part);
		else
			part = gather(thing, data, size);
		data += part;
		size -= part;
	}
}

void thing_hash_anew(struct thing *thing)
{
	thing->gathered_size = 0;
	blake3_begin(&thing->hash);
}

void thing_hash(struct thing *thing, uint8_t out[static STREAMS_HASH_SIZE])
{
	thing_hash_gathered(thing);
	blake3_finish(&thing->hash, out, STREAMS_HASH_SIZE);
}

void thing_forget(struct thing *thing)
{
	if (thing->gathered != NULL)
		sodium_memzero(thing->gathered, GATHERED);
	free(thing->gathered);
	sodium_memzero(thing, sizeof(*thing));
}

void thing_end(struct streams *streams, struct thing *thing, enum streams_result result,
	enum streams_answer answer)
{
	int64_t id = thing->id;
	uint8_t whole[STREAMS_HASH_SIZE];
	bool known = thing->state != HEADING && thing->state != ENDED;
	memcpy(whole, thing->whole, sizeof(whole));
	thing_forget(thing);
	thing->state = ENDED;
	thing->id = id;
	if (known)
		streams->output.ended(streams->output.context, id, result, answer, whole);
}

void thing_stop(struct streams *streams, struct thing *thing)
{
	quic_stop(streams->connection, thing->id, 1);
	thing_end(streams, thing, STREAMS_BROKEN, STREAMS_GO_ON);
}

void streams_stop(struct streams *streams, int64_t id)
{
	struct thing *thing = thing_find(streams, id);
	if (thing != NULL && thing->state != ENDED)
		thing_stop(streams, thing);
}

uint8_t *streams_message_id(struct streams *streams, int64_t id)
{
	struct thing *thing = thing_find(streams, id);
	return thing != NULL ? thing->message_id : NULL;
}

// ---- what comes ----

// How many bytes of words are wanted before anything can be said of them; 0: these are contents.
static size_t wanted_words(const struct thing *thing)
{
	switch (thing->state) {
	case HEADING:
		return thing->heard_size < HEADER
			       ? HEADER
			       : HEADER + (size_t)number_read(thing->heard + 2, 2);
	case OFFERED:
		return thing->sender ? ANSWER : 0;
	case TAKING:
		if (thing->placed)
			return thing->at == thing->is.size ? BLAKE3_HASH_LENGTH : 0;
		return thing->heard_size > 0 && (thing->heard[0] & HAS_ID) != 0
			       ? OFFSET + STREAMS_ID_SIZE
			       : OFFSET;
	case SENDING:
	case WAITING:
		return 1;
	default:
		return 0;
	}
}

// Words are complete. False: they are none.
static bool understood(struct streams *streams, struct thing *thing)
{
	switch (thing->state) {
	case HEADING:
		if (wanted_words(thing) > sizeof(thing->heard))
			return false;
		return thing->heard_size < wanted_words(thing) || thing_headed(streams, thing);
	case OFFERED:
		thing_answered(streams, thing, thing->heard);
		return true;
	case TAKING:
		if (!thing->placed)
			return thing->heard_size < wanted_words(thing) || thing_placed(thing);
		thing_checked(streams, thing);
		return true;
	default:
		if (thing->state == SENDING) // it cannot be kept
			quic_stop(streams->connection, thing->id, 1);
		if (thing->heard[0] < STREAMS_WHOLE || thing->heard[0] > STREAMS_UNKEPT)
			return false;
		thing_end(streams, thing, (enum streams_result)thing->heard[0], STREAMS_GO_ON);
		return true;
	}
}

// Takes some of what came. 0: nothing of it can be taken.
static size_t take(struct streams *streams, int64_t id, const uint8_t *data, size_t size)
{
	struct thing *thing = thing_find(streams, id);
	if (thing->state == ENDED)
		return 0;
	size_t wanted = wanted_words(thing);
	if (wanted > sizeof(thing->heard))
		return 0;
	if (wanted > 0) {
		size_t part = wanted - thing->heard_size;
		part = part < size ? part : size;
		memcpy(thing->heard + thing->heard_size, data, part);
		thing->heard_size += part;
		if (thing->heard_size == wanted && !understood(streams, thing))
			return 0;
		return part;
	}
	return thing->state == TAKING ? thing_take(streams, thing, data, size) : 0;
}

static void on_data(void *context, int64_t id, const uint8_t *data, size_t size, bool last)
{
	struct streams *streams = context;
	(void)last;
	quic_taken(streams->connection, id, size);
	if (size > 0 && thing_find(streams, id) == NULL && thing_add(streams, id, false) == NULL) {
		quic_stop(streams->connection, id, 1);
		return;
	}
	while (size > 0) {
		size_t taken = take(streams, id, data, size);
		struct thing *thing = thing_find(streams, id);
		if (thing->state == ENDED)
			return;
		if (taken == 0) {
			thing_stop(streams, thing);
			return;
		}
		data += taken;
		size -= taken;
	}
}

static void on_room(void *context, int64_t id)
{
	struct streams *streams = context;
	struct thing *thing = thing_find(streams, id);
	if (thing != NULL && (thing->said_size == 0 || thing_say(streams, thing)) &&
		thing->state == SENDING)
		streams->output.room(streams->output.context, id);
}

static void on_closed(void *context, int64_t id, uint64_t error)
{
	struct streams *streams = context;
	struct thing *thing = thing_find(streams, id);
	(void)error;
	if (thing == NULL)
		return;
	thing_end(streams, thing, STREAMS_BROKEN, STREAMS_GO_ON);
	thing->state = FREE;
}

static void on_stopped(void *context, int64_t id, uint64_t error)
{
	struct streams *streams = context;
	struct thing *thing = thing_find(streams, id);
	if (thing != NULL && !thing->sender && error == RETRACTED)
		thing_end(streams, thing, STREAMS_DAMAGED, STREAMS_GO_ON);
}

// ---- the connection ----

static void on_send(void *context, const uint8_t *data, size_t size)
{
	const struct streams *streams = context;
	streams->output.send(streams->output.context, data, size);
}

static void on_datagram(void *context, const uint8_t *data, size_t size)
{
	const struct streams *streams = context;
	if (streams->output.datagram != NULL)
		streams->output.datagram(streams->output.context, data, size);
}

static void on_open(void *context)
{
	const struct streams *streams = context;
	streams->output.open(streams->output.context);
}

static void on_ended(void *context, enum quic_end why)
{
	struct streams *streams = context;
	for (unsigned i = 0; i < QUIC_STREAMS_MAX; i++)
		if (streams->things[i].state != FREE)
			thing_end(streams, &streams->things[i], STREAMS_BROKEN, STREAMS_GO_ON);
	streams->output.over(streams->output.context, why);
}

int streams_begin(struct streams **out, const struct quic_config *config,
	const struct streams_output *output, uint64_t now)
{
	struct streams *streams = calloc(1, sizeof(*streams));
	if (streams == NULL)
		return -ENOMEM;
	const struct quic_output below = {streams, on_send, on_open, on_ended, on_data, on_room,
		on_closed, on_datagram, on_stopped};
	streams->output = *output;
	int result = quic_begin(&streams->connection, config, &below, now);
	if (result != 0)
		free(streams);
	else
		*out = streams;
	return result;
}

void streams_free(struct streams *streams)
{
	if (streams == NULL)
		return;
	quic_free(streams->connection);
	for (unsigned i = 0; i < QUIC_STREAMS_MAX; i++)
		thing_forget(&streams->things[i]);
	sodium_memzero(streams, sizeof(*streams));
	free(streams);
}

struct quic_connection *streams_connection(struct streams *streams)
{
	return streams->connection;
}
