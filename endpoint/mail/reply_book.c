// SPDX-License-Identifier: BSD-3-Clause
// See reply_book.h.
#include "endpoint/mail/reply_book.h"

#include "lib/wire/owned_fields.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

static const char magic[] = "blindrelay-reply-keys\n";

enum { MAGIC_SIZE = sizeof(magic) - 1, BOOK_VERSION = 1, HEAD_SIZE = MAGIC_SIZE + 4 };

struct reply_peer *reply_book_add(struct reply_book *book)
{
	struct reply_peer **link = &book->peers;

	while (*link != NULL)
		link = &(*link)->next;
	book->changed = true;
	return *link = calloc(1, sizeof(**link));
}

void reply_book_remove(struct reply_book *book, struct reply_peer **link)
{
	struct reply_peer *peer = *link;

	*link = peer->next;
	sodium_memzero(peer, sizeof(*peer));
	free(peer);
	book->changed = true;
}

void reply_book_free(struct reply_book *book)
{
	while (book->peers != NULL)
		reply_book_remove(book, &book->peers);
	seed_tree_free(&book->tree);
	book->changed = false;
}

static void peer_fields(struct native_fields *f, struct reply_peer *peer)
{
	field_array(f, &peer->self, sizeof(peer->self));
	field_array(f, &peer->other, sizeof(peer->other));
	field_u32(f, &peer->until);
	reply_key_fields(f, &peer->key);
	field_u16(f, &peer->installation);
	field_u32(f, &peer->noted);
	reply_key_fields(f, &peer->own);
	reply_position_field(f, &peer->used);
	field_bool(f, &peer->is_held);
	field_u8(f, &peer->item_count);
	if (!fields_require(f, peer->item_count <= REPLY_ITEMS_MAX))
		return;
	for (unsigned i = 0; i < peer->item_count; i++) {
		field_array(f, peer->items[i].message, sizeof(peer->items[i].message));
		field_u32(f, &peer->items[i].id);
	}
}

int reply_book_read(struct reply_book *book, const uint8_t *data, size_t size)
{
	uint8_t hash[MAIL_KEY_SIZE];
	uint32_t version = 0;

	*book = (struct reply_book){0};
	if (size < HEAD_SIZE + sizeof(hash) || memcmp(data, magic, MAGIC_SIZE) != 0)
		return -EBADMSG;
	size -= sizeof(hash);
	mail_state_checksum(data, size, hash);
	if (memcmp(hash, data + size, sizeof(hash)) != 0)
		return -EBADMSG;
	struct native_fields f = {.in = cursor_make(data + MAGIC_SIZE, size - MAGIC_SIZE)};
	field_u32(&f, &version);
	if (version != BOOK_VERSION)
		return -EPROTONOSUPPORT;
	int result = !seed_tree_fields(&f, &book->tree) ? -ENOMEM : f.failed ? -EBADMSG : 0;
	while (result == 0 && cursor_left(&f.in) > 0) {
		struct reply_peer *peer = reply_book_add(book);
		if (peer != NULL)
			peer_fields(&f, peer);
		result = peer == NULL ? -ENOMEM : f.failed ? -EBADMSG : 0;
	}
	if (result == 0)
		result = fields_read_end(&f);
	if (result != 0)
		reply_book_free(book);
	book->changed = false;
	return result;
}

int reply_book_write(const struct reply_book *book, uint8_t **out, size_t *size)
{
	struct seed_tree tree = book->tree;
	size_t room = HEAD_SIZE + sizeof(tree) + tree.count * sizeof(tree.nodes[0]) + MAIL_KEY_SIZE;
	uint32_t version = BOOK_VERSION;

	for (const struct reply_peer *peer = book->peers; peer != NULL; peer = peer->next)
		room += sizeof(*peer);
	*out = malloc(room);
	if (*out == NULL)
		return -ENOMEM;
	memcpy(*out, magic, MAGIC_SIZE);
	struct native_fields f = {.out = *out, .room = room, .written = MAGIC_SIZE};
	field_u32(&f, &version);
	(void)seed_tree_fields(&f, &tree);
	for (struct reply_peer *peer = book->peers; peer != NULL; peer = peer->next)
		peer_fields(&f, peer);
	mail_state_checksum(*out, f.written, *out + f.written);
	*size = f.written + MAIL_KEY_SIZE;
	return 0;
}
