// SPDX-License-Identifier: BSD-3-Clause
// The simulation as a host of the client (endpoint/host.h): one virtual clock for all clients, and
// files in memory. A client that waits lets the others run.
//
// wrap: time
// wrap: core_io_now
// wrap: slot_clock_open
// wrap: slot_clock_runs
// wrap: slot_clock_close
// wrap: presence_in_memory
// wrap: cover_socket_connect
// wrap: inotify_init1
// wrap: inbox_prepare
// wrap: inbox_resume
// wrap: inbox_keep
// wrap: inbox_close
#include "tests/sim/messages_sim.h"

#include "lib/file/inbox.h"

#include <sys/mman.h>
#include <sys/queue.h>
#include <unistd.h>

struct sim_host {
	struct client_host host;
	struct person *person;
	uint64_t alarm_ms;
	bool is_turning;
	LIST_ENTRY(sim_host) link;
};

static LIST_HEAD(host_list, sim_host) hosts;

// ---- time ----

void host_move_clock(uint64_t to_ms)
{
	if (to_ms > sim.now_ms)
		sim.now_ms = to_ms;
	sim.now = (uint32_t)(sim.now_ms / 1000);
}

time_t __wrap_time(time_t *out)
{
	const time_t now = (time_t)sim.now + sim.current->skew;

	if (out != NULL)
		*out = now;
	return now;
}

struct endpoint_time __wrap_core_io_now(void)
{
	return (struct endpoint_time){sim.now_ms, (uint64_t)__wrap_time(NULL)};
}

// ---- the loop ----

struct client_host *host_create(void)
{
	struct sim_host *h = sim_allocate(sizeof(*h));

	h->host.loop = (struct uv_loop_s *)h;
	h->person = sim.current;
	h->alarm_ms = ENDPOINT_NEVER;
	LIST_INSERT_HEAD(&hosts, h, link);
	return &h->host;
}

void host_destroy(struct client_host *host)
{
	while (host->timers != NULL)
		host_turn(host, true);
	LIST_REMOVE((struct sim_host *)host, link);
	free(host);
}

struct client_host *host_for_calls(struct client_host *host)
{
	return host;
}

int host_run_beside_calls(struct client_host *host, int (*work)(void *data), void *data)
{
	(void)host;
	return work != NULL ? work(data) : 0;
}

void host_alarm(struct client_host *host, uint64_t at_ms)
{
	((struct sim_host *)host)->alarm_ms = at_ms;
}

void host_turn(struct client_host *host, bool waits)
{
	struct sim_host *next = (struct sim_host *)host;
	struct person *caller = sim.current;

	if (waits) {
		for (struct sim_host *h = LIST_FIRST(&hosts); h != NULL; h = LIST_NEXT(h, link))
			if (h->alarm_ms < next->alarm_ms && !h->is_turning)
				next = h;
		require(next->alarm_ms != ENDPOINT_NEVER, "bounds: a client waits for ever");
		host_move_clock(next->alarm_ms);
	}
	sim.current = next->person;
	next->is_turning = true;
	timers_run(&next->host);
	next->is_turning = false;
	sim.current = caller;
}

int host_timeout(struct client_host *host)
{
	const uint64_t at_ms = ((struct sim_host *)host)->alarm_ms;

	return at_ms == ENDPOINT_NEVER ? -1 : at_ms > sim.now_ms ? (int)(at_ms - sim.now_ms) : 0;
}

int host_descriptor(const struct client_host *host)
{
	(void)host;
	return -1;
}

// ---- the fine clock of covered calls: no call is covered ----

void *__wrap_slot_clock_open(void *operation, void *phone)
{
	(void)phone;
	return operation;
}

bool __wrap_slot_clock_runs(const void *clock)
{
	(void)clock;
	return false;
}

void __wrap_slot_clock_close(void *clock)
{
	(void)clock;
}

// ---- other programs of the same user: there are none ----

int __wrap_presence_in_memory(char *path)
{
	path[0] = 0;
	return -1;
}

int __wrap_cover_socket_connect(void *operation)
{
	(void)operation;
	return -ECONNREFUSED;
}

int __wrap_inotify_init1(int flags)
{
	(void)flags;
	return -1;
}

// ---- received files; the path is the descriptor's number ----

int __wrap_inbox_prepare(const char *directory)
{
	(void)directory;
	return 0;
}

int __wrap_inbox_resume(struct inbox *inbox, const char *directory, const char *name, uint64_t size,
	const char *id, uint64_t *have)
{
	(void)directory, (void)name, (void)size;
	inbox->fd = memfd_create(id, MFD_CLOEXEC);
	*have = 0;
	return inbox->fd >= 0 ? 0 : -errno;
}

int __wrap_inbox_keep(struct inbox *inbox)
{
	snprintf(inbox->path, sizeof(inbox->path), "%d", inbox->fd);
	return program_can_take(sim.current) ? 0 : -EIO;
}

void __wrap_inbox_close(struct inbox *inbox)
{
	close(inbox->fd);
}
