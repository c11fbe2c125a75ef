// SPDX-License-Identifier: BSD-3-Clause
// The page that a browser sees at https://RELAY/. No I/O. Any thread may call these functions.
#pragma once

#include "front/api/metrics_messages.h"
#include "front/api/site_probe_messages.h"

#include <stddef.h>
#include <stdint.h>

enum { PAGE_REQUEST_MAX = 8192 };

// The page as a complete HTTP response, with head and body. The script page/answer generates it.
extern const char front_page[];
extern const size_t front_page_length;

// A complete HTTP response with status 503 (Service Unavailable).
extern const char page_unavailable[];

// Returns the size of front_page's HTTP head, including the empty line.
size_t page_head_size(void);
// Returns true if the byte can be the first letter of an HTTP method: G, H, P, O or D.
bool page_is_request_start(uint8_t first);
// Returns true if the path of an HTTP request begins with /v1/, so that relay-services must answer
// it. The request may be incomplete.
bool page_is_for_services(const uint8_t *request, size_t length);
// Returns true if a request's Origin header names localhost, 127.0.0.1 or [::1].
bool page_has_local_origin(const uint8_t *head, size_t length);
// Sets the values that the HTTP endpoint GET /health reports. `offer` holds the relay's state and
// its UDP port. `tcp_port` is the relay's TCP port, or 0 if none is open.
void page_publish(const struct metrics_offer *offer, uint16_t tcp_port);
// Sets this machine's health, as GET /site reports it. If several machines act as one relay, they
// check each other with that request. Pass a zeroed struct to turn GET /site off.
void page_publish_standing(struct site_standing standing);
// Sets the digests that GET /site adds.
void page_publish_digests(const struct site_digests *digests);
// Returns the complete HTTP response to a request, and sets *size. The response is valid until this
// thread's next call. Returns NULL if the request is still incomplete.
const char *page_answer(const uint8_t *request, size_t length, size_t *size);
