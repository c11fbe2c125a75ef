// SPDX-License-Identifier: BSD-3-Clause
// relaycall contacts: who is in the book, and changes of it.
#include "endpoint/account/lan_card.h"
#include "endpoint/account/card_json.h"
#include "endpoint/account/contacts.h"
#include "endpoint/io/file_storage.h"
#include "endpoint/account/safety_number.h"
#include "endpoint/relaycall/output.h"

#include <jansson.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

// Makes no identity.
static bool is_own(const struct relaycall_options *options, const struct endpoint_contact *contact)
{
	char error[IDENTITY_ERROR_SIZE];
	struct endpoint_contact own;
	struct identity identity;
	bool made;

	if (access(relaycall_files(options)->identity, F_OK) != 0 ||
		identity_load(&identity, &relaycall_files(options)->storage, &made, error) != 0)
		return false;
	identity_contact(&identity, &own);
	identity_wipe(&identity);
	return memcmp(own.identity_key, contact->identity_key, ENDPOINT_KEY_SIZE) == 0;
}

// ---- showing ----

// Columns of UTF-8 on a terminal, as far as characters are one column wide.
static int columns(const char *text)
{
	int count = 0;
	for (; *text != 0; text++)
		count += (*text & 0xc0) != 0x80;
	return count;
}

static int list(const struct contacts *book, bool json)
{
	char fingerprint[ENDPOINT_CONTACT_FINGERPRINT_SIZE], number[SAFETY_NUMBER_SIZE];
	int widest = 0;

	for (size_t i = 0; i < book->count; i++) {
		int wide = columns(book->entries[i].name);
		widest = wide > widest ? wide : widest;
	}
	for (size_t i = 0; i < book->count; i++) {
		const struct contacts_entry *entry = &book->entries[i];
		const struct endpoint_contact card = contacts_entry_card(entry);
		if (json)
			output_json(card_json_entry(entry));
		else
			printf("%s%*s  %s  %s  %s%s%s\n", entry->name,
				widest - columns(entry->name), "",
				endpoint_contact_fingerprint(entry->identity_key, fingerprint),
				safety_number(&card, number), privacy_name(privacy_of(entry)),
				entry->covered ? ", covered" : "",
				entry->blocked ? "  blocked" : "");
	}
	if (book->count == 0 && !json)
		fputs("relaycall: no contacts yet: add one with relaycall contacts add NAME CARD\n",
			stderr);
	return RELAYCALL_OK;
}

// Prints each block in the form that `contacts unblock` takes.
static int list_blocked(const struct contacts *book, bool json)
{
	for (size_t i = 0; i < book->marks.count; i++) {
		const struct mark *mark = &book->marks.all[i];
		uint8_t key[ENDPOINT_KEY_SIZE];
		char name[CONTACTS_NAME_MAX + 1];

		if (strcmp(mark->kind, MARK_BLOCKED) != 0)
			continue;
		const struct contacts_entry *entry = identity_key_parse(mark->value, key)
							     ? contacts_find_identity(book, key)
							     : NULL;
		if (entry != NULL)
			snprintf(name, sizeof(name), "%s", entry->name);
		else
			snprintf(name, sizeof(name), "unknown %s", mark->value);
		if (json)
			output_json(json_pack("{s:s,s:b}", "name", name, "known", entry != NULL));
		else
			puts(name);
	}
	return RELAYCALL_OK;
}

static void card_print_relays(const struct endpoint_contact *contact, const char *indent, FILE *out)
{
	char text[ENDPOINT_CONTACT_NAME_MAX + 8];

	if (lan_card_has_no_relay(contact)) {
		fprintf(out, "%snone; this contact is reachable only on the LAN\n", indent);
		return;
	}
	for (size_t i = 0; i < contact->relay_count; i++) {
		const struct endpoint_contact_relay *relay = &contact->relays[i];
		fputs(indent, out);
		for (size_t k = 0; k < relay->address_count; k++)
			fprintf(out, "%s%s", k == 0 ? "" : ", ",
				endpoint_contact_address_format(
					&relay->addresses[k], text, sizeof(text)));
		fputs(relay->has_key ? "\n" : " (its key is not known)\n", out);
	}
}

