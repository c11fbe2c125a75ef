// SPDX-License-Identifier: BSD-3-Clause
// See letter.h.
#include "endpoint/mail/letter.h"

#include "lib/crypto/hkdf.h"
#include "lib/wire/native_fields.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum {
	AT_IDS = PQXDH_KEY_SIZE,
	AT_KEM = AT_IDS + LETTER_IDS_SIZE + LETTER_TAG_SIZE,
	AT_SENDER = AT_KEM + MLKEM1024_CIPHERTEXT_SIZE,
	AT_CONTENT = AT_SENDER + LETTER_SENDER_SIZE + LETTER_TAG_SIZE,
};

static const struct layout {
	enum pqxdh_key ids, sender;
	size_t id_size, mac_size;
} layouts[] = {
	[LETTER_FORMAT_1] = {PQXDH_IDS, PQXDH_SENDER, 0, 0},
	[LETTER_FORMAT_2] = {PQXDH_IDS_2, PQXDH_SENDER_2, LETTER_MESSAGE_ID_SIZE, LETTER_MAC_SIZE},
};

static const uint8_t nonce[crypto_aead_xchacha20poly1305_ietf_NPUBBYTES];

// ---- parts of a first letter: what stands before them is authenticated ----

struct before {
	uint8_t bytes[PQXDH_KEY_SIZE + LETTER_FIRST_HEAD];
	size_t size;
};

static void set_before(
	struct before *before, const uint8_t *identity, const uint8_t *letter, size_t at)
{
	memcpy(before->bytes, identity, PQXDH_KEY_SIZE);
	memcpy(before->bytes + PQXDH_KEY_SIZE, letter, at);
	before->size = PQXDH_KEY_SIZE + at;
}

// Seals size bytes at this place, where LETTER_TAG_SIZE more are free.
static void seal(uint8_t *letter, size_t at, size_t size, const uint8_t *identity,
	const uint8_t key[static PQXDH_KEY_SIZE])
{
	struct before before;

	set_before(&before, identity, letter, at);
	crypto_aead_xchacha20poly1305_ietf_encrypt(
		letter + at, NULL, letter + at, size, before.bytes, before.size, NULL, nonce, key);
}

static int open_part(uint8_t *plain, const uint8_t *letter, size_t at, size_t size,
	const uint8_t *identity, const uint8_t key[static PQXDH_KEY_SIZE])
{
	struct before before;

	set_before(&before, identity, letter, at);
	return crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL, letter + at,
		       size + LETTER_TAG_SIZE, before.bytes, before.size, nonce, key) == 0
		       ? 0
		       : -EBADMSG;
}

static void seal_by(uint8_t *letter, size_t at, size_t size, const uint8_t *identity,
	const struct pqxdh *agreement, enum pqxdh_key which)
{
	uint8_t key[PQXDH_KEY_SIZE];

	pqxdh_key(agreement, which, key);
	seal(letter, at, size, identity, key);
	sodium_memzero(key, sizeof(key));
}

static int open_by(uint8_t *plain, const uint8_t *letter, size_t at, size_t size,
	const uint8_t *identity, const struct pqxdh *agreement, enum pqxdh_key which)
{
	uint8_t key[PQXDH_KEY_SIZE];

	pqxdh_key(agreement, which, key);
	int result = open_part(plain, letter, at, size, identity, key);
	sodium_memzero(key, sizeof(key));
	return result;
}

// ---- fields, read and written alike ----

static void ids_fields(struct native_fields *f, struct letter_ids *ids)
{
	field_u32(f, &ids->prekey);
	field_u32(f, &ids->item);
	field_u32(f, &ids->last_resort);
}

// Returns the bytes of a content without its padding.
static uint64_t content_size(const struct letter_content *content)
{
	return LETTER_CONTENT_HEAD + (uint64_t)content->size + content->record_size +
	       (content->note != NULL ? LETTER_NOTE_HEAD + (uint64_t)content->note_size : 0);
}

static void content_fields(struct native_fields *f, struct letter_content *content, size_t room)
{
	uint32_t size = (uint32_t)content->size;
	bool has_note = content->note != NULL;

	field_u8(f, &content->kind);
	field_bool(f, &has_note);
	field_u16(f, &content->record_size);
	field_u32(f, &content->time);
	field_u32(f, &content->expiry);
	field_u32(f, &size);
	if (!fields_require(f, (uint64_t)size + content->record_size <= room - LETTER_CONTENT_HEAD))
		return;
	field_bytes(f, &content->data, size);
	field_bytes(f, &content->record, content->record_size);
	content->size = size;
	if (fields_writing(f) ? content->note != NULL : has_note) {
		field_u16(f, &content->note_size);
		field_bytes(f, &content->note, content->note_size);
	}
	if (fields_require(f, content_size(content) <= room))
		field_zero(f, room - (size_t)content_size(content));
}

