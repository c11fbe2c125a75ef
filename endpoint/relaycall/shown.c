// SPDX-License-Identifier: BSD-3-Clause
// See shown.h.
#include "endpoint/relaycall/shown.h"

#include "endpoint/relaycall/rows.h"
#include "endpoint/relaycall/session.h"
#include "endpoint/transfer.h"

#include <jansson.h>
#include <sodium.h>
#include <sys/ioctl.h>

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { WRITTEN_SIZE = 48 };

enum { KEY_TEXT_SIZE = 48 };

static const char *key_text(const uint8_t *key, char text[KEY_TEXT_SIZE])
{
	return sodium_bin2base64(text, KEY_TEXT_SIZE, key, ENDPOINT_KEY_SIZE,
		sodium_base64_VARIANT_URLSAFE_NO_PADDING);
}

// The book is read each time: it may have changed since. delivery_key: where the contact is
// reached.
static bool find_name(const struct relaycall_options *options, const struct shown_from *from,
	char text[SHOWN_NAME_SIZE], uint8_t delivery_key[ENDPOINT_KEY_SIZE])
{
	struct contacts book;

	if (relaycall_contacts_load(options, &book) != RELAYCALL_OK)
		return false;
	const struct contacts_entry *entry =
		from->identity_key != NULL ? contacts_find_identity(&book, from->identity_key)
					   : contacts_find_delivery(&book, from->delivery_key);
	if (entry != NULL) {
		snprintf(text, SHOWN_NAME_SIZE, "%s", entry->name);
		memcpy(delivery_key, entry->contact.peer.delivery_key, ENDPOINT_KEY_SIZE);
	}
	contacts_free(&book);
	return entry != NULL;
}

const char *shown_name(const struct relaycall_options *options, const struct shown_from *from,
	char text[SHOWN_NAME_SIZE])
{
	uint8_t delivery_key[ENDPOINT_KEY_SIZE];
	char whole[KEY_TEXT_SIZE];

	if (!find_name(options, from, text, delivery_key))
		snprintf(text, SHOWN_NAME_SIZE, "unknown %.10s",
			key_text(from->identity_key != NULL && !from->live ? from->identity_key
									   : from->delivery_key,
				whole));
	return text;
}

// "from" is a delivery key that was proven, or that is noted with the identity that was.
static json_t *event_json(
	const struct relaycall_options *options, const char *event, const struct shown_from *from)
{
	uint8_t delivery_key[ENDPOINT_KEY_SIZE];
	char name[SHOWN_NAME_SIZE], key[KEY_TEXT_SIZE];
	json_t *object = json_pack("{s:s}", "event", event);
	const bool known = find_name(options, from, name, delivery_key);

	if (from->identity_key == NULL || from->live)
		json_object_set_new(object, "from", json_string(key_text(from->delivery_key, key)));
	else if (known)
		json_object_set_new(object, "from", json_string(key_text(delivery_key, key)));
	if (known)
		json_object_set_new(object, "name", json_string(name));
	if (from->identity_key != NULL)
		json_object_set_new(
			object, "identity_key", json_string(key_text(from->identity_key, key)));
	json_object_set_new(object, "post_quantum", json_boolean(from->identity_key != NULL));
	if (from->written != 0)
		json_object_set_new(object, "written", json_integer(from->written));
	return object;
}

// Whether stdout has taken it. The sender is told so only then.
static bool printed(void)
{
	if (fflush(stdout) == 0 && !ferror(stdout))
		return true;
	relaycall_fail(0, "cannot print what came: %s", strerror(errno));
	clearerr(stdout); // a full disk may have room again
	return false;
}

// " (Tue 22 Dec 14:05)" of a letter.
static const char *written_text(const struct shown_from *from, char text[WRITTEN_SIZE])
{
	const time_t time = from->written;
	struct tm local;

	text[0] = 0;
	if (time != 0 && localtime_r(&time, &local) != NULL)
		(void)strftime(text, WRITTEN_SIZE, " (%a %e %b %H:%M)", &local);
	return text;
}

static void print_rows(
	const struct relaycall_options *options, const struct shown_from *from, const char *text)
{
	char name[SHOWN_NAME_SIZE], written[WRITTEN_SIZE];
	char first[SHOWN_NAME_SIZE + WRITTEN_SIZE + 2];
	struct winsize window;

	shown_name(options, from, name);
	if (from->identity_key == NULL)
		relaycall_fail(0,
			"this message of %s is not post-quantum, and proves no identity: listen "
			"--post-quantum refuses such messages",
			name);
	snprintf(first, sizeof(first), "%s%s: ", name, written_text(from, written));
	rows_print(stdout, first, text,
		ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 ? window.ws_col : 0);
}

bool shown_text(const struct relaycall_options *options, const struct shown_from *from, char *text,
	size_t size)
{
	text[size] = 0;
	if (options->json) {
		json_t *line = event_json(options, "text", from);
		json_t *string = json_stringn(text, size);
		if (string != NULL) {
			json_object_set_new(line, "text", string);
		} else { // no UTF-8
			char *coded = malloc(size * 2 + 8);
			if (coded != NULL)
				json_object_set_new(line, "base64",
					json_string(sodium_bin2base64(coded, size * 2 + 8,
						(const uint8_t *)text, size,
						sodium_base64_VARIANT_ORIGINAL)));
			free(coded);
		}
		session_print_json(line);
		return printed();
	}
	endpoint_printable(text, true);
	print_rows(options, from, text);
	return printed();
}

void shown_file(const struct relaycall_options *options, const struct shown_from *from,
	const char *path, uint64_t size, const uint8_t hash[32])
{
	char hex[65], text[PATH_MAX + 160];

	sodium_bin2hex(hex, sizeof(hex), hash, 32);
	if (options->json) {
		json_t *line = event_json(options, "file", from);
		json_object_set_new(line, "path", json_string(path));
		json_object_set_new(line, "bytes", json_integer((json_int_t)size));
		json_object_set_new(line, "blake3", json_string(hex));
		session_print_json(line);
	} else {
		snprintf(text, sizeof(text), "file %s, %llu bytes, BLAKE3 %s", path,
			(unsigned long long)size, hex);
		print_rows(options, from, text);
	}
	(void)printed(); // the file is there, even if nobody reads of it
}

void shown_declined(const struct relaycall_options *options, const struct shown_from *from,
	const char *name, uint64_t size, const char *format, ...)
{
	char who[SHOWN_NAME_SIZE], why[PATH_MAX + 128];
	va_list list;

	va_start(list, format);
	vsnprintf(why, sizeof(why), format, list);
	va_end(list);
	relaycall_fail(0, "declined a file of %s, \"%s\" of %llu bytes: %s",
		shown_name(options, from, who), name, (unsigned long long)size, why);
}
