// SPDX-License-Identifier: BSD-3-Clause
// A relay that answers MEASURE with anything, and reports of a peer beside it. Held: MEASURED is
// read and written alike; what follows from the counts stays within what the reports tell; no way
// loses more than all, and no queue is longer than a clock may differ.
//
// topic: quality
#include "endpoint/quality/judge.h"
#include "endpoint/quality/report.h"
#include "lib/wire/native.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { RECORD = 16, QUEUE_MAX_MS = 20000 };

static void require(bool condition)
{
	if (!condition)
		abort();
}

// The same bytes as an answer: its numbers are at 12, 16 and 20.
static bool measured(const uint8_t *record, struct native_measured *out)
{
	static const uint8_t begin[NATIVE_HEADER_SIZE] = {
		NATIVE_FIRST_CONTROL, NATIVE_VERSION, NATIVE_MEASURED};
	uint8_t message[40] = {0}, again[40];

	memcpy(message, begin, sizeof(begin));
	memcpy(message + sizeof(begin), record, 12);
	message[39] = record[15] == 0xFF; // one that is malformed
	if (native_measured_parse(message, sizeof(message), out) != 0)
		return false;
	require(native_measured_build(again, sizeof(again), out) == sizeof(message));
	require(memcmp(again, message, sizeof(message)) == 0);
	return true;
}

// Each record: what the relay says 12, datagrams that we have sent and got 2, report 1, wait 1.
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct judge judge = {0};
	struct judge_reading reading = {.asked_ms = 1000};

	for (size_t at = 0; at + RECORD <= size; at += RECORD) {
		const uint8_t *record = data + at;
		struct native_measured m;
		unsigned missing, most = 0;
		if (!measured(record, &m))
			continue;
		reading.asked_ms += record[15] * 8U;
		reading.answered_ms = reading.asked_ms + record[14];
		reading.relay_ms = m.time;
		reading.received = m.in;
		reading.passed = m.out;
		reading.sent += record[12];
		reading.got += record[13];
		reading.reported = record[14] % (REPORT_WHOLE + 1);
		judge_heard(&judge, &reading);
		require(judge.count >= 1 && judge.count <= JUDGE_READINGS);
		for (unsigned i = 0; i < judge.count; i++)
			if (judge.readings[i].reported > most)
				most = judge.readings[i].reported;
		require(judge_up_missing(&judge) <= REPORT_WHOLE);
		require(judge_down_missing(&judge) <= REPORT_WHOLE);
		const enum judge_part part = judge_loss(&judge, &missing);
		require(missing <= most && (part != JUDGE_UNKNOWN || missing == 0));
		require(judge_queue(&judge, 0) == JUDGE_UNKNOWN);
		require(judge.up.queue_ms <= QUEUE_MAX_MS && judge.down.queue_ms <= QUEUE_MAX_MS);
	}
	return 0;
}
