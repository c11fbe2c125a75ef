// SPDX-License-Identifier: BSD-3-Clause
// Clients by TLS for a TURN server (perf/tls_trial.sh), from one thread. Each comes from a /24 of
// its own. Prints one JSON line, with the core time that the server's threads took.
//
//   calls N SECONDS RATE   N clients, whose packets a peer returns: RATE relayed packets a second,
//                          or 0: as many as there can be with 512 always under way
//   idle N                 N clients that have an allocation and say nothing: memory of each
//   new N                  32 at a time: connect, Allocate, ChannelBind, go
#include "lib/net/address_text.h"
#include "lib/wire/stream.h"
#include "perf/generator/fail.h"
#include "perf/generator/histogram.h"
#include "perf/generator/thread_times.h"
#include "perf/generator/tls_connection.h"
#include "perf/generator/turn_session.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sched.h>
#include <sodium.h>
#include <stdbool.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
	CHANNEL = 0x4000,
	VOICE = 172, // 20 ms of G.711 with its RTP header
	PEER_PORT = 5000,
	UNDER_WAY = 512,
	AT_ONCE = 32,
	HOLDERS = 128, // processes with silent clients
	BATCH = 64,
	READ_SIZE = 64 * 1024,
	STUCK_NS = 200000000, // a lost packet is sent anew
	WARM_NS = 500000000,
};

struct call {
	struct turn_session session;
	bool blocked; // the library has a record that the socket has not taken
	uint64_t heard_ns;
	size_t kept;
	uint8_t bytes[STREAM_PIECE_MAX + READ_SIZE];
};

struct load {
	const char *client_space, *peer_space, *peer_text, *server_text, *user, *password;
	struct net_endpoint peer, server;
	pid_t processes[THREAD_TIMES_PROCESSES];
	unsigned process_count;
	int echo; // the peer's socket
	struct call *calls;
	unsigned count;
	uint64_t now, sent, relayed, returned;
	struct histogram latency;
};

static uint64_t now_ns(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static void enter(const char *space)
{
	char path[128];
	snprintf(path, sizeof(path), "/run/netns/%s", space);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || setns(fd, CLONE_NEWNET) != 0)
		fail("cannot enter the namespace", space);
	close(fd);
}

static struct sockaddr_in at(const struct net_endpoint *endpoint)
{
	struct sockaddr_in out = {.sin_family = AF_INET, .sin_port = htons(endpoint->port)};
	memcpy(&out.sin_addr, endpoint->address.bytes, 4);
	return out;
}

// ---- clients ----

static void open_one(struct load *load, struct turn_session *session, unsigned number)
{
	const struct turn_login login = {load->user, load->password};
	unsigned code = 0;
	*session = (struct turn_session){.tls = tls_connection_open(&load->server, number, NULL)};
	session->socket = gnutls_transport_get_int(session->tls);
	if (turn_session_begin(session, &login, &load->peer, CHANNEL, &code) != 0) {
		char text[16];
		snprintf(text, sizeof(text), "%u", code);
		fail("no allocation; error", text);
	}
}

static void close_one(struct turn_session *session)
{
	gnutls_deinit(session->tls);
	turn_session_close(session);
}

static void open_all(struct load *load)
{
	load->calls = take(load->count, sizeof(*load->calls));
	for (unsigned i = 0; i < load->count; i++)
		open_one(load, &load->calls[i].session, i);
}

// ---- calls ----

static void send_one(struct load *load, struct call *call)
{
	struct {
		uint16_t channel, length;
		uint64_t when;
		uint8_t rest[VOICE - 8];
	} __attribute__((packed)) message = {htons(CHANNEL), htons(VOICE), load->now, {0}};
	const gnutls_session_t tls = call->session.tls;
	if (call->blocked && gnutls_record_send(tls, NULL, 0) < 0)
		return;
	const ssize_t result = gnutls_record_send(tls, &message, sizeof(message));
	call->blocked = result == GNUTLS_E_AGAIN;
	if (result < 0 && !call->blocked)
		fail("a connection has ended", gnutls_strerror((int)result));
	load->sent++;
}

