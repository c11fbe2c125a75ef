// SPDX-License-Identifier: BSD-3-Clause
// Lays the lines from coturn over those of the replaced file; see setup.h. In the first import,
// coturn's file decides. A later one is a three-way merge: it applies what has changed in coturn's
// file since the last record, and keeps what the operator has changed.
#include "controlplane/relayctl/setup/setup.h"

#include "controlplane/relayctl/setup/import_record.h"
#include "lib/config/keys.h"

#include <string.h>

enum { WHOLE = 1 << 20 }; // more than the length of any line

// Tells if the draft has a line of the same key that begins with the same `length` bytes.
static bool has_line(const struct draft *draft, const struct draft_line *line, size_t length)
{
	for (size_t i = 0; i < draft->count; i++)
		if (draft_sets(&draft->lines[i], line->section, line->key) &&
			strncmp(draft->lines[i].text, line->text, length) == 0)
			return true;
	return false;
}

static void drop(struct draft *lines, const char *section, const char *key)
{
	for (size_t i = lines->count; i-- > 0;)
		if (draft_sets(&lines->lines[i], section, key))
			draft_remove_at(lines, i);
}

// ---- the first import ----

// Tells if coturn's file sets a key. A limit of 0 without a source only says that it does not.
static bool is_chosen(const struct draft *lines, const char *section, const char *key)
{
	for (size_t i = 0; i < lines->count; i++) {
		const struct draft_line *line = &lines->lines[i];
		if (draft_sets(line, section, key) &&
			(line->source != 0 || strcmp(line->text + strlen(key), " = 0") != 0))
			return true;
	}
	return false;
}

static void tell_own(struct setup *setup, const char *section, const char *key)
{
	if (draft_has(&setup->kept, section, key))
		status_warn(&setup->warnings,
			"[%s] %s of the replaced file stays, although coturn's file lacks it: "
			"delete it if you do not want it",
			section, key);
}

// Keeps the operator's value unless coturn's file has one.
static void keep_own(struct setup *setup, struct draft *lines, const char *section, const char *key)
{
	if (is_chosen(lines, section, key))
		draft_remove(&setup->kept, section, key);
	else if (draft_has(&setup->kept, section, key))
		drop(lines, section, key);
	tell_own(setup, section, key);
}

// Replaces the keys that coturn's file decides, also by its defaults. All other keys stay.
static void merge_first(struct setup *setup, struct draft *lines)
{
	static const char *const replaced[][18] = {
		{"address", "relay", "loopback", "port", "alternate-port", "stun-ports",
			"relay-ports"},
		{"turn", "enabled", "udp", "stun", "realm", "auth", "secret", "user", "channels",
			"max-lifetime", "permission-lifetime", "channel-lifetime", "nonce-lifetime",
			"default-family", "alternate-server"},
		{"peers", "allow"},
		{"front", "enabled", "port", "listen", "proxy", "min-tls-version"},
	};
	static const char *const limits[] = {
		"quota", "prefix-quota", "total-quota", "allocation-bandwidth", "bandwidth"};
	struct draft *kept = &setup->kept;

	for (size_t i = 0; i < sizeof(replaced) / sizeof(*replaced); i++)
		for (const char *const *key = replaced[i] + 1; *key != NULL; key++)
			draft_remove(kept, replaced[i][0], *key);
	for (size_t i = 0; i < sizeof(limits) / sizeof(*limits); i++)
		keep_own(setup, lines, "turn", limits[i]);
	if (draft_has(kept, "turn", "user-file"))
		drop(lines, "turn", "user-file");
	keep_own(setup, lines, "front", "certificate");
	keep_own(setup, lines, "front", "key-password");
	for (size_t i = 0; i < kept->count; i++)
		if (draft_sets(&kept->lines[i], "peers", "deny") &&
			has_line(lines, &kept->lines[i], WHOLE))
			draft_vacate(&kept->lines[i]);
	tell_own(setup, "peers", "deny");
	if (draft_has(kept, "registration", "enabled"))
		drop(lines, "registration", "enabled");
	else if (setup->served)
		status_warn(&setup->warnings,
			"%s off, because coturn had no such service: change this in the new file "
			"if you want to use relaycall with this relay",
			draft_has(lines, "turn", "enabled")
				? "[registration], [federation] and [services] are"
				: "[registration] is");
}

// ---- later imports ----

struct merge {
	struct setup *setup;
	struct draft *lines;
	struct draft last; // the record of the last import
	struct draft old;  // that of the replaced file's lines
	bool is_guessed;   // `last` is
};

// Merges a list whose lines do not depend on each other.
static void merge_list(struct merge *merge, const char *section, const char *key)
{
	struct draft *kept = &merge->setup->kept, *lines = merge->lines;

	for (size_t i = 0; i < kept->count; i++) {
		struct draft_line *line = &kept->lines[i];
		if (draft_sets(line, section, key) && import_record_has(&merge->last, line) &&
			!has_line(lines, line, WHOLE))
			draft_vacate(line);
	}
	for (size_t i = lines->count; i-- > 0;) {
		const struct draft_line *line = &lines->lines[i];
		if (!draft_sets(line, section, key))
			continue;
		// A user keeps the password that the operator has chosen.
		const size_t length =
			strcmp(key, "user") == 0 ? strcspn(line->text, ":") + 1 : WHOLE;
		if (import_record_has(&merge->last, line) || has_line(kept, line, length))
			draft_remove_at(lines, i);
	}
}

