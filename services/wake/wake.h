// SPDX-License-Identifier: BSD-3-Clause
// The functions by which relay-services wakes sleeping devices with push notifications, for a call
// or a letter (offline message). server.h has the rules for threads. If the configuration does not
// enable pushes (section [push]), the HTTP routes answer 404, and the other functions do nothing.
#pragma once

#include "services/push/push.h"
#include "services/server.h"
#include "lib/wire/services_wake.h"

[[nodiscard]] int wake_open(struct server *server);
// Requeues the pushes that were still unsent before a restart or a reload. Logs a warning if they
// were lost, as happens in a reboot. Call it after store_open.
void wake_restore(struct server *server);
// Ends the pauses of all apps, and sends the pushes that these pauses held back. The pause that a
// provider has asked for a single token stays.
void wake_resume(struct server *server);
// Tries to send all waiting pushes at once. Call it before the process exits, because a reboot
// would lose them. Runs the event loop for up to 3 s.
void wake_flush(struct server *server);
// Stops sending pushes, and aborts those in progress. Call it during shutdown, before store_settle.
void wake_drain(struct server *server);
// Frees all state for push notifications (server->wake). Call it after the message store and HTTPS
// are closed.
void wake_close(struct server *server);
void wake_tick(struct server *server);

// Reports a newly stored letter. Its recipient gets a push, unless the recipient fetches the letter
// in time.
void wake_letter(struct server *server, const struct services_letter *letter);
void wake_pulled(struct server *server, const struct services_pull *pull);
void wake_pulled_address(struct server *server, const uint8_t address[static EPOCH_ADDRESS_SIZE]);

void wake_check_key(const struct server *server, struct exchange *exchange);
void wake_check_test(const struct server *server, struct exchange *exchange);
void wake_run_test(struct server *server, struct exchange *exchange);
void wake_check_put(const struct server *server, struct exchange *exchange);
void wake_run_put(struct server *server, struct exchange *exchange);
// Validates the HTTP requests POST /v1/wake and POST /v1/wake/remove. Answers 400 unless the body
// has exactly 32 bytes.
void wake_check_id(const struct server *server, struct exchange *exchange);
void wake_run_remove(struct server *server, struct exchange *exchange);
void wake_run_call(struct server *server, struct exchange *exchange);
void wake_check_remind(const struct server *server, struct exchange *exchange);
void wake_run_remind(struct server *server, struct exchange *exchange);

void gateway_check_endpoint(const struct server *server, struct exchange *exchange);
void gateway_check_push(const struct server *server, struct exchange *exchange);
void gateway_run_push(struct server *server, struct exchange *exchange);
