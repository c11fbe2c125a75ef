// SPDX-License-Identifier: BSD-3-Clause
// Opens and closes a client, and turns its loop.
#include "endpoint/client/identity/identity_handlers.h"
#include "endpoint/client/base/private.h"

#include "endpoint/client/relay/link.h"

#include <search.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static int create(struct br **out, br_event_fn *event, void *context)
{
	struct br *br = calloc(1, sizeof(*br));

	*out = NULL;
	if (br == NULL || sodium_init() < 0 || (br->base.host = host_create()) == NULL) {
		free(br);
		return BR_ERROR;
	}
	br->event = event;
	br->context = context;
	br->mail_handlers = &identity_handlers;
	br->base.br = br;
	br->base.settings = settings_default;
	TAILQ_INIT(&br->operations);
	STAILQ_INIT(&br->answers);
	timer_init(&br->work, br->base.host, br);
	timer_init(&br->held_timer, br->base.host, br);
	br->base.storage = &br->storage;
	br->base.contacts = &br->state.contacts;
	br->presence = -1;
	for (size_t i = 0; i < PRESENCE_KINDS; i++)
		br->claims[i] = -1;
	*out = br;
	return BR_OK;
}

// Returns a path that still leads to the file after chdir, if there is such a path.
static const char *anchor(const char *path, char out[static PATH_MAX])
{
	char folder[PATH_MAX];

	if (path == NULL || path[0] == '/' || path[0] == 0 ||
		getcwd(folder, sizeof(folder)) == NULL || access(folder, X_OK) != 0)
		return path;
	return snprintf(out, PATH_MAX, "%s/%s", folder, path) < PATH_MAX ? out : path;
}

int br_open(struct br **out, const char *identity, br_event_fn *event, void *context)
{
	if (create(out, event, context) != BR_OK)
		return BR_ERROR;
	struct br *br = *out;
	char path[PATH_MAX];
	// The first read reports a problem.
	(void)file_storage_init(&br->files, anchor(identity, path));
	br->storage = call_loop_storage(br);
	state_open(&br->state, &br->storage, file_storage_changed);
	br->base.settings.identity = br->files.identity;
	return BR_OK;
}

int br_open_storage(
	struct br **out, const struct br_storage *storage, br_event_fn *event, void *context)
{
	*out = NULL;
	if (storage == NULL || storage->read == NULL || storage->write == NULL ||
		(storage->lock == NULL) != (storage->unlock == NULL))
		return BR_INVALID;
	if (create(out, event, context) != BR_OK)
		return BR_ERROR;
	struct br *br = *out;
	br->storage = *storage;
	state_open(&br->state, &br->storage, NULL);
	br->presence = presence_in_memory(br->presence_path);
	br->base.settings.identity = br->presence_path;
	return BR_OK;
}

void br_watch_storage(struct br *br, record_changed_fn *changed)
{
	br->state.contacts.changed = changed;
}

static void turn(struct br *br, bool waits)
{
	br->depth++;
	br->calls.may_nest = true;
	host_turn(br->base.host, waits);
	br->calls.may_nest = false;
	br->depth--;
}

void br_close(struct br *br)
{
	if (br == NULL || br->depth > 0)
		return;
	br->closing = true;
	while (!STAILQ_EMPTY(&br->answers))
		turn(br, false);
	client_stop_all(br);
	(void)br_wait(br, 0, -1);
	link_end_idle(br);
	connections_clear(&br->connections);
	br->depth++;
	host_destroy(br->base.host);
	for (size_t i = 0; i < CLIENT_OPERATIONS_MAX; i++)
		free(br->results[i].why);
	presence_withdraw(&br->presence);
	for (size_t i = 0; i < PRESENCE_KINDS; i++)
		presence_withdraw(&br->claims[i]);
	id_set_clear(&br->introduced);
	id_set_clear(&br->told);
	sodium_memzero(&br->memo, sizeof(br->memo));
	json_decref(br->held_events);
	state_close(&br->state);
	file_storage_close(&br->files);
	tdestroy(br->strings, free);
	free(br);
}

static bool runs(const struct br *br, br_id id)
{
	for (const struct operation *op = TAILQ_FIRST(&br->operations); op != NULL;
		op = TAILQ_NEXT(op, link))
		if (id == 0 || op->id == id)
			return true;
	return false;
}

static int result_of(struct br *br, br_id id)
{
	for (size_t i = 0; i < CLIENT_OPERATIONS_MAX; i++) {
		const struct client_result *result = &br->results[i];
		if (result->id != id)
			continue;
		return result->why != NULL ? client_set_error(br, result->code, *result->why)
					   : result->code;
	}
	return operation_fail(&br->base, BR_INVALID, REASON(UNKNOWN_OPERATION));
}

struct deadline {
	struct timer timer;
	bool has_passed;
};

static void on_deadline(void *context)
{
	struct deadline *deadline = context;

	deadline->has_passed = true;
	timer_start(&deadline->timer, on_deadline, 0); // keeps this turn from sleeping
}

int br_wait(struct br *br, br_id id, int timeout_ms)
{
	if (br->depth > 0)
		return client_set_error(br, BR_INVALID, REASON(WAIT_IN_CALLBACK));
	struct deadline deadline = {0};
	timer_init(&deadline.timer, br->base.host, &deadline);
	if (timeout_ms >= 0)
		timer_start(&deadline.timer, on_deadline, (uint64_t)timeout_ms);
	while (runs(br, id) && !deadline.has_passed)
		turn(br, true);
	timer_stop(&deadline.timer);
	if (!runs(br, id))
		return id == 0 ? BR_OK : result_of(br, id);
	return client_set_error(br, BR_RUNNING, REASON(STILL_RUNNING));
}

int br_fd(const struct br *br)
{
	return host_descriptor(br->base.host);
}

int br_process(struct br *br)
{
	if (br->depth == 0)
		turn(br, false);
	return host_timeout(br->base.host);
}

struct uv_loop_s *br_loop(struct br *br)
{
	return br->base.host->loop;
}
