// SPDX-License-Identifier: BSD-3-Clause
// The control plane's part of waking: it reads the keys of [push] for relay-services, and shows
// that program's report. A report of type 0 means that none has come.
#pragma once

#include "controlplane/machine/push_keys.h"
#include "services/api/push_messages.h"

struct admin_reply;
struct config;
struct warnings;

// Opens the file of services/wake/backlog.h, before the sandbox forbids that. It is <run>/pushes if
// that folder lies in memory. Else it has no name. Returns the descriptor, or -1.
[[nodiscard]] int pushes_open_backlog(const struct config *config);
// Empties that file if waking is off.
void pushes_clean_backlog(int backlog, const struct config *config);

// Sends CONTROL_PUSH, with the backlog unless it is -1. Returns false if that fails.
bool pushes_send_settings(
	int fd, const struct config_push *config, const struct push_keys *keys, int backlog);

void pushes_tell(const struct config *config, const struct control_push_report *report,
	struct admin_reply *reply);
void pushes_count(const struct control_push_report *report, struct admin_reply *reply);
void pushes_warn(const struct config *config, const struct control_push_report *report,
	struct warnings *warnings);
