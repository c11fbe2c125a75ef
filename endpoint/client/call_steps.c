// SPDX-License-Identifier: BSD-3-Clause
// See call_steps.h.
#include "endpoint/client/call_steps.h"

#include <jansson.h>

#include <stdio.h>

// The words of JSON, which stay. Those for people are the library's.
static const char *const steps[PHONE_STEPS] = {
	[PHONE_STEP_HOST] = "host",
	[PHONE_STEP_IPV6] = "ipv6",
	[PHONE_STEP_MAPPED] = "mapped",
	[PHONE_STEP_REFLEXIVE] = "reflexive",
	[PHONE_STEP_WALK] = "walk",
	[PHONE_STEP_RELAY] = "relay",
	[PHONE_STEP_FRESH_PORT] = "fresh_port",
	[PHONE_STEP_BIRTHDAY] = "birthday",
	[PHONE_STEP_BLOCKS] = "blocks",
};

static const struct {
	const char *word, *text;
} states[] = {
	[PHONE_STEP_AHEAD] = {"ahead", "not started"},
	[PHONE_STEP_TRYING] = {"trying", "trying"},
	[PHONE_STEP_WON] = {"won", "found"},
	[PHONE_STEP_FAILED] = {"failed", "ended"},
	[PHONE_STEP_SKIPPED] = {"skipped", "left out"},
};

static const char *const whys[] = {
	[PHONE_WHY_NO_ADDRESS] = "no_address",
	[PHONE_WHY_NO_ANSWER] = "no_answer",
	[PHONE_WHY_OTHER_WAY] = "other_way",
	[PHONE_WHY_IN_TIME] = "in_time",
	[PHONE_WHY_NO_MEETING] = "no_meeting",
	[PHONE_WHY_NO_PROOF] = "no_proof",
	[PHONE_WHY_UNWANTED] = "unwanted",
	[PHONE_WHY_HOPELESS] = "hopeless",
	[PHONE_WHY_SPENT] = "spent",
	[PHONE_WHY_STOPPED] = "stopped",
};

const char *call_steps_line(
	const struct phone_call_info *info, enum phone_step step, char text[CALL_STEPS_LINE_SIZE])
{
	const struct phone_step_info *row = &info->steps[step];
	char probes[32] = "", why[96] = "";

	if (row->probes > 0)
		snprintf(probes, sizeof(probes), ", %u probes", row->probes);
	if (row->why != 0)
		snprintf(why, sizeof(why), ", %s", phone_step_why_text(row->why));
	// The relay is no find, and its reason says what it is for.
	if (step == PHONE_STEP_RELAY)
		snprintf(text, CALL_STEPS_LINE_SIZE, "%s: %s", phone_step_text(step),
			phone_step_why_text(row->why));
	else
		snprintf(text, CALL_STEPS_LINE_SIZE, "%s: %s%s%s", phone_step_text(step),
			states[row->state].text, why, probes);
	return text;
}

json_t *call_steps_one(const struct phone_call_info *info, enum phone_step step, uint64_t start_ms)
{
	const struct phone_step_info *row = &info->steps[step];
	// A callee is searched for before it rings.
	json_int_t at = row->at_ms > start_ms ? (json_int_t)(row->at_ms - start_ms) : 0;

	return json_pack("{s:s,s:s,s:s?,s:i,s:i,s:o}", "step", steps[step], "state",
		states[row->state].word, "why", row->why != 0 ? whys[row->why] : NULL, "tries",
		(int)row->tries, "probes", (int)row->probes, "at",
		row->at_ms == 0 ? json_null() : json_integer(at));
}

json_t *call_steps_all(const struct phone_call_info *info, uint64_t start_ms)
{
	json_t *array = json_array();

	for (unsigned step = 0; step < PHONE_STEPS; step++)
		if (info->steps[step].state != PHONE_STEP_AHEAD)
			json_array_append_new(
				array, call_steps_one(info, (enum phone_step)step, start_ms));
	return array;
}
