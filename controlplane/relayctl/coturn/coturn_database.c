// SPDX-License-Identifier: BSD-3-Clause
// See coturn_database.h.
#include "controlplane/relayctl/coturn/coturn_database.h"

#include "lib/config/user_file.h"

#include <sqlite3.h>

#include <ctype.h>
#include <errno.h>
#include <unistd.h>

enum { BUSY_MS = 5000, NAMED_MAX = 100, NAME_SIZE = 176 };

// Each query gives a key of coturn's file, its value, the row's name for messages, and its realm.
// ?1 is the file's realm.
enum { COLUMN_KEY, COLUMN_VALUE, COLUMN_NAME, COLUMN_REALM };
static const char users[] =
	"SELECT 'user', name || ':0x' || substr(hmackey, 1, 32), "
	"'user \"' || substr(ifnull(name, ''), 1, 80) || '\"', realm FROM turnusers_lt";
static const char secrets[] =
	"SELECT 'static-auth-secret', value, 'the secret with rowid ' || rowid, realm "
	"FROM turn_secret ORDER BY rowid";
static const char rules[] =
	"SELECT 'denied-peer-ip', ip_range, 'a denied peer', ?1 FROM denied_peer_ip "
	"WHERE ?1 = '' OR ifnull(realm, '') IN ('', ?1) UNION ALL "
	"SELECT 'allowed-peer-ip', ip_range, 'an allowed peer', ?1 FROM allowed_peer_ip "
	"WHERE ifnull(realm, '') IN ('', ?1) UNION ALL "
	"SELECT opt, value, opt, ?1 FROM turn_realm_option WHERE realm = ?1 "
	"AND opt COLLATE BINARY IN ('max-bps', 'total-quota', 'user-quota')";

struct reader {
	struct coturn_file *file;
	struct warnings *warnings;
	const char *realm;
	const struct config *old;   // the replaced file, if it has a user-file; else NULL
	struct user_table exported; // the users of that user-file
	sqlite3 *database;
	unsigned taken, lost;
};

static bool is_one_line(const char *text)
{
	while (*text != 0 && !iscntrl((unsigned char)*text))
		text++;
	return *text == 0;
}

static const char *text_of(sqlite3_stmt *row, int column)
{
	const char *text = (const char *)sqlite3_column_text(row, column);

	return text != NULL ? text : "";
}

static unsigned count_lines(
	const struct coturn_file *file, const char *key, const char *start, size_t length)
{
	unsigned count = 0;

	for (const struct coturn_line *line = NULL; (line = coturn_file_next(file, key, line));)
		count += strncmp(line->value, start, length) == 0;
	return count;
}

static bool is_exported(const struct reader *reader, const char *name, size_t length)
{
	uint8_t key[USER_KEY_SIZE];
	const bool found = user_table_find(&reader->exported, name, length, key);

	explicit_bzero(key, sizeof(key));
	return found;
}

static bool has_user_line(const struct config *config, const char *name, size_t length)
{
	for (unsigned i = 0; i < config->turn.user_count; i++)
		if (strlen(config->turn.users[i].name) == length &&
			memcmp(config->turn.users[i].name, name, length) == 0)
			return true;
	return false;
}

// Returns why the relay cannot hold a user, or NULL. value: NAME:0xKEY.
static const char *check_user(const struct reader *reader, const char *value)
{
	const char *colon = strchr(value, ':');

	// A new line would win over each later export, also over one that removes the user.
	if (reader->old != NULL && !has_user_line(reader->old, value, strcspn(value, ":")))
		return "[turn] user-file lacks this user; export the users again";
	if (reader->realm[0] == 0)
		return "the user's key depends on a realm, but coturn's configuration file sets no "
		       "realm";
	if (colon != strrchr(value, ':'))
		return "the user name contains a colon; rename the user";
	if (colon == NULL || !coturn_import_is_hashed(colon + 1))
		return "the user's key is damaged; add the name and password to [turn] user";
	if (colon - value >= CONFIG_NAME_SIZE)
		return "the user name is too long; choose a shorter name";
	if (count_lines(reader->file, "user", "", 0) >= CONFIG_USERS_MAX)
		return "[turn] user already has the maximum number of entries; export the users to "
		       "[turn] user-file";
	return NULL;
}

