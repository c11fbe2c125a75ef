// SPDX-License-Identifier: BSD-3-Clause
// The local socket by which a sender hands a text to the listener that has cover traffic. It is an
// abstract Unix socket whose name derives from the identity's secret. Both ends check that the
// other one runs as the same user. A connection carries one request, and closing it cancels the
// text. Each message is one struct of bytes, so there is nothing to parse.
#pragma once

#include "endpoint/client/base/operation.h"
#include "endpoint/messages/boxed.h"
#include "lib/wire/cell.h"

struct cover_request {
	struct endpoint_peer to;
	uint8_t relays[ENDPOINT_CONTACT_RELAYS_MAX][ENDPOINT_KEY_SIZE]; // zeros: none
	struct boxed_text text;
};

enum cover_status { COVER_LEFT = 1, COVER_CONFIRMED, COVER_NO_PATH };

struct cover_reply {
	uint8_t status;
	uint8_t near; // COVER_LEFT: as hidden_boxes_path tells it
	uint8_t count;
	char names[CELL_HOPS_MAX][64];
};

// Each returns a non-blocking descriptor, or a negative errno.
// -EADDRINUSE: another listener has cover traffic.
int cover_socket_listen(struct operation *op);
int cover_socket_accept(int listening);
// -ECONNREFUSED: no listener has cover traffic.
int cover_socket_connect(struct operation *op);
