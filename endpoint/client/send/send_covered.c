// SPDX-License-Identifier: BSD-3-Clause
// See send_covered.h.
#include "endpoint/client/send/send_covered.h"

#include "endpoint/client/cover/cover_socket.h"
#include "endpoint/client/relay/hiding.h"

#include <uv.h>

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { TIMEOUT_S = 180 }; // outlasts the listener's next reading of the relays' keys

struct handover {
	struct sending *sending;
	int fd, code;
	uv_poll_t poll;
	json_t *relays; // of the last box; NULL: none has left
	uint64_t begun_ms;
};

// Reports why the message is not covered. Returns `failure` if it may go another way.
static int uncovered(struct sending *s, int failure, struct reason why)
{
	if (!s->covered_only)
		return operation_fail(&s->op, failure, REASON_FROM(why, SENT_UNCOVERED));
	if (failure == ROUTE_SILENT)
		return sending_fail(s, BR_PEER, "no answer", why);
	return sending_fail(s, BR_ERROR, "not covered", REASON_FROM(why, NOT_SENT_UNCOVERED));
}

static void on_closed(uv_handle_t *poll)
{
	struct handover *h = poll->data;

	json_decref(h->relays);
	operation_resume(&h->sending->op, h->code);
}

static void finish(struct handover *h, int code)
{
	h->code = code;
	h->sending->op.stop = NULL;
	timer_stop(&h->sending->op.timer);
	uv_close((uv_handle_t *)&h->poll, on_closed);
	close(h->fd);
}

// Ends without a receipt. The listener may have sent the text just now.
static void give_up(struct handover *h, struct reason why)
{
	h->sending->may_have_arrived = true;
	finish(h, uncovered(h->sending, ROUTE_SILENT, why));
}

static void note_path(struct handover *h, struct cover_reply *reply)
{
	struct operation *op = &h->sending->op;
	const unsigned count = reply->count < CELL_HOPS_MAX ? reply->count : CELL_HOPS_MAX;
	char text[HIDING_TEXT_SIZE];

	for (unsigned i = 0; i < count; i++)
		reply->names[i][sizeof(reply->names[i]) - 1] = 0;
	const bool warns = reply->near && h->relays == NULL;
	json_decref(h->relays);
	h->relays = hiding_json_names(reply->names, count);
	hiding_write_names(op, reply->names, count, warns, text);
	if (op->settings.verbose)
		operation_warn(op, REASON(SENT_COVERED, text));
}

static void confirmed(struct handover *h)
{
	const double seconds = (double)(host_now_ms() - h->begun_ms) / 1000;
	json_t *fields = json_pack("{s:s,s:f,s:b,s:O*,s:b,s:b}", "result", "sent", "seconds",
		seconds, "confirmed", true, "relays", h->relays, "post_quantum", true, "covered",
		true);

	finish(h, sending_succeed(h->sending, BR_DELIVERED, fields));
}

static void on_reply(uv_poll_t *poll, int status, int events)
{
	struct handover *h = poll->data;
	struct cover_reply reply;
	const ssize_t size = recv(h->fd, &reply, sizeof(reply), MSG_TRUNC);

	(void)events;
	if (status == 0 && size < 0 && errno == EAGAIN)
		return;
	if (size != sizeof(reply))
		give_up(h, REASON(COVER_LISTENER_ENDED));
	else if (reply.status == COVER_LEFT)
		note_path(h, &reply);
	else if (reply.status == COVER_CONFIRMED)
		confirmed(h);
	else
		finish(h, uncovered(h->sending, ROUTE_UNUSABLE, REASON(COVER_NO_PATH)));
}

static void on_timeout(void *context)
{
	const struct operation *op = context;
	struct handover *h = op->stage;

	give_up(h, h->relays != NULL ? REASON(NO_RECEIPT) : REASON(COVER_NO_FREE_BOX));
}

static void stop(void *stage)
{
	struct handover *h = stage;

	h->sending->may_have_arrived = true;
	finish(h, sending_fail(h->sending, BR_STOPPED, "interrupted", REASON(INTERRUPTED)));
}

static bool send_request(const struct sending *s, int fd)
{
	const struct endpoint_contact *contact = &s->op.contact;
	struct cover_request request = {.to = contact->peer};

	for (size_t i = 0; i < contact->relay_count; i++)
		if (contact->relays[i].has_key)
			memcpy(request.relays[i], contact->relays[i].key, ENDPOINT_KEY_SIZE);
	memcpy(request.text.key, s->thread_key, sizeof(request.text.key));
	memcpy(request.text.id, s->id, sizeof(request.text.id));
	memcpy(request.text.text, s->text, s->offer.size);
	const bool sent = send(fd, &request, sizeof(request), MSG_NOSIGNAL) == sizeof(request);
	sodium_memzero(&request, sizeof(request));
	return sent;
}

static bool hand_over(struct sending *s, int fd)
{
	struct operation *op = &s->op;
	const uint64_t timeout_s = op->settings.timeout_s > 0 ? op->settings.timeout_s : TIMEOUT_S;
	struct handover *h = malloc(sizeof(*h));

	if (h == NULL)
		return false;
	*h = (struct handover){.sending = s, .fd = fd, .begun_ms = host_now_ms()};
	if (!send_request(s, fd) || uv_poll_init(op->host->loop, &h->poll, fd) != 0) {
		free(h);
		return false;
	}
	s->stage = op->stage = h->poll.data = h;
	s->stage_size = sizeof(*h);
	op->stop = stop;
	uv_poll_start(&h->poll, UV_READABLE, on_reply);
	// The next route gets the other half.
	timer_start(&op->timer, on_timeout, timeout_s * (s->covered_only ? 1000 : 500));
	return true;
}

static struct reason obstacle(const struct sending *s, int fd)
{
	static_assert(BOXED_TEXT_MAX == 492, "as the message says");
	if (fd == -ECONNREFUSED)
		return REASON(COVER_NO_LISTENER);
	if (s->message.has_devices || operation_has_devices(&s->op))
		return REASON(COVER_HAS_DEVICES);
	if (s->route.transport == ROUTE_LETTER)
		return REASON(COVER_NO_LETTERS);
	if (s->text == NULL)
		return REASON(COVER_NO_FILES);
	if ((s->op.flags & BR_HIDDEN) == 0)
		return REASON(COVER_NOT_HIDDEN);
	if (s->offer.size > BOXED_TEXT_MAX)
		return REASON(COVER_TEXT_TOO_LONG);
	if (!s->message.has_thread)
		return REASON(COVER_NEEDS_HANDSHAKE);
	return REASON(COVER_LISTENER_SILENT);
}

bool send_covered(struct sending *s)
{
	const int fd = cover_socket_connect(&s->op);

	if (fd == -ECONNREFUSED && !s->covered_only)
		return false;
	if (fd >= 0 && s->route.transport == ROUTE_BOX && hand_over(s, fd))
		return true;
	if (fd >= 0)
		close(fd);
	const int code = uncovered(s, ROUTE_UNUSABLE, obstacle(s, fd));
	if (s->covered_only)
		operation_resume(&s->op, code);
	return s->covered_only;
}
