// SPDX-License-Identifier: BSD-3-Clause
// See user_file.h. A line is read from its end, because the key has a fixed form and the name has
// none. The table uses linear probing, and is at most four fifths full.
#include "lib/config/user_file.h"

#include "lib/config/lines.h"
#include "lib/config/typed.h"
#include "lib/text/decode.h"

#include <sodium.h>
#include <sys/param.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum { KEY_DIGITS = 2 * USER_KEY_SIZE, NAME_MAX_BYTES = 508 }; // RFC 8489 14.3

struct user_entry {
	uint64_t name[2]; // its hash; name[1] is 0 in a free place
	uint8_t key[USER_KEY_SIZE];
};

struct span {
	const char *text;
	size_t length;
};

// ---- the table ----

// Returns the name's place, or the free one that it would take.
static struct user_entry *place_of(
	const struct user_table *table, struct span name, uint64_t hash[static 2])
{
	crypto_shorthash_siphashx24(
		(uint8_t *)hash, (const uint8_t *)name.text, name.length, table->hash_key);
	hash[1] |= 1;
	size_t at = hash[0] % table->size;
	while (table->entries[at].name[1] != 0 &&
		memcmp(table->entries[at].name, hash, sizeof(table->entries->name)) != 0)
		at = (at + 1) % table->size;
	return &table->entries[at];
}

int user_table_init(struct user_table *table, size_t count)
{
	*table = (struct user_table){.size = count + count / 4 + 1};
	table->entries = calloc(table->size, sizeof(*table->entries));
	randombytes_buf(table->hash_key, sizeof(table->hash_key));
	return table->entries != NULL ? 0 : -ENOMEM;
}

bool user_table_add(struct user_table *table, const char *name, size_t length,
	const uint8_t key[static USER_KEY_SIZE])
{
	uint64_t hash[2];
	struct user_entry *entry = place_of(table, (struct span){name, length}, hash);

	if (entry->name[1] != 0)
		return sodium_memcmp(entry->key, key, USER_KEY_SIZE) == 0;
	memcpy(entry->name, hash, sizeof(hash));
	memcpy(entry->key, key, USER_KEY_SIZE);
	table->count++;
	return true;
}

bool user_table_find(const struct user_table *table, const char *name, size_t length,
	uint8_t key[static USER_KEY_SIZE])
{
	uint64_t hash[2];

	if (table->count == 0)
		return false;
	const struct user_entry *entry = place_of(table, (struct span){name, length}, hash);
	memcpy(key, entry->key, USER_KEY_SIZE);
	return entry->name[1] != 0;
}

void user_table_clear(struct user_table *table)
{
	if (table->entries != NULL)
		sodium_memzero(table->entries, table->size * sizeof(*table->entries));
	free(table->entries);
	*table = (struct user_table){0};
}

// ---- a line ----

static bool is_among(char c, const char *set)
{
	return c != 0 && strchr(set, c) != NULL;
}

// Takes these characters off the end. Returns how many there were.
static size_t cut(struct span *span, const char *set)
{
	const size_t before = span->length;

	while (span->length > 0 && is_among(span->text[span->length - 1], set))
		span->length--;
	return before - span->length;
}

static bool cut_word(struct span *span, const char *word)
{
	const size_t length = strlen(word);

	if (span->length < length ||
		strncasecmp(span->text + span->length - length, word, length) != 0)
		return false;
	span->length -= length;
	return true;
}

// Takes the key off the end, and what stands between it and the name. Returns that separator, or 0.
static char cut_key(struct span *line, uint8_t key[static USER_KEY_SIZE])
{
	cut(line, " \t\"");
	if (cut(line, "0123456789abcdefABCDEF") != KEY_DIGITS)
		return 0;
	sodium_hex2bin(key, USER_KEY_SIZE, line->text + line->length, KEY_DIGITS, NULL, NULL, NULL);
	cut_word(line, "0x");
	cut_word(line, "\"");
	const size_t end = line->length;
	char separator = 0;
	if (cut(line, " \t") > 0)
		separator = memchr(line->text + line->length, '\t', end - line->length) != NULL
				    ? '\t'
				    : ' ';
	if (separator != '\t' && line->length > 0 && is_among(line->text[line->length - 1], ":,;|"))
		separator = line->text[--line->length];
	cut(line, " \t");
	return separator;
}

