// SPDX-License-Identifier: BSD-3-Clause
// Holds the dataplane's ledger from one dataplane process to the next (dataplane/api/keeper.h).
// The keeper never reads the ledger, and does not know its format.
#include "controlplane/admin/admin.h"
#include "controlplane/admin/counters.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/keeper/copies.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/service.h"
#include "dataplane/api/keeper.h"
#include "lib/host/descriptors.h"
#include "lib/host/listener.h"
#include "lib/host/sparse_memory.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
	MODE = 0600,
	// After so many crashes in that time the ledger is wiped, because it may be their cause.
	CRASHES_MAX = 3,
	CRASHES_MS = 60000,
};

struct keeper {
	struct service_context *context;
	int listener, connection; // -1: none
	uv_poll_t listening;
	uv_poll_t *talking; // of the connection
	bool leaves;        // the connected dataplane has announced its end

	int ledger; // -1: none
	struct copies copies;
	struct keeper_message deposit; // the latest
	uint64_t wipe_ms;              // 0: the ledger's dataplane lives, or there is no ledger
	struct sparse_lock lock;
	int lock_error;

	uint64_t crashes_until_ms[CRASHES_MAX - 1]; // until when each counts; the oldest first
	uint64_t restarts;
	const char *loss; // why the last ledger was wiped unused; NULL: it was not
};

// Gives the descriptors up. Wipes the ledger unless its dataplane lives.
static void release(struct keeper *keeper)
{
	copies_close(&keeper->copies);
	if (keeper->wipe_ms)
		sparse_memory_wipe(keeper->ledger);
	sparse_memory_unlock(&keeper->lock);
	descriptors_close(&keeper->ledger, 1);
	keeper->wipe_ms = 0;
	keeper->lock_error = 0;
	keeper->context->keeps_calls = false;
}

static void end_calls(struct keeper *keeper, const char *reason)
{
	release(keeper);
	keeper->loss = reason;
}

// ---- the connection ----

static void free_handle(uv_handle_t *handle)
{
	free(handle);
}

static void hang_up(struct keeper *keeper)
{
	if (keeper->talking)
		uv_close((uv_handle_t *)keeper->talking, free_handle);
	keeper->talking = NULL;
	descriptors_close(&keeper->connection, 1);
}

// Counts a crash. Returns true if it is one too many.
static bool count_crash(struct keeper *keeper)
{
	uint64_t *until_ms = keeper->crashes_until_ms;
	const bool too_many = uv_now(keeper->context->loop) < until_ms[0];
	memmove(until_ms, until_ms + 1, (CRASHES_MAX - 2) * sizeof(*until_ms));
	until_ms[CRASHES_MAX - 2] = uv_now(keeper->context->loop) + CRASHES_MS;
	return too_many;
}

static void dataplane_ended(struct keeper *keeper)
{
	hang_up(keeper);
	if (keeper->ledger < 0)
		return;
	// A dataplane that dies during the replay does not prolong the time.
	if (keeper->wipe_ms == 0) {
		keeper->wipe_ms = uv_now(keeper->context->loop) + KEEPER_GAP_MS;
		keeper->lock_error = -sparse_memory_lock(keeper->ledger, &keeper->lock);
		keeper->loss = NULL;
		copies_retire(&keeper->copies);
	}
	if (!keeper->leaves && count_crash(keeper))
		end_calls(keeper, "relay-dataplane crashed three times in a minute");
}

static void take(
	struct keeper *keeper, const struct keeper_message *message, int *fds, unsigned count)
{
	if (message->kind == KEEPER_COPIES) {
		copies_change(&keeper->copies, &message->copies, fds, count);
		return;
	}
	if (message->kind == KEEPER_DEPOSIT && count == 1) {
		release(keeper);
		keeper->ledger = fds[0];
		keeper->deposit = *message;
		keeper->context->keeps_calls = true;
		dataplane_link_connect_now(keeper->context->link);
		return;
	}
	descriptors_close(fds, count);
	keeper->leaves |= message->kind == KEEPER_RESTARTS;
	if (message->kind == KEEPER_FAILS) {
		copies_close_taps(&keeper->copies);
		keeper->context->keeps_calls = false; // the next start is likely to fail, too
	}
	if (message->kind == KEEPER_STOPS)
		end_calls(keeper, "relay-dataplane was stopped");
}

static void receive(struct keeper *keeper)
{
	while (keeper->connection >= 0) {
		struct keeper_message message = {0};
		int fds[DESCRIPTORS_MAX];
		unsigned count;
		const ssize_t length = descriptors_receive(
			keeper->connection, &message, sizeof(message), fds, &count);
		if (length > 0)
			take(keeper, &message, fds, count);
		else if (length == 0)
			dataplane_ended(keeper);
		else if (length != -ECONNRESET) // that precedes the last messages
			return;
	}
}

static void on_message(uv_poll_t *poll, int status, int events)
{
	(void)status, (void)events;
	receive(poll->data);
}

static void expire(struct keeper *keeper)
{
	if (keeper->wipe_ms && uv_now(keeper->context->loop) >= keeper->wipe_ms)
		end_calls(keeper, "no relay-dataplane ran for 30 s");
}

