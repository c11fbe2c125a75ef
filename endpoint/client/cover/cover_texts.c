// SPDX-License-Identifier: BSD-3-Clause
// See cover_texts.h.
#include "endpoint/client/cover/cover_texts.h"

#include <sodium.h>

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

static void drop(struct cover_texts *texts, struct cover_text *text)
{
	close(text->fd);
	*text = texts->texts[--texts->count];
	sodium_memzero(&texts->texts[texts->count], sizeof(*text));
}

// Returns false if the sender has left, or has sent anything but one request.
static bool read_request(struct cover_text *text)
{
	ssize_t size;

	while ((size = recv(text->fd, &text->request, sizeof(text->request), MSG_TRUNC)) >= 0) {
		if (text->has_request || size != sizeof(text->request))
			return false;
		text->has_request = true;
	}
	return errno == EAGAIN;
}

struct cover_text *cover_texts_next(struct cover_texts *texts, uint64_t now_ms)
{
	struct cover_text *next = NULL;

	for (unsigned i = texts->count; i < COVER_TEXTS_MAX; i++) {
		const int fd = cover_socket_accept(texts->listening);
		if (fd >= 0)
			texts->texts[texts->count++] =
				(struct cover_text){.fd = fd, .due_ms = now_ms};
		else if (fd != -EPERM)
			break;
	}
	for (unsigned i = texts->count; i-- > 0;)
		if (!read_request(&texts->texts[i]))
			drop(texts, &texts->texts[i]);
	for (unsigned i = 0; i < texts->count; i++) {
		struct cover_text *text = &texts->texts[i];
		if (text->has_request && text->due_ms <= now_ms &&
			(next == NULL || text->due_ms < next->due_ms))
			next = text;
	}
	return next;
}

void cover_text_reply(struct cover_text *text, const struct cover_reply *reply)
{
	(void)send(text->fd, reply, sizeof(*reply), MSG_NOSIGNAL); // the sender has a time-out
	if (reply->status != COVER_LEFT)
		text->due_ms = ENDPOINT_NEVER;
}

bool cover_texts_confirm(struct cover_texts *texts, const uint8_t *message, size_t size)
{
	for (unsigned i = 0; i < texts->count; i++) {
		struct cover_text *text = &texts->texts[i];
		if (text->tries > 0 &&
			boxed_text_is_confirmed(&text->request.text, message, size)) {
			cover_text_reply(text, &(struct cover_reply){.status = COVER_CONFIRMED});
			drop(texts, text);
			return true;
		}
	}
	return false;
}

void cover_texts_end(struct cover_texts *texts)
{
	while (texts->count > 0)
		drop(texts, &texts->texts[0]);
	close(texts->listening);
}
