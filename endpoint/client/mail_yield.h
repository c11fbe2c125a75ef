// SPDX-License-Identifier: BSD-3-Clause
// Requests to a relay that give way to a call of the same user. What leaves is paced. What comes is
// asked for in slices (slices.h), and handed on a block at a time.
#pragma once

#include "endpoint/mail/https.h"
#include "endpoint/mail/mail.h"
#include "endpoint/client/operation.h"
#include "endpoint/client/slices.h"
#include "lib/wire/services_blobs.h"

struct mail_yield {
	struct timer timer;
	const char *identity; // as for presence_seen
	struct https *https;  // NULL: no relay is visited
	bool talks;           // somebody did at the last look
	uint64_t look_ms;     // the next one
	bool fetches;         // this visit has asked for a file
	bool unsliced;        // the request on its way is for a file, and not for a slice

	struct slices slices;
	char path[SERVICES_CHUNK_PATH_SIZE];
	uint32_t begin, have; // of the block in its chunk; bytes of it that are here
	uint32_t asked;       // bytes of the slice on its way; 0: none is
	uint64_t asked_ns;
	uint8_t block[SERVICES_BLOCK_SIZE];
};

void mail_yield_begin(struct mail_yield *yield, const struct operation *op);
// Names the relay that is visited from now on. NULL: none.
void mail_yield_visit(struct mail_yield *yield, struct https *https);
// Sends a request, or its first slice.
void mail_yield_send(struct mail_yield *yield, const struct mail_request *request);
// Takes each answer of https. False: it was a slice, and the next one is asked for. True: *answer
// is the request's, or whole blocks from its beginning.
bool mail_yield_answer(struct mail_yield *yield, struct https_answer *answer);
