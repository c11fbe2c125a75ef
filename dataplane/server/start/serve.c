// SPDX-License-Identifier: BSD-3-Clause
// The main lcore's loop; see serve.h.

#include "dataplane/server/start/serve.h"

#include "dataplane/port/buffer.h"
#include "dataplane/port/kind.h"
#include "dataplane/port/scrub.h"
#include "dataplane/server/command_all.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/host/exception.h"
#include "dataplane/server/requests/guard_requests.h"
#include "dataplane/server/host/host.h"
#include "dataplane/server/host/icmp_copies.h"
#include "dataplane/server/say.h"
#include "dataplane/server/requests/settings.h"
#include "dataplane/server/mesh/site_settings.h"
#include "dataplane/server/host/socket_port.h"
#include "dataplane/table/narrow.h"
#include "lib/host/listener.h"

#include <rte_mbuf.h>
#include <rte_ring.h>

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <sys/socket.h>

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
	PUNT_BATCH = 64,
	EVENT_BATCH = 512,
	READY_MAX = 32,
	SLEEP_MAX_MS = STALL_LOOK_MS,
	LINKS_LOOK_MS = 100,
	LAUNDER_MS = 1, // how long the stack waits to be wiped
};

// epoll's data.u64: 0 is the listening socket, small numbers connections.
#define READY_DOORBELL (1ull << 62)
#define READY_SIGNALS  (2ull << 62)
#define READY_HOST     (3ull << 62)
#define READY_KIND     (3ull << 62)
#define READY_SHARING  (READY_HOST + 1)
#define READY_ICMP4    (READY_HOST + 2)
#define READY_ICMP6    (READY_HOST + 3)

static int watch(struct serve *serve, int fd, uint64_t tag)
{
	struct epoll_event event = {.events = EPOLLIN, .data.u64 = tag};
	return epoll_ctl(serve->epoll, EPOLL_CTL_ADD, fd, &event) ? -errno : 0;
}

int serve_open(struct serve *serve, struct dataplane *dataplane)
{
	memset(serve, 0, sizeof(*serve));
	serve->dataplane = dataplane;
	serve->icmp[0] = serve->icmp[1] = -1;
	serve->sharing.events = -1;
	socket_init(&serve->api, dataplane);
	sigset_t set;
	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGHUP);
	sigprocmask(SIG_BLOCK, &set, NULL);
	serve->signals = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
	dataplane->doorbell.fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	serve->epoll = serve->api.epoll = epoll_create1(EPOLL_CLOEXEC);
	front_server_init(&dataplane->front, serve->epoll);
	if (serve->signals < 0 || dataplane->doorbell.fd < 0 || serve->epoll < 0)
		return -errno;
	int result = watch(serve, serve->signals, READY_SIGNALS);
	return result ? result : watch(serve, dataplane->doorbell.fd, READY_DOORBELL);
}

int serve_exceptions(struct serve *serve, char error[static DATAPLANE_ERROR_SIZE])
{
	for (unsigned p = 0; p < serve->dataplane->port_count; p++) {
		struct port *port = &serve->dataplane->ports[p];
		if (port->has_kernel)
			continue;
		const int result = exception_open(serve->dataplane, port);
		if (result < 0) {
			snprintf(error, DATAPLANE_ERROR_SIZE,
				"port %s: making its kernel interface %s: %s; choose another name "
				"with kernel=NAME, and check that /dev/net/tun exists",
				port->name, port->kernel_interface, strerror(-result));
			return result;
		}
	}
	return 0;
}

static void follow_links(struct serve *serve, uint64_t now_ms)
{
	if (now_ms < serve->links_ms)
		return;
	serve->links_ms = now_ms + LINKS_LOOK_MS;
	for (unsigned p = 0; p < serve->dataplane->port_count; p++)
		if (!serve->dataplane->ports[p].has_kernel)
			exception_follow_link(serve->dataplane, &serve->dataplane->ports[p]);
}

