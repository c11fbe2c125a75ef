// SPDX-License-Identifier: BSD-3-Clause
// Plays scenario.txt with two clients, through client.h alone.
#pragma once

#include "endpoint/client.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SCENARIO_TEXT_SIZE = 4096, SCENARIO_WAIT_MS = 120000, SCENARIO_STEP_MS = 20 };

// Opens the client of person 0 or 1, with its relay, and with the same storage each time.
typedef struct br *scenario_open_fn(unsigned person, br_event_fn *event, void *context);

struct scenario {
	scenario_open_fn *open;
	struct br *clients[2];
	FILE *events;
	int64_t number; // of the message that br_inbox has given; -1: none
};

static bool scenario_note(void *context, const struct br_event *event)
{
	struct scenario *s = context;
	const enum br_event_type type = br_event_type(event);
	const char *name = br_event_text(event, "name");

	s->number = br_event_number(event, "number");
	name = name != NULL ? name : "stranger";
	if (type == BR_TEXT || type == BR_BYTES)
		fprintf(s->events, "> %s %.*s from %.*s %s card\n",
			type == BR_TEXT ? "text" : "bytes", (int)br_event_number(event, "bytes"),
			(const char *)br_event_data(event), (int)strcspn(name, "-"), name,
			br_event_text(event, "card") != NULL ? "with" : "without");
	else if (type == BR_RECEIPT || type == BR_ITEM)
		fprintf(s->events, "> %s%s\n", type == BR_RECEIPT ? "receipt " : "",
			br_event_text(event, "state"));
	else if (type == BR_STORED || type == BR_FAILED)
		fprintf(s->events, "> %s\n",
			type == BR_STORED ? "stored" : br_event_text(event, "reason"));
	return true;
}

static bool scenario_open(struct scenario *s, unsigned person)
{
	br_close(s->clients[person]);
	struct br *br = s->clients[person] = s->open(person, scenario_note, s);
	return br != NULL && br_set(br, "inbox", "yes") == BR_OK &&
	       br_set(br, "introduce", "yes") == BR_OK;
}

// Notes the oldest message of the inbox. Returns false if there is none.
static bool scenario_read(struct scenario *s, struct br *br)
{
	s->number = -1;
	return br_inbox(br, scenario_note, s) == BR_OK && s->number >= 0;
}

static bool scenario_fetch(struct scenario *s, struct br *br)
{
	br_id id;
	bool good = br_sync(br, &id) == BR_OK && br_wait(br, id, SCENARIO_WAIT_MS) == BR_OK;

	while (good && scenario_read(s, br))
		good = br_inbox_done(br, s->number) == BR_OK;
	return good;
}

static bool scenario_peek(struct scenario *s, struct br *br)
{
	br_id id;
	bool good = br_receive(br, &id) == BR_OK;

	for (int ms = 0; good && !scenario_read(s, br); ms += SCENARIO_STEP_MS)
		good = ms < SCENARIO_WAIT_MS && br_wait(br, id, SCENARIO_STEP_MS) == BR_RUNNING;
	return good && br_end(br, id) == BR_OK && br_wait(br, id, SCENARIO_WAIT_MS) == BR_OK;
}

static bool scenario_send(struct br *br, const char *card, char *words)
{
	for (const char *word; (word = strsep(&words, " ")) != NULL;)
		if ((word[0] == '+' ? br_send_bytes(br, card, word + 1, strlen(word + 1), NULL)
				    : br_send_text(br, card, word, BR_LATER, NULL)) != BR_OK)
			return false;
	return br_wait(br, 0, SCENARIO_WAIT_MS) == BR_OK;
}

static bool scenario_command(struct scenario *s, char *words)
{
	const unsigned person = strcmp(strsep(&words, " "), "bob") == 0;
	const char *command = strsep(&words, " "), *card = br_card(s->clients[!person]);
	struct br *br = s->clients[person];

	if (strcmp(command, "send") == 0)
		return scenario_send(br, card, words);
	if (strcmp(command, "fetch") == 0)
		return scenario_fetch(s, br);
	if (strcmp(command, "peek") == 0)
		return scenario_peek(s, br);
	if (strcmp(command, "reopen") == 0)
		return scenario_open(s, person);
	if (strcmp(command, "sent") == 0)
		return br_outbox(br, scenario_note, s) == BR_OK;
	return br_contact_change(
		       br, "friend", command, strcmp(command, "add") == 0 ? card : NULL) == BR_OK;
}

// Returns true if each command gives its events. Otherwise it prints what has happened.
static bool scenario_run(const char *path, scenario_open_fn *open_client)
{
	char line[256], wanted[SCENARIO_TEXT_SIZE] = "", got[SCENARIO_TEXT_SIZE] = "";
	FILE *script = fopen(path, "r");

	if (script == NULL)
		return false;
	struct scenario s = {.open = open_client, .events = fmemopen(got, sizeof(got) - 1, "w")};
	bool good = true;
	for (unsigned person = 0; good && person < 2; person++)
		good = scenario_open(&s, person) && scenario_fetch(&s, s.clients[person]);
	while (good && fgets(line, sizeof(line), script) != NULL) {
		if (line[0] == '#' || line[0] == '\n')
			continue;
		strncat(wanted, line, sizeof(wanted) - strlen(wanted) - 1);
		if (line[0] == '>')
			continue;
		fputs(line, s.events);
		line[strcspn(line, "\n")] = 0;
		good = scenario_command(&s, line);
	}
	fflush(s.events);
	good = good && strcmp(wanted, got) == 0;
	if (!good)
		fprintf(stderr, "%salice: %s\nbob: %s\n", got, br_error(s.clients[0]),
			br_error(s.clients[1]));
	br_close(s.clients[0]);
	br_close(s.clients[1]);
	fclose(s.events);
	fclose(script);
	return good;
}
