// SPDX-License-Identifier: BSD-3-Clause
// See restart.h.
#include "dataplane/server/start/restart.h"

#include "dataplane/port/lasting.h"
#include "dataplane/server/connection.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/host/listen_ports.h"
#include "dataplane/server/say.h"
#include "dataplane/server/requests/summary.h"
#include "dataplane/stage/restore.h"
#include "lib/host/descriptors.h"
#include "lib/host/listener.h"
#include "lib/host/sparse_memory.h"

#include <rte_launch.h>

#include <sys/mman.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>

enum {
	OFFER_MS = 5000, // how long a control plane that hangs may delay the start
	LEAVE_MS = 1000, // the same for the end
	LOOK_MS = 1000,
};

// ---- the keeper ----

// Returns a connection, or -1. The keeper must be a user that may control the dataplane.
static int connect_keeper(const struct config *config)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);
	int fd = listener_connect(config->node.run, KEEPER_SOCKET);
	if (fd < 0 || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 ||
		(peer.uid != 0 && peer.uid != geteuid()))
		descriptors_close(&fd, 1);
	return fd;
}

static bool keeper_lives(const struct restart *restart)
{
	struct pollfd hangup = {.fd = restart->keeper};
	return restart->keeper >= 0 && poll(&hangup, 1, 0) <= 0;
}

// Tells if one of the events, or a hangup, comes in time. Signals do not end the wait, because
// DPDK's TAP driver raises one for each packet.
static bool wait_for_keeper(int keeper, short events, unsigned limit_ms)
{
	struct pollfd wait = {.fd = keeper, .events = events};
	const uint64_t end_ms = dataplane_now_ms() + limit_ms;
	for (;;) {
		const uint64_t now_ms = dataplane_now_ms();
		const int ready = poll(&wait, 1, now_ms < end_ms ? (int)(end_ms - now_ms) : 0);
		if (ready >= 0 || errno != EINTR || now_ms >= end_ms)
			return ready > 0;
	}
}

// Returns the descriptor of the offered ledger, or -1.
static int take_offer(int keeper)
{
	struct keeper_message offer = {0};
	int fds[DESCRIPTORS_MAX];
	unsigned count = 0;
	if (keeper < 0 || !wait_for_keeper(keeper, POLLIN, OFFER_MS))
		return -1;
	if (descriptors_receive(keeper, &offer, sizeof(offer), fds, &count) == sizeof(offer) &&
		offer.kind == KEEPER_OFFER && count == 1)
		return fds[0];
	descriptors_close(fds, count);
	return -1;
}

static void tell(int keeper, enum keeper_kind kind)
{
	const struct keeper_message message = {.kind = kind};
	if (keeper >= 0)
		descriptors_send(keeper, &message, sizeof(message), NULL, 0);
}

// Closes the connection, once the keeper has acted on all messages.
static void leave(int *keeper)
{
	if (*keeper >= 0 && shutdown(*keeper, SHUT_WR) == 0)
		wait_for_keeper(*keeper, 0, LEAVE_MS);
	descriptors_close(keeper, 1);
}

void restart_report_failure(const struct config *config)
{
	int keeper = connect_keeper(config);
	tell(keeper, KEEPER_RESTARTS);
	tell(keeper, KEEPER_FAILS);
	leave(&keeper);
}

static_assert((int)LASTING_GROUPS == KEEPER_GROUPS, "the keeper takes each group");

static bool send_copies(int keeper, unsigned group, uint64_t changed, uint64_t added)
{
	const struct keeper_message message = {
		.kind = KEEPER_COPIES, .copies = {group, changed, added}};
	int fds[64] = {0};
	unsigned count = 0;
	for (; added; added &= added - 1)
		fds[count++] = (int)group * 64 + __builtin_ctzll(added);
	return descriptors_send(keeper, &message, sizeof(message), fds, count) == 0;
}

static void deposit(struct restart *restart)
{
	if (restart->keeper >= 0 && descriptors_send(restart->keeper, &restart->deposit,
					    sizeof(restart->deposit), &restart->memory, 1) != 0)
		descriptors_close(&restart->keeper, 1);
	lasting_renew();
	lasting_send(restart->keeper, send_copies);
}

