// SPDX-License-Identifier: BSD-3-Clause
// Which clients coturn lets in, and how much they may do. See coturn_import.h.
#include "controlplane/relayctl/coturn/coturn_import.h"

#include <stdlib.h>

enum { HASH_DIGITS = 32, LIFETIME_LEAST = 600, STALE_NONCE_USUAL = 600 };

static void leave_out(const struct coturn_file *file, const char *name, const char *reason)
{
	for (struct coturn_line *line = NULL; (line = coturn_file_next(file, name, line));)
		line->left_out = reason;
}

// Tells if a later line of the same key begins with the same `length` bytes.
static bool comes_again(
	const struct coturn_file *file, const struct coturn_line *line, size_t length)
{
	const struct coturn_line *later = line;
	while ((later = coturn_file_next(file, line->key.name, later)))
		if (strncmp(later->value, line->value, length) == 0)
			return true;
	return false;
}

static void take_secrets(const struct coturn_file *file, struct draft *out)
{
	for (struct coturn_line *line = NULL;
		(line = coturn_file_next(file, "static-auth-secret", line));)
		if (!comes_again(file, line, strlen(line->value) + 1))
			draft_add(out, line->source, "turn", "secret", NULL, "%s%s%s",
				quote_for(line->value), line->value, quote_for(line->value));
}

bool coturn_import_is_hashed(const char *password)
{
	return strncmp(password, "0x", 2) == 0 && strlen(password + 2) == HASH_DIGITS &&
	       strspn(password + 2, "0123456789abcdefABCDEF") == HASH_DIGITS;
}

// Returns whether the password is a hash, which holds the realm.
static bool take_user(const struct coturn_file *file, struct coturn_line *line, struct draft *out)
{
	const size_t length = strcspn(line->value, ":");

	if (line->value[length] == 0) {
		line->left_out = "the value does not have the form NAME:PASSWORD";
		return false;
	}
	if (comes_again(file, line, length + 1)) {
		line->left_out = "a later line has the same user name";
		return false;
	}
	char *name = strndup(line->value, length);
	const char *password = line->value + length + 1;
	password += strspn(password, " \t");
	const char *quote = coturn_import_is_hashed(password) ? "" : quote_for(password);
	out->failed |= name == NULL;
	if (name != NULL)
		draft_add(out, line->source, "turn", "user", NULL, "%s%s%s:%s%s%s", quote_for(name),
			name, quote_for(name), quote, password, quote);
	free(name);
	return coturn_import_is_hashed(password);
}

enum coturn_auth coturn_import_auth(const struct coturn_file *file)
{
	// coturn does not look at the value of use-auth-secret.
	if (coturn_file_last(file, "static-auth-secret") != NULL ||
		coturn_file_last(file, "use-auth-secret") != NULL)
		return COTURN_AUTH_SECRET;
	if (coturn_file_is_on(file, "lt-cred-mech"))
		return COTURN_AUTH_USERS;
	if (coturn_file_is_on(file, "no-auth") && !coturn_file_last(file, "no-auth")->is_option)
		return COTURN_AUTH_NONE;
	return coturn_file_last(file, "user") != NULL ? COTURN_AUTH_USERS : COTURN_AUTH_UNSET;
}

static bool lacks_credentials(const struct coturn_file *file, enum coturn_auth auth)
{
	if (auth == COTURN_AUTH_USERS)
		return !file->is_exported && coturn_file_last(file, "user") == NULL;
	return coturn_file_last(file, "static-auth-secret") == NULL;
}

