// SPDX-License-Identifier: BSD-3-Clause
// relaycall send --hidden: a short text goes by a box (endpoint/mesh/box.h), and the contact's
// relaycall confirms it by another one.
#pragma once

#include "endpoint/contact.h"
#include "endpoint/relaycall/relaycall.h"

enum { BOX_TEXT_NO_WAY = -1 };

// first: our own relay. number: the contact's relay. An exit code, or BOX_TEXT_NO_WAY: boxes do not
// lead there, and nothing has left.
int box_text_send(const struct relaycall_options *options, const struct endpoint_contact *contact,
	size_t first, size_t number, const char *text);
