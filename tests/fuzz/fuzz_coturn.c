// SPDX-License-Identifier: BSD-3-Clause
// Any text as a turnserver.conf. Held: no line of it becomes another key's, a secret or user that
// is taken is the one that coturn reads, and no allowed range is denied.
//
// Rows of coturn's database may follow behind a NUL. Each has four fields that end with `|`: a
// digit for the table, the realm, a name and a value. The field `~` is NULL.
//
// topic: relayctl
// wrap: sqlite3_open_v2
#include "controlplane/relayctl/coturn/coturn_database.h"
#include "lib/net/ranges.h"
#include "tests/fuzz/demand.h"

#include <sqlite3.h>

#include <errno.h>

static const char *rows, *rows_end;

// Returns the length of the next field, and moves behind it.
static int next_field(const char **field)
{
	const char *end = memchr(rows, '|', (size_t)(rows_end - rows));
	*field = rows;
	rows = end != NULL ? end + 1 : rows_end;
	return (int)((end != NULL ? end : rows_end) - *field);
}

static void insert_row(sqlite3 *database)
{
	static const char *const inserts[] = {"INSERT INTO turnusers_lt VALUES (?1, ?2, ?3)",
		"INSERT INTO turn_secret VALUES (?1, ?3)",
		"INSERT INTO denied_peer_ip VALUES (?1, ?3)",
		"INSERT INTO allowed_peer_ip VALUES (?1, ?3)",
		"INSERT INTO turn_realm_option VALUES (?1, ?2, ?3)"};
	const char *field;
	sqlite3_stmt *insert;

	next_field(&field);
	const size_t table = (uint8_t)(*field - '0') % (sizeof(inserts) / sizeof(*inserts));
	DEMAND(sqlite3_prepare_v2(database, inserts[table], -1, &insert, NULL) == SQLITE_OK);
	for (int column = 1; column <= 3; column++) {
		const int length = next_field(&field);
		if (length != 1 || *field != '~')
			sqlite3_bind_text(insert, column, field, length, NULL);
	}
	DEMAND(sqlite3_step(insert) == SQLITE_DONE);
	sqlite3_finalize(insert);
}

// Opens a database in memory with the input's rows, whatever path the file names.
int __wrap_sqlite3_open_v2(const char *path, sqlite3 **out, int flags, const char *vfs);
int __wrap_sqlite3_open_v2(const char *path, sqlite3 **out, int flags, const char *vfs)
{
	static const char schema[] = "CREATE TABLE turnusers_lt (realm, name, hmackey);"
				     "CREATE TABLE turn_secret (realm, value);"
				     "CREATE TABLE denied_peer_ip (realm, ip_range);"
				     "CREATE TABLE allowed_peer_ip (realm, ip_range);"
				     "CREATE TABLE turn_realm_option (realm, opt, value)";

	(void)path, (void)vfs;
	DEMAND(flags == SQLITE_OPEN_READONLY && sqlite3_open(":memory:", out) == SQLITE_OK);
	DEMAND(sqlite3_exec(*out, schema, NULL, NULL, NULL) == SQLITE_OK);
	while (rows < rows_end)
		insert_row(*out);
	return SQLITE_OK;
}

// Held: no row changes the kind of credentials, or holds a second line.
static void read_database(struct coturn_file *file, struct warnings *warnings)
{
	const enum coturn_auth auth = coturn_import_auth(file);
	const size_t before = file->count;
	char error[CONFIG_ERROR_SIZE];

	DEMAND(coturn_database_read(file, NULL, warnings, error));
	DEMAND(coturn_import_auth(file) == auth);
	for (size_t i = before; i < file->count; i++)
		DEMAND(strpbrk(file->lines[i].value, "\r\n") == NULL);
}

static void refused(void *context, const struct draft_line *line, const char *why)
{
	(void)context;
	DEMAND(line->key != NULL && why[0] != 0);
}

static void judge(const struct coturn_file *file, struct config *config)
{
	DEMAND(config->dataplane.port_count == 0 && config->address.listen_count == 0);
	DEMAND(!config->turn.enabled || !coturn_file_is_on(file, "stun-only"));
	DEMAND(config->turn.auth != CONFIG_AUTH_OPEN || !coturn_file_is_on(file, "lt-cred-mech"));
	for (unsigned i = 0; i < config->turn.secret_count; i++) {
		const struct coturn_line *line = NULL;
		do
			line = coturn_file_next(file, "static-auth-secret", line);
		while (line != NULL && strcmp(line->value, config->turn.secrets[i]) != 0);
		DEMAND(line != NULL);
	}
	for (unsigned i = 0; i < config->turn.user_count; i++) {
		const char *name = config->turn.users[i].name;
		const struct coturn_line *line = NULL;
		do
			line = coturn_file_next(file, "user", line);
		while (line != NULL && (strncmp(line->value, name, strlen(name)) != 0 ||
					       line->value[strlen(name)] != ':'));
		DEMAND(line != NULL);
	}
	const unsigned count = net_ranges_merge(config->peers.deny, config->peers.deny_count);
	for (unsigned i = 0; i < config->peers.allow_count; i++)
		DEMAND(!net_ranges_cover(config->peers.deny, count, &config->peers.allow[i]));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size), error[CONFIG_ERROR_SIZE];
	struct coturn_file file;
	struct coturn_addresses addresses;
	struct draft draft = {0};
	struct warnings warnings = {0};
	struct config *config = NULL;

	DEMAND(text != NULL);
	rows_end = (const char *)data + size;
	rows = strlen(text) < size ? (const char *)data + strlen(text) + 1 : rows_end;
	if (coturn_file_read(text, &file) == 0) {
		if (rows < rows_end)
			read_database(&file, &warnings);
		coturn_import_addresses(&file, &(struct machine){0}, &addresses, &draft);
		coturn_import_ports(&file, &addresses, &draft, &warnings);
		coturn_import_turn(&file, &draft, &warnings);
		coturn_import_peers(&file, &addresses, &draft, &warnings);
		coturn_import_restrictions(&file);
		coturn_unserved_features(&file, &warnings);
		const int result = draft_vacate_invalid(&draft, refused, NULL, &config, error);
		DEMAND(result == 0 || result == -E2BIG);
		if (result == 0)
			judge(&file, config);
	}
	config_free(config);
	warnings_clear(&warnings);
	draft_free(&draft);
	coturn_file_free(&file);
	free(text);
	return 0;
}
