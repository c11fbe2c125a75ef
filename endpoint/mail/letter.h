// SPDX-License-Identifier: BSD-3-Clause
// Seals and opens letters (docs/protocol/letters.md). A relay sees random bytes of one of three
// sizes.
//
//     first   E 32, ids 12 + 16, ML-KEM ciphertext 1,568, sender's keys 64 + 16, content + 16
//     next    tag 16, content + 16
//     content kind 1, has note 1, record size 2, time 4, expiry 4, size 4, data, record,
//             if it has one: note size 2, note; zeros
//
// A letter of format 2 is a first letter with a message id 16 before the content, and a MAC 16 at
// its end. The recipient can read its sender and check the MAC without any prekey.
//
// Each part is sealed with XChaCha20-Poly1305 under a key for this part alone, so nonces are zero.
// Everything before a part is authenticated with it; in a first letter the recipient's identity,
// too.
//
// Any thread. The caller supplies all randomness, and calls sodium_init first.
#pragma once

#include "endpoint/mail/pqxdh.h"
#include "endpoint/mail/thread.h"

#include <stddef.h>
#include <stdint.h>

enum {
	LETTER_TAG_SIZE = 16, // of the cipher
	LETTER_IDS_SIZE = 12,
	LETTER_MESSAGE_ID_SIZE = 16,
	LETTER_MAC_SIZE = 16,
	LETTER_SENDER_SIZE = 2 * PQXDH_KEY_SIZE,
	LETTER_FIRST_HEAD = PQXDH_KEY_SIZE + LETTER_IDS_SIZE + LETTER_TAG_SIZE +
			    MLKEM1024_CIPHERTEXT_SIZE + LETTER_SENDER_SIZE + LETTER_TAG_SIZE,
	LETTER_CONTENT_HEAD = 16,
	LETTER_NOTE_HEAD = 2,
	// Bytes that a letter needs in addition to its content's data.
	LETTER_FIRST_OVERHEAD = LETTER_FIRST_HEAD + LETTER_CONTENT_HEAD + LETTER_TAG_SIZE,
	LETTER_FORMAT_2_OVERHEAD = LETTER_FIRST_OVERHEAD + LETTER_MESSAGE_ID_SIZE + LETTER_MAC_SIZE,
	LETTER_NEXT_OVERHEAD = THREAD_TAG_SIZE + LETTER_CONTENT_HEAD + LETTER_TAG_SIZE,
};

struct letter_content {
	uint8_t kind;    // a message, an update, 'r' receipt, 'a' request to send again, 'd' grant
	uint32_t time;   // s since 1970
	uint32_t expiry; // s since 1970; 0: none
	const uint8_t *data;
	size_t size;
	const uint8_t *id;     // of the message; only in format 2
	const uint8_t *record; // of the sender's account
	uint16_t record_size;
	uint16_t note_size;
	const uint8_t *note; // about reply keys (reply_key.h); NULL: none
};

// Returns true for the kinds that get a receipt: 't' text, 'b' bytes, 'c' card and 'f' file.
static inline bool letter_is_message(uint8_t kind)
{
	return kind == 't' || kind == 'b' || kind == 'c' || kind == 'f';
}

// The only byte of kind 'm'. A query has no new card, and just asks for a receipt with its record.
enum letter_move { LETTER_MOVE, LETTER_QUERY };

// Returns true for an account update that each device of a contact gets: 'm', a new card, and 'g',
// a room.
static inline bool letter_is_for_contacts(uint8_t kind)
{
	return kind == 'm' || kind == 'g';
}

// Returns true for those kinds, and for what the user's devices tell each other: 's' contacts,
// 'n' names and 'k' keys.
static inline bool letter_is_update(uint8_t kind)
{
	return letter_is_for_contacts(kind) || kind == 's' || kind == 'n' || kind == 'k';
}

enum letter_format { LETTER_FORMAT_1, LETTER_FORMAT_2 };

// Ids of the recipient's prekeys that open a letter. item: the one-time prekey; 0: the last-resort
// key is used instead. With a reply key, the letter uses the prekey's last-resort key too, and both
// fields give the position of its one-time secret.
struct letter_ids {
	uint32_t prekey, item, last_resort;
	enum letter_format format;
};

static inline bool letter_has_reply_key(const struct letter_ids *ids)
{
	return ids->format == LETTER_FORMAT_2 && ids->item != 0 && ids->last_resort != 0;
}

// Returns that position: `item` is its second, and `last_resort` counts within it from 1.
static inline uint64_t letter_reply_position(const struct letter_ids *ids)
{
	return (uint64_t)ids->item << 8 | (uint8_t)(ids->last_resort - 1);
}

// ---- the first letter of a thread ----

// Returns how many bytes a first letter needs for this content.
size_t letter_size_needed(const struct letter_content *content, enum letter_format format);

// The sender's public keys, Ed25519.
struct letter_sender {
	uint8_t identity[PQXDH_KEY_SIZE], delivery[PQXDH_KEY_SIZE];
};

// Writes all `size` bytes of the letter and begins the thread. identity_seed: the sender's.
// Returns -EMSGSIZE if the data does not fit, or -EBADMSG if the bundle has an invalid key.
int letter_write_first(uint8_t *letter, size_t size, const struct letter_content *content,
	const struct pqxdh_bundle *bundle, const struct letter_ids *ids,
	const struct letter_sender *sender, const uint8_t identity_seed[static PQXDH_KEY_SIZE],
	const struct pqxdh_fresh *fresh, struct thread_writer *thread);

// The recipient's identity key: the secret seed, and the public key from its card.
struct letter_owner {
	const uint8_t *seed, *identity;
	struct memo *memo; // may be NULL
};

// Decrypts the prekey ids, which name the secrets that letter_read_first needs. Returns -EBADMSG if
// the letter is altered or for another recipient. After success, the caller must wipe `agreement`,
// even if it reads no further.
int letter_read_ids(const uint8_t *letter, size_t size, const struct letter_owner *owner,
	struct pqxdh *agreement, struct letter_ids *ids);
// Decrypts a first letter after letter_read_ids. plain: a buffer of `size` bytes, into which
// content->data points. The caller must reject replays, because a last-resort key is reusable.
int letter_read_first(const uint8_t *letter, size_t size, const struct letter_owner *owner,
	struct pqxdh *agreement, const struct pqxdh_secrets *secrets, uint8_t *plain,
	struct letter_sender *sender, struct letter_content *content, struct thread_reader *thread);

// Finds the sender of a letter of format 2 after letter_read_ids, and checks its MAC. Returns 1 if
// the letter holds a message, 0 if it holds something else, or -EBADMSG.
int letter_read_sender(const uint8_t *letter, size_t size, const struct letter_owner *owner,
	const struct pqxdh *agreement, struct letter_sender *sender);

// Writes a letter's content in plain, padded to `room` bytes. The content must fit.
void letter_write_content(uint8_t *out, size_t room, const struct letter_content *content);

// ---- later letters of a thread ----

// Decrypts a later letter of a thread. Returns -ENOENT if it belongs to another thread or was read
// before. Returns -EBADMSG if it is altered; an intact copy can still be read.
int letter_read_next(const uint8_t *letter, size_t size, struct thread_reader *thread,
	uint8_t *plain, struct letter_content *content);
