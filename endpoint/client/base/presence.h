// SPDX-License-Identifier: BSD-3-Clause
// Lets the programs of one user see each other's activities. A program announces an activity by
// locking one byte of the identity file. These locks are independent of those of file_lock.
#pragma once

#include <stdint.h>

// What a program can announce: it listens for messages, has a voice call, or answers calls. Each
// value is the offset of the byte to lock in the identity file.
enum { PRESENCE_LISTENS, PRESENCE_TALKS, PRESENCE_ANSWERS, PRESENCE_KINDS };

// Activities that concern one contact.
// PRESENCE_CALLS: the program is calling the contact.
// PRESENCE_HEARS: the program is in a call with the contact, and the contact's last packet is at
// most PRESENCE_HEARD_MS old.
enum presence_with { PRESENCE_CALLS, PRESENCE_HEARS };
enum {
	PRESENCE_PATH_SIZE = 32,
	PRESENCE_HEARD_MS = 1500,
	PRESENCE_LOOK_MS = 300, // how often a file transfer checks for a voice call
};

// Returns the offset of the byte to lock for an activity with this contact.
uint64_t presence_offset_of(enum presence_with what, const uint8_t identity_key[static 32]);

// Creates a memfd as a substitute for the identity file, for a client that has no such file. Writes
// the memfd's /proc path to `path`; pass that as `identity` to the functions below. Other programs
// cannot see locks on the memfd.
//
// Returns a descriptor to close with presence_withdraw, or -1. After a failure, or without /proc,
// announcements have no effect.
int presence_in_memory(char path[static PRESENCE_PATH_SIZE]);

// Announces an activity until presence_withdraw or the program's end. identity: the path of the
// identity file. what: a PRESENCE_* activity, or a result of presence_offset_of. Returns a
// descriptor for presence_withdraw, or -1.
int presence_announce(const char *identity, uint64_t what);
// Returns a number that identifies this program across restarts. It seeds the ids by which a relay
// recognizes the program (core/device_seed.h). It differs after a reboot, and for a copy of the
// identity file.
// what: an activity that this program has announced.
// shown: the descriptor that presence_announce has returned for it.
// Returns 0 on failure, or if another program has announced the same activity.
uint64_t presence_seed(int shown, uint64_t what);
// Ends the announcement that presence_announce has returned, and sets *shown to -1.
void presence_withdraw(int *shown);
// Returns true if a program has announced the activity `what` on the identity file at this path.
bool presence_seen(const char *identity, uint64_t what);
