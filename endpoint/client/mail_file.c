// SPDX-License-Identifier: BSD-3-Clause
// See mail_file.h.
#include "endpoint/client/mail_file.h"

#include "endpoint/client/operation.h"

static int report(const struct mail_file *file, int result)
{
	return result != 0 ? operation_fail(file->op, result, "%s", file->store.message) : 0;
}

int mail_file_open(struct mail_file *file)
{
	file->store.storage = file->op->storage;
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
