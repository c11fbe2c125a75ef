// SPDX-License-Identifier: BSD-3-Clause
// The events of a call, each with its fields and its description.
#pragma once

#include "endpoint/client/call_record.h"
#include "endpoint/client/base/operation.h"
#include "endpoint/phone/phone_quality.h"

// Emits an event with the fields "event" (what), "name", "peer", and those of `more`, which it
// releases. more and description may be NULL.
void call_event(struct operation *op, const struct call_record *record, enum br_event_type type,
	const char *what, json_t *more, const char *description);
// Emits the last of record->changes.
void call_event_path(struct operation *op, const struct call_record *record);
void call_event_step(struct operation *op, const struct call_record *record, enum phone_step step);
void call_event_quality(struct operation *op, const struct call_record *record,
	const struct phone_quality *quality);
void call_event_status(struct operation *op, const struct call_record *record, uint64_t now_ms);
