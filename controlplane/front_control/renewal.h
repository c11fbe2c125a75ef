// SPDX-License-Identifier: BSD-3-Clause
// Notices renewed certificate files. It compares their contents, because inotify and modification
// times miss moved symbolic links, bind mounts and network file systems. The event loop's thread.
#pragma once

#include "controlplane/machine/certificates.h"

// The caller zeroes it at the start and after each reload.
struct renewal {
	uint64_t next_ms;
	struct renewal_files {
		uint8_t digest[32]; // of both files at the last look
		uint64_t judge_s;   // UNIX time from which they are judged again
	} files[CONFIG_CERTIFICATES_MAX];
};

// Reads the files, at most once a second. If a pair was the same at two looks, puts it into
// `served`, or notes there why not. Returns true if a certificate has changed. now_ms: monotonic.
bool renewal_look(struct renewal *renewal, const struct config *config, uint64_t now_ms,
	struct certificates *served);

// Applies the same rule to the certificates that a reload has read. If unchanged paths hold a worse
// one, puts a copy of the served one into `next`, and the reasons into `remarks`. 0 or -ENOMEM.
int renewal_reload(
	const struct certificates *served, struct certificates *next, struct warnings *remarks);