// Returns how many packets have come back.
static unsigned receive(struct load *load, struct call *call)
{
	struct stream_piece piece;
	unsigned count = 0;
	for (;;) {
		ssize_t length =
			gnutls_record_recv(call->session.tls, call->bytes + call->kept, READ_SIZE);
		if (length == GNUTLS_E_AGAIN)
			return count;
		if (length <= 0)
			fail("a connection has ended", NULL);
		call->kept += (size_t)length;
		const uint8_t *bytes = call->bytes;
		while (stream_next(STREAM_TURN, bytes, call->kept, &piece) > 0) {
			uint64_t when;
			memcpy(&when, piece.datagram + 4, sizeof(when));
			histogram_add(&load->latency, load->now - when);
			bytes += piece.size;
			call->kept -= piece.size;
			count++;
		}
		memmove(call->bytes, bytes, call->kept);
		call->heard_ns = load->now;
	}
}

// The peer returns what it gets.
static void echo(struct load *load)
{
	static uint8_t bytes[BATCH][VOICE + 4];
	struct sockaddr_in from[BATCH];
	struct iovec parts[BATCH];
	struct mmsghdr messages[BATCH];
	for (unsigned i = 0; i < BATCH; i++) {
		parts[i] = (struct iovec){bytes[i], sizeof(bytes[i])};
		messages[i].msg_hdr = (struct msghdr){.msg_name = &from[i],
			.msg_namelen = sizeof(from[i]),
			.msg_iov = &parts[i],
			.msg_iovlen = 1};
	}
	int count = recvmmsg(load->echo, messages, BATCH, MSG_DONTWAIT, NULL);
	for (int i = 0; i < count; i++)
		parts[i].iov_len = messages[i].msg_len;
	if (count > 0) {
		load->relayed += (uint64_t)count;
		sendmmsg(load->echo, messages, (unsigned)count, MSG_DONTWAIT);
	}
}

static void run(struct load *load, int epoll, double rate, uint64_t lasts_ns)
{
	struct epoll_event events[BATCH];
	const uint64_t begin = now_ns();
	uint64_t due = 0;
	if (load->count == 0)
		return;
	for (load->now = begin; load->now - begin < lasts_ns; load->now = now_ns()) {
		if (rate > 0)
			due = (uint64_t)((double)(load->now - begin) * rate / 2e9);
		for (unsigned i = 0; i < BATCH && load->sent < due; i++)
			send_one(load, &load->calls[load->sent % load->count]);
		echo(load);
		int count = epoll_wait(epoll, events, BATCH, 0);
		for (int i = 0; i < count; i++) {
			struct call *call = events[i].data.ptr;
			unsigned came = receive(load, call);
			load->returned += came;
			while (rate == 0 && came-- > 0)
				send_one(load, call);
		}
		struct call *one = &load->calls[load->now / 1024 % load->count];
		if (rate == 0 && load->now - one->heard_ns > STUCK_NS) {
			one->heard_ns = load->now;
			for (unsigned i = 0; i < UNDER_WAY / (load->count | 1) + 1; i++)
				send_one(load, one);
		}
	}
}

static void calls(struct load *load, double seconds, double rate)
{
	struct thread_times before, after;
	int epoll = epoll_create1(EPOLL_CLOEXEC);
	open_all(load);
	for (unsigned i = 0; i < load->count; i++) {
		struct epoll_event event = {.events = EPOLLIN, .data.ptr = &load->calls[i]};
		const int fd = load->calls[i].session.socket;
		fcntl(fd, F_SETFL, O_NONBLOCK);
		epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
	}
	run(load, epoll, rate, WARM_NS);
	load->sent = load->relayed = load->returned = 0;
	load->latency = (struct histogram){0};
	thread_times_read(&before, load->processes, load->process_count);
	const uint64_t begin = now_ns();
	run(load, epoll, rate, (uint64_t)(seconds * 1e9));
	const double took = (double)(now_ns() - begin) / 1e9;
	thread_times_read(&after, load->processes, load->process_count);
	const uint64_t all = load->relayed + load->returned;
	printf("{\"rate\":%.0f,\"packets\":%lu,\"sent\":%lu,\"returned\":%lu,\"p50_us\":%.0f,\"p99_"
	       "us\":"
	       "%.0f,\"threads\":",
		(double)all / took, all, load->sent, load->returned,
		(double)histogram_quantile(&load->latency, 0.5) / 1e3,
		(double)histogram_quantile(&load->latency, 0.99) / 1e3);
	thread_times_print(&before, &after);
	puts("}");
}