static int show(const struct contacts *book, const char *name, bool json)
{
	const struct contacts_entry *entry = contacts_find_name(book, name);
	char text[ENDPOINT_CONTACT_TEXT_SIZE];

	if (entry == NULL)
		return relaycall_fail(RELAYCALL_FAILED,
			"there is no contact \"%s\": list your contacts with relaycall contacts",
			name);
	if (json) {
		output_json(card_json_entry(entry));
		return RELAYCALL_OK;
	}
	const struct endpoint_contact card = contacts_entry_card(entry);
	printf("name         %s\n", entry->name);
	printf("fingerprint  %s\n", endpoint_contact_fingerprint(entry->identity_key, text));
	printf("safety no.   %s\n", safety_number(&card, text));
	printf("privacy      %s%s\n", privacy_name(privacy_of(entry)),
		entry->covered ? ", covered" : "");
	if (entry->blocked)
		puts("blocked      yes");
	card_print_relays(&card, "relay        ", stdout);
	endpoint_contact_format(&card, text);
	printf("card         %s\n", text);
	return RELAYCALL_OK;
}

// ---- changing ----

static int change(struct contacts_store *store, const struct contacts *book,
	const struct relaycall_options *options,
	int (*make)(struct contacts_store *store, const char *name,
		const struct endpoint_contact *contact, char *error),
	const char *result)
{
	char error[CONTACTS_ERROR_SIZE], fingerprint[ENDPOINT_CONTACT_FINGERPRINT_SIZE];
	char key[MARK_VALUE_SIZE], number[SAFETY_NUMBER_SIZE];
	const char *name = options->operand[1];
	struct endpoint_contact contact;

	if (contacts_card(options->operand[2], &contact, error) != 0)
		return relaycall_fail(RELAYCALL_USAGE, "%s",
			endpoint_contact_parse(name, &contact) == 0
				? "the name comes first, then the card"
				: error);
	if (make(store, name, &contact, error) != 0)
		return relaycall_fail(
			contacts_name_valid(name) ? RELAYCALL_FAILED : RELAYCALL_USAGE, "%s",
			error);
	if (is_own(options, &contact))
		relaycall_fail(0,
			"this card is your own; to replace it with the card of %s, run: relaycall "
			"contacts accept %s CARD",
			name, name);
	const struct contacts_entry *before = contacts_find_name(book, name);
	if ((before != NULL && before->blocked) ||
		marks_has(&book->marks, MARK_BLOCKED, marks_key(contact.identity_key, key)))
		relaycall_fail(0, "%s is blocked; to unblock, run: relaycall contacts unblock %s",
			name, name);
	endpoint_contact_fingerprint(contact.identity_key, fingerprint);
	safety_number(&contact, number);
	if (options->json)
		output_json(json_pack("{s:s,s:s,s:s,s:s}", "result", result, "name", name,
			"fingerprint", fingerprint, "safety_number", number));
	else
		printf("%s %s, fingerprint %s\n"
		       "safety number %s\n"
		       "Compare it with the safety number that %s sees with `relaycall id "
		       "--fingerprint`.\n",
			result, name, fingerprint, number, name);
	return RELAYCALL_OK;
}

static int drop(struct contacts_store *store, const struct relaycall_options *options)
{
	char error[CONTACTS_ERROR_SIZE];
	const char *name = options->operand[1];

	if (contacts_remove(store, name, error) != 0)
		return relaycall_fail(RELAYCALL_FAILED, "%s", error);
	if (options->json)
		output_json(json_pack("{s:s,s:s}", "result", "removed", "name", name));
	else
		printf("removed %s\n", name);
	return RELAYCALL_OK;
}

static int hide(struct contacts_store *store, const struct relaycall_options *options, bool hidden,
	bool covered, const char *result)
{
	char error[CONTACTS_ERROR_SIZE];
	const char *name = options->operand[1];

	if (contacts_hide(store, name, hidden, covered, error) != 0)
		return relaycall_fail(RELAYCALL_FAILED, "%s", error);
	if (options->json)
		output_json(json_pack("{s:s,s:s}", "result", result, "name", name));
	else
		printf("calls to %s are %s from now on\n", name, result);
	return RELAYCALL_OK;
}