static bool is_trusted(int fd)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);
	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
	       (peer.uid == 0 || peer.uid == geteuid());
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
	struct keeper *keeper = poll->data;
	const struct keeper_message offer = {.kind = KEEPER_OFFER};
	const int fd = accept4(keeper->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	(void)status, (void)events;
	if (fd < 0)
		return;
	receive(keeper);
	expire(keeper);
	uv_poll_t *talking =
		keeper->connection < 0 && is_trusted(fd) ? malloc(sizeof(*talking)) : NULL;
	if (!talking || uv_poll_init(poll->loop, talking, fd) != 0) {
		free(talking);
		close(fd);
		return;
	}
	talking->data = keeper;
	keeper->talking = talking;
	keeper->connection = fd;
	keeper->leaves = false;
	uv_poll_start(talking, UV_READABLE, on_message);
	descriptors_send(fd, &offer, sizeof(offer), &keeper->ledger, keeper->ledger >= 0);
}

// ---- life ----

static int open_keeper(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	struct keeper *keeper = calloc(1, sizeof(*keeper));
	(void)error;
	if (!keeper)
		return -ENOMEM;
	keeper->context = context;
	keeper->connection = keeper->ledger = -1;
	const int fd = keeper->listener =
		listener_replace(context->config->node.run, KEEPER_SOCKET, MODE);
	const int result = fd < 0 ? fd : uv_poll_init(context->loop, &keeper->listening, fd);
	if (result) {
		descriptors_close(&keeper->listener, 1);
		free(keeper);
		return result;
	}
	keeper->listening.data = *self = keeper;
	uv_poll_start(&keeper->listening, UV_READABLE, on_connection);
	return 0;
}

static void stop(void *self)
{
	struct keeper *keeper = self;
	receive(keeper);
	if (keeper->leaves) // its workers have stopped
		dataplane_ended(keeper);
	hang_up(keeper);
	release(keeper);
	uv_close((uv_handle_t *)&keeper->listening, NULL);
	descriptors_close(&keeper->listener, 1);
	listener_remove(keeper->context->config->node.run, KEEPER_SOCKET);
}

static uint64_t tick(void *self)
{
	struct keeper *keeper = self;
	expire(keeper);
	if (listener_renew(keeper->listener, MODE) > 0)
		uv_poll_start(&keeper->listening, UV_READABLE, on_connection);
	const uint64_t left_ms =
		keeper->wipe_ms ? keeper->wipe_ms - uv_now(keeper->context->loop) : UINT64_MAX;
	return left_ms < LISTENER_LOOK_MS ? left_ms : LISTENER_LOOK_MS;
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	struct keeper *keeper = self;
	keeper->restarts += restarted;
	receive(keeper);
	// This dataplane serves without the ledger, so a later one must not bring it back.
	if (keeper->wipe_ms && keeper->deposit.instance != hello->instance)
		end_calls(keeper, NULL);
}

// ---- telling ----

// Returns what the latest dataplane has restored, or NULL if it got no ledger.
static const struct keeper_counts *restored(const struct keeper *keeper)
{
	const struct keeper_message *deposit = &keeper->deposit;
	return deposit->replayed && deposit->instance == keeper->context->hello.instance
		       ? &deposit->restored
		       : NULL;
}

static void counters(const void *self, struct admin_reply *reply)
{
	const struct keeper *keeper = self;
	const struct keeper_counts *known = restored(keeper);
	const struct keeper_counts n = known ? *known : (struct keeper_counts){0};
	admin_reply_counter(reply, API_COUNTER_EVENT, keeper->restarts, COUNTER_KEEPER_RESTARTS);
	admin_reply_counter(reply, API_COUNTER_EVENT, n.allocations + n.permissions + n.channels,
		COUNTER_KEEPER_RESTORED);
	admin_reply_counter(reply, API_COUNTER_EVENT, n.skipped, COUNTER_KEEPER_SKIPPED);
}

static void lines(const void *self, struct admin_reply *reply)
{
	const struct keeper *keeper = self;
	const struct keeper_counts *n = restored(keeper);
	if (keeper->wipe_ms)
		admin_reply_line(reply, "restart", "calls wait up to 30 s for relay-dataplane");
	else if (keeper->loss)
		admin_reply_line(reply, "restart", "calls ended, because %s", keeper->loss);
	else if (n)
		admin_reply_line(reply, "restart",
			"restored %" PRIu64 " allocations, %" PRIu64 " permissions and %" PRIu64
			" channels; skipped %" PRIu64,
			n->allocations, n->permissions, n->channels, n->skipped);
	else if (keeper->restarts)
		admin_reply_line(reply, "restart", "calls ended, because no ledger was replayed");
	if (dataplane_link_up(keeper->context->link) && keeper->ledger < 0)
		admin_reply_line(reply, "ledger",
			"none: the next restart of relay-dataplane ends all calls, because it "
			"runs without keep-calls");
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct keeper *keeper = self;
	if (keeper->copies.incomplete)
		status_warn(warnings, "relay-controlplane cannot hold all sockets of "
				      "relay-dataplane, so a restart "
				      "may draw \"port unreachable\": raise its limit of open "
				      "files (ulimit -Hn), then restart it");
	if (keeper->lock_error)
		status_warn(warnings,
			"the ledger of calls is not locked in memory (%s), so the kernel may swap "
			"it out: raise RLIMIT_MEMLOCK of relay-controlplane, or grant CAP_IPC_LOCK",
			strerror(keeper->lock_error));
}

const struct service keeper_service = {
	.name = "keeper",
	.what = KEEPER_SOCKET,
	.open = open_keeper,
	.stop = stop,
	.free = free,
	.tick = tick,
	.connected = connected,
	.counters = counters,
	.lines = lines,
	.warn = warn,
};
