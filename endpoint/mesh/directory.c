// SPDX-License-Identifier: BSD-3-Clause
// See directory.h. The teller asks for HIDDEN_POINTS points and is done. Here the last of them
// moves on through the region, page by page. Then come points that draw networks, until they bring
// nothing new.
#include "endpoint/mesh/directory.h"

#include <sodium.h>

#include <string.h>

enum {
	PAGE = HIDDEN_POINTS - 1, // the point that moves
	REGION_LEAST = 32,        // relays
	PAGES_MAX = 64,
	DRAWN_LEAST = 4, // two ways' relays between
	DRAWS_MAX = 8,
	DRAWS_NEEDED_MAX = 16, // while too few are drawn, although enough relays are known
	ANSWER_ROOM = 32,      // more records than one answer holds
};

void hidden_directory_begin(struct hidden_directory *directory, const uint8_t *wanted,
	void (*random)(void *context, void *out, size_t size), void *context, uint64_t now_ms)
{
	*directory = (struct hidden_directory){.wants = wanted != NULL};
	if (wanted)
		memcpy(directory->wanted, wanted, sizeof(directory->wanted));
	hidden_records_begin(&directory->records, random, context);
	hidden_teller_begin(&directory->teller, 0, now_ms);
	if (!wanted) {
		hidden_records_spread(&directory->records);
		directory->teller.bit |= HIDDEN_DRAWN;
		directory->draws = 1;
	}
}

static uint64_t first_bytes(const uint8_t *id)
{
	uint64_t value;
	memcpy(&value, id, sizeof(value));
	return __builtin_bswap64(value);
}

static void write_point(uint8_t point[static NATIVE_RELAY_ID_SIZE], uint64_t first)
{
	memset(point, 0, NATIVE_RELAY_ID_SIZE);
	first = __builtin_bswap64(first);
	memcpy(point, &first, sizeof(first));
	// Zeros would mean the relay itself.
	point[NATIVE_RELAY_ID_SIZE - 1] = first == 0;
}

// The id of the last record of an answer. False: it has none.
static bool last_id(const struct onion_recorded *recorded, uint64_t *out)
{
	struct record record;
	uint8_t key[RECORD_KEY_SIZE];
	size_t offset = 0;
	bool any = false;
	while (onion_record_next(recorded->records, recorded->records_size, &offset, &record) > 0)
		if (record_key(&record, key)) {
			*out = first_bytes(key);
			any = true;
		}
	return any;
}

// How many bits of the wanted id all relays of the region share. Ids are as good as random, so the
// density at a few points tells how many relays there are.
static unsigned region_bits(const struct hidden_directory *directory)
{
	const double share = (double)directory->span / 18446744073709551616.0;
	double relays = share > 0 ? directory->found / share : 0;
	unsigned bits = 0;
	for (; relays >= 2 * REGION_LEAST && bits < 32; bits++)
		relays /= 2;
	return bits;
}

static void turn_page(struct hidden_directory *directory, uint64_t first)
{
	write_point(directory->records.points[PAGE], first);
	directory->teller.next = PAGE;
	directory->teller.done = false;
	directory->pages++;
}

static void begin_region(struct hidden_directory *directory)
{
	const unsigned bits = region_bits(directory);
	const uint64_t rest = bits ? UINT64_MAX >> bits : UINT64_MAX;
	const uint64_t first = first_bytes(directory->wanted) & ~rest;
	directory->has_region = true;
	directory->last = first | rest;
	turn_page(directory, first);
}

// Counts the relays that have all these bits in `told`, without both ends of a way.
static unsigned count_middle(const struct hidden_directory *directory, uint8_t told)
{
	unsigned count = 0;
	for (unsigned i = 0; i < directory->records.count; i++) {
		const struct hidden_relay *relay = &directory->records.known[i];
		count += (relay->told & told) == told &&
			 memcmp(relay->key, directory->teller.itself.key, NATIVE_KEY_SIZE) != 0 &&
			 (!directory->wants || directory->any_end ||
				 memcmp(relay->key, directory->wanted, NATIVE_RELAY_ID_SIZE) != 0);
	}
	return count;
}

