// SPDX-License-Identifier: BSD-3-Clause
// One connection: what it speaks, and its bytes in and out.
#include "front/private.h"

#include "front/credentials.h"
#include "front/hello.h"
#include "edge/page.h"
#include "front/proxy_header.h"
#include "front/tls.h"
#include "front/unsent.h"
#include "lib/net/number.h"
#include "lib/net/special_ranges.h"
#include "lib/wire/stun.h"

#include <sodium.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdlib.h>

enum {
	READ_SIZE = 64 * 1024,
	WRITE_SIZE = 64 * 1024,
	TLS_WRITE_SIZE = 16 * 1024, // one record
	LARGE_READ = 16 * 1024,     // after it, the socket may hold more
	FIRST_STUN_RESPONSE = 1,
	FIRST_CHANNEL = 0x40,
	DATA_INDICATION = 0x17,
	REQUESTS_END = 0x10, // of the second byte
};

// ---- out ----

static void watch(struct front *front, struct client *client, bool blocked)
{
	if (client->blocked == blocked)
		return;
	client->blocked = blocked;
	client->stuck_ms = blocked ? front->now_ms : 0;
	front_watch(front, client->fd, (uint64_t)(uintptr_t)client,
		EPOLLIN | (blocked ? EPOLLOUT : 0u), false);
}

ssize_t client_write(struct client *client, const uint8_t *bytes, size_t length)
{
	if (client->tls)
		return tls_write(client->tls, bytes, length);
	ssize_t sent = send(client->fd, bytes, length, UNSENT_FLAGS);
	return sent < 0 ? -errno : sent;
}

static void count_slow_drops(struct front *front, struct client *client, unsigned dropped)
{
	if (dropped == 0)
		return;
	count_more(front, FRONT_COUNT_slow_reader_drops, dropped);
	client->drops[FRONT_DROP_slow_reader] += dropped;
}

void client_expire(struct front *front, struct client *client)
{
	count_slow_drops(front, client, queue_expire(&client->queue, front->now_ms));
}

// Returns how many bytes the next write may take from the queue, where they can still be dropped.
// It asks the kernel only for a burst or a full socket.
static size_t find_room(struct client *client)
{
	const size_t most = client->tls ? TLS_WRITE_SIZE : WRITE_SIZE;
	if (client->state != CLIENT_OPEN ||
		(!client->blocked && client->queue.bytes <= client->unasked))
		return most;
	const size_t room = unsent_room(client->fd);
	if (room > 0)
		client->unasked = (uint16_t)number_min(room, UNASKED_MAX);
	return number_min(room, most);
}

void client_flush(struct front *front, struct client *client)
{
	static thread_local uint8_t bytes[WRITE_SIZE];
	size_t length = 0;
	ssize_t sent = 0;
	client_expire(front, client);
	do {
		length = queue_take(&client->queue, bytes, find_room(client));
		sent = length > 0 || client->blocked ? client_write(client, bytes, length) : 0;
		if (sent > 0 && client->stuck_ms != 0)
			client->stuck_ms = front->now_ms;
		const size_t left = length - (sent > 0 ? (size_t)sent : 0);
		if (left > 0 && !queue_return(&client->queue, bytes + length - left, left))
			sent = -ENOMEM;
		sodium_memzero(bytes, length);
	} while (sent > 0 && (size_t)sent == length && !(client->tls && tls_pending(client->tls)));
	if (sent < 0 && sent != -EAGAIN)
		clients_end(front, client, FRONT_COUNT_none);
	else
		watch(front, client,
			sent == -EAGAIN || client->queue.first ||
				(client->tls && tls_pending(client->tls)));
	if (client->state == CLIENT_PAGE && !client->blocked && !client->queue.first)
		clients_end(front, client, FRONT_COUNT_none);
}

