// SPDX-License-Identifier: BSD-3-Clause
// The store of tokens as a service: it is opened where the configuration uses tokens, and answers
// relayctl's verbs about them. Each of these ends its reply when the disk has it.
#include "controlplane/service.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/verbs.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/tokens/issuing.h"
#include "controlplane/tokens/site_tokens.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static_assert((int)SERVICE_ERROR_SIZE == (int)TOKENS_ERROR_SIZE, "one line");
static_assert((int)ADMIN_TOKEN_ISSUING == (int)TOKEN_KEY_ISSUING, "states");
static_assert((int)ADMIN_TOKEN_ACCEPTING == (int)TOKEN_KEY_ACCEPTING, "states");
static_assert((int)ADMIN_TOKEN_RETIRED == (int)TOKEN_KEY_RETIRED, "states");
static_assert((int)ADMIN_TOKEN_BATCH_MAX == VOPRF_BATCH_MAX, "batch");
static_assert((int)ADMIN_TOKEN_ELEMENT_SIZE == VOPRF_ELEMENT_SIZE, "element");
static_assert((int)ADMIN_TOKEN_PROOF_SIZE == VOPRF_PROOF_SIZE, "proof");

// self of all functions is the context: the store is there for others, too.
static int open_store(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	*self = context;
	if (!config_uses_tokens(context->config))
		return 0;
	const char *state = context->config->node.state;
	const uint64_t spent = context->config->tokens.spent;
	if (context->config->store.rados.pool[0]) {
		(void)token_store_note_ceph(state); // the tokens work without it
		return tokens_open_site(context->loop, state, spent, &context->tokens);
	}
	if (!token_store_is_in_ceph(state))
		return tokens_open(context->loop, state, spent, &context->tokens, error);
	snprintf(error, SERVICE_ERROR_SIZE,
		"the token keys are stored in Ceph: set [store] rados; to begin with new keys, "
		"delete %.120s/" TOKEN_STORE_IN_CEPH,
		state);
	return -EREMOTE;
}

static void stop(void *self)
{
	struct service_context *context = self;
	// Closing tells the requests that wait for the disk. They find no store to give back to.
	struct tokens *tokens = context->tokens;
	context->tokens = NULL;
	tokens_close(tokens);
}

// Files for writing are opened at start only (sandbox.h); so is the store, and only when it is
// used.
static int prepare(void *self, char error[SERVICE_ERROR_SIZE])
{
	const struct service_context *context = self;
	const struct config *next = context->config;
	if (context->tokens || !config_uses_tokens(next))
		return 0;
	snprintf(error, SERVICE_ERROR_SIZE,
		"%s: the value \"token\" needs the token store, which relay-controlplane opens "
		"only at startup: restart it",
		next->turn.auth & CONFIG_AUTH_TOKEN ? "[turn] auth" : "[registration] admission");
	return -EINVAL;
}

// ---- verbs ----

// A verb whose answer waits for the disk.
struct change {
	struct service_context *context;
	struct admin_reply *reply;
};

static struct change *new_change(struct service_context *context, struct admin_reply *reply)
{
	struct change *change = NULL;
	int rc = -EOPNOTSUPP;
	if (context->tokens) {
		change = malloc(sizeof(*change));
		rc = -ENOMEM;
	}
	if (change)
		*change = (struct change){context, reply};
	else
		admin_reply_end(reply, rc);
	return change;
}

static void end_change(struct change *change, int result)
{
	admin_reply_end(change->reply, result);
	free(change);
}

static struct admin_token_key item_of(const struct tokens_key_info *key)
{
	struct admin_token_key item = {.id = key->id,
		.state = key->state,
		.created_s = key->created_s,
		.issued = key->issued,
		.spent = key->spent};
	memcpy(item.public_key, key->public_key, sizeof(item.public_key));
	return item;
}

static void list_keys(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct service_context *context = self;
	(void)request;
	struct tokens_key_info keys[TOKEN_STORE_KEYS_MAX];
	unsigned count = context->tokens ? tokens_keys(context->tokens, keys) : 0;
	for (unsigned i = 0; i < count; i++) {
		struct admin_token_key item = item_of(&keys[i]);
		admin_reply_item(reply, &item, sizeof(item));
	}
	if (!context->tokens)
		admin_reply_end(reply, -EOPNOTSUPP);
	else // only Ceph leaves a relay without a key
		admin_reply_end(reply, count > 0 ? 0 : -EAGAIN);
}

