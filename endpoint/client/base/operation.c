// SPDX-License-Identifier: BSD-3-Clause
// Starts, resumes and ends operations. See operation.h.
#include "endpoint/client/base/private.h"
#include "endpoint/client/base/children.h"
#include "endpoint/transfer.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

// Each running message takes a device's place at the relay. Files leave one queue to texts.
enum { QUEUES_MAX = 4 };

struct queues {
	const struct operation *running[QUEUES_MAX];
	unsigned count, files;
};

static void on_work(void *context);

static void work_soon(struct br *br)
{
	if (!br->work.is_active)
		timer_start(&br->work, on_work, 0);
}

static void destroy(void *context)
{
	struct operation *op = context;

	if (op->kind->destroy != NULL)
		op->kind->destroy(op);
	sodium_memzero(op, op->kind->size);
	free(op);
}

static void report_done(struct operation *op)
{
	struct br *br = op->br;
	struct client_result *result = &br->results[br->result_count++ % CLIENT_OPERATIONS_MAX];
	const struct reason why = op->code == BR_STOPPED ? REASON(INTERRUPTED) : op->notice;

	free(result->why);
	*result = (struct client_result){
		op->id, op->code, op->code != BR_OK ? malloc(sizeof(why)) : NULL};
	if (result->why != NULL)
		*result->why = why;
	operation_emit(op, (struct br_event){.type = BR_DONE,
				   .fields = json_pack("{s:i,s:o*}", "code", op->code, "partial",
					   op->partial ? json_true() : NULL),
				   .why = op->code != BR_OK ? &why : NULL});
}

static void retire(struct operation *op)
{
	struct br *br = op->br;

	// A child that has taken the one message or call of the setting "once" ends its leader.
	const bool ends_leader = op->leader != NULL && op->settings.once && !op->stopped &&
				 op->code != BR_UNREACHABLE;
	if (ends_leader) {
		op->leader->child_code = op->code;
		op->leader->notice = op->notice;
	}
	if (op->child_code != BR_OK)
		op->code = op->child_code;
	if (ends_leader || op->has_children)
		children_stop(op);
	if (op->has_children && children_next(op, NULL) != NULL)
		return;
	TAILQ_REMOVE(&br->operations, op, link);
	br->operation_count--;
	if (op->leader == NULL)
		report_done(op);
	timer_close(&op->timer, destroy);
	work_soon(br); // its queue is free
}

static bool take_queue(struct queues *queues, const struct operation *op)
{
	if (op->queue_tag == 0)
		return true;
	const bool is_file = op->queue_tag == ENDPOINT_OFFER_FILE;
	if (queues->count == QUEUES_MAX || (is_file && queues->files == QUEUES_MAX - 1))
		return false;
	for (unsigned i = 0; i < queues->count; i++)
		if (queues->running[i]->queue_tag == op->queue_tag &&
			memcmp(queues->running[i]->contact.identity_key, op->contact.identity_key,
				ENDPOINT_KEY_SIZE) == 0)
			return false;
	queues->files += is_file;
	queues->running[queues->count++] = op;
	return true;
}

void client_stop(struct operation *op)
{
	op->stopped = true;
	if (op->state == OPERATION_NEW)
		operation_resume(op, BR_STOPPED);
	else if (op->stop != NULL)
		op->stop(op->stage);
}

static void pass_answer(struct br *br)
{
	struct client_answer *answer = STAILQ_FIRST(&br->answers);

	STAILQ_REMOVE_HEAD(&br->answers, link);
	for (struct operation *op = TAILQ_FIRST(&br->operations); op != NULL;
		op = TAILQ_NEXT(op, link)) {
		if (op->id == answer->id && !answer->yes)
			client_stop(op);
		else if (op->state == OPERATION_RUNS && op->kind->answer != NULL)
			op->kind->answer(op, answer->id, answer->yes);
	}
	free(answer);
}

void client_stop_all(struct br *br)
{
	while (!STAILQ_EMPTY(&br->answers))
		pass_answer(br);
	for (struct operation *op = TAILQ_FIRST(&br->operations); op != NULL;
		op = TAILQ_NEXT(op, link)) {
		if (op->stopped)
			continue;
		op->stopped = true;
		op->queues_at_stop = (op->flags & BR_QUEUE) != 0;
		// A message waits for its queue, which keeps the order in the outbox.
		if (!op->queues_at_stop || op->state != OPERATION_NEW)
			client_stop(op);
	}
}

void client_fetch_now(struct br *br)
{
	(void)br_accept(br, br->receiver);
	(void)br_accept(br, br->listener);
}

