// SPDX-License-Identifier: BSD-3-Clause
// br_name and br_names.
#include "endpoint/account/name_book.h"
#include "endpoint/client/identity/naming.h"
#include "endpoint/client/base/private.h"
#include "endpoint/contact/app.h"

#include <string.h>

struct name_operation {
	struct operation op;
	struct naming naming;
};

static void start(struct operation *op)
{
	naming_begin(op, &((struct name_operation *)op)->naming);
}

static int find_heir(struct operation *op, struct name_job *job, const char *to)
{
	struct reason why;
	struct endpoint_contact heir;
	const struct contacts *contacts;
	const char *name;

	if (operation_contacts(op, &contacts) != BR_OK)
		return BR_ERROR;
	const int result = contacts_meant(contacts, to, &heir, &name, &why);
	contacts_release(contacts);
	if (result != 0)
		return operation_fail(op, BR_INVALID, why);
	if (app_tag(heir.peer.namespace_id) != app_tag(op->self.peer.namespace_id))
		return operation_fail(op, BR_INVALID, REASON(NAME_FOR_OTHER_APP));
	memcpy(job->heir, heir.identity_key, sizeof(job->heir));
	return BR_OK;
}

static int prepare(struct name_operation *n, const char *action, const char *name, const char *to)
{
	static const char *const actions[] = {[NAME_FIND] = "find",
		[NAME_CLAIM] = "claim",
		[NAME_GIVE] = "give",
		[NAME_RELEASE] = "release"};
	struct name_job *job = &n->naming.job;

	if (action == NULL || name == NULL)
		return client_refuse_null(n->op.br, "the action or the name");
	while (job->action <= NAME_RELEASE && strcmp(action, actions[job->action]) != 0)
		job->action++;
	if (job->action > NAME_RELEASE || (job->action == NAME_GIVE) != (to != NULL))
		return operation_fail(&n->op, BR_INVALID, REASON(BAD_NAME_ACTION));
	n->op.queue_tag = job->action == NAME_FIND ? 0 : '@';
	const int code = naming_prepare(&n->op, &n->naming, name);
	return code == BR_OK && to != NULL ? find_heir(&n->op, job, to) : code;
}

int br_name(struct br *br, const char *action, const char *name, const char *to, br_id *id)
{
	static const struct operation_kind kind = {
		.size = sizeof(struct name_operation), .start = start};
	struct name_operation *n = operation_create(br, &kind, id);

	return n != NULL ? operation_submit(&n->op, prepare(n, action, name, to), id) : BR_ERROR;
}

int br_names(struct br *br, br_event_fn *each, void *context)
{
	struct name_address address;
	struct name_book book;
	bool more = true;

	if (each == NULL)
		return client_refuse_null(br, "the callback");
	if (operation_check_storage(
		    &br->base, name_book_open(&book, &br->storage, false), book.error) != BR_OK)
		return BR_ERROR;
	for (void *at = json_object_iter(book.own); more && at != NULL;
		at = json_object_iter_next(book.own, at)) {
		const char *text = json_object_iter_key(at);
		const json_t *until = json_object_get(json_object_iter_value(at), "until");
		if (name_address_parse(text, &address) != NULL)
			continue;
		more = client_item(each, context,
			json_pack("{s:s+,s:s,s:I}", "name", "@", address.name, "address", text,
				"until", json_integer_value(until)));
	}
	(void)name_book_close(&book);
	return BR_OK;
}
