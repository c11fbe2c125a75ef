// SPDX-License-Identifier: BSD-3-Clause
// See send_call.h.
#include "endpoint/io/hidden_way.h"
#include "endpoint/mesh/hidden_text.h"
#include "endpoint/relaycall/box_text.h"
#include "endpoint/relaycall/hiding_words.h"
#include "endpoint/relaycall/send_call.h"

enum { CELL_TEXT_MAX = 860 }; // by address: fits into a cell over four relays, sealed

static void on_hidden(void *context, enum hidden_event event)
{
	struct sending *s = context;
	char text[HIDING_TEXT_SIZE];

	if (event == HIDDEN_EVENT_READY) {
		(void)hiding_path(endpoint_driver_hidden(s->session.relays[0].driver), text);
		send_call(s);
	} else if (event == HIDDEN_EVENT_FAILED && !s->open) {
		session_finish(&s->session,
			hiding_failed(endpoint_driver_hidden(s->session.relays[0].driver)));
	}
}

static int try_way(void *context, struct hiding_way way)
{
	struct sending *s = context;
	const struct relaycall_options *options = s->session.options;
	struct endpoint_transport own[ENDPOINT_RELAYS_MAX];
	struct hidden_config config;
	struct identity identity;
	size_t own_count = 0;
	int code;
	bool made;

	send_anew(s);
	if (s->file == NULL && s->offer.size <= HIDDEN_TEXT_MAX && !options->post_quantum) {
		code = box_text_send(options, &s->contact, way.own, way.its, options->text);
		if (code != BOX_TEXT_NO_WAY)
			return code;
	}
	code = relaycall_identity(options, &identity, &made);
	if (code != RELAYCALL_OK)
		return code;
	const struct endpoint_contact_relay noted = identity.relays[way.own];
	if (identity.relay_count > 0)
		own_count = endpoint_resolve(&noted, own, NULL);
	struct endpoint_contact_relay to = s->contact.relays[way.its];
	hiding_unname(&to);
	code = send_start(s, options, &identity, &to);
	if (code != RELAYCALL_OK)
		return code;
	endpoint_contact_address_format(&s->contact.relays[way.its].addresses[0],
		s->session.relays[0].text, sizeof(s->session.relays[0].text));
	const struct endpoint_config *its = &s->session.relays[0].config;
	code = hiding_config(&config, own, own_count, noted.has_key ? noted.key : NULL, its->relays,
		its->relay_count, its->relay_key);
	config.hasty = way.hasty;
	if (code == RELAYCALL_OK &&
		endpoint_driver_hide(s->session.relays[0].driver, &config, on_hidden, s) != 0)
		code = relaycall_fail(RELAYCALL_FAILED, "there is no memory");
	if (code != RELAYCALL_OK)
		session_finish(&s->session, code);
	code = session_run(&s->session);
	return code == RELAYCALL_UNREACHABLE && !s->open ? HIDING_NO_WAY : code;
}

int send_hidden(struct sending *s, const struct relaycall_options *options)
{
	s->hidden = true;
	s->session.options = options;
	if (options->by_address && s->offer.size > CELL_TEXT_MAX)
		return relaycall_fail(RELAYCALL_USAGE,
			"by address and hidden, a text has up to %d bytes: leave --by-address out",
			CELL_TEXT_MAX);
	return hiding_try_ways(options, &s->contact, try_way, s);
}
