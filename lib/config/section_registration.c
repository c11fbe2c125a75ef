// SPDX-License-Identifier: BSD-3-Clause
// [registration]: who may register addresses with the native protocol, for how long, and how many.

#include "lib/config/parser.h"
#include "lib/wire/room.h"

enum {
	RATE_MAX = 1000000000, // a second's worth fits the dataplane's 31-bit purses
	BYTES_MIN = 2048,      // no datagram of the smallest MTU is larger than a second's worth
	TABLE_MAX = 1 << 24,   // dataplane/table/leases.h, handles.h
};

static void parse_handles(struct config_parser *parser, const char *value)
{
	config_parse_plain(parser, value);
	if (parser->config->registration.handles % 2 != 0)
		config_fail(parser, "%u is odd; expected an even number: a call has two handles",
			parser->config->registration.handles);
}

static const struct config_choice admissions[] = {
	{.name = "open", .value = CONFIG_ADMISSION_OPEN},
	{.name = "pow", .value = CONFIG_ADMISSION_POW},
	{.name = "token", .value = CONFIG_ADMISSION_TOKEN},
	{0},
};

static const struct config_key keys[] = {
	{
		.name = "enabled",
		CONFIG_CHOICE(registration.enabled, config_yes_no),
		.without = "`yes` if another key needs the native protocol, otherwise `no`",
		.example = "yes",
		.help = "Whether the native protocol is served. Its clients need no credential of "
			"TURN.",
		.details = "The default is `yes` if the file sets any other key of this section, "
			   "`[turn] auth = open`, a `[federation] mode` other than `off`, or "
			   "`[services] enabled = yes`. With `[turn] enabled = no`, the default is "
			   "always `no`.",
	},
	{
		.name = "admission",
		CONFIG_CHOICE(registration.admission, admissions),
		.usual = "open",
		.help = "The proof that a device needs to register.\n\n"
			"With `pow`, a device solves a puzzle while the relay is busy. With "
			"`token`, each registration spends a [token](#tokens).",
	},
	{
		.name = "lease",
		CONFIG_NUMBER(registration.lease, 60, 3600),
		.unit = &config_seconds,
		.usual = "600",
		.help = "Longest time for which an address stays registered without a renewal (its "
			"lease).",
	},
	{
		.name = "keepalive",
		CONFIG_NUMBER(registration.keepalive, 1, 600),
		.unit = &config_seconds,
		.usual = "20",
		.help = "The interval at which the relay asks clients to send keepalives.\n\n"
			"A call ends when one side has been silent for three intervals, and for at "
			"least 30 seconds.",
	},
	{
		.name = "epoch",
		CONFIG_NUMBER(registration.epoch, 2, 86400),
		.unit = &config_seconds,
		.usual = "3600",
		.restart = CONFIG_RESTART_CONTROLPLANE,
		.help = "How long a client's address lasts before it changes. Relays and clients "
			"need the same value to reach each other.",
	},
	{
		.name = "leases",
		CONFIG_NUMBER(registration.leases, 1, TABLE_MAX),
		.usual = "65536",
		.restart = CONFIG_RESTART_DATAPLANE,
		.help = "Maximum number of registered clients. Their leases "
			"[use](performance.md#memory) `[dataplane] memory`.",
		.details = "A client has two leases, and three in the last quarter of an epoch. If "
			   "the memory does not hold three leases for each client, the relay "
			   "admits fewer clients than `leases`.",
	},
	{
		.name = "handles",
		CONFIG_NUMBER(registration.handles, 2, TABLE_MAX),
		.usual = "65536",
		.restart = CONFIG_RESTART_DATAPLANE,
		.parse = parse_handles,
		.values = "even",
		.help = "Maximum number of handles. A call has two, which use `[dataplane] "
			"memory`.",
		.details = "A handle takes 64 bytes more if its client "
			   "[measures](../protocol/native.md#measure) the path to the relay.",
	},
	{
		.name = "sender-bytes",
		CONFIG_NUMBER(registration.sender_bytes, BYTES_MIN, RATE_MAX),
		.unit = &config_bytes,
		.usual = "1048576",
		.help = "Bytes per second that each worker accepts from one sender, for data that "
			"is sent to registered addresses.",
	},
	{
		.name = "address-bytes",
		CONFIG_NUMBER(registration.address_bytes, BYTES_MIN, RATE_MAX),
		.unit = &config_bytes,
		.usual = "4194304",
		.help = "Bytes per second of data and call invitations that each worker accepts "
			"for one registered address.",
	},
	{
		.name = "new-leases",
		CONFIG_NUMBER(registration.new_leases, 1, RATE_MAX),
		.usual = "20000",
		.help = "New leases per second. Renewals of existing leases do not count.",
	},
	{
		.name = "puzzle-above",
		CONFIG_NUMBER(registration.puzzle_above, 1, RATE_MAX),
		.usual = "5000",
		.help = "Registrations per second above which `admission = pow` asks for a puzzle.",
	},
	{
		.name = "rooms",
		CONFIG_NUMBER(registration.rooms, 0, ROOMS_MAX),
		.usual = "4096",
		.help = "Maximum number of rooms for group calls. Each member takes two `handles`. "
			"0: none.",
	},
	{
		.name = "seats",
		CONFIG_NUMBER(registration.seats, 1, ROOMS_MAX),
		.usual = "8",
		.help = "Maximum number of seats for one leased address, in all rooms together.",
		.details = "The devices of an address share its seats. For a guest without a "
			   "lease, the limit applies to its circuit.",
	},
};

const struct config_section config_section_registration = CONFIG_SECTION("registration", keys);
