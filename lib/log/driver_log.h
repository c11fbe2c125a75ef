// SPDX-License-Identifier: BSD-3-Clause
// Queues the warnings and errors of NIC drivers for the log, and limits their rate. No I/O, no
// clock and no lock: the caller brings all three.
//
// A message takes one of DRIVER_LOG_SLOTS slots for DRIVER_LOG_PERIOD_MS. In that time it is
// written once, and its repeats are only counted. So one talkative queue cannot crowd out another
// message. Messages that find no slot are counted, too.
//
// A driver does not know that the relay is blind. So IP and MAC addresses are replaced by "#". If
// the thread handles packets, so is each number.
#pragma once

#include <stddef.h>
#include <stdint.h>

constexpr unsigned DRIVER_LOG_SLOTS = 32;
constexpr unsigned DRIVER_LOG_PERIOD_MS = 60000;
// A message waits this long, so that driver_log_withdraw can still take it back.
constexpr unsigned DRIVER_LOG_DELAY_MS = 500;
constexpr size_t DRIVER_LOG_TEXT_SIZE = 256;

struct driver_log_slot {
	char text[DRIVER_LOG_TEXT_SIZE]; // "": the slot is free
	int priority;
	bool written;
	uint64_t since_ms, serial, repeats;
};

// Zeroed memory is an empty log.
struct driver_log {
	struct driver_log_slot slots[DRIVER_LOG_SLOTS];
	uint64_t serial;
	uint64_t skipped, skipped_since_ms;
};

struct driver_log_line {
	int priority; // of syslog
	char text[DRIVER_LOG_TEXT_SIZE + 64];
};

// Adds each line of `text`, which may hold any bytes. Long lines are cut.
void driver_log_add(struct driver_log *log, const char *text, size_t length, int priority,
	bool handles_packets, uint64_t now_ms);
// Drops the waiting messages that `quote` contains, because another message reports them.
void driver_log_withdraw(struct driver_log *log, const char *quote);
// Takes the next line that is due. Returns false if there is none. At UINT64_MAX, all are due.
[[nodiscard]] bool driver_log_next(
	struct driver_log *log, uint64_t now_ms, struct driver_log_line *out);
