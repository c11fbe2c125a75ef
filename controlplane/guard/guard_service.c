// SPDX-License-Identifier: BSD-3-Clause
// Rules of the guard between relayctl and the dataplane. The dataplane has the rules in force; what
// is kept here is a copy, so that a dataplane that was restarted gets them again. A control plane
// that was restarted itself takes the dataplane's, and what its own configuration says otherwise
// than the dataplane's did. The rules of relayctl are also saved in <state>/guard.rules.
#include "controlplane/service.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/saved_lines.h"
#include "controlplane/admin/verbs.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/guard/show.h"
#include "controlplane/guard/tables.h"
#include "controlplane/link/dataplane_link.h"
#include "lib/net/address_text.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { SAVE_AGAIN_MS = 1000 };

struct guard_copy {
	struct api_guard_rule *own;  // API_GUARD_RULES_MAX places
	struct api_guard_rule *told; // by the dataplane, while its list comes in
	unsigned own_count, told_count;
	bool known;    // own is what the dataplane has, or had
	bool fetching; // a list is coming in
	bool restore;  // at its end the dataplane is to be made like own
};

struct guard {
	struct service_context *context;
	struct guard_copy copy;
	// The rules of [guard] as of the last commit, which show what a reload changes.
	struct api_guard_rule file[2 * CONFIG_PREFIXES_MAX];
	unsigned file_count;
	struct saved_lines saved;
	struct api_guard_rule room[2][API_GUARD_RULES_MAX]; // of the copy
};

// ---- the copy ----

static bool same_prefix(const struct net_prefix *a, const struct net_prefix *b)
{
	return a->length == b->length && net_address_equal(&a->address, &b->address);
}

static struct api_guard_rule *find(
	struct api_guard_rule *rules, unsigned count, const struct net_prefix *prefix)
{
	for (unsigned i = 0; i < count; i++)
		if (same_prefix(&rules[i].prefix, prefix))
			return &rules[i];
	return NULL;
}

static void copy_set(struct guard_copy *copy, const struct api_guard_rule *rule)
{
	struct api_guard_rule *found = find(copy->own, copy->own_count, &rule->prefix);
	if (found == NULL && copy->own_count < API_GUARD_RULES_MAX)
		found = &copy->own[copy->own_count++];
	if (found)
		*found = *rule;
}

static void copy_remove(struct guard_copy *copy, const struct net_prefix *prefix)
{
	struct api_guard_rule *found = find(copy->own, copy->own_count, prefix);
	if (found)
		*found = copy->own[--copy->own_count];
}

static const char *const action_names[] = {
	"remove", [API_GUARD_BLOCK] = "block", [API_GUARD_ALLOW] = "allow"};

static void print_added(const void *context, FILE *out)
{
	const struct guard_copy *copy = context;
	char text[GUARD_PREFIX_TEXT_SIZE];
	for (unsigned i = 0; i < copy->own_count; i++)
		fprintf(out, "%s %s\n", action_names[copy->own[i].action],
			guard_prefix_text(&copy->own[i].prefix, text));
}

static bool take_added(void *copy, const char *line)
{
	struct api_guard_rule rule = {.origin = API_GUARD_ADDED};
	const uint8_t actions = sizeof(action_names) / sizeof(*action_names);
	for (; rule.action < actions; rule.action++) {
		const size_t length = strlen(action_names[rule.action]);
		if (strncmp(line, action_names[rule.action], length) != 0 || line[length] != ' ' ||
			net_prefix_parse(line + length + 1, &rule.prefix) < 0)
			continue;
		if (rule.action)
			copy_set(copy, &rule);
		else
			copy_remove(copy, &rule.prefix);
		return true;
	}
	return false;
}