// Writes no auth line but for open: it follows from the secrets and users that the parser takes.
// Returns whether the realm is a part of some password.
static bool take_credentials(
	const struct coturn_file *file, struct draft *out, struct warnings *warnings)
{
	const enum coturn_auth auth = coturn_import_auth(file);
	bool hashed = false;

	if (auth == COTURN_AUTH_NONE) {
		leave_out(file, "user", "no-auth is set, so coturn does not ask for a password");
		draft_add(out, 0, "turn", "auth", NULL, "open");
		return false;
	}
	if (auth == COTURN_AUTH_UNSET)
		status_warn(warnings, COTURN_UNSERVED
			"clients without credentials: coturn lets everybody in with this file; to "
			"allow that here too, set \"auth = open\" in [turn] and delete the secret");
	else if (!file->has_other_database && lacks_credentials(file, auth))
		status_warn(warnings,
			COTURN_UNSERVED
			"all clients with credentials: no %s was found in the file or in coturn's "
			"database; if turnserver's command line names a database or credentials, "
			"add userdb=FILE or the credentials to the file, and import again",
			auth == COTURN_AUTH_USERS ? "user" : "secret");
	if (auth == COTURN_AUTH_SECRET) {
		leave_out(file, "user", "coturn ignores static users when a shared secret is set");
		leave_out(file, "no-auth",
			"a shared secret is also set, and takes precedence over this line");
		take_secrets(file, out);
		return false;
	}
	if (coturn_file_is_on(file, "lt-cred-mech"))
		leave_out(file, "no-auth", "lt-cred-mech is also set and takes precedence");
	else if (coturn_file_is_on(file, "no-auth"))
		leave_out(file, "no-auth",
			"coturn ignores --no-auth in a file: remove the dashes to let everybody "
			"in");
	for (struct coturn_line *line = NULL; (line = coturn_file_next(file, "user", line));)
		hashed |= take_user(file, line, out);
	if (auth != COTURN_AUTH_USERS)
		return false;
	if (file->has_other_database)
		draft_add(out, 0, "turn", "user-file",
			"Export the users of coturn's database to this file.",
			"/etc/blindrelay/users");
	return hashed || file->has_other_database || file->is_exported;
}

static void take_realm(
	const struct coturn_file *file, bool needed, struct draft *out, struct warnings *warnings)
{
	struct coturn_line *line = coturn_file_last(file, "realm");

	if (line == NULL && needed)
		status_warn(warnings, COTURN_UNSERVED
			"users with a hashed key: the key depends on a realm, but coturn's file "
			"sets no realm; add realm=NAME to that file, and import again");
	if (line == NULL)
		return;
	if (strlen(line->value) > CONFIG_REALM_CHALLENGED_MAX && !needed)
		line->left_out = "a realm may have at most 44 bytes; clients accept any realm that "
				 "the relay announces";
	else
		draft_add(out, line->number, "turn", "realm", NULL, "%s%s%s",
			quote_for(line->value), line->value, quote_for(line->value));
}

// Reads the number as coturn does, up to the first other character. Returns false without a line.
static bool take_limit(
	const struct coturn_file *file, const char *name, const char *key, struct draft *out)
{
	const struct coturn_line *line = coturn_file_last(file, name);

	if (line != NULL)
		draft_add(
			out, line->number, "turn", key, NULL, "%ld", strtol(line->value, NULL, 10));
	return line != NULL;
}

// Takes a rate, which coturn counts in bytes a second.
static void take_rate(
	const struct coturn_file *file, const char *name, const char *key, struct draft *out)
{
	const struct coturn_line *line = coturn_file_last(file, name);
	const unsigned long bytes = line != NULL ? strtoul(line->value, NULL, 10) : 0;

	if (bytes != 0)
		draft_add(out, line->number, "turn", key, NULL, "%.0fbit", 8 * (double)bytes);
}

static void take_lifetime(const struct coturn_file *file, struct draft *out)
{
	struct coturn_line *line = coturn_file_last(file, "max-allocate-lifetime");

	if (line == NULL || line->value[0] == 0)
		return;
	long seconds = strtol(line->value, NULL, 10);
	if (seconds < LIFETIME_LEAST) {
		line->left_out = "the value is too low, so [turn] max-lifetime is set to its "
				 "minimum, 600 seconds";
		seconds = LIFETIME_LEAST;
	}
	draft_add(out, line->number, "turn", "max-lifetime", NULL, "%ld", seconds);
}

