// SPDX-License-Identifier: BSD-3-Clause
// What goes wrong with letters, in words and results.
#pragma once

#include "endpoint/mail/mail.h"
#include "endpoint/mail/mail_forward.h"

#define MAIL_WORDS_DISPLACED                                                                       \
	"another device has become the first device, so this device receives no messages: run "    \
	"relaycall devices join with your card"

enum { MAIL_WORDS_SIZE = 256, MAIL_WORDS_DAY_SIZE = 32 };

// What happened, then what to do. contact: at a contact's relay; else at our own.
const char *mail_words_trouble(enum mail_trouble trouble, bool contact, char text[MAIL_WORDS_SIZE]);
int mail_words_code(enum mail_trouble trouble);
// "12 January", by the local clock.
const char *mail_words_day(uint32_t time, char text[MAIL_WORDS_DAY_SIZE]);

// Returns which party has failed to forward, a colon, and what to do.
const char *mail_words_forward(enum forward_result failure);
// Returns the name of a kind of message.
const char *mail_words_kind(uint8_t kind);
