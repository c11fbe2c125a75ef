// SPDX-License-Identifier: BSD-3-Clause
// Marks on keys, as a sorted set and as text. They have a file of their own, because released
// programs refuse a contacts file with words that they do not know.
//
//     blocked = FORM     the user has blocked the key with this form (marks_key_forms)
//     changed = FORM     the other devices have yet to hear of a change (contacts_share.h)
//     confirmed = KEY    this contact has sent a receipt, so it has the user's card
//     former = ...       a card that its owner has replaced (contacts_follow.c)
//     format-2 = KEY     this contact has sent such a letter, so it has the hybrid handshake
//     heir = ...         a device that a contact's record lists (account_heirs.h)
//     hybrid = KEY       this identity has used the hybrid handshake for messages
//     knows = ...        which own key a contact knows (contacts_keys.c)
//     lan = on           the user has turned the LAN on
//     named = KEY        the user or a lookup has checked the host in this contact's name
//     rank = ...         a part of the rank of a contact's record
//     relay = KEY        this identity has the privacy setting "relay", unless it is hidden
//     retired = KEY      a contact has replaced this identity key
//     round = NUMBER     the other devices were sent this round
//     shared = FORM      this key has versions
//     token = NUMBER     an own relay has been shown a token with this key id
//     version = ...      a hash of such a key, a device, and the time of its last change
//     was-STEM = KEY     the contact whose key begins so has replaced this one
//
// Other kinds are kept, so that a later release can add some. No I/O; any thread.
#pragma once

#include "endpoint/contact.h"

#define MARK_BLOCKED   "blocked"
#define MARK_CONFIRMED "confirmed"
#define MARK_FORMAT_2  "format-2"
#define MARK_HYBRID    "hybrid"
#define MARK_LAN       "lan"
#define MARK_NAMED     "named"
#define MARK_TOKEN     "token"
#define MARK_RELAY     "relay"
#define MARK_CHANGED   "changed"
#define MARK_FORMER    "former"
#define MARK_HEIR      "heir"
#define MARK_RANK      "rank"
#define MARK_ROUND     "round"
#define MARK_SHARED    "shared"
#define MARK_VERSION   "version"
#define MARK_KNOWS     "knows"
#define MARK_RETIRED   "retired"
#define MARK_WAS       "was-"

enum {
	MARK_KIND_SIZE = 16,
	MARK_VALUE_SIZE = 44,
	MARK_FORMS = 4,
	MARKS_MAX = 1100000, // ten for each contact, and blocked strangers
	MARK_LINE_MAX = MARK_KIND_SIZE + MARK_VALUE_SIZE + 4,
};

struct mark {
	char kind[MARK_KIND_SIZE], value[MARK_VALUE_SIZE];
};

struct marks {
	struct mark *all;
	size_t count, capacity;
	bool changed; // by marks_set
};

bool marks_has(const struct marks *marks, const char *kind, const char *value);
// Adds or removes a mark. Returns 0; adding can fail with -EINVAL (too long), -ENOSPC or -ENOMEM.
int marks_set(struct marks *marks, const char *kind, const char *value, bool set);
// Counts the marks of a kind whose value begins with a prefix. Sets *at to the first one's index.
size_t marks_range(const struct marks *marks, const char *kind, const char *prefix, size_t *at);
// Removes the marks of a kind whose value begins with the prefix.
void marks_clear(struct marks *marks, const char *kind, const char *prefix);
void marks_free(struct marks *marks);

// Writes a key as base64url, and returns text.
const char *marks_key(const uint8_t key[ENDPOINT_KEY_SIZE], char text[MARK_VALUE_SIZE]);
// Writes each form in which a stranger's key is shown: base64url and its first 10 characters, the
// fingerprint and its first two groups.
void marks_key_forms(const uint8_t key[ENDPOINT_KEY_SIZE], char forms[MARK_FORMS][MARK_VALUE_SIZE]);
// Parses user input in a form of marks_key_forms. Short forms need "unknown" in front, so that a
// mistyped name is not taken for a key. Returns false for any other input.
[[nodiscard]] bool marks_form_parse(const char *word, char form[MARK_VALUE_SIZE]);

// Parses `size` bytes of NUL-terminated text into an empty set, and modifies the text. Returns 0,
// or a negative errno and the line number. The caller frees the set in both cases.
[[nodiscard]] int marks_parse(struct marks *marks, char *text, size_t size, unsigned *line);
// Returns the text from malloc, or NULL without memory.
char *marks_format(const struct marks *marks, size_t *size);
