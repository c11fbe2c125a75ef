// SPDX-License-Identifier: BSD-3-Clause
// Warnings about the credentials of TURN clients. Those about limits are in metrics/limits_table.c.
// The event loop's thread.
#pragma once

#include "controlplane/admin/warnings.h"

struct turn_core;

void turn_warnings_gather(const struct turn_core *core, struct warnings *warnings);
