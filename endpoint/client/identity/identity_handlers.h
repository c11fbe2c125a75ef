// SPDX-License-Identifier: BSD-3-Clause
// The mailbox's handlers for accounts and names. loop.c gives them to each client.
#pragma once

#include "endpoint/client/mailbox/mail_handlers.h"

extern const struct mail_handlers identity_handlers;
