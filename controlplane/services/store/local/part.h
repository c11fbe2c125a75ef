// SPDX-License-Identifier: BSD-3-Clause
// A part is a folder with the letters that arrived in one epoch during one run of the program.
// While the part is open, new letters are appended to it. Afterwards its entries, which locate the
// letters, are sorted into an index. After a restart, only deletion changes a part, so nothing is
// appended after a torn write.
//
//     letters/EPOCH.NUMBER/letters    header and body of each letter, aligned to 1 KiB
//     letters/EPOCH.NUMBER/entries    struct store_entry for each letter, while the part is open
//     letters/EPOCH.NUMBER/index      the sorted entries, once the part is closed
//
// If the clock was set back, new letters have addresses of earlier epochs than their part. The
// upper bits of NUMBER tell by how many epochs they may be earlier.
#pragma once

#include "controlplane/services/store/chain.h"
#include "controlplane/services/store/local/letter_index.h"
#include "controlplane/services/store/local/spares.h"

#include <stddef.h>

enum {
	// At this size, the store begins the next part.
	PART_KIB_MAX = (1 << ENTRY_PLACE_BITS) - (64 << 10),
	PART_LETTERS_MAX = 16 << 20,
	LETTER_HEADER_SIZE = 64,
	// Position in part.number of the count of epochs by which the clock was behind.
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
	uint32_t made; // the clock's epoch when the part was created; may be before `epoch`
	enum part_state state;
	struct chain_keys keys;
	int folder, letters, entries; // descriptors; -1 if the file is not created yet, or closed
	uint32_t end;                 // KiB of the file `letters` that are in use
	uint32_t durable;             // KiB of the file `letters` that are synced to disk
	uint32_t floor, highest;      // the highest letter counter before this part, and up to now
	struct letters_left left;
	uint32_t gone_kib; // KiB of letters deleted since their space was last freed
	uint32_t listed;   // how many entries of `table` have a slot in the file `entries`
	bool mended;       // the index was damaged and rebuilt
	unsigned users;    // number of threads that read or write the part now
	struct letter_table table;
	struct letter_index index; // valid in the state PART_SORTED
	uint32_t *deleted;         // the entries of `table` that were deleted during the sort
	uint32_t deleted_count, deleted_room;
};

static inline uint32_t part_behind(const struct part *part)
{
	return part->number >> PART_BEHIND_SHIFT;
}

// Creates the part's folder and files, and syncs them to disk. Any thread.
int part_make(struct part *part, struct spares *spares, int letters);
// Loads a part (a folder of letters) that an earlier run of the program has left. `letters` is the
// descriptor of its parent folder. Blocks on the disk. Returns 0 or a negative errno.
int part_load(struct part *part, int letters);
// Loads a part read-only, while another process may own the store. Uses the part's index, or else
// the intact entries of its file `entries`. Letters that lie after part->end have no entry.
int part_load_readonly(struct part *part, int letters);
void part_close(struct part *part);
// Closes the part's folder and its file `entries`, once the index exists. No thread may be using
// the part.
void part_close_entries(struct part *part);
// Overwrites and deletes the part's file `entries`, so that the raw disk keeps none of its address
// hashes (marks). The index must be on disk. Any thread.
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

// Encrypts a letter, with a random nonce, into `out`: header and body.
void part_seal(const struct part *part, const struct store_entry *entry,
	const uint8_t nonce[static 24], const uint8_t *body, uint8_t *out);
// Decrypts header and body in place. Returns false for an invalid or deleted letter.
bool part_unseal(const struct part *part, uint8_t *letter, size_t size);
// Overwrites a letter's nonce, tag and address hash (mark) on disk, so that it cannot be decrypted.
// `position` is the letter's offset in KiB. `entry` is its index in the file `entries`, or
// UINT32_MAX if it is not listed there.
void part_overwrite(const struct part *part, uint32_t position, uint32_t entry);