// Queues a change for the journal. action 0: relayctl has no rule for the prefix any more.
static void note(struct guard *guard, unsigned action, const struct net_prefix *prefix)
{
	char text[GUARD_PREFIX_TEXT_SIZE];
	if (action < sizeof(action_names) / sizeof(*action_names))
		saved_lines_add(
			&guard->saved, action_names[action], guard_prefix_text(prefix, text));
}

static uint64_t save(void *self)
{
	saved_lines_flush(&((struct guard *)self)->saved);
	return SAVE_AGAIN_MS;
}

// Saves the copy, and offers it to relay-front and relay-services.
static void publish(struct guard *guard)
{
	struct service_rules *rules = &guard->context->rules;
	*rules = (struct service_rules){guard->copy.own, guard->copy.own_count, rules->version + 1};
	save(guard);
}

// Each difference is one request; their answers do not matter: a connection that ends takes the
// next one through all of this again.
static void restore(struct guard *guard)
{
	struct guard_copy *copy = &guard->copy;
	bool sent = true;
	for (unsigned i = 0; i < copy->own_count && sent; i++) {
		const struct api_guard_rule *own = &copy->own[i];
		const struct api_guard_rule *told =
			find(copy->told, copy->told_count, &own->prefix);
		if (!told || memcmp(told, own, sizeof(*own)) != 0)
			sent = dataplane_link_request(
				guard->context->link, API_GUARD_SET, own, sizeof(*own), NULL, NULL);
	}
	for (unsigned i = 0; i < copy->told_count && sent; i++) {
		const struct net_prefix *prefix = &copy->told[i].prefix;
		if (!find(copy->own, copy->own_count, prefix))
			sent = dataplane_link_request(guard->context->link, API_GUARD_REMOVE,
				prefix, sizeof(*prefix), NULL, NULL);
	}
	if (!sent)
		dataplane_link_restart(guard->context->link);
}

// ---- the configuration ----

// The rule that the configuration has for a prefix; action 0: none.
static struct api_guard_rule configured(
	const struct config *config, const struct net_prefix *prefix)
{
	struct api_guard_rule rule = {.prefix = *prefix, .origin = API_GUARD_CONFIGURED};
	for (unsigned i = 0; i < config->guard.block_count && !rule.action; i++)
		if (same_prefix(&config->guard.block[i], prefix))
			rule.action = API_GUARD_BLOCK;
	for (unsigned i = 0; i < config->guard.allow_count && !rule.action; i++)
		if (same_prefix(&config->guard.allow[i], prefix))
			rule.action = API_GUARD_ALLOW;
	return rule;
}

// The copy is changed at once. Where the dataplane cannot be told, it is made like the copy when it
// is there.
static void tell(struct guard *guard, enum api_type type, const void *payload, uint32_t size)
{
	if (!guard->copy.known) // the first connection sees to it
		return;
	// A list that is coming in would undo it, or is about to be compared with the copy anyway.
	if (guard->copy.fetching && dataplane_link_up(guard->context->link)) {
		guard->copy.restore = true;
		return;
	}
	if (dataplane_link_request(guard->context->link, type, payload, size, NULL, NULL))
		return;
	guard->copy.restore = true;
	if (dataplane_link_up(guard->context->link))
		dataplane_link_restart(guard->context->link);
}

static void drop_rule(struct guard *guard, const struct net_prefix *prefix)
{
	const struct api_guard_rule *rule = find(guard->copy.own, guard->copy.own_count, prefix);
	struct net_prefix copy = *prefix; // which may lie in the copy
	if (!rule || rule->origin != API_GUARD_CONFIGURED)
		return;
	copy_remove(&guard->copy, &copy);
	tell(guard, API_GUARD_REMOVE, &copy, sizeof(copy));
}

static void set_rule(struct guard *guard, const struct api_guard_rule *rule)
{
	const struct api_guard_rule *old =
		find(guard->copy.own, guard->copy.own_count, &rule->prefix);
	if (old && old->origin == API_GUARD_ADDED && rule->origin != API_GUARD_ADDED)
		note(guard, 0, &rule->prefix);
	copy_set(&guard->copy, rule);
	tell(guard, API_GUARD_SET, rule, sizeof(*rule));
}

