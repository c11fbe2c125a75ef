// SPDX-License-Identifier: BSD-3-Clause
// See core_io.h.
#include "endpoint/io/core_io.h"

#include "endpoint/io/datagram_train.h"
#include "endpoint/io/network_watch.h"
#include "endpoint/io/socket_address.h"
#include "lib/host/clock_ms.h"

#include <uv.h>

#include <errno.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum {
	BATCH = 8,      // datagrams that one system call receives
	BATCHES = 8,    // before other sockets have their turn
	ERRORS = 64,    // likewise
	SETTLE_MS = 50, // a change of network comes as many small ones
	TOGETHER_MAX = 65536,
	REST_MS = 2,
	REST_BELOW = 256 * 1024, // bytes; more may be too much for the socket's buffer
};

struct core_socket {
	struct core_io *io;
	uv_poll_t poll;
	int fd; // -1: shut
	unsigned number;
	uint8_t family;
};

struct core_io {
	const struct core_io_calls *calls;
	void *context;
	uv_loop_t *loop;
	struct core_socket *sockets[CORE_IO_SOCKETS]; // NULL: free
	uv_timer_t timer, settle;
	uv_prepare_t before_waiting;
	struct datagram_train train;
	struct network_watch watch;
	unsigned handles; // not closed yet
	bool closing;
	bool ticking;
	bool settling, changed; // changes of the network are being gathered; there were some
	void (*closed)(void *context);
	const struct core_io_detour *detour; // NULL: none
	void *detour_context;
	bool bulk;       // much goes and comes
	size_t together; // bytes that came together, since a socket was found readable
	uv_timer_t rest;
	struct core_socket *resting; // NULL: none
	size_t room;                 // for each that is received
	uint8_t *datagrams;          // BATCH of them
};

struct endpoint_time core_io_now(void)
{
	struct timespec wall;
	clock_gettime(CLOCK_REALTIME, &wall);
	return (struct endpoint_time){
		.monotonic_ms = clock_ms(CLOCK_MONOTONIC),
		.wall_s = (uint64_t)wall.tv_sec,
	};
}

// ---- time ----

static void on_timer(uv_timer_t *timer)
{
	struct core_io *io = timer->data;

	io->ticking = true;
	core_io_deadline(io, io->calls->tick(io->context));
	io->ticking = false;
}

void core_io_deadline(struct core_io *io, uint64_t at)
{
	if (io->closing)
		return;
	if (at == ENDPOINT_NEVER) {
		uv_timer_stop(&io->timer);
		return;
	}
	uv_timer_start(&io->timer, on_timer, core_io_timeout(io->loop, at, io->ticking ? 1 : 0), 0);
}

uint64_t core_io_timeout(const struct uv_loop_s *loop, uint64_t at, uint64_t least)
{
	const uint64_t now = uv_now(loop);
	return at > now + least ? at - now : least;
}

// ---- sockets ----

static struct core_socket *find(const struct core_io *io, unsigned number)
{
	return number < CORE_IO_SOCKETS ? io->sockets[number] : NULL;
}

static void read_errors(struct core_socket *socket)
{
	struct core_io *io = socket->io;
	struct udp_error error;

	for (unsigned i = 0; i < ERRORS && socket->fd >= 0 && udp_socket_error(socket->fd, &error);
		i++)
		if (io->calls->icmp_error != NULL)
			io->calls->icmp_error(io->context, socket->number, &error);
}

static void deliver(struct core_socket *socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	struct core_io *io = socket->io;

	if (size <= CORE_IO_DATAGRAM_MAX &&
		(io->detour == NULL ||
			!io->detour->receive(io->detour_context, source, data, size)))
		io->calls->receive(io->context, socket->number, source, data, size);
}

// A call may shut the socket, or close everything.
static void deliver_pieces(struct core_socket *socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, size_t piece)
{
	for (size_t at = 0; at < size && socket->fd >= 0; at += piece)
		deliver(socket, source, data + at, size - at < piece ? size - at : piece);
}

// From now on the kernel may put together what comes. Without memory it does not.
static void expect_together(struct core_io *io)
{
	uint8_t *larger = malloc((size_t)BATCH * TOGETHER_MAX);

	io->bulk = larger != NULL;
	if (larger == NULL)
		return;
	free(io->datagrams);
	io->datagrams = larger;
	io->room = TOGETHER_MAX;
	for (unsigned i = 0; i < CORE_IO_SOCKETS; i++)
		if (io->sockets[i] != NULL)
			datagram_train_expect(io->sockets[i]->fd);
}