static int watch_icmp(struct serve *serve, char error[static DATAPLANE_ERROR_SIZE])
{
	for (unsigned v6 = 0; v6 < 2; v6++) {
		const int fd = serve->icmp[v6] = icmp_copies_open(v6 ? AF_INET6 : AF_INET);
		const int result = fd < 0 ? fd : watch(serve, fd, v6 ? READY_ICMP6 : READY_ICMP4);
		if (result == 0 || result == -EAFNOSUPPORT)
			continue;
		snprintf(error, DATAPLANE_ERROR_SIZE,
			"ICMP errors are not relayed: opening a raw socket: %s", strerror(-result));
		return result;
	}
	return 0;
}

int serve_host(struct serve *serve, char error[static DATAPLANE_ERROR_SIZE])
{
	struct dataplane *dataplane = serve->dataplane;
	const bool by_sockets = dataplane->ports[0].kind->by_sockets;
	char cause[HOST_ERROR_SIZE];
	if (!host_open(dataplane, !by_sockets, cause)) {
		snprintf(error, DATAPLANE_ERROR_SIZE,
			"fragmented datagrams and local programs are not served: %s", cause);
		return -ENOTSUP;
	}
	if (by_sockets)
		return socket_port_open(dataplane, error);
	const int result = watch(serve, host_socket(dataplane->host), READY_HOST);
	for (unsigned p = 0; result == 0 && p < dataplane->port_count; p++)
		if (dataplane->ports[p].kind->misses_icmp)
			return watch_icmp(serve, error);
	return result;
}

int serve_sharing(struct serve *serve, char error[static DATAPLANE_ERROR_SIZE])
{
	int result = sharing_open(&serve->sharing, serve->dataplane);
	if (result == 0 && serve->sharing.events >= 0)
		result = watch(serve, serve->sharing.events, READY_SHARING);
	if (result)
		snprintf(error, DATAPLANE_ERROR_SIZE,
			"relayed ports cannot be shared with the kernel: %s; set [guard] "
			"unallocated = "
			"drop",
			strerror(-result));
	return result;
}

void serve_close(struct serve *serve)
{
	sharing_close(&serve->sharing);
	front_server_close(serve->dataplane);
	host_close(serve->dataplane);
	socket_close(&serve->api);
	for (unsigned v6 = 0; v6 < 2; v6++)
		if (serve->icmp[v6] >= 0)
			close(serve->icmp[v6]);
	close(serve->signals);
	close(serve->epoll);
	close(serve->dataplane->doorbell.fd);
}

// ---- signals ----

bool serve_interrupted(struct serve *serve)
{
	struct signalfd_siginfo info;
	bool stop = false;
	while (read(serve->signals, &info, sizeof(info)) == sizeof(info)) {
		if (info.ssi_signo == SIGHUP)
			dataplane_say(LOG_NOTICE, "SIGHUP is ignored: run \"relayctl reload\" to "
						  "apply the settings that can change at run time");
		else
			stop = true;
		serve->stops_for_good |= info.ssi_signo == SIGINT;
	}
	if (stop) {
		// A second signal ends the process at once.
		sigset_t set;
		sigemptyset(&set);
		sigaddset(&set, SIGTERM);
		sigaddset(&set, SIGINT);
		sigprocmask(SIG_UNBLOCK, &set, NULL);
	}
	return stop;
}

// ---- what the workers have ----

static uint32_t punt_type(unsigned kind)
{
	return kind == PACKET_PUNT_NATIVE  ? API_NATIVE_PUNT
	       : kind == PACKET_PUNT_TRUNK ? API_TRUNK_PUNT
					   : API_PUNT;
}

static unsigned take_punts(struct serve *serve, unsigned worker)
{
	struct worker_machine *machine = serve->dataplane->workers[worker]->machine;
	struct rte_mbuf *mbufs[PUNT_BATCH];
	unsigned count =
		rte_ring_sc_dequeue_burst(machine->punts, (void **)mbufs, PUNT_BATCH, NULL);
	struct connection *control = serve->api.server.control;
	for (unsigned i = 0; i < count; i++) {
		const struct packet_private *private = rte_mbuf_to_priv(mbufs[i]);
		const void *event = rte_pktmbuf_mtod(mbufs[i], const void *);
		const uint32_t length = rte_pktmbuf_data_len(mbufs[i]);
		if (control && !connection_event(control, punt_type(private->kind), event, length))
			serve->dataplane->punts_dropped[worker]++;
		// No worker reaches this thread's cache. A scrubbing pool needs no help with that.
		if (!scrub_is_attached(mbufs[i]->pool))
			buffer_wipe(mbufs[i]);
	}
	if (count)
		rte_pktmbuf_free_bulk(mbufs, count);
	return count;
}

