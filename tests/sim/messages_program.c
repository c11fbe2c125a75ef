// SPDX-License-Identifier: BSD-3-Clause
// One run of a person's application: a client of endpoint/client.h, its disk and its events. It can
// crash before or after any write, and its disk can fill up. After a crash, the client reaches
// neither the disk, the network nor the user.
#include "tests/sim/messages_sim.h"

#include <limits.h>
#include <unistd.h>

enum { STEP_MS = 1000, OPERATION_MS_MAX = 30 * 60000 };

static int read_record(void *context, const char *name, void **data, size_t *size)
{
	return memory_read(&((struct person *)context)->disk.memory, name, data, size);
}

static int write_record(void *context, const char *name, const void *data, size_t size)
{
	struct person *p = context;
	struct program *run = &p->run;
	const bool fails = run->writes_left == 0;

	run->stopped = fails || (--run->writes_left == 0 && run->fault == CRASH_AFTER_WRITE);
	run->has_crashed = run->stopped && run->fault != DISK_FILLS;
	if (fails) {
		memcpy(run->holds, p->disk.holds, sim.message_count);
		return -ENOSPC;
	}
	if (strcmp(name, "letters") == 0)
		memcpy(p->disk.holds, run->holds, sim.message_count);
	if (strcmp(name, "seen") == 0)
		p->disk.has_seen[run->last_taken] = true;
	return memory_write(&p->disk.memory, name, data, size);
}

// A lock may need a new record, so it fails on each second full disk.
static int lock_record(void *context, const char *name)
{
	const struct person *p = context;

	(void)name;
	return p->run.stopped && p->number % 2 == 0 ? -ENOSPC : 0;
}

static void unlock_record(void *context, int lock)
{
	(void)context, (void)lock;
}

// ---- events ----

bool program_can_take(struct person *p)
{
	if (!one_in(200)) // else its pipe is closed
		return true;
	p->disturbed = sim.day;
	p->run.has_declined = true;
	return false;
}

static void take(struct person *p, const struct br_event *event, const char *body)
{
	const unsigned number = ledger_arrived(p, event, body);

	require(p->run.holds[number] != HOLDS_TAKEN && !p->disk.has_seen[number],
		"delivery: message %u arrives twice", number);
	p->run.last_taken = number;
	if (br_event_type(event) == BR_FILE || br_event_number(event, "written") != 0) // a letter
		p->run.holds[number] = HOLDS_TAKEN;
}

static void take_file(struct person *p, const struct br_event *event)
{
	char body[BODY_MAX] = "";

	require(pread((int)strtol(br_event_text(event, "path"), NULL, 10), body, BODY_MAX - 1, 0) >
			0,
		"delivery: a file is empty");
	take(p, event, body);
}

static void note_outcome(struct program *run, const struct br_event *event)
{
	static const enum outcome outcomes[] = {[BR_DELIVERED] = DELIVERED,
		[BR_STORED] = STORED,
		[BR_FAILED] = REFUSED,
		[BR_QUEUED] = QUEUED};
	struct message *m = run->message;

	require(m->id[0] == 0, "delivery: a message has two outcomes");
	snprintf(m->id, sizeof(m->id), "%s", br_event_text(event, "id"));
	if (!run->has_crashed)
		m->outcome = br_event_number(event, "may_have_arrived")
				     ? UNSURE
				     : outcomes[br_event_type(event)];
}

static bool on_event(void *context, const struct br_event *event)
{
	struct person *p = context;
	const enum br_event_type type = br_event_type(event);

	if (type >= BR_DELIVERED && type <= BR_QUEUED)
		note_outcome(&p->run, event);
	if (p->run.has_crashed || (type == BR_TEXT && !program_can_take(p)))
		return false;
	if (type == BR_TEXT) {
		take(p, event, br_event_data(event));
	} else if (type == BR_FILE) {
		take_file(p, event);
	} else if (type == BR_RECEIPT) {
		ledger_receipt(event);
		p->run.has_receipt = true;
	} else if (type == BR_DEVICE && event_has(event, "result", "code")) {
		snprintf(p->run.device_code, DEVICE_CODE_SIZE, "%s",
			br_event_text(event, "device_code"));
	} else if (type == BR_NOTICE) {
		follow("person %u reads: %s", p->number, br_event_text(event, "description"));
		require(!event_has(event, "reason", "FETCH_DAMAGED"),
			"delivery: a file is damaged");
		const char *reason = br_event_text(event, "reason");
		require(reason == NULL || strstr(reason, "STORAGE") != reason || p->run.stopped,
			"%s", br_event_text(event, "description"));
		if (event_has(event, "reason", "LETTER_KEY_LOST"))
			ledger_key_lost(p);
	}
	return true;
}

// ---- beginning and end ----

struct br *program_open(struct person *p, br_event_fn *event, void *context)
{
	const struct br_storage storage = {.context = p,
		.read = read_record,
		.write = write_record,
		.lock = lock_record,
		.unlock = unlock_record};

	sim.current = p;
	p->run = (struct program){
		.br = p->run.br, .writes_left = UINT_MAX, .is_offline = sim.day < p->away_until};
	memcpy(p->run.holds, p->disk.holds, sim.message_count);
	require(p->run.br != NULL || br_open_storage(&p->run.br, &storage, event, context) == BR_OK,
		"no memory");
	return p->run.br;
}

struct program *program_begin(struct person *p)
{
	struct program *run = &p->run;

	program_open(p, on_event, p);
	if (sim.day < p->full_until) {
		run->writes_left = (unsigned)dice_below(&sim.dice, 4);
	} else if (!p->is_spared && one_in(6)) {
		run->writes_left = (unsigned)dice_wait(&sim.dice, 6);
		run->fault = one_in(2) ? CRASH_BEFORE_WRITE : CRASH_AFTER_WRITE;
	}
	return run;
}

void program_expect(const struct program *run, int result)
{
	require(result == BR_OK || run->stopped, "the client refuses: %s", br_error(run->br));
}

int program_wait(struct program *run, int begun)
{
	int result = begun == BR_OK ? BR_RUNNING : begun;

	program_expect(run, begun);
	for (unsigned ms = 0; result == BR_RUNNING && !run->has_crashed; ms += STEP_MS) {
		require(ms < OPERATION_MS_MAX, "bounds: an operation does not end");
		result = br_wait(run->br, run->id, STEP_MS);
	}
	return result;
}

bool program_end(struct person *p)
{
	sim.current = p;
	if (!p->stays_open || p->run.stopped) {
		br_close(p->run.br);
		p->run.br = NULL;
	}
	sim.crashes += p->run.has_crashed;
	if (p->run.has_receipt && !p->run.stopped)
		probe_confirmed_texts(p);
	return !p->run.stopped;
}
