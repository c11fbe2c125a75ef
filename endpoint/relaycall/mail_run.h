// SPDX-License-Identifier: BSD-3-Clause
// A run of relaycall that is about letters alone: a loop, signals, one round of mailing.h.
#pragma once

#include "endpoint/relaycall/mailing.h"

// Fetches what has come, and prints it. Exit code: said why.
int mail_run_fetch(const struct relaycall_options *options);

// Leaves something for a contact. file NULL: the text of the options. result: what became of it;
// nothing was said. *interrupted: by a signal.
struct mail_left {
	const struct endpoint_contact *contact;
	const char *name; // of the file
	uint64_t size;
	struct sent_file *file;
	unsigned patience_ms;
	bool progress; // shown on stderr
};
struct mailing_result mail_run_leave(
	const struct relaycall_options *options, const struct mail_left *left);
