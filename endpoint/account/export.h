// SPDX-License-Identifier: BSD-3-Clause
// An encrypted copy of the identity, the signing key, the contacts, the names and the rooms. It has
// no prekeys and no messages. docs/client-formats.md has the format.
#pragma once

#include "endpoint/account/record.h"
#include "endpoint/reasons.h"

#include <stdint.h>

enum { EXPORT_CODE_SIZE = 50 }; // ten groups of four hexadecimal digits

// Derives the recovery code from a device's signing key, so one code opens all its exports.
void export_code(const uint8_t seed[static 32], char code[static EXPORT_CODE_SIZE]);
// These return 0, or a negative errno and a reason. *text is from malloc.
int export_make(
	const struct br_storage *storage, const char *code, char **text, struct reason *why);
// -EEXIST: the storage has an identity; -EINVAL: the code or the text is wrong.
int export_restore(
	const struct br_storage *storage, const char *code, const char *text, struct reason *why);
// Writes the records of a decrypted export.
int export_install(
	const struct br_storage *storage, const uint8_t *plain, size_t size, struct reason *why);
