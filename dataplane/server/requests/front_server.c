// SPDX-License-Identifier: BSD-3-Clause
// See front_server.h.

#include "dataplane/server/requests/front_server.h"

#include "dataplane/api/front.h"
#include "dataplane/server/command_all.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/host/host.h"
#include "dataplane/server/requests/summary.h"
#include "dataplane/worker/front.h"
#include "lib/host/listener.h"

#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
	MODE = 0666, // any user may connect, and is then asked who it is
	DESCRIPTORS = 1 + 2 * FRONT_WORKERS_MAX,
};
static_assert((int)FRONT_WORKERS_MAX == (int)WORKERS_MAX, "a ring for each");

void front_server_init(struct front_server *server, int epoll)
{
	*server = (struct front_server){.epoll = epoll, .listen = -1};
	for (unsigned i = 0; i < FRONTS_MAX; i++) {
		server->places[i].connection = -1;
		for (unsigned k = 0; k < FRONT_THREADS_MAX; k++)
			server->places[i].wake[k] = -1;
	}
}

static int watch(const struct front_server *server, int fd, uint64_t tag)
{
	struct epoll_event event = {.events = EPOLLIN, .data.u64 = tag};
	return epoll_ctl(server->epoll, EPOLL_CTL_ADD, fd, &event) ? -errno : 0;
}

static void close_one(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

// ---- the rings ----

static void pair_free(struct front_ring_pair *pair)
{
	// What the front has not read any more.
	if (pair->rings.memory)
		explicit_bzero(pair->rings.ring[0].bytes, FRONT_RING),
			explicit_bzero(pair->rings.ring[1].bytes, FRONT_RING);
	front_unmap(&pair->rings);
}

static void fronts_free(struct front_place *place, unsigned workers)
{
	for (unsigned w = 0; place->fronts && w < workers; w++) {
		for (unsigned i = 0; i < FRONT_THREADS_MAX; i++)
			pair_free(&place->fronts[w].pairs[i]);
		close_one(&place->fronts[w].wake);
		close_one(&place->fronts[w].wake_end);
	}
	for (unsigned i = 0; i < FRONT_THREADS_MAX; i++)
		close_one(&place->wake[i]);
	free(place->fronts);
	place->fronts = NULL;
}

// Memory that nobody can make smaller under the worker that reads it.
static int make_memory(void)
{
	int fd = memfd_create("front", MFD_CLOEXEC | MFD_ALLOW_SEALING);
	if (fd < 0)
		return -errno;
	if (ftruncate(fd, FRONT_MEMORY) == 0 &&
		fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) == 0)
		return fd;
	int result = -errno;
	close(fd);
	return result;
}

static int send_welcome(
	int to, const int *descriptors, unsigned count, const struct front_welcome *welcome)
{
	struct iovec part = {(void *)(uintptr_t)welcome, sizeof(*welcome)};
	union {
		struct cmsghdr header;
		uint8_t room[CMSG_SPACE(DESCRIPTORS * sizeof(int))];
	} control = {0};
	struct msghdr message = {
		.msg_iov = &part,
		.msg_iovlen = 1,
		.msg_control = &control,
		.msg_controllen = CMSG_SPACE(count * sizeof(int)),
	};
	control.header = (struct cmsghdr){.cmsg_len = CMSG_LEN(count * sizeof(int)),
		.cmsg_level = SOL_SOCKET,
		.cmsg_type = SCM_RIGHTS};
	memcpy(CMSG_DATA(&control.header), descriptors, count * sizeof(int));
	return sendmsg(to, &message, MSG_NOSIGNAL | MSG_DONTWAIT) < 0 ? -errno : 0;
}

// Tells a front if its connections should wait when this dataplane is gone.
static void tell_keeps(const struct front_place *place, bool keeps)
{
	if (place->fronts)
		place->fronts->pairs[0].rings.ring[0].ends->keeps = keeps;
}