void client_set_allocation(struct front *front, struct client *client, uint64_t until_ms)
{
	if (until_ms && !client->until_ms)
		count(front,
			client->tls ? FRONT_COUNT_tls_allocations : FRONT_COUNT_tcp_allocations);
	else if (!until_ms && client->until_ms)
		count(front, client->tls ? FRONT_COUNT_tls_allocations_ended
					 : FRONT_COUNT_tcp_allocations_ended);
	client->until_ms = until_ms;
}

// The lifetime that the relay grants: so long the connection may be silent.
static void learn_lifetime(
	struct front *front, struct client *client, const uint8_t *datagram, uint16_t length)
{
	struct stun_message message;
	struct stun_attribute attribute;
	uint32_t seconds;
	if (stun_parse(datagram, length, &message) == 0 && message.class == STUN_SUCCESS &&
		(message.method == STUN_ALLOCATE || message.method == STUN_REFRESH) &&
		stun_find(&message, STUN_LIFETIME, &attribute) &&
		stun_read_u32(&attribute, &seconds) == 0)
		client_set_allocation(
			front, client, seconds ? front->now_ms + seconds * 1000ull : 0);
}

void client_take(
	struct front *front, struct client *client, const uint8_t *datagram, uint16_t length)
{
	const struct stream_frame frame = stream_enclose(client->kind, datagram, length);
	const bool native = client->kind == STREAM_NATIVE;
	const uint8_t first = length > 0 ? datagram[0] : 0;
	const bool data =
		native ? first >= 5 && first <= 7 // the others are answers
		       : first >= FIRST_CHANNEL ||
				 (first == 0 && length > 1 && datagram[1] == DATA_INDICATION);
	unsigned dropped;
	if (client->state != CLIENT_OPEN)
		return;
	if (!native && first == FIRST_STUN_RESPONSE) {
		if (!requests_note_answer(client, datagram, length, front->now_ms))
			return;
		learn_lifetime(front, client, datagram, length);
	}
	uint8_t *at =
		queue_add(&client->queue, (uint32_t)frame.before + length + (uint32_t)frame.behind,
			data, front->now_ms, &dropped);
	count_slow_drops(front, client, dropped);
	if (!at) {
		clients_end(front, client, FRONT_COUNT_closed_slow);
		return;
	}
	memcpy(at, frame.header, frame.before);
	memcpy(at + frame.before, datagram, length);
	memset(at + frame.before + length, 0, frame.behind);
	count(front, FRONT_COUNT_sent);
	if (!client->blocked)
		clients_list(front, client);
}

// ---- in ----

bool client_keep(struct client *client, const uint8_t *bytes, size_t length)
{
	client->partial = length ? malloc(length) : NULL;
	client->partial_length = client->partial ? (uint32_t)length : 0;
	if (client->partial)
		memcpy(client->partial, bytes, length);
	return client->partial || length == 0;
}

// Sends on all whole datagrams. Returns how many bytes are left, or -errno.
static ssize_t relay(
	struct front *front, struct client *client, const uint8_t *bytes, size_t length)
{
	struct stream_piece piece;
	int found = 0;
	while ((found = stream_next(client->kind, bytes, length, &piece)) > 0) {
		if (!links_send(front, client, FRONT_DATAGRAM, piece.datagram, piece.length))
			client->drops[FRONT_DROP_to_worker]++;
		if (client->kind == STREAM_TURN && piece.datagram[0] == 0 &&
			piece.datagram[1] < REQUESTS_END)
			requests_keep(client, piece.datagram, piece.length, front->now_ms);
		count(front, FRONT_COUNT_received);
		client->deadline_ms = front->now_ms + SILENT_MS;
		bytes += piece.size;
		length -= piece.size;
	}
	return found < 0 ? found : (ssize_t)length;
}

// Returns true for a relay on loopback. It takes plain HTTP, because it has no certificate that a
// browser trusts.
static bool is_local(const struct front *front, const struct client *client)
{
	return special_range_loopback(&front->control.settings.listen[client->listen]);
}

