// SPDX-License-Identifier: BSD-3-Clause
// Clients by TLS for a TURN server (perf/harness/tls_trial.sh). Each comes from a /24 of its own.
// Prints a JSON line for each trial, with the core time that the server's threads took.
//
//   calls N   connects N clients. Then each line of input, "CALLS SECONDS [mix]", is a trial: so
//             many of them send (call_schedule.h), and their peers return it. The rest is silent
//   idle N    N clients that have an allocation and say nothing: memory of each
//   new N     32 at a time: connect, Allocate, ChannelBind, go
#include "lib/net/address_text.h"
#include "lib/wire/stream.h"
#include "perf/generator/call_schedule.h"
#include "perf/generator/fail.h"
#include "perf/generator/histogram.h"
#include "perf/generator/thread_times.h"
#include "perf/generator/tls_connection.h"
#include "perf/generator/turn_session.h"
#include "perf/relayload/mix.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <sodium.h>
#include <stdatomic.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
	CHANNEL = 0x4000,
	PEER_PORT = 5000,
	AT_ONCE = 32,
	HOLDERS = 128, // processes or threads that connect clients
	BATCH = 64,
	READ_SIZE = 16 * 1024, // one record
	WARM_NS = 300000000,
	DRAIN_NS = 2000000000, // until a packet counts as lost
};

