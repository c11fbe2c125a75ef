// SPDX-License-Identifier: BSD-3-Clause
// The messages by which relay-front has TURN credentials made for its HTTP clients. The front gets
// neither a secret nor the list of API keys: it passes on what a client has sent.
//
// The socket is <run>/credentials.sock (SOCK_SEQPACKET), and only relay-front's user may connect.
// The control plane sends the settings on connect and after each reload. It answers requests in
// their order. Each side ignores a message that it does not know. All are little endian.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stddef.h>
#include <stdint.h>

constexpr size_t CREDENTIAL_KEY_SIZE = 128;
constexpr size_t CREDENTIAL_USER_SIZE = 256;
constexpr size_t CREDENTIAL_BODY_SIZE = 12 * 1024;

enum credential_type : uint32_t {
	CREDENTIAL_SETTINGS = 1, // to relay-front
	CREDENTIAL_REPORT,       // from it
	CREDENTIAL_REQUEST,      // from it
	CREDENTIAL_ANSWER,       // to it
};

struct credential_settings {
	enum credential_type type;
	uint32_t is_on;             // 1 if there is an API key
	struct net_endpoint listen; // for HTTP without TLS; port 0: nowhere
};
static_assert(sizeof(struct credential_settings) == 32, "crosses a process boundary");

struct credential_report {
	enum credential_type type;
	uint32_t lacks_port; // 1 if the front cannot listen where the settings say
};
static_assert(sizeof(struct credential_report) == 8, "crosses a process boundary");

// Both texts are padded with zeros. A value that is too long fills its array, without a zero.
struct credential_request {
	enum credential_type type;
	uint32_t id;
	char key[CREDENTIAL_KEY_SIZE];
	char user[CREDENTIAL_USER_SIZE];
};
static_assert(sizeof(struct credential_request) == 392, "crosses a process boundary");

// The message ends with the body's last byte.
struct credential_answer {
	enum credential_type type;
	uint32_t id;                     // of the request
	uint32_t status;                 // of HTTP
	char body[CREDENTIAL_BODY_SIZE]; // JSON with status 200, else a line of text
};
static_assert(offsetof(struct credential_answer, body) == 12, "crosses a process boundary");
