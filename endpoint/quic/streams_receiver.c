// SPDX-License-Identifier: BSD-3-Clause
// The receiver's end of a stream: answers, takes, checks.
#include "endpoint/quic/streams_private.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

void streams_have(struct streams *streams, int64_t id, const void *data, size_t size)
{
	struct thing *thing = thing_find(streams, id);
	if (thing == NULL || thing->sender || thing->state != OFFERED)
		return;
	thing_hash_add(thing, data, size);
	thing->have += size;
}

void streams_answer(struct streams *streams, int64_t id, enum streams_answer answer)
{
	uint8_t words[ANSWER] = {(uint8_t)answer, TAKES_ID};
	struct thing *thing = thing_find(streams, id);
	if (thing == NULL || thing->sender || thing->state != OFFERED)
		return;
	if (thing->have > thing->is.size) { // of something else
		thing->have = 0;
		thing_hash_anew(thing);
	}
	number_write(words + 4, thing->have, 8);
	thing_hash(thing, words + 12);
	bool refused = answer != STREAMS_GO_ON;
	bool said = quic_write(streams->connection, id, words, ANSWER, refused) == ANSWER;
	thing->state = TAKING;
	if (refused)
		thing_end(streams, thing, STREAMS_REFUSED, answer);
	else if (!said)
		thing_stop(streams, thing);
}

void streams_keep(struct streams *streams, int64_t id, bool kept)
{
	const uint8_t result = kept ? STREAMS_WHOLE : STREAMS_UNKEPT;
	struct thing *thing = thing_find(streams, id);
	if (thing == NULL || (thing->state != CHECKING && (thing->state != TAKING || kept)))
		return;
	quic_write(streams->connection, id, &result, 1, true);
	thing_end(streams, thing, (enum streams_result)result, STREAMS_GO_ON);
}

void thing_checked(struct streams *streams, struct thing *thing)
{
	const uint8_t damaged = STREAMS_DAMAGED;
	thing_hash(thing, thing->whole);
	thing->state = CHECKING;
	if (memcmp(thing->whole, thing->heard, sizeof(thing->whole)) == 0) {
		streams->output.whole(streams->output.context, thing->id, thing->whole);
		return;
	}
	quic_write(streams->connection, thing->id, &damaged, 1, true);
	thing_end(streams, thing, STREAMS_DAMAGED, STREAMS_GO_ON);
}

bool thing_headed(struct streams *streams, struct thing *thing)
{
	const uint8_t *words = thing->heard;
	size_t name = (size_t)number_read(words + 2, 2);
	if (words[0] != VERSION_1 || (words[1] != STREAMS_LINE && words[1] != STREAMS_FILE))
		return false;
	thing->is.kind = (enum streams_kind)words[1];
	thing->is.size = number_read(words + 4, 8);
	memcpy(thing->is.id, words + 12, STREAMS_ID_SIZE);
	memcpy(thing->is.name, words + HEADER, name);
	if (strlen(thing->is.name) != name)
		return false;
	thing->state = OFFERED;
	thing->heard_size = 0;
	const struct streams_thing is = thing->is;
	streams->output.offered(streams->output.context, thing->id, &is);
	return true;
}

bool thing_placed(struct thing *thing)
{
	memcpy(thing->message_id, thing->heard + OFFSET, thing->heard_size - OFFSET);
	thing->heard[0] &= (uint8_t)~HAS_ID;
	thing->at = number_read(thing->heard, OFFSET);
	thing->heard_size = 0;
	thing->placed = true;
	if (thing->at == 0)
		thing_hash_anew(thing);
	return thing->at == 0 || thing->at == thing->have;
}

static void give(struct streams *streams, int64_t id)
{
	struct thing *thing = thing_find(streams, id);
	uint8_t *bytes = thing->gathered;
	size_t size = thing->gathered_size;
	thing_hash_gathered(thing);
	// The user may end it.
	thing->gathered = NULL;
	streams->output.data(streams->output.context, id, thing->at - size, bytes, size);
	if (thing->state == TAKING) {
		thing->gathered = bytes;
	} else {
		sodium_memzero(bytes, GATHERED);
		free(bytes);
	}
}

// The user gets contents when there are enough of them, or all.
size_t thing_take(struct streams *streams, struct thing *thing, const uint8_t *data, size_t size)
{
	if (thing->gathered == NULL)
		thing->gathered = malloc(GATHERED);
	if (thing->gathered == NULL)
		return 0;
	uint64_t left = thing->is.size - thing->at;
	size_t part = GATHERED - thing->gathered_size;
	part = part < size ? part : size;
	part = part < left ? part : (size_t)left;
	memcpy(thing->gathered + thing->gathered_size, data, part);
	thing->gathered_size += part;
	thing->at += part;
	if (thing->gathered_size == GATHERED || thing->at == thing->is.size)
		give(streams, thing->id);
	return part;
}
