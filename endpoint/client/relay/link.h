// SPDX-License-Identifier: BSD-3-Clause
// A link is a socket and an endpoint for one relay. One stage uses it at a time.
//
//     link_open -> in use -> link_close
//                   ^   |
//         link_borrow   link_keep -> idle for 2 s -> withdraws -> closes
//
// An idle link keeps its registration, so the next text needs none. Only open traffic to an own
// relay may use a kept link. That relay would see the same address from the same host anyway.
#pragma once

#include "endpoint/client/base/operation.h"
#include "endpoint/driver.h"
#include "endpoint/io/relay_detour.h"

// The lease of a link that may be kept. If the application stops turning the loop, the user seems
// online for so long.
enum { LINK_LEASE_S = 20 };

struct link_user {
	void *context;
	void (*event)(void *context, const struct endpoint_event *event);
	void (*way)(void *context, const struct relay_way_report *report);
	bool (*token)(void *context, struct endpoint_token *out);
};

struct link;

// Makes a link. Ignores the token callback of `config`. Returns 0 or a negative errno.
[[nodiscard]] int link_open(struct link **out, struct operation *op,
	const struct endpoint_config *config, const struct link_user *user);
// Returns an idle link of op->self with this configuration, or NULL.
struct link *link_borrow(
	struct operation *op, const struct endpoint_config *config, const struct link_user *user);
struct endpoint_driver *link_driver(const struct link *link);
// Returns true for a borrowed link whose relay has not answered since.
bool link_is_doubtful(const struct link *link);
// Pins the key that the relay has shown in its ENDPOINT_REGISTERED.
void link_pin(struct link *link, const uint8_t *key);
// Both end the use of a link. They must not run within its callbacks.
void link_keep(struct link *link);
void link_close(struct link *link);
// Withdraws all idle links. The loop runs until they are closed.
void link_end_idle(struct br *br);
