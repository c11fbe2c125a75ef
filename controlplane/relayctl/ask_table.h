// SPDX-License-Identifier: BSD-3-Clause
// Gets the table of a service from the control plane. One thread.
#pragma once

#include "controlplane/relayctl/answer.h"
#include "controlplane/relayctl/control_socket.h"

// ---- ask_table.c ----

// Asks for the table that `words` name, and fills `out`, which the caller has begun and frees. If
// the control plane is too old for tables, it closes the connection, and another one is made to
// `path`. Returns 0; -ENOENT: there is no such table; -EBADMSG: the answer is no table; else as
// relayctl_client_ask.
int relayctl_ask_table(struct relayctl_client *client, const char *path,
	const struct admin_words *words, struct relayctl_answer *out);

// ---- ask_older.c ----

// Makes a table from the messages of a control plane that lacks ADMIN_SERVICE_TABLE. Returns as
// above.
int relayctl_ask_older(const char *path, const struct admin_words *words, struct admin_table *out);
