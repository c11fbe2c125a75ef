// SPDX-License-Identifier: BSD-3-Clause
// The table of verbs: what a row holds. The parser, the help, the shell's completion and the audit
// log read the rows, and know no verb by name. One thread.
#pragma once

#include "controlplane/relayctl/relayctl.h"

constexpr unsigned RELAYCTL_VERB_NAME_SIZE = 64;

enum relayctl_audit : unsigned char {
	RELAYCTL_ACTS,    // changes the relay or the machine, or hands out a secret: gets a line
	RELAYCTL_READS,   // gets no line
	RELAYCTL_PROPOSES // gets a line only with --write or --replace
};

struct relayctl_verb {
	// The words, then the options: "store restore FOLDER [--replace] [--file FILE]". A word in
	// capitals is an operand, and "..." repeats it. Brackets mark what may be left out.
	const char *usage;
	enum relayctl_audit audit;
	const char *help; // nullptr: neither the help nor the completion offers the row
	int (*run)(
		const struct relayctl_options *options); // nullptr: prints the table of `service`
	const char *service[2]; // of a short form: the NAME and VERB of `relayctl service`
	const char *operand;    // the default of the operand
	bool alone;             // needs no running relay
};

// The first row that fits a command runs it. A row without `usage` ends the table.
extern const struct relayctl_verb relayctl_verbs[];

// Returns the row for at least one word and the options in `given`, such as " --file --replace".
// Puts the operands into *options. If no row fits, says why and returns nullptr.
[[nodiscard]] const struct relayctl_verb *relayctl_verb_find(unsigned count,
	const char *const *words, const char *given, struct relayctl_options *options);

// Writes the words before the row's first operand, and returns `out`.
char *relayctl_verb_name(
	const struct relayctl_verb *verb, char out[static RELAYCTL_VERB_NAME_SIZE]);

// Prints the usage and the help of each row.
void relayctl_verb_help(void);

// Prints what may follow these words, one a line: words, names of operands, and options.
void relayctl_verb_complete(unsigned count, const char *const *words);
