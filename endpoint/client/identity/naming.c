// SPDX-License-Identifier: BSD-3-Clause
// Runs one job for a name, and reports its outcome. See naming.h.
#include "endpoint/client/identity/naming.h"

#include "endpoint/account/name_label.h"
#include "endpoint/client/mailbox/mailing_dialog.h"
#include "endpoint/contact/contact_address.h"
#include "endpoint/messages/route.h"

#include <string.h>

enum { TIMEOUT_S = 20 };

int naming_prepare(struct operation *op, struct naming *naming, const char *name)
{
	struct name_job *job = &naming->job;
	struct endpoint_contact_relay *relay = &job->address.relay;
	const char *wrong = name_address_parse(name, &job->address);

	if (wrong != NULL)
		return operation_fail(op, BR_INVALID, REASON(BAD_NAME, wrong));
	job->wants_proof = job->action == NAME_CLAIM;
	name_address_format(&job->address, naming->given);
	int code = operation_find_self(op);
	name_label(&job->address, &op->self, naming->label);
	if (code == BR_OK && job->action == NAME_FIND)
		code = names_recall(op, naming);
	if (code != BR_OK || naming->contact[0] != 0)
		return code;
	if (op->self.relay_count == 0 && (relay->address_count == 0 || job->action != NAME_FIND))
		return operation_fail(op, BR_INVALID, REASON(NO_RELAY));
	const unsigned own = relay->address_count == 0 ? 0 : route_own_relay(&op->self, relay);
	if (own != ROUTE_NO_RELAY && !relay->has_key)
		*relay = op->self.relays[own];
	if ((job->action == NAME_CLAIM || job->action == NAME_GIVE) &&
		!names_own_card(op, &job->own))
		return operation_fail(
			op, BR_INVALID, REASON(NAME_CARD_TOO_LONG, REASON_NUMBER(NAMES_CARD_MAX)));
	return BR_OK;
}

// Applies the strictest setting of all contacts to another relay, because the name may be theirs.
bool naming_plan(struct mailing *g)
{
	const struct endpoint_contact to = {
		.relays = {g->name_job->address.relay}, .relay_count = 1};
	enum privacy privacy = operation_privacy(g->op, NULL);
	const struct contacts *book;
	const bool is_own = mail_plan_find_own(&g->plan, to.relays) < g->plan.own_count;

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
			REASON_FROM(address->relay.has_key ? g->unpassed : REASON(NAME_NEEDS_KEY),
				NAME_EXPOSED, address->name));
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
		enum reason_code reason;
	} failures[] = {
		[NAME_MISSING] = {BR_PEER, REASON_NAME_MISSING},
		[NAME_TAKEN] = {BR_PEER, REASON_NAME_TAKEN},
		[NAME_HELD] = {BR_PEER, REASON_NAME_HELD},
		[NAME_BAD_CARD] = {BR_PEER, REASON_NAME_BAD_CARD},
		[NAME_OTHER_APP] = {BR_PEER, REASON_NAME_OF_OTHER_APP},
		[NAME_NOT_OFFERED] = {BR_UNREACHABLE, REASON_NAMES_NOT_OFFERED},
		[NAME_BUSY] = {BR_UNREACHABLE, REASON_NAMES_BUSY},
		[NAME_FORGED] = {BR_UNREACHABLE, REASON_NAME_FORGED},
	};
	const enum name_outcome outcome =
		result->trouble == MAIL_NOT_OFFERED && job->outcome == NAME_OPEN ? NAME_NOT_OFFERED
										 : job->outcome;
	const struct reason why =
		outcome != NAME_OPEN ? reason_make(failures[outcome].reason, NULL) : result->why;
	const int code = outcome != NAME_OPEN ? failures[outcome].code : result->code;

	return operation_fail(op, code != BR_OK ? code : BR_ERROR,
		job->unsure ? REASON_FROM(why, NAME_UNSURE, job->address.name)
			    : REASON_FROM(why, NAME_FAILED, job->address.name));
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
