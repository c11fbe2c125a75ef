// SPDX-License-Identifier: BSD-3-Clause
// relaycall id: who we are, as a card for others, in text or as a code. Makes the identity at first
// use and notes the relays that it is given.
#include "endpoint/account/card_json.h"
#include "endpoint/account/contacts.h"
#include "endpoint/account/lan_card.h"
#include "endpoint/io/file_storage.h"
#include "endpoint/account/safety_number.h"
#include "endpoint/relaycall/qr.h"
#include "endpoint/relaycall/run.h"

#include <jansson.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

// ---- noting relays ----

static bool gives_relays(const struct relaycall_options *options)
{
	const struct endpoint_contact_relay *r = options->relays;
	return r[0].address_count > 0 || r[0].has_key || r[1].address_count > 0 || r[1].has_key ||
	       options->no_second_relay;
}

static void note_relays(struct identity *identity, const void *context)
{
	const struct relaycall_options *options = context;

	for (size_t i = 0; i < ENDPOINT_CONTACT_RELAYS_MAX; i++) {
		const struct endpoint_contact_relay *given = &options->relays[i];
		struct endpoint_contact_relay *noted = &identity->relays[i];
		if (given->address_count > 0) {
			*noted = *given; // the noted key was the other relay's
		} else if (given->has_key) {
			noted->has_key = true;
			memcpy(noted->key, given->key, ENDPOINT_KEY_SIZE);
		}
	}
	if (options->no_second_relay)
		memset(&identity->relays[1], 0, sizeof(identity->relays[1]));
	identity->relay_count = identity->relays[0].address_count == 0   ? 0
				: identity->relays[1].address_count == 0 ? 1
									 : 2;
}

// Whether what is given goes together with what is noted.
static int check_relays(const struct identity *identity, const struct relaycall_options *options)
{
	static const char *const option[] = {"--relay", "--second-relay"};
	bool there[ENDPOINT_CONTACT_RELAYS_MAX];

	for (size_t i = 0; i < ENDPOINT_CONTACT_RELAYS_MAX; i++) {
		there[i] = identity->relays[i].address_count > 0 ||
			   options->relays[i].address_count > 0;
		if (options->relays[i].has_key && !there[i])
			return relaycall_fail(RELAYCALL_USAGE,
				"%s-key needs a relay, but that relay is not set yet: also give %s",
				option[i], option[i]);
	}
	if (there[1] && !there[0])
		return relaycall_fail(RELAYCALL_USAGE, "there is no first relay yet: set it with "
						       "--relay before you use --second-relay");
	return RELAYCALL_OK;
}

// ---- showing ----

static int fail_code(int result, const char *what)
{
	if (result == -EFBIG)
		return relaycall_fail(RELAYCALL_FAILED, "the card is longer than a QR code may be: "
							"use fewer or shorter relay names");
	return relaycall_fail(RELAYCALL_FAILED, "cannot write %s: %s", what, strerror(-result));
}

static int show_code(const char *text)
{
	struct winsize window;
	unsigned columns;

	bool terminal = ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0;
	int result = qr_print(text, stdout, terminal, &columns);
	if (result != 0)
		return fail_code(result, "the QR code");
	if (terminal && window.ws_col > 0 && window.ws_col < columns)
		relaycall_fail(0,
			"the QR code is %u columns wide, but the terminal has only %u: widen the "
			"terminal, or write a picture with --qr-file FILE.svg",
			columns, window.ws_col);
	return RELAYCALL_OK;
}

static int show(const struct identity *identity, const struct relaycall_options *options, bool made)
{
	struct endpoint_contact contact;
	char text[ENDPOINT_CONTACT_TEXT_SIZE], fingerprint[ENDPOINT_CONTACT_FINGERPRINT_SIZE];

	identity_contact(identity, &contact);
	struct contacts_store store = {.storage = identity->storage};
	lan_card_complete(&contact, &store);
	contacts_store_clear(&store);
	if (options->fingerprint && !options->json) { // no relay is needed for it
		puts(endpoint_contact_fingerprint(contact.identity_key, fingerprint));
		// Scripts read the fingerprint from stdout, so it stays alone there.
		fflush(stdout);
		fprintf(stderr,
			"safety number %s\n"
			"Compare the safety number: it covers every key of your card.\n"
			"If your contact's relaycall shows no safety number, compare the "
			"fingerprint above.\n",
			safety_number(&contact, text));
		return RELAYCALL_OK;
	}
	if (contact.relay_count == 0)
		return relaycall_fail(RELAYCALL_FAILED,
			"%s names no relay yet: relaycall id --relay ADDRESS[:PORT]",
			identity->path);
	if (endpoint_contact_format(&contact, text) != 0)
		return relaycall_fail(
			RELAYCALL_FAILED, "%s: its relays do not fit into a card", identity->path);
	int result = options->qr_file == NULL
			     ? 0
			     : qr_write(text, options->qr_file, qr_format_of(options->qr_file));
	if (result != 0)
		return fail_code(result, options->qr_file);
	if (options->json) {
		json_t *object = card_json(&contact, text);
		json_object_set_new(object, "identity", json_string(identity->path));
		json_object_set_new(object, "made", json_boolean(made));
		output_json(object);
		return RELAYCALL_OK;
	}
	int code = options->qr ? show_code(text) : RELAYCALL_OK;
	if (code == RELAYCALL_OK)
		puts(text);
	return code;
}

const struct file_storage *relaycall_files(const struct relaycall_options *options)
{
	static struct file_storage files;

	(void)file_storage_init(&files, options->identity); // the first read reports a problem
	return &files;
}

static int load(const struct relaycall_options *options, struct identity *identity, bool *made)
{
	char error[IDENTITY_ERROR_SIZE];

	if (identity_load_app(
		    identity, &relaycall_files(options)->storage, options->app, made, error) != 0)
		return relaycall_fail(RELAYCALL_FAILED, "%s", error);
	file_storage_remove_leftovers(relaycall_files(options), identity);
	if (*made && !options->json)
		relaycall_fail(0, "made %s", identity->path);
	if (identity->upgraded)
		relaycall_fail(0, IDENTITY_UPGRADED, identity->path);
	return RELAYCALL_OK;
}

// Stores the nearest relay, and reads the identity again.
static int choose_nearest(const struct relaycall_options *options, struct identity *identity)
{
	struct run run = {.options = options};
	int code = run_open(&run);
	bool made;

	if (code == BR_OK)
		code = br_relay_nearest(run.br, &run.id);
	code = run_wait(&run, code);
	br_close(run.br);
	return code == BR_OK ? load(options, identity, &made) : code;
}

int relaycall_id(const struct relaycall_options *options)
{
	char error[IDENTITY_ERROR_SIZE];
	struct identity identity;
	bool made;

	int code = load(options, &identity, &made);
	if (code != RELAYCALL_OK)
		return code;
	if (gives_relays(options)) {
		code = check_relays(&identity, options);
		if (code == RELAYCALL_OK &&
			identity_change(&identity, note_relays, options, error) != 0)
			code = relaycall_fail(RELAYCALL_FAILED, "%s", error);
	}
	if (code == RELAYCALL_OK && options->nearest)
		code = choose_nearest(options, &identity);
	if (code == RELAYCALL_OK)
		code = show(&identity, options, made);
	identity_wipe(&identity);
	return code;
}