static unsigned take_events(struct serve *serve, struct worker_machine *machine)
{
	struct connection *control = serve->api.server.control;
	struct event event;
	unsigned count = 0;
	if (atomic_exchange(&machine->events.lost, false) && control)
		control->resync = true;
	while (count < EVENT_BATCH && event_ring_get(&machine->events, &event)) {
		count++;
		if (event.type == API_TRUNK_PUNT)
			trunk_told(serve->dataplane, &event.trunk);
		if (!control || event.type == API_TRUNK_PUNT)
			continue; // a new one will take a snapshot
		if (event.type == API_EXPIRED)
			connection_event(
				control, API_EXPIRED, &event.expired, sizeof(event.expired));
		else
			connection_event(control, API_NEIGHBOUR_WANTED, &event.neighbour,
				sizeof(event.neighbour));
	}
	explicit_bzero(&event, sizeof(event));
	return count;
}

// Tells if a command that works piece by piece has a next piece.
static bool goes_on(struct dataplane *dataplane, struct command *command)
{
	if (command->kind == COMMAND_REVOKE)
		return peer_review_reported(dataplane, command);
	return command->result == -EAGAIN &&
	       (command->kind == COMMAND_FRONT ||
		       (command->kind == COMMAND_END_ALL && dataplane->drain.ended));
}

static unsigned take_commands(struct serve *serve, struct worker_machine *machine)
{
	struct command *command;
	unsigned count = 0;
	while ((command = command_completed(&machine->lane)) != NULL) {
		if (command->kind == COMMAND_SETTINGS)
			publish_reported(serve->dataplane);
		if (command->kind == COMMAND_TRUNK)
			trunk_adopted(serve->dataplane, command->id);
		struct connection *connection =
			command->connection ? socket_connection(&serve->api, command->connection)
					    : NULL;
		if (connection)
			connection_completed(connection, command);
		count++;
		if (goes_on(serve->dataplane, command)) {
			command_submit(&machine->lane, command);
			doorbell_ring(&machine->rest.bell);
			break;
		}
		if (command->kind == COMMAND_FRONT)
			front_server_reported(serve->dataplane);
		command_release(&machine->lane, command);
	}
	return count;
}

static bool worker_has_something(const struct worker_machine *machine)
{
	return !rte_ring_empty(machine->punts) || !event_ring_empty(&machine->events) ||
	       !command_lane_idle(&machine->lane);
}

static unsigned take_all(struct serve *serve)
{
	unsigned count = 0;
	for (unsigned w = 0; w < serve->dataplane->worker_count; w++) {
		struct worker_machine *machine = serve->dataplane->workers[w]->machine;
		count += take_commands(serve, machine);
		count += take_punts(serve, w);
		count += take_events(serve, machine);
	}
	return count;
}

// ---- the drain deadline ----

static void end_all(struct dataplane *dataplane)
{
	struct drain *drain = &dataplane->drain;
	if (!drain->on || !drain->has_deadline || drain->ended ||
		dataplane_now_ms() < drain->deadline_ms)
		return;
	if (!command_all_free(dataplane))
		return; // soon
	command_all_submit(dataplane, COMMAND_END_ALL, &(struct command_request){0}, NULL, 0);
	drain->ended = true;
}

// ---- the run folder ----

static void keep_sockets(struct serve *serve, uint64_t now_ms)
{
	if (now_ms < serve->sockets_ms)
		return;
	serve->sockets_ms = now_ms + LISTENER_LOOK_MS;
	if (socket_keep(&serve->api, serve->dataplane->config))
		front_server_keep(serve->dataplane);
}

