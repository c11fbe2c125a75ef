// SPDX-License-Identifier: BSD-3-Clause
// br_export, br_import and br_forget_relays.
#include "endpoint/account/export.h"
#include "endpoint/account/own_account.h"
#include "endpoint/client/base/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <time.h>

// Takeovers need links, too.
enum { CODE_LINKS_MAX = ACCOUNT_LINKS_MAX / 2 };

static int change_account(struct operation *op, own_change_fn *change, const void *context)
{
	struct own_account own;

	if (operation_find_self(op) != BR_OK)
		return BR_ERROR;
	if (op->br->state.card.relay_count == 0) // the account has no key yet
		return operation_fail(op, BR_INVALID, REASON(NO_RELAY));
	const int code = operation_change_account(op, &own, change, context);
	own_account_wipe(&own);
	return code;
}

// Turns the first device's signing key into the code, so that the code outranks the device.
static void make_code(struct own_account *own, const void *is_further)
{
	if (!sodium_is_zero(own->code, sizeof(own->code))) // the user has not got it yet
		return;
	if (*(const bool *)is_further || own->record.count == 0 ||
		own->record.count >= CODE_LINKS_MAX) {
		randombytes_buf(own->code, sizeof(own->code));
	} else {
		memcpy(own->code, own->seed, sizeof(own->code));
		if (account_record_last(&own->record)->devices.count > 0)
			own->untold |= OWN_TELLS_CODE;
		randombytes_buf(own->seed, sizeof(own->seed));
		own_account_delegate(own, own->code, &account_record_last(&own->record)->devices,
			(uint32_t)time(NULL));
	}
	export_key(own->code, own->export_key);
}

static void ensure_code(struct own_account *own, const void *is_further)
{
	if (sodium_is_zero(own->export_key, sizeof(own->export_key)))
		make_code(own, is_further);
}

static void forget_code(struct own_account *own, const void *unused)
{
	(void)unused;
	sodium_memzero(own->code, sizeof(own->code));
}

int br_export(struct br *br, bool new_code, br_event_fn *each, void *context)
{
	char recovery[EXPORT_CODE_SIZE], *text = NULL;
	struct own_account own = {0};
	struct reason why;

	if (each == NULL)
		return client_refuse_null(br, "the callback");
	int code = change_account(
		&br->base, new_code ? make_code : ensure_code, &br->state.is_further);
	if (code == BR_OK)
		code = operation_account(&br->base, &own);
	if (code == BR_OK && export_make(&br->storage, own.export_key, &text, &why) != 0)
		code = operation_fail(&br->base, BR_ERROR, why);
	const char *shown = sodium_is_zero(own.code, sizeof(own.code))
				    ? NULL
				    : export_code_format(own.code, recovery);
	own_account_wipe(&own);
	if (code == BR_OK &&
		client_item(each, context,
			json_pack("{s:s,s:s*}", "export", text, "recovery_code", shown)))
		code = change_account(&br->base, forget_code, NULL);
	sodium_memzero(recovery, sizeof(recovery));
	free(text);
	return code;
}

// Writes to all contacts, because their receipts bring the keys that they have made since the
// export. Tells a move and the keys again, because an export lacks the outbox.
static void note_import(struct own_account *own, const void *unused)
{
	forget_code(own, unused);
	own->untold |= OWN_TELLS_IMPORT | (own->record.has_moved ? OWN_TELLS_DEVICES : 0);
	own->keys_round = 0;
}

int br_import(struct br *br, const char *exported, const char *recovery_code)
{
	struct reason why;

	if (exported == NULL || recovery_code == NULL)
		return client_refuse_null(br, "the export or the recovery code");
	const int result = export_restore(&br->storage, recovery_code, exported, &why);
	if (result == 0)
		return change_account(&br->base, note_import, NULL);
	return operation_fail(
		&br->base, result == -EINVAL || result == -EEXIST ? BR_INVALID : BR_ERROR, why);
}

int br_forget_relays(struct br *br)
{
	return change_account(&br->base, own_formers_forget_relays, &br->state.card);
}