static void tell_limits(struct guard *guard)
{
	const struct config *config = guard->context->config;
	const struct api_guard_limits limits = {
		.reply_bytes = config->guard.reply_bytes,
		.punts = config->guard.punts,
		.punts_with_allocation = config->guard.punts_with_allocation,
		.punts_total = config->guard.punts_total,
		.new_allocations = config->guard.new_allocations,
	};
	// With each connection again, so a lost one does not matter.
	if (!dataplane_link_request(guard->context->link, API_GUARD_LIMITS_SET, &limits,
		    sizeof(limits), NULL, NULL) &&
		dataplane_link_up(guard->context->link))
		dataplane_link_restart(guard->context->link);
}

static void remember_file(struct guard *guard)
{
	const struct config *config = guard->context->config;
	guard->file_count = 0;
	for (unsigned i = 0; i < config->guard.block_count; i++)
		guard->file[guard->file_count++] = configured(config, &config->guard.block[i]);
	for (unsigned i = 0; i < config->guard.allow_count; i++)
		guard->file[guard->file_count++] = configured(config, &config->guard.allow[i]);
}

static void drop_missing(struct guard *guard)
{
	for (unsigned i = 0; i < guard->file_count; i++)
		if (!configured(guard->context->config, &guard->file[i].prefix).action)
			drop_rule(guard, &guard->file[i].prefix);
}

static void set_new(struct guard *guard, const struct net_prefix *list, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		const struct api_guard_rule *before =
			find(guard->file, guard->file_count, &list[i]);
		struct api_guard_rule rule = configured(guard->context->config, &list[i]);
		if (!before || rule.action != before->action)
			set_rule(guard, &rule);
	}
}

// Rules that relayctl has set stay, but for prefixes that the configuration names anew.
static void commit(void *self)
{
	struct guard *guard = self;
	const struct config *now = guard->context->config;
	if (dataplane_link_up(guard->context->link))
		tell_limits(guard);
	drop_missing(guard);
	set_new(guard, now->guard.block, now->guard.block_count);
	set_new(guard, now->guard.allow, now->guard.allow_count);
	remember_file(guard);
	publish(guard);
}

// What the dataplane was told by a configuration that was not ours.
static void set_missing(struct guard *guard, const struct net_prefix *list, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		struct api_guard_rule rule = configured(guard->context->config, &list[i]);
		const struct api_guard_rule *own =
			find(guard->copy.own, guard->copy.own_count, &list[i]);
		if (!own || (own->origin == API_GUARD_CONFIGURED && own->action != rule.action))
			set_rule(guard, &rule);
	}
}

static void first_rules(struct guard *guard)
{
	const struct config *config = guard->context->config;
	if (guard->context->started_alike(guard->context->node, "guard"))
		return;
	for (unsigned i = guard->copy.own_count; i-- > 0;)
		if (!configured(config, &guard->copy.own[i].prefix).action)
			drop_rule(guard, &guard->copy.own[i].prefix);
	set_missing(guard, config->guard.block, config->guard.block_count);
	set_missing(guard, config->guard.allow, config->guard.allow_count);
}

// Merges the saved rules with those of the dataplane, which may be of a release that saved none.
static void merge_saved(struct guard *guard, struct api_guard_rule *saved, unsigned count)
{
	const struct guard_copy *copy = &guard->copy;
	for (unsigned i = 0; i < copy->own_count; i++)
		if (copy->own[i].origin == API_GUARD_ADDED &&
			!find(saved, count, &copy->own[i].prefix))
			note(guard, copy->own[i].action, &copy->own[i].prefix);
	for (unsigned i = 0; i < count; i++) {
		const struct api_guard_rule *own =
			find(copy->own, copy->own_count, &saved[i].prefix);
		if (saved[i].origin == API_GUARD_ADDED &&
			(!own || memcmp(own, &saved[i], sizeof(*own)) != 0))
			set_rule(guard, &saved[i]);
	}
}