// ---- the loop ----

static int sleep_ms(const struct dataplane *dataplane)
{
	const uint32_t chaff = trunk_chaff_left(dataplane);
	uint32_t left = dataplane->drain.ended ? UINT32_MAX : dataplane_drain_left(dataplane);
	left = chaff < left ? chaff : left;
	return left < SLEEP_MAX_MS ? (int)left : SLEEP_MAX_MS;
}

// Announces the sleep, then looks once more: doorbell.h.
static int prepare_sleep(struct dataplane *dataplane)
{
	doorbell_announce(&dataplane->doorbell);
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		if (worker_has_something(dataplane->workers[w]->machine))
			return 0;
	return sleep_ms(dataplane);
}

// Returns false when it is time to stop.
static bool dispatch(struct serve *serve, const struct epoll_event *event, unsigned *work)
{
	uint64_t tag = event->data.u64;
	switch (tag & READY_KIND) {
	case READY_DOORBELL:
		doorbell_awake(&serve->dataplane->doorbell, true);
		return true;
	case READY_SIGNALS:
		return !serve_interrupted(serve);
	case READY_HOST:
		if (tag >= FRONT_EPOLL_LISTEN) {
			front_server_ready(serve->dataplane, tag);
			*work += 1;
			return true;
		}
		if (tag == READY_SHARING) {
			sharing_follow(&serve->sharing, serve->dataplane);
			return true;
		}
		if (tag == READY_ICMP4 || tag == READY_ICMP6) {
			*work += icmp_copies_receive(serve->dataplane,
				serve->icmp[tag - READY_ICMP4],
				tag == READY_ICMP4 ? AF_INET : AF_INET6);
			return true;
		}
		*work += host_receive(serve->dataplane);
		return true;
	default:
		*work += 1;
		if (tag == SOCKET_EPOLL_LISTEN)
			socket_accept(&serve->api);
		else
			socket_ready(&serve->api, tag, event->events);
		return true;
	}
}

bool serve_run(struct serve *serve)
{
	struct dataplane *dataplane = serve->dataplane;
	unsigned work = 1;
	bool stack_used = false;
	uint64_t laundered_ms = 0;
	for (;;) {
		struct epoll_event events[READY_MAX];
		stack_used |= work > 0;
		// Once a millisecond, because under load there are thousands of sleeps a second.
		if (!work && stack_used && dataplane_now_ms() != laundered_ms) {
			launder_stack();
			stack_used = false;
			laundered_ms = dataplane_now_ms();
		}
		int timeout = work ? 0 : prepare_sleep(dataplane);
		if (stack_used && timeout > LAUNDER_MS)
			timeout = LAUNDER_MS;
		int ready = epoll_wait(serve->epoll, events, READY_MAX, timeout);
		doorbell_awake(&dataplane->doorbell, false);
		work = 0;
		for (int i = 0; i < ready; i++)
			if (!dispatch(serve, &events[i], &work))
				return true;
		work += take_all(serve);
		end_all(dataplane);
		settings_tick(dataplane);
		site_settings_tick(dataplane);
		front_server_tick(dataplane, dataplane_now_ms());
		if (dataplane->host)
			host_tick(dataplane, dataplane_now_ms());
		narrow_tick(dataplane->next_hops, dataplane_now_ms());
		work += native_expire(dataplane);
		work += trunk_tick(dataplane, serve->api.server.control);
		work += circuit_tick(dataplane, serve->api.server.control);
		// The keeper gets an allocation's socket before the client gets its answer.
		restart_tick(dataplane, serve->api.server.control, dataplane_now_ms());
		socket_work(&serve->api);
		guard_publish_stale(dataplane);
		keep_sockets(serve, dataplane_now_ms());
		follow_links(serve, dataplane_now_ms());
		if (!watch_tick(&serve->watch, dataplane, dataplane_now_ms()))
			return false;
		if (dataplane->self_restart.is_due)
			return true;
		if (dataplane->recovery.ports_changed && serve->api.server.control)
			serve->api.server.control->resync = true;
		dataplane->recovery.ports_changed = false;
	}
}
