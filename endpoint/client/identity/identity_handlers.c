// SPDX-License-Identifier: BSD-3-Clause
// See identity_handlers.h.
#include "endpoint/client/identity/identity_handlers.h"

#include "endpoint/client/identity/introduction.h"
#include "endpoint/client/identity/naming.h"
#include "endpoint/client/identity/updates.h"

const struct mail_handlers identity_handlers = {
	.receive = news_receive,
	.own_keys = news_own_keys,
	.note_receipt = introduction_confirm,
	.note_restore = news_note_restore,
	.note_standing = news_note_standing,
	.load_account = news_load,
	.set_record = news_set_record,
	.tell_move = news_tell_move,
	.tell_keys = news_tell_keys,
	.keys_are_due = news_keys_are_due,
	.replace_keys = news_replace_keys,
	.plan_devices = news_plan_devices,
	.plan_former = news_plan_former,
	.plan_name = naming_plan,
	.report_name_exposure = naming_report_exposure,
	.guard_name = names_guard,
	.renew_next_name = names_renew_next,
};
