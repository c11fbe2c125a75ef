// SPDX-License-Identifier: BSD-3-Clause
// br_lan: turns the LAN on or off, or lists the contacts that listen on it.
#include "endpoint/account/lan_card.h"
#include "endpoint/client/base/id_set.h"
#include "endpoint/client/relay/lending.h"
#include "endpoint/client/relay/nearby.h"
#include "endpoint/client/base/private.h"

#include <stdio.h>
#include <strings.h>

enum { SURVEY_MS = 1500 };

struct survey {
	struct operation op;
	const struct contacts *book;
	struct id_set shown[LAN_ROLES];
	bool seeks;
	bool heard, found; // any device; a contact
};

static void on_found(struct operation *op, const struct lan_contact *contact, enum lan_role role,
	const struct lan_path *path)
{
	struct survey *s = (struct survey *)op;
	const char *takes = role == LAN_CALLS      ? "calls"
			    : role == LAN_MESSAGES ? "messages"
						   : "borrowers";
	const struct contacts_entry *entry =
		contact != NULL ? contacts_find_identity(s->book, contact->identity_key) : NULL;
	char text[CONTACTS_NAME_MAX + 32];

	s->heard = s->heard || !lan_path_is_local(path);
	if (entry == NULL || id_set_has(&s->shown[role], contact->identity_key))
		return;
	id_set_add(&s->shown[role], contact->identity_key);
	s->found = true;
	snprintf(text, sizeof(text), "%s takes %s", entry->name, takes);
	json_t *fields = json_pack("{s:s,s:s,s:o,s:s}", "event", "nearby", "name", entry->name,
		"identity_key", event_key(contact->identity_key), "takes", takes);
	operation_emit(
		op, (struct br_event){.type = BR_LAN, .fields = fields, .description = text});
}

static int verdict(struct survey *s)
{
	if (s->found)
		return BR_OK;
	if (nearby_link_count(&s->op) == 0)
		return operation_fail(&s->op, BR_UNREACHABLE, REASON(LAN_NO_NETWORK));
	if (s->book->count == 0)
		return operation_fail(&s->op, BR_PEER, REASON(LAN_NO_CONTACTS));
	if (!exposure_allows(s->book->widest, EXPOSURE_CONTACT))
		return operation_fail(&s->op, BR_PEER, REASON(LAN_NO_DIRECT_CONTACTS));
	return operation_fail(
		&s->op, BR_PEER, s->heard ? REASON(LAN_ONLY_STRANGERS) : REASON(LAN_SILENT));
}

static void on_done(struct operation *op)
{
	operation_resume(op, verdict((struct survey *)op));
	nearby_close(op);
}

static void start(struct operation *op)
{
	const unsigned timeout_ms = op->settings.timeout_s * 1000;

	if (((const struct survey *)op)->seeks)
		nearby_survey(op, timeout_ms > 0 ? timeout_ms : SURVEY_MS, on_found, on_done);
	else
		operation_resume(op, BR_OK);
}

static void destroy(struct operation *op)
{
	struct survey *s = (struct survey *)op;

	contacts_release(s->book);
	for (size_t i = 0; i < LAN_ROLES; i++)
		id_set_clear(&s->shown[i]);
}

static int prepare(struct survey *s, const char *action)
{
	struct operation *op = &s->op;
	struct reason why;
	const bool on = strcasecmp(action, "on") == 0;

	if (on || strcasecmp(action, "off") == 0)
		return contacts_set_lan(op->contacts, on, &why) == 0
			       ? BR_OK
			       : operation_fail(op, BR_ERROR, why);
	if (strcasecmp(action, "find") != 0)
		return operation_fail(op, BR_INVALID, REASON(BAD_LAN_ACTION, action));
	s->seeks = true;
	const int code = operation_contacts(op, &s->book);
	if (code != BR_OK || operation_may_use_lan(op, s->book, NULL))
		return code;
	return operation_fail(
		op, BR_INVALID, lan_is_on(s->book) ? REASON(LAN_FORBIDDEN) : REASON(LAN_OFF));
}

int br_lan(struct br *br, const char *action, br_id *id)
{
	static const struct operation_kind kind = {
		.size = sizeof(struct survey), .start = start, .destroy = destroy};
	const bool lends = action != NULL && strcasecmp(action, "lend") == 0;

	if (lends || (action != NULL && strcasecmp(action, "borrow") == 0))
		return lending_begin(br, lends, id);
	struct survey *s = operation_create(br, &kind, id);
	if (s == NULL)
		return BR_ERROR;
	return operation_submit(&s->op,
		action != NULL ? prepare(s, action) : client_refuse_null(br, "the action"), id);
}
