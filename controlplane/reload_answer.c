// SPDX-License-Identifier: BSD-3-Clause
// Sends the report of a reload to relayctl; see reload.h.
#include "controlplane/reload.h"

#include "controlplane/admin/admin.h"

#include <stdio.h>
#include <string.h>

static enum admin_outcome outcome_of(unsigned restart)
{
	switch (restart) {
	case 0:
		return ADMIN_APPLIED;
	case CONFIG_RESTART_DATAPLANE:
		return ADMIN_NEEDS_DATAPLANE;
	case CONFIG_RESTART_CONTROLPLANE:
		return ADMIN_NEEDS_CONTROLPLANE;
	case CONFIG_RESTART_FRONT:
		return ADMIN_NEEDS_FRONT;
	default:
		return ADMIN_NEEDS_BOTH;
	}
}

void reload_answer(void *context, const struct reload_report *report)
{
	struct admin_reply *reply = context;
	struct admin_change item = {0};
	for (unsigned i = 0; i < report->count; i++) {
		const struct reload_change *change = &report->changes[i];
		memset(&item, 0, sizeof(item));
		item.outcome = outcome_of(change->restart);
		snprintf(item.section, sizeof(item.section), "%s", config_key_section(change->key));
		snprintf(item.key, sizeof(item.key), "%s", config_key_name(change->key));
		admin_reply_item(reply, &item, sizeof(item));
	}
	memset(&item, 0, sizeof(item));
	if (report->error[0]) {
		item.outcome = ADMIN_REFUSED;
		snprintf(item.text, sizeof(item.text), "%s", report->error);
		admin_reply_item(reply, &item, sizeof(item));
		admin_reply_end(reply, 0);
		return;
	}
	if (report->dataplane_down) {
		item.outcome = ADMIN_DATAPLANE_LATER;
		admin_reply_item(reply, &item, sizeof(item));
	}
	item.outcome = ADMIN_REMARK;
	for (unsigned i = 0; report->remarks && i < report->remarks->count; i++) {
		snprintf(item.text, sizeof(item.text), "%s", report->remarks->list[i].text);
		admin_reply_item(reply, &item, sizeof(item));
	}
	admin_reply_end(reply, 0);
}
