// SPDX-License-Identifier: BSD-3-Clause
// Keeps calls and rooms going while another operation waits for the disk, or computes for long.
//
// Their sockets and frame timers are on a loop of their own (host_for_calls). A write runs on a
// second thread, and its caller turns only that loop until the write is durable. So the caller
// still sends and confirms nothing before that. Such a turn is nested, and has these rules:
//
// - Its events wait, because the application may answer one with a change of the same record.
// - It must not end a stage, or close a round of letters. Timers of the main loop do that.
// - It cannot take a lock that the interrupted operation has.
#pragma once

#include "endpoint/client/base/operation.h"

struct inbox;

enum { CALL_LOOP_LOCKS = 8 };

struct call_loop {
	unsigned talks; // answered calls, and rooms with a seat
	bool may_nest;  // the running code is neither a call's nor the application's
	bool is_nested;
	struct call_loop_lock {
		const char *name; // NULL: unused
		int number;
	} locks[CALL_LOOP_LOCKS];
};

// Returns br->files as a storage whose writes and locks let the calls go on.
struct br_storage call_loop_storage(struct br *br);
// Returns work(data). It may run on another thread, so it must not touch the client.
int call_loop_wait(struct br *br, int (*work)(void *data), void *data);
// Lets calls send and receive their due frames. In a nested turn, waits for the running write
// instead.
void call_loop_yield(void *br);
// Calls inbox_keep through call_loop_wait.
int call_loop_keep(struct br *br, struct inbox *file);
// Sets may_nest, and returns its former value, which the caller restores.
bool call_loop_allow(struct br *br, bool may_nest);
