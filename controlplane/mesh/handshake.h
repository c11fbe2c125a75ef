// SPDX-License-Identifier: BSD-3-Clause
// One handshake between two relays, on either side: Noise_XKhfs_25519+MLKEM1024_AESGCM_SHA512 in
// three messages (docs/protocol/native.md). The relay that begins knows the other's key; the other
// learns its key from the last message. Versions, session and terms are in the transcript, so
// nobody on the way can lower them. A repeated message is answered by the same bytes again, and a
// forged one ends nothing. Secrecy is post-quantum, authentication classical.
//
// Datagrams and messages in and out; no I/O, no clock, no slots (answering.h has those). Secrets
// lie in the struct, and mesh_handshake_wipe wipes them.
#pragma once

#include "controlplane/mesh/parts.h"
#include "lib/crypto/noise.h"

enum { MESH_FORGED_MAX = 4 }; // messages that did not open, before a handshake is given up

// A relay's record as it stands in a message, or none (size 0).
struct mesh_told {
	uint16_t size;
	uint8_t bytes[MESH_RECORD_MAX];
};

struct mesh_handshake {
	struct noise_handshake noise;
	struct trunk_terms own;
	struct trunk_terms remote;          // once the other's first message has opened
	const struct mesh_told *own_record; // set by the caller, or NULL; goes with 2 or 3
	struct mesh_told record;            // of the other, whatever it is; behind MESH_PROVEN
	uint8_t session[TRUNK_SESSION_SIZE];
	bool initiator;
	bool small;      // how what is sent is cut
	bool carried;    // the same: it goes by way of another relay
	uint8_t sending; // number of the message in `out`; 0: there is none yet
	uint8_t forged;
	uint16_t out_size;
	uint8_t out[MESH_MESSAGE_MAX];
	struct mesh_assembly in;
};

static inline enum mesh_cut mesh_handshake_cut(const struct mesh_handshake *handshake)
{
	return handshake->carried ? MESH_CUT_CARRIED
	       : handshake->small ? MESH_CUT_SMALL
				  : MESH_CUT_LARGE;
}

// What has become of a part.
enum mesh_progress {
	MESH_WAITS,  // for other parts; or it was a late copy, and there is nothing to do
	MESH_ANSWER, // `out` is to be sent: a new message, or the last one again
	// At the relay that began: message 2 has opened. `out` is message 3, and keys can be
	// installed.
	// At the other: message 3 has opened, or has come again. Keys can be installed.
	MESH_PROVEN,
	MESH_FAILED, // to be given up
};

// ---- who begins ----

// own, remote: keys. Draws a session.
void mesh_handshake_begin(struct mesh_handshake *handshake, const struct noise_key_pair *own,
	const uint8_t remote[static TRUNK_KEY_SIZE], const struct trunk_terms *terms);
// The answer to HELLO. 0: `out` is message 1. -EALREADY: there is one already. -EPROTONOSUPPORT: no
// version that both speak. Others: of the cryptography; the handshake is to be given up.
int mesh_handshake_cookie(struct mesh_handshake *handshake, const struct trunk_cookie *cookie);

// ---- who answers ----

// session: 8 bytes, of the first part.
void mesh_handshake_await(struct mesh_handshake *handshake, const struct noise_key_pair *own,
	const uint8_t *session, const struct trunk_terms *terms);

// ---- both ----

// A part with this handshake's session.
enum mesh_progress mesh_handshake_part(
	struct mesh_handshake *handshake, const struct trunk_part *part);

// After MESH_PROVEN. room: bytes inside a frame, which the path has shown to carry.
struct mesh_keys {
	uint8_t remote[TRUNK_KEY_SIZE]; // the other relay's key
	uint8_t send[TRUNK_KEY_SIZE], receive[TRUNK_KEY_SIZE];
	uint16_t room;
};
void mesh_handshake_keys(const struct mesh_handshake *handshake, struct mesh_keys *out);

void mesh_handshake_wipe(struct mesh_handshake *handshake);
