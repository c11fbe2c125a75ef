// SPDX-License-Identifier: BSD-3-Clause
// [store]: where relay-services keeps them.

#include "lib/config/parser.h"
#include "lib/config/printer.h"

#include <stdio.h>
#include <string.h>

enum { SIZE_MIB_MAX = 1 << 30, RESERVE_MAX = 90, BLOBS_MAX = 100 };

static void print_folder(const struct config *config, unsigned item, struct config_printer *out)
{
	char folder[CONFIG_STORE_FOLDER_SIZE];

	(void)item;
	config_store_folder(config, folder);
	out->text(out, folder);
}

static void print_size(const struct config *config, unsigned item, struct config_printer *out)
{
	(void)item;
	if (config->store.size_mib != 0)
		out->number(out, config->store.size_mib);
	else
		out->text(out, "");
}

// The path may have spaces, so the pool is the last word.
static void parse_rados(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	char conf[CONFIG_LINE_MAX + 1];
	size_t length = strlen(value);

	while (length > 0 && !strchr(" \t", value[length - 1]))
		length--;
	const char *pool = value + length;
	while (length > 0 && strchr(" \t", value[length - 1]))
		length--;
	if (length == 0) {
		config_fail(parser, "a file and a pool are needed; expected something like "
				    "/etc/ceph/blindrelay.conf blindrelay");
		return;
	}
	snprintf(conf, sizeof(conf), "%.*s", (int)length, value);
	if (strpbrk(conf, ",;")) // librados takes these for a list of files
		config_fail(parser,
			"Ceph cannot read a path with a comma or semicolon; expected another path");
	else if (config_path(parser, conf, config->store.rados.conf, CONFIG_PATH_SIZE))
		config_copy(parser, pool, config->store.rados.pool,
			sizeof(config->store.rados.pool), "the name of the pool");
}

static void print_rados(const struct config *config, unsigned item, struct config_printer *out)
{
	char text[sizeof(config->store.rados.conf) + sizeof(config->store.rados.pool)] = "";

	(void)item;
	if (config->store.rados.pool[0])
		snprintf(text, sizeof(text), "%s %s", config->store.rados.conf,
			config->store.rados.pool);
	out->text(out, text);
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
	},
	{
		.name = "size",
		CONFIG_NUMBER(store.size_mib, 1, SIZE_MIB_MAX),
		.unit = &config_mebibytes,
		.without = "half of the disk, or the whole Ceph pool",
		.print = print_size,
		.example = "20G",
		.help = "How much the store may hold. A store of this size or more accepts nothing "
			"new, and keeps all that it has.",
		.details =
			"A value above the size of the disk gives the store the whole disk, less "
			"`reserve`. In Ceph, only letters and files count.",
	},
	{
		.name = "reserve",
		CONFIG_NUMBER(store.reserve, 0, RESERVE_MAX),
		.unit = &config_percent,
		.usual = "5",
		.help = "The share of the disk that stays free. With less free space, the relay "
			"accepts no new letters.",
	},
	{
		.name = "blobs",
		CONFIG_NUMBER(store.blobs, 0, BLOBS_MAX),
		.unit = &config_percent,
		.usual = "50",
		.help = "The share of `size` that files for offline users may fill. With 0, no "
			"new files are accepted.",
	},
	{
		.name = "rados",
		CONFIG_OWN(store.rados),
		.restart = CONFIG_RESTART_CONTROLPLANE,
		.parse = parse_rados,
		.print = print_rados,
		.values = "absolute path of Ceph's configuration file, then a pool",
		.example = "/etc/ceph/blindrelay.conf blindrelay",
		.help = "Keeps letters, files, prekeys, names, push tokens and spent tokens in a "
			"[Ceph pool](ceph.md) that the machines of a site share. `size` and "
			"`reserve` then apply to the pool.",
	},
};

const struct config_section config_section_store = CONFIG_SECTION("store", keys);
