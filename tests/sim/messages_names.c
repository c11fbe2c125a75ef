// SPDX-License-Identifier: BSD-3-Clause
// Each relay has one name, for which four people compete. The real client and names_judge
// decide. A ledger written from docs/users/names.md says what they should decide.
#include "tests/sim/messages_sim.h"

#include "tests/unit/fixtures/name_relay.h"

enum { LIFE_S = 180 * DAY, HOLD_S = 7 * DAY, RENEW_S = 30 * DAY, HOUR_S = 3600 };

// People count from 1. The one after the rivals is only ever an heir.
struct title {
	struct names_record record;
	unsigned owner, heir;
	uint32_t ends;
	bool is_released;
};

static struct name {
	struct name_relay relay;
	struct title title, backup;
	struct person people[RIVALS + 2];
	bool renews[RIVALS + 1];
	unsigned last_day[RIVALS + 1]; // with a job other than a lookup
} names[RELAYS];

// The job that runs.
static struct job {
	struct name *name;
	unsigned who;
	enum name_action action;
	bool has_changed, has_crashed, is_forged, has_rival, has_ended;
	bool has_put; // the client has its outcome, and only fetches the proof
} job;

static void run_job(struct name *name, unsigned who, enum name_action action);

static unsigned anybody(void)
{
	return (unsigned)dice_between(&sim.dice, 1, RIVALS);
}

static bool is_allowed(const struct title *title)
{
	if (job.action == NAME_FIND)
		return false;
	if (title->owner == job.who)
		return !title->is_released || job.action == NAME_CLAIM ||
		       job.action == NAME_RELEASE;
	return (job.action == NAME_CLAIM || job.action == NAME_RENEW) &&
	       (title->owner == 0 || title->heir == job.who);
}

static void note_change(struct name *name)
{
	struct title *title = &name->title;
	const uint32_t hour = name->relay.now / HOUR_S * HOUR_S;

	require(is_allowed(title), "names: person %u changes the name of person %u", job.who,
		title->owner);
	require(!job.has_changed, "names: one job changes a name twice");
	if (job.action != NAME_RENEW || title->owner != job.who)
		title->heir = job.action == NAME_GIVE ? job.who + 1 : 0;
	title->record = name->relay.record;
	title->owner = job.who;
	title->is_released = job.action == NAME_RELEASE;
	title->ends = hour + (title->is_released ? 0 : LIFE_S);
	job.has_changed = true;
	sim.name_changes++;
}

static void meddle(const struct mail_request *request, struct name_reply *reply)
{
	struct name *name = job.name;
	const bool is_lost = one_in(15);

	if (is_lost && one_in(2)) // on its way to the relay
		name->relay.record = name->title.record;
	if (memcmp(&name->relay.record, &name->title.record, sizeof(name->relay.record)) != 0)
		note_change(name);
	if (is_lost) {
		job.has_crashed = one_in(3);
		*reply = (struct name_reply){.status = job.has_crashed ? 500 : 0};
	} else if (one_in(30)) {
		job.is_forged = true;
		reply->bytes[one_in(2) ? reply->size - 1 : dice_below(&sim.dice, reply->size)] ^= 1;
	} else if (request->size == sizeof(struct names_find) &&
		   name->people[job.who % RIVALS + 1].run.br == NULL && one_in(8)) {
		const struct job interrupted = job;
		run_job(name, job.who % RIVALS + 1, NAME_CLAIM);
		job = interrupted;
		sim.current = &name->people[job.who];
		job.has_rival = true;
	}
}

static void check_outcome(const struct name *name, const struct name_job *done)
{
	const struct title *title = &name->title;
	const bool is_live = !title->is_released && name->relay.now < title->ends,
		   succeeds = done->outcome == NAME_DONE;

	require(job.is_forged == (done->outcome == NAME_FORGED),
		"names: an altered answer is taken, or a true one refused");
	// After a rival's claim, the answer that the client has seen is out of date.
	if (job.is_forged || job.has_crashed || (job.has_rival && done->puts == 0))
		return;
	if (job.action == NAME_FIND) {
		const struct endpoint_contact card = name->people[title->owner].card;
		require(succeeds == is_live &&
				(!is_live || memcmp(done->found.identity_key, card.identity_key,
						     MAIL_KEY_SIZE) == 0),
			"names: a lookup does not lead to person %u", title->owner);
		return;
	}
	// The answer to an offer was lost, and the heir has taken the name before the next request.
	// A renewal repeats an offer.
	if ((job.action == NAME_GIVE || job.action == NAME_RENEW) && job.has_changed &&
		job.has_rival && title->owner == job.who + 1)
		return;
	require(succeeds == is_allowed(title) && (!succeeds || title->owner == job.who),
		"names: person %u is told %d about the name of person %u", job.who, done->outcome,
		title->owner);
	require(!succeeds || job.action == NAME_RELEASE ||
			title->ends > name->relay.now + LIFE_S - RENEW_S,
		"names: a name is not renewed");
}

