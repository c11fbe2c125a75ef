// SPDX-License-Identifier: BSD-3-Clause
// The check of a network on a libuv loop with real sockets. Everything on the loop's thread.
#pragma once

#include "endpoint/netcheck/netcheck.h"

struct uv_loop_s;
struct netcheck_run;

// Begins. `told` is called once from the loop, after NETCHECK_LIMIT_MS. If the relay is silent or
// the line slow, it takes up to 25 s. own and
// random of config are not looked at; -EINVAL, -ENOMEM as for netcheck_create; or why there are no
// sockets.
int netcheck_run_start(struct netcheck_run **out, struct uv_loop_s *loop,
	const struct netcheck_config *config,
	void (*told)(void *context, const struct netcheck_result *result), void *context);
// Before or after `told`, which does not come any more. Freed by the loop.
void netcheck_run_close(struct netcheck_run *run);

// ---- how long mappings live (lifetime.h) ----

struct lifetime_result;
struct lifetime_run;

// `told` comes whenever more is known, and at last with done; then it is to be closed.
int lifetime_run_start(struct lifetime_run **out, struct uv_loop_s *loop,
	const struct endpoint_transport *relay,
	void (*told)(void *context, const struct lifetime_result *result, bool done),
	void *context);
void lifetime_run_close(struct lifetime_run *run);