static void rules_told(void *context, const struct dataplane_answer *answer)
{
	struct guard *guard = context;
	struct guard_copy *copy = &guard->copy;
	if (!answer->last) {
		if (copy->told_count < API_GUARD_RULES_MAX)
			memcpy(&copy->told[copy->told_count++], answer->payload,
				sizeof(*copy->told));
		return;
	}
	copy->fetching = false;
	if (answer->result)
		return;
	const unsigned earlier_count = copy->own_count;
	if (copy->restore) {
		restore(guard);
	} else {
		struct api_guard_rule *own = copy->own;
		copy->own = copy->told;
		copy->own_count = copy->told_count;
		copy->told = own;
	}
	bool first = !copy->known;
	copy->known = true;
	copy->restore = false;
	if (first) {
		merge_saved(guard, copy->told, earlier_count);
		first_rules(guard);
	}
	publish(guard);
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	struct guard *guard = self;
	(void)hello;
	struct guard_copy *copy = &guard->copy;
	// A restoration that a lost connection has interrupted goes on.
	copy->restore = copy->known && (restarted || copy->restore);
	copy->told_count = 0;
	tell_limits(guard);
	copy->fetching = dataplane_link_request(guard->context->link, API_GUARD_RULES, NULL, 0,
				 rules_told, guard) != 0;
	if (!copy->fetching && dataplane_link_up(guard->context->link))
		dataplane_link_restart(guard->context->link);
}

static int open_guard(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	struct guard *guard = calloc(1, sizeof(*guard));
	(void)error;
	if (!guard)
		return -ENOMEM;
	guard->context = context;
	remember_file(guard);
	guard->copy = (struct guard_copy){.own = guard->room[0], .told = guard->room[1]};
	saved_lines_open(&guard->saved, context->config, "guard.rules", take_added, print_added,
		&guard->copy);
	set_missing(guard, context->config->guard.block, context->config->guard.block_count);
	set_missing(guard, context->config->guard.allow, context->config->guard.allow_count);
	publish(guard);
	*self = guard;
	return 0;
}

static void free_guard(void *self)
{
	struct guard *guard = self;
	saved_lines_close(&guard->saved);
	free(guard);
}

// ---- questions of the admin socket ----

struct question {
	struct guard *guard;
	struct admin_reply *reply;
	struct api_guard_rule rule; // set, or (its prefix) removed
};

static void ask(struct guard *guard, struct admin_reply *reply, enum api_type type,
	const struct api_guard_rule *rule, dataplane_callback callback)
{
	struct question *question = calloc(1, sizeof(*question));
	uint32_t size = type == API_GUARD_SET      ? sizeof(struct api_guard_rule)
			: type == API_GUARD_REMOVE ? sizeof(struct net_prefix)
						   : 0;
	int rc = -ENOMEM;
	if (question) {
		*question = (struct question){.guard = guard, .reply = reply};
		if (rule)
			question->rule = *rule;
		if (dataplane_link_request(
			    guard->context->link, type, &question->rule, size, callback, question))
			return;
		rc = dataplane_link_up(guard->context->link) ? -EBUSY : -ENOTCONN;
	}
	free(question);
	admin_reply_end(reply, rc);
}

static void listed(void *context, const struct dataplane_answer *answer)
{
	struct question *question = context;
	if (answer->size)
		admin_reply_item(question->reply, answer->payload, answer->size);
	if (!answer->last)
		return;
	admin_reply_end(question->reply, answer->result);
	free(question);
}

static void rules(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	(void)request;
	ask(self, reply, API_GUARD_RULES, NULL, listed);
}

static void limits(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	(void)request;
	ask(self, reply, API_GUARD_LIMITS, NULL, listed);
}

