// SPDX-License-Identifier: BSD-3-Clause
// relayctl service: verbs that a service of the control plane has and this program does not know.
// Words go in, and lines of text or tables come out.

#include "controlplane/relayctl/ask_table.h"
#include "controlplane/relayctl/control_socket.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/print.h"
#include "controlplane/relayctl/relayctl.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// Puts a word behind what is there. False: it does not fit.
static bool add(char *out, size_t size, const char *space, const char *word)
{
	size_t length = strlen(out);
	int added = snprintf(out + length, size - length, "%s%s", space, word);

	return added >= 0 && (size_t)added < size - length;
}

static bool read_words(const struct relayctl_options *options, struct admin_words *out)
{
	*out = (struct admin_words){0};
	bool fits = add(out->service, sizeof(out->service), "", options->words[0]) &&
		    add(out->verb, sizeof(out->verb), "", options->words[1]);

	for (unsigned i = 2; fits && i < options->word_count; i++)
		fits = add(
			out->argument, sizeof(out->argument), i > 2 ? " " : "", options->words[i]);
	return fits;
}

int relayctl_service_lines(const struct relayctl_options *options, struct relayctl_client *client,
	const struct admin_words *words)
{
	struct relayctl_list list = {0};
	int rc = words != NULL ? relayctl_client_list_of(client, ADMIN_SERVICE_RUN, words,
					 sizeof(*words), sizeof(struct admin_line), &list)
			       : relayctl_client_list(client, ADMIN_SERVICE_VERBS,
					 sizeof(struct admin_line), &list);

	if (rc < 0)
		return rc;
	relayctl_clean_lines(list.items, list.count);
	if (options->json)
		rc = relayctl_json_answer(relayctl_json_lines(list.items, list.count));
	else
		relayctl_print_lines(list.items, list.count, stdout);
	free(list.items);
	return rc;
}

// Asks for a table, and prints it. Returns as relayctl_service_lines.
static int print_table(const struct relayctl_options *options, struct relayctl_client *client,
	const struct admin_words *words)
{
	struct relayctl_answer answer;

	relayctl_answer_begin(&answer);
	int rc = relayctl_ask_table(client, words, &answer);
	if (rc == 0 && options->json)
		rc = relayctl_json_answer(relayctl_answer_json(&answer));
	else if (rc == 0)
		relayctl_answer_print(&answer, stdout);
	relayctl_answer_free(&answer);
	return rc;
}

int relayctl_service(const struct relayctl_options *options)
{
	struct relayctl_client *client;
	struct admin_words words;
	bool runs = options->word_count > 0;

	if (runs && !read_words(options, &words))
		return relayctl_wrong_usage("the words are too long for a service's verb", NULL);
	int rc = relayctl_client_open(options->socket, &client);
	if (rc < 0)
		return relayctl_client_explain(options->socket, NULL, rc);
	rc = relayctl_service_lines(options, client, runs ? &words : NULL);
	if (rc == -ENOENT && runs)
		rc = print_table(options, client, &words);
	relayctl_client_close(client);
	if (rc == -ENOENT && runs) {
		fprintf(stderr,
			"relayctl: no service of the relay knows this command: %s %s\n"
			"Try: relayctl service\n",
			words.service, words.verb);
		return RELAYCTL_USAGE;
	}
	return rc < 0 ? relayctl_client_explain(options->socket, "service", rc) : rc;
}

int relayctl_service_table(const struct relayctl_options *options, const char *name,
	const char *service, const char *verb)
{
	struct relayctl_client *client;
	struct admin_words words = {0};
	int rc = relayctl_client_open(options->socket, &client);

	if (rc < 0)
		return relayctl_client_explain(options->socket, NULL, rc);
	snprintf(words.service, sizeof(words.service), "%s", service);
	snprintf(words.verb, sizeof(words.verb), "%s", verb);
	rc = print_table(options, client, &words);
	relayctl_client_close(client);
	return rc < 0 ? relayctl_client_explain(options->socket, name, rc) : rc;
}
