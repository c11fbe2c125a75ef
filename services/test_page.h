// SPDX-License-Identifier: BSD-3-Clause
// The test page of relay-front, for a browser whose ClientHello looks like that of a client of
// letters. Any thread of the HTTP server may call this.
#pragma once

struct MHD_Connection;

bool test_page_is_requested(const char *method, const char *path);
// Queues the page with the headers that relay-front sends. Returns false if memory is short.
bool test_page_send(struct MHD_Connection *connection);
