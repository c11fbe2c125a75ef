// SPDX-License-Identifier: BSD-3-Clause
// Functions that http.c, http_request.c and http_answer.c share. Threads of libmicrohttpd call
// them.
#pragma once

#include "services/http.h"

#include <microhttpd.h>

// ---- http.c ----

const struct http_config *http_settings(const struct http *http);
uint64_t http_connection_source(struct MHD_Connection *connection);
bool http_has_tls(struct MHD_Connection *connection);
// Counts more memory for a request. Returns false if the relay or the source network has too much.
bool http_reserve_room(struct http *http, struct exchange *exchange, size_t bytes);
void http_release_room(struct http *http, struct exchange *exchange, size_t bytes);
// Passes a request to the event loop. Returns false after http_drain.
bool http_hand_over(struct http *http, struct exchange *exchange);

// ---- http_request.c: callbacks of libmicrohttpd, whose context is the struct http ----

enum MHD_Result http_request_handle(void *context, struct MHD_Connection *connection,
	const char *path, const char *method, const char *version, const char *data, size_t *size,
	void **own);
void http_request_end(void *context, struct MHD_Connection *connection, void **own,
	enum MHD_RequestTerminationCode code);

// ---- http_answer.c ----

extern const struct route http_preflight;

// Returns the flow by which the pacer pauses a connection's answer.
struct pacer_flow http_answer_flow(struct MHD_Connection *connection);
// Starts the step that a route has deferred. Returns true if the connection waits for it.
bool exchange_start_step(struct exchange *exchange);
// Sends the answer, or suspends the connection until the pacer allows that.
enum MHD_Result exchange_respond(struct exchange *exchange);
// Refuses a request before its body has come, without a wait for the pacer.
enum MHD_Result exchange_refuse_early(struct exchange *exchange);