static void draw_networks(struct hidden_directory *directory)
{
	const unsigned before = directory->drawn;
	// Two between; and if no relay is wanted, the far end may be among those that were drawn.
	const unsigned least = directory->wants && !directory->any_end ? 2 : 3;
	directory->drawn = count_middle(directory, HIDDEN_DRAWN);
	// A point brings one relay of each network, so chance can miss relays that share one.
	const bool has_missed = directory->drawn < least && count_middle(directory, 0) >= least;
	if (directory->drawn >= DRAWN_LEAST ||
		directory->draws >= (has_missed ? DRAWS_NEEDED_MAX : DRAWS_MAX) ||
		(directory->draws > 1 && directory->drawn >= least && directory->drawn == before))
		return;
	directory->draws++;
	directory->draw_next = true;
	directory->teller.bit |= HIDDEN_DRAWN;
	directory->teller.next = 1;
	directory->teller.done = false;
}

// point: that was asked for.
static void look(struct hidden_directory *directory, uint64_t point,
	const struct onion_recorded *recorded, uint64_t now_ms)
{
	uint64_t last = 0;
	const bool any = last_id(recorded, &last);
	directory->clock_ms = (int64_t)(recorded->time_ms - now_ms);
	if (directory->draws == 0 && !directory->has_region && any) {
		const uint64_t more = last - point;
		directory->span =
			directory->span + more < more ? UINT64_MAX : directory->span + more;
		directory->found += recorded->count;
	}
	if (!directory->teller.done)
		return;
	if (directory->draws > 0)
		draw_networks(directory);
	else if (!directory->has_region)
		begin_region(directory);
	else if (any && last >= point && last < directory->last && directory->pages < PAGES_MAX)
		turn_page(directory, last + 1);
	else
		draw_networks(directory);
}

static void note_end(struct hidden_directory *directory)
{
	const struct hidden_teller *teller = &directory->teller;
	directory->done = teller->done;
	directory->failed = teller->done && teller->next == 0;
}

size_t hidden_directory_ask(struct hidden_directory *directory,
	void (*random)(void *context, void *out, size_t size), void *context, uint64_t now_ms,
	uint8_t *out, size_t room)
{
	if (directory->draw_next)
		hidden_records_draw_again(&directory->records, random, context);
	directory->draw_next = false;
	const size_t size = hidden_teller_ask(
		&directory->teller, &directory->records, random, context, now_ms, out, room);
	note_end(directory);
	return size;
}

// Keeps room for the next answer. The size of a region is an estimate, and relays choose their ids,
// so a region may exceed the table. Only the wanted relay and the drawn ones are needed.
static void make_room(struct hidden_directory *directory)
{
	struct hidden_records *records = &directory->records;
	unsigned kept = 0;
	if (records->count + ANSWER_ROOM <= HIDDEN_KNOWN_MAX)
		return;
	for (unsigned i = 0; i < records->count; i++)
		if ((records->known[i].told & HIDDEN_DRAWN) != 0 ||
			memcmp(records->known[i].key, directory->wanted, NATIVE_RELAY_ID_SIZE) == 0)
			records->known[kept++] = records->known[i];
	records->count = kept;
}

bool hidden_directory_take(
	struct hidden_directory *directory, const uint8_t *data, size_t size, uint64_t now_ms)
{
	struct hidden_teller *teller = &directory->teller;
	struct onion_recorded recorded;
	const unsigned asked = teller->next;
	make_room(directory);
	if (!hidden_teller_take(teller, &directory->records, data, size, now_ms))
		return false;
	if (teller->next > asked && onion_recorded_parse(data, size, &recorded) == 0) {
		if (asked > 0)
			look(directory, first_bytes(directory->records.points[asked]), &recorded,
				now_ms);
		else
			directory->clock_ms = (int64_t)(recorded.time_ms - now_ms);
	}
	note_end(directory);
	return true;
}
