// SPDX-License-Identifier: BSD-3-Clause
// Where browsers find relay-front: its URL for TURN over TLS, and the link to its test page.
#pragma once

#include "lib/config/config.h"

enum {
	TEST_PAGE_HOST_SIZE = 256,
	TEST_PAGE_URL_SIZE = TEST_PAGE_HOST_SIZE + 32,
	TEST_PAGE_LINK_SIZE = 1024,
};

// All need [front] enabled = yes. The host is the first name in the first certificate, so that
// browsers accept it; if there is none, the first listen address as the Internet sees it.
void test_page_turns_url(const struct config *config, char url[static TEST_PAGE_URL_SIZE]);
// Returns the port for TURN over TCP.
unsigned test_page_tcp_port(const struct config *config);
// The credential stands behind "#", which browsers do not send.
void test_page_link(const struct config *config, const char *name, const char *password,
	char link[static TEST_PAGE_LINK_SIZE]);
