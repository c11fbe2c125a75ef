// SPDX-License-Identifier: BSD-3-Clause
// See probes.h.
#include "front/probes.h"

#include "lib/metrics/metric.h"

#include <sodium.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <math.h>
#include <netinet/in.h>
#include <time.h>
#include <unistd.h>

enum { BATCH = 64, RELAYS_US = METRICS_EVERY_MS * 1000, BAD_LOSS = 10 }; // thousandths

static uint64_t now_us(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

socklen_t probes_socket_address(const struct net_endpoint *at, struct sockaddr_storage *out)
{
	struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(at->port)};
	struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(at->port)};
	const bool is_v4 = at->address.family == NET_IPV4;
	memcpy(&v4.sin_addr, at->address.bytes, 4);
	memcpy(&v6.sin6_addr, at->address.bytes, 16);
	memcpy(out, is_v4 ? (void *)&v4 : (void *)&v6, is_v4 ? sizeof(v4) : sizeof(v6));
	return is_v4 ? sizeof(v4) : sizeof(v6);
}

bool probes_bind(int fd, const struct net_address *own)
{
	struct sockaddr_storage from;
	const socklen_t size =
		probes_socket_address(&(struct net_endpoint){.address = *own}, &from);
	return bind(fd, (const struct sockaddr *)&from, size) == 0;
}

static int open_socket(const struct probes *probes, int family)
{
	struct epoll_event event = {.events = EPOLLIN};
	int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd >= 0)
		epoll_ctl(probes->epoll, EPOLL_CTL_ADD, fd, &event);
	return fd;
}