void letter_write_content(uint8_t *out, size_t room, const struct letter_content *content)
{
	struct native_fields f = {.out = out, .room = room};
	struct letter_content copy = *content;

	content_fields(&f, &copy, room);
}

static int read_content(const uint8_t *in, size_t room, struct letter_content *content)
{
	struct native_fields f = {.in = cursor_make(in, room)};

	*content = (struct letter_content){0};
	content_fields(&f, content, room);
	return fields_read_end(&f);
}

// ---- the MAC of format 2 ----

// Computes HMAC-SHA-512 of all before the MAC. Its first 16 bytes are the MAC of a text or a file,
// and the next 16 that of other kinds.
static int make_macs(uint8_t out[static HKDF_HASH_MAX], const uint8_t *letter, size_t size,
	const uint8_t *own_seed, const uint8_t *other, struct memo *memo)
{
	uint8_t key[PQXDH_KEY_SIZE];

	const int result = pqxdh_pair_key(own_seed, other, key, memo);
	if (result == 0)
		hkdf_extract(HKDF_SHA512, key, sizeof(key), letter, size - LETTER_MAC_SIZE, out);
	sodium_memzero(key, sizeof(key));
	return result;
}

static int write_mac(uint8_t *letter, size_t size, uint8_t kind, const uint8_t *own_seed,
	const struct pqxdh_bundle *other)
{
	uint8_t macs[HKDF_HASH_MAX];

	const int result = make_macs(macs, letter, size, own_seed, other->identity, other->memo);
	if (result == 0)
		memcpy(letter + size - LETTER_MAC_SIZE,
			letter_is_message(kind) ? macs : macs + LETTER_MAC_SIZE, LETTER_MAC_SIZE);
	return result;
}

int letter_read_sender(const uint8_t *letter, size_t size, const struct letter_owner *owner,
	const struct pqxdh *agreement, struct letter_sender *sender)
{
	const uint8_t *const mac = letter + size - LETTER_MAC_SIZE;
	uint8_t keys[LETTER_SENDER_SIZE], macs[HKDF_HASH_MAX];

	if (open_by(keys, letter, AT_SENDER, LETTER_SENDER_SIZE, owner->identity, agreement,
		    PQXDH_SENDER_2) != 0 ||
		make_macs(macs, letter, size, owner->seed, keys, owner->memo) != 0)
		return -EBADMSG;
	memcpy(sender->identity, keys, PQXDH_KEY_SIZE);
	memcpy(sender->delivery, keys + PQXDH_KEY_SIZE, PQXDH_KEY_SIZE);
	if (sodium_memcmp(mac, macs, LETTER_MAC_SIZE) == 0)
		return 1;
	return sodium_memcmp(mac, macs + LETTER_MAC_SIZE, LETTER_MAC_SIZE) == 0 ? 0 : -EBADMSG;
}

// ---- the first letter ----

size_t letter_size_needed(const struct letter_content *content, enum letter_format format)
{
	return LETTER_FIRST_HEAD + layouts[format].id_size + (size_t)content_size(content) +
	       LETTER_TAG_SIZE + layouts[format].mac_size;
}

int letter_write_first(uint8_t *letter, size_t size, const struct letter_content *content,
	const struct pqxdh_bundle *bundle, const struct letter_ids *ids,
	const struct letter_sender *sender, const uint8_t identity_seed[static PQXDH_KEY_SIZE],
	const struct pqxdh_fresh *fresh, struct thread_writer *thread)
{
	struct native_fields f = {.out = letter + AT_IDS, .room = LETTER_IDS_SIZE};
	const struct layout *layout = &layouts[ids->format];
	struct letter_ids copy = *ids;
	struct pqxdh agreement;
	struct thread_step step;
	uint8_t secret[PQXDH_KEY_SIZE];

	if (content->size > size || letter_size_needed(content, ids->format) > size)
		return -EMSGSIZE;
	int result = pqxdh_send(&agreement, bundle, identity_seed, fresh, letter, letter + AT_KEM);
	if (result != 0)
		return result;
	ids_fields(&f, &copy);
	seal_by(letter, AT_IDS, LETTER_IDS_SIZE, bundle->identity, &agreement, layout->ids);
	memcpy(letter + AT_SENDER, sender->identity, PQXDH_KEY_SIZE);
	memcpy(letter + AT_SENDER + PQXDH_KEY_SIZE, sender->delivery, PQXDH_KEY_SIZE);
	seal_by(letter, AT_SENDER, LETTER_SENDER_SIZE, bundle->identity, &agreement,
		layout->sender);
	pqxdh_key(&agreement, PQXDH_THREAD, secret);
	thread_writer_begin(thread, secret);
	thread_writer_next(thread, &step);
	const size_t room = size - AT_CONTENT - LETTER_TAG_SIZE - layout->mac_size;
	if (layout->id_size > 0)
		memcpy(letter + AT_CONTENT, content->id, layout->id_size);
	letter_write_content(
		letter + AT_CONTENT + layout->id_size, room - layout->id_size, content);
	seal(letter, AT_CONTENT, room, bundle->identity, step.key);
	sodium_memzero(secret, sizeof(secret));
	sodium_memzero(&step, sizeof(step));
	pqxdh_wipe(&agreement);
	if (layout->mac_size == 0)
		return 0;
	return write_mac(letter, size, content->kind, identity_seed, bundle);
}