// By its first byte.
static bool choose(const struct front *front, struct client *client, uint8_t first)
{
	client->kind = first == STREAM_FIRST_NATIVE ? STREAM_NATIVE : STREAM_TURN;
	if (first <= STREAM_FIRST_TURN_LAST || first == STREAM_FIRST_NATIVE) {
		client->state = CLIENT_OPEN;
		unsent_limit(client->fd);
	} else if ((client->tls || client->proxied || is_local(front, client)) &&
		   page_is_request_start(first)) {
		client->state = CLIENT_PAGE;
	} else {
		return false;
	}
	return true;
}

// Returns true if a plain request comes from a page on this machine. Any other web site could fill
// the store, and recognise the user by the relay's key.
static bool admit_plain(
	struct front *front, struct client *client, const uint8_t *request, size_t length)
{
	const uint8_t *end = memmem(request, length, "\r\n\r\n", 4);
	if (end && page_has_local_origin(request, (size_t)(end + 2 - request)))
		return true;
	if (end || length >= PAGE_REQUEST_MAX || !client_keep(client, request, length))
		clients_end(front, client, FRONT_COUNT_closed_unknown);
	return false;
}

static void answer_page(
	struct front *front, struct client *client, const uint8_t *request, size_t length)
{
	size_t size;
	unsigned dropped;
	if (!client->tls && !client->proxied && !admit_plain(front, client, request, length))
		return;
	if (!client->pins && !client->queue.first && page_is_for_services(request, length) &&
		tunnel_begin(front, client, TUNNEL_SERVICES, request, length))
		return;
	if (client->tls && !client->queue.first && credentials_are_asked(request, length) &&
		tunnel_begin(front, client, TUNNEL_CREDENTIALS, request, length))
		return;
	const char *page = page_answer(request, length, &size);
	if (!page) {
		if (length >= PAGE_REQUEST_MAX || !client_keep(client, request, length))
			clients_end(front, client, FRONT_COUNT_closed_malformed);
		return;
	}
	if (page == front_page && !pacer_try_charge(&front->limits->pacer, size)) {
		page = page_unavailable;
		size = strlen(page);
	}
	if (page != front_page)
		pacer_charge(&front->limits->pacer, size);
	uint8_t *at = queue_add(&client->queue, (uint32_t)size, false, front->now_ms, &dropped);
	if (!at) {
		clients_end(front, client, FRONT_COUNT_none);
		return;
	}
	memcpy(at, page, size);
	count(front, FRONT_COUNT_pages);
	clients_list(front, client);
}

// Returns the counter for a connection that speaks no known protocol.
static enum front_counter reason_to_close(const uint8_t *bytes, size_t length)
{
	struct proxy_header header;
	const bool is_header = proxy_header_parse(bytes, length, &header) > 0;
	sodium_memzero(&header, sizeof(header));
	return is_header ? FRONT_COUNT_proxy_unnamed : FRONT_COUNT_closed_unknown;
}

// bytes: what was kept, and what has come.
static void take(struct front *front, struct client *client, const uint8_t *bytes, size_t length)
{
	if (client->state != CLIENT_OPEN && client->state != CLIENT_PAGE &&
		(reason_to_close(bytes, length) == FRONT_COUNT_proxy_unnamed ||
			!choose(front, client, bytes[0]))) {
		clients_end(front, client, reason_to_close(bytes, length));
		return;
	}
	if (client->state == CLIENT_PAGE) {
		answer_page(front, client, bytes, length);
		return;
	}
	if (front->gap.lasts && client->kind == STREAM_NATIVE) { // it may have another relay
		clients_end(front, client, FRONT_COUNT_none);
		return;
	}
	ssize_t left = relay(front, client, bytes, length);
	if (left < 0)
		clients_end(front, client,
			left == -EMSGSIZE ? FRONT_COUNT_closed_too_big
					  : FRONT_COUNT_closed_malformed);
	else if (!client_keep(client, bytes + length - (size_t)left, (size_t)left))
		clients_end(front, client, FRONT_COUNT_none);
}