// False: there are no more for now.
static bool read_batch(struct core_socket *socket)
{
	struct core_io *io = socket->io;
	struct sockaddr_storage sources[BATCH];
	struct mmsghdr messages[BATCH] = {0};
	struct iovec rooms[BATCH];
	alignas(struct cmsghdr) uint8_t controls[BATCH][CMSG_SPACE(sizeof(int))];

	if (io->bulk && io->room < TOGETHER_MAX)
		expect_together(io);
	for (unsigned i = 0; i < BATCH; i++) {
		rooms[i] = (struct iovec){io->datagrams + i * io->room, io->room};
		messages[i].msg_hdr = (struct msghdr){.msg_name = &sources[i],
			.msg_namelen = sizeof(sources[i]),
			.msg_iov = &rooms[i],
			.msg_iovlen = 1,
			.msg_control = controls[i],
			.msg_controllen = sizeof(controls[i])};
	}
	int count = recvmmsg(socket->fd, messages, BATCH, 0, NULL);
	if (count < 0)
		return errno != EAGAIN; // what ICMP has said, once more
	for (int i = 0; i < count && socket->fd >= 0; i++) {
		if ((messages[i].msg_hdr.msg_flags & MSG_TRUNC) != 0)
			continue;
		struct endpoint_transport source =
			socket_address_read((const struct sockaddr *)&sources[i]);
		size_t size = messages[i].msg_len,
		       piece = datagram_train_piece(&messages[i].msg_hdr);
		io->together += piece > 0 ? size : 0;
		deliver_pieces(socket, &source, (const uint8_t *)rooms[i].iov_base, size,
			piece > 0 ? piece : size);
	}
	return count == BATCH;
}

static void on_rested(uv_timer_t *timer);

// A file comes in pieces that are shorter than a wake-up takes. So the program looks again a little
// later, when there are several.
static void read_socket(struct core_socket *socket)
{
	struct core_io *io = socket->io;
	const bool burst = io->bulk && io->calls->burst != NULL;
	if (burst)
		io->calls->burst(io->context, true);
	io->together = 0;
	for (unsigned i = 0; i < BATCHES && socket->fd >= 0 && read_batch(socket); i++)
		;
	if (burst)
		io->calls->burst(io->context, false);
	if (socket->fd >= 0 && io->resting == NULL && io->together > 0 &&
		io->together < REST_BELOW) {
		io->resting = socket;
		uv_poll_stop(&socket->poll);
		uv_timer_start(&io->rest, on_rested, REST_MS, 0);
	}
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
	struct core_socket *socket = poll->data;

	if (status < 0 || (events & UV_PRIORITIZED) != 0)
		read_errors(socket);
	read_socket(socket);
	// Another loop may do the waiting for this one, and then before_waiting comes too late.
	datagram_train_go(&socket->io->train);
	// libuv stops after an error that has been read by now.
	if (status < 0 && socket->fd >= 0 && socket->io->resting != socket)
		uv_poll_start(poll, UV_READABLE | UV_PRIORITIZED, on_readable);
}

static void on_rested(uv_timer_t *timer)
{
	struct core_io *io = timer->data;
	struct core_socket *socket = io->resting;

	io->resting = NULL;
	read_socket(socket);
	if (socket->fd >= 0 && io->resting == NULL)
		uv_poll_start(&socket->poll, UV_READABLE | UV_PRIORITIZED, on_readable);
}

int core_io_open(struct core_io *io, int number, const struct udp_socket_options *options)
{
	unsigned n = number == CORE_IO_ANY ? 0 : (unsigned)number;

	while (number == CORE_IO_ANY && n < CORE_IO_SOCKETS && io->sockets[n] != NULL)
		n++;
	if (n >= CORE_IO_SOCKETS)
		return -EMFILE;
	struct core_socket *socket = calloc(1, sizeof(*socket));
	if (socket == NULL)
		return -ENOMEM;
	socket->fd = udp_socket_open(options);
	int result =
		socket->fd < 0 ? socket->fd : uv_poll_init(io->loop, &socket->poll, socket->fd);
	if (result < 0) {
		if (socket->fd >= 0)
			close(socket->fd);
		free(socket);
		return result;
	}
	socket->io = io;
	socket->number = n;
	socket->family = options->family;
	socket->poll.data = socket;
	io->sockets[n] = socket;
	io->handles++;
	if (io->room == TOGETHER_MAX)
		datagram_train_expect(socket->fd);
	uv_poll_start(&socket->poll, UV_READABLE | UV_PRIORITIZED, on_readable);
	return (int)n;
}

bool core_io_is_open(const struct core_io *io, unsigned number)
{
	return find(io, number) != NULL;
}

int core_io_descriptor(const struct core_io *io, unsigned number)
{
	const struct core_socket *socket = find(io, number);
	return socket != NULL ? socket->fd : -1;
}

uint16_t core_io_port(const struct core_io *io, unsigned number)
{
	const struct core_socket *socket = find(io, number);
	return socket != NULL ? udp_socket_port(socket->fd) : 0;
}

int core_io_send_udp(struct core_io *io, unsigned number,
	const struct endpoint_transport *destination, const void *data, size_t size, unsigned hops)
{
	const struct core_socket *socket = find(io, number);
	return socket != NULL ? udp_socket_send(socket->fd, destination, data, size, hops) : -EBADF;
}

int core_io_send(struct core_io *io, unsigned number, const struct endpoint_transport *destination,
	const void *data, size_t size, unsigned hops)
{
	if (io->detour != NULL && find(io, number) != NULL &&
		io->detour->send(io->detour_context, number, destination, data, size))
		return 0;
	return core_io_send_udp(io, number, destination, data, size, hops);
}

