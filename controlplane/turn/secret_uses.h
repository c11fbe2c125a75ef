// SPDX-License-Identifier: BSD-3-Clause
// The hour in which each REST secret last admitted a request. Only the hour is kept, so that it
// dates no call. It is kept only in memory. No I/O; the event loop's thread.
#pragma once

#include "lib/config/config.h"

struct secret_use {
	uint64_t tag;      // a keyed hash, by which the secret is recognised after a reload
	uint64_t loaded_s; // UNIX time since which this process has had the secret
	uint64_t hour_s; // UNIX time at which the hour of its last use began; 0: no use since then
};

struct secret_uses;

// Returns nullptr without memory. `config` is borrowed. Release the result with free.
[[nodiscard]] struct secret_uses *secret_uses_create(const struct config *config, uint64_t wall_s);
// Follows a change of the configuration. A secret keeps its times wherever it has moved.
void secret_uses_reconfigure(struct secret_uses *uses, uint64_t wall_s);
// Notes a use of a tenant's secret, counted from 0. Without a tenant it is one of [turn].
void secret_uses_note(struct secret_uses *uses, const struct config_tenant *tenant, unsigned secret,
	uint64_t wall_s);
const struct secret_use *secret_uses_of(
	const struct secret_uses *uses, const struct config_tenant *tenant, unsigned secret);
