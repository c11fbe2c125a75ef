// SPDX-License-Identifier: BSD-3-Clause
// The file of endpoint/mail/mail_state.h, beside the identity ("letters"): locked while it is read,
// changed and written, so that several programs of one user lose nothing of each other.
#pragma once

#include "endpoint/mail/mail_state.h"

struct mail_file {
	struct operation *op; // gets the notices
	int lock;
	struct mail_state state; // between mail_file_open and mail_file_close
};

// Locks and reads; an empty state if there is no file. A negative errno: said why.
int mail_file_open(struct mail_file *file);
// Only reads, without a lock, because the file is always replaced whole. It also works where
// nothing can be written. The caller frees the state (mail_state_free). The same.
int mail_file_read(struct mail_file *file);
// Writes what has changed, wipes the state and unlocks. The same.
int mail_file_close(struct mail_file *file);
