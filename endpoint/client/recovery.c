// SPDX-License-Identifier: BSD-3-Clause
// br_export, br_import and br_forget_relays.
#include "endpoint/account/export.h"
#include "endpoint/account/own_account.h"
#include "endpoint/client/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <time.h>

static int change_account(struct operation *op, struct own_account *own, own_change_fn *change)
{
	char error[RECORD_ERROR_SIZE];

	if (operation_find_self(op) != BR_OK)
		return BR_ERROR;
	if (op->br->state.card.relay_count == 0) // the account has no key yet
		return operation_fail(op, BR_INVALID, REASON(NO_RELAY));
	return operation_check_storage(op,
		own_account_change(own, op->storage, (uint32_t)time(NULL), change, NULL, error),
		error);
}

int br_export(struct br *br, br_event_fn *each, void *context)
{
	char recovery[EXPORT_CODE_SIZE], *text = NULL;
	struct own_account own = {0};
	struct reason why;

	if (each == NULL)
		return client_refuse_null(br, "the callback");
	int code = change_account(&br->base, &own, NULL);
	export_code(own.seed, recovery);
	own_account_wipe(&own);
	if (code == BR_OK && export_make(&br->storage, recovery, &text, &why) != 0)
		code = operation_fail(&br->base, BR_ERROR, why);
	if (code == BR_OK)
		client_item(each, context,
			json_pack("{s:s,s:s}", "export", text, "recovery_code", recovery));
	sodium_memzero(recovery, sizeof(recovery));
	free(text);
	return code;
}

int br_import(struct br *br, const char *exported, const char *recovery_code)
{
	struct reason why;

	if (exported == NULL || recovery_code == NULL)
		return client_refuse_null(br, "the export or the recovery code");
	const int result = export_restore(&br->storage, recovery_code, exported, &why);
	if (result == 0)
		return BR_OK;
	return operation_fail(
		&br->base, result == -EINVAL || result == -EEXIST ? BR_INVALID : BR_ERROR, why);
}

static void forget_formers(struct own_account *own, const void *context)
{
	(void)context;
	own->former_count = 0;
}

int br_forget_relays(struct br *br)
{
	struct own_account own;
	const int code = change_account(&br->base, &own, forget_formers);

	own_account_wipe(&own);
	return code;
}