// Opens the ids. The key that opens them tells the format.
static int open_ids(const uint8_t *letter, size_t size, const uint8_t *identity,
	const struct pqxdh *agreement, struct letter_ids *ids)
{
	uint8_t plain[LETTER_IDS_SIZE];

	if (size >= LETTER_FORMAT_2_OVERHEAD && open_by(plain, letter, AT_IDS, sizeof(plain),
							identity, agreement, PQXDH_IDS_2) == 0)
		*ids = (struct letter_ids){.format = LETTER_FORMAT_2};
	else if (open_by(plain, letter, AT_IDS, sizeof(plain), identity, agreement, PQXDH_IDS) == 0)
		*ids = (struct letter_ids){.format = LETTER_FORMAT_1};
	else
		return -EBADMSG;
	struct native_fields f = {.in = cursor_make(plain, sizeof(plain))};
	ids_fields(&f, ids);
	return 0;
}

int letter_read_ids(const uint8_t *letter, size_t size, const struct letter_owner *owner,
	struct pqxdh *agreement, struct letter_ids *ids)
{
	if (size < LETTER_FIRST_OVERHEAD)
		return -EBADMSG;
	int result = pqxdh_receive(agreement, owner->seed, letter);
	if (result == 0)
		result = open_ids(letter, size, owner->identity, agreement, ids);
	if (result != 0)
		pqxdh_wipe(agreement);
	return result;
}

int letter_read_first(const uint8_t *letter, size_t size, const struct letter_owner *owner,
	struct pqxdh *agreement, const struct pqxdh_secrets *secrets, uint8_t *plain,
	struct letter_sender *sender, struct letter_content *content, struct thread_reader *thread)
{
	struct letter_ids ids;
	struct thread_writer chain;
	struct thread_step step;
	uint8_t keys[LETTER_SENDER_SIZE], secret[PQXDH_KEY_SIZE];

	if (open_ids(letter, size, owner->identity, agreement, &ids) != 0)
		return -EBADMSG;
	const struct layout *layout = &layouts[ids.format];
	const size_t room = size - AT_CONTENT - LETTER_TAG_SIZE - layout->mac_size;
	// Without this check, a relay could alter the MAC and pass a replay off as a new letter.
	if (layout->mac_size > 0 && letter_read_sender(letter, size, owner, agreement, sender) < 0)
		return -EBADMSG;
	int result = pqxdh_receive_keys(agreement, secrets, letter, letter + AT_KEM);
	if (result == 0)
		result = open_by(keys, letter, AT_SENDER, LETTER_SENDER_SIZE, owner->identity,
			agreement, layout->sender);
	if (result == 0)
		result = pqxdh_receive_sender(agreement, secrets, keys);
	if (result != 0)
		return result;
	pqxdh_key(agreement, PQXDH_THREAD, secret);
	thread_writer_begin(&chain, secret);
	thread_writer_next(&chain, &step);
	result = open_part(plain, letter, AT_CONTENT, room, owner->identity, step.key);
	if (result == 0)
		result = read_content(plain + layout->id_size, room - layout->id_size, content);
	sodium_memzero(thread, sizeof(*thread));
	if (result == 0 && ids.format == LETTER_FORMAT_1) { // format 2 has no further letters
		thread_reader_begin(thread, secret);
		thread_reader_used(thread, &thread->kept[0].step);
	}
	sodium_memzero(secret, sizeof(secret));
	sodium_memzero(&chain, sizeof(chain));
	sodium_memzero(&step, sizeof(step));
	if (result != 0)
		return result;
	content->id = layout->id_size > 0 ? plain : NULL;
	memcpy(sender->identity, keys, PQXDH_KEY_SIZE);
	memcpy(sender->delivery, keys + PQXDH_KEY_SIZE, PQXDH_KEY_SIZE);
	return 0;
}

// ---- the next ones ----

int letter_read_next(const uint8_t *letter, size_t size, struct thread_reader *thread,
	uint8_t *plain, struct letter_content *content)
{
	if (size < LETTER_NEXT_OVERHEAD)
		return -EBADMSG;
	const struct thread_step *step = thread_reader_find(thread, letter);
	if (step == NULL)
		return -ENOENT;
	const size_t sealed = size - THREAD_TAG_SIZE;
	if (crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL, letter + THREAD_TAG_SIZE,
		    sealed, letter, THREAD_TAG_SIZE, nonce, step->key) != 0)
		return -EBADMSG;
	thread_reader_used(thread, step);
	return read_content(plain, sealed - LETTER_TAG_SIZE, content);
}
