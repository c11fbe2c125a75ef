// SPDX-License-Identifier: BSD-3-Clause
// What goes wrong with letters, in words and results.
#pragma once

#include "endpoint/mail/https.h"
#include "endpoint/mail/mail.h"
#include "endpoint/mail/mail_forward.h"
#include "endpoint/reasons.h"

enum { MAIL_WORDS_DAY_SIZE = 32 };

// Returns the reason. contact: at a contact's relay; else at our own.
struct reason mail_words_trouble(enum mail_trouble trouble, bool contact);
int mail_words_code(enum mail_trouble trouble);
// "12 January", by the local clock.
const char *mail_words_day(uint32_t time, char text[MAIL_WORDS_DAY_SIZE]);

// Returns which party has failed to forward.
struct reason mail_words_forward(enum forward_result failure);
// Returns why a relay is not reached.
struct reason mail_words_https(enum https_trouble trouble, const char *detail);
// Returns the name of a kind of message.
const char *mail_words_kind(uint8_t kind);
