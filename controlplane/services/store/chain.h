// SPDX-License-Identifier: BSD-3-Clause
// The source of all keys of the store. Each epoch has a secret, which is the hash of the one before
// it, and so has each month. The file holds the oldest one that is still needed. When it has moved
// on, nobody can compute earlier ones any more, so what was encrypted in those epochs is gone,
// wherever a copy of it lies.
//
// The file has two equal copies of 4 KiB, because a write may be torn. They are overwritten in
// place. Little endian; chain.c has the layout.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CHAIN_SECRET_SIZE = 32, CHAIN_FILE_SIZE = 8192 };

struct chain {
	int fd;
	uint32_t epoch;                    // the oldest one
	uint8_t secret[CHAIN_SECRET_SIZE]; // of that epoch
	uint32_t month;                    // the same for months
	uint8_t month_secret[CHAIN_SECRET_SIZE];
};

// What is done with an epoch's letters, or a month's prekeys. Its owner wipes it.
struct chain_keys {
	uint8_t seal[32];
	uint8_t mark[16];   // SipHash of addresses
	uint8_t digest[16]; // SipHash of letters
};

// folder: descriptor. is_new: a store without letters, which may get a new chain that begins with
// `epoch`. 0, or a negative errno: -ENOENT there is none; -EBADMSG neither copy is whole.
int chain_open(struct chain *chain, int folder, uint32_t epoch, bool is_new);
// The same for a process that only reads, beside the one whose store it is.
int chain_look(struct chain *chain, int folder);
// Reads the bytes of the file. Returns 0 or -EBADMSG.
int chain_parse(struct chain *chain, const uint8_t *bytes, size_t size);
// Writes a chain that has no file yet, in the place of any other. Returns 0 or a negative errno.
int chain_create(struct chain *chain, int folder);
// Wipes it.
void chain_close(struct chain *chain);

// False: the epoch is too old.
bool chain_keys_of(const struct chain *chain, uint32_t epoch, struct chain_keys *out);
bool chain_month_keys(const struct chain *chain, uint32_t month, struct chain_keys *out);
// Derives the keys of a month's records. The chain has not passed that month.
void chain_record_keys(const struct chain *chain, uint32_t month, struct chain_keys *out);
// Derives the keys of the lasting records.
void chain_lasting_keys(const uint8_t secret[static CHAIN_SECRET_SIZE], struct chain_keys *out);
// Forgets what came before an epoch or month, in memory.
void chain_move(struct chain *chain, uint32_t epoch);
void chain_move_month(struct chain *chain, uint32_t month);
// Overwrites the file, and returns when it is on disk: 0 or a negative errno. Any thread, with a
// copy of the chain.
int chain_store(const struct chain *chain);