ssize_t client_read(struct client *client, uint8_t *bytes, size_t room)
{
	if (client->tls)
		return tls_read(client->tls, bytes, room);
	ssize_t length = recv(client->fd, bytes, room, MSG_DONTWAIT);
	return length < 0 ? -errno : length;
}

void client_receive(
	struct front *front, struct client *client, const uint8_t *received, size_t size)
{
	static thread_local uint8_t bytes[STREAM_PIECE_MAX + READ_SIZE];
	static_assert((int)PAGE_REQUEST_MAX <= (int)STREAM_PIECE_MAX, "also kept");
	static_assert((int)READ_SIZE >= (int)TLS_READ_MIN, "room for all that is whole");
	const size_t kept = client->partial_length;
	ssize_t length = (ssize_t)size;
	if (!received)
		length = client_read(client, bytes + kept, READ_SIZE);
	else if (client->tls)
		length = tls_open(client->tls, received, size, bytes + kept);
	else
		memcpy(bytes + kept, received, size);
	if (length == -EAGAIN)
		return;
	if (length <= 0) {
		clients_end(front, client, FRONT_COUNT_none);
		return;
	}
	if (client->partial) {
		memcpy(bytes, client->partial, kept);
		sodium_memzero(client->partial, kept);
		free(client->partial);
		client->partial = NULL;
		client->partial_length = 0;
	}
	front->nap.backlog |= length >= LARGE_READ;
	take(front, client, bytes, kept + (size_t)length);
	sodium_memzero(bytes, kept + (size_t)length);
	if (client->state != CLIENT_CLOSED && client->state != CLIENT_TUNNEL && client->tls &&
		tls_holds(client->tls))
		client_receive(front, client, NULL, 0);
}

// Once; epoll tells if there is more.
static void receive(struct front *front, struct client *client)
{
	if (links_have_room(front, client))
		client_receive(front, client, NULL, 0);
	else
		front->links.full = true;
}

// ---- the beginning ----

// Moves a client from the epoll `from` to that of its new state. Returns false if that has ended
// it.
static bool enter(struct front *front, struct client *client, int from, enum client_state state)
{
	epoll_ctl(from, EPOLL_CTL_DEL, client->fd, NULL);
	client->state = (uint8_t)state;
	if (front_watch(front, client->fd, (uint64_t)(uintptr_t)client, EPOLLIN, true) == 0)
		return true;
	clients_end(front, client, FRONT_COUNT_handshakes_failed);
	return false;
}

static void shake(struct front *front, struct client *client)
{
	int result = tls_shake(client->tls);
	if (front->limits->pacer.rate != 0)
		pacer_charge(&front->limits->pacer, tls_take_sent(client->tls));
	if (result == 0) {
		count(front, FRONT_COUNT_handshakes);
		watch(front, client, false);
		if (enter(front, client, front->handshakes.running, CLIENT_SECRET) &&
			tls_holds(client->tls))
			client_receive(front, client, NULL, 0);
	} else if (result == -EAGAIN) {
		watch(front, client, tls_wants_write(client->tls));
	} else {
		clients_end(front, client, FRONT_COUNT_handshakes_failed);
	}
}

// It is its turn.
void client_shake(struct front *front, struct client *client)
{
	client->deadline_ms = front->now_ms + FIRST_MS; // waiting took none of its time
	if (enter(front, client, front->handshakes.epoll, CLIENT_HANDSHAKE))
		shake(front, client);
}

static void wait_to_shake(struct front *front, struct client *client)
{
	if (handshakes_admit(front, client)) {
		enter(front, client, front->epoll, CLIENT_HANDSHAKE); // its hello is still unread
		return;
	}
	count(front, FRONT_COUNT_handshakes_waited);
	client->state = CLIENT_WAITS;
	client->deadline_ms = front->now_ms + SILENT_MS; // it has said what it had to
}