// Makes the rings of one of the front's threads, and hands the front its ends.
static int thread_make(struct dataplane *dataplane, struct front_place *place, unsigned thread)
{
	const unsigned workers = dataplane->worker_count;
	const struct front_welcome welcome = {.version = FRONT_VERSION,
		.workers = (uint16_t)workers,
		.ways = place->fronts->ways,
		.threads = FRONT_THREADS_MAX};
	int descriptors[DESCRIPTORS], pipes[2];
	unsigned count = 0;
	if (pipe2(pipes, O_NONBLOCK | O_CLOEXEC) != 0)
		return -errno;
	descriptors[count++] = pipes[0];
	place->wake[thread] = pipes[1];
	int result = 0;
	for (unsigned w = 0; result == 0 && w < workers; w++) {
		struct front_ring_pair *pair = &place->fronts[w].pairs[thread];
		const int memory = make_memory();
		result = memory < 0 ? memory : front_map(memory, &pair->rings);
		const struct front_ring *ring = &pair->rings.ring[FRONT_TO_WORKER];
		if (result == 0 && ring->ends)
			ring->ends->worker_cpu = 1u + dataplane->workers[w]->core;
		pair->wake_front = pipes[1];
		descriptors[count++] = memory;
		descriptors[count++] = place->fronts[w].wake_end;
	}
	for (unsigned w = 0; result == 0 && w < workers; w++) {
		struct worker_front *front = &place->fronts[w];
		struct front_ring *ring = &front->pairs[thread].rings.ring[FRONT_TO_WORKER];
		// The worker may be asleep already, and has not said so here.
		front_announce_sleep(ring);
		atomic_store_explicit(&front->threads, thread + 1, memory_order_release);
	}
	if (result == 0 && thread == 0)
		tell_keeps(place, dataplane->front.keeps);
	if (result == 0)
		result = send_welcome(place->connection, descriptors, count, &welcome);
	close_one(&descriptors[0]);
	for (unsigned i = 1; i < count; i += 2)
		close_one(&descriptors[i]);
	return result;
}

static int fronts_make(struct dataplane *dataplane, struct front_place *place)
{
	const unsigned workers = dataplane->worker_count;
	const unsigned number = (unsigned)(place - dataplane->front.places);
	int pipes[2];
	place->fronts = calloc(workers, sizeof(*place->fronts));
	if (!place->fronts)
		return -ENOMEM;
	for (unsigned w = 0; w < workers; w++)
		place->fronts[w].wake = place->fronts[w].wake_end = -1;
	for (unsigned w = 0; w < workers; w++) {
		struct worker_front *front = &place->fronts[w];
		front->ways = (uint8_t)(number * (WAYS_MAX / FRONTS_MAX));
		front->large = dataplane->host ? host_buffers(dataplane->host) : NULL;
		if (pipe2(pipes, O_NONBLOCK | O_CLOEXEC) != 0)
			return -errno;
		front->wake = pipes[0];
		front->wake_end = pipes[1];
	}
	return thread_make(dataplane, place, 0);
}

static void tell_workers(
	struct dataplane *dataplane, struct front_place *place, struct worker_front *fronts)
{
	const struct command_front command = {fronts};
	const struct command_request request = {.id = (uint32_t)(place - dataplane->front.places)};
	dataplane->front.changes = place;
	dataplane->front.told = dataplane->worker_count;
	command_all_submit(dataplane, COMMAND_FRONT, &request, &command, sizeof(command));
}

// ---- the connection ----

// Returns the place for the front that has connected, or NULL if it is refused. A front gets the
// place that it had with the last dataplane, because its clients' ways depend on that.
static struct front_place *take_place(struct front_server *server, int fd)
{
	struct front_place *found = NULL;
	struct ucred peer;
	socklen_t size = sizeof(peer);
	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 ||
		(peer.uid != server->uid && peer.uid != 0 && peer.uid != geteuid()))
		return NULL;
	const uint32_t process = (uint32_t)peer.pid;
	for (unsigned i = 0; i < FRONTS_MAX && !(found && found->process == process); i++) {
		struct front_place *place = &server->places[i];
		if (!place->fronts && (!found || place->process == process ||
					      (found->process && !place->process)))
			found = place;
	}
	if (found)
		found->process = process;
	return found;
}

