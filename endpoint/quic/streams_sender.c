// SPDX-License-Identifier: BSD-3-Clause
// The sender's end of a stream: offers, writes, compares what the receiver has.
#include "endpoint/quic/streams_private.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

int streams_offer(struct streams *streams, const struct streams_thing *is, int64_t *id)
{
	uint8_t words[WORDS_MAX] = {VERSION_1, (uint8_t)is->kind};
	size_t name = strnlen(is->name, STREAMS_NAME_MAX);
	int result = quic_stream(streams->connection, id);
	struct thing *thing = result == 0 ? thing_add(streams, *id, true) : NULL;
	if (result != 0 || thing == NULL)
		return result != 0 ? result : -EAGAIN;
	thing->is = *is;
	number_write(words + 2, name, 2);
	number_write(words + 4, is->size, 8);
	memcpy(words + 12, is->id, STREAMS_ID_SIZE);
	memcpy(words + HEADER, is->name, name);
	if (quic_write(streams->connection, *id, words, HEADER + name, false) == HEADER + name)
		return 0;
	quic_stop(streams->connection, *id, 1);
	thing_forget(thing);
	return -EAGAIN;
}

bool thing_say(struct streams *streams, struct thing *thing)
{
	size_t taken = quic_write(
		streams->connection, thing->id, thing->said, thing->said_size, thing->said_last);
	thing->said_size -= taken;
	memmove(thing->said, thing->said + taken, thing->said_size);
	return thing->said_size == 0;
}

static void say_offset(struct streams *streams, struct thing *thing)
{
	number_write(thing->said, thing->have, OFFSET);
	thing->said_size = OFFSET;
	if (thing->says_id) {
		thing->said[0] |= HAS_ID;
		memcpy(thing->said + OFFSET, thing->message_id, STREAMS_ID_SIZE);
		thing->said_size += STREAMS_ID_SIZE;
	}
	(void)thing_say(streams, thing);
}

static void say_hash(struct streams *streams, struct thing *thing)
{
	thing_hash(thing, thing->whole);
	memcpy(thing->said + thing->said_size, thing->whole, sizeof(thing->whole));
	thing->said_size += BLAKE3_HASH_LENGTH;
	thing->said_last = true;
	thing->state = WAITING;
	(void)thing_say(streams, thing);
}

uint64_t streams_next(struct streams *streams, int64_t id)
{
	const struct thing *thing = thing_find(streams, id);
	return thing != NULL && thing->state == SENDING ? thing->at : UINT64_MAX;
}

// What the receiver has as well is not sent. If it differs, all is sent from the first byte on.
static void skip(struct streams *streams, struct thing *thing, const void *data, size_t size)
{
	uint8_t hash[BLAKE3_HASH_LENGTH];
	thing_hash_add(thing, data, size);
	thing->at += size;
	if (thing->at < thing->have)
		return;
	thing_hash(thing, hash);
	if (memcmp(hash, thing->have_hash, sizeof(hash)) != 0) {
		thing->have = thing->at = 0;
		thing_hash_anew(thing);
	}
	say_offset(streams, thing);
}

size_t streams_write(struct streams *streams, int64_t id, const void *data, size_t size)
{
	struct thing *thing = thing_find(streams, id);
	if (thing == NULL || thing->state != SENDING)
		return 0;
	uint64_t left = (thing->at < thing->have ? thing->have : thing->is.size) - thing->at;
	if (size > left)
		size = (size_t)left;
	if (thing->at < thing->have) {
		skip(streams, thing, data, size);
	} else {
		if (thing->said_size > 0 && !thing_say(streams, thing))
			return 0;
		size = quic_write(streams->connection, id, data, size, false);
		thing_hash_add(thing, data, size);
		thing->at += size;
	}
	if (thing->at == thing->is.size)
		say_hash(streams, thing);
	return size;
}

void streams_retract(struct streams *streams, int64_t id)
{
	struct thing *thing = thing_find(streams, id);
	if (thing == NULL || thing->state != SENDING)
		return;
	quic_stop(streams->connection, id, RETRACTED);
	thing->state = WAITING;
}

void thing_answered(struct streams *streams, struct thing *thing, const uint8_t *words)
{
	if (words[0] != STREAMS_GO_ON) {
		int64_t id = thing->id;
		thing_end(streams, thing, STREAMS_REFUSED, (enum streams_answer)words[0]);
		quic_write(streams->connection, id, NULL, 0, true);
		return;
	}
	thing->says_id =
		(words[1] & TAKES_ID) != 0 && !sodium_is_zero(thing->message_id, STREAMS_ID_SIZE);
	thing->have = number_read(words + 4, 8);
	memcpy(thing->have_hash, words + 12, BLAKE3_HASH_LENGTH);
	if (thing->have > thing->is.size)
		thing->have = 0;
	thing->state = SENDING;
	thing->heard_size = 0;
	if (thing->have == 0)
		say_offset(streams, thing);
	if (thing->is.size == 0)
		say_hash(streams, thing);
	else
		streams->output.room(streams->output.context, thing->id);
}
