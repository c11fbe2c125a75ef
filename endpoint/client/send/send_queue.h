// SPDX-License-Identifier: BSD-3-Clause
// BR_QUEUE: a text message that no relay takes now waits in the outbox. Later rounds of letters
// send it. Functions that return int return an enum br_result.
#pragma once

#include "endpoint/client/mailbox/mailing.h"
#include "endpoint/client/send/sending.h"

// Refuses a message that could not be sent from the outbox. text is NULL for a file.
int send_queue_check(struct sending *s, const char *text);
// Returns true if texts for the same contact are queued.
bool send_queue_has_earlier(struct sending *s);
// Returns true if the message is to be queued after this failure of its letter.
bool send_queue_takes(struct sending *s, const struct mailing_result *result);
// Writes the message into the outbox, and emits BR_QUEUED.
int send_queue_add(struct sending *s, struct reason why);
