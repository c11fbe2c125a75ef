// SPDX-License-Identifier: BSD-3-Clause
// Writes one line to systemd's journal for each administrative action: the action, its result and
// the user. The journal adds the time. One thread, one action for each process.
//
// The line names no client, because its action is from the verb's row, never an operand. The
// journal would also store the process's command line, so the arguments are erased before the line
// is sent.
#pragma once

#include "controlplane/relayctl/verb.h"

// Returns a copy of argv, which stays valid after the arguments are erased. Use only the copy.
char **audit_copy_arguments(int argc, char **argv);

// Notes the action that is about to run, if this command is one. If a signal then ends the process,
// the line is written with the result "interrupted".
void audit_begin(const struct relayctl_verb *verb, const struct relayctl_options *options);

// Writes the line of the noted action, unless it is written already. `code` is an exit code. A verb
// calls this itself if it goes on to wait, or replaces the process.
void audit_end(int code);
