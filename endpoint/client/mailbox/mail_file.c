// SPDX-License-Identifier: BSD-3-Clause
// See mail_file.h.
#include "endpoint/client/mailbox/mail_file.h"

#include "endpoint/client/base/call_loop.h"
#include "endpoint/mail/mail.h"

static int report(const struct mail_file *file, int result)
{
	return result != 0 ? operation_fail(file->op, result,
				     reason_of_storage(result, file->store.message))
			   : 0;
}

int mail_file_open(struct mail_file *file)
{
	file->store.storage = file->op->storage;
	file->store.yield = call_loop_yield;
	file->store.context = file->op->br;
	return report(file, mail_store_open(&file->store, &file->state));
}

int mail_file_read(struct mail_file *file)
{
	file->store.storage = file->op->storage;
	return report(file, mail_store_read(&file->store, &file->state));
}

int mail_file_close(struct mail_file *file)
{
	return report(file, mail_store_close(&file->state));
}

bool mail_file_has_devices(const struct operation *op)
{
	const struct mail_person card = mail_person_of(&op->contact);
	struct mail_store store = {.storage = op->storage};
	struct mail_state state;

	if (mail_store_read(&store, &state) != 0)
		return false;
	mail_archive_recall(&state, card.identity);
	const bool has = mail_devices_of(&state, &card)->count > 0;
	(void)mail_store_close(&state);
	return has;
}
