// SPDX-License-Identifier: BSD-3-Clause
// A part is a folder with the letters (offline messages) that arrived in one epoch, during one run
// of the program. An epoch is an hour by default. While the part is open, new letters are appended
// to it. Each letter has an entry, which locates it. When the part is closed, the entries are
// sorted into an index. After a restart, only deletion changes a part, so nothing is appended after
// a torn write.
//
//     letters/EPOCH.NUMBER/letters    header and body of each letter, aligned to 1 KiB
//     letters/EPOCH.NUMBER/entries    struct store_entry for each letter, while the part is open
//     letters/EPOCH.NUMBER/index      the sorted entries, once the part is closed
//
// A recipient's address changes with each epoch. If the clock was set back, new letters have the
// addresses of earlier epochs than their part's EPOCH. The upper bits of NUMBER hold the greatest
// such difference, in epochs.
#pragma once

#include "controlplane/services/store/chain.h"
#include "controlplane/services/store/local/letter_index.h"
#include "controlplane/services/store/local/spares.h"

#include <stddef.h>

enum {
	// When a part reaches this size in KiB, the store begins the next part.
	PART_KIB_MAX = (1 << ENTRY_PLACE_BITS) - (64 << 10),
	PART_LETTERS_MAX = 16 << 20,
	LETTER_HEADER_SIZE = 64,
	// The bits of part.number from this bit upwards hold the number of epochs by which the
	// clock was behind part.epoch.
	PART_BEHIND_SHIFT = 12,
	PART_BEHIND_MAX = (1 << 20) - 1,
};

struct letter_header {
	uint8_t nonce[24], tag[16]; // XChaCha20-Poly1305; the other members are authenticated, too
	uint8_t mark[ENTRY_MARK_SIZE];
	uint32_t counter;
	uint8_t size, zero[3];
};
static_assert(sizeof(struct letter_header) == LETTER_HEADER_SIZE, "on disk");

enum part_state { PART_OPEN, PART_SORTING, PART_SORTED };

struct part {
	uint32_t epoch, number;
	// The epoch that the system clock showed when the part was created. It is before `epoch` if
	// the clock was set back.
	uint32_t made;
	enum part_state state;
	struct chain_keys keys;
	int folder, letters, entries; // descriptors; -1 if the file is not created yet, or closed
	uint32_t end;                 // KiB of the file `letters` that are in use
	uint32_t durable;             // KiB of the file `letters` that are synced to disk
	// Each letter has a counter, which orders the letters of one recipient. All counters in
	// this part are above `floor`. `highest` is the highest counter used so far.
	uint32_t floor, highest;
	struct letters_left left;
	uint32_t gone_kib; // KiB of deleted letters whose disk space has not been freed yet
	uint32_t listed;   // how many entries of `table` (in memory) are also in the file `entries`
	bool mended;       // the index was damaged and rebuilt
	unsigned users;    // number of threads that read or write the part now
	struct letter_table table;
	struct letter_index index; // valid in the state PART_SORTED
	// Entries of `table` whose letters were deleted while the index was being built.
	uint32_t *deleted;
	uint32_t deleted_count, deleted_room;
};

static inline uint32_t part_behind(const struct part *part)
{
	return part->number >> PART_BEHIND_SHIFT;
}

// Creates the part's folder and files, and syncs them to disk. Any thread.
int part_make(struct part *part, struct spares *spares, int letters);
// Loads a part that an earlier run of the program has left. `letters` is the descriptor of its
// parent folder. Blocks while it reads the disk. Returns 0 or a negative errno.
int part_load(struct part *part, int letters);
// Loads a part read-only, while another process may own the store. Reads the part's index or, if
// there is none, the intact entries in its file `entries`. The loaded entries cover the file
// `letters` only up to the offset part->end.
int part_load_readonly(struct part *part, int letters);
void part_close(struct part *part);
// Closes the part's folder and its file `entries`, once the index exists. No thread may be using
// the part.
void part_close_entries(struct part *part);
// Overwrites and deletes the part's file `entries`, so that the raw disk keeps none of the hashed
// recipient addresses in it. The part's index must already be on disk. Any thread.
void part_remove_entries(const struct part *part);
// Returns the space of deleted letters to the file system, in blocks of 64 KiB. The part must be
// sorted. Any thread.
void part_punch_holes(const struct part *part);
// Deletes a part's files, which must all be closed. Any thread.
void part_remove(uint32_t epoch, uint32_t number, int letters);

void part_mark(const struct part *part, const uint8_t address[static 32],
	uint8_t out[static ENTRY_MARK_SIZE]);
void part_digest(const struct part *part, const uint8_t *body, size_t size,
	uint8_t out[static ENTRY_DIGEST_SIZE]);

// Encrypts a letter's `body`, and writes its header and the ciphertext to `out`. The caller
// supplies a random `nonce`.
void part_seal(const struct part *part, const struct store_entry *entry,
	const uint8_t nonce[static 24], const uint8_t *body, uint8_t *out);
// Decrypts header and body in place. Returns false for an invalid or deleted letter.
bool part_unseal(const struct part *part, uint8_t *letter, size_t size);
// Overwrites a letter's nonce, tag and address hash (mark) on disk, so that it cannot be decrypted.
// `position` is the letter's offset in KiB. `entry` is its index in the file `entries`, or
// UINT32_MAX if it is not listed there.
void part_overwrite(const struct part *part, uint32_t position, uint32_t entry);
