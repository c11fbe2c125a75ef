// SPDX-License-Identifier: BSD-3-Clause
#include "perf/generator/replay.h"

#include "perf/generator/clock.h"
#include "perf/generator/fail.h"
#include "perf/generator/trial.h"

#include <sodium.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

enum {
	BURST = 32,
	WINDOW = 896,   // frames in flight; a ring of 1,024 holds them all
	LATE_MAX = 256, // frames sent at once to catch up
	AHEAD = 16,     // heads that are prefetched
	SAMPLE = 61,    // one of so many frames tells its delay; no multiple of a burst
	HUGEPAGE = 2 << 20,
	LINK_US = 500000,
	NAP_US = 50,
	QUIET_MS = 50, // a trial's last frames are lost after this silence
	VERIFY_QUIET_MS = 5000,
};

#define SECOND 1e9

// ---- ports ----

static void open_port(
	const struct replay *replay, struct replay_port *port, const char *socket, const char *mac)
{
	const size_t size =
		roundup((size_t)(replay->room + AHEAD) * replay->head, (size_t)HUGEPAGE);
	port->path = memif_client_path(mac);
	port->heads = aligned_alloc(HUGEPAGE, size);
	if (port->heads == NULL)
		fail("no memory", NULL);
	madvise(port->heads, size, MADV_HUGEPAGE);
	port->frames = take(replay->room, sizeof(*port->frames));
	port->sent_at = take(howmany(replay->room, BURST), sizeof(*port->sent_at));
	port->stains = take(replay->slots, sizeof(*port->stains));
	memif_client_open(&port->client, socket, replay->slots);
}

void replay_open(struct replay *replay, char *const words[static 2 * REPLAY_PORTS])
{
	replay->places = take((size_t)replay->room * REPLAY_PORTS, sizeof(*replay->places));
	for (unsigned i = 0; i < REPLAY_PORTS; i++)
		open_port(replay, &replay->ports[i], words[2 * i], words[2 * i + 1]);
	usleep(LINK_US); // a device drops frames until it has seen that both links are up
}

// Returns the buffer of the next frame, with zeros behind its head. Notes the frame's own stain.
static uint8_t *next_buffer(struct replay_port *port, struct replay_stain stain)
{
	const unsigned slot = memif_client_slot(&port->client, 0);
	uint8_t *buffer = memif_client_buffer(&port->client, slot);
	if (port->stains[slot].length)
		memset(buffer + port->stains[slot].offset, 0, port->stains[slot].length);
	port->stains[slot] = stain;
	return buffer;
}

void replay_send(struct replay *replay, unsigned number, const uint8_t *frame, size_t length)
{
	struct replay_port *port = &replay->ports[number];
	if (memif_client_room(&port->client) == 0)
		return;
	memcpy(next_buffer(port, (struct replay_stain){.length = (uint16_t)length}), frame, length);
	memif_client_write(&port->client, (unsigned)length);
	memif_client_publish(&port->client);
}

unsigned replay_receive(struct replay *replay, replay_take *take_frame)
{
	unsigned total = 0, length;
	for (unsigned i = 0; i < REPLAY_PORTS; i++) {
		struct memif_client *client = &replay->ports[i].client;
		const unsigned count = memif_client_arrived(client);
		for (unsigned n = 0; n < count; n++) {
			const uint8_t *frame = memif_client_read(client, &length);
			if (take_frame)
				take_frame(replay->context, frame, length);
		}
		if (count)
			memif_client_release(client);
		total += count;
	}
	return total;
}

// ---- the recording ----

void replay_erase(struct replay *replay)
{
	replay->recorded = 0;
	for (unsigned i = 0; i < REPLAY_PORTS; i++)
		replay->ports[i].count = replay->ports[i].next = 0;
}

