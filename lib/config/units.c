// SPDX-License-Identifier: BSD-3-Clause
// Units and words that rows of several sections use; see schema.h.

#include "lib/config/schema.h"

const struct config_unit config_seconds = {
	.name = "seconds",
	.examples = "10m or 1h",
	.multiples =
		{
			{{"s", "sec", "secs", "second", "seconds"}, 1},
			{{"m", "min", "mins", "minute", "minutes"}, 60},
			{{"h", "hour", "hours"}, 3600},
			{{"d", "day", "days"}, 86400},
		},
};

const struct config_unit config_bytes = {
	.name = "bytes",
	.examples = "256K or 1M",
	.multiples =
		{
			{{"b", "byte", "bytes"}, 1},
			{{"k", "kb", "kib"}, 1u << 10},
			{{"m", "mb", "mib"}, 1u << 20},
			{{"g", "gb", "gib"}, 1u << 30},
		},
};

const struct config_unit config_mebibytes = {
	.name = "MiB",
	.examples = "512M or 2G",
	.multiples =
		{
			{{"m", "mb", "mib"}, 1},
			{{"g", "gb", "gib"}, 1u << 10},
			{{"t", "tb", "tib"}, 1u << 20},
		},
};

const struct config_unit config_milliseconds = {.name = "ms", .multiples = {{{"ms"}, 1}}};
const struct config_unit config_microseconds = {.name = "us", .multiples = {{{"us"}, 1}}};
const struct config_unit config_percent = {.name = "%", .multiples = {{{"%"}, 1}}};

const struct config_choice config_yes_no[] = {
	{.name = "yes", .value = true},
	{.name = "no", .value = false},
	{.name = "true", .value = true},
	{.name = "false", .value = false},
	{.name = "on", .value = true},
	{.name = "off", .value = false},
	{0},
};
