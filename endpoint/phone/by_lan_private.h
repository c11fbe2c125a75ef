// SPDX-License-Identifier: BSD-3-Clause
// What by_lan.c shares with the other files of the phone.
#pragma once

#include "endpoint/phone/by_lan.h"

struct talk;

// Where a part of a handshake has come from.
struct lan_origin {
	const struct lan_contact *contact;
	const struct lan_path *path;
	uint16_t port; // of the peer's phone
};

struct talk_lan {
	struct lan_path path;            // of the peer's handshake
	struct endpoint_transport phone; // the peer's; family 0: the handshake came by a relay
	uint64_t due, until; // until: the LAN is given up, unless a frame has come; 0: not tried
	bool heard;          // a frame has come on a direct path
};

// Starts to offer a call of ours on the LAN.
void by_lan_begin(struct talk *talk);
void by_lan_tick(struct talk *talk);
// Notes that the peer's handshake has come over the LAN.
void by_lan_note(struct talk *talk, const struct lan_origin *origin);
void by_lan_send_answer(const struct talk *talk);
// Goes on after the callee's answer.
void by_lan_answered(struct talk *talk);
// Notes an authentic frame on a direct path.
void by_lan_heard(struct talk *talk);
// Returns true if the call needs no leg for now.
bool by_lan_holds(const struct talk *talk);
