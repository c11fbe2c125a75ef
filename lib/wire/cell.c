// SPDX-License-Identifier: BSD-3-Clause
// See cell.h.
//
// Each relay appends 20 zeros to what it has opened, and the next one deciphers them to bytes that
// the client cannot choose. So the client first computes those bytes (tail_of), puts them behind
// the datagram, and then seals from the last relay to the first: every tag fits what its relay will
// see.
#include "lib/wire/cell_layer.h"

#include <sodium.h>

#include <errno.h>

enum { TAIL_MAX = CELL_LAYER * (CELL_HOPS_MAX - 1) };

void cell_path_begin(struct cell_path *path, enum cell_class class)
{
	memset(path, 0, sizeof(*path));
	path->class = (uint8_t) class;
}

void cell_path_set_handle(struct cell_path *path, const struct native_handle *handle)
{
	path->handle = *handle;
}

int cell_path_add(struct cell_path *path, const uint8_t key_away[static CELL_KEY_SIZE],
	const uint8_t key_back[static CELL_KEY_SIZE], uint32_t random)
{
	if (path->count == CELL_HOPS_MAX)
		return -ENOSPC;
	struct cell_hop *hop = &path->hops[path->count];
	if (aes256gcm_begin(&hop->away, key_away) < 0)
		return -ENOMEM;
	if (aes256gcm_begin(&hop->back, key_back) < 0) {
		aes256gcm_end(&hop->away);
		return -ENOMEM;
	}
	// Half of all numbers are left, which is more than a circuit can send.
	hop->number = random % (CELL_NUMBER_BIT / 2);
	path->count++;
	path->window = (struct replay_window){0};
	return 0;
}

void cell_path_end(struct cell_path *path)
{
	for (unsigned i = 0; i < path->count; i++) {
		aes256gcm_end(&path->hops[i].away);
		aes256gcm_end(&path->hops[i].back);
	}
	memset(path, 0, sizeof(*path));
}

// The last bytes of what the last relay finds: CELL_LAYER for each relay before it.
static size_t tail_of(const struct cell_path *path, size_t text, uint8_t tail[static TAIL_MAX])
{
	static const uint8_t zeros[CELL_LARGE_TEXT];
	uint8_t nonce[AES256GCM_NONCE_SIZE], stream[CELL_LARGE_TEXT + AES256GCM_TAG_SIZE];
	size_t size = 0;
	for (unsigned i = 0; i < path->count; i++) {
		if (i > 0) {
			memset(tail + size, 0, CELL_LAYER);
			size += CELL_LAYER;
		}
		cell_nonce(nonce, 0, path->hops[i].number);
		aes256gcm_seal(&path->hops[i].away, nonce, NULL, 0, zeros, text, stream);
		for (size_t b = 0; b < size; b++)
			tail[b] ^= stream[text - size + b];
	}
	return size;
}

int cell_seal(struct cell_path *path, const void *datagram, size_t size, uint8_t *out)
{
	const size_t text = cell_text(path->class);
	uint8_t plain[CELL_LARGE_TEXT], sealed[CELL_LARGE_TEXT + AES256GCM_TAG_SIZE];
	uint8_t nonce[AES256GCM_NONCE_SIZE], tail[TAIL_MAX];
	if (path->count == 0)
		return -ENOTCONN;
	if (size > cell_room(path->class, path->count))
		return -EMSGSIZE;
	for (unsigned i = 0; i < path->count; i++)
		if (path->hops[i].number >= CELL_NUMBER_BIT)
			return -EOVERFLOW;
	const size_t last = tail_of(path, text, tail);
	plain[0] = (uint8_t)(size >> 8);
	plain[1] = (uint8_t)size;
	if (size > 0)
		memcpy(plain + CELL_LENGTH, datagram, size);
	// As random as the tail, so the last relay cannot tell how long that is.
	randombytes_buf(plain + CELL_LENGTH + size, text - last - CELL_LENGTH - size);
	memcpy(plain + text - last, tail, last);
	for (unsigned i = path->count; i-- > 0;) {
		struct cell_hop *hop = &path->hops[i];
		cell_nonce(nonce, 0, hop->number);
		aes256gcm_seal(&hop->away, nonce, NULL, 0, plain, text, sealed);
		cell_number_write(out + CELL_NUMBER, hop->number++);
		memcpy(out + CELL_TAG, sealed + text, AES256GCM_TAG_SIZE);
		memcpy(out + CELL_TEXT, sealed, text);
		// What the relay before finds: this cell from byte 8 on, but for its last zeros.
		memcpy(plain, out + CELL_NUMBER, text);
	}
	native_handle_write(out, &path->handle);
	out[0] = CELL_FIRST;
	out[1] = path->class;
	return (int)(CELL_TEXT + text);
}

int cell_open(struct cell_path *path, const uint8_t *cell, size_t size, uint8_t *out)
{
	const size_t text = cell_text(path->class), all = CELL_LAYER + text;
	uint8_t layer[CELL_LARGE_TEXT + CELL_LAYER], nonce[AES256GCM_NONCE_SIZE];
	uint8_t stream[CELL_LARGE_TEXT + AES256GCM_TAG_SIZE] = {0};
	if (path->count == 0 || size != CELL_NUMBER + all || cell[0] != CELL_FIRST ||
		cell[1] != path->class)
		return -EBADMSG;
	memcpy(layer, cell + CELL_NUMBER, all);
	size_t left = all;
	for (unsigned i = 0; i + 1 < path->count; i++) {
		const uint32_t number = cell_number(layer);
		left -= CELL_CUT;
		if (!(number & CELL_NUMBER_BIT))
			return -EBADMSG;
		memmove(layer, layer + CELL_CUT, left);
		cell_stream(&path->hops[i].back, number, layer, left);
	}
	const struct aes256gcm *back = &path->hops[path->count - 1].back;
	const uint32_t number = cell_number(layer);
	if (!(number & CELL_NUMBER_BIT))
		return -EBADMSG;
	if (replay_window_seen(&path->window, number & ~CELL_NUMBER_BIT))
		return -EALREADY;
	// What the relays between have cut off were zeros, enciphered.
	cell_nonce(nonce, 0, number);
	if (left < all) {
		uint8_t zeros[CELL_LARGE_TEXT] = {0};
		aes256gcm_seal(back, nonce, NULL, 0, zeros, text, stream);
		memcpy(layer + left, stream + text - (all - left), all - left);
	}
	memcpy(stream, layer + CELL_LAYER, text);
	memcpy(stream + text, layer + CELL_CUT, AES256GCM_TAG_SIZE);
	if (aes256gcm_open(back, nonce, NULL, 0, stream, text + AES256GCM_TAG_SIZE, layer) < 0)
		return -EBADMSG;
	const size_t length = (size_t)layer[0] << 8 | layer[1];
	if (length > cell_room_back(path->class))
		return -EBADMSG;
	replay_window_mark(&path->window, number & ~CELL_NUMBER_BIT);
	memcpy(out, layer + CELL_LENGTH, length);
	return (int)length;
}
