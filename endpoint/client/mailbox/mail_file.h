// SPDX-License-Identifier: BSD-3-Clause
// The state of letters in an operation's storage. Each function does what its namesake in
// endpoint/mail/mail_store.h does, and reports a failure as a notice.
#pragma once

#include "endpoint/mail/mail_store.h"

struct mail_file {
	struct operation *op;
	struct mail_store store;
	struct mail_state state; // until mail_file_close
};

[[nodiscard]] int mail_file_open(struct mail_file *file);
int mail_file_read(struct mail_file *file);
int mail_file_close(struct mail_file *file);
// Returns true if the contact's last bundle has listed further devices. Reports no failure.
bool mail_file_has_devices(const struct operation *op);
