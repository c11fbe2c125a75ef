// SPDX-License-Identifier: BSD-3-Clause
// A stage of an operation: one round of mailing.h.
#pragma once

#include "endpoint/client/mailbox/mailing.h"

struct mail_round {
	struct operation *op;
	struct mailing *mailing;
	bool put_off, silent; // was reported
	// Takes the round's result, and returns the code with which the operation resumes.
	int (*done)(struct operation *op, const struct mailing_result *result);
	void (*progress)(struct operation *op, uint64_t bytes); // may be NULL
};

// Opens round->mailing, on which the caller begins the round. Returns false if the stage has
// failed; the operation then resumes.
bool mail_round_begin(struct mail_round *round);
