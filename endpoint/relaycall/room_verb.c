// SPDX-License-Identifier: BSD-3-Clause
// relaycall room: lists, makes, stores and passes on rooms.
#include "endpoint/relaycall/run.h"
#include "endpoint/transfer.h"

#include <stdio.h>
#include <string.h>

struct room_list {
	struct run run;
	const char *name; // NULL: all
	bool invites, shows_members, found;
	char invitation[ENDPOINT_OFFER_TEXT_MAX];
};

static void print_members(const struct br_event *item)
{
	json_t *fields = output_fields(item);
	const json_t *members = json_object_get(fields, "members");

	output_line("owner     %s",
		br_event_number(item, "own") != 0 ? "you" : br_event_text(item, "owner"));
	for (size_t i = 0; i < json_array_size(members); i++) {
		const char *standing, *name, *shown;
		if (json_unpack(json_array_get(members, i), "{s:s,s:s,s:s}", "standing", &standing,
			    "name", &name, "shown", &shown) != 0)
			continue;
		const bool differs = shown[0] != 0 && strcmp(shown, name) != 0;
		output_line("%-8s  %s%s%s", standing, name, differs ? ", shown as " : "",
			differs ? shown : "");
	}
	json_decref(fields);
}

static bool take_item(void *context, const struct br_event *item)
{
	const char *name = br_event_text(item, "name"), *card = br_event_text(item, "card");
	struct room_list *l = context;

	if (l->name != NULL && strcasecmp(l->name, name) != 0)
		return true;
	l->found = true;
	if (l->invites)
		snprintf(l->invitation, sizeof(l->invitation), "%s",
			br_event_text(item, "invitation"));
	else if (l->run.options->json)
		output_json(output_fields(item));
	else if (l->shows_members)
		print_members(item);
	else if (l->name != NULL)
		output_line("%s", card);
	else
		output_line("%s  at %s", name, br_event_text(item, "relay"));
	return true;
}

static int list(struct room_list *l)
{
	const int code = br_rooms(l->run.br, take_item, l);

	if (code != BR_OK || l->found)
		return code;
	if (l->name != NULL)
		return relaycall_fail(RELAYCALL_USAGE,
			"there is no room \"%s\": list your rooms with relaycall room", l->name);
	if (!l->run.options->json)
		output_line("you have no room; create one with relaycall room new NAME");
	return BR_OK;
}

static bool is(const char *const *words, const char *action, unsigned operands)
{
	return words[0] != NULL && strcasecmp(words[0], action) == 0 && words[operands] != NULL &&
	       words[operands + 1] == NULL;
}

static int invite(const struct relaycall_options *options, const struct room_list *l)
{
	struct relaycall_options sending = *options;
	char contact[ENDPOINT_CONTACT_TEXT_SIZE];

	snprintf(contact, sizeof(contact), "%s", options->operand[2]);
	contact[strcspn(contact, "=")] = 0;
	sending.operand[0] = contact;
	sending.operand[1] = sending.operand[2] = NULL;
	sending.text = l->invitation;
	return relaycall_send(&sending);
}

void relaycall_room_announce(struct run *run)
{
	(void)run_wait(run, br_room_announce(run->br, &run->id));
}

int relaycall_room(const struct relaycall_options *options)
{
	const char *const *words = options->operand;
	const bool decides = is(words, "admit", 2) || is(words, "exclude", 2);
	struct room_list l = {.run.options = options,
		.name = words[1],
		.invites = is(words, "invite", 2),
		.shows_members = decides || is(words, "members", 1)};
	const bool makes = is(words, "new", 1);
	const bool changes = is(words, "add", 2) || is(words, "remove", 1) || decides || l.invites;
	const bool lists = words[0] == NULL || is(words, "list", 0) || l.invites || makes ||
			   l.shows_members || is(words, "show", 1);

	if (is(words, "join", 1))
		return relaycall_room_join(options, words[1]);
	if (!changes && !lists)
		return relaycall_wrong_usage(
			"room needs list; new, show, members, remove or join with NAME; "
			"invite, admit or exclude with NAME PERSON; or add NAME CARD",
			NULL);
	int code = run_open(&l.run);
	if (code == BR_OK && makes)
		code = run_wait(&l.run, br_room_new(l.run.br, words[1], &l.run.id));
	if (code == BR_OK && changes)
		code = br_room_change(l.run.br, words[1], words[0], words[2]);
	if (code == BR_OK && lists)
		code = list(&l);
	if (code == BR_OK && l.invites)
		code = invite(options, &l);
	if (code == BR_OK && (decides || l.invites))
		relaycall_room_announce(&l.run);
	br_close(l.run.br);
	return code;
}
