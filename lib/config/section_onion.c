// SPDX-License-Identifier: BSD-3-Clause
// [onion]: circuits that clients build through this relay, and their boxes.

#include "lib/config/schema.h"

enum {
	CIRCUITS_MAX = 65535, // the dataplane's table has room for these
	CREATIONS_MAX = 5000, // more than one core computes
	BOXES_MAX = 5000,     // a quarter of a core
	DELAY_MAX = 10000,    // clients wait for a receipt
};

static const struct config_key keys[] = {
	{
		.name = "circuits",
		CONFIG_NUMBER(onion.circuits, 0, CIRCUITS_MAX),
		.usual = "16384",
		.help = "Maximum number of [circuits](../protocol/onion.md) through this relay. 0: "
			"none.",
	},
	{
		.name = "creations",
		CONFIG_NUMBER(onion.creations, 1, CREATIONS_MAX),
		.usual = "200",
		.help = "Circuit handshakes per second that this relay performs.",
	},
	{
		.name = "boxes",
		CONFIG_NUMBER(onion.boxes, 0, BOXES_MAX),
		.usual = "500",
		.help = "[Boxes](../protocol/onion.md#boxes) (single hidden messages) per second "
			"that this relay opens and forwards. 0: none.",
		.details = "With `circuits = 0`, the relay also forwards no boxes.",
	},
	{
		.name = "delay",
		CONFIG_NUMBER(onion.delay, 0, DELAY_MAX),
		.unit = &config_milliseconds,
		.usual = "100",
		.help = "How long a box waits on average before the relay forwards it.\n\n"
			"The delay is random for each box, so that the order in which boxes leave "
			"reveals nothing.",
	},
};

const struct config_section config_section_onion = CONFIG_SECTION("onion", keys);
