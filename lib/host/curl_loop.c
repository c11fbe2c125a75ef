// SPDX-License-Identifier: BSD-3-Clause
// See curl_loop.h. libcurl says which sockets it waits for and for how long (socket_action of its
// multi interface). Transfers that are over are told from a timer, never from inside of libcurl.
#include "lib/host/curl_loop.h"

#include <stdlib.h>
#include <sodium.h>
#include <string.h>

struct curl_loop {
	struct curl_loop_calls calls;
	void *context;
	uv_loop_t *loop;
	CURLM *multi;
	uv_timer_t timeout, due, done; // libcurl's; the owner's; to tell what is over
	unsigned handles;              // not closed yet
	curl_socket_t last;
	bool ended;
};

struct watched {
	uv_poll_t poll;
	struct curl_loop *owner;
	curl_socket_t socket;
};

static void release(struct curl_loop *l)
{
	if (--l->handles > 0)
		return;
	l->calls.closed(l->context);
	free(l);
}

static void on_closed(uv_handle_t *handle)
{
	release(handle->data);
}

static void on_poll_closed(uv_handle_t *handle)
{
	struct watched *watched = handle->data;
	struct curl_loop *owner = watched->owner;

	free(watched);
	release(owner);
}

// ---- what is over ----

static void on_done(uv_timer_t *timer)
{
	struct curl_loop *l = timer->data;
	const CURLMsg *message;
	int left;

	// One at a time: its owner may end everything.
	while ((message = curl_multi_info_read(l->multi, &left)) != NULL)
		if (message->msg == CURLMSG_DONE) {
			uv_timer_start(&l->done, on_done, 0, 0);
			l->calls.done(l->context, message->easy_handle, message->data.result);
			return;
		}
}

static void act(struct curl_loop *l, curl_socket_t socket, int events)
{
	int running;

	curl_multi_socket_action(l->multi, socket, events, &running);
	uv_timer_start(&l->done, on_done, 0, 0);
}

// ---- what libcurl waits for ----

static void on_timeout(uv_timer_t *timer)
{
	act(timer->data, CURL_SOCKET_TIMEOUT, 0);
}

static int set_timeout(CURLM *multi, long ms, void *context)
{
	struct curl_loop *l = context;

	(void)multi;
	if (ms < 0)
		uv_timer_stop(&l->timeout);
	else if (!l->ended)
		uv_timer_start(&l->timeout, on_timeout, (uint64_t)ms, 0);
	return 0;
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
	const struct watched *watched = poll->data;

	act(watched->owner, watched->socket,
		status < 0 ? CURL_CSELECT_ERR
			   : (events & UV_READABLE ? CURL_CSELECT_IN : 0) |
				     (events & UV_WRITABLE ? CURL_CSELECT_OUT : 0));
}

static struct watched *watch(struct curl_loop *l, curl_socket_t socket)
{
	struct watched *watched = calloc(1, sizeof(*watched));

	if (watched == NULL || uv_poll_init_socket(l->loop, &watched->poll, socket) != 0) {
		free(watched);
		return NULL;
	}
	watched->owner = l;
	watched->socket = socket;
	watched->poll.data = watched;
	l->handles++;
	curl_multi_assign(l->multi, socket, watched);
	return watched;
}

static int set_socket(CURL *curl, curl_socket_t socket, int what, void *context, void *known)
{
	struct curl_loop *l = context;
	struct watched *watched = known;

	(void)curl;
	if (what != CURL_POLL_REMOVE || l->last == socket)
		l->last = what != CURL_POLL_REMOVE ? socket : CURL_SOCKET_BAD;
	if (what == CURL_POLL_REMOVE) {
		if (watched != NULL) {
			uv_poll_stop(&watched->poll);
			uv_close((uv_handle_t *)&watched->poll, on_poll_closed);
			curl_multi_assign(l->multi, socket, NULL);
		}
		return 0;
	}
	if (watched == NULL)
		watched = watch(l, socket);
	if (watched == NULL)
		return -1;
	return uv_poll_start(&watched->poll,
		(what & CURL_POLL_IN ? UV_READABLE : 0) | (what & CURL_POLL_OUT ? UV_WRITABLE : 0),
		on_ready);
}

// ---- for its owner ----

static void on_due(uv_timer_t *timer)
{
	struct curl_loop *l = timer->data;
	l->calls.due(l->context);
}

void curl_loop_wake(struct curl_loop *l, unsigned after_ms)
{
	if (after_ms == 0)
		uv_timer_stop(&l->due);
	else
		uv_timer_start(&l->due, on_due, after_ms, 0);
}

curl_socket_t curl_loop_socket(const struct curl_loop *l)
{
	return l->last;
}

void curl_loop_keep(struct curl_loop *l, long connections)
{
	curl_multi_setopt(l->multi, CURLMOPT_MAXCONNECTS, connections);
}

void curl_loop_add(struct curl_loop *l, CURL *curl)
{
	curl_multi_add_handle(l->multi, curl);
}

void curl_loop_remove(struct curl_loop *l, CURL *curl)
{
	curl_multi_remove_handle(l->multi, curl);
}

struct curl_loop *curl_loop_begin(
	uv_loop_t *loop, const struct curl_loop_calls *calls, void *context)
{
	struct curl_loop *l = calloc(1, sizeof(*l));
	uv_timer_t *const timers[] = {
		l ? &l->timeout : NULL, l ? &l->due : NULL, l ? &l->done : NULL};

	if (l == NULL)
		return NULL;
	l->multi = curl_multi_init();
	if (l->multi == NULL) {
		free(l);
		return NULL;
	}
	l->calls = *calls;
	l->context = context;
	l->loop = loop;
	l->last = CURL_SOCKET_BAD;
	for (unsigned i = 0; i < sizeof(timers) / sizeof(timers[0]); i++) {
		uv_timer_init(loop, timers[i]); // cannot fail
		timers[i]->data = l;
		l->handles++;
	}
	curl_multi_setopt(l->multi, CURLMOPT_SOCKETFUNCTION, set_socket);
	curl_multi_setopt(l->multi, CURLMOPT_SOCKETDATA, l);
	curl_multi_setopt(l->multi, CURLMOPT_TIMERFUNCTION, set_timeout);
	curl_multi_setopt(l->multi, CURLMOPT_TIMERDATA, l);
	return l;
}

void curl_loop_end(struct curl_loop *l)
{
	l->ended = true;
	curl_multi_cleanup(l->multi);
	uv_close((uv_handle_t *)&l->timeout, on_closed);
	uv_close((uv_handle_t *)&l->due, on_closed);
	uv_close((uv_handle_t *)&l->done, on_closed);
}

void curl_loop_prepare(CURL *curl, const char *url, void *owner)
{
	curl_easy_setopt(curl, CURLOPT_URL, url);
	curl_easy_setopt(curl, CURLOPT_PRIVATE, owner);
	curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "https");
	curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_3);
	curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
	curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
	curl_easy_setopt(curl, CURLOPT_CAINFO, NULL); // reading them takes 100 ms
	curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
	curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
}

bool curl_loop_pin(CURL *curl, const uint8_t key[static 32])
{
	char text[64] = "sha256//";
	const size_t at = strlen(text);
	sodium_bin2base64(text + at, sizeof(text) - at, key, 32, sodium_base64_VARIANT_ORIGINAL);
	return curl_easy_setopt(curl, CURLOPT_PINNEDPUBLICKEY, text) == CURLE_OK;
}
