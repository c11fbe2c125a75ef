// SPDX-License-Identifier: BSD-3-Clause
// See import_record.h.
#include "controlplane/relayctl/setup/import_record.h"

#include "lib/config/keys.h"

#include <sodium.h>

#include <string.h>

#define HEAD                                                                                       \
	"# Checksums of the lines from coturn. The next import needs them to keep your edits.\n"
#define ROW "# imported: "

// A checksum is short, because it may be that of a secret.
enum { SUM_LENGTH = 8, SUMS_IN_ROW = 8 };

static const char *checksum(const char *text, char out[static SUM_LENGTH + 1])
{
	uint8_t hash[crypto_generichash_BYTES];

	crypto_generichash(hash, sizeof(hash), (const uint8_t *)text, strlen(text), NULL, 0);
	return sodium_bin2hex(out, SUM_LENGTH + 1, hash, SUM_LENGTH / 2);
}

static const char *sum_of(const struct draft_line *entry)
{
	return entry->text + strlen(entry->text) - SUM_LENGTH;
}

static bool has_sum(
	const struct draft *record, const char *section, const char *key, const char *sum)
{
	for (size_t i = 0; i < record->count; i++)
		if (draft_sets(&record->lines[i], section, key) &&
			strcmp(sum_of(&record->lines[i]), sum) == 0)
			return true;
	return false;
}

void import_record_add(struct draft *record, const char *section, const char *key, const char *text)
{
	char sum[SUM_LENGTH + 1];

	draft_add(record, 0, section, key, NULL, "%s", checksum(text, sum));
}

void import_record_add_lines(struct draft *record, const struct draft *lines)
{
	for (size_t i = 0; i < lines->count; i++) {
		const struct draft_line *line = &lines->lines[i];
		if (line->key != NULL && line->text != NULL)
			import_record_add(record, line->section, line->key, line->text);
	}
}

void import_record_copy(struct draft *record, const struct draft *from)
{
	for (size_t i = 0; i < from->count; i++)
		draft_add(record, 0, from->lines[i].section, from->lines[i].key, NULL, "%s",
			sum_of(&from->lines[i]));
}

bool import_record_has(const struct draft *record, const struct draft_line *line)
{
	char sum[SUM_LENGTH + 1];

	return has_sum(record, line->section, line->key, checksum(line->text, sum));
}

static bool includes(
	const struct draft *all, const struct draft *part, const char *section, const char *key)
{
	for (size_t i = 0; i < part->count; i++)
		if (draft_sets(&part->lines[i], section, key) &&
			!has_sum(all, section, key, sum_of(&part->lines[i])))
			return false;
	return true;
}

bool import_record_agree(
	const struct draft *one, const struct draft *other, const char *section, const char *key)
{
	return includes(one, other, section, key) && includes(other, one, section, key);
}

// Reads "[SECTION] KEY SUM...", up to the first word that is no checksum.
static void read_row(struct draft *record, const char *row)
{
	char section[32], name[32];
	int length = 0;

	if (sscanf(row, "[%31[a-z]] %31[a-z-]%n", section, name, &length) != 2)
		return;
	const int key = config_key_find(section, name);
	for (row += length;
		key >= 0 && *row == ' ' && strspn(row + 1, "0123456789abcdef") == SUM_LENGTH;
		row += 1 + SUM_LENGTH)
		draft_add(record, 0, config_key_section((unsigned)key),
			config_key_name((unsigned)key), NULL, "%.*s", SUM_LENGTH, row + 1);
}

static void take_comment(struct draft *record, char *comment)
{
	for (char *at = comment; *at != 0;) {
		const char *next = strchrnul(at, '\n');
		const bool is_row = strncmp(at, ROW, strlen(ROW)) == 0;
		const char *head = at + (*at == '\n'); // the empty line above it goes, too
		next += *next != 0;
		if (is_row)
			read_row(record, at + strlen(ROW));
		if (is_row || strncmp(head, HEAD, strlen(HEAD)) == 0)
			memmove(at, next, strlen(next) + 1);
		else
			at += next - at;
	}
}

void import_record_take(struct draft *record, struct draft *from)
{
	for (size_t i = 0; i < from->count; i++)
		take_comment(record, from->lines[i].comment);
}

void import_record_write(const struct draft *record, FILE *out)
{
	if (record->count > 0)
		fputs("\n" HEAD, out);
	for (unsigned key = 0; key < config_keys(); key++) {
		const char *section = config_key_section(key), *name = config_key_name(key);
		unsigned count = 0;
		for (size_t i = 0; i < record->count; i++) {
			if (!draft_sets(&record->lines[i], section, name))
				continue;
			if (count % SUMS_IN_ROW == 0)
				fprintf(out, "%s" ROW "[%s] %s", count > 0 ? "\n" : "", section,
					name);
			fprintf(out, " %s", sum_of(&record->lines[i]));
			count++;
		}
		if (count > 0)
			fputc('\n', out);
	}
}