static void merge_key(struct merge *merge, const char *section, const char *key)
{
	struct setup *setup = merge->setup;
	const bool is_edited = !import_record_agree(&merge->old, &merge->last, section, key);
	const bool is_new = !import_record_agree(&setup->record, &merge->last, section, key);
	// Not `allow`: the import cuts its ranges anew, and would open what the operator has
	// closed.
	const bool is_list = strcmp(key, "secret") == 0 || strcmp(key, "user") == 0 ||
			     (strcmp(section, "peers") == 0 && strcmp(key, "deny") == 0);
	const bool may_lack =
		merge->is_guessed ? draft_has(merge->lines, section, key) : is_new && !is_list;
	// The operator fills that file, so the import never changes its path.
	const bool is_own = strcmp(key, "user-file") == 0 && draft_has(&setup->kept, section, key);

	if (is_edited && may_lack && !is_own &&
		!import_record_agree(&merge->old, &setup->record, section, key))
		status_warn(&setup->warnings,
			"[%s] %s keeps your value, although coturn's file gives another: to see "
			"that one, run the import without --replace",
			section, key);
	if (is_list)
		merge_list(merge, section, key);
	else if (is_new && !is_edited && !is_own)
		draft_remove(&setup->kept, section, key);
	else
		drop(merge->lines, section, key);
}

static void merge_again(struct merge *merge)
{
	struct setup *setup = merge->setup;
	const struct config *old = setup->old;

	// Unless it is open or has tokens, auth follows from the secrets and users that remain.
	if (old->turn.enabled && !(old->turn.auth & (CONFIG_AUTH_OPEN | CONFIG_AUTH_TOKEN)))
		draft_remove(&setup->kept, "turn", "auth");
	import_record_add_lines(&merge->old, &setup->kept);
	setup->same_addresses =
		import_record_agree(&setup->record, &merge->last, "address", "listen");
	for (unsigned key = 0; key < config_keys(); key++)
		if ((int)key != config_key_find("address", "listen"))
			merge_key(merge, config_key_section(key), config_key_name(key));
}

// Releases up to 0.4 left no record, but this comment. Without a record, each difference counts as
// an edit, except for a denied range that the file lacks.
static void guess_last(struct merge *merge)
{
	const struct draft *kept = &merge->setup->kept, *record = &merge->setup->record;

	for (size_t i = 0; i < kept->count; i++)
		merge->is_guessed |= strstr(kept->lines[i].comment, "# coturn used no") != NULL;
	if (merge->is_guessed)
		import_record_copy(&merge->last, record);
	draft_remove(&merge->last, "peers", "deny");
}

// ---- both ----

// The listen lines also depend on the machine, so the record has coturn's own values.
static void record_addresses(struct draft *record, const struct coturn_file *file)
{
	static const char *const names[] = {"listening-ip", "relay-ip", "external-ip"};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		for (const struct coturn_line *line = NULL;
			(line = coturn_file_next(file, names[i], line));)
			import_record_add(record, "address", "listen", line->value);
}

// Switches off what relays or stores without TURN's credentials.
static void close_other_services(struct draft *kept, struct draft *last)
{
	draft_remove(last, "registration", "enabled"); // so that the import writes it again
	draft_remove(kept, "registration", "enabled");
	draft_remove(kept, "federation", "mode");
	draft_remove(kept, "services", "enabled");
}

static void remove_credentials(struct setup *setup)
{
	static const char *const keys[] = {"secret", "secret-file", "tenant", "user", "user-file"};

	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
		if (draft_has(&setup->kept, "turn", keys[i]))
			status_warn(&setup->warnings,
				COTURN_UNSERVED
				"clients of [turn] %s in the replaced file: copy those "
				"lines from its .old copy, which the next change overwrites",
				keys[i]);
		draft_remove(&setup->kept, "turn", keys[i]);
	}
	draft_remove(&setup->kept, "credentials", "api-key"); // it needs a secret
}

void relayctl_setup_merge(struct setup *setup, const struct coturn_file *file, struct draft *lines)
{
	struct merge merge = {.setup = setup, .lines = lines};
	struct draft *kept = &setup->kept;

	import_record_add_lines(&setup->record, lines);
	record_addresses(&setup->record, file);
	import_record_take(&merge.last, kept);
	if (merge.last.count == 0)
		guess_last(&merge);
	if (!coturn_import_relays(file) && !draft_has(&merge.last, "turn", "enabled"))
		close_other_services(kept, &merge.last);
	if (merge.last.count > 0)
		merge_again(&merge);
	else
		merge_first(setup, lines);
	// With these two keys, the relay checks no credentials.
	if (draft_has(lines, "turn", "auth") || draft_has(lines, "turn", "enabled"))
		remove_credentials(setup);
	draft_fill(kept, lines);
	draft_take(kept, lines);
	kept->failed |= merge.last.failed || merge.old.failed;
	draft_free(&merge.last);
	draft_free(&merge.old);
}