static int set_privacy(struct contacts_store *store, const struct relaycall_options *options)
{
	char error[CONTACTS_ERROR_SIZE];
	const char *name = options->operand[1];
	enum privacy privacy;

	if (!privacy_parse(options->operand[2], &privacy))
		return relaycall_fail(RELAYCALL_USAGE,
			"there is no privacy setting \"%s\": give direct, relay or hidden",
			options->operand[2]);
	if (contacts_set_privacy(store, name, privacy, error) != 0)
		return relaycall_fail(RELAYCALL_FAILED, "%s", error);
	if (options->json)
		output_json(json_pack("{s:s,s:s,s:s}", "result", "set", "name", name, "privacy",
			privacy_name(privacy)));
	else
		printf("the privacy setting of %s is %s from now on\n", name,
			privacy_name(privacy));
	return RELAYCALL_OK;
}

static int block(
	struct contacts_store *store, const struct relaycall_options *options, bool blocked)
{
	char error[CONTACTS_ERROR_SIZE];
	const char *word = options->operand[1], *result = blocked ? "blocked" : "unblocked";

	if (contacts_block(store, word, blocked, error) != 0)
		return relaycall_fail(RELAYCALL_FAILED, "%s", error);
	if (options->json)
		output_json(json_pack("{s:s,s:s}", "result", result, "name", word));
	else
		printf("%s %s\n", result, word);
	return RELAYCALL_OK;
}

// ---- the verb ----

enum action {
	LIST,
	SHOW,
	ADD,
	ACCEPT,
	REMOVE,
	PRIVACY,
	HIDE,
	UNHIDE,
	COVER,
	UNCOVER,
	BLOCK,
	UNBLOCK,
	BLOCKED
};

static const struct {
	const char *word;
	int operands; // behind it
} actions[] = {
	[LIST] = {"list", 0},
	[SHOW] = {"show", 1},
	[ADD] = {"add", 2},
	[ACCEPT] = {"accept", 2},
	[REMOVE] = {"remove", 1},
	[PRIVACY] = {"privacy", 2},
	[HIDE] = {"hide", 1},
	[UNHIDE] = {"unhide", 1},
	[COVER] = {"cover", 1},
	[UNCOVER] = {"uncover", 1},
	[BLOCK] = {"block", 1},
	[UNBLOCK] = {"unblock", 1},
	[BLOCKED] = {"blocked", 0},
};

static int find_action(const char *const operand[4])
{
	int given = 0;

	if (operand[0] == NULL)
		return LIST;
	while (given < 3 && operand[given + 1] != NULL)
		given++;
	for (unsigned i = 0; i < sizeof(actions) / sizeof(actions[0]); i++)
		if (strcmp(operand[0], actions[i].word) == 0 && given == actions[i].operands)
			return (int)i;
	return -1;
}

int relaycall_contacts(const struct relaycall_options *options)
{
	struct contacts_store store = {.storage = &relaycall_files(options)->storage};
	const struct contacts *book;

	int action = find_action(options->operand);
	if (action < 0)
		return relaycall_fail(RELAYCALL_USAGE,
			"contacts [list], contacts show NAME, contacts add NAME CARD,\n"
			"           contacts accept NAME CARD, contacts remove NAME,\n"
			"           contacts privacy NAME direct|relay|hidden,\n"
			"           contacts hide NAME, contacts unhide NAME,\n"
			"           contacts block|unblock NAME|CARD|\"unknown ...\", contacts "
			"blocked,\n"
			"           contacts cover NAME, or contacts uncover NAME");
	char error[CONTACTS_ERROR_SIZE];
	if (contacts_hold(&store, &book, error) != 0)
		return relaycall_fail(RELAYCALL_FAILED, "%s", error);
	int code;
	switch (action) {
	case LIST:
		code = list(book, options->json);
		break;
	case SHOW:
		code = show(book, options->operand[1], options->json);
		break;
	case ADD:
		code = change(&store, book, options, contacts_add, "added");
		break;
	case ACCEPT:
		code = change(&store, book, options, contacts_accept, "accepted");
		break;
	case PRIVACY:
		code = set_privacy(&store, options);
		break;
	case HIDE:
		code = hide(&store, options, true, false, "hidden");
		break;
	case UNHIDE:
		code = hide(&store, options, false, false, "not hidden");
		break;
	case COVER:
		code = hide(&store, options, true, true, "hidden and covered");
		break;
	case UNCOVER:
		code = hide(&store, options, true, false, "hidden and not covered");
		break;
	case BLOCK:
	case UNBLOCK:
		code = block(&store, options, action == BLOCK);
		break;
	case BLOCKED:
		code = list_blocked(book, options->json);
		break;
	default:
		code = drop(&store, options);
		break;
	}
	contacts_release(book);
	contacts_store_clear(&store);
	return code;
}
