// SPDX-License-Identifier: BSD-3-Clause
// The hash chain from which all keys of the store derive. The secret of each epoch (an hour by
// default) is the hash of the previous epoch's secret. Months have a second such chain. The file
// `chain` holds the oldest secrets that are still needed. Once the chain has advanced, earlier
// secrets cannot be computed. So every copy of the data of those epochs becomes unreadable.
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

// The keys for an epoch's letters or a month's prekeys. The owner wipes them.
struct chain_keys {
	uint8_t seal[32];
	uint8_t mark[16];   // SipHash key that turns addresses into marks, their names on disk
	uint8_t digest[16]; // SipHash key for the digests that detect repeated letters
};

// Opens the chain's file in the folder with the descriptor `folder`. Set is_new if the store has no
// letters: a missing chain is then created, starting at `epoch`. Returns 0 or a negative errno.
// -ENOENT: there is no chain. -EBADMSG: both copies in the file are damaged.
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
// Derives the keys for the small records (store_get) of a month. The chain must not have advanced
// beyond that month.
void chain_record_keys(const struct chain *chain, uint32_t month, struct chain_keys *out);
// Derives the keys for the records that belong to no month (STORE_LASTING), such as names.
void chain_lasting_keys(const uint8_t secret[static CHAIN_SECRET_SIZE], struct chain_keys *out);
// These two functions advance the chain in memory, which erases the secrets of earlier epochs or
// months.
void chain_move(struct chain *chain, uint32_t epoch);
void chain_move_month(struct chain *chain, uint32_t month);
// Overwrites the chain's file, and waits until it is on disk. Returns 0 or a negative errno. Any
// thread may call it with a copy of the chain.
int chain_store(const struct chain *chain);
