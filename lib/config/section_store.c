// SPDX-License-Identifier: BSD-3-Clause
// [store]: where relay-services keeps them.

#include "lib/config/printer.h"

enum { RESERVE_MAX = 90, BLOBS_MAX = 100 };

static void print_folder(const struct config *config, unsigned item, struct config_printer *out)
{
	char folder[CONFIG_STORE_FOLDER_SIZE];

	(void)item;
	config_store_folder(config, folder);
	out->text(out, folder);
}

static const struct config_key keys[] = {
	{
		.name = "folder",
		CONFIG_PATH(store.folder, 0),
		.without = "the path of `[node] state` with `-store` appended",
		.print = print_folder,
		.example = "/var/lib/blindrelay-store",
		.help = "Where letters and files are stored, encrypted. After a change of folder, "
			"the store starts empty.",
		.details =
			"The unit of `relay-services` can write to the default folder only. For "
			"another one, add `ReadWritePaths=` with `systemctl edit relay-services`. "
			"The appliance has only the default folder.",
	},
	{
		.name = "reserve",
		CONFIG_NUMBER(store.reserve, 0, RESERVE_MAX),
		.unit = &config_percent,
		.usual = "5",
		.help = "The share of the disk that stays free. Below that, no new letters are "
			"accepted.",
	},
	{
		.name = "blobs",
		CONFIG_NUMBER(store.blobs, 0, BLOBS_MAX),
		.unit = &config_percent,
		.usual = "50",
		.help = "The share of the disk that files for offline users may fill. With 0, no "
			"new files are accepted.",
	},
};

const struct config_section config_section_store = CONFIG_SECTION("store", keys);
