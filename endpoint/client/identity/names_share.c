// SPDX-License-Identifier: BSD-3-Clause
// Keeps the user's names equal on all devices, so that each one renews them and can move them to
// new keys. The later of a claim and a release wins. See naming.h.
#include "endpoint/client/identity/naming.h"

#include "lib/crypto/derive.h"

#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

enum { BATCH = 10 }; // names

// Returns the time of a name's last change, which is negative for a release. 0: none is known.
static json_int_t change_of(
	const struct operation *op, const struct name_book *book, const struct name_address *name)
{
	const json_int_t time = json_integer_value(
		json_object_get(book->changes, names_find(op, book->changes, name)));

	return time >= -(json_int_t)UINT32_MAX && time <= UINT32_MAX ? time : 0;
}

static void set_change(const struct operation *op, struct name_book *book,
	const struct name_address *name, json_int_t time)
{
	char text[NAME_ADDRESS_SIZE];

	(void)names_forget(op, book->changes, name);
	json_object_set_new(book->changes, name_address_format(name, text), json_integer(time));
}

void names_note_change(const struct operation *op, struct name_book *book,
	const struct name_address *name, bool ends)
{
	const json_int_t now = time(NULL), next = llabs(change_of(op, book, name)) + 1;

	if (operation_has_devices(op))
		set_change(op, book, name, (ends ? -1 : 1) * MAX(now, next));
}

// Returns a new array of the pairs of address and change that the other devices need.
static json_t *collect(const struct operation *op, const struct name_book *book)
{
	json_t *all = json_array(), *tables[] = {book->own, book->changes};
	struct name_address name;

	for (unsigned i = 0; i < 2; i++)
		for (void *at = json_object_iter(tables[i]); at != NULL;
			at = json_object_iter_next(tables[i], at)) {
			const char *text = json_object_iter_key(at);
			if (name_address_parse(text, &name) != NULL)
				continue;
			const json_int_t change = change_of(op, book, &name);
			if (i == 0)
				json_array_append_new(all, json_pack("[s,I]", text, llabs(change)));
			else if (change < NAMES_LIFE_S - (json_int_t)time(NULL) &&
				 names_find(op, book->own, &name) == NULL)
				json_array_append_new(all, json_pack("[s,I]", text, change));
		}
	return all;
}

// Returns a hash of the pairs that ignores their order, because each renewal changes that.
static json_int_t digest_of(const json_t *all, uint32_t round)
{
	for (size_t i = 0; i < json_array_size(all); i++) {
		const json_t *pair = json_array_get(all, i), *text = json_array_get(pair, 0);
		const json_int_t change = json_integer_value(json_array_get(pair, 1));
		uint32_t hash;
		DERIVE((uint8_t *)&hash, sizeof(hash), "Blindrelay 2026-12 shared name",
			{&change, sizeof(change)},
			{json_string_value(text), json_string_length(text)});
		round += hash;
	}
	return round;
}

void names_share(struct operation *op, uint32_t round,
	bool (*send)(void *context, const uint8_t *items, size_t size), void *context)
{
	char text[BATCH * (NAME_ADDRESS_SIZE + 20)];
	struct name_book book;

	if (name_book_open(&book, op->storage, false) != 0) // the renewal reports that
		return;
	json_t *all = collect(op, &book);
	const json_int_t digest = digest_of(all, round);
	bool tells = json_array_size(all) > 0 &&
		     digest != json_integer_value(json_object_get(book.all, "told"));
	(void)name_book_close(&book);
	for (size_t at = 0; tells && at < json_array_size(all); at += BATCH) {
		json_t *batch = json_array();
		for (size_t i = at; i < at + BATCH; i++)
			json_array_append(batch, json_array_get(all, i));
		const size_t size = json_dumpb(batch, text, sizeof(text), JSON_COMPACT);
		json_decref(batch);
		tells = size <= sizeof(text) && send(context, (const uint8_t *)text, size);
	}
	json_decref(all);
	if (!tells || name_book_open(&book, op->storage, true) != 0)
		return;
	json_object_set_new(book.all, "told", json_integer(digest));
	(void)operation_check_storage(op, name_book_close(&book), book.error);
}

static void merge_pair(const struct operation *op, struct name_book *book, json_t *pair)
{
	struct name_address name;
	json_int_t change;
	const char *text;

	if (json_unpack(pair, "[s,I]", &text, &change) != 0 || change < -(json_int_t)UINT32_MAX ||
		name_address_parse(text, &name) != NULL ||
		llabs(change) < llabs(change_of(op, book, &name)))
		return;
	set_change(op, book, &name, change);
	if (change < 0 && names_forget(op, book->own, &name)) // that device may be stolen
		json_object_set_new(book->lost, text, json_integer(time(NULL)));
	if (change >= 0 && names_find(op, book->own, &name) == NULL) // a renewal fills the entry
		json_object_set_new(book->own, text,
			json_pack("{s:I}", "until", (json_int_t)time(NULL) + NAMES_LIFE_S));
}

int names_merge(struct operation *op, const uint8_t *items, size_t size)
{
	struct name_book book;

	if (operation_check_storage(op, name_book_open(&book, op->storage, true), book.error) !=
		BR_OK)
		return BR_ERROR;
	json_t *batch = json_loadb((const char *)items, size, 0, NULL);
	for (size_t i = 0; i < json_array_size(batch); i++)
		merge_pair(op, &book, json_array_get(batch, i));
	json_decref(batch);
	return operation_check_storage(op, name_book_close(&book), book.error);
}
