// SPDX-License-Identifier: BSD-3-Clause
// Gets the table of a service from the control plane. One thread.
#pragma once

#include "controlplane/relayctl/answer.h"
#include "controlplane/relayctl/control_socket.h"

// Asks for the table that `words` name, and fills `out`, which the caller has begun and frees.
// Returns 0; -ENOENT: there is no such table; -EBADMSG: the answer is no table; else as
// relayctl_client_ask.
int relayctl_ask_table(struct relayctl_client *client, const struct admin_words *words,
	struct relayctl_answer *out);
