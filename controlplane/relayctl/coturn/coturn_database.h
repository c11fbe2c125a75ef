// SPDX-License-Identifier: BSD-3-Clause
// coturn's SQLite database, as further lines of its file.
#pragma once

#include "controlplane/relayctl/coturn/coturn_import.h"

// Appends the users, secrets, peer rules and limits that coturn uses for the file's realm. It never
// writes the database. If it cannot read all, it warns and sets file->incomplete.
// old: the replaced file, or NULL. If it has a user-file, it appends only those users who have a
// line in `old` and are missing from that user-file.
// Returns false and the reason if the import has to stop: the database is locked, or it is
// unreadable and the only source of credentials.
bool coturn_database_read(struct coturn_file *file, const struct config *old,
	struct warnings *warnings, char error[static CONFIG_ERROR_SIZE]);
