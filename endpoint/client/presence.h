// SPDX-License-Identifier: BSD-3-Clause
// What programs of the same user do at this moment. Each shows it by a lock on a byte of the
// identity file. Those of file_lock are of another kind, and do not wait for these.
#pragma once

#include <stdbool.h>
#include <stdint.h>

// Each is the offset of its byte.
enum { PRESENCE_LISTENS, PRESENCE_TALKS, PRESENCE_ANSWERS, PRESENCE_KINDS };

// What is done with one contact: it is being called, or was heard within PRESENCE_HEARD_MS.
enum presence_with { PRESENCE_CALLS, PRESENCE_HEARS };
enum {
	PRESENCE_PATH_SIZE = 32,
	PRESENCE_HEARD_MS = 1500,
	PRESENCE_LOOK_MS = 300, // how often a file looks whether somebody talks
};

// Returns the offset for that.
uint64_t presence_with(enum presence_with what, const uint8_t identity_key[static 32]);

// Makes anonymous memory that takes the identity file's place within one client, and writes its
// path. Returns a descriptor for presence_hide, or -1. Then, or without /proc, nothing is seen.
int presence_in_memory(char path[static PRESENCE_PATH_SIZE]);

// identity: the path of the identity file. Shows it until presence_hide,
// or the end of the program. -1: it cannot be shown.
int presence_show(const char *identity, uint64_t what);
// Takes what presence_show has returned, and sets it to -1.
void presence_hide(int *shown);
bool presence_seen(const char *identity, uint64_t what);
