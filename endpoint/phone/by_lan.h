// SPDX-License-Identifier: BSD-3-Clause
// Lets a phone exchange the handshakes of its calls over the LAN, so that it needs no relay. A
// phone is the state machine for all calls of one user (phone.h). Relays can be added later, when
// their host names have been resolved. This header is not installed.
#pragma once

#include "endpoint/lan/lan.h"
#include "endpoint/phone/phone.h"

enum { PHONE_LAN_PATHS = 8 };

// The pairs of local and remote addresses at which we have found the callee on the LAN.
struct phone_lan_callee {
	struct lan_path paths[PHONE_LAN_PATHS];
	size_t count;
};

// Adds a LAN path to the callee's list, unless the list already has it or is full.
void phone_lan_callee_add(struct phone_lan_callee *callee, const struct lan_path *path);
// Makes the phone exchange handshakes over the LAN. `lan` and `callee` must outlive the phone.
void phone_use_lan(
	struct phone *phone, const struct lan *lan, const struct phone_lan_callee *callee);
// Handles a SETUP message from the LAN, which carries a part of this contact's handshake.
void phone_lan_receive(struct phone *phone, const struct lan_contact *contact,
	const struct lan_path *path, const struct lan_message *message, struct endpoint_time now);

// Gives relays to a phone that was created without any. Reads only two fields of `config`:
// - relays: the relays at which the phone receives calls.
// - witness: our own relay, which forwards our outgoing calls if `relays` is empty.
void phone_add_relays(struct phone *phone, const struct phone_config *config);
// Lets an outgoing call that began on the LAN also try each of the contact's relays. The call must
// not use any relay yet.
void phone_add_legs(struct phone *phone, uint64_t call, const struct phone_contact *contact,
	struct endpoint_time now);
