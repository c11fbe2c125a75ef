// SPDX-License-Identifier: BSD-3-Clause
// Tells the user why no own relay passes a call or a message on, and what follows from that.
#pragma once

#include "endpoint/client/base/operation.h"

// Notes in op->not_passed what this event of op->relays[own] means. why NULL: the relay works, and
// nothing comes back through it.
void gate_words_note(struct operation *op, unsigned own, const struct endpoint_event *why);
// Emits a notice, once, that the client sends to the contact's relay of this number.
void gate_words_expose(struct operation *op, unsigned its);
// Emits a notice that the client proves its address at the contact's relay.
void gate_words_proof(struct operation *op, const char *relay);
// Returns why the contact's relay is out of reach under op->privacy.
struct reason gate_words_refusal(const struct operation *op);
// Emits that as a notice, and returns code.
int gate_words_refuse(struct operation *op, int code);
// Adds the advice to check the network if all own relays are silent, too.
struct reason gate_words_network(const struct operation *op, struct reason why);
// Returns the reason for a relay's refusal.
struct reason gate_words_refused(enum endpoint_refusal refusal);