void restart_tick(struct dataplane *dataplane, const struct connection *control, uint64_t now_ms)
{
	struct restart *restart = &dataplane->restart;
	if (!restart->ledger.memory)
		return;
	lasting_send(restart->keeper, send_copies);
	if (!control || (control->serial == restart->control && now_ms < restart->look_ms))
		return;
	restart->control = control->serial;
	restart->look_ms = now_ms + LOOK_MS;
	if (keeper_lives(restart))
		return;
	descriptors_close(&restart->keeper, 1);
	restart->keeper = connect_keeper(dataplane->config);
	deposit(restart);
}

// ---- the two ledgers ----

static int map_earlier(int fd, struct ledger_view *earlier)
{
	const int seals = fcntl(fd, F_GET_SEALS);
	const off_t size = lseek(fd, 0, SEEK_END);
	if (seals < 0 || !(seals & F_SEAL_SHRINK) || size <= 0)
		return -EBADMSG;
	void *memory = mmap(NULL, (size_t)size, PROT_READ, MAP_SHARED, fd, 0);
	if (memory == MAP_FAILED)
		return -errno;
	const int result = ledger_parse(earlier, memory, (size_t)size);
	if (result)
		munmap(memory, (size_t)size);
	return result;
}

// Returns the listen address and port of one of the ledger's calls, or zeros.
static struct net_endpoint server_of_a_call(int fd)
{
	struct ledger_view earlier = {};
	struct ledger_record record = {};
	struct net_endpoint server = {};
	if (fd < 0 || map_earlier(fd, &earlier) != 0)
		return server;
	for (unsigned w = 0; w < earlier.head.workers; w++) {
		const struct ledger_part part = ledger_part_of(&earlier, w);
		const uint32_t slots = ledger_slots_to_scan(&part, LEDGER_ALLOCATIONS);
		for (uint32_t slot = 0; server.port == 0 && slot < slots; slot++)
			if (ledger_read(&part, LEDGER_ALLOCATIONS, slot, &record) == 0)
				server = record.allocation.server;
	}
	munmap(earlier.memory, ledger_size(&earlier.head));
	explicit_bzero(&earlier, sizeof(earlier));
	explicit_bzero(&record, sizeof(record));
	return server;
}

struct restart_outlook restart_prepare(const struct config *config)
{
	int keeper = connect_keeper(config);
	tell(keeper, KEEPER_RESTARTS);
	const bool hangs = keeper >= 0 && !wait_for_keeper(keeper, POLLIN, OFFER_MS);
	int ledger = hangs ? -1 : take_offer(keeper);
	const struct restart_outlook outlook = {hangs, server_of_a_call(ledger)};
	lasting_set_inherited(ledger >= 0);
	descriptors_close(&ledger, 1);
	leave(&keeper);
	return outlook;
}

// Maps the offered ledger, and takes over its keys. Without them, each Refresh would fail.
static void open_earlier(struct dataplane *dataplane, struct ledger_view *earlier)
{
	const int fd = take_offer(dataplane->restart.keeper);
	if (fd < 0)
		return;
	const int result = map_earlier(fd, earlier);
	close(fd);
	if (result) {
		dataplane_say(LOG_WARNING, "earlier calls have ended, because their ledger %s",
			result == -EPROTONOSUPPORT ? "is of another version"
			: result == -EBADMSG       ? "is damaged"
						   : "does not fit in memory");
		return;
	}
	memcpy(dataplane->tag_key, earlier->head.tag_key, sizeof(dataplane->tag_key));
	memcpy(dataplane->secret, earlier->head.secret, sizeof(dataplane->secret));
}

// Makes the ledger. Its pages are taken and locked when they are first written.
static int make_ledger(struct dataplane *dataplane)
{
	struct restart *restart = &dataplane->restart;
	struct ledger_head head = {.version = LEDGER_VERSION,
		.workers = dataplane->worker_count,
		.allocations = dataplane->config->dataplane.allocations,
		.entries = dataplane->config->dataplane.mappings};
	const size_t size = ledger_size(&head);
	const int fd = restart->memory = memfd_create("ledger", MFD_CLOEXEC | MFD_ALLOW_SEALING);
	if (fd < 0 || ftruncate(fd, (off_t)size) != 0 ||
		fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0)
		return -errno;
	void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (memory == MAP_FAILED)
		return -errno;
	madvise(memory, size, MADV_DONTDUMP);
	memcpy(head.tag_key, dataplane->tag_key, sizeof(head.tag_key));
	memcpy(head.secret, dataplane->secret, sizeof(head.secret));
	ledger_format(&restart->ledger, memory, &head);
	explicit_bzero(&head, sizeof(head));
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		dataplane->workers[w]->mappings->ledger = ledger_part_of(&restart->ledger, w);
	return 0;
}