static void rotated(void *context, int result)
{
	struct change *change = context;
	struct tokens_key_info keys[TOKEN_STORE_KEYS_MAX];
	const struct tokens *tokens = change->context->tokens; // NULL: the program stops
	unsigned count = result == 0 && tokens ? tokens_keys(tokens, keys) : 0;
	for (unsigned i = 0; i < count; i++) {
		struct admin_token_key item = item_of(&keys[i]);
		if (keys[i].state == TOKEN_KEY_ISSUING)
			admin_reply_item(change->reply, &item, sizeof(item));
	}
	end_change(change, result);
}

static void rotate(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct service_context *context = self;
	(void)request;
	struct change *change = new_change(context, reply);
	int rc = change ? tokens_rotate(context->tokens, rotated, change) : 0;
	if (rc)
		end_change(change, rc);
}

static void retired(void *context, int result)
{
	end_change(context, result);
}

static void retire(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct service_context *context = self;
	struct change *change = new_change(context, reply);
	int rc = change ? tokens_retire(context->tokens, request->retire.id, retired, change) : 0;
	if (rc)
		end_change(change, rc);
}

static void issued(void *context, int result, const struct token_answer *answer)
{
	struct change *change = context;
	if (result == 0) {
		struct admin_token_answer item = {.key_id = answer->key_id, .count = answer->count};
		memcpy(item.public_key, answer->public_key, sizeof(item.public_key));
		memcpy(item.proof, answer->proof, sizeof(item.proof));
		for (unsigned i = 0; i < answer->count; i++)
			memcpy(item.evaluated[i], answer->evaluated[i].bytes,
				sizeof(item.evaluated[i]));
		admin_reply_item(change->reply, &item, sizeof(item));
	}
	end_change(change, result);
}

static void issue(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct service_context *context = self;
	const struct admin_token_request *wanted = &request->tokens;
	struct token_request blinded = {.count = wanted->count};
	struct change *change = new_change(context, reply);
	if (!change)
		return;
	for (unsigned i = 0; i < wanted->count && i < VOPRF_BATCH_MAX; i++)
		memcpy(blinded.blinded[i].bytes, wanted->blinded[i], VOPRF_ELEMENT_SIZE);
	int rc = tokens_issue(context->tokens, &blinded, issued, change);
	if (rc)
		end_change(change, rc);
}

// ---- telling ----

static void counters(const void *self, struct admin_reply *reply)
{
	const struct service_context *context = self;
	for (int i = 0; context->tokens && i < TOKENS_COUNTER_COUNT; i++)
		admin_reply_counter(reply, ADMIN_COUNTER_TOKENS,
			tokens_counter(context->tokens, (enum tokens_counter)i), "%s",
			tokens_counter_names[i]);
}

static void health(const void *self, struct service_health *out)
{
	static const char reason[] = "no token can be spent";
	const struct service_context *context = self;
	const struct config *config = context->config;
	if (!context->tokens || !tokens_trouble(context->tokens))
		return;
	// Ceph fails for all machines at once, and `calls` would take the site's addresses from
	// each.
	if (config->turn.enabled && config->turn.auth == CONFIG_AUTH_TOKEN)
		*(config->store.rados.pool[0] ? &out->others : &out->calls) = reason;
	if (config->registration.admission == CONFIG_ADMISSION_TOKEN &&
		(config->registration.enabled || config->services.enabled))
		out->others = reason;
	if (out->others == reason)
		out->broken |= 1u << SITE_TOKENS;
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct service_context *context = self;
	const char *trouble = context->tokens ? tokens_trouble(context->tokens) : NULL;
	if (trouble)
		status_warn(warnings, "%s", trouble);
}

static const struct service_verb verbs[] = {
	{.type = ADMIN_TOKEN_KEYS, .run = list_keys},
	{.type = ADMIN_TOKEN_ROTATE, .run = rotate},
	{.type = ADMIN_TOKEN_RETIRE, .run = retire},
	{.type = ADMIN_TOKEN_ISSUE, .run = issue},
	{0},
};

const struct service tokens_service = {
	.name = "tokens",
	.what = "the store of tokens",
	.maps_file = true,
	.open = open_store,
	.stop = stop,
	.prepare = prepare,
	.verbs = verbs,
	.counters = counters,
	.warn = warn,
	.health = health,
};
