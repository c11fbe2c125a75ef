// SPDX-License-Identifier: BSD-3-Clause
// Makes both ends of a call raise their quality level (a step of the voice bit rate, levels.h) at
// the same time. Wi-Fi and cellular networks share one medium between both directions, so probing
// one direction does not show whether both fit. No I/O; one thread at a time.
//
//     PROPOSE  id 1, level 1, at 2   at: time of the rise on the proposer's clock (ms, mod 65536)
//     CONSENT  id 1, yes 1           yes is 0 if that end sees a queue, or its probe has failed
//
// The numbers are field sizes in bytes. A level rises only with consent. Lowering it needs none.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	AGREE_PROPOSE_SIZE = 4,
	AGREE_CONSENT_SIZE = 2,
	AGREE_AHEAD_MS = 1200, // a proposed rise lies this far in the future, plus two round trips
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
// Handles the peer's PROPOSE message, and sets *level to the proposed quality level. ahead_ms: our
// clock minus the peer's. Returns the time in ms at which to raise the level. Returns 0 if the
// proposal is malformed, too late, or too soon after the previous one.
uint64_t agree_proposed(struct agree *agree, const uint8_t *data, size_t size, uint16_t ahead_ms,
	uint64_t now_ms, unsigned *level);
// Writes the CONSENT message that accepts (`yes`) or refuses the peer's last proposal.
void agree_consent(struct agree *agree, bool yes, uint8_t out[static AGREE_CONSENT_SIZE]);
// Writes a CONSENT message with yes = 0, which cancels the rise that both ends have agreed on.
// Either end may cancel.
void agree_cancel(const struct agree *agree, uint8_t out[static AGREE_CONSENT_SIZE]);
