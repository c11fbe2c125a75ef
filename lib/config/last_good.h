// SPDX-License-Identifier: BSD-3-Clause
// The last good settings: a daemon's copy of the configuration that it runs with. After a crash,
// the daemon starts from this copy, because the file may have got a mistake meanwhile. An orderly
// end deletes the copy, so a deliberate start always reads the file.
//
// The copy is a configuration file of mode 0600, without the comments. It is rewritten through one
// descriptor, because a confined daemon can neither create nor rename files. A copy that lacks its
// last line was cut short, and is ignored. The daemon's main thread calls these functions.
#pragma once

#include "lib/config/config.h"

// Formats for the daemons' messages. The first takes the configuration's path, the second the
// copy's path and the text of its error.
#define LAST_GOOD_RESTORED "restarting after a failure with the last good settings, not with %s"
#define LAST_GOOD_UNWRITTEN                                                                        \
	"cannot keep the last good settings in %s (%s), so a mistake in the configuration would "  \
	"prevent a restart after a crash: delete that file, check its folder, and restart this "   \
	"daemon"

struct last_good {
	const char *path; // of the copy, set by the caller; NULL: the daemon keeps none
	// Set by the caller: leaves out each secret key, and all of [turn] but udp and stun.
	bool without_turn;
	bool restored; // the daemon has started from the copy
	int fd;        // of the copy, or -1
	int error;     // a negative errno if the copy could not be opened or written
	char *pending; // the text that last_good_commit will write, or NULL
};

// Loads the settings for a start: those of the copy if there is a whole one, else those of `file`.
// Call it before the sandbox is entered. Returns as config_load does.
int last_good_start(struct last_good *copy, const char *file, struct config **out,
	char error[static CONFIG_ERROR_SIZE]);
// Works like config_load, and holds the text for last_good_commit or last_good_discard.
[[nodiscard]] int last_good_load(struct last_good *copy, const char *file, struct config **out,
	char error[static CONFIG_ERROR_SIZE]);
// Writes the text that was loaded last, once the daemon runs with it. Sets copy->error.
void last_good_commit(struct last_good *copy);
// Changes [turn] udp and stun in a copy that was made `without_turn`. Sets copy->error.
void last_good_set_stun(struct last_good *copy, bool udp, bool stun);
// Wipes the text that was loaded last. The copy stays as it is.
void last_good_discard(struct last_good *copy);
// Call it after a failed start. Deletes the copy if `file` is valid, so that the next start tries
// the file: the copy may name an interface that is gone.
void last_good_fail(struct last_good *copy, const char *file);
// Deletes the copy, at an orderly end.
void last_good_remove(struct last_good *copy);