static void on_work(void *context)
{
	struct br *br = context;
	struct queues queues = {0};
	struct operation *op, *next;

	// One in each turn, because an answer may cause the next one.
	if (!STAILQ_EMPTY(&br->answers))
		pass_answer(br);
	if (!STAILQ_EMPTY(&br->answers)) {
		work_soon(br);
		return;
	}
	for (op = TAILQ_FIRST(&br->operations); op != NULL; op = TAILQ_NEXT(op, link))
		if (op->state != OPERATION_NEW)
			(void)take_queue(&queues, op);
	for (op = TAILQ_FIRST(&br->operations); op != NULL; op = next) {
		next = TAILQ_NEXT(op, link);
		if (op->state == OPERATION_NEW && take_queue(&queues, op)) {
			op->state = OPERATION_RUNS;
			op->kind->start(op);
		} else if (op->state == OPERATION_RESUMES) {
			op->state = op->kind->resume != NULL ? OPERATION_RUNS : OPERATION_OVER;
			if (op->kind->resume != NULL)
				op->kind->resume(op);
		}
		if (op->state == OPERATION_OVER)
			retire(op);
	}
}

void operation_resume(struct operation *op, int code)
{
	op->code = code;
	op->stop = NULL;
	op->state = OPERATION_RESUMES;
	timer_stop(&op->timer);
	work_soon(op->br);
}

void operation_restart(struct operation *op)
{
	op->state = OPERATION_NEW;
	work_soon(op->br);
}

void operation_finish(struct operation *op, int code)
{
	op->code = code;
	op->state = OPERATION_OVER;
}

br_id operation_new_id(struct operation *op)
{
	return ++op->br->last_id;
}

void *operation_create(struct br *br, const struct operation_kind *kind, br_id *id)
{
	const bool full = br->operation_count >= CLIENT_OPERATIONS_MAX;
	struct operation *op = full || br->closing ? NULL : calloc(1, kind->size);

	if (id != NULL)
		*id = 0;
	if (op == NULL) {
		operation_fail(&br->base, BR_ERROR,
			br->closing ? REASON(CLOSED)
			: full      ? REASON(TOO_MANY_OPERATIONS)
				    : REASON(NO_MEMORY));
		return NULL;
	}
	op->br = br;
	op->host = op->media_host = br->base.host;
	op->storage = &br->storage;
	op->contacts = &br->state.contacts;
	op->kind = kind;
	op->settings = br->base.settings;
	return op;
}

void operation_set_sound(struct operation *op, const struct br_sound *sound)
{
	op->media_host = host_for_calls(op->host);
	op->has_sound = true;
	if (sound != NULL)
		op->sound = *sound;
}

bool operation_is_muted(const struct operation *op)
{
	return op->leader != NULL ? op->leader->muted : op->muted;
}

int br_mute(struct br *br, br_id id, bool muted)
{
	for (struct operation *op = TAILQ_FIRST(&br->operations); op != NULL && id != 0;
		op = TAILQ_NEXT(op, link)) {
		struct operation *leader = op->leader != NULL ? op->leader : op;
		if (leader->has_sound && (op->id == id || op->call == id)) {
			leader->muted = muted;
			return BR_OK;
		}
	}
	return operation_fail(&br->base, BR_INVALID, REASON(NOTHING_TO_MUTE));
}

int operation_submit(struct operation *op, int code, br_id *id)
{
	struct br *br = op->br;

	if (code != BR_OK) {
		destroy(op);
		return code;
	}
	op->id = op->leader != NULL ? op->leader->id : operation_new_id(op);
	if (id != NULL)
		*id = op->id;
	timer_init(&op->timer, op->host, op);
	TAILQ_INSERT_TAIL(&br->operations, op, link);
	br->operation_count++;
	work_soon(br);
	return BR_OK;
}

static int queue_answer(struct br *br, br_id id, bool yes)
{
	if (id == 0 || br->closing)
		return BR_OK;
	struct client_answer *answer = malloc(sizeof(*answer));
	if (answer == NULL)
		return operation_fail(&br->base, BR_ERROR, REASON(NO_MEMORY));
	*answer = (struct client_answer){.id = id, .yes = yes};
	STAILQ_INSERT_TAIL(&br->answers, answer, link);
	work_soon(br);
	return BR_OK;
}

int br_accept(struct br *br, br_id id)
{
	return queue_answer(br, id, true);
}

int br_end(struct br *br, br_id id)
{
	return queue_answer(br, id, false);
}
