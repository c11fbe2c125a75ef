// SPDX-License-Identifier: BSD-3-Clause
// Answers API_PORT_DETAILS with what the ports' drivers report. Main lcore.
#pragma once

struct connection;

// Continues the connection's stream, as far as its output queue has space.
void port_details_continue(struct connection *connection);
