// SPDX-License-Identifier: BSD-3-Clause
// What the two files of the control law share. law.c has the levels and the queue, law_loss.c the
// losses. No other file includes it.
#pragma once

#include "endpoint/quality/law.h"

// ---- law.c ----

// What is sent now, in bits a second, with filling.
uint32_t law_rate(const struct law *law, uint64_t now_ms);
void law_set_level(struct law *law, unsigned level, uint64_t now_ms);
// To a level below the limit.
enum law_change law_fall(
	struct law *law, const struct law_input *input, uint32_t limit, uint64_t now_ms);

// ---- law_loss.c ----

// A higher rate has begun. missing: before it, in 1/200.
void law_judge(struct law *law, unsigned missing, uint64_t now_ms);
// Whether less arrives since then.
bool law_is_dropped(struct law *law, uint64_t now_ms);
enum law_change law_consider_loss(struct law *law, const struct law_input *input, uint64_t now_ms);