struct call {
	struct turn_session session;
	bool blocked; // the library has a record that the socket has not taken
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
	_Atomic unsigned opened;
	uint64_t now, sent, relayed, returned;
	struct histogram latency, lateness; // of round trips; of the generator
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

// ---- clients ----

static void open_one(struct load *load, struct turn_session *session, unsigned number)
{
	const struct turn_login login = {load->user, load->password};
	struct net_endpoint peer = load->peer;
	unsigned code = 0;
	// coturn's multiplex-peer needs a peer for each client.
	if (peer.address.bytes[3] == 0) {
		peer.address.bytes[2] = (uint8_t)((number + 1) >> 8);
		peer.address.bytes[3] = (uint8_t)(number + 1);
	}
	*session = (struct turn_session){.tls = tls_connection_open(&load->server, number, NULL)};
	session->socket = gnutls_transport_get_int(session->tls);
	if (turn_session_begin(session, &login, &peer, CHANNEL, &code) != 0) {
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

static void *open_some(void *argument)
{
	struct load *load = argument;
	for (unsigned i = load->opened++; i < load->count; i = load->opened++)
		open_one(load, &load->calls[i].session, i);
	return NULL;
}

static void open_all(struct load *load)
{
	pthread_t threads[HOLDERS];
	load->calls = take(load->count, sizeof(*load->calls));
	open_one(load, &load->calls[0].session, load->opened++); // makes the shared credentials
	for (unsigned i = 0; i < HOLDERS; i++)
		if (pthread_create(&threads[i], NULL, open_some, load) != 0)
			fail("cannot start a thread", NULL);
	for (unsigned i = 0; i < HOLDERS; i++)
		pthread_join(threads[i], NULL);
}

// ---- calls ----

static void send_one(struct load *load, struct call *call, uint16_t length)
{
	static struct {
		uint16_t channel, length;
		uint64_t when;
		uint8_t rest[MIX_PAYLOAD_MAX];
	} __attribute__((packed)) message;
	message.channel = htons(CHANNEL);
	message.length = htons(length);
	message.when = load->now;
	const gnutls_session_t tls = call->session.tls;
	if (call->blocked && gnutls_record_send(tls, NULL, 0) < 0)
		return;
	const ssize_t result = gnutls_record_send(tls, &message, 4 + (length + 3u) / 4 * 4);
	call->blocked = result == GNUTLS_E_AGAIN;
	if (result < 0 && !call->blocked)
		fail("a connection has ended", gnutls_strerror((int)result));
}

// Holds one read of a socket. GnuTLS alone would make three system calls for a record.
static struct {
	size_t at, length;
	uint8_t bytes[READ_SIZE];
} input;

static ssize_t pull(gnutls_transport_ptr_t socket, void *out, size_t room)
{
	(void)socket;
	const size_t length = room < input.length - input.at ? room : input.length - input.at;
	memcpy(out, input.bytes + input.at, length);
	input.at += length;
	errno = EAGAIN;
	return length ? (ssize_t)length : -1;
}

static void count_returned(struct load *load, struct call *call)
{
	struct stream_piece piece;
	const uint8_t *bytes = call->bytes;
	while (stream_next(STREAM_TURN, bytes, call->kept, &piece) > 0) {
		uint64_t when;
		memcpy(&when, piece.datagram + 4, sizeof(when));
		histogram_add(&load->latency, load->now - when);
		bytes += piece.size;
		call->kept -= piece.size;
		load->returned++;
	}
	memmove(call->bytes, bytes, call->kept);
}

static void receive(struct load *load, struct call *call)
{
	ssize_t length = recv(call->session.socket, input.bytes, sizeof(input.bytes), 0);
	if (length <= 0)
		fail("a connection has ended", NULL);
	input.length = (size_t)length;
	for (input.at = 0; input.at < input.length;) {
		length = gnutls_record_recv(call->session.tls, call->bytes + call->kept, READ_SIZE);
		if (length == GNUTLS_E_AGAIN)
			continue;
		if (length <= 0)
			fail("a connection has ended", NULL);
		call->kept += (size_t)length;
		count_returned(load, call);
	}
}

// Returns each packet from the address that it was sent to.
static void echo(struct load *load)
{
	static uint8_t bytes[BATCH][MIX_PAYLOAD_MAX];
	struct sockaddr_in from[BATCH];
	alignas(struct cmsghdr) uint8_t to[BATCH][CMSG_SPACE(sizeof(struct in_pktinfo))];
	struct iovec parts[BATCH];
	struct mmsghdr messages[BATCH];
	for (unsigned i = 0; i < BATCH; i++) {
		parts[i] = (struct iovec){bytes[i], sizeof(bytes[i])};
		messages[i].msg_hdr = (struct msghdr){.msg_name = &from[i],
			.msg_namelen = sizeof(from[i]),
			.msg_iov = &parts[i],
			.msg_iovlen = 1,
			.msg_control = to[i],
			.msg_controllen = sizeof(to[i])};
	}
	int count = recvmmsg(load->echo, messages, BATCH, MSG_DONTWAIT, NULL);
	for (int i = 0; i < count; i++)
		parts[i].iov_len = messages[i].msg_len;
	if (count > 0) {
		load->relayed += (uint64_t)count;
		sendmmsg(load->echo, messages, (unsigned)count, MSG_DONTWAIT);
	}
}

// Sends the packets of a schedule, and waits for their return.
static void run(
	struct load *load, int epoll, const struct call_schedule *schedule, uint64_t lasts_ns)
{
	struct epoll_event events[BATCH];
	const uint64_t begin = now_ns(), all = lasts_ns * schedule->count / CALL_SCHEDULE_NS;
	load->sent = load->relayed = load->returned = 0;
	load->latency = load->lateness = (struct histogram){0};
	for (load->now = begin; load->returned < all && load->now - begin < lasts_ns + DRAIN_NS;
		load->now = now_ns()) {
		for (unsigned i = 0; i < BATCH && load->sent < all; i++) {
			const struct call_packet *packet =
				&schedule->packets[load->sent % schedule->count];
			const uint64_t due = begin +
					     load->sent / schedule->count * CALL_SCHEDULE_NS +
					     packet->at_ns;
			if (due > load->now)
				break;
			histogram_add(&load->lateness, load->now - due);
			send_one(load, &load->calls[packet->call], packet->length);
			load->sent++;
		}
		echo(load);
		const int count = epoll_wait(epoll, events, BATCH, 0);
		load->now = now_ns();
		for (int i = 0; i < count; i++)
			receive(load, events[i].data.ptr);
	}
}

static void trial(struct load *load, int epoll, unsigned calls, double seconds, bool is_mix)
{
	const struct call_schedule schedule = call_schedule_make(calls, is_mix);
	struct thread_times before, after;
	run(load, epoll, &schedule, WARM_NS);
	thread_times_read(&before, load->processes, load->process_count);
	run(load, epoll, &schedule, (uint64_t)(seconds * 1e9));
	thread_times_read(&after, load->processes, load->process_count);
	free(schedule.packets);
	printf("{\"packets\":%lu,\"sent\":%lu,\"returned\":%lu,", load->relayed + load->returned,
		load->sent, load->returned);
	printf("\"p50_us\":%lu,\"p99_us\":%lu,\"late_p99_us\":%lu,\"threads\":",
		histogram_quantile(&load->latency, 0.5) / 1000,
		histogram_quantile(&load->latency, 0.99) / 1000,
		histogram_quantile(&load->lateness, 0.99) / 1000);
	thread_times_print(&before, &after);
	puts("}");
}

static void run_trials(struct load *load)
{
	const int epoll = epoll_create1(EPOLL_CLOEXEC);
	char line[64], *rest;
	open_all(load);
	for (unsigned i = 0; i < load->count; i++) {
		struct epoll_event event = {.events = EPOLLIN, .data.ptr = &load->calls[i]};
		const int fd = load->calls[i].session.socket;
		fcntl(fd, F_SETFL, O_NONBLOCK);
		epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
		gnutls_transport_set_pull_function(load->calls[i].session.tls, pull);
	}
	printf("{\"connected\":%u}\n", load->count);
	while (fflush(stdout) == 0 && fgets(line, sizeof(line), stdin)) {
		const unsigned long calls = strtoul(line, &rest, 10);
		if (calls == 0 || calls > load->count)
			fail("not a number of connected clients", line);
		trial(load, epoll, (unsigned)calls, atof(rest), strstr(rest, "mix") != NULL);
	}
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
		      "PID,... calls|idle|new N\n"
		      "If PEER ends with .0, each client has its own peer in that /16.\n",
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
	const struct sockaddr_in peer = {.sin_family = AF_INET, .sin_port = htons(PEER_PORT)};
	const int room = 8 << 20, yes = 1;
	load.echo = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	setsockopt(load.echo, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof(room));
	setsockopt(load.echo, IPPROTO_IP, IP_PKTINFO, &yes, sizeof(yes));
	if (bind(load.echo, (const struct sockaddr *)&peer, sizeof(peer)) != 0)
		fail("cannot be the peer", strerror(errno));
	enter(argv[1]);
	if (strcmp(argv[8], "idle") == 0)
		idle(&load);
	else if (strcmp(argv[8], "new") == 0)
		fresh(&load);
	else
		run_trials(&load);
	return 0;
}