void replay_record(struct replay *replay, unsigned number, const uint8_t *frame, size_t length)
{
	struct replay_port *port = &replay->ports[number];
	const size_t head = MIN(length, replay->head), tail = MIN(length - head, REPLAY_TAIL);
	if (port->count == replay->room || length < REPLAY_TAIL)
		fail("a frame does not fit into the recording", NULL);
	struct replay_frame *its = &port->frames[port->count];
	uint8_t *to = port->heads + (size_t)port->count * replay->head;
	memset(to, 0, replay->head);
	memcpy(to, frame, head);
	memcpy(its->tail, frame + length - REPLAY_TAIL, REPLAY_TAIL);
	its->length = (uint16_t)length;
	its->has_tail = !sodium_is_zero(frame + length - tail, tail);
	replay->places[replay->recorded++] = port->count++ * REPLAY_PORTS + number;
}

static unsigned next_burst(const struct replay_port *port)
{
	return MIN(BURST, port->count - port->next);
}

// Sends the next burst of a port's recording, for which its ring must have room.
static void play(const struct replay *replay, struct replay_port *port, uint64_t now)
{
	struct memif_client *client = &port->client;
	const unsigned count = next_burst(port), head = replay->head;
	// The device has read these lines, so this core must get them back.
	for (unsigned i = 0; i < count; i++)
		for (unsigned line = 0; line < head; line += REPLAY_LINE)
			__builtin_prefetch(
				memif_client_buffer(client, memif_client_slot(client, i)) + line,
				1);
	for (unsigned i = port->next; i < port->next + count; i++) {
		const struct replay_frame *frame = &port->frames[i];
		const uint8_t *from = port->heads + (size_t)i * head;
		const struct replay_stain stain = {
			frame->length - REPLAY_TAIL, frame->has_tail ? REPLAY_TAIL : 0};
		uint8_t *to = next_buffer(port, stain);
		for (unsigned line = 0; line < head; line += REPLAY_LINE) {
			__builtin_prefetch(from + AHEAD * head + line, 0, 0);
			memcpy(to + line, from + line, REPLAY_LINE);
		}
		if (frame->has_tail)
			memcpy(to + stain.offset, frame->tail, REPLAY_TAIL);
		memif_client_write(client, frame->length);
	}
	memif_client_publish(client);
	port->sent_at[port->next / BURST] = now;
	port->next = port->next + count < port->count ? port->next + count : 0;
}

void replay_verify(struct replay *replay, replay_take *check, const uint64_t *right)
{
	const uint64_t before = *right;
	uint64_t sent = 0, heard = clock_ns();
	unsigned left[REPLAY_PORTS];
	for (unsigned i = 0; i < REPLAY_PORTS; i++) {
		replay->ports[i].next = 0;
		left[i] = replay->ports[i].count;
	}
	for (unsigned turn = 0; *right - before < replay->recorded; turn++) {
		const unsigned i = turn % REPLAY_PORTS;
		const uint64_t so_far = *right;
		struct replay_port *port = &replay->ports[i];
		if (left[i] && sent + BURST <= so_far - before + WINDOW / 2) {
			sent += next_burst(port);
			left[i] -= next_burst(port);
			play(replay, port, heard);
		} else if (replay_receive(replay, check) == 0 && i == 0) {
			usleep(NAP_US); // the device's other threads share this core
		}
		if (*right != so_far) {
			heard = clock_ns();
		} else if (clock_ns() - heard > VERIFY_QUIET_MS * CLOCK_MS) {
			char counts[64];
			snprintf(counts, sizeof(counts), "%lu of %lu", sent - (*right - before),
				sent);
			fail("packets came back wrong or not at all", counts);
		}
	}
}

void replay_print_verified(const struct replay *replay)
{
	printf("{\"trial\":\"verify\",%s\"verified\":%u}\n", replay->extra, replay->recorded);
	fflush(stdout);
}

// ---- trials ----

struct run {
	struct replay *replay;
	struct trial *trial;
	double rate;      // frames/s; 0: WINDOW frames are in flight
	uint64_t begin;   // ns
	uint64_t heard;   // ns; when the last frame came back
	uint64_t skipped; // frames for which the generator was too late, or that left the window
	unsigned turn, until_sample;
};