struct mailbox_answer names_ask(const struct mail_request *request)
{
	static struct name_reply kept; // meddle may run another job
	struct name_reply reply = name_relay_serve(&job.name->relay, request);

	if (!job.has_put)
		meddle(request, &reply);
	job.has_put |= request->size == sizeof(struct names_put) && reply.status == 200 &&
		       memcmp(&((const struct names_put *)request->body)->record,
			       &job.name->relay.record, sizeof(struct names_record)) == 0;
	kept = reply;
	return (struct mailbox_answer){kept.status, kept.bytes, kept.size};
}

void names_note_dialog(const struct name_job *done)
{
	follow("person %u does %d with name %td: outcome %d", job.who, job.action, job.name - names,
		done->outcome);
	check_outcome(job.name, done);
	job.has_ended = true;
	if (job.action == NAME_RELEASE ||
		(job.action != NAME_FIND && !job.is_forged && !job.has_crashed))
		job.name->renews[job.who] =
			done->outcome == NAME_DONE && job.action != NAME_RELEASE;
}

static void run_job(struct name *name, unsigned who, enum name_action action)
{
	static const char *const words[] = {[NAME_FIND] = "find",
		[NAME_CLAIM] = "claim",
		[NAME_GIVE] = "give",
		[NAME_RELEASE] = "release"};
	struct person *p = &name->people[who];
	const char *heir = action == NAME_GIVE ? p[1].card_text : NULL;

	job = (struct job){.name = name, .who = who, .action = action};
	disk_copy(&p->backup, &p->disk);
	struct program *run = program_begin(p);
	program_expect(run, br_set(run->br, "timeout", "120"));
	program_wait(run, action == NAME_RENEW
				  ? br_sync(run->br, &run->id)
				  : br_name(run->br, words[action], "@alice", heir, &run->id));
	program_end(p);
	require(job.has_ended || (action == NAME_RENEW && sim.day <= name->last_day[who] + 1),
		"names: person %u does not ask the relay", who);
	if (action == NAME_FIND)
		disk_copy(&p->disk, &p->backup); // else the name stays bound to its first owner
	else
		name->last_day[who] = sim.day;
}

static void make_name(unsigned site)
{
	name_relay_make(&names[site].relay, (uint8_t)(1 + site));
	for (unsigned i = 0; i <= RIVALS; i++)
		person_make(&names[site].people[1 + i], FIRST_RIVAL + i * RELAYS + site, false);
}

static void act(struct name *name)
{
	const unsigned interested = name->title.heir != 0 ? name->title.heir : name->title.owner;
	const bool is_anybody = interested == 0 || interested > RIVALS || one_in(2);

	for (unsigned who = 1; who <= RIVALS; who++)
		if (name->renews[who] && one_in(8))
			run_job(name, who, NAME_RENEW);
	if (one_in(4)) {
		const unsigned who = is_anybody ? anybody() : interested;
		run_job(name, who, (enum name_action)dice_below(&sim.dice, NAME_RENEW));
	}
}

void names_disturb(unsigned relay, bool backs_up, bool loses, bool restores)
{
	struct name *name = &names[relay];

	if (backs_up)
		name->backup = name->title;
	if (loses)
		name->title = (struct title){0};
	if (restores)
		name->title = name->backup;
}

void names_play_day(void)
{
	for (unsigned i = 0; i < RELAYS && !sim.letters_only; i++) {
		struct name *name = &names[i];
		if (sim.day == 0)
			make_name(i);
		name->relay.now = relay_clock(&sim.relays[i]);
		if (name->relay.now >= name->title.ends + HOLD_S)
			name->title = (struct title){0};
		name->relay.record = name->title.record;
		act(name);
	}
}
