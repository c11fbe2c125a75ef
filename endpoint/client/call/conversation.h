// SPDX-License-Identifier: BSD-3-Clause
// The voice of one call: sound is read and encoded every 20 ms, and what the phone gives is decoded
// and written every 20 ms, both by the clock, which no late timer moves. Keeps the record of the
// call.
#pragma once

#include "endpoint/phone/phone_quality.h"
#include "endpoint/voice/beat.h"
#include "endpoint/voice/echo.h"
#include "endpoint/voice/held.h"
#include "endpoint/client/call_record.h"
#include "endpoint/client/call/call_events.h"
#include "endpoint/client/relay/calling.h"

struct conversation {
	struct operation *op;
	struct phone *phone;
	const struct slot_clock *slots;
	struct voice_sender *sender;
	struct voice_receiver *receiver;
	struct echo *echo;                   // NULL: not cancelled
	int16_t played[VOICE_FRAME_SAMPLES]; // the last frame
	struct timer timer;
	uint64_t call;     // 0: not talking
	int shown;         // to other programs, that somebody talks (presence.h); -1: not
	int shown_hears;   // the same, that the other side is heard
	uint64_t heard_ms; // it was last
	bool has_path;     // there was one
	struct beat sending, playing;
	struct held held;
	unsigned frames; // encoded, of a packet that is not full
	uint64_t look_at, end_at;
	struct call_record record;
	struct phone_quality quality; // at the last PHONE_LEVEL
	// It is to end by itself (its duration, or the end of its sound).
	void (*over)(void *context);
	void *context;
};

void conversation_begin(struct conversation *conversation, const struct calling *calling,
	void (*over)(void *context), void *context);
// Prepares the codec and the application's sound. Returns false if the call cannot begin.
[[nodiscard]] bool conversation_open(struct conversation *conversation);
// Whether a call runs whose other side was heard within PRESENCE_HEARD_MS.
bool conversation_hears(const struct conversation *conversation);
// A new record: called now, or by somebody.
void conversation_record(struct conversation *conversation, br_id id, bool incoming,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], const char *name, bool known);
// The call was answered.
void conversation_start(struct conversation *conversation, uint64_t call);
// PHONE_PATH, PHONE_LOSS, PHONE_LEVEL and PHONE_VOICE.
void conversation_path(struct conversation *conversation, const struct phone_event *event);
// A step of the search for a path, of any call: it begins before the answer.
void conversation_step(struct conversation *conversation, const struct phone_event *event);
void conversation_loss(struct conversation *conversation, const struct phone_event *event);
void conversation_level(struct conversation *conversation, const struct phone_event *event);
void conversation_voice(struct conversation *conversation, const struct phone_event *event);
// The call is over, or is going to be: what was received is written, everything closed, the record
// emitted. word, text: call_words.h.
void conversation_end(struct conversation *conversation, const char *word, struct reason why);
// Closes the timer.
void conversation_close(struct conversation *conversation);
