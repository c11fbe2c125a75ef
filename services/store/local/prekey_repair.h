// SPDX-License-Identifier: BSD-3-Clause
// Repairs a damaged LMDB file of users' prekeys (public keys with which senders begin a session),
// by copying the intact records to a new file. The store has one such file for each month. The
// repair runs before LMDB opens the file, because a damaged file could crash LMDB.
//
// If a client's record is lost, the client uploads new prekeys after it next asks how many are
// left.
#pragma once

#include <lmdb.h>

// Checks and repairs the records in the month's folder `path`. Sets *mended if they were damaged.
// Returns 0 or a negative errno.
int prekey_repair(const char *path, bool *mended);
// Copies the intact records from the LMDB file with the descriptor `from` to the missing or empty
// file `to`. Another process may write to `from` meanwhile. Sets *damaged if records were left out.
// Returns 0 or a negative errno.
int prekey_records_copy(int from, const char *to, bool *damaged);
// Opens an LMDB file of records. Returns LMDB's result code.
[[nodiscard]] int prekey_records_open(const char *name, MDB_env **out);
