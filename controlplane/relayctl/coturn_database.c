// SPDX-License-Identifier: BSD-3-Clause
// See coturn_database.h.
#include "controlplane/relayctl/coturn_database.h"

#include <sqlite3.h>

#include <ctype.h>
#include <errno.h>
#include <unistd.h>

enum { BUSY_MS = 5000 };

// Each query gives a key of coturn's file, its value, and whether the row holds for the realm ?1.
static const char users[] =
	"SELECT 'user', name || ':0x' || substr(hmackey, 1, 32), realm = ?1 AND realm != '' AND "
	"instr(name, ':') = 0 AND length(hmackey) >= 32 AND substr(hmackey, 1, 32) NOT GLOB "
	"'*[^0-9a-fA-F]*' FROM turnusers_lt";
static const char secrets[] = "SELECT 'static-auth-secret', value, realm = ?1 FROM turn_secret";
static const char rules[] = "SELECT 'denied-peer-ip', ip_range, 1 FROM denied_peer_ip WHERE ?1 = "
			    "'' OR ifnull(realm, '') IN ('', ?1) "
			    "UNION ALL SELECT 'allowed-peer-ip', ip_range, 1 FROM allowed_peer_ip "
			    "WHERE ifnull(realm, '') IN ('', ?1) "
			    "UNION ALL SELECT opt, value, 1 FROM turn_realm_option WHERE realm = "
			    "?1 AND opt IN ('max-bps', 'total-quota', 'user-quota')";

struct reader {
	struct coturn_file *file;
	sqlite3 *database;
	unsigned taken, lost;
};

static bool is_one_line(const char *text)
{
	while (*text != 0 && !iscntrl((unsigned char)*text))
		text++;
	return *text == 0;
}

// Adds a row. Returns false if the relay cannot hold it. A user of the file wins, as in coturn.
static bool take_row(struct reader *reader, const char *key, const char *value)
{
	if (key == NULL || value == NULL || !is_one_line(value))
		return false;
	if (strcmp(key, "user") == 0) {
		const size_t length = strcspn(value, ":");
		unsigned count = 0;
		for (const struct coturn_line *line = NULL;
			(line = coturn_file_next(reader->file, key, line)); count++)
			if (strncmp(line->value, value, length + 1) == 0)
				return true;
		if (count >= CONFIG_USERS_MAX || length >= CONFIG_NAME_SIZE)
			return false;
	}
	reader->taken++;
	return coturn_file_add(reader->file, key, value) != NULL;
}

static bool read_rows(struct reader *reader, const char *query)
{
	const struct coturn_line *realm = coturn_file_last(reader->file, "realm");
	sqlite3_stmt *rows;

	if (sqlite3_prepare_v2(reader->database, query, -1, &rows, NULL) != SQLITE_OK)
		return false;
	const bool bound = sqlite3_bind_text(rows, 1, realm != NULL ? realm->value : "", -1,
				   NULL) == SQLITE_OK;
	while (bound && sqlite3_step(rows) == SQLITE_ROW)
		reader->lost += sqlite3_column_int(rows, 2) == 0 ||
				!take_row(reader, (const char *)sqlite3_column_text(rows, 0),
					(const char *)sqlite3_column_text(rows, 1));
	return sqlite3_finalize(rows) == SQLITE_OK && bound;
}

static bool read_tables(struct reader *reader, const char *path)
{
	const enum coturn_auth auth = coturn_import_auth(reader->file);

	if (sqlite3_open_v2(path, &reader->database, SQLITE_OPEN_READONLY, NULL) != SQLITE_OK)
		return false;
	sqlite3_busy_timeout(reader->database, BUSY_MS);
	// The file belongs to coturn's user, and root reads it: its schema may run nothing.
	sqlite3_db_config(reader->database, SQLITE_DBCONFIG_ENABLE_VIEW, 0, NULL);
	sqlite3_db_config(reader->database, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, NULL);
	if (!read_rows(reader, rules))
		return false;
	reader->file->incomplete = reader->lost > 0;
	return (auth != COTURN_AUTH_USERS || read_rows(reader, users)) &&
	       (auth != COTURN_AUTH_SECRET || read_rows(reader, secrets));
}

// Returns the last line that names a database of any kind, or NULL.
static struct coturn_line *find_line(const struct coturn_file *file)
{
	for (size_t i = file->count; i-- > 0;)
		if (strcmp(file->lines[i].key.name, "db") == 0 ||
			strstr(file->lines[i].key.name, "userdb") != NULL)
			return &file->lines[i];
	return NULL;
}

// Returns the default database, whose path depends on coturn's build, or NULL.
static const char *find_default(void)
{
	static const char *const paths[] = {"/var/lib/turn/turndb", "/var/lib/coturn/turndb",
		"/usr/local/var/db/turndb", "/var/db/turndb"};

	for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++)
		if (access(paths[i], F_OK) == 0 || errno == EACCES)
			return paths[i];
	return NULL;
}

void coturn_database_read(struct coturn_file *file, struct warnings *warnings)
{
	struct coturn_line *line = find_line(file);
	const char *path = line != NULL ? line->value : find_default();
	struct reader reader = {.file = file};

	if (path == NULL || !coturn_import_relays(file))
		return;
	if (line != NULL && line->key.ours == NULL) {
		line->loses = file->incomplete = true;
		return;
	}
	if (!read_tables(&reader, path)) {
		file->incomplete = true;
		status_warn(warnings,
			COTURN_UNSERVED "the users and secrets of coturn's database %.200s: %s; "
					"import as root, or correct userdb in the file",
			path, sqlite3_errmsg(reader.database));
	}
	sqlite3_close(reader.database);
	if (reader.taken > 0)
		status_warn(warnings,
			"%u rows of coturn's database %.200s are copied; turnadmin does not change "
			"the relay, so edit [turn] and [peers] from now on",
			reader.taken, path);
	if (reader.lost > 0)
		status_warn(warnings,
			COTURN_UNSERVED "%u rows of coturn's database: the relay has one realm, "
					"and at most %d users with names of %d bytes without a "
					"colon; compare \"turnadmin -l\" with [turn]",
			reader.lost, CONFIG_USERS_MAX, CONFIG_NAME_SIZE - 1);
}