// Takes the lifetime of permissions or channels, which has the same name and default here.
static void take_timer(const struct coturn_file *file, const char *name, struct draft *out)
{
	struct coturn_line *line = coturn_file_last(file, name);

	if (line == NULL || line->value[0] == 0)
		return;
	long seconds = strtol(line->value, NULL, 10);
	if (seconds < 1) {
		line->left_out = "the value is below one second, so the default applies";
		return;
	}
	if (seconds > CONFIG_LIFETIME_MAX) {
		line->left_out = "the value is too high, so the maximum of one day applies";
		seconds = CONFIG_LIFETIME_MAX;
	}
	draft_add(out, line->number, "turn", name, NULL, "%ld", seconds);
}

static void take_stale_nonce(const struct coturn_file *file, struct draft *out)
{
	struct coturn_line *line = coturn_file_last(file, "stale-nonce");

	if (line == NULL)
		return;
	long seconds = line->value[0] != 0 ? strtol(line->value, NULL, 10) : STALE_NONCE_USUAL;
	if (seconds < 0 || seconds > CONFIG_NONCE_LIFETIME_MAX) {
		line->left_out = "the value is not between 0 and 3600, so a nonce lasts as long as "
				 "its allocation";
		seconds = 0;
	}
	draft_add(out, line->number, "turn", "nonce-lifetime", NULL, "%ld", seconds);
}

static void take_limits(const struct coturn_file *file, struct draft *out)
{
	struct coturn_line *family = coturn_file_last(file, "allocation-default-address-family");

	if (!take_limit(file, "user-quota", "quota", out))
		draft_add(out, 0, "turn", "quota", "coturn had no allocation limit per user.", "0");
	draft_add(out, 0, "turn", "prefix-quota",
		"coturn had no allocation limit per client network.", "0");
	take_limit(file, "total-quota", "total-quota", out);
	take_rate(file, "max-bps", "allocation-bandwidth", out);
	take_rate(file, "bps-capacity", "bandwidth", out);
	take_lifetime(file, out);
	take_timer(file, "permission-lifetime", out);
	take_timer(file, "channel-lifetime", out);
	take_stale_nonce(file, out);
	if (family != NULL && strcmp(family->value, "ipv6") == 0)
		draft_add(out, family->number, "turn", "default-family", NULL, "ipv6");
	else if (coturn_file_is_on(file, "keep-address-family") ||
		 (family != NULL && strcmp(family->value, "keep") == 0))
		draft_add(out, 0, "turn", "default-family", NULL, "client");
}

// Warns of limits like 1.000 or 10M, of which coturn and the import read only the first digits.
static void warn_of_cut_numbers(const struct coturn_file *file, struct warnings *warnings)
{
	static const char *const names[] = {"user-quota", "total-quota", "max-bps", "bps-capacity",
		"max-allocate-lifetime", "permission-lifetime", "channel-lifetime", "stale-nonce"};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		const struct coturn_line *line = coturn_file_last(file, names[i]);
		char *end;
		if (line == NULL)
			continue;
		const long number = strtol(line->value, &end, 10);
		if (*end != 0)
			status_warn(warnings,
				"line %u: %s is read as %ld, because coturn ignores all from the "
				"first separator or unit on: write only digits if you meant "
				"another number",
				line->number, names[i], number);
	}
}

void coturn_import_turn(
	const struct coturn_file *file, struct draft *out, struct warnings *warnings)
{
	static const char *const unused[] = {"no-auth", "lt-cred-mech", "use-auth-secret",
		"static-auth-secret", "user", "realm", "user-quota", "total-quota",
		"max-allocate-lifetime", "allocation-default-address-family", "relay-ip", "max-bps",
		"bps-capacity", "keep-address-family", "userdb", "db", "permission-lifetime",
		"channel-lifetime", "stale-nonce"};

	if (!coturn_import_relays(file)) {
		draft_add(out, 0, "turn", "enabled", "coturn did not relay UDP.", "no");
		for (size_t i = 0; i < sizeof(unused) / sizeof(*unused); i++)
			leave_out(file, unused[i], "the relay serves STUN only");
		return;
	}
	take_realm(file, take_credentials(file, out, warnings), out, warnings);
	take_limits(file, out);
	warn_of_cut_numbers(file, warnings);
}
