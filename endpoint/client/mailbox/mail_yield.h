// SPDX-License-Identifier: BSD-3-Clause
// Throttles HTTPS traffic to a relay while the user has a voice call, so that the audio does not
// suffer. Uploads are paced. Downloads are split into small HTTP range requests, called slices.
// This module joins the slices, and gives the caller whole blocks of SERVICES_BLOCK_SIZE bytes.
#pragma once

#include "endpoint/mail/https.h"
#include "endpoint/mail/mail.h"
#include "endpoint/client/base/operation.h"
#include "endpoint/client/mailbox/slices.h"
#include "lib/wire/services_blobs.h"

struct mail_yield {
	struct timer timer;
	// Path of the user's identity file. A lock on this file shows that one of the user's
	// programs has a voice call (presence.h).
	const char *identity;
	struct https *https; // the connection to the current relay, or NULL
	bool talks;          // the last check found a voice call of this user
	uint64_t look_ms;    // when to check again for a voice call
	// A file download has begun on this connection, which turns off upload pacing for it.
	bool fetches;
	// The pending request is a full-speed download. It is aborted if a voice call begins.
	bool unsliced;

	struct slices slices;
	char path[SERVICES_CHUNK_PATH_SIZE];
	// Progress of the block that is being downloaded.
	// begin: the block's byte offset in the HTTP resource at `path`.
	// have: how many bytes of the block have arrived.
	uint32_t begin, have;
	uint32_t asked; // size in bytes of the pending slice; 0: no slice is pending
	uint64_t asked_ns;
	uint8_t block[SERVICES_BLOCK_SIZE];
};

void mail_yield_begin(struct mail_yield *yield, const struct operation *op);
// Sets the relay connection for later requests. NULL: none.
void mail_yield_dialog(struct mail_yield *yield, struct https *https);
// Sends an HTTPS request to the relay. If the request is a download that must be throttled,
// requests only its first slice.
void mail_yield_send(struct mail_yield *yield, const struct mail_request *request);
// Handles an HTTPS response from the relay. Returns false if it has requested another slice, so the
// caller must keep waiting. Returns true if *answer now holds the final response for the caller. A
// download may return fewer blocks than were requested.
bool mail_yield_answer(struct mail_yield *yield, struct https_answer *answer);
