// SPDX-License-Identifier: BSD-3-Clause
// The steps of a call's search for a path, as JSON and as lines for people who want to know (-v).
#pragma once

#include "endpoint/phone/phone.h"

enum { CALL_STEPS_LINE_SIZE = 160 };
// "next ports of the NATs: found, 14 probes".
const char *call_steps_line(
	const struct phone_call_info *info, enum phone_step step, char text[CALL_STEPS_LINE_SIZE]);

struct json_t;
// A new reference: step, state, why (null: none), tries, probes, ms since start_ms (null: none).
struct json_t *call_steps_one(
	const struct phone_call_info *info, enum phone_step step, uint64_t start_ms);
// Of all that were not still ahead, in order.
struct json_t *call_steps_all(const struct phone_call_info *info, uint64_t start_ms);