static void close_socket(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

// ---- this relay ----

static void open_own(struct probes *probes, int *fd)
{
	struct sockaddr_storage to;
	const socklen_t size = probes_socket_address(&probes->at, &to);
	*fd = open_socket(probes, to.ss_family);
	if (*fd >= 0 && (!probes_bind(*fd, &probes->at.address) ||
				connect(*fd, (const struct sockaddr *)&to, size) != 0))
		close_socket(fd);
}

static void send_own(void *context, unsigned client, const uint8_t *datagram, size_t length)
{
	struct probes *probes = context;
	// Tries each time, because bind fails while the kernel checks a new IPv6 address.
	if (probes->own[client] < 0)
		open_own(probes, &probes->own[client]);
	if (probes->own[client] >= 0)
		send(probes->own[client], datagram, length, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void begin_own(struct probes *probes, const char *user, const char *password)
{
	for (unsigned i = 0; i < PROBE_CLIENTS; i++)
		close_socket(&probes->own[i]);
	probe_begin(&probes->self, (enum net_family)probes->at.address.family, user, password,
		now_us());
}

// Gives the allocations back, and waits for no answer.
static void end_own(struct probes *probes)
{
	if (probes->self.wanted) {
		probe_end(&probes->self);
		probe_tick(&probes->self, now_us());
	}
}

static void set_own(struct probes *probes, const struct metrics_message *message)
{
	struct probe *self = &probes->self;
	if (!message->self.port) {
		if (self->wanted)
			probe_end(self);
		return;
	}
	if (probe_idle(self) || !net_endpoint_equal(&message->self, &probes->at) ||
		strcmp(self->user, message->user) != 0) {
		const bool has_moved = !net_endpoint_equal(&message->self, &probes->at);
		const bool has_passed = self->wanted && probe_loss(self) == 0;
		if (!message->user[0] || has_moved)
			end_own(probes);
		probes->at = message->self;
		begin_own(probes, message->user, message->password);
		// The relay stays ready while the probe changes between TURN and STUN.
		if (has_passed && !has_moved)
			self->recent[self->slot].sent = 1;
	} else if (!self->wanted) {
		// With other sockets, what was not given back yet would stay until its time is
		// over.
		probe_resume(self, now_us());
	}
}

static void receive_own(struct probes *probes, unsigned client)
{
	uint8_t bytes[2048];
	ssize_t length;
	for (unsigned i = 0;
		i < BATCH && probes->own[client] >= 0 &&
		(length = recv(probes->own[client], bytes, sizeof(bytes), MSG_DONTWAIT)) > 0;
		i++)
		probe_take(&probes->self, client, bytes, (size_t)length, now_us());
	// The relay tells its external address, which may change while the allocation lives.
	probes->self.clients[client].relayed.address = probes->at.address;
}

// ---- others ----

static void set_relays(struct probes *probes, const struct metrics_message *message)
{
	struct relay_probe before[METRICS_RELAYS_MAX];
	const unsigned count = probes->relay_count;
	memcpy(before, probes->relays, sizeof(before));
	memset(probes->relays, 0, sizeof(probes->relays));
	for (unsigned i = 0; i < message->relay_count; i++) {
		struct relay_probe *relay = &probes->relays[i];
		for (unsigned k = 0; k < count; k++)
			if (strcmp(before[k].relay.name, message->relays[i].name) == 0)
				*relay = before[k];
		relay->relay = message->relays[i];
	}
	probes->relay_count = message->relay_count;
}

static void ask_relay(struct probes *probes, struct relay_probe *relay)
{
	struct sockaddr_storage to;
	uint8_t bytes[64];
	const bool v6 = relay->relay.at.address.family == NET_IPV6;
	const socklen_t size = probes_socket_address(&relay->relay.at, &to);
	if (relay->sent_us)
		relay->histogram.lost++;
	if (probes->away[v6] < 0)
		probes->away[v6] = open_socket(probes, v6 ? AF_INET6 : AF_INET);
	randombytes_buf(relay->transaction, sizeof(relay->transaction));
	struct stun_builder b =
		stun_begin(bytes, sizeof(bytes), STUN_BINDING, STUN_REQUEST, relay->transaction);
	relay->sent_us = now_us();
	sendto(probes->away[v6], bytes, stun_finish(&b), MSG_DONTWAIT | MSG_NOSIGNAL,
		(const struct sockaddr *)&to, size);
}

static void receive_away(struct probes *probes, int fd)
{
	uint8_t bytes[2048];
	struct stun_message m;
	ssize_t length;
	for (unsigned i = 0;
		i < BATCH && fd >= 0 && (length = recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT)) > 0;
		i++) {
		if (stun_parse(bytes, (size_t)length, &m) != 0 || m.class != STUN_SUCCESS)
			continue;
		for (unsigned r = 0; r < probes->relay_count; r++) {
			struct relay_probe *relay = &probes->relays[r];
			if (!relay->sent_us || memcmp(stun_transaction(&m), relay->transaction,
						       sizeof(relay->transaction)) != 0)
				continue;
			probe_histogram_add(&relay->histogram, now_us() - relay->sent_us);
			relay->sent_us = 0;
		}
	}
}

// ---- all ----

void probes_open(struct probes *probes, int epoll)
{
	*probes = (struct probes){.epoll = epoll,
		.self = {.context = probes, .send = send_own},
		.own = {-1, -1},
		.away = {-1, -1}};
}

void probes_close(struct probes *probes)
{
	end_own(probes);
	for (unsigned i = 0; i < 2; i++) {
		close_socket(&probes->own[i]);
		close_socket(&probes->away[i]);
	}
	sodium_memzero(&probes->self, sizeof(probes->self));
}

void probes_set(struct probes *probes, const struct metrics_message *message)
{
	set_own(probes, message);
	set_relays(probes, message);
}

void probes_restart(struct probes *probes)
{
	if (probes->self.wanted)
		probe_resume(&probes->self, now_us());
}

void probes_tick(struct probes *probes)
{
	const uint64_t now = now_us();
	if (!probe_idle(&probes->self))
		probe_tick(&probes->self, now);
	if (probes->self.stuck)
		begin_own(probes, probes->self.user, probes->self.password);
	if (now < probes->next_us)
		return;
	probes->next_us = now + RELAYS_US;
	for (unsigned i = 0; i < probes->relay_count; i++)
		ask_relay(probes, &probes->relays[i]);
}

void probes_ready(struct probes *probes)
{
	for (unsigned i = 0; i < 2; i++) {
		receive_own(probes, i);
		receive_away(probes, probes->away[i]);
	}
}

bool probes_pending(const struct probes *probes)
{
	return probes->self.wanted && probe_loss(&probes->self) < 0;
}

const char *probes_trouble(const struct probes *probes)
{
	if (probes_pending(probes))
		return "the relay's own probe has not passed yet";
	if (probes->self.wanted && probe_loss(&probes->self) >= BAD_LOSS)
		return "the relay loses 1 % or more of its own probe packets";
	return NULL;
}

// ---- telling ----

static void write_histogram(
	struct metric m, const char *target, const struct probe_histogram *histogram)
{
	uint64_t count = 0;
	for (unsigned i = 0; i <= PROBE_BUCKETS; i++) {
		count += histogram->buckets[i];
		metric_bucket(m, i < PROBE_BUCKETS ? probe_bounds[i] : INFINITY, count,
			METRIC_LABELS(target));
	}
	metric_sum(m, histogram->seconds, 6, count, METRIC_LABELS(target));
}

void probes_write(const struct probes *probes, FILE *out)
{
	struct metric m = metric_begin(out, METRIC_probe_seconds);
	write_histogram(m, "self", &probes->self.histogram);
	for (unsigned i = 0; i < probes->relay_count; i++)
		write_histogram(m, probes->relays[i].relay.name, &probes->relays[i].histogram);
	m = metric_begin(out, METRIC_probe_lost_total);
	metric_value(m, probes->self.histogram.lost, "self");
	for (unsigned i = 0; i < probes->relay_count; i++)
		metric_value(m, probes->relays[i].histogram.lost, probes->relays[i].relay.name);
}
