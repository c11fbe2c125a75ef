// SPDX-License-Identifier: BSD-3-Clause
// Runs one job for a name, and reports its outcome. See naming.h.
#include "endpoint/client/naming.h"

#include "endpoint/account/name_label.h"
#include "endpoint/client/mailing_visit.h"
#include "endpoint/messages/route.h"

#include <string.h>

enum { TIMEOUT_S = 20 };

int naming_prepare(struct operation *op, struct naming *naming, const char *name)
{
	struct name_job *job = &naming->job;
	struct endpoint_contact_relay *relay = &job->address.relay;
	const char *wrong = name_address_parse(name, &job->address);

	if (wrong != NULL)
		return operation_fail(op, BR_INVALID, "%s", wrong);
	name_address_format(&job->address, naming->given);
	int code = operation_find_self(op);
	name_label(&job->address, &op->self, naming->label);
	if (code == BR_OK && job->action == NAME_FIND)
		code = names_recall(op, naming);
	if (code != BR_OK || naming->contact[0] != 0)
		return code;
	if (op->self.relay_count == 0 && (relay->address_count == 0 || job->action != NAME_FIND))
		return operation_fail(op, BR_INVALID,
			"no relay is known: set your relay once with relaycall id --relay "
			"ADDRESS[:PORT]");
	const unsigned own = relay->address_count == 0 ? 0 : route_own_relay(&op->self, relay);
	if (own != ROUTE_NO_RELAY && !relay->has_key)
		*relay = op->self.relays[own];
	if ((job->action == NAME_CLAIM || job->action == NAME_GIVE) &&
		!names_own_card(op, &job->own))
		return operation_fail(op, BR_INVALID,
			"your card is longer than the %d bytes that can be stored under a name: "
			"set fewer or shorter relay addresses with relaycall id",
			NAMES_CARD_MAX);
	return BR_OK;
}

// Applies the strictest setting of all contacts to another relay, because the name may be theirs.
bool naming_plan(struct mailing *g)
{
	const struct endpoint_contact to = {
		.relays = {g->name_job->address.relay}, .relay_count = 1};
	enum privacy privacy = operation_privacy(g->op, NULL);
	const struct contacts *book;
	bool is_own = false;

	for (size_t i = 0; i < g->plan.own_count; i++)
		is_own |= route_same_relay(&g->plan.own[i], &to.relays[0]);
	if (operation_contacts(g->op, &book) != BR_OK)
		return false;
	if (!is_own && book->strictest > privacy)
		privacy = book->strictest;
	contacts_release(book);
	return mail_plan_add_contact(&g->plan, &to, privacy);
}

void naming_report_exposure(struct mailing *g)
{
	const struct name_address *address = &g->name_job->address;

	if (g->plan.own_count > 0 || !address->relay.has_key)
		operation_warn(g->op,
			"the request for @%s goes straight to its relay, which sees your IP "
			"address, because %s",
			address->name,
			address->relay.has_key
				? g->unpassed
				: "the name's address lacks the relay's key. Without that key the "
				  "answer cannot be verified either: ask for the address with "
				  "#KEY, or compare safety numbers");
}

void naming_emit(
	struct operation *op, const struct name_job *job, const char *result, const char *contact)
{
	char address[NAME_ADDRESS_SIZE], card[ENDPOINT_CONTACT_TEXT_SIZE];
	json_t *fields = json_pack("{s:s,s:s,s:s+,s:s}", "event", "name", "result", result, "name",
		"@", job->address.name, "address", name_address_format(&job->address, address));

	if (job->outcome == NAME_DONE && job->action != NAME_RELEASE)
		json_object_update_new(fields,
			json_pack("{s:I,s:s}", "until",
				(json_int_t)names_expiry(&job->answer.record), "policy",
				job->answer.policy == NAMES_LAST_WRITER ? "last-writer"
									: "signed-transfer"));
	if (contact[0] != 0 && endpoint_contact_format(&job->found, card) == 0)
		json_object_update_new(
			fields, json_pack("{s:s,s:s}", "contact", contact, "card", card));
	operation_emit(op, (struct br_event){.type = BR_NAME, .fields = fields});
}

static int explain(
	struct operation *op, const struct name_job *job, const struct mailing_result *result)
{
	static const struct {
		int code;
		const char *text;
	} failures[] = {
		[NAME_MISSING] = {BR_PEER,
			"the relay has no such name: check its spelling and its relay"},
		[NAME_TAKEN] = {BR_PEER,
			"the name belongs to another identity: choose another name"},
		[NAME_HELD] = {BR_PEER,
			"the name is reserved for its last owner: try again in 7 days"},
		[NAME_BAD_CARD] = {BR_PEER, "the relay has no valid contact card for this name: "
					    "ask the contact for a card"},
		[NAME_OTHER_APP] = {BR_PEER, "the name belongs to a user of another application: "
					     "ask the contact for a card for this application"},
		[NAME_NOT_OFFERED] = {BR_UNREACHABLE,
			"the relay does not offer names such as @alice: use a contact card, or ask "
			"its operator"},
		[NAME_BUSY] = {BR_UNREACHABLE,
			"the relay has had too many requests for names: try again later"},
		[NAME_FORGED] = {BR_UNREACHABLE,
			"the answer lacks a valid signature: tell the relay's operator"},
	};
	const enum name_outcome outcome =
		result->trouble == MAIL_NOT_OFFERED && job->outcome == NAME_OPEN ? NAME_NOT_OFFERED
										 : job->outcome;
	const char *text = outcome != NAME_OPEN ? failures[outcome].text : result->text;
	const int code = outcome != NAME_OPEN ? failures[outcome].code : result->code;

	return operation_fail(op, code != BR_OK ? code : BR_ERROR, "@%s: %s%s", job->address.name,
		text, job->unsure ? "; the change may have been made, so repeat the command" : "");
}

static int on_done(struct operation *op, const struct mailing_result *result)
{
	static const char *const results[] = {[NAME_FIND] = "found",
		[NAME_CLAIM] = "claimed",
		[NAME_GIVE] = "offered",
		[NAME_RELEASE] = "released"};
	struct naming *naming = op->stage;
	struct name_job *job = &naming->job;
	int code = BR_OK;

	if (job->outcome != NAME_OPEN) {
		job->address.relay.has_key = true;
		memcpy(job->address.relay.key, job->relay_key, sizeof(job->relay_key));
	}
	if (job->action != NAME_FIND)
		code = names_note(op, job);
	if (job->outcome != NAME_DONE)
		return explain(op, job, result);
	if (job->action == NAME_FIND)
		code = names_bind(op, naming);
	if (code == BR_OK)
		naming_emit(op, job, results[job->action], naming->contact);
	return code;
}

void naming_begin(struct operation *op, struct naming *naming)
{
	const unsigned timeout_s = op->settings.timeout_s > 0 ? op->settings.timeout_s : TIMEOUT_S;
	// An earlier operation may have bound the name meanwhile.
	const int code = naming->job.action == NAME_FIND ? names_recall(op, naming) : BR_OK;

	naming->round = (struct mail_round){.op = op, .done = on_done};
	if (naming->contact[0] != 0)
		naming_emit(op, &naming->job, "known", naming->contact);
	if (code != BR_OK || naming->contact[0] != 0)
		operation_resume(op, code);
	else if (mail_round_begin(&naming->round))
		mailing_name(naming->round.mailing, &naming->job, timeout_s * 1000);
}