// ---- the replay ----

struct replay {
	struct worker *worker;
	unsigned workers;
	const struct ledger_view *earlier;
	struct keeper_counts counts;
};

static int replay_one(void *argument)
{
	struct replay *r = argument;
	r->counts = restore_mappings(r->worker, r->workers, r->earlier, dataplane_now_tsc);
	launder_stack();
	return 0;
}

static struct keeper_counts replay_all(
	const struct dataplane *dataplane, const struct ledger_view *earlier)
{
	const unsigned workers = dataplane->worker_count;
	struct replay replays[WORKERS_MAX];
	struct keeper_counts sum = {0};
	for (unsigned w = 0; w < workers; w++) {
		replays[w] = (struct replay){dataplane->workers[w], workers, earlier, {0}};
		if (rte_eal_remote_launch(replay_one, &replays[w], dataplane->lcores[w]) != 0)
			replay_one(&replays[w]);
	}
	for (unsigned w = 0; w < workers; w++) {
		// DPDK's own wait would spin on a core that the worker may need.
		while (rte_eal_get_lcore_state(dataplane->lcores[w]) == RUNNING)
			usleep(1000);
		sum.allocations += replays[w].counts.allocations;
		sum.permissions += replays[w].counts.permissions;
		sum.channels += replays[w].counts.channels;
		sum.skipped += replays[w].counts.skipped;
	}
	return sum;
}

static void carry_over(struct dataplane *dataplane)
{
	struct restart *restart = &dataplane->restart;
	struct ledger_view earlier = {0};
	restart->keeper = connect_keeper(dataplane->config);
	open_earlier(dataplane, &earlier);
	const int result = make_ledger(dataplane);
	restart->deposit = (struct keeper_message){.kind = KEEPER_DEPOSIT,
		.replayed = earlier.memory != NULL,
		.instance = dataplane->instance};
	if (earlier.memory) {
		summary_restore(dataplane, &earlier);
		restart->deposit.restored = replay_all(dataplane, &earlier);
		munmap(earlier.memory, ledger_size(&earlier.head));
	}
	explicit_bzero(&earlier, sizeof(earlier));
	if (result == 0) {
		dataplane->front.keeps = true;
		summary_save(dataplane);
		deposit(restart);
		return;
	}
	dataplane_say(LOG_WARNING,
		"calls will not survive a restart, because their ledger cannot be made (%s); raise "
		"RLIMIT_MEMLOCK, or set [dataplane] keep-calls = no",
		strerror(-result));
	descriptors_close(&restart->memory, 1);
	descriptors_close(&restart->keeper, 1);
}

void restart_begin(struct dataplane *dataplane)
{
	if (dataplane->config->dataplane.keep_calls)
		carry_over(dataplane);
	lasting_set_inherited(false);
}

// ---- the end ----

static bool has_allocations(const struct dataplane *dataplane)
{
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		if (dataplane->workers[w]->mappings->used_allocations > 0)
			return true;
	return false;
}

void restart_finish(struct dataplane *dataplane, enum restart_end end)
{
	struct restart *restart = &dataplane->restart;
	if (!restart->ledger.memory)
		return;
	const bool kept = end != RESTART_NEVER && keeper_lives(restart);
	// An operator who drains and then restarts expects the new dataplane to serve.
	if (end == RESTART_PLANNED && !dataplane->self_restart.is_due &&
		!has_allocations(dataplane))
		dataplane->drain.on = false;
	summary_save(dataplane);
	dataplane->front.keeps = kept;
	restart->calls_wait = kept && end == RESTART_PLANNED;
	if (!kept)
		sparse_memory_wipe(restart->memory);
	if (end != RESTART_FAILED)
		tell(restart->keeper, kept ? KEEPER_RESTARTS : KEEPER_STOPS);
	leave(&restart->keeper);
	// The mapping stays until the process ends, so the pages stay locked.
	explicit_bzero(&restart->ledger, sizeof(restart->ledger));
}
