// SPDX-License-Identifier: BSD-3-Clause
// Lets both ends of a call agree on a time at which both raise their voice bit rate. The rate
// changes in steps, called quality levels (levels.h). Both ends must try a higher level together,
// because on Wi-Fi and cellular networks the two directions share one medium.
//
// One end sends PROPOSE, and the other answers with CONSENT. An end refuses if its own measurements
// show congestion. Lowering the level needs no consent. The messages:
//
//   PROPOSE  proposal id (1 byte), new level (1 byte), time of the rise (2 bytes)
//   CONSENT  proposal id (1 byte), yes (1 byte: 1 accepts, 0 refuses)
//
// The time is in ms on the proposer's clock, modulo 65536. No I/O; one thread at a time.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum {
	AGREE_PROPOSE_SIZE = 4,
	AGREE_CONSENT_SIZE = 2,
	// Delay from a proposal to the rise of the level. Two round-trip times are added to it.
	AGREE_AHEAD_MS = 1200,
	AGREE_PATIENCE_MS = 2000,
	AGREE_PAUSE_MS = 5000, // shortest time between two proposals
};

struct agree {
	uint8_t id;     // id of our last proposal
	uint8_t other;  // id of the peer's last proposal
	uint8_t agreed; // id of the last proposal that both ends have agreed on
	// Time of the rise that we have proposed, in ms; 0 if we have proposed none.
	uint64_t at;
	uint64_t asked_at;
	uint64_t heard_at; // when the peer's last proposal arrived, in ms; 0: never
};

// Writes a PROPOSE message, which asks the peer to rise to this quality level. Returns false if our
// previous proposal is less than AGREE_PAUSE_MS old.
bool agree_propose(struct agree *agree, unsigned level, unsigned rtt_ms, uint64_t now_ms,
	uint8_t out[static AGREE_PROPOSE_SIZE]);
// Handles the peer's CONSENT message. Returns the time in ms at which to raise the level. Returns 0
// if the message is ignored, or UINT64_MAX if the peer refuses or cancels the rise.
uint64_t agree_answered(struct agree *agree, const uint8_t *data, size_t size, uint64_t now_ms);
// Parses the peer's PROPOSE message, and sets *level to the proposed quality level. ahead_ms is our
// clock minus the peer's clock.
//
// Returns the proposed time of the rise, in ms on our clock. Returns 0 if the message is malformed,
// follows the previous proposal too soon, or names a time outside the next 10 s.
uint64_t agree_proposed(struct agree *agree, const uint8_t *data, size_t size, uint16_t ahead_ms,
	uint64_t now_ms, unsigned *level);
// Writes the CONSENT message that accepts (`yes`) or refuses the peer's last proposal.
void agree_consent(struct agree *agree, bool yes, uint8_t out[static AGREE_CONSENT_SIZE]);
// Writes a CONSENT message with yes = 0, which cancels the rise that both ends have agreed on.
// Either end may cancel.
void agree_cancel(const struct agree *agree, uint8_t out[static AGREE_CONSENT_SIZE]);
