// SPDX-License-Identifier: BSD-3-Clause
// Applies the privacy gate (endpoint/account/exposure.h) to an operation. A destination that the
// setting forbids loses its addresses, so no lookup and no fallback can reach it.
#pragma once

#include "endpoint/client/base/operation.h"

// Narrows the contact's entries of op->relays to what op->privacy allows. Fails if no relay of the
// contact can be reached then.
int gate_prepare(struct operation *op);
// Prepares the operation for the recipient `word`, which is a contact's name or a card. Calls
// operation_load_contact, and then applies the privacy setting to the relays.
int gate_find_contact(struct operation *op, const char *word, unsigned flags);
// Narrows the configuration of a phone. listening: it takes calls of all contacts.
void gate_configure(struct operation *op, bool listening, struct phone_config *config);
// Puts a new phone under the gate. callee: NULL if there is none, or it is no contact.
void gate_attach(struct operation *op, struct phone *phone, const struct contacts_entry *callee);
// Returns how long an own relay may be silent before the next relay is tried.
unsigned gate_patience_ms(const struct operation *op);
// Lets the operation look up and use the named STUN servers, if its calls may go directly.
void gate_admit_stun(struct operation *op, bool listening);
