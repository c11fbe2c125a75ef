// SPDX-License-Identifier: BSD-3-Clause
// What the files of wake/ share. The event loop's thread, unless a comment says otherwise.
#pragma once

#include "services/push/push.h"
#include "services/wake/backlog.h"
#include "services/wake/disk_count.h"
#include "services/wake/rations.h"
#include "services/wake/wake.h"
#include "lib/wire/native.h"
#include "lib/wire/services_prekeys.h"

#include <sodium.h>
#include <uv.h>

#include <errno.h>
#include <stdlib.h>

struct wake {
	struct config_push config; // constant
	struct push *push;
	bool flushes, drains;
	struct rations rations;
	struct budget tests; // of each source network
	void *alarms;        // of tsearch
	unsigned alarm_count, busy_count;
	uint64_t counters[WAKE_COUNTER_COUNT];
	struct backlog backlog;
	struct disk_count disk_count;
};

// ---- wake.c: any thread ----

// Answers 404 and returns false if [push] is off.
bool wake_is_served(const struct server *server, struct exchange *exchange);
// Answers 200 with a copy of the bytes.
void wake_answer(struct exchange *exchange, const void *bytes, size_t size);
void wake_answer_result(struct exchange *exchange, enum services_wake_result result);
// Derives 16 to 64 bytes from the relay's secret. label: up to 16 characters.
void wake_derive(const struct server *server, const char *label, const void *input,
	size_t input_size, void *out, size_t size);

// ---- directory.c: the records ----

// One search for a token. The owner sets the first three members, and keeps it until `found`.
struct wake_search {
	struct server *server;
	// result: 0 and a token; -ENOENT; -EKEYREVOKED the token is gone; an error of the store. It
	// may be called from inside the search's function.
	void (*found)(void *context, int result, const struct services_token *token);
	void *context;
	struct store_key key; // of the token
	uint32_t version;
	struct services_wake_reason reason;
};
void directory_find_address(struct wake_search *search, const uint8_t *address);
void directory_find_in_month(struct wake_search *search, const uint8_t *address, uint32_t month);
void directory_find_secret(struct wake_search *search, const uint8_t *secret);
// Replaces the token that was found by a note that it is gone, unless it has changed since.
void directory_revoke(const struct wake_search *search);
// Stores why a push to the token that was found has failed. NULL deletes the reason.
void directory_put_reason(
	const struct wake_search *search, const struct services_wake_reason *reason);
// Moves a registration's stored reason, if any, to search->reason. `found` gets no token.
void directory_take_reason(struct wake_search *search, const uint8_t *secret);
// Both return as store_swap does.
int directory_put(
	struct server *server, const struct services_wake_put *put, store_done done, void *context);
int directory_remove(struct server *server, const uint8_t *secret, store_done done, void *context);

// ---- alarms.c ----

void alarms_close(struct wake *wake);
