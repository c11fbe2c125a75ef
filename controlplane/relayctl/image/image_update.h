// SPDX-License-Identifier: BSD-3-Clause
// Changes which version of the appliance starts. After each single write to the disk, the machine
// starts: at first the version that runs, then the new one, and that again if the new one fails.
#pragma once

#include "controlplane/relayctl/image/image_place.h"

enum { IMAGE_ERROR_SIZE = 512 };

// What the relay does; more is better.
enum image_service {
	IMAGE_SERVICE_NONE,   // no dataplane answers
	IMAGE_SERVICE_ERRORS, // `relayctl status` shows errors
	IMAGE_SERVICE_GOOD,
};

// Writes the update in `path` onto the other root and has it started next. service: what the relay
// does now, and what the new version has to do. On success version gets the new one. 0, or -errno
// with what happened and what to do in error.
int image_install(const struct image_place *place, const char *path, enum image_service service,
	char version[static IMAGE_VERSION_SIZE], char error[static IMAGE_ERROR_SIZE]);
// Has the version that does not run started next, in the same way.
int image_return(const struct image_place *place, enum image_service service,
	char version[static IMAGE_VERSION_SIZE], char error[static IMAGE_ERROR_SIZE]);
// Makes the running version the lowest that may be installed, and removes older ones from the disk,
// because they may be unable to open an encrypted state. 0, or -errno with the reason in error.
int image_forbid_older(const struct image_place *place, char error[static IMAGE_ERROR_SIZE]);

// Whether the running version is still on trial, and what it has to do to stay. 1, 0 or -errno.
int image_on_trial(const struct image_place *place, enum image_service *wanted);
// Ends the trial: the version stays, or is not started again. Versions below its relay.oldest are
// not accepted any more once it stays. 0 or -errno; -ENOENT: it has failed, but there is no other.
int image_judge(const struct image_place *place, bool stays);

// The lowest version that may be installed.
void image_oldest(const struct image_place *place, char version[static IMAGE_VERSION_SIZE]);
