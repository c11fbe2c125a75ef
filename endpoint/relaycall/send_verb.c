// SPDX-License-Identifier: BSD-3-Clause
// relaycall send: a line of text or a file to a contact, by a call, or a line by address without
// waiting for anything. If the contact is at another relay than we are, ours passes it on; we go
// there ourselves if it does not.
#include "endpoint/relaycall/admission.h"
#include "endpoint/relaycall/direct_send.h"
#include "endpoint/relaycall/send_call.h"
#include "endpoint/relaycall/send_later.h"
#include "endpoint/transfer.h"

#include <sodium.h>

#include <string.h>
#include <unistd.h>

enum { PATIENCE_MS = 2000 }; // for our relay's word that it passes on

static int prepare(struct sending *s, const struct relaycall_options *options)
{
	int code = relaycall_contact(options, options->operand[0], &s->contact, &s->hidden);
	if (code != RELAYCALL_OK)
		return code;
	code = admission_of_receiver(options, &s->contact, &s->shown_hybrid);
	if (code != RELAYCALL_OK)
		return code;
	if (options->text == NULL)
		return sent_file_open(s->file, options->operand[1], &s->offer);
	s->offer =
		(struct endpoint_offer){.kind = ENDPOINT_OFFER_TEXT, .size = strlen(options->text)};
	if (s->offer.size > ENDPOINT_OFFER_TEXT_MAX)
		return relaycall_fail(RELAYCALL_USAGE, "a text of more than %u bytes is a file",
			ENDPOINT_OFFER_TEXT_MAX);
	if (options->by_address && s->offer.size > ENDPOINT_TEXT_MAX)
		return relaycall_fail(RELAYCALL_USAGE, "more than %u bytes do not go by address",
			ENDPOINT_TEXT_MAX);
	return RELAYCALL_OK;
}

// ---- by which relay ----

static bool same_address(
	const struct endpoint_contact_address *a, const struct endpoint_contact_address *b)
{
	return strcmp(a->name, b->name) == 0 && a->transport.family == b->transport.family &&
	       a->transport.port == b->transport.port &&
	       memcmp(a->transport.address, b->transport.address, sizeof(a->transport.address)) ==
		       0;
}

static bool same_relay(
	const struct endpoint_contact_relay *a, const struct endpoint_contact_relay *b)
{
	for (size_t i = 0; i < a->address_count; i++)
		for (size_t j = 0; j < b->address_count; j++)
			if (same_address(&a->addresses[i], &b->addresses[j]))
				return true;
	return a->has_key && b->has_key && memcmp(a->key, b->key, sizeof(a->key)) == 0;
}

// Calls at a relay. at: the key of the contact's relay, if this one is to pass it on.
static int run_at(struct sending *s, const struct endpoint_contact_relay *relay, const uint8_t *at)
{
	const struct relaycall_options *options = s->session.options;
	struct identity identity;
	bool made;

	send_anew(s);
	s->at = at;
	int code = relaycall_identity(options, &identity, &made);
	if (code == RELAYCALL_OK)
		code = send_start(s, options, &identity, relay);
	if (code != RELAYCALL_OK)
		return code;
	if (at == NULL) {
		send_call(s);
	} else {
		endpoint_connect(s->session.relays[0].core, session_now());
		endpoint_ask_reach(s->session.relays[0].core, at, session_now());
		session_wake(&s->session, session_now().monotonic_ms + PATIENCE_MS);
	}
	return session_run(&s->session);
}

// Calls the contact at one of its relays: by way of our own ones, unless it is one of them, and
// then there.
static int call_at(struct sending *s, const struct endpoint_contact *own,
	const struct endpoint_contact_relay *its)
{
	struct endpoint_transport found[ENDPOINT_RELAYS_MAX];
	bool passes = its->has_key &&
		      !(s->session.options->by_address && s->offer.size > ENDPOINT_TEXT_FAR_MAX);
	int code = SEND_NOT_PASSED_ON;

	for (size_t i = 0; i < own->relay_count; i++)
		passes = passes && !same_relay(&own->relays[i], its);
	for (size_t i = 0; passes && i < own->relay_count && code == SEND_NOT_PASSED_ON; i++)
		if (endpoint_resolve(&own->relays[i], found, NULL) > 0)
			code = run_at(s, &own->relays[i], its->key);
	return code == SEND_NOT_PASSED_ON ? run_at(s, its, NULL) : code;
}

