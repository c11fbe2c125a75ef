// SPDX-License-Identifier: BSD-3-Clause
// The steps of sandbox_enter. Each returns 0 or a negative errno.
#pragma once

#include "lib/sandbox/sandbox.h"

// Drops all other capabilities of the calling thread.
[[nodiscard]] int sandbox_limit_self(uint64_t keep);
// Drops all other capabilities of every other thread.
[[nodiscard]] int sandbox_limit_threads(uint64_t keep);
// Sets no_new_privs and loads the seccomp filter, in all threads.
[[nodiscard]] int sandbox_filter_calls(const struct sandbox *sandbox);