static void before_waiting(uv_prepare_t *prepare)
{
	struct core_io *io = prepare->data;

	datagram_train_go(&io->train);
	// The time that this turn's timers took must not add to the wait.
	uv_update_time(io->loop);
}

void core_io_send_bulk(struct core_io *io, unsigned number,
	const struct endpoint_transport *destination, const void *data, size_t size)
{
	const struct core_socket *socket = find(io, number);

	if (socket == NULL || (io->detour != NULL && io->detour->send(io->detour_context, number,
							     destination, data, size)))
		return;
	io->bulk = true;
	datagram_train_add(&io->train, socket->fd, destination, data, size);
}

void core_io_forbid_fragments(struct core_io *io, bool whole)
{
	datagram_train_go(&io->train);
	for (unsigned i = 0; i < CORE_IO_SOCKETS; i++)
		if (io->sockets[i] != NULL)
			socket_address_allow_fragments(
				io->sockets[i]->fd, io->sockets[i]->family, !whole);
}

void core_io_deliver(struct core_io *io, unsigned number, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	if (!io->closing)
		io->calls->receive(io->context, number, source, data, size);
}

void core_io_set_detour(struct core_io *io, const struct core_io_detour *detour, void *context)
{
	io->detour = detour;
	io->detour_context = context;
}

struct uv_loop_s *core_io_loop(const struct core_io *io)
{
	return io->loop;
}

static void on_socket_closed(uv_handle_t *handle)
{
	struct core_socket *socket = handle->data;
	struct core_io *io = socket->io;

	free(socket);
	core_io_release(io);
}

void core_io_close_socket(struct core_io *io, unsigned number)
{
	struct core_socket *socket = find(io, number);

	if (socket == NULL)
		return;
	if (io->train.fd == socket->fd)
		datagram_train_go(&io->train);
	if (io->resting == socket) {
		io->resting = NULL;
		uv_timer_stop(&io->rest);
	}
	io->sockets[number] = NULL;
	uv_close((uv_handle_t *)&socket->poll, on_socket_closed);
	close(socket->fd);
	socket->fd = -1;
}

// ---- the network ----

static void on_settled(uv_timer_t *timer)
{
	struct core_io *io = timer->data;

	io->settling = io->changed;
	if (!io->changed)
		return;
	io->changed = false;
	uv_timer_start(&io->settle, on_settled, SETTLE_MS, 0);
	if (io->detour != NULL)
		io->detour->network_changed(io->detour_context);
	io->calls->network_changed(io->context);
}

static void on_network(void *context)
{
	struct core_io *io = context;

	if (io->closing)
		return;
	io->changed = true;
	if (!io->settling)
		on_settled(&io->settle);
}

// ---- making and closing ----

struct core_io *core_io_create(
	struct uv_loop_s *loop, const struct core_io_calls *calls, void *context)
{
	struct core_io *io = calloc(1, sizeof(*io));

	if (io == NULL)
		return NULL;
	io->room = CORE_IO_DATAGRAM_MAX;
	io->datagrams = malloc(BATCH * io->room);
	if (io->datagrams == NULL) {
		free(io);
		return NULL;
	}
	datagram_train_begin(&io->train);
	io->loop = loop;
	io->calls = calls;
	io->context = context;
	uv_timer_init(loop, &io->timer); // cannot fail
	uv_timer_init(loop, &io->settle);
	uv_timer_init(loop, &io->rest);
	uv_prepare_init(loop, &io->before_waiting);
	io->timer.data = io->settle.data = io->rest.data = io->before_waiting.data = io;
	uv_prepare_start(&io->before_waiting, before_waiting);
	uv_unref((uv_handle_t *)&io->before_waiting);
	io->handles = 4;
	if (calls->network_changed != NULL)
		network_watch_start(&io->watch, loop, on_network, io);
	return io;
}

void core_io_hold(struct core_io *io)
{
	io->handles++;
}

void core_io_release(struct core_io *io)
{
	if (--io->handles > 0)
		return;
	void (*closed)(void *context) = io->closed;
	void *context = io->context;
	datagram_train_end(&io->train);
	free(io->datagrams);
	free(io);
	closed(context);
}

static void on_closed(uv_handle_t *handle)
{
	core_io_release(handle->data);
}

static void on_watch_closed(void *context)
{
	core_io_release(context);
}

void core_io_close(struct core_io *io, void (*closed)(void *context))
{
	io->closing = true;
	io->closed = closed;
	for (unsigned i = 0; i < CORE_IO_SOCKETS; i++)
		core_io_close_socket(io, i);
	if (network_watch_stop(&io->watch, on_watch_closed))
		io->handles++;
	uv_close((uv_handle_t *)&io->timer, on_closed);
	uv_close((uv_handle_t *)&io->settle, on_closed);
	uv_close((uv_handle_t *)&io->rest, on_closed);
	uv_close((uv_handle_t *)&io->before_waiting, on_closed);
}

bool core_io_closing(const struct core_io *io)
{
	return io->closing;
}