// ---- the others ----

// Bytes of all processes.
static uint64_t memory(const struct load *load)
{
	char path[64], line[128];
	uint64_t sum = 0;
	for (unsigned i = 0; i < load->process_count; i++) {
		snprintf(path, sizeof(path), "/proc/%d/status", load->processes[i]);
		FILE *file = fopen(path, "re");
		unsigned long kib;
		while (file && fgets(line, sizeof(line), file))
			if (sscanf(line, "VmRSS: %lu", &kib) == 1)
				sum += kib * 1024;
		if (file)
			fclose(file);
	}
	return sum;
}

static void stay(struct load *load, unsigned first, int ready, int end)
{
	struct turn_session *sessions = take(load->count / HOLDERS + 1, sizeof(*sessions));
	char byte = 0;
	for (unsigned i = first; i < load->count; i += HOLDERS)
		open_one(load, sessions++, i);
	if (write(ready, &byte, 1) != 1)
		_exit(1);
	close(ready);
	_exit(read(end, &byte, 1) != 0);
}

// Many processes open the clients, because a server may take 40 ms for each and little of its core.
static void idle(struct load *load)
{
	const uint64_t before = memory(load);
	int ready[2], end[2];
	unsigned came = 0;
	char byte;
	if (pipe(ready) != 0 || pipe(end) != 0)
		fail("no pipe", strerror(errno));
	for (unsigned i = 0; i < HOLDERS; i++)
		if (fork() == 0) {
			close(end[1]);
			stay(load, i, ready[1], end[0]);
		}
	close(ready[1]);
	while (read(ready[0], &byte, 1) == 1)
		came++;
	if (came < HOLDERS)
		fail("a client failed", NULL);
	printf("{\"bytes\":%.0f}\n", (double)(memory(load) - before) / load->count);
	close(end[1]);
	while (wait(NULL) > 0) {
	}
}

static void fresh(struct load *load)
{
	struct thread_times before, after;
	struct turn_session session;
	thread_times_read(&before, load->processes, load->process_count);
	const uint64_t begin = now_ns();
	for (unsigned child = 0; child < AT_ONCE; child++) {
		if (fork() != 0)
			continue;
		for (unsigned i = child; i < load->count; i += AT_ONCE) {
			open_one(load, &session, i);
			close_one(&session);
		}
		_exit(0);
	}
	int status, wrong = 0;
	while (wait(&status) > 0)
		wrong |= status;
	if (wrong)
		fail("a client failed", NULL);
	printf("{\"rate\":%.0f,\"threads\":", load->count / ((double)(now_ns() - begin) / 1e9));
	thread_times_read(&after, load->processes, load->process_count);
	thread_times_print(&before, &after);
	puts("}");
}

int main(int argc, char **argv)
{
	static struct load load;
	if (argc < 10) {
		fputs("usage: tls_load CLIENT-SPACE PEER-SPACE PEER SERVER:PORT USER PASSWORD "
		      "PID,... calls|idle|new N [SECONDS RATE]\n",
			stderr);
		return 2;
	}
	if (sodium_init() < 0 || net_address_parse(argv[3], &load.peer.address) != 0 ||
		net_endpoint_parse(argv[4], &load.server) != 0)
		fail("no address", argv[3]);
	load.peer.port = PEER_PORT;
	load.user = argv[5];
	load.password = argv[6];
	for (char *pid = strtok(argv[7], ","); pid && load.process_count < THREAD_TIMES_PROCESSES;
		pid = strtok(NULL, ","))
		load.processes[load.process_count++] = (pid_t)atoi(pid);
	load.count = (unsigned)atoi(argv[9]);
	if (load.count == 0)
		fail("no number of clients", argv[9]);
	enter(argv[2]);
	const struct sockaddr_in peer = at(&load.peer);
	const int room = 8 << 20;
	load.echo = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	setsockopt(load.echo, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof(room));
	if (bind(load.echo, (const struct sockaddr *)&peer, sizeof(peer)) != 0)
		fail("cannot be the peer", strerror(errno));
	enter(argv[1]);
	if (strcmp(argv[8], "idle") == 0)
		idle(&load);
	else if (strcmp(argv[8], "new") == 0)
		fresh(&load);
	else if (argc > 11)
		calls(&load, atof(argv[10]), atof(argv[11]));
	return 0;
}