// Copies the name, without the quotes of CSV. Returns what is wrong with it, or NULL.
static const char *copy_name(
	struct span field, char separator, char name[static NAME_MAX_BYTES + 1])
{
	const bool is_quoted =
		field.length >= 2 && field.text[0] == '"' && field.text[field.length - 1] == '"';
	size_t length = 0;

	for (size_t i = is_quoted; i < field.length - is_quoted; i++) {
		const char c = field.text[i];
		if (is_quoted ? c == '"' && field.text[++i] != '"' : c == separator)
			return "has more than two columns; expected name and key, and a name with "
			       "the separator in double quotes";
		if ((unsigned char)c < ' ' || length == NAME_MAX_BYTES)
			return "has a name with a control character, or of more than 508 bytes; "
			       "rename the user";
		name[length++] = c;
	}
	name[length] = 0;
	if (length == 0)
		return "has no name; expected name and key";
	return config_text_is_utf8(name) ? NULL : "is not UTF-8; export the users in UTF-8";
}

static const char no_key[] =
	"does not end with a key; expected a name, a separator and 32 hexadecimal digits";

// Returns what is wrong with the line, or NULL.
static const char *add_user(struct user_table *table, struct span line)
{
	uint8_t key[USER_KEY_SIZE];
	char name[NAME_MAX_BYTES + 1];
	const char separator = cut_key(&line, key);
	const char *wrong = separator != 0 ? copy_name(line, separator, name) : no_key;

	if (wrong == NULL && !user_table_add(table, name, strlen(name), key))
		wrong = "repeats a name with another key; export the users of one realm";
	sodium_memzero(key, sizeof(key));
	return wrong;
}

// Tells if a line without a key is a comment, or the rule or footer of a printed table.
static bool is_decoration(struct span line)
{
	if (line.text[0] == '#' ||
		(line.text[0] == '(' && (cut_word(&line, " rows)") || cut_word(&line, " row)"))))
		return true;
	cut(&line, "-+| ");
	return line.length == 0;
}

static bool is_end_mark(struct span line)
{
	return (cut_word(&line, "\"end\"") || cut_word(&line, "end")) && line.length == 0;
}

// Reads the next row, as config_lines_next reads a line. A quoted name may hold line ends (RFC
// 4180), and the text behind them must not count as other rows. A quote that nothing closes
// does not reach beyond its line.
static bool next_row(struct config_lines *lines, struct span *row)
{
	if (!config_lines_next(lines, &row->text, &row->length))
		return false;
	if (row->length == 0 || row->text[0] != '"')
		return true;
	const char *quote = row->text;
	do {
		quote = memchr(quote + 1, '"', (size_t)(lines->end - quote - 1));
		if (quote == NULL || quote + 1 == lines->end)
			return true;
	} while (*++quote == '"');
	struct span line;
	while (is_among(*quote, ":,;| \t") && lines->position <= quote &&
		config_lines_next(lines, &line.text, &line.length))
		row->length = (size_t)(line.text + line.length - row->text);
	return true;
}

// ---- the file ----

static int fail(char *trouble, int result, const char *text)
{
	snprintf(trouble, USER_FILE_TROUBLE_SIZE, "%s", text);
	return result;
}

