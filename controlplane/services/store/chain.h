// SPDX-License-Identifier: BSD-3-Clause
// The hash chain from which all keys of the store derive. The secret of each epoch (an hour by
// default) is the hash of the previous epoch's secret. A second such chain has a secret for each
// month (720 epochs). The file `chain` holds the oldest secrets that are still needed. Once the
// chain has advanced, earlier secrets cannot be computed. So every copy of the data of those epochs
// becomes unreadable.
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
	uint32_t epoch;                    // the oldest epoch that has a secret
	uint8_t secret[CHAIN_SECRET_SIZE]; // the secret of that epoch
	uint32_t month;                    // the oldest month that has a secret
	uint8_t month_secret[CHAIN_SECRET_SIZE];
};

// The keys that protect the letters (offline messages) of one epoch, or the prekeys of one month.
// The caller wipes them after use.
struct chain_keys {
	uint8_t seal[32];
	// SipHash key that hides recipients' addresses; the disk has only the hashes (marks).
	uint8_t mark[16];
	uint8_t digest[16]; // SipHash key for the digests that detect repeated letters
};

// Opens the chain's file in the folder with the descriptor `folder`. Set is_new if the store is
// still empty. A missing chain is then created, and starts at `epoch`. Returns 0 or a negative
// errno. -ENOENT: there is no chain. -EBADMSG: both copies in the file are damaged.
int chain_open(struct chain *chain, int folder, uint32_t epoch, bool is_new);
// Opens the chain read-only, while another process may own the store.
int chain_open_readonly(struct chain *chain, int folder);
// Parses the contents of a chain file. Returns 0 or -EBADMSG.
int chain_parse(struct chain *chain, const uint8_t *bytes, size_t size);
// Writes a chain that exists only in memory to a new file, which replaces any existing file.
// Returns 0 or a negative errno.
int chain_create(struct chain *chain, int folder);
// Closes the file, and wipes the secrets.
void chain_close(struct chain *chain);

// These two functions derive the keys of an epoch or a month. They return false if its secret is
// already erased.
bool chain_keys_of(const struct chain *chain, uint32_t epoch, struct chain_keys *out);
bool chain_month_keys(const struct chain *chain, uint32_t month, struct chain_keys *out);
// Derives the keys for the store's key-value records (store_get) that expire with `month`. The
// secret of that month must not have been erased yet.
void chain_record_keys(const struct chain *chain, uint32_t month, struct chain_keys *out);
// Derives from `secret` the keys for the key-value records that outlive all months (STORE_LASTING),
// such as user names.
void chain_lasting_keys(const uint8_t secret[static CHAIN_SECRET_SIZE], struct chain_keys *out);
// These two functions advance the chain in memory, which erases the secrets of earlier epochs or
// months.
void chain_move(struct chain *chain, uint32_t epoch);
void chain_move_month(struct chain *chain, uint32_t month);
// Overwrites the chain's file, and waits until it is on disk. Returns 0 or a negative errno. Any
// thread may call it with a copy of the chain.
int chain_store(const struct chain *chain);
