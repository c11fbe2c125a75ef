// SPDX-License-Identifier: BSD-3-Clause
// Ends the dataplane so that its supervisor starts it again. That is the remedy for rare changes: a
// port needs other buffers or another kind. Calls survive in the ledger (start/restart.h).
//
// A note in the run folder tells the next process what to do differently, and keeps the restarts
// from looping (port/life.h). It counts for LIFE_RESTARTS_MS, also after a crash. An orderly stop
// deletes it. Main lcore.
#pragma once

#include "dataplane/port/kinds/fallback.h"

struct dataplane;

struct self_restart {
	int fd; // of the note, which a confined process cannot create; negative: the errno
	char path[CONFIG_PATH_SIZE + 32];
	bool is_due; // the process has to exit now
	struct self_restart_note {
		struct life_restarts restarts; // by CLOCK_BOOTTIME
		struct fallback_reasons reasons;
		char taps[PORTS_MAX][INTERFACE_NAME_SIZE]; // because the operator may rename them
	} note;
};

// Opens and reads the note, before the sandbox is entered. Returns true if a dataplane has recently
// restarted itself.
bool self_restart_open(struct self_restart *restart, const struct config *config);
// Deletes the note.
void self_restart_forget(const struct self_restart *restart);

// Asks for a restart that grants a port's wish. `cause` is for the log, and names the port.
// `reasons` are those for the next choice of ports. The next start must be able to succeed.
// Returns:
// - 0: the restart is due.
// - -EAGAIN: a driver would hold up the start, or no keeper would hold the calls. Ask again later.
// - Another negative errno, and the obstacle. -ENOMEM: [dataplane] memory is too small.
[[nodiscard]] int self_restart_ask(struct dataplane *dataplane, const struct port *port,
	struct life_wish wish, const struct fallback_reasons *reasons, const char *cause,
	char obstacle[static PORT_ERROR_SIZE]);
