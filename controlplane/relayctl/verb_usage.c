// SPDX-License-Identifier: BSD-3-Clause
// Reads the `usage` of the rows: finds a command's row, and prints help and completions. See
// verb.h.
#include "controlplane/relayctl/verb.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

// A part of a usage. The length 0 means that there is none.
struct span {
	const char *at;
	int length;
};

static bool is(struct span span, const char *text)
{
	return strncmp(span.at, text, (size_t)span.length) == 0 && text[span.length] == 0;
}

// Takes the next word. The words end where the options begin.
static struct span next_word(const char **usage)
{
	const char *at = *usage + strspn(*usage, " ");
	const size_t length = at[at[0] == '['] == '-' ? 0 : strcspn(at, " ");

	*usage = at + length;
	return (struct span){at, (int)length};
}

static bool is_literal(struct span word)
{
	return islower((unsigned char)word.at[0]);
}

// Takes the next long option.
static struct span next_option(const char **text)
{
	const char *at = strstr(*text, "--");

	if (at == nullptr)
		return (struct span){*text, 0};
	*text = at + strcspn(at, " |]");
	return (struct span){at, (int)(*text - at)};
}

// Returns the first option of `text` that `other` lacks, if need be only one outside brackets.
static struct span lacking_option(const char *text, const char *other, bool only_required)
{
	struct span option, known;

	while ((option = next_option(&text)).length > 0) {
		const char *rest = other;
		do
			known = next_option(&rest);
		while (known.length > 0 &&
			(known.length != option.length ||
				memcmp(known.at, option.at, (size_t)known.length) != 0));
		if (known.length == 0 && (!only_required || option.at[-1] == ' '))
			break;
	}
	return option;
}

// How far the words of a command follow a row.
struct match {
	unsigned taken;
	struct span next; // the row's word for the place behind those that are taken
	bool lacks_word;
};

static struct match match(const struct relayctl_verb *verb, unsigned count,
	const char *const *words, struct relayctl_options *options)
{
	const char *usage = verb->usage;
	struct span word;
	unsigned n = 0;

	for (; (word = next_word(&usage)).length > 0; n++) {
		if (memchr(word.at, '.', (size_t)word.length) != nullptr) {
			options->words = words + 1;
			options->word_count = count - 1;
			return (struct match){count, word, n == count && word.at[0] != '['};
		}
		if (n == count)
			break;
		if (!is_literal(word))
			*(is(word, "TENANT") ? &options->tenant : &options->operand) = words[n];
		else if (!is(word, words[n]))
			break;
		else if (n == 1)
			options->action = words[n];
	}
	return (struct match){n, word, word.length > 0 && word.at[0] != '['};
}

char *relayctl_verb_name(const struct relayctl_verb *verb, char out[static RELAYCTL_VERB_NAME_SIZE])
{
	const char *usage = verb->usage, *end = usage;

	while (is_literal(next_word(&usage)))
		end = usage;
	snprintf(out, RELAYCTL_VERB_NAME_SIZE, "%.*s", (int)(end - verb->usage), verb->usage);
	return out;
}

// Says what is wrong, and lists the rows that take at least `taken` of the words.
static void explain(const char *what, const char *detail, unsigned taken, const char *const *words)
{
	relayctl_complain("%s: %s", what, detail);
	for (const struct relayctl_verb *verb = relayctl_verbs; verb->usage && taken > 0; verb++)
		if (verb->help &&
			match(verb, taken, words, &(struct relayctl_options){}).taken == taken)
			fprintf(stderr, "expected: relayctl %s\n", verb->usage);
	fputs("Try: relayctl --help\n", stderr);
}

const struct relayctl_verb *relayctl_verb_find(unsigned count, const char *const *words,
	const char *given, struct relayctl_options *options)
{
	char what[2 * RELAYCTL_VERB_NAME_SIZE] = "", name[RELAYCTL_VERB_NAME_SIZE] = "";
	unsigned most = 0;

	for (const struct relayctl_verb *verb = relayctl_verbs; verb->usage; verb++) {
		struct relayctl_options filled = *options;
		filled.operand = verb->operand;
		const struct match found = match(verb, count, words, &filled);
		most = found.taken > most ? found.taken : most;
		if (found.taken < count || found.lacks_word)
			continue;
		const struct span extra = lacking_option(given, verb->usage, false);
		const struct span missing = lacking_option(verb->usage, given, true);
		if (extra.length == 0 && missing.length == 0) {
			*options = filled;
			return verb;
		}
		relayctl_verb_name(verb, name);
		if (extra.length > 0)
			snprintf(what, sizeof(what), "%.*s is not valid for this command",
				extra.length, extra.at);
		else
			snprintf(what, sizeof(what), "%.*s is missing from this command",
				missing.length, missing.at);
	}
	if (what[0] != 0)
		explain(what, name, most, words);
	else if (most == count)
		explain("a word is missing after", words[count - 1], most, words);
	else
		explain(most == 0 ? "unknown verb" : "unexpected word", words[most], most, words);
	return nullptr;
}

// Prints a text from `column` on, and breaks its lines at `gap`. Returns the last column.
static int print_wrapped(const char *text, const char *gap, int column, int indent)
{
	constexpr int width = 96;

	while (*text != 0) {
		const char *end = strstr(text + 1, gap);
		const int length = end != nullptr ? (int)(end - text) : (int)strlen(text);
		if (column + length > width)
			column = printf("\n%*s", indent - 1, "") - 1;
		column += printf("%.*s", length, text);
		text += length;
	}
	return column;
}

void relayctl_verb_help(void)
{
	constexpr int indent = 31;

	for (const struct relayctl_verb *verb = relayctl_verbs; verb->usage; verb++) {
		if (verb->help == nullptr)
			continue;
		const int column = print_wrapped(verb->usage, " [", printf("  "), 8);
		if (column + 2 > indent)
			printf("\n%*s", indent, "");
		else
			printf("%*s", indent - column, "");
		print_wrapped(verb->help, " ", indent, indent);
		putchar('\n');
	}
}

void relayctl_verb_complete(unsigned count, const char *const *words)
{
	for (const struct relayctl_verb *verb = relayctl_verbs; verb->usage; verb++) {
		const struct match found = match(verb, count, words, &(struct relayctl_options){});
		if (verb->help == nullptr || found.taken < count)
			continue;
		if (found.next.length > 0)
			printf("%.*s\n", found.next.length, found.next.at);
		// The options are offered once the words have chosen the row.
		const char *rest = is_literal(found.next) ? "" : verb->usage;
		for (struct span option; (option = next_option(&rest)).length > 0;)
			printf("%.*s\n", option.length, option.at);
	}
}
