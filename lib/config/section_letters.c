// SPDX-License-Identifier: BSD-3-Clause
// [letters]: how long, and how many.

#include "lib/config/schema.h"

enum { DAYS_MAX = 30, COUNT_MAX = 4096, KIB_MAX = 65536 };

static const struct config_key keys[] = {
	{
		.name = "days",
		CONFIG_NUMBER(letters.days, 1, DAYS_MAX),
		.usual = "30",
		.help = "Days for which a letter is kept if nobody fetches it.",
	},
	{
		.name = "count",
		CONFIG_NUMBER(letters.count, 1, COUNT_MAX),
		.usual = "512",
		.help = "Waiting letters of one epoch (an hour by default) that fill the queue of "
			"an address. With [postage](../protocol/services.md#postage), a queue "
			"holds up to 16 times this number.",
	},
	{
		.name = "kib",
		CONFIG_NUMBER(letters.kib, 16, KIB_MAX),
		.usual = "2048",
		.help = "Like `count`, but for the letters' size in KiB.",
	},
};

const struct config_section config_section_letters = CONFIG_SECTION("letters", keys);
