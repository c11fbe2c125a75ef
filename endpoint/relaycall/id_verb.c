// SPDX-License-Identifier: BSD-3-Clause
// relaycall id: who we are, as a card for others, in text or as a code. Makes the identity at first
// use and notes the relays that it is given.
#include "endpoint/relaycall/qr.h"
#include "endpoint/relaycall/run.h"

#include <jansson.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

struct id_run {
	struct run run;
	int code; // of the callback of br_identity
};

// ---- storing relays ----

// Checks that the given relays go together with the stored ones.
static int check_relays(
	const struct endpoint_contact *stored, const struct relaycall_options *options)
{
	static const char *const option[] = {"--relay", "--second-relay"};
	bool there[ENDPOINT_CONTACT_RELAYS_MAX];

	for (size_t i = 0; i < ENDPOINT_CONTACT_RELAYS_MAX; i++) {
		there[i] =
			stored->relays[i].address_count > 0 || options->relays[i].address_count > 0;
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

static int store_relay(
	const struct run *run, unsigned number, const struct endpoint_contact *stored)
{
	const struct endpoint_contact_relay *given = &run->options->relays[number];

	if (number == 1 && run->options->no_second_relay)
		return stored->relay_count > 1 ? br_relay(run->br, 1, NULL, NULL) : BR_OK;
	if (given->address_count == 0 && !given->has_key)
		return BR_OK;
	const struct run_relay text = run_format_relay(given),
			       old = run_format_relay(&stored->relays[number]);
	return br_relay(run->br, number, given->address_count > 0 ? text.addresses : old.addresses,
		given->has_key ? text.key : NULL);
}

static bool store_relays(void *context, const struct br_event *identity)
{
	struct id_run *r = context;
	const char *card = br_event_text(identity, "contact");
	struct endpoint_contact stored = {0};

	if (card != NULL && br_event_number(identity, "lan_only") == 0)
		(void)endpoint_contact_parse(card, &stored);
	r->code = check_relays(&stored, r->run.options);
	for (unsigned i = 0; r->code == BR_OK && i < ENDPOINT_CONTACT_RELAYS_MAX; i++)
		r->code = store_relay(&r->run, i, &stored);
	return true;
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

static int show(const struct br_event *identity, const struct relaycall_options *options, bool made)
{
	const char *text = br_event_text(identity, "contact");
	// The client has made a relative path absolute.
	const char *path =
		options->identity != NULL ? options->identity : br_event_text(identity, "identity");

	if (options->fingerprint && !options->json) { // no relay is needed for it
		puts(br_event_text(identity, "fingerprint"));
		// Scripts read the fingerprint from stdout, so it stays alone there.
		output_flush();
		fprintf(stderr,
			"safety number %s\n"
			"Compare the safety number: it covers every key of your card.\n"
			"If your contact's relaycall shows no safety number, compare the "
			"fingerprint above.\n",
			br_event_text(identity, "safety_number"));
		return RELAYCALL_OK;
	}
	if (text == NULL)
		return relaycall_fail(RELAYCALL_FAILED,
			br_event_number(identity, "lan_only") != 0
				? "%s names no relay yet: relaycall id --relay ADDRESS[:PORT]"
				: "%s: its relays do not fit into a card",
			path != NULL ? path : "the identity");
	int result = options->qr_file == NULL
			     ? 0
			     : qr_write(text, options->qr_file, qr_format_of(options->qr_file));
	if (result != 0)
		return fail_code(result, options->qr_file);
	if (options->json) {
		json_t *object = output_fields(identity);
		json_object_set_new(object, "identity", json_string(path));
		json_object_set_new(object, "made", json_boolean(made));
		output_json(object);
		return RELAYCALL_OK;
	}
	int code = options->qr ? show_code(text) : RELAYCALL_OK;
	if (code == RELAYCALL_OK)
		puts(text);
	return code;
}

static bool show_identity(void *context, const struct br_event *identity)
{
	struct id_run *r = context;

	r->code = show(identity, r->run.options, r->run.made);
	return true;
}

static int with_identity(struct id_run *r, br_event_fn *use)
{
	const int code = br_identity(r->run.br, use, r);

	return code == BR_OK ? r->code : code;
}

int relaycall_id(const struct relaycall_options *options)
{
	struct id_run r = {.run.options = options};
	int code = run_open(&r.run);

	if (code == BR_OK)
		code = br_set(r.run.br, "app", options->app);
	if (code == BR_OK)
		code = with_identity(&r, store_relays);
	if (code == BR_OK && options->nearest)
		code = run_wait(&r.run, br_relay_nearest(r.run.br, &r.run.id));
	if (code == BR_OK)
		code = with_identity(&r, show_identity);
	br_close(r.run.br);
	return code;
}
