// SPDX-License-Identifier: BSD-3-Clause
// An export is an encrypted backup of the user's account. It has the user's private keys and
// relays, the contacts, the user's registered names (such as @alice), and the rooms (group calls).
// It has no messages, and none of the one-time keys that decrypt them.
// docs/protocol/client-formats.md has the format.
#pragma once

#include "endpoint/account/record.h"
#include "endpoint/reasons.h"

#include <stdint.h>

// Buffer size for a recovery code, the secret that decrypts an export. As text, the code has eight
// groups of eight hexadecimal digits.
enum { EXPORT_CODE_SIZE = 72 };

char *export_code_format(const uint8_t code[static 32], char text[static EXPORT_CODE_SIZE]);
// Parses a recovery code, the secret that decrypts an export. Never fails: malformed text gives a
// random code, so each later use of the code fails.
void export_code_parse(const char *text, uint8_t code[static 32]);
// Derives from the recovery code the key that encrypts exports. The key does not reveal the code.
void export_key(const uint8_t code[static 32], uint8_t key[static 32]);
// These return 0, or a negative errno and a reason.

// Encrypts a copy of the account under `key`. The caller frees *text.
int export_make(
	const struct br_storage *storage, const uint8_t *key, char **text, struct reason *why);
// Decrypts the export `text`, and writes its contents to the storage. `code` is the user's recovery
// code, the secret for decrypting exports. Returns -EEXIST if the storage already has an identity,
// and -EINVAL if `code` or `text` is wrong.
int export_restore(
	const struct br_storage *storage, const char *code, const char *text, struct reason *why);
// Writes the contents of an export, such as the identity and the contacts, to the storage. `plain`
// is the decrypted export.
int export_install(
	const struct br_storage *storage, const uint8_t *plain, size_t size, struct reason *why);
