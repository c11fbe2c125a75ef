// SPDX-License-Identifier: BSD-3-Clause
// See mailbox.h.
#include "endpoint/engine/mailbox.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define RANGE "inbox"
#define CARDS "cards"

enum { CARDS_MAX = 1024, RECORD_MAX = 8 << 20, NAME_SIZE = 32 };

struct range {
	json_int_t first, end;
};

static int refuse_damaged(const struct br_storage *storage, const char *name, char *error)
{
	char location[PATH_MAX];

	snprintf(error, RECORD_ERROR_SIZE, "%.420s is damaged: restore it, or remove it",
		record_location(storage, name, location));
	return -EBADMSG;
}

// Sets *out to NULL if the record is missing or empty.
static int read_json(const struct br_storage *storage, const char *name, json_type type,
	json_t **out, char *error)
{
	char *text;
	size_t size;
	const int result = record_read(storage, name, RECORD_MAX, &text, &size, error);

	*out = size > 0 ? json_loadb(text, size, JSON_ALLOW_NUL, NULL) : NULL;
	record_free(text, size);
	if (size == 0 || (*out != NULL && json_typeof(*out) == type))
		return result == -ENOENT ? 0 : result;
	json_decref(*out);
	*out = NULL;
	return refuse_damaged(storage, name, error);
}

// Writes a value, and releases it.
static int write_json(
	const struct br_storage *storage, const char *name, json_t *value, char *error)
{
	char *text = json_dumps(value, JSON_COMPACT);

	json_decref(value);
	if (text == NULL) {
		snprintf(error, RECORD_ERROR_SIZE, "there is no memory");
		return -ENOMEM;
	}
	const int result = record_write(storage, name, text, strlen(text), error);
	record_free(text, strlen(text));
	return result;
}

static int read_range(const struct br_storage *storage, struct range *out, char *error)
{
	json_t *value;
	const int result = read_json(storage, RANGE, JSON_OBJECT, &value, error);

	out->first = json_integer_value(json_object_get(value, "first"));
	out->end = json_integer_value(json_object_get(value, "end"));
	json_decref(value);
	return out->first >= 0 && out->first <= out->end && out->end < INT64_MAX
		       ? result
		       : refuse_damaged(storage, RANGE, error);
}

static int write_range(
	const struct br_storage *storage, json_int_t first, json_int_t end, char *error)
{
	return write_json(
		storage, RANGE, json_pack("{s:I,s:I}", "first", first, "end", end), error);
}

static const char *name_of(json_int_t number, char name[static NAME_SIZE])
{
	snprintf(name, NAME_SIZE, "message-%" JSON_INTEGER_FORMAT, number);
	return name;
}

// Returns the position of the sender's card, or the number of cards.
static size_t find_card(const json_t *cards, const json_t *event)
{
	const json_t *key = json_object_get(event, "identity_key");
	size_t at = 0;

	while (at < json_array_size(cards) &&
		!json_equal(json_array_get(json_array_get(cards, at), 0), key))
		at++;
	return at;
}

int mailbox_add_card(
	const struct br_storage *storage, const json_t *event, char error[RECORD_ERROR_SIZE])
{
	const int lock = record_lock(storage, RANGE, error);
	json_t *cards;

	if (lock < 0)
		return lock;
	int result = read_json(storage, CARDS, JSON_ARRAY, &cards, error);
	if (result == 0) {
		cards = cards != NULL ? cards : json_array();
		json_array_remove(cards, find_card(cards, event));
		if (json_array_size(cards) >= CARDS_MAX)
			json_array_remove(cards, 0);
		json_array_append_new(
			cards, json_pack("[O,O]", json_object_get(event, "identity_key"),
				       json_object_get(event, "card")));
		result = write_json(storage, CARDS, cards, error);
	}
	record_unlock(storage, lock);
	return result;
}

static int attach_card(const struct br_storage *storage, json_t *message, char *error)
{
	json_t *cards;

	if (json_object_get(message, "name") != NULL ||
		json_object_get(message, "identity_key") == NULL)
		return 0;
	const int result = read_json(storage, CARDS, JSON_ARRAY, &cards, error);
	json_object_set(message, "card",
		json_array_get(json_array_get(cards, find_card(cards, message)), 1));
	json_decref(cards);
	return result;
}

int mailbox_add(const struct br_storage *storage, json_t *message, char error[RECORD_ERROR_SIZE])
{
	const int lock = record_lock(storage, RANGE, error);
	char name[NAME_SIZE];
	struct range range;

	if (lock < 0)
		return lock;
	int result = read_range(storage, &range, error);
	if (result == 0)
		result = attach_card(storage, message, error);
	if (result == 0)
		result = write_json(storage, name_of(range.end, name), json_incref(message), error);
	if (result == 0)
		result = write_range(storage, range.first, range.end + 1, error);
	record_unlock(storage, lock);
	json_object_set_new(message, "number", json_integer(range.end));
	return result;
}

int mailbox_remove(const struct br_storage *storage, int64_t number, char error[RECORD_ERROR_SIZE])
{
	const int lock = record_lock(storage, RANGE, error);
	char name[NAME_SIZE];
	struct range range;

	if (lock < 0)
		return lock;
	int result = read_range(storage, &range, error);
	if (result == 0 && number == range.first && number < range.end) {
		result = record_write(storage, name_of(number, name), NULL, 0, error);
		if (result == 0 || result == -ENOENT)
			result = write_range(storage, number + 1, range.end, error);
	}
	record_unlock(storage, lock);
	return result;
}

int mailbox_first(const struct br_storage *storage, json_t **out, char error[RECORD_ERROR_SIZE])
{
	char name[NAME_SIZE];
	struct range range;
	int result;

	*out = NULL;
	do {
		result = read_range(storage, &range, error);
		if (result != 0 || range.first == range.end)
			return result;
		result = read_json(storage, name_of(range.first, name), JSON_OBJECT, out, error);
		if (result == -EBADMSG)
			*out = json_object();
		if (result == 0 && *out == NULL) // a crash has interrupted its removal
			result = mailbox_remove(storage, range.first, error);
	} while (result == 0 && *out == NULL);
	json_object_set_new(*out, "number", json_integer(range.first));
	return result;
}

bool mailbox_is_empty(const struct br_storage *storage)
{
	char error[RECORD_ERROR_SIZE];
	struct range range;

	return read_range(storage, &range, error) == 0 && range.first == range.end;
}
