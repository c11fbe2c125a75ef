// SPDX-License-Identifier: BSD-3-Clause
// See show.h.
#include "controlplane/guard/show.h"

#include "controlplane/admin/admin.h"
#include "controlplane/guard/tables.h"

#include <errno.h>

static const uint32_t questions[] = {
	ADMIN_STATS, ADMIN_GUARD_RULES, ADMIN_GUARD_LIMITS, ADMIN_STATUS};
enum { QUESTIONS = sizeof(questions) / sizeof(questions[0]) };

struct inquiry {
	const struct service_context *context;
	struct admin_reply *reply;
	size_t answered; // questions
	struct guard_facts facts;
	struct api_guard_rule rules[API_GUARD_RULES_MAX];
};

static void finish(struct inquiry *inquiry, int result)
{
	if (result == 0)
		guard_table_all(admin_reply_table(inquiry->reply), &inquiry->facts);
	admin_reply_end(inquiry->reply, result);
	free(inquiry);
}

static void take_item(struct inquiry *inquiry, const void *item)
{
	struct guard_facts *facts = &inquiry->facts;

	switch (questions[inquiry->answered]) {
	case ADMIN_STATS:
		guard_facts_count(facts, item);
		break;
	case ADMIN_GUARD_RULES:
		if (facts->rule_count < API_GUARD_RULES_MAX)
			memcpy(&facts->rules[facts->rule_count++], item, sizeof(*facts->rules));
		break;
	case ADMIN_GUARD_LIMITS:
		memcpy(&facts->limits, item, sizeof(facts->limits));
		break;
	default:
		facts->registration = ((const struct admin_status *)item)->registration;
	}
}

static void ask_next(struct inquiry *inquiry);

static void take(void *self, const void *item, uint32_t size, int result)
{
	struct inquiry *inquiry = self;

	(void)size;
	if (item)
		take_item(inquiry, item);
	else if (result < 0 || ++inquiry->answered == QUESTIONS)
		finish(inquiry, result);
	else
		ask_next(inquiry);
}

static void ask_next(struct inquiry *inquiry)
{
	const struct service_context *context = inquiry->context;
	int rc = context->ask(context->node, questions[inquiry->answered], take, inquiry);

	if (rc < 0)
		finish(inquiry, rc);
}

void guard_show(const struct service_context *context, struct admin_reply *reply)
{
	struct inquiry *inquiry = calloc(1, sizeof(*inquiry));

	if (!inquiry) {
		admin_reply_end(reply, -ENOMEM);
		return;
	}
	inquiry->context = context;
	inquiry->reply = reply;
	inquiry->facts.rules = inquiry->rules;
	ask_next(inquiry);
}