// Adds a row. Returns why the relay cannot hold it, or NULL. A user of the file wins, as in coturn.
static const char *take_row(struct reader *reader, sqlite3_stmt *row, const char *name)
{
	const char *key = text_of(row, COLUMN_KEY), *value = text_of(row, COLUMN_VALUE);
	const bool is_user = strcmp(key, "user") == 0;

	if (sqlite3_column_type(row, COLUMN_REALM) == SQLITE_NULL ||
		strcmp(text_of(row, COLUMN_REALM), reader->realm) != 0)
		return "the relay serves only the realm that coturn's configuration file sets";
	if (value[0] == 0 || !is_one_line(value))
		return "the value is empty or contains a control character";
	const char *colon = strrchr(value, ':');
	if (is_user && colon != NULL &&
		(is_exported(reader, value, (size_t)(colon - value)) ||
			count_lines(reader->file, key, value, (size_t)(colon - value) + 1) > 0))
		return NULL;
	const char *why = is_user ? check_user(reader, value) : NULL;
	if (why != NULL)
		return why;
	struct coturn_line *line = coturn_file_add(reader->file, key, value);
	if (line == NULL)
		return "the database has too many rows";
	line->row = strdup(name);
	reader->taken++;
	return NULL;
}

static bool read_rows(struct reader *reader, const char *query)
{
	char name[NAME_SIZE];
	sqlite3_stmt *rows;

	if (sqlite3_prepare_v2(reader->database, query, -1, &rows, NULL) != SQLITE_OK)
		return false;
	const bool bound = sqlite3_bind_parameter_count(rows) == 0 ||
			   sqlite3_bind_text(rows, 1, reader->realm, -1, NULL) == SQLITE_OK;
	while (bound && sqlite3_step(rows) == SQLITE_ROW) {
		snprintf(name, sizeof(name), "%.90s of realm \"%.44s\" in coturn's database",
			text_of(rows, COLUMN_NAME), text_of(rows, COLUMN_REALM));
		const char *why = take_row(reader, rows, name);
		if (why != NULL && reader->lost++ < NAMED_MAX)
			status_warn(reader->warnings, COTURN_UNSERVED "%s: %s", name, why);
	}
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
		if (!file->lines[i].ignored &&
			(strcmp(file->lines[i].key.name, "db") == 0 ||
				strstr(file->lines[i].key.name, "userdb") != NULL))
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

// Tells if a failed read stops the import. If the file is missing or no database, coturn has no
// clients from it either.
static bool must_stop(const struct reader *reader, const char *path)
{
	const int code = sqlite3_errcode(reader->database);
	const enum coturn_auth auth = coturn_import_auth(reader->file);

	if (code == SQLITE_NOTADB || (access(path, F_OK) != 0 && errno == ENOENT))
		return false;
	return code == SQLITE_BUSY ||
	       (auth == COTURN_AUTH_USERS && !coturn_file_last(reader->file, "user")) ||
	       (auth == COTURN_AUTH_SECRET &&
		       !coturn_file_last(reader->file, "static-auth-secret"));
}

static void read_exported(struct reader *reader, const struct config *old)
{
	char trouble[USER_FILE_TROUBLE_SIZE];

	if (old == NULL || old->turn.user_file[0] == 0)
		return;
	reader->old = old;
	reader->file->is_exported =
		user_file_read(old->turn.user_file, &reader->exported, trouble) == 0 &&
		reader->exported.count > 0;
	if (trouble[0] != 0)
		status_warn(
			reader->warnings, "[turn] user-file %s: %s", old->turn.user_file, trouble);
}

bool coturn_database_read(struct coturn_file *file, const struct config *old,
	struct warnings *warnings, char error[static CONFIG_ERROR_SIZE])
{
	const struct coturn_line *realm = coturn_file_last(file, "realm");
	struct coturn_line *line = find_line(file);
	const char *path = line != NULL ? line->value : find_default();
	struct reader reader = {
		.file = file, .warnings = warnings, .realm = realm != NULL ? realm->value : ""};
	bool stops = false;

	if (path == NULL || !coturn_import_relays(file))
		return true;
	if (line != NULL && line->key.ours == NULL) {
		line->loses = file->incomplete = file->has_other_database = true;
		return true;
	}
	read_exported(&reader, old);
	if (!read_tables(&reader, path)) {
		file->incomplete = true;
		stops = must_stop(&reader, path);
		snprintf(error, CONFIG_ERROR_SIZE,
			"the users and secrets of coturn's database %.200s cannot be read: %s; %s",
			path, sqlite3_errmsg(reader.database),
			sqlite3_errcode(reader.database) == SQLITE_BUSY
				? "import again when the program that is writing to the database "
				  "has finished"
				: "run the import as root, or correct userdb in coturn's "
				  "configuration file");
		status_warn(warnings, COTURN_UNSERVED "%s", error);
	}
	sqlite3_close(reader.database);
	user_table_clear(&reader.exported);
	if (reader.taken > 0)
		status_warn(warnings,
			"%u rows of coturn's database %.200s were imported; later changes with "
			"turnadmin do not affect the relay, so edit [turn] and [peers] from now on",
			reader.taken, path);
	if (reader.lost > NAMED_MAX)
		status_warn(warnings,
			COTURN_UNSERVED "%u further rows of coturn's database: compare the output "
					"of \"turnadmin -l\" and \"turnadmin -S\" with [turn]",
			reader.lost - NAMED_MAX);
	return !stops;
}
