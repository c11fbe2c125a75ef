// SPDX-License-Identifier: BSD-3-Clause
// Stores letters (offline messages) on the local disk, in folders called parts. A part holds
// letters that arrived in one epoch, which is an hour by default.
//
// New letters are appended to an open part. Each letter gets an entry, which says where the letter
// is. When the part is closed, its entries are sorted into an index. A restarted program never
// appends to an old part, whose last write may be torn.
//
//     letters/EPOCH.NUMBER/letters    header and body of each letter, aligned to 1 KiB
//     letters/EPOCH.NUMBER/entries    struct store_entry for each letter, while the part is open
//     letters/EPOCH.NUMBER/index      the sorted entries, once the part is closed
//
// NUMBER distinguishes the parts of one epoch. EPOCH never decreases, even if the system clock is
// set back.
#pragma once

#include "services/store/chain.h"
#include "services/store/local/letter_index.h"
#include "services/store/local/spares.h"

#include <stddef.h>

enum {
	// When a part reaches this size in KiB, the store begins the next part.
	PART_KIB_MAX = (1 << ENTRY_PLACE_BITS) - (64 << 10),
	PART_LETTERS_MAX = 16 << 20,
	LETTER_HEADER_SIZE = 64,
	// The bits of part.number from this bit up hold a count of epochs, normally 0. After the
	// system clock was set back, the count says how far the clock was behind part.epoch. A
	// search for a recipient's letters needs the count to pick the right parts.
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
	// The epoch that the system clock showed when the part was created. It is lower than the
	// member `epoch` only if the clock had been set back.
	uint32_t made;
	enum part_state state;
	struct chain_keys keys;
	int folder, letters, entries; // descriptors; -1 if the file is not created yet, or closed
	uint32_t end;                 // KiB of the file `letters` that are in use
	uint32_t durable;             // KiB of the file `letters` that are synced to disk
	// Bounds of the sequence numbers (letter_header.counter) of this part's letters:
	//   floor < counter <= highest
	uint32_t floor, highest;
	struct letters_left left;
	uint32_t gone_kib; // KiB of deleted letters whose disk space has not been freed yet
	// Only entries with an index below this limit exist in the file `entries`. The limit is
	// normally UINT32_MAX. It is lower if the index was rebuilt at start-up, because a crash
	// may have lost the file's last entries.
	uint32_t listed;
	bool mended;    // the index was damaged and rebuilt
	unsigned users; // number of threads that read or write the part now
	struct letter_table table;
	struct letter_index index; // valid in the state PART_SORTED
	// The letters that were deleted while the part's index was being built (PART_SORTING). Each
	// element is a position in the array part.table.entries.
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
[[nodiscard]] int part_load(struct part *part, int letters);
// Loads a part read-only, so another process may use the store meanwhile.
//
// If the part has no index yet, loads only the letters that have an intact entry in the file
// `entries`. part->end is then the offset just after the last of these letters.
[[nodiscard]] int part_load_readonly(struct part *part, int letters);
void part_close(struct part *part);
// Closes the part's folder and its file `entries`, once the index exists. No thread may be using
// the part.
void part_close_entries(struct part *part);
// Overwrites and deletes the part's file `entries`, so that the raw disk keeps none of the hashed
// recipient addresses in it. The part's index must already be on disk. Any thread.
void part_remove_entries(const struct part *part);
// Returns the space of deleted letters to the file system, in blocks of 64 KiB. The part must
// already have its index (PART_SORTED). Any thread.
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
[[nodiscard]] bool part_unseal(const struct part *part, uint8_t *letter, size_t size);
// Erases a letter on disk, by zeroing its nonce, authentication tag and hashed recipient address.
// Also erases the letter's entry, unless `entry` is UINT32_MAX.
//   position  the letter's offset in the file `letters`, in KiB
//   entry     the index of the letter's entry in the file `entries`
void part_overwrite(const struct part *part, uint32_t position, uint32_t entry);
