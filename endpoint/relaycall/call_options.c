// SPDX-License-Identifier: BSD-3-Clause
// See call_options.h.
#include "endpoint/relaycall/call_options.h"

#include <string.h>

enum { RELAY_AFTER_MAX_MS = 60000, DURATION_MAX_S = 7 * 86400, PROBE_RATE_MAX = 1000 };

static int read_sound_option(int c, const char *argument, struct relaycall_options *o)
{
	if (argument[0] == 0)
		return relaycall_wrong_usage("a name is empty", NULL);
	switch (c) {
	case CALL_OPTION_IN:
		o->in = argument;
		return -1;
	case CALL_OPTION_OUT:
		o->out = argument;
		return -1;
	case CALL_OPTION_DEVICE:
		o->device = argument;
		return -1;
	default:
		o->stats = argument;
		return -1;
	}
}

int call_option_read(
	int c, const char *argument, struct relaycall_options *options, unsigned *given)
{
	struct relaycall_options *o = options;
	uint64_t number;

	*given |= c == CALL_OPTION_HIDDEN           ? TAKES_HIDDEN
		  : c == CALL_OPTION_COVER          ? TAKES_COVER
		  : c == CALL_OPTION_COVER_INTERVAL ? TAKES_COVER
		  : c == CALL_OPTION_KNOWN          ? TAKES_KNOWN
		  : c == CALL_OPTION_AUTO           ? TAKES_ANSWER
						    : TAKES_CALL;
	switch (c) {
	case CALL_OPTION_IN:
	case CALL_OPTION_OUT:
	case CALL_OPTION_DEVICE:
	case CALL_OPTION_STATS:
		return read_sound_option(c, argument, o);
	case CALL_OPTION_RELAY_ONLY:
		o->relay_only = true;
		return -1;
	case CALL_OPTION_HIDDEN:
		o->hidden = true;
		return -1;
	case CALL_OPTION_COVER:
		if (strcasecmp(argument, "call") == 0)
			o->cover_call = true;
		else if (strcasecmp(argument, "always") == 0)
			o->hidden = o->cover = true;
		else
			return relaycall_wrong_usage(
				"--cover must be followed by \"always\" or \"call\"", argument);
		return -1;
	case CALL_OPTION_COVER_INTERVAL:
		if (!relaycall_read_number(argument, 10, 10000, &number))
			return relaycall_wrong_usage(
				"--cover-interval needs a number of milliseconds from 10 to 10000",
				argument);
		o->cover_interval_ms = (unsigned)number;
		return -1;
	case CALL_OPTION_NO_PORT_MAPPING:
		o->no_port_mapping = true;
		return -1;
	case CALL_OPTION_RELAY_AFTER:
		if (!relaycall_read_number(argument, 0, RELAY_AFTER_MAX_MS, &number))
			return relaycall_wrong_usage(
				"--relay-after needs a number of milliseconds from 0 to 60000",
				argument);
		o->has_relay_after = true;
		o->relay_after_ms = (unsigned)number;
		return -1;
	case CALL_OPTION_PROVE_ADDRESS:
		o->prove_address = true;
		return -1;
	case CALL_OPTION_NO_SEARCH:
		o->no_search = true;
		return -1;
	case CALL_OPTION_QUIC:
		o->quic = true;
		return -1;
	case CALL_OPTION_PROBE_RATE:
		if (!relaycall_read_number(argument, 1, PROBE_RATE_MAX, &number))
			return relaycall_wrong_usage(
				"--probe-rate needs a number of probes per second from 1 to 1000",
				argument);
		o->probe_rate = (unsigned)number;
		return -1;
	case CALL_OPTION_DURATION:
		if (!relaycall_read_number(argument, 1, DURATION_MAX_S, &number))
			return relaycall_wrong_usage(
				"--duration needs a number of seconds from 1 to 604800", argument);
		o->duration_s = (unsigned)number;
		return -1;
	case CALL_OPTION_HANGUP_AT_END:
		o->hangup_at_end = true;
		return -1;
	case CALL_OPTION_AUTO:
		o->automatic = true;
		return -1;
	default:
		o->known_only = true;
		return -1;
	}
}

int call_options_check(const struct relaycall_options *options)
{
	const struct relaycall_options *o = options;

	if (o->automatic && o->ask)
		return relaycall_wrong_usage("give either --auto or --ask, not both", NULL);
	if (o->device != NULL && o->in != NULL && o->out != NULL)
		return relaycall_wrong_usage(
			"--device is for the microphone and loudspeakers, but --in and --out "
			"replace both: omit one of these options",
			NULL);
	if (o->hangup_at_end && o->in == NULL)
		return relaycall_wrong_usage(
			"--hangup-at-end needs --in FILE, because a microphone has no end", NULL);
	if (o->hidden && o->has_relay_after)
		return relaycall_wrong_usage(
			"--hidden never uses a direct path: leave --relay-after out", NULL);
	if (o->hidden && o->quic)
		return relaycall_wrong_usage("--hidden sends voice in packets of a fixed size and "
					     "cannot use QUIC: leave --quic out",
			NULL);
	if (o->cover_call && (o->quic || o->has_relay_after))
		return relaycall_wrong_usage("--cover call sends fixed-size frames, and only by "
					     "the relay: leave --quic and --relay-after out",
			NULL);
	if (o->relay_only && o->has_relay_after)
		return relaycall_wrong_usage(
			"--relay-only never uses a direct path: leave --relay-after out", NULL);
	if (o->probe_rate != 0 && (o->relay_only || o->no_search))
		return relaycall_wrong_usage(
			"--probe-rate applies to the search for a direct path: do not combine it "
			"with --no-search or --relay-only",
			NULL);
	return -1;
}