static void front_arrives(struct dataplane *dataplane)
{
	struct front_server *server = &dataplane->front;
	if (server->changes || !command_all_free(dataplane))
		return; // soon
	int fd = accept4(server->listen, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (fd < 0)
		return;
	// One that is refused sees the connection end, and tries again.
	struct front_place *place = take_place(server, fd);
	if (!place) {
		close(fd);
		return;
	}
	const uint64_t tag = FRONT_EPOLL_CONNECTION + (uint64_t)(place - server->places);
	place->connection = fd;
	if (fronts_make(dataplane, place) != 0 || watch(server, fd, tag) != 0) {
		fronts_free(place, dataplane->worker_count);
		close_one(&place->connection);
		return;
	}
	summary_save(dataplane);
	tell_workers(dataplane, place, place->fronts);
}

static void front_ends(struct dataplane *dataplane, struct front_place *place)
{
	if (place->connection < 0 || dataplane->front.changes || !command_all_free(dataplane))
		return; // soon
	close_one(&place->connection);
	place->ending = true;
	place->process = 0;
	tell_workers(dataplane, place, NULL);
}

static bool more(struct dataplane *dataplane, struct front_place *place)
{
	struct front_more message;
	const ssize_t length =
		recv(place->connection, &message, sizeof(message), MSG_DONTWAIT | MSG_TRUNC);
	if (length < 0 && errno == EAGAIN)
		return true;
	const struct worker_front *first = place->fronts;
	if (length != sizeof(message) || message.thread != first->threads ||
		message.thread >= FRONT_THREADS_MAX ||
		(message.thread > 1 && message.key != first->key))
		return false;
	for (unsigned w = 0; message.thread == 1 && w < dataplane->worker_count; w++)
		place->fronts[w].key = message.key;
	return thread_make(dataplane, place, message.thread) == 0;
}

// It asks for rings, or has gone.
static void front_speaks(struct dataplane *dataplane, struct front_place *place)
{
	if (place->connection < 0 || more(dataplane, place))
		return;
	shutdown(place->connection, SHUT_RDWR); // epoll tells again until it has ended
	front_ends(dataplane, place);
}

void front_server_reported(struct dataplane *dataplane)
{
	struct front_server *server = &dataplane->front;
	if (--server->told > 0)
		return;
	struct front_place *place = server->changes;
	server->changes = NULL;
	if (place->ending)
		fronts_free(place, dataplane->worker_count);
	place->ending = false;
}

void front_server_ready(struct dataplane *dataplane, uint64_t tag)
{
	if (tag == FRONT_EPOLL_LISTEN)
		front_arrives(dataplane);
	else
		front_speaks(dataplane, &dataplane->front.places[tag - FRONT_EPOLL_CONNECTION]);
}

void front_server_tick(struct dataplane *dataplane, uint64_t now_ms)
{
	for (unsigned i = 0; i < FRONTS_MAX; i++) {
		struct worker_front *fronts = dataplane->front.places[i].fronts;
		for (unsigned w = 0; fronts && w < dataplane->worker_count; w++)
			if (fronts[w].large_used) {
				fronts[w].large_used = false;
				host_used(dataplane->host, now_ms);
			}
	}
}

// ---- the socket ----

static int listen_on(struct dataplane *dataplane)
{
	struct front_server *server = &dataplane->front;
	// Workers write into the front's pipe, which may have lost its reader.
	signal(SIGPIPE, SIG_IGN);
	// [node] run is ours alone (socket_claim).
	const int fd = listener_replace(dataplane->config->node.run, "rings.sock", MODE);
	if (fd < 0)
		return fd;
	const int result = watch(server, fd, FRONT_EPOLL_LISTEN);
	if (result < 0) {
		close(fd);
		return result;
	}
	server->listen = fd;
	return 0;
}

void front_server_keep(struct dataplane *dataplane)
{
	struct front_server *server = &dataplane->front;
	if (server->listen >= 0 && listener_renew(server->listen, MODE) > 0)
		watch(server, server->listen, FRONT_EPOLL_LISTEN);
}

static void stop_listening(struct dataplane *dataplane)
{
	if (dataplane->front.listen >= 0)
		listener_remove(dataplane->config->node.run, "rings.sock");
	close_one(&dataplane->front.listen);
}

int front_server_set(struct dataplane *dataplane, const struct api_front_serve *serve)
{
	struct front_server *server = &dataplane->front;
	if (serve->on > 1)
		return -EINVAL;
	server->uid = serve->uid;
	if (serve->on)
		return server->listen >= 0 ? 0 : listen_on(dataplane);
	stop_listening(dataplane);
	// The fronts see it, and go.
	for (unsigned i = 0; i < FRONTS_MAX; i++) {
		tell_keeps(&server->places[i], false);
		if (server->places[i].connection >= 0)
			shutdown(server->places[i].connection, SHUT_RDWR);
	}
	return 0;
}

void front_server_close(struct dataplane *dataplane)
{
	struct front_server *server = &dataplane->front;
	stop_listening(dataplane);
	for (unsigned i = 0; i < FRONTS_MAX; i++) {
		tell_keeps(&server->places[i], server->keeps);
		close_one(&server->places[i].connection);
		for (unsigned w = 0; w < dataplane->worker_count; w++)
			dataplane->workers[w]->machine->fronts[i] = NULL;
		fronts_free(&server->places[i], dataplane->worker_count);
	}
}