static void add_lines(struct user_table *table, struct config_lines lines, char *trouble)
{
	const char *first_wrong = NULL;
	unsigned first_number = 0, skipped = 0, seen = 0;
	struct span line;

	while (next_row(&lines, &line)) {
		line.length = typed_visible_length(line.text, line.length);
		cut(&line, ",; \t"); // a spreadsheet fills each row with empty cells
		if (line.length == 0 || is_decoration(line))
			continue;
		const bool is_end = is_end_mark(line);
		// Without a line end, it may be the beginning of a name.
		table->is_whole = is_end && lines.position[-1] == lines.newline;
		const char *wrong = is_end ? NULL : add_user(table, line);
		struct span rest = line;
		// The names of the columns end with a word, not with a damaged key.
		const bool is_header = seen++ == 0 && wrong == no_key &&
				       cut(&rest, "0123456789abcdefABCDEF") < KEY_DIGITS / 4;
		if (wrong != NULL && !is_header && skipped++ == 0) {
			first_wrong = memchr(line.text, 0, line.length) != nullptr
					      ? "has a zero byte; expected " TEXT_EXPECTED
					      : wrong;
			first_number = lines.number;
		}
	}
	if (!table->is_whole && table->count > 0)
		fail(trouble, 0,
			"it does not close with \"end\" and a line end, so it may be half-written; "
			"add that line to the whole file");
	else if (skipped > 0)
		snprintf(trouble, USER_FILE_TROUBLE_SIZE, "line %u %s; skipped lines: %u",
			first_number, first_wrong, skipped);
	else if (table->count == 0)
		fail(trouble, 0, "it has no user; check the query that writes it");
}

static int parse_utf8(const char *text, size_t length, struct user_table *out, char *trouble)
{
	const struct config_lines lines = config_lines_begin(text, length);
	struct span line;
	size_t count = 0;

	for (struct config_lines all = lines; config_lines_next(&all, &line.text, &line.length);)
		count += line.length >= KEY_DIGITS;
	if (count > USER_FILE_LINES_MAX)
		return fail(trouble, -EFBIG, "it is too long; expected at most 2,000,000 users");
	if (user_table_init(out, count) != 0)
		return fail(trouble, -ENOMEM, "out of memory");
	add_lines(out, lines, trouble);
	return out->count > 0 || out->is_whole ? 0 : -EINVAL;
}

int user_file_parse(const char *bytes, size_t length, struct user_table *out,
	char trouble[static USER_FILE_TROUBLE_SIZE])
{
	*out = (struct user_table){0};
	trouble[0] = 0;
	struct text text = text_decode(bytes, length, TEXT_UTF8_OR_UTF16);
	if (text.at == nullptr)
		return fail(trouble, -ENOMEM, "out of memory");
	const int result = parse_utf8(text.at, text.size, out, trouble);
	text_free(&text);
	return result;
}

static int read_open(int fd, struct user_table *out, char *trouble)
{
	struct stat before, after;
	size_t length = 0;
	ssize_t got = 1;

	if (fstat(fd, &before) != 0 || !S_ISREG(before.st_mode) ||
		before.st_size > USER_FILE_BYTES_MAX)
		return fail(trouble, -EFBIG,
			"it cannot be read; expected a regular file of at most 256 MiB");
	if (before.st_mode & (S_IROTH | S_IWOTH))
		return fail(trouble, -EPERM,
			"everybody may read or write it; expected mode 0640 or stricter");
	const size_t size = (size_t)before.st_size;
	char *bytes = malloc(size + 1);
	if (bytes == NULL)
		return fail(trouble, -ENOMEM, "out of memory");
	// A kernel without preemption keeps the core during a read, for 40 ms with a million users.
	while (length < size && (got = read(fd, bytes + length, MIN(size - length, 1U << 20))) > 0)
		length += (size_t)got;
	int result = got < 0 ? fail(trouble, -EIO, strerror(errno)) : 0;
	// The beginning of one version and the end of the next would look like a whole file.
	if (result == 0 &&
		(fstat(fd, &after) != 0 || length != size ||
			memcmp(&before.st_mtim, &after.st_mtim, sizeof(after.st_mtim)) != 0))
		result = fail(trouble, -EAGAIN, "another program is writing it");
	if (result == 0)
		result = user_file_parse(bytes, length, out, trouble);
	sodium_memzero(bytes, length);
	free(bytes);
	return result;
}

int user_file_read(
	const char *path, struct user_table *out, char trouble[static USER_FILE_TROUBLE_SIZE])
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);

	*out = (struct user_table){0};
	if (fd < 0 && errno == ENOENT)
		return fail(trouble, -ENOENT,
			"it is missing; expected a file outside of /home, /root and /tmp");
	if (fd < 0)
		return fail(trouble, -EIO, strerror(errno));
	const int result = read_open(fd, out, trouble);
	close(fd);
	return result;
}