static void take_delay(struct run *run, const uint8_t *frame, size_t length, uint64_t now)
{
	const struct replay *replay = run->replay;
	const long number = replay->number_of(frame, length);
	if (number < 0 || number >= replay->recorded)
		return;
	const uint32_t place = replay->places[number];
	const uint64_t *sent_at = replay->ports[place % REPLAY_PORTS].sent_at;
	histogram_add(&run->trial->latency, now - sent_at[place / REPLAY_PORTS / BURST]);
}

// Counts the frames that have arrived, and returns their number.
static unsigned count_arrivals(struct run *run, uint64_t now)
{
	const bool sampling = run->rate > 0 && run->replay->number_of;
	unsigned total = 0, length;
	for (unsigned i = 0; i < REPLAY_PORTS; i++) {
		struct memif_client *client = &run->replay->ports[i].client;
		const unsigned count = memif_client_arrived(client);
		for (unsigned n = 0; n < count; n++) {
			const uint8_t *frame = memif_client_read(client, &length);
			if (sampling && run->until_sample-- == 0) {
				run->until_sample = SAMPLE - 1;
				take_delay(run, frame, length, clock_ns());
			}
		}
		if (count)
			memif_client_release(client);
		total += count;
	}
	if (total) {
		run->trial->silence = MAX(run->trial->silence, now - run->heard);
		run->trial->received += total;
		run->heard = now;
	}
	return total;
}

static bool is_burst_due(struct run *run, uint64_t now)
{
	const struct trial *trial = run->trial;
	if (run->rate <= 0) {
		if (now - run->heard > QUIET_MS * CLOCK_MS && trial->sent > trial->received) {
			run->skipped = trial->sent - trial->received;
			run->heard = now;
		}
		return trial->sent + BURST <= trial->received + run->skipped + WINDOW;
	}
	const uint64_t due = (uint64_t)((double)(now - run->begin) / SECOND * run->rate);
	if (due > trial->sent + run->skipped + LATE_MAX)
		run->skipped = due - trial->sent - LATE_MAX;
	return due >= trial->sent + run->skipped + BURST;
}

static void offer_burst(struct run *run, uint64_t now)
{
	struct replay_port *port = &run->replay->ports[run->turn++ % REPLAY_PORTS];
	const unsigned count = next_burst(port);
	run->trial->sent += count;
	if (memif_client_room(&port->client) >= count)
		play(run->replay, port, now);
	else
		run->trial->refused += count;
}

static void run_trial(struct replay *replay, double rate, double seconds, struct trial *trial)
{
	*trial = (struct trial){.asked = rate};
	replay_receive(replay, NULL);
	struct run run = {.replay = replay, .trial = trial, .rate = rate, .begin = clock_ns()};
	uint64_t now = run.heard = run.begin, busy = 0;
	while (now < run.begin + (uint64_t)(seconds * SECOND)) {
		const bool sends = is_burst_due(&run, now);
		if (sends)
			offer_burst(&run, now);
		const bool receives = count_arrivals(&run, now) > 0;
		const uint64_t before = now;
		now = clock_ns();
		busy += sends || receives ? now - before : 0;
	}
	const double elapsed = (double)(now - run.begin);
	trial->offered = (double)trial->sent * SECOND / elapsed;
	trial->rate_back = (double)trial->received * SECOND / elapsed;
	trial->busy = (double)busy / elapsed;
	const uint64_t accepted = trial->sent - trial->refused;
	run.heard = now;
	while (trial->received < accepted) {
		now = clock_ns();
		if (count_arrivals(&run, now) == 0 && now - run.heard > QUIET_MS * CLOCK_MS)
			break;
	}
	// The kernel behind a relay's TAP sends a frame now and then.
	trial->other = trial->received - MIN(trial->received, accepted);
	trial->received -= trial->other;
}

bool replay_step(struct replay *replay, const char *step)
{
	static struct trial trial;
	double rate = 0, seconds;
	if (sscanf(step, "capacity=%lf", &seconds) == 1)
		run_trial(replay, 0, seconds / 2, &trial); // another device has had the caches
	else if (sscanf(step, "rate=%lf,seconds=%lf", &rate, &seconds) != 2)
		return false;
	run_trial(replay, rate, seconds, &trial);
	trial_print(rate > 0 ? "rate" : "capacity", replay->extra, &trial, SECOND);
	return true;
}
