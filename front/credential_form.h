// SPDX-License-Identifier: BSD-3-Clause
// Reads the parameters of one HTTP request for credentials: those of its URL, then those of a form
// in its body. A later value replaces an earlier one. libmicrohttpd splits and decodes both. The
// main thread.
#pragma once

#include "front/api/credential_messages.h"

#include <microhttpd.h>

constexpr size_t CREDENTIAL_FORM_MAX = 2048; // bytes of a body

// Zeros are a form without parameters. Wipe it, because it holds an API key.
struct credential_form {
	struct credential_request request; // gets `key` and `user`
	char service[8];
	bool has_zero_byte;
	char body[CREDENTIAL_FORM_MAX];
	size_t length;
};

// Adds a piece of the body. Returns false if the body is too long.
[[nodiscard]] bool credential_form_add(struct credential_form *form, const char *data, size_t size);
// Reads the parameters when the request is whole. Returns nullptr, or a line that says what is
// wrong.
[[nodiscard]] const char *credential_form_read(
	struct credential_form *form, struct MHD_Connection *connection);
