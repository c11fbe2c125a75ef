// SPDX-License-Identifier: BSD-3-Clause
// HTTP routes of the name service. The relay sees ids and sealed cards, never a name
// (docs/users/names.md).
#pragma once

#include "services/budget.h"
#include "services/http.h"
#include "services/api/messages.h"

struct server_names {
	struct control_names settings; // set before names_open
	struct names_keys keys;
	struct budget asks; // lookups by each source network
};

// Returns 0 or -ENOMEM.
[[nodiscard]] int names_open(struct server_names *names);
void names_close(struct server_names *names);
void names_tick(struct server_names *names);

void names_check_key(const struct server *server, struct exchange *exchange);
void names_check_ask(const struct server *server, struct exchange *exchange);
void names_run_ask(struct server *server, struct exchange *exchange);
void names_check_find(const struct server *server, struct exchange *exchange);
void names_run_find(struct server *server, struct exchange *exchange);
void names_check_put(const struct server *server, struct exchange *exchange);
void names_run_put(struct server *server, struct exchange *exchange);
