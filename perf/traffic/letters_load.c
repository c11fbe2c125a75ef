// SPDX-License-Identifier: BSD-3-Clause
// Senders of letters by HTTPS (perf/harness/letters_trial.sh), from one thread. Each connection
// posts one letter of 960 bytes to a new address, waits for the answer, and posts the next. Any
// answer but "stored" ends the program. Prints one JSON line, with the core time of the server's
// threads.
#include "lib/net/address_text.h"
#include "lib/wire/services.h"
#include "perf/generator/fail.h"
#include "perf/generator/histogram.h"
#include "perf/generator/thread_times.h"
#include "perf/generator/tls_connection.h"

#include <sodium.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>

enum { BATCH = 64, MESSAGE_MAX = 2048, WARM_NS = 200000000, NGINX_STORED = '0' };

struct sender {
	gnutls_session_t tls;
	uint8_t credit[SERVICES_CREDIT_SIZE];
	uint8_t stored; // the answer that counts
	uint64_t sent_ns;
	size_t kept;
	char answer[MESSAGE_MAX];
};

struct load {
	int epoll;
	uint64_t address[EPOCH_ADDRESS_SIZE / 8];
	uint8_t letter[SERVICES_LETTER_MAX];
	uint64_t now, answered;
	struct histogram latency;
};

static uint64_t now_ns(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static void send_request(struct sender *sender, const char *request, size_t size)
{
	sender->kept = 0;
	if (gnutls_record_send(sender->tls, request, size) != (ssize_t)size)
		fail("a connection has ended", NULL);
}

// Reads one record. Returns the answer's body once it has `size` bytes, else NULL.
static const uint8_t *receive(struct sender *sender, size_t size)
{
	static const char good[] = "HTTP/1.1 200 ";
	char *answer = sender->answer;
	const ssize_t length = gnutls_record_recv(
		sender->tls, answer + sender->kept, MESSAGE_MAX - 1 - sender->kept);
	if (length == GNUTLS_E_AGAIN)
		return NULL;
	if (length <= 0)
		fail("a connection has ended", NULL);
	sender->kept += (size_t)length;
	answer[sender->kept] = '\0';
	const char *gap = strstr(answer, "\r\n\r\n");
	if (gap && strncmp(answer, good, sizeof(good) - 1) != 0)
		fail("the server has refused a request", answer);
	return gap && (size_t)(gap - answer) + 4 + size <= sender->kept ? (const uint8_t *)gap + 4
									: NULL;
}

static void fetch_credit(struct sender *sender)
{
	static const char request[] = "GET /v1/node HTTP/1.1\r\nHost: relay\r\n\r\n";
	struct services_node node;
	const uint8_t *body = NULL;
	send_request(sender, request, sizeof(request) - 1);
	while (!body)
		body = receive(sender, SERVICES_NODE_SIZE);
	if (services_node_parse(body, SERVICES_NODE_SIZE, &node) != 0 || !node.credit)
		fail("the relay gives no credit", NULL);
	memcpy(sender->credit, node.credit, sizeof(sender->credit));
}

static void post(struct load *load, struct sender *sender)
{
	const struct services_put put = {.credit = sender->credit,
		.count = 1,
		.letters = {{.address = (const uint8_t *)load->address, .bytes = load->letter}}};
	uint8_t body[MESSAGE_MAX];
	char request[2 * MESSAGE_MAX];
	load->address[0]++;
	const size_t size = services_put_build(body, sizeof(body), &put);
	const size_t head = (size_t)snprintf(request, MESSAGE_MAX,
		"POST /v1/letters HTTP/1.1\r\nHost: relay\r\nContent-Length: %zu\r\n\r\n", size);
	memcpy(request + head, body, size);
	sender->sent_ns = load->now;
	send_request(sender, request, head + size);
}

// Polls, so that the server does not pay for waking this thread.
static void run(struct load *load, uint64_t lasts_ns)
{
	struct epoll_event events[BATCH];
	const uint64_t begin = now_ns();
	load->answered = 0;
	load->latency = (struct histogram){0};
	for (load->now = begin; load->now - begin < lasts_ns; load->now = now_ns()) {
		const int count = epoll_wait(load->epoll, events, BATCH, 0);
		for (int i = 0; i < count; i++) {
			struct sender *sender = events[i].data.ptr;
			const uint8_t *result = receive(sender, 1);
			if (!result)
				continue;
			if (*result != sender->stored)
				fail("the server has not stored a letter", NULL);
			load->answered++;
			histogram_add(&load->latency, load->now - sender->sent_ns);
			post(load, sender);
		}
	}
}

static void measure(struct load *load, double seconds, char *pids)
{
	struct thread_times before, after;
	pid_t processes[THREAD_TIMES_PROCESSES] = {0};
	unsigned count = 0;
	for (const char *pid = strtok(pids, ","); pid && count < THREAD_TIMES_PROCESSES;
		pid = strtok(NULL, ","))
		processes[count++] = (pid_t)atoi(pid);
	run(load, WARM_NS);
	thread_times_read(&before, processes, count);
	const uint64_t begin = now_ns();
	run(load, (uint64_t)(seconds * 1e9));
	const double took = (double)(now_ns() - begin) / 1e9;
	thread_times_read(&after, processes, count);
	printf("{\"rate\":%.0f,\"letters\":%lu,\"p50_us\":%.0f,\"threads\":",
		(double)load->answered / took, load->answered,
		(double)histogram_quantile(&load->latency, 0.5) / 1e3);
	thread_times_print(&before, &after);
	puts("}");
}

int main(int argc, char **argv)
{
	static struct load load;
	struct net_endpoint server;
	if (argc != 6 || net_endpoint_parse(argv[2], &server) != 0 || atoi(argv[4]) <= 0) {
		fputs("usage: letters_load nginx|blindrelay SERVER:PORT PID,... SENDERS SECONDS\n",
			stderr);
		return 2;
	}
	if (sodium_init() < 0)
		fail("libsodium cannot start", NULL);
	const bool is_relay = strcmp(argv[1], "blindrelay") == 0;
	const unsigned count = (unsigned)atoi(argv[4]);
	struct sender *senders = take(count, sizeof(*senders));
	randombytes_buf(load.address, sizeof(load.address));
	randombytes_buf(load.letter, sizeof(load.letter));
	load.epoll = epoll_create1(EPOLL_CLOEXEC);
	for (unsigned i = 0; i < count; i++) {
		struct epoll_event event = {.events = EPOLLIN, .data.ptr = &senders[i]};
		senders[i].tls = tls_connection_open(&server, i, "http/1.1");
		senders[i].stored = is_relay ? SERVICES_STORED : NGINX_STORED;
		if (is_relay)
			fetch_credit(&senders[i]);
		epoll_ctl(load.epoll, EPOLL_CTL_ADD, gnutls_transport_get_int(senders[i].tls),
			&event);
	}
	load.now = now_ns();
	for (unsigned i = 0; i < count; i++)
		post(&load, &senders[i]);
	measure(&load, atof(argv[5]), argv[3]);
	free(senders);
	return 0;
}
