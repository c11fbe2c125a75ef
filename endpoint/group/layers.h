// SPDX-License-Identifier: BSD-3-Clause
// Chooses what a member's links carry, by the relay's counts. Congestion lowers a link at once.
// A calm link rises by one step at a full 10 s of the room's clock, which all members share.
//
// A burst of loss looks like a link that has become narrow. So once the loss has ended, the link
// retries the step that it had proven. If a retry fails with a queue, or three fail in a row, the
// link rises slowly.
#pragma once

#include "endpoint/group/group.h"

struct layers_link {
	unsigned step, top;
	unsigned proven;  // a step that has worked; if it is above `step`, a retry is pending
	unsigned retries; // since a step was last proven
	uint32_t offered, arrived; // the counts where the window for loss began
	uint64_t rest_until;       // the queue of the last step is still draining
	uint64_t calm_since, rose_at;
	unsigned wait_ms; // of calm before a rise
};

struct layers {
	struct judge judge;
	struct layers_link up;   // its step is the highest layer
	struct layers_link down; // its step is a layer and a number of senders
	unsigned unanswered;
	uint64_t begun_at;
	uint64_t ran_at, late_until; // see layers_running
	uint64_t arrived_at;         // the last datagram
	bool was_cut;                // since the last reading
	uint64_t bytes;              // received since the last reading
};

void layers_begin(struct layers *layers, bool hidden, uint64_t now);
void layers_received(struct layers *layers, size_t size, uint64_t now);
// Notes that our process runs. After a pause, datagrams wait in our socket, and no link is to
// blame.
void layers_running(struct layers *layers, uint64_t now);
// Notes a MEASURE. If several stay unanswered while frames arrive, both links fall to their lowest
// step.
void layers_asked(struct layers *layers, uint64_t now);
// Takes a reading. others: the number of other members that take part.
void layers_measured(struct layers *layers, const struct judge_reading *reading, unsigned others);

unsigned layers_taken(const struct layers *layers);
// Returns how many senders the downlink takes.
unsigned layers_senders(const struct layers *layers);
// Returns true if a link has little room beside one voice.
bool layers_tight(const struct layers *layers);
// Returns the set of layers to send, for the set that others take.
unsigned layers_to_send(const struct layers *layers, unsigned taken);
// Returns the set of layers whose takers get this one of those that are sent.
unsigned layers_served(unsigned sent, unsigned layer);