// Calls the contact at one relay after the other. A relay that has answered tells more of the
// contact than one that has not. A --timeout is spent once.
static int call(struct sending *s, const struct relaycall_options *options)
{
	struct endpoint_contact own;
	struct identity identity;
	bool made;

	int known = relaycall_identity(options, &identity, &made);
	if (known != RELAYCALL_OK)
		return known;
	identity_contact(&identity, &own);
	identity_wipe(&identity);
	known = RELAYCALL_UNREACHABLE;
	size_t i = 0;
	do { // a card without relays is told of there
		s->has_other = i + 1 < s->contact.relay_count || known != RELAYCALL_UNREACHABLE;
		const int code = call_at(s, &own, &s->contact.relays[i]);
		const bool silent = code == SEND_SILENT && options->timeout_s == 0;
		if (s->open || (code != RELAYCALL_UNREACHABLE && code != SEND_ABSENT && !silent))
			return code;
		if (code != RELAYCALL_UNREACHABLE && known != SEND_SILENT)
			known = code;
	} while (++i < s->contact.relay_count);
	return known;
}

static int leave_after_break(struct sending *s, struct mail_left *left)
{
	const int kept = send_may_leave(s) ? send_later(s->session.options, left, SEND_LATER_SILENT)
					   : SEND_LATER_IMPOSSIBLE;
	return kept != SEND_LATER_IMPOSSIBLE
		       ? kept
		       : sending_show_failure(s, RELAYCALL_PEER, "broken off",
				 s->file->spooled ? "the contact has not answered for ten minutes; "
						    "send it again"
						  : "the contact has not answered for ten minutes; "
						    "the same command "
						    "goes on where it was");
}

// A call, and if the contact is away, its relay keeps what there is. If that keeps nothing, the
// contact has all the time that it would have had without.
static int run(struct sending *s, const struct relaycall_options *options)
{
	struct mail_left left = {.contact = &s->contact,
		.name = s->offer.name,
		.size = s->offer.size,
		.file = s->file,
		.progress = s->progress.size > 0};

	s->session.options = options;
	if (options->later)
		return send_later(options, &left, SEND_LATER_WANTED);
	if (s->file != NULL && s->offer.size >= DIRECT_LEAST) {
		const int direct =
			direct_send(options, &s->contact, s->file, &s->offer, s->progress.size > 0);
		if (direct == DIRECT_GONE)
			return leave_after_break(s, &left);
		if (direct != DIRECT_NO_WAY)
			return direct;
	}
	const int code = call(s, options);
	const bool unreachable = code == RELAYCALL_UNREACHABLE && send_may_leave(s);
	if (!send_may_leave(s) || (code != SEND_ABSENT && code != SEND_SILENT && !unreachable))
		return code;
	const int kept = send_later(options, &left,
		unreachable           ? SEND_LATER_UNREACHED
		: code == SEND_ABSENT ? SEND_LATER_ABSENT
				      : SEND_LATER_SILENT);
	if (kept != SEND_LATER_IMPOSSIBLE)
		return kept;
	if (code != SEND_SILENT)
		return code;
	s->waits = true;
	return call(s, options);
}

int relaycall_send(const struct relaycall_options *options)
{
	static struct sending s;
	static struct sent_file file = {.fd = -1, .writes = -1};

	if (sodium_init() < 0)
		return relaycall_fail(RELAYCALL_FAILED, "there is no randomness");
	s.file = options->text == NULL ? &file : NULL;
	int code = prepare(&s, options);
	if (s.file != NULL && !options->json && isatty(STDERR_FILENO))
		s.progress.size = s.offer.size;
	if (code == RELAYCALL_OK)
		code = s.hidden || options->hidden ? send_hidden(&s, options) : run(&s, options);
	if (code == SEND_ABSENT)
		code = sending_show_absent(&s);
	live_free(s.live);
	handshake_identity_wipe(&s.self);
	sent_file_close(&file);
	return code;
}