static void changed(void *context, const struct dataplane_answer *answer)
{
	struct question *question = context;
	struct guard_copy *copy = &question->guard->copy;
	if (answer->result == 0 && answer->type == API_GUARD_SET)
		copy_set(copy, &question->rule);
	else if (answer->result == 0)
		copy_remove(copy, &question->rule.prefix);
	if (answer->result == 0)
		note(question->guard, question->rule.action, &question->rule.prefix);
	publish(question->guard);
	admin_reply_end(question->reply, answer->result);
	free(question);
}

// A list that is coming in may or may not hold a change made meanwhile; it takes milliseconds.
static bool busy(struct guard *guard, struct admin_reply *reply)
{
	if (!dataplane_link_up(guard->context->link) || !guard->copy.fetching)
		return false;
	admin_reply_end(reply, -EBUSY);
	return true;
}

static void set(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct api_guard_rule added = request->rule;
	added.origin = API_GUARD_ADDED;
	added.reserved = 0;
	if (!busy(self, reply))
		ask(self, reply, API_GUARD_SET, &added, changed);
}

static void drop(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct api_guard_rule rule = {.prefix = request->rule.prefix};
	if (!busy(self, reply))
		ask(self, reply, API_GUARD_REMOVE, &rule, changed);
}

static void show(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct guard *guard = self;
	(void)request;
	guard_show(guard->context, reply);
}

static const struct service_verb verbs[] = {
	{.name = "show", .is_table = true, .run = show},
	{.type = ADMIN_GUARD_RULES, .run = rules},
	{.type = ADMIN_GUARD_LIMITS, .run = limits},
	{.type = ADMIN_GUARD_SET, .run = set},
	{.type = ADMIN_GUARD_REMOVE, .run = drop},
	{0},
};

bool service_rules_block(const struct service_rules *rules, const struct net_address *address)
{
	const struct api_guard_rule *longest = NULL;
	for (unsigned i = 0; i < rules->count; i++) {
		const struct api_guard_rule *rule = &rules->list[i];
		if (net_prefix_contains(&rule->prefix, address) &&
			(!longest || rule->prefix.length > longest->prefix.length))
			longest = rule;
	}
	return longest && longest->action == API_GUARD_BLOCK;
}

static void health(const void *self, struct service_health *out)
{
	const struct guard *guard = self;
	const struct config *config = guard->context->config;
	for (unsigned i = 0; i < config->address.listen_count; i++)
		out->unprobed[i] |=
			service_rules_block(&guard->context->rules, &config->address.listen[i]);
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct guard *guard = self;
	const struct config *config = guard->context->config;
	char own[NET_ADDRESS_TEXT_SIZE];
	saved_lines_warn(&guard->saved, warnings);
	// The probe of relay-front comes from the first listen address.
	if (!config->front.metrics.port ||
		!service_rules_block(&guard->context->rules, &config->address.listen[0]))
		return;
	net_address_format(&config->address.listen[0], own);
	// An allow rule wins only against a shorter prefix.
	status_warn(warnings,
		"a [guard] rule blocks %s, which is this relay's own address, so the health probe "
		"cannot test it: remove that rule (\"relayctl guard\" lists it); if it blocks "
		"other addresses too, add allow = %s to [guard] instead, then run \"relayctl "
		"reload\"",
		own, own);
}

static const struct dataplane_layout answers[] = {
	DATAPLANE_LIST(API_GUARD_RULES, struct api_guard_rule),
	DATAPLANE_ANSWER(API_GUARD_LIMITS, struct api_guard_limits),
	{0},
};

const struct service guard_service = {
	.name = "guard",
	.what = "the guard's rules",
	.open = open_guard,
	.free = free_guard,
	.tick = save,
	.connected = connected,
	.answers = answers,
	.commit = commit,
	.verbs = verbs,
	.warn = warn,
	.health = health,
};
