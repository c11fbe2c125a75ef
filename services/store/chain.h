// SPDX-License-Identifier: BSD-3-Clause
// Derives the store's encryption keys from a hash chain, so that data can expire. Once an old
// secret is erased, the data that it protected is unreadable, wherever a copy remains.
//
// Time is divided into epochs (an hour by default). Each epoch's secret is the hash of the previous
// one. A second chain does the same for months (720 epochs). The file `chain` holds only the oldest
// secret of each chain that is still needed. Later secrets can be computed from it, but earlier
// ones cannot.
//
// The file is overwritten in place. It holds its 4 KiB of contents twice, to survive a torn write.
// chain.c has the layout, which is little endian.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum { CHAIN_SECRET_SIZE = 32, CHAIN_FILE_SIZE = 8192 };

struct chain {
	int fd;
	uint32_t epoch;                    // the oldest epoch that has a secret
	uint8_t secret[CHAIN_SECRET_SIZE]; // the oldest epoch secret that is not yet erased
	uint32_t month;                    // the oldest month that has a secret
	uint8_t month_secret[CHAIN_SECRET_SIZE];
};

// The keys that protect the letters (offline messages) of one epoch, or the prekeys of one month.
// The caller wipes them after use.
struct chain_keys {
	uint8_t seal[32];
	// The SipHash key with which the store hashes a recipient's address. Only the hash is
	// written to disk.
	uint8_t mark[16];
	uint8_t digest[16]; // SipHash key for the digests that detect repeated letters
};

// Opens the file `chain` in the directory whose descriptor is `folder`. If the file is missing and
// is_new is true, creates a chain that starts at `epoch`. Set is_new only for an empty store.
//
// Returns 0 or a negative errno: -ENOENT if the file is missing, -EBADMSG if both copies in it are
// damaged.
[[nodiscard]] int chain_open(struct chain *chain, int folder, uint32_t epoch, bool is_new);
// Opens the chain read-only, while another process may own the store.
[[nodiscard]] int chain_open_readonly(struct chain *chain, int folder);
// Parses the contents of a chain file. Returns 0 or -EBADMSG.
[[nodiscard]] int chain_parse(struct chain *chain, const uint8_t *bytes, size_t size);
// Writes a chain that exists only in memory to a new file, which replaces any existing file.
// Returns 0 or a negative errno.
int chain_create(struct chain *chain, int folder);
// Closes the file, and wipes the secrets.
void chain_close(struct chain *chain);

// These two functions derive the keys of an epoch or a month. They return false if its secret is
// already erased.
bool chain_keys_of(const struct chain *chain, uint32_t epoch, struct chain_keys *out);
bool chain_month_keys(const struct chain *chain, uint32_t month, struct chain_keys *out);
// Derives the encryption keys for entries of the store's key-value table that expire at the end of
// `month`. That month's secret must not have been erased yet.
void chain_record_keys(const struct chain *chain, uint32_t month, struct chain_keys *out);
// Derives from `secret` the keys that protect long-lived key-value records, such as user names.
// These keys are independent of the chain, so they never expire.
void chain_lasting_keys(const uint8_t secret[static CHAIN_SECRET_SIZE], struct chain_keys *out);
// These two functions advance the chain in memory, which erases the secrets of earlier epochs or
// months.
void chain_move(struct chain *chain, uint32_t epoch);
void chain_move_month(struct chain *chain, uint32_t month);
// Overwrites the chain's file, and waits until it is on disk. Returns 0 or a negative errno. Any
// thread may call it with a copy of the chain.
int chain_store(const struct chain *chain);
