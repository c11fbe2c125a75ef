// SPDX-License-Identifier: BSD-3-Clause
// Structured messages for errors and notices. A reason is a code plus string arguments. reasons.def
// gives each code a sentence with named placeholders, called fields, which the arguments fill. A
// reason is a plain struct that can be copied. It is formatted as a sentence only when it is passed
// to the application.
//
// A reason can also list the consequences of its cause, called effects. This example says "our
// relay a.example does not answer, so the relay b.example sees our address":
//
//   REASON_FROM(REASON(OWN_RELAY_SILENT, "a.example"), ADDRESS_EXPOSED, "b.example")
#pragma once

#include <stddef.h>
#include <stdint.h>

enum reason_code {
#define ROW(code, sentence) REASON_##code,
#define ASIDE               ROW
#include "endpoint/reasons.def"
#undef ASIDE
#undef ROW
	REASON_COUNT
};

enum { REASON_EFFECTS_MAX = 4, REASON_FIELDS_MAX = 4, REASON_SIZE = 2048, REASON_WORD_SIZE = 24 };

// An error or notice: its cause, and any consequences. A zeroed struct is REASON_UNSPECIFIED.
struct reason {
	enum reason_code code; // the root cause
	// The chain of consequences: the first follows from `code`, and each later one from the
	// entry before it.
	enum reason_code effects[REASON_EFFECTS_MAX];
	unsigned effect_count;
	// The strings that fill the placeholders, each ended by NUL. Those for `code` come first,
	// then those for `effects`. Long strings may be truncated.
	char values[REASON_SIZE];
};

#define REASON_VALUES(...) ((const char *[REASON_FIELDS_MAX + 1]){NULL, __VA_ARGS__} + 1)
// Makes a reason from a code and a string for each of its fields.
#define REASON(code, ...) reason_make(REASON_##code, REASON_VALUES(__VA_ARGS__))
// Adds a consequence (an effect) to the reason `cause`, from a code and the strings of its fields.
#define REASON_FROM(cause, code, ...) reason_wrap(cause, REASON_##code, REASON_VALUES(__VA_ARGS__))
// Formats a number as a string, for use as a field's value in REASON or REASON_FROM.
#define REASON_NUMBER(number) reason_number((uint64_t)(number), (char[REASON_WORD_SIZE]){0})

// Returns a reason with this code. `values` has one string for each field of the code. If values is
// NULL, all fields are empty.
struct reason reason_make(enum reason_code code, const char *const *values);
// Returns `cause` with one more consequence (an effect), made of `code` and its field values. If
// `cause` already has REASON_EFFECTS_MAX effects, returns it unchanged.
struct reason reason_wrap(struct reason cause, enum reason_code code, const char *const *values);
const char *reason_number(uint64_t number, char text[static REASON_WORD_SIZE]);
// Copies `why` to *out, and returns `result`. A failing function can thus set its reason and return
// in one statement.
int reason_fail(struct reason *out, int result, struct reason why);
// Makes *out a general storage error (REASON_STORAGE), and returns the buffer for its message. Pass
// that buffer to a storage function of account/record.h, which writes its error there.
char *reason_storage(struct reason *out);
// Returns the reason for a failed storage function of account/record.h. result: the function's
// negative errno. detail: its error message.
struct reason reason_of_storage(int result, const char *detail);
// If *why has the general code REASON_STORAGE, replaces it by the specific code for the negative
// errno `result`, such as REASON_STORAGE_FULL. Returns result.
int reason_refine_storage(struct reason *why, int result);
// Returns true if the reason is only a notice, which must not replace an earlier error. reasons.def
// marks the codes of notices with ASIDE. A reason with consequences is classified by its last
// consequence.
bool reason_is_aside(const struct reason *why);

const char *reason_name(enum reason_code code);
// Returns the code's sentence from reasons.def, with the field names in braces.
const char *reason_sentence(enum reason_code code);
// Calls `each` with the name and value of each field of a reason. The fields of the cause come
// first, then those of the effects.
void reason_each_field(const struct reason *why,
	void (*each)(void *context, const char *field, const char *value), void *context);
// Writes the reason as a sentence to `text`, and returns `text`. `reworded` is an optional table of
// the application's own sentences (br_reword), indexed by reason code. If the table or its entry is
// NULL, the default sentence is used.
char *reason_format(
	const struct reason *why, const char *const *reworded, char text[static REASON_SIZE]);
