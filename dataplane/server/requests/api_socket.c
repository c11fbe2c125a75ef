// SPDX-License-Identifier: BSD-3-Clause
// The API socket's I/O; see api_socket.h.

#include "dataplane/server/requests/api_socket.h"

#include "dataplane/server/dataplane.h"
#include "dataplane/server/say.h"
#include "lib/host/listener.h"

#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
	GROUPS_MAX = 64,
	MODE = 0660,
	SEND_BUFFER = 1 << 20,
};

static int fail(
	char error[static SOCKET_ERROR_SIZE], const char *path, int result, const char *what)
{
	snprintf(error, SOCKET_ERROR_SIZE, "%s: %s: %s", path, what, strerror(-result));
	return result;
}

// ---- the place ----

int socket_claim(
	struct api_socket *api, const struct config *config, char error[static SOCKET_ERROR_SIZE])
{
	const char *run = config->node.run;
	if (mkdir(run, 0755) != 0 && errno != EEXIST)
		return fail(error, run, -errno,
			"cannot create the [node] run folder (its parent must exist)");
	api->run = open(run, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (api->run < 0)
		return fail(
			error, run, -errno, "[node] run must be a folder that this user may open");
	snprintf(api->path, sizeof(api->path), "%s/dataplane.sock", run);
	struct sockaddr_un address;
	if (strlen(api->path) >= sizeof(address.sun_path))
		return fail(error, api->path, -ENAMETOOLONG, "[node] run");
	if (flock(api->run, LOCK_EX | LOCK_NB) != 0) {
		snprintf(error, SOCKET_ERROR_SIZE,
			"%s: another relay-dataplane runs there; stop it, or set [node] run to "
			"another folder",
			run);
		return -EADDRINUSE;
	}
	return 0;
}

static bool somebody_answers(const struct sockaddr_un *address)
{
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	int result = connect(fd, (const struct sockaddr *)address, sizeof(*address));
	bool answers = result == 0 || errno == EAGAIN || errno == EPROTOTYPE;
	close(fd);
	return answers;
}

static int watch_listener(struct api_socket *api, int fd)
{
	struct epoll_event event = {.events = EPOLLIN, .data.u64 = SOCKET_EPOLL_LISTEN};
	struct stat status;
	api->socket_group = stat(api->path, &status) == 0 ? status.st_gid : 0;
	return epoll_ctl(api->epoll, EPOLL_CTL_ADD, fd, &event) ? -errno : 0;
}

int socket_listen(struct api_socket *api, char error[static SOCKET_ERROR_SIZE])
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct stat status;
	memcpy(address.sun_path, api->path, strlen(api->path));
	if (somebody_answers(&address)) {
		snprintf(error, SOCKET_ERROR_SIZE,
			"%s: another program listens there; stop it, or set [node] run to another "
			"folder",
			api->path);
		return -EADDRINUSE;
	}
	if (lstat(api->path, &status) == 0) {
		if (!S_ISSOCK(status.st_mode))
			return fail(error, api->path, -EEXIST, "this is not a socket; remove it");
		unlink(api->path);
	}
	const int fd = listener_open(api->path, MODE);
	const int result = fd < 0 ? fd : watch_listener(api, fd);
	if (result) {
		if (fd >= 0)
			close(fd);
		return fail(error, api->path, result,
			"cannot listen; [node] run must be a folder where this user may write");
	}
	api->listen = fd;
	return 0;
}

// Takes the run folder anew, if it is another one than before. 0, or -errno and the message.
static int claim_again(
	struct api_socket *api, const struct config *config, char error[static SOCKET_ERROR_SIZE])
{
	struct stat ours, there;
	const int before = api->run;
	if (fstat(before, &ours) == 0 && stat(config->node.run, &there) == 0 &&
		ours.st_ino == there.st_ino && ours.st_dev == there.st_dev)
		return 0;
	const int result = socket_claim(api, config, error);
	if (api->run >= 0 && api->run != before)
		close(result ? api->run : before);
	if (result)
		api->run = before;
	return result;
}

bool socket_keep(struct api_socket *api, const struct config *config)
{
	char error[SOCKET_ERROR_SIZE];
	if (api->listen < 0)
		return false;
	int result = claim_again(api, config, error);
	if (result == 0) {
		result = listener_renew(api->listen, MODE);
		if (result > 0) {
			dataplane_say(LOG_NOTICE, "%s was deleted; creating it again", api->path);
			result = watch_listener(api, api->listen);
		}
		if (result < 0)
			fail(error, api->path, result, "cannot listen");
	}
	if (result < 0 && !api->lost)
		dataplane_say(LOG_ERR,
			"the control socket was deleted and cannot be created again (%s); calls go "
			"on, but restart both daemons soon",
			error);
	api->lost = result < 0;
	return !api->lost;
}

// ---- who ----

static bool in_group(int fd, const struct ucred *peer, gid_t group)
{
	gid_t groups[GROUPS_MAX];
	socklen_t size = sizeof(groups);
	if (peer->gid == group)
		return true;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, groups, &size) != 0)
		return false;
	for (unsigned i = 0; i < size / sizeof(*groups); i++)
		if (groups[i] == group)
			return true;
	return false;
}

static void drop_connection(struct connection *connection)
{
	int fd = connection->fd;
	connection_free(connection);
	close(fd);
}

