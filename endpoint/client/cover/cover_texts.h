// SPDX-License-Identifier: BSD-3-Clause
// The texts that senders have handed to a listener with cover traffic. Their sockets are read only
// when a box is due, so a sender never wakes the listener.
#pragma once

#include "endpoint/client/cover/cover_socket.h"

enum { COVER_TEXTS_MAX = 32 }; // further senders wait in the socket's backlog

struct cover_text {
	int fd;
	bool has_request;
	struct cover_request request;
	unsigned tries;
	uint64_t due_ms;
};

struct cover_texts {
	int listening;
	struct cover_text texts[COVER_TEXTS_MAX];
	unsigned count;
};

// Takes new texts, and drops those whose sender has left. Returns the text that has been due for
// the longest time, or NULL.
struct cover_text *cover_texts_next(struct cover_texts *texts, uint64_t now_ms);
// Sends a reply. After any but COVER_LEFT, the text is never due again.
void cover_text_reply(struct cover_text *text, const struct cover_reply *reply);
// Tells a sender if the message is its receipt, and returns true then.
bool cover_texts_confirm(struct cover_texts *texts, const uint8_t *message, size_t size);
// Closes all sockets.
void cover_texts_end(struct cover_texts *texts);
