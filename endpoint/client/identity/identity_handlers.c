// SPDX-License-Identifier: BSD-3-Clause
// See identity_handlers.h.
#include "endpoint/client/identity/identity_handlers.h"

#include "endpoint/client/identity/introduction.h"
#include "endpoint/client/identity/naming.h"
#include "endpoint/client/identity/updates.h"

const struct mail_handlers identity_handlers = {
	.receive = updates_receive,
	.own_keys = updates_own_keys,
	.note_receipt = introduction_confirm,
	.note_restore = updates_note_restore,
	.note_standing = updates_note_standing,
	.load_account = updates_load,
	.set_record = updates_set_record,
	.tell_move = updates_tell_move,
	.tell_keys = updates_tell_keys,
	.keys_are_due = updates_keys_are_due,
	.replace_keys = updates_replace_keys,
	.plan_devices = updates_plan_devices,
	.plan_former = updates_plan_former,
	.plan_name = naming_plan,
	.report_name_exposure = naming_report_exposure,
	.guard_name = names_guard,
	.renew_next_name = names_renew_next,
};