static void make_room(struct api_server *server)
{
	struct connection *silent = NULL; // for longest
	if (server->count < CONNECTIONS_MAX)
		return;
	for (unsigned i = 0; i < server->count; i++) {
		struct connection *connection = server->connections[i];
		if (connection != server->control &&
			(silent == NULL || connection->heard_ms < silent->heard_ms))
			silent = connection;
	}
	drop_connection(silent);
}

static void greet(struct api_socket *api, int fd)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);
	struct epoll_event event = {.events = EPOLLIN};
	int buffer = SEND_BUFFER;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) {
		close(fd);
		return;
	}
	bool control = peer.uid == 0 || peer.uid == geteuid();
	bool observe = control || in_group(fd, &peer, api->socket_group);
	if (control)
		make_room(&api->server);
	struct connection *connection =
		observe ? connection_create(&api->server, fd, control, observe) : NULL;
	if (!connection) {
		close(fd);
		return;
	}
	setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &buffer, sizeof(buffer));
	connection->heard_ms = dataplane_now_ms();
	event.data.u64 = connection->serial;
	if (epoll_ctl(api->epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
		connection_free(connection);
		close(fd);
		return;
	}
	connection->armed = EPOLLIN;
}

void socket_accept(struct api_socket *api)
{
	for (unsigned i = 0; i < CONNECTIONS_MAX; i++) {
		int fd = accept4(api->listen, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
		if (fd < 0)
			return;
		greet(api, fd);
	}
}

// ---- traffic ----

struct connection *socket_connection(struct api_socket *api, uint64_t serial)
{
	for (unsigned i = 0; i < api->server.count; i++)
		if (api->server.connections[i]->serial == serial)
			return api->server.connections[i];
	return NULL;
}

// 0, or -errno: the peer is gone or sent more than a datagram may hold.
static int receive(struct connection *connection)
{
	if (!connection_wants_input(connection))
		return 0;
	ssize_t length = recv(connection->fd, connection->in, API_DATAGRAM_MAX, MSG_TRUNC);
	if (length < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : -errno;
	if (length == 0)
		return -ECONNRESET;
	if (length > API_DATAGRAM_MAX) {
		connection->in_length = API_DATAGRAM_MAX;
		return -EMSGSIZE;
	}
	connection->in_length = (uint32_t)length;
	connection->heard_ms = dataplane_now_ms();
	return 0;
}

static int flush(struct connection *connection)
{
	const uint8_t *data;
	uint32_t length;
	while (connection_output(connection, &data, &length)) {
		if (send(connection->fd, data, length, MSG_NOSIGNAL) < 0) {
			connection->want_write = errno == EAGAIN || errno == ENOBUFS;
			return connection->want_write || errno == EINTR ? 0 : -errno;
		}
		connection_sent(connection);
	}
	connection->want_write = false;
	return connection->closing ? -ESHUTDOWN : 0;
}

static void arm(struct api_socket *api, struct connection *connection)
{
	struct epoll_event event = {
		.events = (connection_wants_input(connection) ? EPOLLIN : 0u) |
			  (connection->want_write ? EPOLLOUT : 0u),
		.data.u64 = connection->serial,
	};
	if (event.events == connection->armed)
		return;
	connection->armed = event.events;
	epoll_ctl(api->epoll, EPOLL_CTL_MOD, connection->fd, &event);
}

void socket_ready(struct api_socket *api, uint64_t serial, uint32_t events)
{
	struct connection *connection = socket_connection(api, serial);
	if (!connection)
		return;
	int result = receive(connection);
	// A peer that has gone while we were not reading from it.
	if (result == 0 && (events & (EPOLLHUP | EPOLLERR)) && connection->in_length == 0)
		result = -ECONNRESET;
	if (result == 0 && (events & (EPOLLHUP | EPOLLERR)) && !(events & EPOLLIN))
		result = -ECONNRESET;
	if (result < 0)
		drop_connection(connection);
}

static bool never_spoke(const struct connection *connection)
{
	return connection->role == 0 &&
	       dataplane_now_ms() - connection->heard_ms >= SOCKET_HELLO_MS;
}

void socket_work(struct api_socket *api)
{
	for (unsigned i = api->server.count; i-- > 0;) {
		struct connection *connection = api->server.connections[i];
		int result = connection_work(connection);
		int sent = flush(connection);
		if (result < 0 || sent < 0 || never_spoke(connection))
			drop_connection(connection);
		else
			arm(api, connection);
	}
}

static bool alive(const struct connection *connection)
{
	struct pollfd ask = {.fd = connection->fd, .events = POLLIN};
	return poll(&ask, 1, 0) <= 0 || !(ask.revents & (POLLHUP | POLLERR));
}

void socket_init(struct api_socket *api, struct dataplane *dataplane)
{
	memset(api, 0, sizeof(*api));
	api->server.dataplane = dataplane;
	api->server.alive = alive;
	api->run = api->listen = -1;
}

void socket_close(struct api_socket *api)
{
	while (api->server.count)
		drop_connection(api->server.connections[0]);
	if (api->listen >= 0) {
		unlink(api->path);
		close(api->listen);
	}
	if (api->run >= 0)
		close(api->run);
	api->listen = api->run = -1;
}
