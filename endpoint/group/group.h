// SPDX-License-Identifier: BSD-3-Clause
// One member of a room: handshakes, sender keys, sealed frames, and the choice of layers and
// speakers. No I/O; one thread at a time. Times are monotonic ms. Callbacks must not call back.
#pragma once

#include "endpoint/account/room_record.h"
#include "endpoint/quality/judge.h"
#include "endpoint/quality/levels.h"
#include "lib/wire/room.h"

enum {
	GROUP_KEY_SIZE = 32,
	GROUP_SMALL = 8,     // up to so many members send all the time
	GROUP_SPEAKERS = 4,  // in larger rooms so many do
	GROUP_SPEAKING = 50, // the least loudness of speech: dB above one bit of 16
	GROUP_MUTED = 1,     // in place of a loudness; an open microphone has more
	GROUP_VOICE_MAX = 4 + LEVELS_BYTES_MAX,
};

enum group_standing { GROUP_UNDECIDED, GROUP_IN, GROUP_OUT };

enum group_event {
	GROUP_ASKS,     // a stranger waits for group_decide, or for the owner
	GROUP_ADMITTED, // it gets our key
	GROUP_REFUSED,  // it gets no key, or no further one
	GROUP_AUDIBLE,  // it is admitted, and we have its key
	GROUP_LEFT,
	GROUP_REFUSES_US,
	GROUP_DIFFERS,  // its listeners have not been ours for a while
	GROUP_OUTDATED, // as GROUP_REFUSED, because its program is too old
};

struct group_output {
	void *context;
	void (*send)(void *context, const uint8_t *data, size_t size);
	void (*measure)(void *context, uint32_t want, unsigned layer);
	// Returns what the contacts say of a proven identity.
	enum group_standing (*trust)(void *context, const uint8_t *identity);
	void (*event)(
		void *context, enum group_event event, unsigned seat, const uint8_t *identity);
	void (*voice)(void *context, unsigned seat, const uint8_t *payload, size_t size);
	// Signs the owner's decision into the record. by_user false: it follows from `trust`.
	// Returns false if it has not. Only the owner needs this callback.
	bool (*sign)(void *context, const uint8_t *identity, bool in, bool by_user);
};

struct group_config {
	const uint8_t *identity_seed; // copied
	struct room_record *record;   // borrowed; both the group and its user may add entries
};

struct group_status {
	unsigned layer, sent_layer;                // taken; the highest that the uplink may carry
	uint32_t present, audible, want, speaking; // a bit for each seat
	uint32_t muted;                            // the same, of the members whose frames arrive
	uint32_t lost;                             // the same, of those whose frames have stopped
};

struct group;

static inline struct level group_level(unsigned layer)
{
	return levels_get(2 * layer);
}

// Returns NULL without memory.
struct group *group_create(const struct group_config *config, const struct group_output *output);
// Wipes all keys. Takes NULL.
void group_free(struct group *group);

// Begins in a seat. Decisions about identities outlast a seat. hidden: stays within the rate of a
// circuit.
void group_seat(struct group *group, unsigned seat, bool hidden, uint64_t now);
void group_unseat(struct group *group);
// Forgets the delays of the last path.
void group_path_changed(struct group *group);
void group_measured(struct group *group, const struct judge_reading *reading, uint32_t present,
	unsigned layers);
// Takes a payload from the relay, which may be any bytes.
void group_receive(struct group *group, const uint8_t *data, size_t size, uint64_t now);

// Sends what is due. Call it for each 20 ms of sound, before any work that depends on the sound.
void group_tick(struct group *group, uint64_t now);
// Takes the loudness of those 20 ms, and sends nothing. Returns a bit for each layer to encode.
unsigned group_speak(struct group *group, unsigned loudness);
// Sends a payload of voice.h in one of those layers.
void group_voice(struct group *group, unsigned layer, const uint8_t *payload, size_t size);

// Admits an identity, or removes it. The other members follow if we own the room.
void group_decide(struct group *group, const uint8_t *identity, bool in, uint64_t now);
// Asks group_output.trust about each member again.
void group_trust_changed(struct group *group, uint64_t now);
struct group_status group_status(const struct group *group);