// Has epoll tell when so many bytes are there: they stay in the socket.
static void want(struct client *client, size_t bytes)
{
	const int least = (int)bytes;
	if (client->wanted == bytes)
		return;
	client->wanted = (uint16_t)bytes;
	setsockopt(client->fd, SOL_SOCKET, SO_RCVLOWAT, &least, sizeof(least));
}

// If small segments fill the socket's buffer, epoll tells of it before all wanted bytes are there.
// With `once`, it does not repeat that until more has come.
static void watch_hello(struct front *front, struct client *client, bool once)
{
	if (client->once == once)
		return;
	client->once = once;
	front_watch(front, client->fd, (uint64_t)(uintptr_t)client,
		EPOLLIN | EPOLLRDHUP | (once ? EPOLLET : 0u), false);
}

// A front with only one port, or behind a proxy, needs that port for letters.
static bool is_at_port_of_credentials(const struct front *front, const struct client *client)
{
	const struct front_settings *settings = &front->control.settings;
	return !client->proxied && settings->port_count > 1 &&
	       credentials_own_port(client->fd, &settings->listen[client->listen]);
}

static void begin_tls(struct front *front, struct client *client, const struct hello *hello)
{
	want(client, 1);
	watch_hello(front, client, false);
	client->pins = hello_is_for_services(hello) && !is_at_port_of_credentials(front, client);
	int given = client->pins ? services_give(front, client, client->fd) : -ENOTCONN;
	if (given != -ENOTCONN) {
		if (given != 0)
			tls_refuse(client->fd, TLS_INTERNAL_ERROR);
		clients_end(front, client,
			given == 0 ? FRONT_COUNT_to_services : FRONT_COUNT_services_busy);
		return;
	}
	client->tls = front->tls ? tls_begin(front->tls, client->fd) : NULL;
	if (!client->tls) {
		tls_refuse(client->fd, TLS_INTERNAL_ERROR);
		clients_end(front, client, FRONT_COUNT_handshakes_failed);
		return;
	}
	count(front, FRONT_COUNT_tls_begun);
	wait_to_shake(front, client);
}

// ended: no more will come, and epoll would tell so again and again.
static void look(struct front *front, struct client *client, bool ended)
{
	static thread_local uint8_t bytes[HELLO_MAX];
	struct hello hello;
	size_t needed;
	ssize_t length = recv(client->fd, bytes, sizeof(bytes), MSG_PEEK | MSG_DONTWAIT);
	if (length < 0 && errno == EAGAIN)
		return;
	if (length <= 0) {
		clients_end(front, client, FRONT_COUNT_none);
		return;
	}
	if (bytes[0] != HELLO_FIRST) {
		sodium_memzero(bytes, (size_t)length);
		receive(front, client);
		return;
	}
	int found = hello_read(bytes, (size_t)length, &hello, &needed);
	if (found > 0) {
		begin_tls(front, client, &hello);
	} else if (found < 0 || ended) {
		tls_refuse(client->fd, TLS_DECODE_ERROR);
		clients_end(front, client, FRONT_COUNT_closed_unknown);
	} else {
		watch_hello(front, client, client->wanted == needed);
		want(client, needed);
	}
}

void client_ready(struct front *front, struct client *client, uint32_t events)
{
	switch (client->state) {
	case CLIENT_NEW:
		look(front, client, events & EPOLLRDHUP);
		return;
	case CLIENT_PROXY:
		origin_ready(front, client, events & EPOLLRDHUP);
		return;
	case CLIENT_TUNNEL:
		tunnel_ready(front, client);
		return;
	case CLIENT_HANDSHAKE:
		shake(front, client);
		return;
	case CLIENT_WAITS:
	case CLIENT_CLOSED:
		return;
	default:
		if (events & EPOLLOUT)
			client_flush(front, client);
		if (client->state != CLIENT_CLOSED && events & (EPOLLIN | EPOLLHUP | EPOLLERR))
			receive(front, client);
	}
}
